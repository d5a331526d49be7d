"""Warps a history along optical flow, for deflickering and for all effects; `motion.warp` is for tensors."""

from __future__ import annotations

from functools import cached_property
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.filters import fast_blur
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.resampling import resize, resize_linear
from scenivid.imaging.rows import resized_row, resizer
from scenivid.jit.kernels import clamp, ease, helper, kernel
from scenivid.motion.warp import CUBIC

_LANES = 8
"""Pixels in a vector register with AVX2."""
_AT_BORDER = -(2**31)
"""In place of an offset: the pixel's samples are not all inside the source."""
_STILL = 1 - 2**31
"""In place of an offset: the pixel's flow is exactly 0."""


def displace(
    image: NDArray[Any],
    flow: NDArray[Any] | tuple[Plane, Plane],
    interpolation: int = cv2.INTER_LINEAR,
    border: int = cv2.BORDER_REPLICATE,
    out: NDArray[Any] | None = None,
) -> NDArray[Any]:
    """Sample out[y, x] = image[y + v, x + u]. The flow is in pixels: [h, w, 2], or the planes (u, v)."""
    maps = flow if isinstance(flow, tuple) else (flow, None)
    return np.asarray(cv.remap(image, *maps, interpolation | cv2.WARP_RELATIVE_MAP, out, border))


class FlowSampler:
    """Warps planes along a flow field, to a height and width. The border is repeated."""

    def __init__(self, flow: Plane | list[Plane], size: tuple[int, ...]) -> None:
        """`flow` has any size, and is (u, v) in its own pixels, [2, h, w]."""
        self._flow, self._size = np.ascontiguousarray(flow, np.float32), (size[0], size[1])

    @cached_property
    def speed(self) -> Plane:
        """Length of the flow, in pixels a frame, [h, w]."""
        along, down = self._shift
        # OpenCV's function for it depends in its last bit on where arrays lie: runs wouldn't be repeatable.
        speed: Plane = np.sqrt(along * along + down * down)
        return speed

    def linear(self, plane: Plane) -> Plane:
        """Warp [h, w] or [h, w, c] with linear sampling."""
        return displace(plane, (self._shift[0], self._shift[1]))

    def cubic(self, planes: Plane) -> Plane:
        """Warp [h, w] or [c, h, w] as `motion.warp` does in mode 'cubic'."""
        return self.cubic_pair(planes, planes[None][:0])[0]

    def cubic_pair(self, one: Plane, other: Plane) -> tuple[Plane, Plane]:
        """`cubic` of two arrays of the same height and width, which is faster than two calls."""
        stacks = [
            np.ascontiguousarray(part, np.float32).reshape(-1, *one.shape[-2:]) for part in (one, other)
        ]
        warped, count = _warp_cubic(stacks[0], stacks[1], self._flow, *self._size), len(stacks[0])
        return warped[:count].reshape(*one.shape[:-2], *self._size), warped[count:].reshape(
            *other.shape[:-2], *self._size
        )

    @cached_property
    def _shift(self) -> list[Plane]:
        scales = np.divide(self._size, self._flow.shape[1:], dtype=np.float32)[::-1]
        return [
            resize_linear(part * scale, self._size) for part, scale in zip(self._flow, scales, strict=True)
        ]


@kernel
def _warp_cubic(planes: Plane, more: Plane, flow: Plane, height: int, width: int) -> Plane:
    """Sample 4×4 pixels of `planes` and of `more` around the end of each flow vector.

    The flow is smooth, so that long runs of pixels have the same whole offset. A run reads consecutive
    addresses, and is vectorized.
    """
    count, rows, columns = len(planes) + len(more), planes.shape[1], planes.shape[2]
    # A run is written in whole vectors, and the next one overwrites the excess.
    out, row = np.empty((count, height, width), np.float32), np.empty(width + _LANES, np.float32)
    flows, shares = resizer(flow, height, width), np.zeros((2, width + _LANES), np.float32)
    scale_x, scale_y = np.float32(width / flow.shape[2]), np.float32(height / flow.shape[1])
    offsets, ends = np.empty(width, np.int32), np.empty(width, np.intp)
    for y in range(height):
        shift = resized_row(flows, y)
        _locate(shift[0], shift[1], scale_x, scale_y, y, rows, columns, shares[0], shares[1], offsets)
        runs = _find_runs(offsets, ends)
        for index in range(count):
            plane, start = planes[index] if index < len(planes) else more[index - len(planes)], 0
            source = plane.ravel()
            for end in ends[:runs]:
                if offsets[start] == _STILL:
                    for at in range(np.uintp(start), np.uintp(end)):
                        row[at] = plane[y, at]
                elif offsets[start] != _AT_BORDER:
                    _sample_run(source, offsets[start], columns, shares, start, end, row)
                else:
                    for x in range(start, end):
                        u, v = shift[0, x] * scale_x, shift[1, x] * scale_y
                        column, line = x + int(np.floor(u)), y + int(np.floor(v))
                        row[x] = _sample_clamped(plane, column, line, shares[0, x], shares[1, x])
                start = end
            for x in range(width):
                out[index, y, x] = row[x]
    return out


