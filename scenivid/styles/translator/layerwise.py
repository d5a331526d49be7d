"""Runs the translator with given InstanceNorm moments (mean and variance), on whole frames or in tiles.

In tiles, one layer is finished over the whole frame before the next begins: every convolution is computed
tile by tile, its output collected in host memory with the moments of each tile, and the merged moments
of the whole frame are what the next layer normalises by. So tiles see exactly what the whole frame would have
seen, and the device never holds more than a tile.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from scenivid.styles.tiling import TileBox, boxes
from scenivid.styles.translator.network import BlurDown, BlurUp, Translator, TranslatorBlock, blur_down
from scenivid.styles.translator.norms import InstanceNorm, Moments, merge, moments, normalise

Adapt = Callable[[Moments], Moments]
"""Takes the moments measured at each normalisation layer in turn, and returns the moments to use."""
Interval = tuple[int, int]
"""A half-open range of rows or columns."""


def translate_whole(network: Translator, image: Tensor, adapt: Adapt) -> Tensor:
    """Like `network(image)`, but each InstanceNorm uses the moments that `adapt` returns for it."""

    def run(layer: nn.Module, x: Tensor) -> Tensor:
        if isinstance(layer, InstanceNorm):
            return normalise(x, adapt(moments(x)))
        if isinstance(layer, TranslatorBlock):
            return x + run(layer.conv_block, x)
        if isinstance(layer, nn.Sequential):
            for inner in layer:
                x = run(inner, x)
            return x
        result: Tensor = layer(_cast_for(layer, x))
        return result

    return run(network.model, image)


def translate_tiled(network: Translator, image: Tensor, adapt: Adapt, tile: int) -> Tensor:
    """Like `translate_whole`, for one image, in tiles of `tile` full-resolution pixels a side."""
    run = _TiledPass(image, tile)

    def walk(layer: nn.Module) -> None:
        if isinstance(layer, nn.Sequential):
            for inner in layer:
                walk(inner)
        elif isinstance(layer, InstanceNorm):
            statistics = adapt(run.finish())
            run.pending.append(partial(normalise, statistics=statistics))
        elif isinstance(layer, TranslatorBlock):
            run.finish()
            skip = run.features
            walk(layer.conv_block)
            run.add(skip)
        elif isinstance(layer, nn.ReLU | nn.Tanh):
            if run.spatial_ops:
                run.finish()
            run.pending.append(F.relu if isinstance(layer, nn.ReLU) else torch.tanh)
        elif isinstance(layer, nn.ReflectionPad2d):
            run.reflect = True
        else:
            run.spatial_ops.append(_spatial_op(layer, run.reflect))
            run.reflect = False

    walk(network.model)
    run.finish()
    return run.features.to(image.device)


class _TiledPass:
    """The state of a tiled forward pass: the last complete feature map, and the operations queued on it."""

    def __init__(self, image: Tensor, tile: int) -> None:
        self.features, self.device = image.cpu(), image.device
        self.tile, self.full_width = tile, image.shape[-1]
        self.pending: list[Callable[[Tensor], Tensor]] = []
        """Pointwise operations not yet applied to `features`."""
        self.spatial_ops: list[_SpatialOp] = []
        """Spatial operations that follow the pointwise ones."""
        self.reflect = False

    def finish(self) -> Moments:
        """Apply all queued operations tile by tile, and return the moments of the result."""
        if not self.pending and not self.spatial_ops:
            return Moments(torch.zeros(1, 1), torch.zeros(1, 1))
        sizes = [tuple(self.features.shape[-2:])]
        for op in self.spatial_ops:
            sizes.append((op.output_length(sizes[-1][0]), op.output_length(sizes[-1][1])))
        height, width = sizes[-1]
        result: Tensor | None = None
        parts: list[Moments] = []
        pixels: list[int] = []
        for box in boxes(height, width, max(self.tile * width // self.full_width, 8)):
            part = self._tile(box, sizes)
            parts.append(moments(part))
            pixels.append(math.prod(box.shape))
            if result is None:
                shape = 1, part.shape[1], height, width
                result = torch.empty(shape, dtype=part.dtype, memory_format=torch.channels_last)
            box.crop(result).copy_(part)
        assert result is not None, "a frame has at least one pixel"
        self.features, self.pending, self.spatial_ops = result, [], []
        return merge(parts, pixels)

    def add(self, skip: Tensor) -> None:
        """Apply the queued pointwise operations tile by tile, and add the residual connection `skip`."""
        pending, self.pending = self.pending, []
        height, width = skip.shape[-2:]
        result = torch.empty_like(skip)
        for box in boxes(height, width, max(self.tile * width // self.full_width, 8)):
            part = box.crop(self.features).to(self.device)
            for step in pending:
                part = step(part)
            box.crop(result).copy_(part + box.crop(skip).to(self.device))
        self.features = result

    def _tile(self, box: TileBox, sizes: list[tuple[int, ...]]) -> Tensor:
        rows, columns = (box.top, box.bottom), (box.left, box.right)
        plan = []
        for op, (height, width) in zip(reversed(self.spatial_ops), reversed(sizes[:-1]), strict=True):
            output = rows, columns
            rows, top, bottom = _clip(op.input_interval(rows), height)
            columns, left, right = _clip(op.input_interval(columns), width)
            plan.append((op, output, (left, right, top, bottom)))
        x = self.features[..., rows[0] : rows[1], columns[0] : columns[1]].to(self.device)
        for step in self.pending:
            x = step(x)
        for op, output, padding in reversed(plan):
            x = op.run(F.pad(x, padding, mode=op.mode) if any(padding) else x, *output)
        return x


@dataclass(frozen=True)
class _SpatialOp:
    """A convolution or resampling layer that runs on a tile, and knows which input region that needs."""

    kind: str
    layer: nn.Module
    mode: str
    """The `F.pad` mode for the frame's edges."""
    radius: int = 0

    def output_length(self, input_length: int) -> int:
        return {"conv": input_length, "down": input_length // 2, "up": input_length * 2}[self.kind]

    def input_interval(self, output: Interval) -> Interval:
        low, high = output
        if self.kind == "conv":
            return low - self.radius, high + self.radius
        if self.kind == "down":
            return 2 * low - 1, 2 * high
        return math.floor((low - 1) / 2), math.floor(high / 2) + 1

    def run(self, padded: Tensor, rows: Interval, columns: Interval) -> Tensor:
        layer = self.layer
        if isinstance(layer, nn.Conv2d):
            return F.conv2d(_cast_for(layer, padded), layer.weight, layer.bias)
        if isinstance(layer, BlurDown):
            return blur_down(padded, layer.filt)
        assert isinstance(layer, BlurUp), f"no tiled form of {type(layer).__name__}"
        top, left = (interval[0] - 2 * self.input_interval(interval)[0] for interval in (rows, columns))
        upsampled: Tensor = layer(padded)
        return upsampled[..., top : top + rows[1] - rows[0], left : left + columns[1] - columns[0]]


def _spatial_op(layer: nn.Module, reflect: bool) -> _SpatialOp:
    if isinstance(layer, nn.Conv2d):
        return _SpatialOp("conv", layer, "reflect" if reflect else "constant", layer.kernel_size[0] // 2)
    if isinstance(layer, BlurDown):
        return _SpatialOp("down", layer, "reflect")
    return _SpatialOp("up", layer, "replicate")


def _cast_for(layer: nn.Module, x: Tensor) -> Tensor:
    """Cast `x` to the dtype of a convolution's weights, since some layers are kept in higher precision."""
    return x.to(layer.weight.dtype) if isinstance(layer, nn.Conv2d) else x


def _clip(interval: Interval, length: int) -> tuple[Interval, int, int]:
    """Clip an interval to the frame; also return how many rows or columns were cut off at each end."""
    inside = max(interval[0], 0), min(interval[1], length)
    return inside, inside[0] - interval[0], interval[1] - inside[1]
