"""Small image operations that the compositing layers share."""

from __future__ import annotations

from typing import Any

import cv2
import numpy as np

from scenivid.stages.plane_tools import cv, resized
from scenivid.stages.planes import Plane

LUMA = np.array([0.2126, 0.7152, 0.0722], np.float32)
"""Weights of R, G and B in luma (BT.709)."""


def smoothstep(values: Any, low: Any, high: Any) -> Plane:
    """0 at `low`, 1 at `high` and smooth in between; `low` may be the larger one."""
    ramp = np.clip((np.asarray(values, np.float32) - low) / (high - low), 0, 1)
    return np.asarray(ramp * ramp * (3 - 2 * ramp), np.float32)


def blurred(image: Plane, sigma: float) -> Plane:
    """Gaussian blur of [h, w] or [h, w, c]. Wide blurs are computed at a lower resolution."""
    factor = max(1.0, sigma / 2)
    size = max(1, round(image.shape[0] / factor)), max(1, round(image.shape[1] / factor))
    small = cv.GaussianBlur(resized(image, size), (0, 0), sigma / factor, borderType=cv2.BORDER_REPLICATE)
    return resized(small, image.shape[:2])


def luma_of(rgb: Plane) -> Plane:
    """[h, w, 3] to [h, w]."""
    luma: Plane = cv.transform(rgb, LUMA[None])
    return luma
