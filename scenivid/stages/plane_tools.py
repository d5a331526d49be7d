"""Small filters and sampling of float32 planes, by OpenCV: `flow.filters` and `flow.warp` for arrays."""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import Any

import cv2
import numpy as np

from scenivid.flow.warp import CUBIC
from scenivid.stages.deflicker.tensors import DARK, LEAST_LIGHT, LIGHT, LOOSE, MOST_LIGHT, WIDE
from scenivid.stages.planes import Plane

_LUMA = (0.2126, 0.7152, 0.0722)
PLANES = np.array(
    [
        _LUMA,
        [(share - part) / 1.8556 for share, part in zip((0, 0, 1), _LUMA, strict=True)],
        [(share - part) / 1.5748 for share, part in zip((1, 0, 0), _LUMA, strict=True)],
    ],
    np.float32,
)
"""RGB to luma, Cb and Cr of BT.709, [3, 3]."""
COLOURS = np.linalg.inv(PLANES.astype(np.float64)).astype(np.float32)
"""The inverse."""


def light_gain(light: Plane, reference: Plane, confidence: Plane) -> Plane:
    """As `steady._light_gain`; RGB [h, w, 3] and confidence [h, w] to [h, w, 3]."""
    weight = confidence + np.float32(1e-3)
    now, before, total = light * weight[..., None], reference * weight[..., None], weight
    for _ in range(WIDE):
        now, before, total = mean3(now), mean3(before), mean3(total)
    dark = np.float32(DARK)
    change = (now / total[..., None] + dark) / (before / total[..., None] + dark) - 1
    followed: Plane = np.clip(change, -MOST_LIGHT, MOST_LIGHT)
    followed = followed - np.clip(change, -LEAST_LIGHT, LEAST_LIGHT)
    return np.asarray(1 + followed, np.float32)


def same_light(light: Plane, before: Plane) -> Plane:
    """As `steady._same_light`; RGB [h, w, 3] to [h, w]."""
    error = _channel_sum(np.abs(light - before)) / 3
    steep = np.zeros_like(error)
    steep[:, :-1] += _channel_sum(np.square(light[:, 1:] - light[:, :-1]))
    steep[:-1] += _channel_sum(np.square(light[1:] - light[:-1]))
    slope = mean3(np.sqrt(steep / 3))
    excess = np.maximum(error - slope * np.float32(LOOSE), 0)
    return np.asarray(np.exp(-np.square(excess / np.float32(LIGHT))), np.float32)


def _channel_sum(image: Plane) -> Plane:
    """[h, w, 3] to [h, w]; `sum` over so short an axis is ten times slower."""
    return image[..., 0] + image[..., 1] + image[..., 2]


def planes_of(image: Plane) -> Plane:
    """RGB to luma, Cb and Cr of BT.709, [h, w, 3]."""
    planes: Plane = cv.transform(image, PLANES)
    return planes


def colours(planes: Plane) -> Plane:
    """The inverse of `planes_of`."""
    image: Plane = cv.transform(planes, COLOURS)
    return image


cv: Any = cv2
"""Its type stubs take float32 arrays for any numbers."""
_EDGE = cv2.BORDER_REPLICATE
FETCH = cv2.INTER_LINEAR | cv2.WARP_RELATIVE_MAP
"""OpenCV's flags for sampling along a flow."""
_SECOND = np.array([[1, -2, 1]], np.float32), np.array([[1], [-2], [1]], np.float32)
_THIRDS = np.full(3, 1 / 3, np.float32)
"""A separable filter takes two thirds of the time of `cv2.blur`, which sums in float64."""
LITTLE = 2.0
"""Factor up to which planes are shrunk by linear sampling: far faster than means of areas, and nearly the
same."""
_STRIP = 48
"""Rows worked on at a time, so that they stay in the processor's cache."""


def mean_of(plane: Plane, size: tuple[int, int]) -> Plane:
    """Mean of the area of that size around each pixel, the border repeated."""
    mean: Plane = cv.blur(plane, size, borderType=_EDGE)
    return mean


def mean3(plane: Plane, out: Plane | None = None) -> Plane:
    """Mean of each 3×3 neighbourhood, the border repeated; [h, w] or [h, w, c]."""
    mean: Plane = cv.sepFilter2D(plane, -1, _THIRDS, _THIRDS, dst=out, borderType=_EDGE)
    return mean


