"""Resizing float32 planes with OpenCV."""

from __future__ import annotations

import math
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.planes import Plane, cv

AREA_FACTOR = 2.0
"""Downscaling factor from which area averaging is used. Below it, linear sampling is alike and far faster."""


def block_means(plane: Plane) -> Plane:
    """Average blocks of 8×8 pixels: [h, w] to [⌈h/8⌉, ⌈w/8⌉]."""
    return resize(plane, (-(-plane.shape[0] // 8), -(-plane.shape[1] // 8)))


def block_products(plane: Plane, other: Plane) -> Plane:
    """`block_means` of the product of two planes, which is never stored."""
    height, width = plane.shape
    side = math.gcd(8, height, width)
    sums = np.einsum("ijk,ijk->ik", plane.reshape(-1, side, width), other.reshape(-1, side, width))
    means = cv.resize(sums, (width // side, height // side), interpolation=cv2.INTER_AREA) / side
    return resize(means, (-(-height // 8), -(-width // 8)))


def resize(plane: Plane, size: tuple[int, ...]) -> Plane:
    """Resize [h, w] or [h, w, c] to `size` (height, width), by area averaging or linear interpolation."""
    while all(now % 2 == 0 and now >= 2 * then for now, then in zip(plane.shape[:2], size, strict=True)):
        half = (plane.shape[1] // 2, plane.shape[0] // 2)  # step by step is far faster than at once
        plane = cv.resize(plane, half, interpolation=cv2.INTER_AREA)
    if plane.shape[:2] == tuple(size):
        return plane
    smaller = AREA_FACTOR * size[0] <= plane.shape[0] and AREA_FACTOR * size[1] <= plane.shape[1]
    how = cv2.INTER_AREA if smaller else cv2.INTER_LINEAR
    other: Plane = cv.resize(plane, (size[1], size[0]), interpolation=how)
    return other


def resize_linear(plane: Plane, size: tuple[int, ...], out: Plane | None = None) -> Plane:
    """Linear resampling of [h, w] to `size` (height, width)."""
    other: Plane = cv.resize(plane, (size[1], size[0]), dst=out, interpolation=cv2.INTER_LINEAR)
    return other


def halve(plane: NDArray[Any]) -> NDArray[Any]:
    """Average blocks of 2×2 pixels. An odd side is rounded up by repeating the border."""
    height, width = plane.shape
    if height % 2 or width % 2:
        plane = cv2.copyMakeBorder(plane, 0, height % 2, 0, width % 2, cv2.BORDER_REPLICATE)
    return cv2.resize(plane, (-(-width // 2), -(-height // 2)), interpolation=cv2.INTER_AREA)
