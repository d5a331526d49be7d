"""Abstraction: a frame drawn with flat surfaces and whole outlines, in the colours of a look.

The network sees the whole frame, and gives clean surfaces with crisp borders, in the frame's own light and
colours. It says where an animator would draw a line, too, and where small things stay as the frame has them.
It works at half of the frame's size, and from a quarter it sees farther:

    fine = convolutions(frame ↓ 2)
    fine = fine + convolutions(fine ↓ 2) ↑ 2
    drawn, share = convolutions(fine)
    flat, line = frame ↓ 2 ↑ 2 + shuffle(drawn)
    flat = flat + share ↑ 2 · (frame - flat)
    painted = table of the look, at each colour of `flat`

Every output pixel is a fixed function of the pixels within `Abstraction.radius`, so tiles join exactly.
"""

from __future__ import annotations

import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.imaging.fields import rescale
from scenivid.styles.colour_lut import apply_to_tensor, lut_to_tensor
from scenivid.styles.legacy.abstraction.look import colour_table
from scenivid.styles.legacy.abstraction.shape import COARSE, DRAWN, FINE, AbstractionParams
from scenivid.styles.legacy.sequential import convolution_modules
from scenivid.styles.lite.shape import SLOPE
from scenivid.styles.stylizer import ParametricNetwork

__all__ = ["Abstraction", "AbstractionParams"]


class Abstraction(ParametricNetwork):
    """[N, 3, H, W] in [0, 1] to [N, 4, H, W] in [0, 1]: colours and a line field.

    H and W are multiples of `multiple`.
    """

    multiple = COARSE

    def __init__(self, params: AbstractionParams | None = None) -> None:
        super().__init__()
        params = params or AbstractionParams()
        self.params, self.radius = params, params.radius
        self.convolutions = convolution_modules(params.layers())
        self.table: Tensor
        self.register_buffer("table", lut_to_tensor(colour_table(params.look)), persistent=False)

    def forward(self, x: Tensor) -> Tensor:
        x = x.float()
        drawn = self.draw(x)
        flat = drawn[:, :3].clamp(0, 1)
        if self.params.kept:
            flat = flat + self.params.kept * (x - flat)
        return torch.cat([apply_to_tensor(self.table, flat), drawn[:, 3:].clamp(0, 1)], 1)

    def draw(self, x: Tensor) -> Tensor:
        """Flat RGB and the line field, [N, 4, H, W], not clamped."""
        params, layers = self.params, iter(self.convolutions)

        def separable(y: Tensor, times: int) -> Tensor:
            for _ in range(times):
                depthwise, pointwise = next(layers), next(layers)
                y = F.leaky_relu(pointwise(depthwise(y)), SLOPE)
            return y

        fine = F.leaky_relu(next(layers)(x.to(next(self.parameters()).dtype)), SLOPE)
        fine = separable(fine, params.before)
        far = separable(F.avg_pool2d(fine, 2), params.far)
        fine = separable(fine + rescale(next(layers)(far), 2), params.after)
        drawn = next(layers)(fine).float()
        planes = F.pixel_shuffle(drawn[:, :DRAWN], FINE)
        flat = planes[:, :3] + rescale(F.avg_pool2d(x, FINE), FINE)
        if params.fine:
            flat = flat + rescale(drawn[:, DRAWN:], FINE) * (x - flat)
        return torch.cat([flat, planes[:, 3:]], 1)
