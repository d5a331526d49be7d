"""Filters for planes, [C, h, w], and tensors, [N, C, h, w], alike: what is made of them is written once.

Beyond the border, the outermost pixels are repeated.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache
from typing import Any

import cv2
import numpy as np

from scenivid.machine.lazy import torch
from scenivid.pixels import resize_bilinear

_DERIVATIVE, _IDENTITY = (-0.5, 0.0, 0.5), (1.0,)


def array_module(x: Any) -> Any:
    """`numpy` or `torch`."""
    return np if isinstance(x, np.ndarray) else torch


def mix_channels(x: Any, weights: tuple[float, float, float], plus: float) -> Any:
    """The weighted sum of three channels, with its axis."""
    if isinstance(x, np.ndarray):
        total = cv2.addWeighted(x[0], weights[0], x[1], weights[1], plus)
        return cv2.scaleAdd(x[2], weights[2], total, total)[None]
    return sum((weight * x[:, index : index + 1] for index, weight in enumerate(weights)), plus)


def sum_channels(x: Any) -> Any:
    """The channels in one."""
    return x.sum(-3)[..., None, :, :]


def zero_border(x: Any, margin: int) -> Any:
    """With zeros in so many of the outermost rows and columns."""
    middle = x[..., margin:-margin, margin:-margin]
    if isinstance(x, np.ndarray):
        return np.pad(middle, ((0, 0), (margin, margin), (margin, margin)))
    return torch.nn.functional.pad(middle, [margin] * 4)


def rescale(x: Any, times: float) -> Any:
    """Bilinearly, which averages when it halves."""
    if isinstance(x, np.ndarray):
        return resize_bilinear(x, (int(times * x.shape[1]), int(times * x.shape[2])))
    return torch.nn.functional.interpolate(x, scale_factor=times, mode="bilinear", align_corners=False)


def average_pool(x: Any, side: int) -> Any:
    """Means of squares; their side is a power of two that divides the picture's."""
    return x if side == 1 else average_pool(rescale(x, 0.5), side // 2)


def box_filter(x: Any, side: int) -> Any:
    """The mean of the square around each pixel; its side is odd."""
    return _separable_filter(x, [1 / side] * side, [1 / side] * side)


def gaussian_filter(x: Any, sigma: float, tail: float = 2.5) -> Any:
    """By a Gaussian, which is cut off after `tail` times `sigma`."""
    kernel = cv2.getGaussianKernel(2 * round(tail * sigma) + 1, sigma).ravel().tolist()
    return _separable_filter(x, kernel, kernel)


def squared_gradient(x: Any) -> Any:
    """Of each channel, per pixel."""
    across, down = _separable_filter(x, _DERIVATIVE, _IDENTITY), _separable_filter(x, _IDENTITY, _DERIVATIVE)
    return across * across + down * down


def _separable_filter(x: Any, across: Sequence[float], down: Sequence[float]) -> Any:
    if isinstance(x, np.ndarray):
        result, kernels = np.empty_like(x), (np.array(across, np.float32), np.array(down, np.float32))
        for plane, place in zip(x, result, strict=True):
            cv2.sepFilter2D(plane, -1, *kernels, place, borderType=cv2.BORDER_REPLICATE)
        return result
    F, channels = torch.nn.functional, int(x.shape[1])
    x = F.pad(x, [len(across) // 2] * 2 + [len(down) // 2] * 2, mode="replicate")
    x = F.conv2d(x, _kernel(tuple(across), channels, x.dtype, x.device), groups=channels)
    return F.conv2d(x, _kernel(tuple(down), channels, x.dtype, x.device).transpose(2, 3), groups=channels)


@cache
def _kernel(taps: tuple[float, ...], channels: int, dtype: Any, device: Any) -> Any:
    """A row of taps for each channel, [C, 1, 1, taps]. Cached: a copy to the GPU waits for its stream."""
    with torch.inference_mode(False):  # training may be the next to use it
        return torch.tensor([[[taps]]] * channels, dtype=dtype, device=device)
