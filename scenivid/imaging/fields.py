"""Filters that accept both NumPy arrays, [C, h, w], and tensors, [N, C, h, w], so callers are written once.

Borders are replicated.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache
from typing import Any

import cv2
import numpy as np

from scenivid.imaging.planes import cv
from scenivid.imaging.tensors import sample_border
from scenivid.machine.lazy import torch
from scenivid.pixels import resize_bilinear

_DERIVATIVES = (1.0,), (-0.5, 0.0, 0.5), (1.0, -2.0, 1.0)


def join(*images: Any) -> Any:
    """Concatenate the channels."""
    return np.concatenate(images) if isinstance(images[0], np.ndarray) else torch.cat(images, 1)


def split(x: Any, counts: Sequence[int]) -> list[Any]:
    """Split into images with these numbers of channels."""
    return [x[..., sum(counts[:n]) : sum(counts[: n + 1]), :, :] for n in range(len(counts))]


def image_mean(x: Any) -> Any:
    """The mean of each channel, keeping all axes."""
    return x.mean((-2, -1))[..., None, None]


def falloff(x: Any) -> Any:
    """A weight that is 1 at 0, and a half at ±1."""
    return 1 / (1 + x * x)


def mix_channels(x: Any, weights: tuple[float, float, float], bias: float) -> Any:
    """The weighted sum of three channels plus `bias`, keeping the channel axis."""
    if isinstance(x, np.ndarray):
        total = cv2.addWeighted(x[0], weights[0], x[1], weights[1], bias)
        return cv2.scaleAdd(x[2], weights[2], total, total)[None]
    return sum((weight * x[:, index : index + 1] for index, weight in enumerate(weights)), bias)


def sum_channels(x: Any) -> Any:
    """Sum the channels, keeping the channel axis."""
    return x.sum(-3)[..., None, :, :]


def zero_border(x: Any, margin: int) -> Any:
    """Set the outermost `margin` rows and columns to zero."""
    middle = x[..., margin:-margin, margin:-margin]
    if isinstance(x, np.ndarray):
        return np.pad(middle, ((0, 0), (margin, margin), (margin, margin)))
    return torch.nn.functional.pad(middle, [margin] * 4)


def rescale(x: Any, factor: float) -> Any:
    """Resize bilinearly by `factor`; at 0.5 that is a 2×2 average."""
    if isinstance(x, np.ndarray):
        return resize_bilinear(x, (int(factor * x.shape[1]), int(factor * x.shape[2])))
    return torch.nn.functional.interpolate(x, scale_factor=factor, mode="bilinear", align_corners=False)


def resize_to(x: Any, size: Sequence[int]) -> Any:
    """Resize bilinearly to a height and width."""
    if isinstance(x, np.ndarray):
        return x if x.shape[1:] == tuple(size) else resize_bilinear(x, (size[0], size[1]))
    return torch.nn.functional.interpolate(x, tuple(size), mode="bilinear", align_corners=False)


def average_pool(x: Any, side: int) -> Any:
    """Average blocks of `side` pixels a side; `side` is a power of two that divides the height and width."""
    return x if side == 1 else average_pool(rescale(x, 0.5), side // 2)


def box_filter(x: Any, side: int) -> Any:
    """Average the square around each pixel; `side` is odd."""
    return _separable_filter(x, [1 / side] * side, [1 / side] * side)


def gaussian_filter(x: Any, sigma: float, tail: float = 2.5) -> Any:
    """Blur with a Gaussian that is truncated at `tail` times `sigma`."""
    kernel = cv2.getGaussianKernel(2 * round(tail * sigma) + 1, sigma).ravel().tolist()
    return _separable_filter(x, kernel, kernel)


def close(x: Any, side: int) -> Any:
    """Morphological closing of one channel: fill the dips that are narrower than `side`, which is odd."""
    if isinstance(x, np.ndarray):
        return cv2.morphologyEx(x[0], cv2.MORPH_CLOSE, np.ones((side, side), np.uint8))[None]
    for _ in range(2):
        x = -torch.nn.functional.max_pool2d(x, side, 1, side // 2)
    return x


def average_along(x: Any, direction: Sequence[Any], steps: Sequence[float], scale: int = 1) -> Any:
    """For each step, average one channel with its samples at ± step · direction.

    Args:
        direction: x and y, at a resolution that is `scale` times lower. It isn't interpolated, because
            neighbours may have opposite signs.
    """
    height, width = x.shape[-2:]
    if isinstance(x, np.ndarray):
        field = cv.merge([part[0] for part in direction])
        field = cv.resize(field, None, fx=scale, fy=scale, interpolation=cv2.INTER_NEAREST)[:height, :width]
    else:
        field = torch.nn.functional.interpolate(join(*direction), scale_factor=scale)
        field = field[..., :height, :width]
    for step in steps:
        x = (x + _displace(x, step * field) + _displace(x, -step * field)) * (1 / 3)
    return x


def sample_at_offsets(image: Any, offset: Any) -> Any:
    """Resize a tensor to the size of `offset`, [N, 2, H, W], displacing each sample by its (x, y) pixels."""
    height, width = offset.shape[-2:]
    rows, columns = (torch.arange(length, device=offset.device) + 0.5 for length in (height, width))
    x, y = offset.unbind(1)
    grid = torch.stack([2 * (x + columns) / width - 1, 2 * (y + rows[:, None]) / height - 1], -1)
    return sample_border(image, grid)


def derivative(x: Any, horizontal: int, vertical: int) -> Any:
    """Central differences of these orders, each 0..2."""
    return _separable_filter(x, _DERIVATIVES[horizontal], _DERIVATIVES[vertical])


def squared_gradient(x: Any) -> Any:
    """The squared gradient magnitude of each channel, from central differences."""
    dx, dy = derivative(x, 1, 0), derivative(x, 0, 1)
    return dx * dx + dy * dy


def _displace(x: Any, offsets: Any) -> Any:
    if isinstance(x, np.ndarray):
        flags = cv2.INTER_LINEAR | cv2.WARP_RELATIVE_MAP
        return cv.remap(x[0], offsets, None, flags, borderMode=cv2.BORDER_REPLICATE)[None]
    return sample_at_offsets(x, offsets)


def _separable_filter(x: Any, horizontal: Sequence[float], vertical: Sequence[float]) -> Any:
    if isinstance(x, np.ndarray):
        result, kernels = np.empty_like(x), (np.array(horizontal, np.float32), np.array(vertical, np.float32))
        for plane, output in zip(x, result, strict=True):
            cv2.sepFilter2D(plane, -1, *kernels, output, borderType=cv2.BORDER_REPLICATE)
        return result
    F, channels = torch.nn.functional, int(x.shape[1])
    x = F.pad(x, [len(horizontal) // 2] * 2 + [len(vertical) // 2] * 2, mode="replicate")
    place = x.dtype, x.device, torch.cuda.current_stream(x.device) if x.is_cuda else None
    x = F.conv2d(x, _kernel(tuple(horizontal), channels, *place), groups=channels)
    return F.conv2d(x, _kernel(tuple(vertical), channels, *place).transpose(2, 3), groups=channels)


@cache
def _kernel(taps: tuple[float, ...], channels: int, dtype: Any, device: Any, _stream: Any) -> Any:
    """A row of taps for each channel, [C, 1, 1, taps]. Cached for each CUDA stream, as a copy waits."""
    with torch.inference_mode(False):  # training may be the next to use it
        return torch.tensor([[[taps]]] * channels, dtype=dtype, device=device)
