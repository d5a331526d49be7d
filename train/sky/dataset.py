"""The prepared photographs with their corrected labels, and the cutouts."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np

from sky.corrections import Corrections, is_held_out

WATER, MAYBE_WATER, GROUND = 235, 245, 255
"""Alpha values outside the sky. They are nearly opaque, so that the label survives OpenCV's compositing."""


@dataclass(frozen=True, eq=False)
class Photo:
    """A labelled image."""

    name: str
    rgba: np.ndarray
    """uint8 [H, W, 4]. Alpha is the label. It is 0 in the sky, so the image is its own foreground."""

    @property
    def sky_share(self) -> float:
        """Fraction of the image that is sky."""
        return float(np.mean(self.rgba[::4, ::4, 3] < 128))


def read_photos(images: Path, labels: Path, corrections: Corrections) -> Iterator[Photo]:
    """The usable JPEG images of a folder. Those that are not labelled yet are skipped."""
    for path in sorted(images.glob("*.jpg")):
        name, label = path.stem, labels / f"{path.stem}.png"
        if corrections.is_unusable(name) or (corrections.has_label(name) and not label.exists()):
            continue
        rgba = cv2.cvtColor(_read(path, cv2.IMREAD_COLOR), cv2.COLOR_BGR2RGBA)
        height, width = rgba.shape[:2]
        if corrections.has_label(name):
            rgba[..., 3] = 255 - cv2.resize(_read(label, cv2.IMREAD_GRAYSCALE), (width, height))
            rgba[round(height * corrections.ground_below.get(name, 1)) :, :, 3] = 255
            rgba[: round(height * corrections.sky_above.get(name, 0)), :, 3] = 0
        alpha = rgba[..., 3]
        alpha[alpha > 200] = MAYBE_WATER if name in corrections.maybe_water else GROUND
        if (water := labels / f"{name}.water.png").exists():
            alpha[_read(water, cv2.IMREAD_GRAYSCALE) > 0] = WATER
        yield Photo(name, rgba)


def read_cutouts(folder: Path) -> list[np.ndarray]:
    """The cutouts of a folder that are not held out, uint8 RGBA."""
    return [
        cv2.cvtColor(_read(path, cv2.IMREAD_UNCHANGED), cv2.COLOR_BGRA2RGBA)
        for path in sorted(folder.glob("*.png"))
        if not is_held_out(path.stem)
    ]


def _read(path: Path, flags: int) -> np.ndarray:
    image = cv2.imread(str(path), flags)
    if image is None:
        raise SystemExit(f"{path} is not a readable image; delete it, or collect the data again")
    return image
