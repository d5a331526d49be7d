"""The photographs of pets with masks of their eyes and noses, which SAM 2.1 cuts out of `features.json`.

That file is model-labelled. It lists the features as [kind, x, y, half of the width], in pixels.
Besides eyes and noses, the kinds are 'shut eye' and 'fur', which are neither, and 'unclear', which may be.
"""

from __future__ import annotations

import json
import zlib
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np
from people.teachers import cut_out

from scenivid.imaging.geometry import View, invert, warp_affine
from scenivid.machine.atomic import atomic_write

KINDS = ("eye", "nose")
"""In the order of the head's channels."""
_SAM_SIDE = 256
_SAM_WINDOW = 6
"""Side of the crop that SAM sees, in radii of the feature."""
_SAM_REACH = 1.35
"""In radii. A mask that reaches farther has spread onto the fur, and is cut off."""
_SUPERSAMPLING = 3
"""Of the masks, since many eyes are only a few pixels high."""


@dataclass(frozen=True, eq=False)
class Feature:
    """An entry of `features.json`."""

    kind: str
    centre: np.ndarray
    radius: float


@dataclass(frozen=True, eq=False)
class Photograph:
    """A labelled photograph."""

    path: Path
    features: list[Feature]

    @property
    def is_held_out(self) -> bool:
        """About a fifth are. The photographs of one animal in `things` stay together."""
        name = self.path.stem
        subject = name.partition("-")[0] if self.path.parent.name == "things" else name
        return zlib.crc32(subject.encode()) % 5 == 0

    def read(self) -> np.ndarray:
        """The uint8 RGB image."""
        return cv2.imread(str(self.path), cv2.IMREAD_COLOR_RGB)

    def read_masks(self, out: Path) -> np.ndarray:
        """The eyes, the noses and what is unclear, as uint8 [H, W, 3] at a multiple of the image's size."""
        target = out / "masks" / f"{self.path.stem}.png"
        if not target.exists():
            target.parent.mkdir(parents=True, exist_ok=True)
            with atomic_write(target) as part:
                part.write_bytes(cv2.imencode(".png", self._cut_out())[1].tobytes())
        return cv2.imread(str(target))

    def _cut_out(self) -> np.ndarray:
        rgb = cv2.resize(self.read(), None, None, _SUPERSAMPLING, _SUPERSAMPLING, cv2.INTER_CUBIC)
        masks = np.zeros((3, *rgb.shape[:2]), np.uint8)
        for feature in self.features:
            centre = (feature.centre + 0.5) * _SUPERSAMPLING - 0.5
            radius = feature.radius * _SUPERSAMPLING
            if feature.kind in KINDS:
                masks[KINDS.index(feature.kind)] |= _segment(rgb, centre, radius)
            elif feature.kind == "unclear":
                cv2.circle(masks[-1], np.int32(centre).tolist(), round(1.5 * radius), 255, cv2.FILLED)
        return np.dstack(masks)


def list_photographs(data: Path) -> list[Photograph]:
    """All labelled photographs."""
    listed = json.loads(Path(__file__).with_name("features.json").read_text(encoding="utf-8"))
    return [
        Photograph(data / name, [Feature(kind, np.array([x, y]), radius) for kind, x, y, radius in features])
        for name, features in listed.items()
    ]


def _segment(rgb: np.ndarray, centre: np.ndarray, radius: float) -> np.ndarray:
    view = View.square(centre, _SAM_WINDOW * radius, _SAM_SIDE)
    box = 0.5 + np.array([[-1.05, -0.95, 1.05, 0.95]]) / _SAM_WINDOW
    logits, _ = cut_out(warp_affine(rgb, view.matrix, view.size), box, _SAM_SIDE)
    inside = np.float32(cv2.resize(logits[0], view.size, interpolation=cv2.INTER_CUBIC) > 0)
    offsets = np.mgrid[:_SAM_SIDE, :_SAM_SIDE] - (_SAM_SIDE - 1) / 2
    inside[np.hypot(*offsets) > _SAM_REACH * _SAM_SIDE / _SAM_WINDOW] = 0
    mask = np.zeros(view.size, np.uint8)
    cv2.fillConvexPoly(mask, cv2.convexHull(cv2.findNonZero(inside)), 255)  # a catchlight leaves a hole
    return warp_affine(mask, invert(view.matrix), rgb.shape[:2], cv2.BORDER_CONSTANT)
