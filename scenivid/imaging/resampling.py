"""Resizing float32 planes."""

from __future__ import annotations

from typing import Any, cast

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.tensors import is_tensor, resize_plane

AREA_FACTOR = 2.0
"""Downscaling factor from which area averaging is used. Below it, linear sampling is alike and far faster."""


def resize(plane: Plane, size: tuple[int, ...]) -> Plane:
    """Resize [h, w] or [h, w, c] to `size` (height, width), by area averaging or linear interpolation.

    A tensor, [h, w], stays on its device.
    """
    while all(now % 2 == 0 and now >= 2 * then for now, then in zip(plane.shape[:2], size, strict=True)):
        plane = halve(plane)  # step by step is far faster than at once
    if plane.shape[:2] == tuple(size):
        return plane
    smaller = AREA_FACTOR * size[0] <= plane.shape[0] and AREA_FACTOR * size[1] <= plane.shape[1]
    if is_tensor(plane):
        return cast(Plane, resize_plane(plane, size, "area" if smaller else "bilinear"))
    how = cv2.INTER_AREA if smaller else cv2.INTER_LINEAR
    other: Plane = cv.resize(plane, (size[1], size[0]), interpolation=how)
    return other


def resize_linear(plane: Plane, size: tuple[int, ...]) -> Plane:
    """Linear resampling of [h, w] to `size` (height, width)."""
    other: Plane = cv.resize(plane, (size[1], size[0]), interpolation=cv2.INTER_LINEAR)
    return other


def resize_bilinear(planes: Plane, size: tuple[int, int]) -> Plane:
    """Resize [C, H, W] to `size`, height and width. Shrinking by more than a factor of 2 aliases."""
    result = np.empty((len(planes), *size), np.float32)
    for plane, output in zip(planes, result, strict=True):
        cv2.resize(plane, size[::-1], dst=output)
    return result


def halve(plane: NDArray[Any]) -> NDArray[Any]:
    """Average blocks of 2×2 pixels. An odd side is rounded up by repeating the border."""
    plane = pad_to_even(plane)
    if is_tensor(plane):
        return cast(Plane, resize_plane(plane, [side // 2 for side in plane.shape], "area"))
    # At this factor both methods take the same means, and for floats the linear one is faster.
    how = cv2.INTER_LINEAR if plane.dtype == np.float32 else cv2.INTER_AREA
    return cv2.resize(plane, (plane.shape[1] // 2, plane.shape[0] // 2), interpolation=how)


def pad_to_even(plane: NDArray[Any]) -> NDArray[Any]:
    """Repeat the last row or column of a plane where their number is odd."""
    below, beside = plane.shape[0] % 2, plane.shape[1] % 2
    return cv2.copyMakeBorder(plane, 0, below, 0, beside, cv2.BORDER_REPLICATE) if below or beside else plane
