"""Small image operations that the compositing layers share."""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import Any

import cv2
import numpy as np

from scenivid.flow.dis import Grey
from scenivid.stages.plane_tools import PLANES, cv, resized
from scenivid.stages.planes import Plane

LUMA = PLANES[0]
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


def soft(image: Plane, sigma: float) -> Plane:
    """Gaussian blur at full resolution, with a short kernel; for a `sigma` of a few pixels."""
    side = 2 * math.ceil(2.5 * sigma) + 1
    return np.asarray(cv.GaussianBlur(image, (side, side), sigma, borderType=cv2.BORDER_REPLICATE))


def steepness(image: Plane) -> Plane:
    """The sum of the absolute Sobel derivatives of [h, w]; a slope of 1 per pixel gives 8."""
    across, down = (np.abs(cv.Sobel(image, -1, *axis)) for axis in ((1, 0), (0, 1)))
    return np.asarray(across + down)


def to_bytes(plane: Plane | Grey, gain: float = 255, offset: float = 0) -> Grey:
    """`plane * gain + offset`, rounded and clamped to 8 bits."""
    return np.asarray(cv.addWeighted(plane, gain, plane, 0, offset, dtype=cv2.CV_8U), np.uint8)


def stairs(edges: Sequence[float], heights: Sequence[float], width: float) -> Plane:
    """A lookup table for 8-bit values, [256], with a smooth step from one height to the next at each edge.

    Args:
        edges, width: where the steps are and how far they extend to either side, with 1 for level 255.
    """
    table = np.full(256, heights[0], np.float32)
    for edge, step in zip(edges, np.diff(heights), strict=True):
        table += np.float32(step) * smoothstep(np.linspace(0, 1, 256), edge - width, edge + width)
    return table


def luma_of(rgb: Plane) -> Plane:
    """[h, w, 3] to [h, w]."""
    luma: Plane = cv.transform(rgb, LUMA[None])
    return luma
