"""Blurs, gradients and blends of NumPy images."""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.fields import Field, split
from scenivid.imaging.jit.kernels import helper
from scenivid.imaging.placement import to_host
from scenivid.imaging.planes import Grey, Plane, Planes, cv
from scenivid.imaging.pointwise import lerp, pointwise, stack
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.resampling import resize
from scenivid.imaging.tensors import is_tensor

_WIDEST_KERNEL = 2.5
"""The sigma from which box filters are faster."""


def wide_blur(image: Plane, sigma: float) -> Plane:
    """Gaussian blur of [h, w] or [h, w, c]. Wide blurs are computed at a lower resolution."""
    factor = max(1.0, sigma / 2)
    size = max(1, round(image.shape[0] / factor)), max(1, round(image.shape[1] / factor))
    small = cv.GaussianBlur(resize(image, size), (0, 0), sigma / factor, borderType=cv2.BORDER_REPLICATE)
    return resize(small, image.shape[:2])


def gaussian_blur(image: NDArray[Any], sigma: float) -> NDArray[Any]:
    """Gaussian blur at full resolution, the border repeated. Two box filters approximate a wide one."""
    if sigma > _WIDEST_KERNEL:
        side = 2 * round(1.22 * sigma - 0.4) + 1  # twice that box has the variance sigma²
        return box_blur(box_blur(image, (side, side)), (side, side))
    side = 2 * math.ceil(2.5 * sigma) + 1
    return np.asarray(cv.GaussianBlur(image, (side, side), sigma, borderType=cv2.BORDER_REPLICATE))


def sobel_magnitude(image: Plane) -> Plane:
    """The sum of the absolute Sobel derivatives of [h, w]; a slope of 1 per pixel gives 8."""
    across, down = (np.abs(cv.Sobel(image, -1, *axis)) for axis in ((1, 0), (0, 1)))
    return np.asarray(across + down)


def to_uint8(plane: Plane | Grey, gain: float = 255, offset: float = 0) -> Grey:
    """`plane * gain + offset`, rounded and clamped to 8 bits. That of a tensor is copied to the host."""
    if is_tensor(plane):
        levels: Any = plane * gain + offset
        return np.asarray(to_host(levels.round().clamp(0, 255).byte()), np.uint8)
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


_THIRDS = np.full(3, 1 / 3, np.float32)
"""The kernel of `mean3`. A separable filter takes two thirds of the time of `cv2.blur`."""


def box_blur(plane: Plane, size: tuple[int, int]) -> Plane:
    """Mean of the area of that size around each pixel, the border repeated."""
    mean: Plane = cv.blur(plane, size, borderType=cv2.BORDER_REPLICATE)
    return mean


def mean3(plane: Plane) -> Plane:
    """Mean of each 3×3 neighbourhood, the border repeated; [h, w] or [h, w, c]."""
    mean: Plane = cv.sepFilter2D(plane, -1, _THIRDS, _THIRDS, borderType=cv2.BORDER_REPLICATE)
    return mean


def blend(now: Plane, past: Plane, share: Plane, factor: float = 1.0) -> Plane:
    """Interpolate per pixel: now + factor · share · (past − now). A `share` of [h, w] is resized linearly."""
    if past.ndim != 2 or share.ndim != 2:
        return now + np.float32(factor) * share * (past - now)
    assert now.shape == past.shape
    now, past, share = (np.ascontiguousarray(plane, np.float32) for plane in (now, past, share))
    return np.asarray(blend_channels((now[None],), (past[None],), share[None], float(factor))[0])


def blend_planes(now: Planes, past: Planes, share: Plane) -> Planes:
    """`blend` each plane of two frames. The result has a line field only if both have one."""
    share = np.asarray(share, np.float32)
    chroma = np.asarray(blend_channels(tuple(split(now.chroma)), tuple(split(past.chroma)), share[None], 1.0))
    line = None if now.line is None or past.line is None else blend(now.line, past.line, share)
    return Planes(blend(now.luma, past.luma, share), chroma, line)


