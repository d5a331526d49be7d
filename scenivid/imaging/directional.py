"""A blur along a field of directions, for NumPy arrays, [1, h, w], and tensors, [N, 1, h, w]."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import numpy as np

from scenivid.imaging.fields import Field, join, keeps_type
from scenivid.imaging.jit.kernels import helper, kernel, lerp, lerp4
from scenivid.imaging.planes import Plane
from scenivid.imaging.rows import sample_position
from scenivid.imaging.tensors import sample_border
from scenivid.machine.lazy import torch

_RUN = 4
"""Adjacent pixels that `lerp4` samples at once, which is the largest block."""
_NEGLIGIBLE = 0.01
"""Offset, in pixels, below which a block is skipped, as in blank areas."""


@keeps_type
def average_along(image: Any, direction: Sequence[Field], steps: Sequence[float], block: int) -> Any:
    """For each step, average an image with its samples at ± step · direction.

    Args:
        direction: x and y for each square of `block` pixels a side, up to four. They aren't interpolated,
            because neighbours may have opposite signs.
    """
    offsets: Any = join(*direction)
    if not isinstance(image, np.ndarray):
        return _average_tensor(image, offsets, steps, block)
    assert block <= _RUN and offsets.shape[1:] == tuple(-(-side // block) for side in image.shape[1:])
    plane = np.ascontiguousarray(image[0])
    for step in steps:
        plane = _average_blocks(plane, offsets, step, block)
    return plane[None]


def _average_tensor(image: Any, offsets: Any, steps: Sequence[float], block: int) -> Any:
    height, width = image.shape[-2:]
    x, y = torch.nn.functional.interpolate(offsets, scale_factor=block)[..., :height, :width].unbind(1)
    offsets = torch.stack([x / width, y / height], -1)
    centres = [torch.arange(1 - side, side, 2, device=image.device) / side for side in (width, height)]
    grid = torch.stack(torch.meshgrid(*centres, indexing="xy"), -1)
    for step in steps:
        ahead, behind = (sample_border(image, grid.add(offsets, alpha=sign * step)) for sign in (2, -2))
        image = image + ahead + behind
    return image / 3 ** len(steps)


@kernel
def _average_blocks(plane: Plane, offsets: Plane, step: float, block: int) -> Plane:
    """The pixels of a block share their offset, so each of its rows is sampled as one vector."""
    height, width = plane.shape
    out = np.empty((height, width), np.float32)
    pixels = plane.ravel()
    for row in range(offsets.shape[1]):
        top = row * block
        for i in range(top, min(top + block, height)):
            for j in range(width):
                out[i, j] = plane[i, j]
        for column in range(offsets.shape[2]):
            left = column * block
            x = step * offsets[0, row, column]
            y = step * offsets[1, row, column]
            if abs(x) + abs(y) < _NEGLIGIBLE:
                continue
            columns = np.int32(np.floor(x))
            rows = np.int32(np.floor(y))
            reach = max(abs(np.intp(columns)), abs(np.intp(rows))) + 1
            if min(min(top, left), min(height - top, width - left) - _RUN) < reach:
                for i in range(top, min(top + block, height)):
                    for j in range(left, min(left + block, width)):
                        out[i, j] = (
                            plane[i, j] + _sample(plane, j, i, x, y) + _sample(plane, j, i, -x, -y)
                        ) / 3.0
                continue
            right = x - np.floor(x)
            down = y - np.floor(y)
            offset = rows * width + columns
            for line in range(np.uintp(top), np.uintp(top + block)):
                start = np.intp(line) * width + left
                here = lerp4(pixels, start, ())
                ahead = lerp4(pixels, start + offset, ((1, right), (width, down)))
                behind = lerp4(pixels, start - offset, ((-1, right), (-width, down)))
                for lane in range(_RUN):
                    if lane < block:
                        out[line, np.uintp(left + lane)] = (here[lane] + ahead[lane] + behind[lane]) * (1 / 3)
    return out


@helper
def _sample(plane: Plane, column: int, row: int, x: float, y: float) -> Any:
    """Interpolate at an offset from a pixel. The border is repeated."""
    height, width = plane.shape
    left, across = sample_position(np.float32(column) + x, width)
    top, down = sample_position(np.float32(row) + y, height)
    right = min(left + 1, width - 1)
    bottom = min(top + 1, height - 1)
    above = lerp(plane[top, left], plane[top, right], across)
    return lerp(above, lerp(plane[bottom, left], plane[bottom, right], across), down)
