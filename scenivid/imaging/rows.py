"""Helpers with which kernels resize and filter planes row by row, so that nothing leaves the cache."""

from __future__ import annotations

from typing import Any

import numpy as np

from scenivid.imaging.jit.kernels import clamp, helper, lerp, subroutine
from scenivid.imaging.planes import Plane

Resizer = tuple[Any, ...]
"""The planes, the sampling positions and the buffers of `resized_row`."""


@subroutine("f4[:, :, ::1], intp, intp")
def resizer(planes: Plane, height: int, width: int) -> Resizer:
    """Prepare to resize float32 planes, [c, h, w], linearly, as `cv2.resize` does."""
    count, _, columns = planes.shape
    lefts, shares = np.empty(width, np.uint32), np.empty(width, np.float32)
    for x in range(width):
        lefts[x], shares[x] = _position(x, width, columns)
    buffered = np.empty(2, np.intp)
    buffered[0] = buffered[1] = -1
    return planes, height, lefts, shares, buffered, np.empty((3, count, width), np.float32)


@subroutine("Tuple((f4[:, :, ::1], intp, u4[::1], f4[::1], intp[::1], f4[:, :, ::1])), intp")
def resized_row(resizer: Resizer, y: int) -> Plane:
    """Return a row of the resized planes, [c, width], which the next call overwrites."""
    planes, height, lefts, shares, buffered, buffers = resizer
    count, rows, columns = planes.shape
    top, share = _position(y, height, rows)
    bottom, step = min(top + 1, rows - 1), np.uint32(columns > 1)
    for row in range(top, bottom + 1):
        if buffered[row % 2] == row:
            continue
        buffered[row % 2] = row
        for index in range(count):
            source, out = planes[index, row], buffers[row % 2, index]
            if len(out) == columns:
                for x in range(columns):
                    out[x] = source[x]
            elif len(out) == 2 * columns:  # unlike the general case, this loop is vectorized
                out[0], out[-1] = source[0], source[-1]
                for x in range(columns - 1):
                    out[2 * x + 1] = lerp(source[x], source[x + 1], 0.25)
                    out[2 * x + 2] = lerp(source[x], source[x + 1], 0.75)
            elif 2 * len(out) == 3 * columns:  # as is this one, for 720p to 1080p
                out[0], out[-2], out[-1] = source[0], lerp(source[-2], source[-1], 0.5), source[-1]
                for x in range(columns // 2 - 1):
                    out[3 * x + 1] = lerp(source[2 * x], source[2 * x + 1], 0.5)
                    out[3 * x + 2] = lerp(source[2 * x + 1], source[2 * x + 2], 1 / 6)
                    out[3 * x + 3] = lerp(source[2 * x + 1], source[2 * x + 2], 5 / 6)
            else:
                for x in range(len(out)):
                    out[x] = lerp(source[lefts[x]], source[lefts[x] + step], shares[x])
    above, below, result = buffers[top % 2], buffers[bottom % 2], buffers[2]
    for index in range(count):
        for x in range(len(lefts)):
            result[index, x] = lerp(above[index, x], below[index, x], share)
    return result  # type: ignore[no-any-return]


@helper
def sample_position(position: Any, length: int) -> tuple[Any, Any]:
    """The first of the two samples between which a position lies, and the weight of the second.

    The index is clamped as an integer, so that it is in bounds even for NaN.
    """
    first = clamp(np.int32(position), np.int32(0), np.int32(max(length - 2, 0)))
    return first, clamp(position - np.float32(first), 0.0, 1.0)


@helper
def _position(index: int, length: int, source_length: int) -> tuple[Any, Any]:
    scale = np.float32(source_length) / np.float32(length)
    return sample_position((np.float32(index) + 0.5) * scale - 0.5, source_length)


@helper
def repeat_ends(row: Plane, margin: int) -> None:
    """Fill the first and the last `margin` elements of a row with their neighbours."""
    for x in range(margin):
        row[x], row[-1 - x] = row[margin], row[-1 - margin]
