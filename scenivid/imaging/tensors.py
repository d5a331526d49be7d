"""Filters and resampling of float tensors, [N, C, H, W]. What Apple's GPUs (MPS) lack runs on the CPU."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any

import numpy as np

from scenivid.machine.lazy import functional as F
from scenivid.machine.lazy import torch

if TYPE_CHECKING:
    from torch import Tensor


def array_module(x: Any) -> Any:
    """The module that operates on `x`: `numpy` or `torch`."""
    return np if isinstance(x, np.ndarray | np.generic) else torch


def is_tensor(plane: object) -> bool:
    """Whether a plane is a tensor. Unlike `isinstance`, this doesn't import PyTorch."""
    return not isinstance(plane, np.ndarray)


def resize_area(image: Tensor, size: Sequence[int]) -> Tensor:
    """Resize [N, C, H, W] to (height, width) by area averaging. MPS needs sizes that divide evenly."""
    return _with_fallback(lambda x: F.interpolate(x, tuple(size), mode="area"), image)


def resize_plane(plane: Any, size: Sequence[int], mode: str) -> Any:
    """Resize [h, w] with a mode of `F.interpolate`."""
    return F.interpolate(plane[None, None], tuple(size), mode=mode)[0, 0]


def sample_texture(texture: Any, across: Any, down: Any, padding: str) -> Any:
    """Sample [h, w, c] linearly at pixel coordinates, [H, W], as `cv2.remap` does. Returns [c, H, W]."""
    height, width, _ = texture.shape
    grid = torch.stack([(2 * across + 1) / width - 1, (2 * down + 1) / height - 1], -1)
    image = texture.permute(2, 0, 1)[None].float()
    return F.grid_sample(image, grid[None], padding_mode=padding, align_corners=False)[0]


def sampling_grid(offset: Tensor) -> Tensor:
    """The grid for `sample_border` that displaces each pixel by its (x, y) in `offset`, [N, 2, H, W]."""
    height, width = offset.shape[-2:]
    rows, columns = (torch.arange(length, device=offset.device) + 0.5 for length in (height, width))
    x, y = offset.unbind(1)
    return torch.stack([2 * (x + columns) / width - 1, 2 * (y + rows[:, None]) / height - 1], -1)


def sample_border(image: Tensor, grid: Tensor, mode: str = "bilinear") -> Tensor:
    """`grid_sample` with border padding. Before torch 2.13, MPS lacks this padding and bicubic sampling."""
    return _with_fallback(
        lambda x, at: F.grid_sample(x, at, mode, "border", align_corners=False), image, grid
    )


def _with_fallback(operation: Callable[..., Tensor], *tensors: Tensor) -> Tensor:
    try:
        return operation(*tensors)
    except RuntimeError as exc:
        if "MPS" not in str(exc):
            raise
        return operation(*(tensor.cpu() for tensor in tensors)).to(tensors[0].device)
