"""Tells which of two similar frames an image was painted over.

A painting keeps the directions of its frame's edges, whatever its colours. These are compared only where the
two frames differ, so a blink or a shift by one pixel decides even if everything else is the same.
"""

from __future__ import annotations

import math
from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.imaging.planes import Plane, cv
from scenivid.keyframes.frame import resize_image
from scenivid.pixels import Bitmap

_SIDE = 512
"""Longer side, in pixels, at which images are compared, at most."""
_FAINT = 24.0
"""Sobel response, 3 values of 255 per pixel, at which an edge counts half."""
_NOISE = 5
"""Difference of values between two frames that noise and compression can cause."""
_CLEARLY = 4
"""Difference beyond that from which an area has changed. Without one, whole frames are compared."""
_CHANCE = 0.012
"""Difference between the correlations of whole frames that noise can cause."""


@dataclass(frozen=True, eq=False)
class Edges:
    """An image prepared for comparison."""

    soft: Bitmap
    """Reduced and slightly blurred, [h, w, 3 or 4]."""
    directions: Plane
    """Cosine and sine of twice the gradient's angle, scaled from 0 on flat areas to 1 on edges, [2, h, w]."""

    @classmethod
    def of(cls, picture: Bitmap, like: Bitmap | None = None) -> Edges:
        """Those of an image, at the size at which `like` is compared if that is given."""
        height, width = (picture if like is None else like).shape[:2]
        scale = min(1.0, _SIDE / max(height, width))
        soft = np.asarray(
            cv.GaussianBlur(resize_image(picture, (round(height * scale), round(width * scale))), (3, 3), 0)
        )
        along, down = (cv2.Sobel(soft, cv2.CV_32F, *way) for way in ((1, 0), (0, 1)))
        mean = np.full((1, soft.shape[2]), 1 / 3, np.float32)
        xx, yy, xy = (cv2.transform(product, mean) for product in (along * along, down * down, along * down))
        return cls(soft, np.stack([xx - yy, 2 * xy]) / (xx + yy + np.float32(_FAINT**2)))

    def match(self, frame: Edges, weight: Plane | float = 1.0) -> float:
        """Correlation of this painting's edges with a frame's, up to 1; transparent areas don't count."""
        if self.soft.shape[2] == 4:
            weight = np.multiply(weight, self.soft[..., 3] / 255, dtype=np.float32)
        own, other = self.directions * weight, frame.directions * weight
        power = float(np.vdot(own, self.directions)) * float(np.vdot(other, frame.directions))
        return float(np.vdot(own, frame.directions)) / math.sqrt(max(power, 1e-9))

    def lead(self, frame: Edges, other: Edges) -> float:
        """How much better this painting matches one frame than another where they differ; 0 for a tie."""
        apart = cv2.blur(cv2.absdiff(frame.soft, other.soft), (3, 3))
        weight = cv2.blur(
            np.clip(np.maximum.reduce(cv2.split(apart)).astype(np.float32) - _NOISE, 0, 20), (5, 5)
        )
        if self.soft.shape[2] == 4:  # what moves behind a figure says nothing about it
            weight *= cv2.erode(self.soft[..., 3], np.ones((11, 11), np.uint8)) > 127
        if weight[weight > _CLEARLY].size < 25:
            overall = self.match(frame) - self.match(other)
            return overall if abs(overall) > _CHANCE else 0.0
        return self.match(frame, np.asarray(weight)) - self.match(other, np.asarray(weight))
