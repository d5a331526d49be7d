"""Pyramid: a frame painted in patches of colour with crisp borders and whole outlines.

A small U-Net doesn't make colours: it says how the frame's own are mixed and moved. So surfaces are flat, and
borders and lines crisp and smooth, by construction. With ↓ for averaging and ↑ for bilinear doubling:

    quarter = lerp(frame ↓ 8 ↑, frame ↓ 4, gain) + shift     how much of each octave of detail stays
    half    = lerp(quarter ↑, frame ↓ 2, gain) + shift
    half    = half in few tones, or in broad patches         if the look has `shading`, or `patches`
    flat    = half, fetched from  offset ↑ · softsign(side ↑)  away: slopes become steps where `side` is 0
    flat    = lerp(flat, frame, share ↑)                     eyes, letters, wires
    line    = (ink · (1 − share)) ↑ / (1 + (distance ↑)²)²   along the curves on which `distance` is 0
    painted = the look's table, at each colour of `flat`

Every output pixel is a fixed function of the pixels within `Pyramid.radius`, so tiles join exactly.
"""

from __future__ import annotations

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from scenivid.imaging.tensors import sample_border
from scenivid.styles.colour_lut import apply_to_tensor, bake_lut, lut_to_tensor
from scenivid.styles.pyramid.params import LEVELS, MAX_OFFSET, MID_GREY, MULTIPLE, PyramidParams, unet
from scenivid.styles.pyramid.patches import flatten_patches
from scenivid.styles.pyramid.shading import cel_shade

__all__ = ["Pyramid", "PyramidParams", "UngradedPyramid"]


class UngradedPyramid(nn.Module):
    """[N, 3, H, W] in [0, 1] to flat RGB, neither graded nor clamped, `line` and `share`, [N, 5, H, W].

    H and W are multiples of `multiple`.
    """

    multiple = MULTIPLE
    relu, softsign = staticmethod(torch.relu), staticmethod(F.softsign)

    def __init__(self, params: PyramidParams | None = None) -> None:
        super().__init__()
        self.params = params = params or PyramidParams()
        self.radius = params.radius
        self.convolutions = nn.ModuleDict(
            {
                name: nn.Conv2d(into, out, side, 2 - side % 2, int(name in params.blocks()))
                for name, (out, into, side, _) in params.layers().items()
            }
        )

    def convolve(self, name: str, x: Tensor) -> Tensor:
        result: Tensor = self.convolutions[name](x)
        return result

    def enlarge(self, x: Tensor) -> Tensor:
        return F.interpolate(x, scale_factor=2, mode="bilinear", align_corners=False)

    def forward(self, x: Tensor) -> Tensor:
        sizes = [x.float()]
        for _ in range(LEVELS):
            sizes.append(F.avg_pool2d(sizes[-1], 2))
        dtype, enlarge = next(self.parameters()).dtype, self.enlarge
        seen = [
            F.pad(size - MID_GREY, (1,) * 4, mode="replicate").to(dtype) for size in (sizes[0], *sizes[2:])
        ]
        fine, coarse = (head.float().contiguous() for head in unet(self, seen))
        frame, half, quarter, flat = (size.contiguous() for size in sizes[:4])
        mixing, offset, side, share, ink, distance = torch.split(fine, [4, 2, 1, 1, 1, 1], 1)
        for size, head in ((quarter, coarse), (half, mixing)):
            flat = enlarge(flat)
            flat = flat + head[:, :1] * (size - flat) + head[:, 1:]
        share = share.sigmoid()
        ink = ink.sigmoid() * (1 - share)
        if self.params.shading:
            flat = cel_shade(flat, ink / (1 + distance**2) ** 2, self.params.shading)
        if self.params.patches:
            flat = flatten_patches(flat, self.params.patches)
        side = enlarge(side)
        flat = _upsample_with_offsets(
            flat, enlarge(offset.clamp(-MAX_OFFSET, MAX_OFFSET)) * (side / (1 + side.abs()))
        )
        line = enlarge(ink) / (1 + enlarge(distance) ** 2) ** 2
        share = enlarge(share)
        return torch.cat([flat + share * (frame - flat), line, share], 1)


class Pyramid(UngradedPyramid):
    """A drawing in the colours of its look, in [0, 1]."""

    def __init__(self, params: PyramidParams | None = None) -> None:
        super().__init__(params)
        self.table: Tensor
        self.register_buffer("table", lut_to_tensor(bake_lut(self.params.look)), persistent=False)

    def with_strength(self, strength: float) -> Pyramid:
        """The same network, whose look is softened."""
        softened = Pyramid(self.params.with_strength(strength)).to(next(self.parameters()))
        softened.load_state_dict(self.state_dict())
        return softened.train(self.training)

    def forward(self, x: Tensor) -> Tensor:
        drawn = super().forward(x)
        flat = drawn[:, :3]
        if self.params.kept:
            flat = flat + self.params.kept * (x - flat)
        return torch.cat([apply_to_tensor(self.table, flat.clamp(0, 1)), drawn[:, 3:4]], 1)


def _upsample_with_offsets(half: Tensor, offset: Tensor) -> Tensor:
    """A picture at twice its size, each pixel from where `offset`, [N, 2, H, W] in pixels (x, y), points."""
    height, width = offset.shape[-2:]
    rows, columns = (torch.arange(length, device=offset.device) + 0.5 for length in (height, width))
    x, y = offset.unbind(1)
    places = torch.stack([2 * (x + columns) / width - 1, 2 * (y + rows[:, None]) / height - 1], -1)
    return sample_border(half, places)
