"""A patch critic that sees only slopes and lines: it asks for the teacher's clean shapes, not for colours."""

from __future__ import annotations

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from flattening.losses import slopes

_GAIN, _NOISE = 40.0, 0.002
"""Of slopes, so that faint borders are seen; and what hides that lessons are rounded to 8 bits."""


class Critic(nn.Module):
    """Least squares GAN (Mao et al. 2017): 1 for patches of lessons, 0 for those of the student."""

    def __init__(self) -> None:
        super().__init__()
        layers: list[nn.Module] = []
        for into, out in ((3, 16), (16, 32), (32, 48)):
            layers += [nn.Conv2d(into, out, 4, 2), nn.LeakyReLU(0.2)]
        self.layers = nn.Sequential(*layers, nn.Conv2d(48, 1, 1))

    def forward(self, drawing: Tensor, label: float) -> Tensor:
        """How far its verdicts on drawings, [N, 5, H, W], are from `label`."""
        rgb, line, _ = drawing.split([3, 1, 1], 1)
        light = rgb.mean(1, keepdim=True)
        seen = F.softsign(_GAIN * slopes(light + _NOISE * torch.randn_like(light)))
        seen = torch.cat([seen, line[..., 1:, 1:].square()], 1).contiguous(memory_format=torch.channels_last)
        verdicts: Tensor = self.layers(seen)
        return (verdicts - label).square().mean()