@pointwise
def blend_channels(now: tuple[Field, ...], past: tuple[Field, ...], share: Field, factor: float) -> Field:
    """`blend` for fields of one channel each; the result has them as its channels."""
    return stack(*(lerp(one, other, factor * share) for one, other in zip(now, past, strict=True)))


def weighted_sum(planes: Sequence[Plane], weights: Plane) -> Plane:
    """Weighted sum of three planes."""
    total = cv.addWeighted(planes[0], float(weights[0]), planes[1], float(weights[1]), 0)
    return np.asarray(cv.addWeighted(total, 1, planes[2], float(weights[2]), 0, dst=total), np.float32)


@helper
def sharpen(value: Any, low: Any, high: Any, amount: Any) -> Any:
    """Move a number or a field away from the middle of its local range, to which the caller clamps it."""
    return value + amount * (value - 0.5 * (low + high))


def gradient_magnitude(image: NDArray[Any]) -> NDArray[Any]:
    """The magnitude of the gradient, per pixel."""
    across, down = (cv.Sobel(image, -1, *order, scale=1 / 8) for order in ((1, 0), (0, 1)))
    # The last bit of cv2.magnitude depends on where the arrays lie in memory, which --resume would show.
    return np.asarray(np.sqrt(across * across + down * down))


def blur_within(image: NDArray[Any], weight: NDArray[Any], sigma: float) -> NDArray[Any]:
    """A blur of [h, w] that takes only from where `weight` is, and extends a little beyond it."""
    return np.asarray(gaussian_blur(image * weight, sigma) / (gaussian_blur(weight, sigma) + 1e-5))


_MEAN_SCALES = (12, 1e-4), (4, 3e-3), (1, 2e-2)
"""Multiples of sigma, each with the weight that the previous, wider mean has against it."""


def masked_mean(values: Plane, weight: Plane, sigma: float) -> Plane:
    """Normalized convolution: weighted local means, from farther away where there is no weight nearby."""
    if values.ndim == 2:
        return masked_means([values], weight, sigma)[0]
    return np.asarray(cv.merge(masked_means(cv.split(values), weight, sigma))).reshape(values.shape)


def masked_means(planes: Sequence[Plane], weight: Plane, sigma: float) -> list[Plane]:
    """`masked_mean` of up to three separate planes."""
    factor = 2 ** max(0, round(math.log2(sigma / 1.5)))
    size = tuple(-(-side // factor) for side in weight.shape)
    sums = cv.merge([*(resize(plane * weight, size) for plane in planes), resize(weight, size)])
    *totals, mass = cv.sumElems(sums)[: len(planes) + 1]
    means = [total / (mass + 1e-9) for total in totals]
    for reach, trust in _MEAN_SCALES:
        *totals, mass = cv.split(wide_blur(sums, sigma / factor * reach))
        mass += trust
        means = [(total + trust * mean) / mass for total, mean in zip(totals, means, strict=True)]
    return [resize(mean, weight.shape) for mean in means]


def fill_covered(image: Plane, cover: Plane | Grey, sigma: float) -> Plane:
    """Replace what a mask of any size covers in [h, w, 3] by its surroundings, if there are any."""
    is_covered = cv.resize(cover, image.shape[1::-1]) > 0
    if is_covered.all():
        return image
    around = masked_mean(image, np.asarray(~is_covered, np.float32), sigma)
    return np.asarray(cv.copyTo(around, is_covered.view(np.uint8), image.copy()))


def median(samples: Plane) -> Plane:
    """The median of at least one sample along the first axis. `np.median` takes several times as long."""
    ordered = np.sort(samples, 0)
    return np.asarray((ordered[(len(ordered) - 1) // 2] + ordered[len(ordered) // 2]) / 2)


def fill_outlines(mask: Grey) -> Grey:
    """Set a mask to 1 wherever it encloses an area, and return it."""
    outlines, _ = cv.findContours(mask, cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)
    return np.asarray(cv.drawContours(mask, outlines, -1, 1, cv2.FILLED))


def square_kernel(radius: float) -> Grey:
    """A square structuring element; its radius is at least one pixel."""
    return np.ones((2 * max(1, round(radius)) + 1,) * 2, np.uint8)
