"""Redraw: makes a small picture of a frame, paints that, and draws it again at full size.

A quarter of the size holds what a drawing is made from, shapes and light, and hardly any noise or texture:
what isn't seen can't flicker. There a look is a matter of a few filters (`look.py`), and all that a
network has to know is how drawings look: a row of convolutions, whose last one gives the 4 × 4 pixels of each
place at once (Shi et al. 2016, "sub-pixel convolution"). So every look shares one network.

    small = look(frame ↓ 4)
    drawn = small ↑ 4 + shuffle(convolutions(small))
    lost  = (frame − drawn) − (frame − drawn) ↓ 4 ↑ 4, in luma
    flat  = drawn + lost · (1 where much is lost around it, at least `detail`)
    line  = dark sides of the edges of `flat`

Every output pixel is a fixed function of the pixels within `Redraw.radius`, so tiles join exactly.
"""

from __future__ import annotations

import math

import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.imaging.fields import rescale
from scenivid.imaging.ramps import smoothstep
from scenivid.pixels import luma
from scenivid.styles.legacy.redraw.look import paint_small
from scenivid.styles.legacy.redraw.shape import (
    AROUND,
    EDGE,
    FAINT,
    FULL,
    NARROW,
    SHRUNK,
    STRONG,
    WEAK,
    WIDE,
    RedrawParams,
)
from scenivid.styles.legacy.sequential import convolution_modules
from scenivid.styles.lite.shape import SLOPE
from scenivid.styles.stylizer import ParametricNetwork

__all__ = ["Redraw", "RedrawParams"]


class Redraw(ParametricNetwork):
    """[N, 3, H, W] in [0, 1] to [N, 4, H, W] in [0, 1]: flat colours and a line field.

    H and W are multiples of `multiple`.
    """

    multiple = SHRUNK

    def __init__(self, params: RedrawParams | None = None) -> None:
        super().__init__()
        params = params or RedrawParams()
        self.params, self.radius = params, params.radius
        self.convolutions = convolution_modules(params.kernels())

    def draw(self, small: Tensor) -> Tensor:
        """A small picture, [N, 3, h, w], at full size; not clamped."""
        y = small.to(next(self.parameters()).dtype)
        for convolution in self.convolutions[:-1]:
            y = convolution(y)
            if convolution.groups == 1:
                y = F.leaky_relu(y, SLOPE)
        y = self.convolutions[-1](y)
        enlarged: Tensor = rescale(small.float(), SHRUNK)
        return F.pixel_shuffle(y, SHRUNK).float() + enlarged

    def forward(self, x: Tensor) -> Tensor:
        x = x.float()
        seen = F.avg_pool2d(x, SHRUNK)
        small = paint_small(F.pad(seen, (EDGE,) * 4, mode="replicate"), self.params.look)
        border = SHRUNK * EDGE
        flat = self.draw(small)[..., border:-border, border:-border]
        lost = luma(x - flat)
        lost = lost - rescale(F.avg_pool2d(lost, SHRUNK), SHRUNK)
        share = self.params.look.fine * smoothstep(_blurred(lost.abs(), *AROUND), WEAK, STRONG)
        flat = (flat + lost * share.clamp_min(self.params.detail)).clamp(0, 1)
        light = luma(flat)
        return torch.cat(
            [flat, smoothstep(_blurred(light, *WIDE) - _blurred(light, *NARROW), FAINT, FULL)], 1
        )


def _blurred(image: Tensor, sigma: float, reach: int) -> Tensor:
    taps = [math.exp(-0.5 * (tap / sigma) ** 2) for tap in range(-reach, reach + 1)]
    kernel = torch.tensor([tap / sum(taps) for tap in taps], device=image.device)
    # ONNX Runtime would spread one channel to eight if all of the convolution were constant.
    bias = 0 * image[0, :, 0, 0] if torch.onnx.is_in_onnx_export() else None
    image = F.conv2d(F.pad(image, (reach,) * 4, mode="replicate"), kernel.view(1, 1, 1, -1), bias)
    return F.conv2d(image, kernel.view(1, 1, -1, 1), bias)
