"""Resampling operations that Apple's GPUs (MPS) implement only in part, with a fallback to the CPU."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

from scenivid.machine.lazy import functional as F

if TYPE_CHECKING:
    from torch import Tensor


def resize_area(image: Tensor, size: Sequence[int]) -> Tensor:
    """Resize [N, C, H, W] to (height, width) by area averaging. MPS needs sizes that divide evenly."""
    return _with_fallback(lambda x: F.interpolate(x, tuple(size), mode="area"), image)


def sample_border(image: Tensor, grid: Tensor, mode: str = "bilinear", align_corners: bool = False) -> Tensor:
    """`grid_sample` with border padding. Before torch 2.13, MPS lacks this padding and bicubic sampling."""
    return _with_fallback(lambda x, at: F.grid_sample(x, at, mode, "border", align_corners), image, grid)


def _with_fallback(operation: Callable[..., Tensor], *tensors: Tensor) -> Tensor:
    try:
        return operation(*tensors)
    except RuntimeError as exc:
        if "MPS" not in str(exc):
            raise
        return operation(*(tensor.cpu() for tensor in tensors)).to(tensors[0].device)