def areas(plane: Plane) -> Plane:
    """Means of 8×8 pixels, [h, w] → [⌈h/8⌉, ⌈w/8⌉]."""
    return resized(plane, (-(-plane.shape[0] // 8), -(-plane.shape[1] // 8)))


def product_areas(plane: Plane, other: Plane) -> Plane:
    """`areas` of the product of two planes, which is never stored."""
    height, width = plane.shape
    side = math.gcd(8, height, width)
    sums = np.einsum("ijk,ijk->ik", plane.reshape(-1, side, width), other.reshape(-1, side, width))
    means = cv.resize(sums, (width // side, height // side), interpolation=cv2.INTER_AREA) / side
    return resized(means, (-(-height // 8), -(-width // 8)))


def resized(plane: Plane, size: tuple[int, ...]) -> Plane:
    """[h, w] or [h, w, c] to `size` (height, width): means of areas to shrink, else linear."""
    while all(now % 2 == 0 and now >= 2 * then for now, then in zip(plane.shape[:2], size, strict=True)):
        half = (plane.shape[1] // 2, plane.shape[0] // 2)  # step by step is far faster than at once
        plane = cv.resize(plane, half, interpolation=cv2.INTER_AREA)
    if plane.shape[:2] == tuple(size):
        return plane
    smaller = LITTLE * size[0] <= plane.shape[0] and LITTLE * size[1] <= plane.shape[1]
    how = cv2.INTER_AREA if smaller else cv2.INTER_LINEAR
    other: Plane = cv.resize(plane, (size[1], size[0]), interpolation=how)
    return other


def enlarged(plane: Plane, size: tuple[int, ...], out: Plane | None = None) -> Plane:
    """Linear resampling of [h, w] to `size` (height, width)."""
    other: Plane = cv.resize(plane, (size[1], size[0]), dst=out, interpolation=cv2.INTER_LINEAR)
    return other


def blend(now: Plane, past: Plane, share: Plane, out: Plane | None = None) -> Plane:
    """now + share · (past − now); `out` may be `past`."""
    mixed: Plane = np.empty_like(past) if out is None else out
    rows = _STRIP if past.ndim == 2 and past.shape == share.shape else len(past)
    for top in range(0, len(past), rows):
        part, latest = mixed[top : top + rows], now[top : top + rows]
        np.subtract(past[top : top + rows], latest, out=part)
        np.multiply(part, share[top : top + rows], out=part)
        np.add(part, latest, out=part)
    return mixed


def mixed(planes: Sequence[Plane], weights: Plane) -> Plane:
    """Weighted sum of three planes."""
    total = cv.addWeighted(planes[0], float(weights[0]), planes[1], float(weights[1]), 0)
    return np.asarray(cv.addWeighted(total, 1, planes[2], float(weights[2]), 0, dst=total), np.float32)


class Maps:
    """Sampling of planes of one size along a flow field."""

    def __init__(self, size: tuple[int, int], cubic: bool = True) -> None:
        """Args:
        size: height and width of the planes.
        cubic: whether `fetch_cubic` will be asked for; where `fetch` looks then differs by up to 0.01 pixels.
        """
        self._size, self._cubic = size, cubic
        self._shift = np.zeros((2, *size), np.float32)
        self._bend = np.zeros((2, *size), np.float32)

    def point(self, flow: Plane) -> None:
        """Set the flow field for the next fetches: any size, (u, v) in its own pixels, [2, h, w]."""
        height, width = flow.shape[1:]
        scales = self._size[1] / width, self._size[0] / height
        for part, scale, shift, bend in zip(flow, scales, self._shift, self._bend, strict=True):
            part = part * np.float32(scale)
            if self._cubic:
                share = part - np.floor(part)
                less = share - 1
                enlarged(cv.multiply(share, less, scale=CUBIC), self._size, bend)
                part += cv.multiply(share * less, share + less, scale=2 * CUBIC - 1)
            enlarged(part, self._size, shift)

    @property
    def speed(self) -> Plane:
        """Length of the flow, in pixels a frame, [h, w]."""
        along, down = self._shift
        # OpenCV's function for it depends in its last bit on where arrays lie: runs wouldn't be repeatable.
        speed: Plane = np.sqrt(along * along + down * down)
        return speed

    def fetch(self, plane: Plane, out: Plane | None = None) -> Plane:
        """Linear sampling, [h, w] or [h, w, c], the border repeated."""
        fetched: Plane = cv.remap(plane, *self._shift, FETCH, dst=out, borderMode=_EDGE)
        return fetched

    def fetch_cubic(self, plane: Plane, out: Plane) -> Plane:
        """`flow.warp`'s 'cubic' into `out`, which isn't `plane`.

        On one axis, with Δ² the second difference, Catmull-Rom at a fraction f between pixels is linear
        sampling of p − ½·f(1 − f)·Δ²p. Neighbours move alike, so that Δ² may as well be taken afterwards.
        Keys' cubic with any −a has −a for ½, and samples at f + (−2a − 1)·f(1 − f)(1 − 2f).
        """
        self.fetch(plane, out)
        for second, bend in zip(_SECOND, self._bend, strict=True):
            cv.accumulateProduct(cv.filter2D(out, -1, second, borderType=_EDGE), bend, out)
        return out
