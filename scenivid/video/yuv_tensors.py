"""Converts RGB to 4:2:0 on a device, with the left-sited chroma filter of `yuv.write_rows` and the writer."""

from __future__ import annotations

import torch
from torch import Tensor
from torch.nn import functional

from scenivid.imaging.colour import MATRICES, Levels, levels
from scenivid.pixels import Layout, to_float


def rgb_to_yuv420(pixels: Tensor, layout: Layout) -> tuple[Tensor, Tensor]:
    """Convert integer RGB of an even size, [T, 3, H, W], to the `luma` and `chroma` of a `StoredClip`."""
    matrix = MATRICES[layout.matrix]
    red, green, blue = to_float(pixels).unbind(1)
    luma = matrix.red * red + matrix.green * green + matrix.blue * blue
    chroma = torch.stack([(blue - luma) / (2 - 2 * matrix.blue), (red - luma) / (2 - 2 * matrix.red)], 1)
    # Two means of adjacent columns give the weights 1/4, 1/2 and 1/4 around each even column.
    chroma = functional.avg_pool2d(functional.pad(chroma, (1, 0, 0, 0), mode="replicate"), 2, (2, 1))
    chroma = functional.avg_pool2d(chroma, (1, 2))
    luma_levels, chroma_levels = levels(layout.full_range)
    return _quantize(luma, luma_levels), _quantize(chroma, chroma_levels)


def _quantize(values: Tensor, stored: Levels) -> Tensor:
    return (stored.scale * values + stored.offset).round_().clamp_(0, 255).to(torch.uint8)
