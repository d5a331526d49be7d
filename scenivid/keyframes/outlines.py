"""Compares the outlines of a painting with a frame's, whatever their colours and wherever they have moved."""

from __future__ import annotations

import math

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.filters import gaussian_blur
from scenivid.imaging.planes import Plane, cv
from scenivid.keyframes.frame import resize_image
from scenivid.pixels import Bitmap

_MAX_SIDE = 512
"""Longer side, in pixels, at which edge orientations are compared."""
_HALF_EDGE = 24.0
"""Sobel response (3 levels per pixel) at which an edge has half its full weight."""
_NOISE = 5
"""Difference between two frames, in 8-bit levels, that noise and compression can cause."""
_MIN_CHANGE = 4
"""Difference beyond the noise from which an area has changed. If none has, entire frames are compared."""
_CORRELATION_NOISE = 0.012
"""Difference between the correlations of entire frames that noise can cause."""
_LINE_SIGMA = 1.0
_TEXTURE_SIGMA = 6.0
"""The band of an `outline_map`, in its pixels. Grass or bricks share their direction, not their outlines."""


class EdgeOrientations:
    """The edge orientations of an image, which a painting shares with its frame whatever its colours."""

    def __init__(self, image: Bitmap, size_like: Bitmap | None = None) -> None:
        height, width = (image if size_like is None else size_like).shape[:2]
        scale = min(1.0, _MAX_SIDE / max(height, width))
        small = resize_image(image, (round(height * scale), round(width * scale)))
        self.blurred: Bitmap = cv.GaussianBlur(small, (3, 3), 0)
        dx, dy = (cv2.Sobel(self.blurred, cv2.CV_32F, *axis) for axis in ((1, 0), (0, 1)))
        mean = np.full((1, self.blurred.shape[2]), 1 / 3, np.float32)
        xx, yy, xy = (cv2.transform(product, mean) for product in (dx * dx, dy * dy, dx * dy))
        self.vectors: Plane = np.stack([xx - yy, 2 * xy]) / (xx + yy + np.float32(_HALF_EDGE**2))
        """Cosine and sine of twice the gradient's angle, from length 0 in flat areas to 1, [2, h, w]."""

    def correlation(self, frame: EdgeOrientations, weight: Plane | float = 1.0) -> float:
        """Correlate this painting's edges with a frame's, up to 1; transparent areas don't count."""
        if self.blurred.shape[2] == 4:
            weight = np.multiply(weight, self.blurred[..., 3] / 255, dtype=np.float32)
        first, second = self.vectors * weight, frame.vectors * weight
        power = float(np.vdot(first, self.vectors)) * float(np.vdot(second, frame.vectors))
        return float(np.vdot(first, frame.vectors)) / math.sqrt(max(power, 1e-9))

    def advantage(self, first: EdgeOrientations, second: EdgeOrientations) -> float:
        """Return how much better this painting correlates with the first frame than the second; 0 for a tie.

        Only areas where the frames differ count, so a blink or a shift by one pixel can decide.
        """
        difference = np.maximum.reduce(
            cv2.split(cv2.blur(cv2.absdiff(first.blurred, second.blurred), (3, 3)))
        )
        weight: Plane = cv.blur(np.clip(difference.astype(np.float32) - _NOISE, 0, 20), (5, 5))
        if self.blurred.shape[2] == 4:  # what moves behind a figure says nothing about it
            weight *= cv2.erode(self.blurred[..., 3], np.ones((11, 11), np.uint8)) > 127
        if np.count_nonzero(weight > _MIN_CHANGE) < 25:
            overall = self.correlation(first) - self.correlation(second)
            return overall if abs(overall) > _CORRELATION_NOISE else 0.0
        return self.correlation(first, weight) - self.correlation(second, weight)


def outline_map(image: Bitmap, size: tuple[int, ...]) -> Plane:
    """Return the band-passed `EdgeOrientations` of an image at a height and width, [h, w, 2], of norm 1.

    The dot product of two maps is their correlation, which is about 0 for unrelated images.
    """
    vectors = cv.merge(list(EdgeOrientations(resize_image(image, size)).vectors))
    band = gaussian_blur(vectors, _LINE_SIGMA) - gaussian_blur(vectors, _TEXTURE_SIGMA)
    return np.asarray(band / (np.linalg.norm(band) + np.float32(1e-3)))


def correlate_outlines(frame: Bitmap, painting: Bitmap, mask: NDArray[np.bool_]) -> float:
    """Correlate the outlines of two RGB images within a mask, at half of its resolution."""
    inside = mask[::2, ::2]
    first, second = (outline_map(image, inside.shape)[inside] for image in (frame, painting))
    return float((first * second).sum() / math.sqrt((first**2).sum() * (second**2).sum() + 1e-9))


def correlate_shifts(frame: Plane, painting: Plane, reach: float) -> Plane:
    """Correlate two outline maps at each shift up to a fraction of the sides; no shift is in the centre."""
    down, across = (math.ceil(reach * side) for side in frame.shape[:2])
    padded = cv.copyMakeBorder(painting, down, down, across, across, cv2.BORDER_CONSTANT)
    return np.asarray(cv.matchTemplate(padded, frame, cv2.TM_CCORR))
