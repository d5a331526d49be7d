"""Losses of `train style`. Outputs and targets are [N, 5, H, W]: RGB, outline map and mask of detail to keep.

The teacher's borders can't be predicted to the pixel, so pixel losses alone would ask for a blur.
`sharpness` asks for borders as crisp and as smooth as the teacher's, wherever in a block they lie.
"""

from __future__ import annotations

import torch
import torch.nn.functional as F
from torch import Tensor, nn

TILE_WEIGHTS = {"pixel": 0.5, "gradient": 0.5, "chroma": 0.5, "line": 0.6, "detail": 0.5, "shift": 4 / 3}
"""Factors on the recipe's weights in steps on tiles and bricks, which should be stable rather than crisp."""
DETAIL_TARGET = 0.9
"""Weight that the source frame should have in the output where the detail mask is 1."""
_DETAIL_WEIGHT = 3.0
"""Extra weight of faces, letters and wires."""
_CELL = 12
"""Side of a cell, in pixels."""
_MARGIN = 8
"""The border of a crop, in pixels, in which a shifted crop sees other content."""
_GAIN = 40.0
"""The discriminator's gain on gradients."""
_NOISE = 0.002
"""The noise that hides the targets' 8-bit quantisation."""


class Reconstruction(nn.Module):
    """The losses that compare an output with its target, by name. A module, so that it can be compiled."""

    def __init__(self, line_art: bool = False) -> None:
        super().__init__()
        self._dice = _tolerant_dice if line_art else _dice

    def forward(self, output: Tensor, target: Tensor, tiles: bool) -> dict[str, Tensor]:
        colours, line, mask = torch.split(output, [3, 1, 1], 1)
        target_colours, target_line, detail = torch.split(target.contiguous(), [3, 1, 1], 1)
        weight = 1 + _DETAIL_WEIGHT * detail
        output_gradients, target_gradients = gradients(colours), gradients(target_colours)
        chroma = F.avg_pool2d(colours - target_colours, 2).diff(dim=1)  # colour grades amplify chroma noise
        losses = {
            "pixel": ((colours - target_colours).abs() * weight).mean(),
            "gradient": 2 * ((output_gradients - target_gradients).abs() * weight[..., 1:, 1:]).mean(),
            "chroma": chroma.diff(dim=2).abs().mean() + chroma.diff(dim=3).abs().mean(),
            "line": F.binary_cross_entropy(0.998 * line + 0.001, target_line, 1 + target_line),
            "detail": F.binary_cross_entropy(0.998 * mask + 0.001, DETAIL_TARGET * detail, weight),
        }
        if tiles:
            return losses
        return losses | {
            "sharpness": F.l1_loss(_edge_statistics(output_gradients), _edge_statistics(target_gradients)),
            # A line is drawn or left out, where cross-entropy alone would make it faint.
            "dice": self._dice(line, target_line),
            "stray": (line * (1 - _near_lines(target_line))).mean(),
        }


class EdgeDiscriminator(nn.Module):
    """A least-squares PatchGAN (Mao et al. 2017) on luma gradients and lines: it sees shapes, not colours."""

    def __init__(self) -> None:
        super().__init__()
        layers: list[nn.Module] = []
        for into, out in ((3, 16), (16, 32), (32, 48)):
            layers += [nn.Conv2d(into, out, 4, 2), nn.LeakyReLU(0.2)]
        self.layers = nn.Sequential(*layers, nn.Conv2d(48, 1, 1))

    def forward(self, images: Tensor, label: float) -> Tensor:
        """The mean squared distance of its scores from `label`: 1 for real, 0 for fake."""
        light = images[:, :3].mean(1, keepdim=True)
        edges = F.softsign(_GAIN * gradients(light + _NOISE * torch.randn_like(light)))
        features = torch.cat([edges, images[:, 3:4, 1:, 1:].square()], 1)
        scores: Tensor = self.layers(features.contiguous(memory_format=torch.channels_last))
        return (scores - label).square().mean()


def shift_loss(first: Tensor, second: Tensor, down: int, right: int) -> Tensor:
    """Shift equivariance (Zhang 2019): the RMS difference where the outputs of two crops overlap."""
    rows, columns = first.shape[1] - down, first.shape[2] - right
    error = first[:, down:, right:] - second[:, :rows, :columns]
    error = error[:, _MARGIN:-_MARGIN, _MARGIN:-_MARGIN].square()
    return (error[:3].mean() + 0.25 * error[3].mean() + 1e-7).sqrt()


def gradients(rgb: Tensor) -> Tensor:
    """Horizontal and vertical differences of brightness, [N, 2, H - 1, W - 1]."""
    light = rgb.mean(1)
    return torch.stack([light.diff(dim=2)[:, 1:], light.diff(dim=1)[..., 1:]], 1)


def _dice(line: Tensor, target: Tensor) -> Tensor:
    return 1 - 2 * torch.minimum(line, target).mean() / (line.mean() + target.mean() + 0.005)


def _tolerant_dice(line: Tensor, target: Tensor) -> Tensor:
    """Also compare blurred maps, since a line that is one pixel off is much better than a gap.

    They are cubed first, so that a broad, faint line doesn't pass for a thin, dark one.
    """
    cores = (F.avg_pool2d(one * one * one, 6, 3) for one in (line, target))
    return (_dice(line, target) + 2 * _dice(*cores)) / 3


def _near_lines(target_line: Tensor) -> Tensor:
    """Return a mask that is 1 within about ten pixels of a target outline, and 0 elsewhere."""
    cells = F.max_pool2d(F.max_pool2d(target_line, 4, ceil_mode=True), 5, 1, 2)
    return F.interpolate((3 * cells).clamp(max=1), target_line.shape[-2:])


def _edge_statistics(gradient: Tensor) -> Tensor:
    """Return each 12×12 block's edge strength, non-flat area, and the raggedness of its borders (the
    smaller eigenvalue of the structure tensor). Roots are taken, so that faint borders count."""
    x, y = torch.split(gradient, 1, 1)
    energy = x * x + y * y + 2e-6
    x, y = (x[..., 1:, 1:] + x[..., :-1, 1:]) / 2, (y[..., 1:, 1:] + y[..., 1:, :-1]) / 2  # co-sited
    xx, xy, yy = (F.avg_pool2d(product, _CELL // 2) for product in (x * x, x * y, y * y))
    ragged = (xx * yy - xy * xy).clamp_min(0) / (xx + yy + 1e-6) + 1e-6
    parts = (
        F.avg_pool2d(energy, _CELL) ** 0.25,
        F.avg_pool2d(energy.sqrt().sqrt(), _CELL),
        1.5 * F.avg_pool2d(ragged**0.25, 2),
    )
    return torch.cat([part.flatten(1) for part in parts], 1)
