"""Counts the faces of an image that are still detected, at the same position, after it is stylized.

MediaPipe's full-range detector (Apache-2.0), a TFLite file, searches square windows of several sizes.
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
WINDOWS = 192, 320, 512
"""Sides of the windows that are searched, in pixels."""
_INPUT_SIDE = 192
"""Side of the detector's input, for which it has 48 × 48 anchors."""
_MIN_SCORE = 0.6
"""Score from which a detection counts."""
_SAME_FACE_IOU = 0.3
"""Overlap, intersection over union, above which two boxes are one face."""
CANVAS = 540, 960
"""Height and width of a montage of portraits."""
_PORTRAIT_SIDE = 2.6
"""Side of a portrait, in sides of its face."""


@dataclass(frozen=True)
class Face:
    """A box, in pixels, and the detector's score."""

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
        detections = []
        for side in sorted({min(side, *image.shape[:2]) for side in WINDOWS}):
            rows, columns = (_window_starts(length, side) for length in image.shape[:2])
            for top in rows:
                for left in columns:
                    window = image[top : top + side, left : left + side]
                    detections += [_in_frame(box, side, left, top) for box in _boxes(network, window)]
        kept: list[Face] = []
        for face in sorted(detections, key=lambda face: -face.score):
            if all(face.overlap(other) < _SAME_FACE_IOU for other in kept):
                kept.append(face)
        return kept

    return detect


def _window_starts(length: int, side: int) -> list[int]:
    return sorted({min(index, length - side) for index in range(0, length, side // 2)})


def _boxes(network: cv2.dnn.Net, window: Pixels) -> NDArray[np.float64]:
    """Left, top, right, bottom, score, then x and y of both eyes and the mouth, [N, 11], in window sides."""
    small = cv2.resize(np.ascontiguousarray(window), (_INPUT_SIDE, _INPUT_SIDE), interpolation=cv2.INTER_AREA)
    network.setInput(cv2.dnn.blobFromImage(small, 1 / 127.5, mean=(127.5,) * 3))
    outputs = [out.reshape(48 * 48, -1) for out in network.forward(network.getUnconnectedOutLayersNames())]
    logits, boxes = sorted(outputs, key=lambda out: out.shape[1])
    scores = 1 / (1 + np.exp(-logits[:, 0].astype(np.float64).clip(-50, 50)))
    (confident,) = np.nonzero(scores > _MIN_SCORE)
    anchor = (np.stack([confident % 48, confident // 48], 1) + 0.5) / 48
    middle, *landmarks = (boxes[confident, at : at + 2] / _INPUT_SIDE + anchor for at in (0, 4, 6, 10))
    half = boxes[confident, 2:4] / _INPUT_SIDE / 2
    return np.concatenate([middle - half, middle + half, scores[confident, None], *landmarks], 1)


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
        if face.overlap(other) > _SAME_FACE_IOU
    ]


def portraits(detect: Detector, photo: Pixels, min_width: int = 64) -> list[Pixels]:
    """Crop squares around the faces of a photograph that are at least `min_width` pixels wide."""
    crops = []
    for face in detect(photo):
        x, y = (face.left + face.right) / 2, (face.top + face.bottom) / 2
        half = round(face.width * _PORTRAIT_SIDE / 2)
        left, top = round(x) - half, round(y) - half
        inside = (
            left >= 0 and top >= 0 and left + 2 * half <= photo.shape[1] and top + 2 * half <= photo.shape[0]
        )
        if face.width >= min_width and inside:
            crops.append(photo[top : top + 2 * half, left : left + 2 * half])
    return crops


def crowd(people: list[Pixels], width: int) -> Pixels:
    """Tile portraits, with random tilt and brightness, so that their faces are `width` pixels wide."""
    side, rng = round(width * _PORTRAIT_SIDE), np.random.default_rng(0)
    canvas = np.full((*CANVAS, 3), 128, np.uint8)
    rows, columns = (length // side for length in CANVAS)
    for index in range(rows * columns):
        portrait = people[index % len(people)][:, :: rng.choice((-1, 1))]
        middle = portrait.shape[1] / 2, portrait.shape[0] / 2
        tilt = cv2.getRotationMatrix2D(middle, rng.uniform(-10, 10), 1)
        tilted = cv2.warpAffine(portrait, tilt, portrait.shape[1::-1], borderMode=cv2.BORDER_REFLECT)
        small = cv2.resize(tilted, (side, side), interpolation=cv2.INTER_AREA) * rng.uniform(0.6, 1.1)
        top, left = index // columns * side, index % columns * side
        canvas[top : top + side, left : left + side] = small.clip(0, 255)
    return canvas