@helper
def _locate(
    across: Plane,
    down: Plane,
    scale_x: np.float32,
    scale_y: np.float32,
    y: int,
    rows: int,
    columns: int,
    right_shares: Plane,
    lower_shares: Plane,
    offsets: Any,
) -> None:
    """Split a row of the flow into fractions and whole offsets. One loop for all would be slower."""
    for x in range(len(offsets)):
        right_shares[x] = across[x] * scale_x - np.floor(across[x] * scale_x)
    for x in range(len(offsets)):
        lower_shares[x] = down[x] * scale_y - np.floor(down[x] * scale_y)
    last_left = np.int32(columns - 3)
    last_top = np.int32(rows - 3)
    last_start = np.int32((rows - 3) * columns - 3 - _LANES)
    for x in range(len(offsets)):
        u, v = across[x] * scale_x, down[x] * scale_y
        left = np.int32(x - 1 + np.int32(np.floor(u)))
        top = np.int32(y - 1 + np.int32(np.floor(v)))
        start = np.int32(top * columns + left)
        inside = (left >= 0) & (left < last_left) & (top >= 0) & (top < last_top) & (start < last_start)
        offset = np.int32(_STILL) if (u == 0.0) & (v == 0.0) else np.int32(start - x)
        offsets[x] = offset if inside else np.int32(_AT_BORDER)


@helper
def _find_runs(offsets: Any, ends: Any) -> int:
    """Write where each run of equal offsets ends, and return their number."""
    runs = 0
    for x in range(len(offsets) - 1):
        if offsets[x + 1] != offsets[x]:
            ends[runs] = x + 1
            runs += 1
    ends[runs] = len(offsets)
    return runs + 1


@helper
def _sample_run(
    source: Plane, offset: int, columns: int, shares: Plane, start: int, end: int, row: Plane
) -> None:
    stride = np.uintp(columns)  # unsigned indices aren't checked for wrapping around
    for step in range((end - start + _LANES - 1) // _LANES * _LANES):
        x, at = np.uintp(start + step), np.uintp(start + step + offset)
        across, down = _weights(shares[0, x]), _weights(shares[1, x])
        upper = down[0] * _dot(source, at, across) + down[1] * _dot(source, at + stride, across)
        at += stride + stride
        row[x] = upper + down[2] * _dot(source, at, across) + down[3] * _dot(source, at + stride, across)


@helper
def _weights(share: float) -> tuple[float, float, float, float]:
    """Keys' cubic kernel with a = −`CUBIC`, for a position between the middle two of four pixels."""
    bend = -CUBIC * share * (1.0 - share)
    before, after, step = bend * (1.0 - share), bend * share, ease(share)
    return before, 1.0 - step - after, step - before, after


@helper
def _dot(source: Plane, at: np.uintp, weights: tuple[float, float, float, float]) -> float:
    first = weights[0] * source[at] + weights[1] * source[at + np.uintp(1)]
    return first + weights[2] * source[at + np.uintp(2)] + weights[3] * source[at + np.uintp(3)]  # type: ignore[no-any-return]


@helper
def _sample_clamped(plane: Plane, x: int, y: int, share_x: float, share_y: float) -> float:
    across, down, total = _weights(share_x), _weights(share_y), 0.0
    for j in range(4):
        for i in range(4):
            row, column = clamp(y + j - 1, 0, len(plane) - 1), clamp(x + i - 1, 0, plane.shape[1] - 1)
            total += down[j] * across[i] * plane[row, column]
    return total


def refine_flow(u: Plane, v: Plane, now: Plane, before: Plane, damping: float) -> tuple[Plane, Plane]:
    """Add one Lucas-Kanade step to a flow that is too coarse to carry lines; `before` may have another size.

    Args:
        u, v: the flow from `now` to `before`, in pixels.
        now, before: luma from 0 to 1.
        damping: the squared gradient below which the flow is mostly left as it is.
    """
    past = displace(before, (u, v))
    both, error = past + now, now - past
    dx, dy = (cv.Sobel(both, -1, *order, scale=1 / 16) for order in ((1, 0), (0, 1)))
    size = max(len(now) // 4, 1), max(now.shape[1] // 4, 1)
    xx, xy, yy, xe, ye = (
        fast_blur(resize(one, size), 2.0) for one in (dx * dx, dx * dy, dy * dy, dx * error, dy * error)
    )
    xx, yy = xx + damping, yy + damping
    determinant = xx * yy - xy * xy
    u, v = (
        part + resize((step / determinant).clip(-1, 1), now.shape)
        for part, step in ((u, yy * xe - xy * ye), (v, xx * ye - xy * xe))
    )
    return u, v
