"""The labelled photographs, and the cutouts."""

from __future__ import annotations

import csv
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np

from sky.corrections import EVERYDAY, is_held_out

# Alpha values outside the sky. They are nearly opaque, so that the label survives OpenCV's compositing.
WATER = 235
MAYBE_WATER = 245
GROUND = 255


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


def read_photos(folder: Path) -> Iterator[Photo]:
    """The photographs that `sky.labels` has written."""
    alphas = np.array([GROUND, 0, WATER, MAYBE_WATER], np.uint8)
    for path in sorted(folder.glob("*.jpg")):
        rgba = cv2.cvtColor(_read(path, cv2.IMREAD_COLOR), cv2.COLOR_BGR2RGBA)
        rgba[..., 3] = alphas[_read(path.with_suffix(".png"), cv2.IMREAD_GRAYSCALE)]
        yield Photo(path.stem, rgba)


def read_marks(everyday: Path) -> dict[str, bool | None]:
    """Whether each everyday photograph shows sky, according to CREDITS.tsv; None if that is undecided."""
    try:
        with (everyday / "CREDITS.tsv").open(encoding="utf-8", newline="") as file:
            rows = csv.DictReader(file, delimiter="\t", quoting=csv.QUOTE_NONE)
            return {EVERYDAY + row["name"]: {"yes": True, "no": False}.get(row["sky"]) for row in rows}
    except (OSError, KeyError) as exc:
        raise SystemExit(f"{everyday} needs a CREDITS.tsv with the columns name and sky ({exc})") from exc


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
