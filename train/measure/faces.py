"""Faces kept: how many faces of a picture are still found, at their place, once it is painted.

MediaPipe's full-range detector (Apache-2.0), a TFLite file, finds them in square parts of several sizes.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np
from numpy.typing import NDArray

Pixels = NDArray[np.uint8]
"""RGB, [H, W, 3]."""
PARTS = 192, 320, 512
"""Sides of the parts that are searched, in pixels."""
_SEEN = 192
"""Side of the detector's picture; its answers come for 48 × 48 places."""
_SURE = 0.6
"""Score from which something is a face."""
_SAME = 0.3
"""Overlap, intersection over union, above which two boxes are one face."""
CANVAS = 540, 960
"""Height and width of a picture of many portraits."""
_AROUND = 2.6
"""Side of a portrait, in sides of its face."""


@dataclass(frozen=True)
class Face:
    """A box, in pixels, and how sure the detector is."""

    left: float
    top: float
    right: float
    bottom: float
    score: float
    landmarks: tuple[complex, ...] = ()
    """Both eyes and the mouth, as x + iy."""

    @property
    def width(self) -> float:
        return self.right - self.left

    def overlap(self, other: Face) -> float:
        """Intersection over union."""
        wide = min(self.right, other.right) - max(self.left, other.left)
        high = min(self.bottom, other.bottom) - max(self.top, other.top)
        both = max(wide, 0) * max(high, 0)
        return both / (self._area() + other._area() - both)

    def _area(self) -> float:
        return self.width * (self.bottom - self.top)


Detector = Callable[[Pixels], list[Face]]


def open_detector(weights: Path) -> Detector:
    """The detector, from its TFLite file."""
    network = cv2.dnn.readNetFromTFLite(str(weights))

    def detect(image: Pixels) -> list[Face]:
        found = []
        for side in sorted({min(side, *image.shape[:2]) for side in PARTS}):
            rows, columns = (_begins(length, side) for length in image.shape[:2])
            for top in rows:
                for left in columns:
                    part = image[top : top + side, left : left + side]
                    found += [_in_frame(box, side, left, top) for box in _boxes(network, part)]
        kept: list[Face] = []
        for face in sorted(found, key=lambda face: -face.score):
            if all(face.overlap(other) < _SAME for other in kept):
                kept.append(face)
        return kept

    return detect


def _begins(length: int, side: int) -> list[int]:
    return sorted({min(place, length - side) for place in range(0, length, side // 2)})


def _boxes(network: cv2.dnn.Net, part: Pixels) -> NDArray[np.float64]:
    """Left, top, right, bottom, score, then x and y of both eyes and the mouth, [N, 11], in parts."""
    small = cv2.resize(np.ascontiguousarray(part), (_SEEN, _SEEN), interpolation=cv2.INTER_AREA)
    network.setInput(cv2.dnn.blobFromImage(small, 1 / 127.5, mean=(127.5,) * 3))
    outputs = [out.reshape(48 * 48, -1) for out in network.forward(network.getUnconnectedOutLayersNames())]
    logits, boxes = sorted(outputs, key=lambda out: out.shape[1])
    scores = 1 / (1 + np.exp(-logits[:, 0].astype(np.float64).clip(-50, 50)))
    (sure,) = np.nonzero(scores > _SURE)
    anchor = (np.stack([sure % 48, sure // 48], 1) + 0.5) / 48
    middle, *landmarks = (boxes[sure, at : at + 2] / _SEEN + anchor for at in (0, 4, 6, 10))
    half = boxes[sure, 2:4] / _SEEN / 2
    return np.concatenate([middle - half, middle + half, scores[sure, None], *landmarks], 1)


def _in_frame(box: NDArray[np.float64], side: int, left: int, top: int) -> Face:
    x, y, right, bottom, score = box[:5].tolist()
    landmarks = tuple(complex(left, top) + side * (box[5::2] + 1j * box[6::2]))
    return Face(left + side * x, top + side * y, left + side * right, top + side * bottom, score, landmarks)


def drift(before: list[Face], after: list[Face]) -> list[float]:
    """For each face that is found again: the farthest that an eye or its mouth has moved, in its widths."""
    pairs = [(face, max(after, key=face.overlap)) for face in before if after]
    return [
        float(np.abs(np.subtract(face.landmarks, other.landmarks)).max()) / face.width
        for face, other in pairs
        if face.overlap(other) > _SAME
    ]


def portraits(detect: Detector, photo: Pixels, least: int = 64) -> list[Pixels]:
    """The faces of a photograph of at least so many pixels, in squares with what is around them."""
    cut = []
    for face in detect(photo):
        x, y = (face.left + face.right) / 2, (face.top + face.bottom) / 2
        half = round(face.width * _AROUND / 2)
        left, top = round(x) - half, round(y) - half
        inside = (
            left >= 0 and top >= 0 and left + 2 * half <= photo.shape[1] and top + 2 * half <= photo.shape[0]
        )
        if face.width >= least and inside:
            cut.append(photo[top : top + 2 * half, left : left + 2 * half])
    return cut


def crowd(people: list[Pixels], width: int) -> Pixels:
    """Portraits side by side, each a little tilted, darker or brighter, with faces of that many pixels."""
    side, rng = round(width * _AROUND), np.random.default_rng(0)
    canvas = np.full((*CANVAS, 3), 128, np.uint8)
    rows, columns = (length // side for length in CANVAS)
    for place in range(rows * columns):
        one = people[place % len(people)][:, :: rng.choice((-1, 1))]
        middle = one.shape[1] / 2, one.shape[0] / 2
        tilt = cv2.getRotationMatrix2D(middle, rng.uniform(-10, 10), 1)
        tilted = cv2.warpAffine(one, tilt, one.shape[1::-1], borderMode=cv2.BORDER_REFLECT)
        small = cv2.resize(tilted, (side, side), interpolation=cv2.INTER_AREA) * rng.uniform(0.6, 1.1)
        top, left = place // columns * side, place % columns * side
        canvas[top : top + side, left : left + side] = small.clip(0, 255)
    return canvas
