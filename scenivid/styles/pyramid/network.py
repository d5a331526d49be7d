"""The Pyramid network, which turns a frame into flat colours with crisp edges and continuous outlines.

A small U-Net predicts how to mix and displace the frame's own colours, rather than new colours. So surfaces
are flat, and edges and lines are crisp and smooth, by construction. With ↓ for average pooling and ↑ for
bilinear upsampling by 2:

    quarter = lerp(frame ↓ 8 ↑, frame ↓ 4, gain) + shift     gain keeps part of each octave of detail
    half    = lerp(quarter ↑, frame ↓ 2, gain) + shift
    half    = half in few tones, or in broad patches         if `shading` or `patches` is set
    flat    = half, sampled at  offset ↑ · softsign(side ↑)  gradients become steps where `side` is 0
    flat    = lerp(flat, frame, detail ↑)                    restores eyes, letters and wires
    line    = (ink · (1 − detail)) ↑ / (1 + (distance ↑)²)²  along the curves on which `distance` is 0
    styled  = the colour grade's LUT, applied to `flat`

Every output pixel is a fixed function of the pixels within `Pyramid.radius`, so tiles join exactly.
"""

from __future__ import annotations

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from scenivid.imaging.fields import sample_at_offsets
from scenivid.styles.colour_lut import apply_to_tensor, bake_lut_cached, lut_to_tensor
from scenivid.styles.pyramid.params import LEVELS, MAX_OFFSET, MID_GREY, MULTIPLE, PyramidParams, unet
from scenivid.styles.pyramid.patches import flatten_patches
from scenivid.styles.pyramid.shading import cel_shade
from scenivid.styles.stylizer import ParametricNetwork

__all__ = ["Pyramid", "PyramidParams", "UngradedPyramid"]


class UngradedPyramid(nn.Module):
    """Maps [N, 3, H, W] in [0, 1] to [N, 5, H, W]: flat RGB (not graded or clamped), `line` and `detail`.

    H and W are multiples of `multiple`.
    """

    multiple = MULTIPLE
    relu, softsign = staticmethod(torch.relu), staticmethod(F.softsign)

    def __init__(self, params: PyramidParams | None = None) -> None:
        super().__init__()
        self.params = params = params or PyramidParams()
        self.radius = params.radius
        self.convolutions = nn.ModuleDict()
        for name, (outputs, inputs, side, _) in params.layers().items():
            stride, padding = 2 - side % 2, int(name in params.blocks())
            self.convolutions[name] = nn.Conv2d(inputs, outputs, side, stride, padding)

    def convolve(self, name: str, x: Tensor) -> Tensor:
        result: Tensor = self.convolutions[name](x)
        return result

    def enlarge(self, x: Tensor) -> Tensor:
        return F.interpolate(x, scale_factor=2, mode="bilinear", align_corners=False)

    def forward(self, x: Tensor) -> Tensor:
        levels = [x.float()]
        for _ in range(LEVELS):
            levels.append(F.avg_pool2d(levels[-1], 2))
        dtype, enlarge = next(self.parameters()).dtype, self.enlarge
        centred = (level - MID_GREY for level in (levels[0], *levels[2:]))
        inputs = [F.pad(level, (1,) * 4, mode="replicate").to(dtype) for level in centred]
        fine, coarse = (head.float().contiguous() for head in unet(self, inputs))
        frame, half, quarter, flat = (level.contiguous() for level in levels[:4])
        mixing, offset, side, detail, ink, distance = torch.split(fine, [4, 2, 1, 1, 1, 1], 1)
        for level, head in ((quarter, coarse), (half, mixing)):
            flat = enlarge(flat)
            flat = flat + head[:, :1] * (level - flat) + head[:, 1:]
        detail = detail.sigmoid()
        ink = ink.sigmoid() * (1 - detail)
        if self.params.shading:
            flat = cel_shade(flat, ink / (1 + distance**2) ** 2, self.params.shading)
        if self.params.patches:
            flat = flatten_patches(flat, self.params.patches)
        side = enlarge(side)
        offset = enlarge(offset.clamp(-MAX_OFFSET, MAX_OFFSET)) * (side / (1 + side.abs()))
        flat = sample_at_offsets(flat, offset)
        line = enlarge(ink) / (1 + enlarge(distance) ** 2) ** 2
        detail = enlarge(detail)
        return torch.cat([flat + detail * (frame - flat), line, detail], 1)


class Pyramid(UngradedPyramid, ParametricNetwork):
    """The complete network. It outputs graded RGB in [0, 1] and the line field, [N, 4, H, W]."""

    def __init__(self, params: PyramidParams | None = None) -> None:
        super().__init__(params)
        self.table: Tensor
        self.register_buffer("table", lut_to_tensor(bake_lut_cached(self.params.look)), persistent=False)

    def forward(self, x: Tensor) -> Tensor:
        ungraded = super().forward(x)
        flat = ungraded[:, :3]
        if self.params.kept:
            flat = flat + self.params.kept * (x - flat)
        return torch.cat([apply_to_tensor(self.table, flat.clamp(0, 1)), ungraded[:, 3:4]], 1)
