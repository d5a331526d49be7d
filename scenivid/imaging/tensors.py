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


def mean3(image: Tensor) -> Tensor:
    """Mean of each 3×3 neighbourhood, the border repeated; sums of views, since pooling is far slower."""
    wide = F.pad(image, (1, 1, 1, 1), mode="replicate")
    rows = wide[..., :-2, :] + wide[..., 1:-1, :] + wide[..., 2:, :]
    return (rows[..., :-2] + rows[..., 1:-1] + rows[..., 2:]) / 9


def range3(image: Tensor) -> tuple[Tensor, Tensor]:
    """Smallest and largest value of each 3×3 neighbourhood, the border repeated."""
    wide = F.pad(image, (1, 1, 1, 1), mode="replicate")
    bounds = []
    for pick in (torch.minimum, torch.maximum):
        rows = pick(pick(wide[..., :-2, :], wide[..., 1:-1, :]), wide[..., 2:, :])
        bounds.append(pick(pick(rows[..., :-2], rows[..., 1:-1]), rows[..., 2:]))
    return bounds[0], bounds[1]


def gradient_square(field: Tensor) -> Tensor:
    """|∇|² summed over the channels, forward differences, 0 at the far border: [N, 1, H, W]."""
    dx = F.pad(field[..., :, 1:] - field[..., :, :-1], (0, 1, 0, 0))
    dy = F.pad(field[..., 1:, :] - field[..., :-1, :], (0, 0, 0, 1))
    return (dx.square() + dy.square()).sum(dim=1, keepdim=True)


def slope(image: Tensor) -> Tensor:
    """Typical change from pixel to pixel, averaged over channels and 3×3 pixels: [N, 1, H, W]."""
    return mean3((gradient_square(image) / image.shape[1]).sqrt())


def downsample(image: Tensor, factor: int) -> Tensor:
    """Downscale by `factor` with area averaging. Sides are rounded up."""
    height, width = image.shape[-2:]
    return resize_area(image, (-(-height // factor), -(-width // factor)))


def enlarge(image: Tensor, size: tuple[int, int]) -> Tensor:
    """Linear resampling to `size` (height, width)."""
    return F.interpolate(image, size, mode="bilinear", align_corners=False)


def resize_area(image: Tensor, size: Sequence[int]) -> Tensor:
    """Resize [N, C, H, W] to (height, width) by area averaging. MPS needs sizes that divide evenly."""
    return _with_fallback(lambda x: F.interpolate(x, tuple(size), mode="area"), image)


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
