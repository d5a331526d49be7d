"""Warps a history along optical flow, for deflickering and for all effects; `motion.warp` is for tensors."""

from __future__ import annotations

from collections.abc import Sequence

import cv2
import numpy as np

from scenivid.imaging.filters import fast_blur
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.resampling import resize, resize_linear
from scenivid.motion.warp import CUBIC

ALONG_FLOW = cv2.INTER_LINEAR | cv2.WARP_RELATIVE_MAP
"""OpenCV's flags for sampling along a flow."""
_SECOND = np.array([[1, -2, 1]], np.float32), np.array([[1], [-2], [1]], np.float32)


class FlowSampler:
    """Warps planes of one height and width along a flow field."""

    def __init__(self, size: tuple[int, int], cubic: bool = True) -> None:
        """`cubic` enables `fetch_cubic`, and then shifts the samples of `fetch` by up to 0.01 pixels."""
        self._size, self._cubic = size, cubic
        self._shift = np.zeros((2, *size), np.float32)
        self._bend = np.zeros((2, *size), np.float32)

    @classmethod
    def along(cls, flow: Sequence[Plane], size: tuple[int, ...], cubic: bool = True) -> FlowSampler:
        """A sampler for one flow field, given as u and v of any size."""
        sampler = cls((size[0], size[1]), cubic)
        sampler.point(flow)
        return sampler

    def point(self, flow: Plane | Sequence[Plane]) -> None:
        """Set the flow field for the next fetches: any size, (u, v) in its own pixels, [2, h, w]."""
        height, width = flow[0].shape
        scales = self._size[1] / width, self._size[0] / height
        for part, scale, shift, bend in zip(flow, scales, self._shift, self._bend, strict=True):
            part = part * np.float32(scale)
            if self._cubic:
                share = part - np.floor(part)
                less = share - 1
                resize_linear(cv.multiply(share, less, scale=CUBIC), self._size, bend)
                part += cv.multiply(share * less, share + less, scale=2 * CUBIC - 1)
            resize_linear(part, self._size, shift)

    @property
    def speed(self) -> Plane:
        """Length of the flow, in pixels a frame, [h, w]."""
        along, down = self._shift
        # OpenCV's function for it depends in its last bit on where arrays lie: runs wouldn't be repeatable.
        speed: Plane = np.sqrt(along * along + down * down)
        return speed

    def fetch(self, plane: Plane, out: Plane | None = None) -> Plane:
        """Linear sampling, [h, w] or [h, w, c], the border repeated."""
        fetched: Plane = cv.remap(plane, *self._shift, ALONG_FLOW, dst=out, borderMode=cv2.BORDER_REPLICATE)
        return fetched

    def fetch_cubic(self, plane: Plane, out: Plane) -> Plane:
        """Sample as `motion.warp` does in mode 'cubic', into `out`, which must not be `plane`.

        On one axis, with Δ² the second difference, Catmull-Rom at a fraction f between pixels is linear
        sampling of p − ½·f(1 − f)·Δ²p. Neighbours move alike, so that Δ² may as well be taken afterwards.
        Keys' cubic with any −a has −a for ½, and samples at f + (−2a − 1)·f(1 − f)(1 − 2f).
        """
        self.fetch(plane, out)
        for second, bend in zip(_SECOND, self._bend, strict=True):
            cv.accumulateProduct(cv.filter2D(out, -1, second, borderType=cv2.BORDER_REPLICATE), bend, out)
        return out


def refine_flow(u: Plane, v: Plane, now: Plane, before: Plane, damping: float) -> tuple[Plane, Plane]:
    """Add one Lucas-Kanade step to a flow that is too coarse to carry lines; `before` may have another size.

    Args:
        u, v: the flow from `now` to `before`, in pixels.
        now, before: luma from 0 to 1.
        damping: the squared gradient below which the flow is mostly left as it is.
    """
    past = cv.remap(before, u, v, ALONG_FLOW, borderMode=cv2.BORDER_REPLICATE)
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
