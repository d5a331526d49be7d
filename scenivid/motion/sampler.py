"""Warps a history along optical flow, for deflickering and for all effects."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.displacement import sample_planes
from scenivid.imaging.fields import Field, is_blank, join, keeps_type
from scenivid.imaging.filters import gaussian_blur
from scenivid.imaging.planes import Plane, Planes, cv
from scenivid.imaging.resampling import resize, resize_linear
from scenivid.imaging.tensors import array_module
from scenivid.motion.warp import CUBIC, resize_flow, warp


def displace(
    image: NDArray[Any],
    flow: NDArray[Any] | tuple[Plane, Plane],
    interpolation: int = cv2.INTER_LINEAR,
    border: int = cv2.BORDER_REPLICATE,
) -> NDArray[Any]:
    """Sample out[y, x] = image[y + v, x + u]. The flow is in pixels: [h, w, 2], or the planes (u, v)."""
    maps = flow if isinstance(flow, tuple) else (flow, None)
    return np.asarray(cv.remap(image, *maps, interpolation | cv2.WARP_RELATIVE_MAP, None, border))


class FlowSampler:
    """Warps planes along a flow field, to a height and width. The border is repeated."""

    def __init__(self, flow: Plane | list[Plane], size: tuple[int, ...]) -> None:
        """`flow` has any size, and is (u, v) in its own pixels, [2, h, w]."""
        flow = np.ascontiguousarray(flow, np.float32)
        self._size = size[0], size[1]
        self._offsets = flow * np.divide(self._size, flow.shape[1:], dtype=np.float32)[::-1, None, None]

    def linear(self, plane: Plane) -> Plane:
        """Warp [h, w] or [h, w, c] with linear sampling."""
        return displace(plane, (self._shift[0], self._shift[1]))

    def linear_planes(self, planes: Sequence[Plane]) -> Plane:
        """`linear` of several planes, [c, h, w], in about half the time of separate calls."""
        return self.sample(planes, cubic=False)

    def sample(self, planes: Sequence[Plane], cubic: bool) -> Plane:
        """Warp planes that have the sampler's size, [c, h, w]."""
        return sample_planes(planes, self._offsets, self._size, CUBIC if cubic else None)

    def cubic(self, planes: Plane) -> Plane:
        """Warp [h, w] or [c, h, w] as `motion.warp` does in mode 'cubic'."""
        return self.cubic_pair(planes, planes[None][:0])[0]

    def cubic_pair(self, one: Plane, other: Plane) -> tuple[Plane, Plane]:
        """`cubic` of two arrays of the same height and width, which is faster than two calls."""
        first, second = (part.reshape(-1, *one.shape[-2:]) for part in (one, other))
        warped, count = self.sample([*first, *second], cubic=True), len(first)
        return warped[:count].reshape(*one.shape[:-2], *self._size), warped[count:].reshape(
            *other.shape[:-2], *self._size
        )

    @cached_property
    def _shift(self) -> list[Plane]:
        return [resize_linear(part, self._size) for part in self._offsets]


def warp_fields(flow: Field, *fields: Field, cubic: bool = False) -> list[Field]:
    """Warp arrays or tensors of any sizes along one flow, which has (u, v) in its own pixels."""
    if is_blank(flow):
        return list(fields)
    warped = list(fields)
    for size in {one.shape[-2:] for one in fields}:
        places = [index for index, one in enumerate(fields) if one.shape[-2:] == size]
        channels = _warp_together(flow, [fields[index] for index in places], cubic)
        for index in places:
            count = fields[index].shape[-3]
            warped[index], channels = channels[..., :count, :, :], channels[..., count:, :, :]
    return warped


def warp_planes(flow: Plane, frame: Planes) -> Planes:
    """Warp a frame with cubic sampling, into new arrays."""
    fields = frame.to_fields() if flow.any() else tuple(np.array(one) for one in frame.to_fields())
    return Planes.from_fields(warp_fields(flow, *fields, cubic=True))


def _warp_together(flow: Any, fields: Sequence[Any], cubic: bool) -> Field:
    size = fields[0].shape[-2:]
    if isinstance(flow, np.ndarray):
        return FlowSampler(flow, size).sample([plane for field in fields for plane in field], cubic)
    return warp(join(*fields), resize_flow(flow, size), "cubic" if cubic else "bilinear")


@keeps_type
def ends_inside(flow: Any) -> Any:
    """True where a flow of two channels stays within the frame, without the axis of the channels."""
    height, width = flow.shape[-2:]
    columns, rows = (
        array_module(flow).arange(side, dtype=flow.dtype, device=flow.device) for side in (width, height)
    )
    is_across = abs(flow[..., 0, :, :] + (columns - (width - 1) / 2)) <= width / 2
    is_down = abs(flow[..., 1, :, :] + (rows[:, None] - (height - 1) / 2)) <= height / 2
    return is_across & is_down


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
        gaussian_blur(resize(one, size), 2.0) for one in (dx * dx, dx * dy, dy * dy, dx * error, dy * error)
    )
    xx, yy = xx + damping, yy + damping
    determinant = xx * yy - xy * xy
    u, v = (
        part + resize((step / determinant).clip(-1, 1), now.shape)
        for part, step in ((u, yy * xe - xy * ye), (v, xx * ye - xy * xe))
    )
    return u, v
