"""The two ways to run an ATen operation of the device: with data, or with shapes alone."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache

import numpy as np
import torch
from torch import Tensor
from torch.utils._pytree import tree_map_only

from simulated_cuda.limits import HALF, PRODUCTS
from simulated_cuda.memory import buffer_of, tensors_in


@dataclass(frozen=True)
class _Layout:
    shape: tuple[int, ...]
    stride: tuple[int, ...]
    dtype: torch.dtype

    def allocate(self, device="cpu"):
        return torch.empty_strided(self.shape, self.stride, dtype=self.dtype, device=device)

    def sample(self):
        """A single element, which is promoted to the same types."""
        return torch.ones([1] * len(self.shape), dtype=self.dtype)

    @property
    def is_row_major(self):
        strides = [stride for side, stride in zip(self.shape, self.stride, strict=True) if side > 1]
        return strides == sorted(strides, reverse=True)


def run_with_data(func, args, kwargs):
    """Run it on the CPU. Products in half precision accumulate in fp32 and are then rounded, as on a GPU."""
    if func.__name__.startswith(PRODUCTS) and args[0].dtype in HALF and not func._schema.is_mutable:
        result = func(*tree_map_only(Tensor, Tensor.float, args), **kwargs)
        return tree_map_only(Tensor, lambda tensor: tensor.to(args[0].dtype), result)
    return func(*args, **kwargs)


def run_with_shapes(func, args, kwargs):
    """Return uninitialized results, whose pages are never touched. The `meta` device gives their layout."""
    if func._schema.is_mutable and torch.Tag.inplace_view not in func.tags:
        return kwargs.get("out", args[0])
    layouts = _infer(func, _describe(args), _describe(tuple(kwargs.items())))
    if isinstance(layouts, _Layout):
        return layouts.allocate()
    return func(*args, **kwargs) if layouts is None else tree_map_only(_Layout, _Layout.allocate, layouts)


def _describe(value):
    if isinstance(value, Tensor):
        return _Layout(tuple(value.shape), value.stride(), value.dtype)
    if isinstance(value, torch.device):
        return torch.device("meta")
    return tuple(map(_describe, value)) if isinstance(value, (list, tuple)) else value


@cache
def _infer(func, args, keywords):
    """The layouts of an operation's results; None if it returns views, which cost nothing to compute."""
    if not keywords and (layout := _infer_directly(func, args)):
        return layout
    args, keywords = tree_map_only(_Layout, lambda layout: layout.allocate("meta"), (args, keywords))
    result = func(*args, **dict(keywords))
    known = set(map(buffer_of, tensors_in((args, keywords))))
    is_view = known.issuperset(map(buffer_of, tensors_in([result])))
    return None if is_view else tree_map_only(Tensor, _describe, result)


def _infer_directly(func, args):
    """The layout for frequent operations, whose `meta` kernels are slow Python; None for all others."""
    inputs = [one for one in args if isinstance(one, _Layout)]
    if func in (torch.ops.aten.grid_sampler.default, torch.ops.aten.grid_sampler_2d.default):
        image, grid = inputs
        shape = *image.shape[:2], *grid.shape[1:-1]
        return _describe(torch.empty(shape, dtype=image.dtype, device="meta"))
    if torch.Tag.pointwise not in func.tags or not all(one.is_row_major for one in inputs):
        return None
    samples = [one.sample() if isinstance(one, _Layout) else one for one in args]
    result = func(*samples)
    if not isinstance(result, Tensor) or any(result is one for one in samples):
        return None
    shape = np.broadcast_shapes(*(one.shape for one in inputs))
    return _describe(torch.empty(shape, dtype=result.dtype, device="meta"))
