"""Motion on even, grainy surfaces, where optical flow can't be measured.

On a sky or a wall an estimator matches noise with noise. The result fails the forward–backward check, so
nothing would be deflickered there. `assume_motion` replaces such flow by no motion, or by the camera's pan,
wherever that explains the frame as well as the estimate does.

Two frames can't tell a faint, slow object from grain. The difference between a frame and the mean of its
predecessors can, because a wrong assumption adds up in it while the grain averages out: `drift_check` is the
motion detector of a recursive noise reducer, and withdraws the trust before such an object smears.

These are the reference formulas; `motion/grain_planes.py` has the same for planes on a CPU.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from scenivid.imaging.pointwise import rise
from scenivid.imaging.tensors import downsample, enlarge, mean3
from scenivid.machine.lazy import functional as F
from scenivid.machine.lazy import torch
from scenivid.motion.warp import inside, warp

if TYPE_CHECKING:
    from torch import Tensor

CELL = 4
"""Side, in pixels, of the cells in which the statistics are kept."""
WINDOW = 11
"""Side, in cells, of the window over which the noise and the reliability of the flow are averaged."""
RELIABLE = 0.35, 0.6
"""Mean forward–backward check below which the flow is replaced, and above which it is kept."""
LEAST_WEIGHT = 0.01
"""Weight of unreliable flow in the camera's pan: it decides only where no flow is reliable."""
EXTENT = 0.3, 0.5
"""Share of the window that must fit the assumption for it to count at all, and in full. Smaller spots are
occlusions or chance, not surfaces."""
PAN_GAIN = 0.95
"""The pan is assumed if it leaves at most this share of the difference that no motion leaves."""
ASSUMED_CONFIDENCE = 0.95
"""Confidence in assumed motion. It limits the history to about twenty frames, and so any undetected lag."""
FIT_LIMIT = 2.3
"""Difference between two frames, in multiples of the noise, above which the assumption is rejected."""
DRIFT_LIMITS = 4.0, 2.7, 2.2, 2.0
"""The same for the difference from the history, over 1, 3, 6 and 12 pixels; Gaussian noise exceeds them in
0.1 to 11 % of the places, and mostly by little."""
DRIFT_RAMP = 1.5
"""Multiples of the noise beyond a limit at which no trust is left."""
MOST_NOISE = 12 / 255, 7 / 255, 4 / 255, 3 / 255
"""Mean absolute difference that can pass for grain at each of these scales."""
LEAST_NOISE = 0.1 / 255
"""Added to every noise level: rounding to 8 bits leaves as much."""


def assume_motion(now: Tensor, before: Tensor, flow: Tensor, round_trip: Tensor) -> tuple[Tensor, Tensor]:
    """Replace unreliable flow where no motion, or a pan, explains the frame up to its grain.

    Args:
        now, before: RGB in [0, 1], [N, 3, H, W].
        flow: from `now` to `before`, in pixels, [N, 2, H, W].
        round_trip: its forward–backward check, 0..1, [N, 1, H, W].

    Returns:
        The flow, and the share of it that is assumed, 0..1, [N, 1, H, W].
    """
    passed = downsample(round_trip, CELL)
    lost = 1 - rise(torch.minimum(window_mean(passed), mean3(passed)), RELIABLE)
    cells = downsample(now, CELL)

    def difference(other: Tensor) -> Tensor:
        return mean3(cells - downsample(other, CELL)).abs().mean(dim=1, keepdim=True)

    noise = window_mean(difference(warp(before, flow)).clamp(max=MOST_NOISE[2])) + LEAST_NOISE
    weight = (1 - lost).square() + LEAST_WEIGHT
    # Whole pixels, because interpolation would smooth the grain and favour any pan.
    pan = (_sum(downsample(flow, CELL) * weight) / _sum(weight)).round()
    still, panned = (difference(other) / noise for other in (before, warp(before, pan.expand_as(flow))))
    even = lost * (torch.minimum(still, panned) < FIT_LIMIT)
    pans = _sum(panned.clamp(max=FIT_LIMIT) * even) < PAN_GAIN * _sum(still.clamp(max=FIT_LIMIT) * even)
    fits = (FIT_LIMIT + 1 - torch.where(pans, panned, still)).clamp(0, 1)
    fits = lost * torch.minimum(fits, mean3(fits))
    assumed = enlarge(fits * rise(window_mean(fits), EXTENT), (now.shape[-2], now.shape[-1]))
    guess = (pan * pans).expand_as(flow)
    assumed = assumed * inside(guess)
    return flow + assumed * (guess - flow), assumed


def drift_check(drift: Tensor, assumed: Tensor) -> Tensor:
    """1 where the source differs from its history by grain only or the flow was measured, falling to 0.

    Args:
        drift: the source's luma minus its recursive mean along the flow, [N, 1, H, W].
        assumed: as from `assume_motion`, of the same shape.
    """
    quarter = downsample(drift, 2)
    errors = [scale.abs() for scale in (drift, mean3(drift), mean3(quarter), mean3(downsample(quarter, 2)))]
    weight = downsample(assumed, CELL)
    total = window_mean(weight) + 1e-3
    worst = torch.zeros_like(weight)
    for level, factor in ((3, 1), (2, 2), (1, CELL), (0, CELL)):
        error, size = errors[level], (errors[level].shape[-2], errors[level].shape[-1])
        noise = (
            window_mean(downsample(error, factor).clamp(max=MOST_NOISE[level]) * weight) / total + LEAST_NOISE
        )
        worst = torch.maximum(enlarge(worst, size), error * enlarge(1 / noise, size) - DRIFT_LIMITS[level])
    return 1 - assumed * (worst / DRIFT_RAMP).clamp(max=1)


def window_mean(cells: Tensor, side: int = WINDOW) -> Tensor:
    """The mean of a square window around each cell, [N, C, h, w]. The border is repeated."""
    padded = F.pad(cells, (side // 2,) * 4, mode="replicate")
    return F.avg_pool2d(F.avg_pool2d(padded, (side, 1), stride=1), (1, side), stride=1)


def _sum(cells: Tensor) -> Tensor:
    return cells.sum(dim=(2, 3), keepdim=True)
