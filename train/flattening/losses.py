"""How far a drawing is from its lesson.

The teacher's borders can't be foreseen to the pixel, so differences of pixels alone would ask for a blur. The
statistics of `_finish` ask for borders as crisp and as smooth as the teacher's, wherever in a cell they lie.
"""

from __future__ import annotations

import torch
import torch.nn.functional as F
from torch import Tensor

WEIGHTS = {
    "colours": 1.0,
    "slopes": 0.7,
    "hues": 1.0,
    "finish": 2.0,
    "lines": 0.05,
    "overlap": 0.025,
    "stray": 0.5,
    "detail": 0.06,
    "shift": 0.9,
    "critic": 0.04,
}
TILED_WEIGHTS = {"colours": 0.5, "slopes": 0.35, "hues": 0.5, "lines": 0.03, "detail": 0.03, "shift": 1.2}
"""Of steps on tiles and bricks, which are to be quiet rather than crisp."""
_DETAIL = 3.0
"""How much more faces, letters and wires count."""
_CELL, _MARGIN = 12, 8
"""Pixels: side of a cell; border of a crop, in which a shifted one sees other things."""


def losses(drawn: Tensor, wanted: Tensor, shift: tuple[int, int]) -> dict[str, Tensor]:
    """Each of `WEIGHTS` but the critic's, for what `Drawing` made of an `Examples.batch`."""
    colours, line, share = drawn.split([3, 1, 1], 1)
    painted, inked, detail = wanted.contiguous().split([3, 1, 1], 1)
    weight = 1 + _DETAIL * detail
    ours, theirs = slopes(colours), slopes(painted)
    hues = F.avg_pool2d(colours - painted, 2).diff(dim=1)  # grades make the most of their noise
    return {
        "hues": hues.diff(dim=2).abs().mean() + hues.diff(dim=3).abs().mean(),
        "colours": ((colours - painted).abs() * weight).mean(),
        "slopes": 2 * ((ours - theirs).abs() * weight[..., 1:, 1:]).mean(),
        "finish": F.l1_loss(_finish(ours), _finish(theirs)),
        "lines": F.binary_cross_entropy(0.998 * line + 0.001, inked, 1 + inked),
        "detail": F.binary_cross_entropy(0.998 * share + 0.001, 0.9 * detail, weight),
        # Dice's measure: a line is drawn or left out, where cross-entropy alone would make it faint.
        "overlap": 1 - 2 * torch.minimum(line, inked).mean() / (line.mean() + inked.mean() + 0.005),
        "stray": (line * (1 - _near(inked))).mean(),
        "shift": _shifted(drawn[0], drawn[-1], *shift),
    }


def slopes(rgb: Tensor) -> Tensor:
    """Of brightness, across and down, [N, 2, H - 1, W - 1]."""
    light = rgb.mean(1)
    return torch.stack([light.diff(dim=2)[:, 1:], light.diff(dim=1)[..., 1:]], 1)


def _near(inked: Tensor) -> Tensor:
    """1 within about ten pixels of a line."""
    cells = F.max_pool2d(F.max_pool2d(inked, 4, ceil_mode=True), 5, 1, 2)
    return F.interpolate((3 * cells).clamp(max=1), inked.shape[-2:])


def _finish(gradient: Tensor) -> Tensor:
    """For each cell: how steep its steepest slopes are, how much of it slopes at all, and how ragged its
    borders are (the smaller eigenvalue of the structure tensor). As roots, so that faint borders count."""
    x, y = gradient.split(1, 1)
    energy = x * x + y * y + 2e-6
    x, y = (
        (x[..., 1:, 1:] + x[..., :-1, 1:]) / 2,
        (y[..., 1:, 1:] + y[..., 1:, :-1]) / 2,
    )  # at the same places
    xx, xy, yy = (F.avg_pool2d(product, _CELL // 2) for product in (x * x, x * y, y * y))
    ragged = (xx * yy - xy * xy).clamp_min(0) / (xx + yy + 1e-6) + 1e-6
    parts = (
        F.avg_pool2d(energy, _CELL) ** 0.25,
        F.avg_pool2d(energy.sqrt().sqrt(), _CELL),
        1.5 * F.avg_pool2d(ragged**0.25, 2),
    )
    return torch.cat([part.flatten(1) for part in parts], 1)


def _shifted(first: Tensor, second: Tensor, down: int, right: int) -> Tensor:
    """A shifted crop is to be painted as the shifted painting (Zhang 2019): the RMS difference."""
    rows, columns = first.shape[1] - down, first.shape[2] - right
    apart = first[:, down:, right:] - second[:, :rows, :columns]
    apart = apart[:, _MARGIN:-_MARGIN, _MARGIN:-_MARGIN].square()
    return (apart[:3].mean() + 0.25 * apart[3].mean() + 1e-7).sqrt()
