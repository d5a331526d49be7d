"""Finds small changes of high contrast: digits, subtitles, cursors and indicator lights.

The flow's confidence misses them, because it is computed at a low resolution. Here, each pixel of the source
is compared with a warped reference, such as the source's recursive mean:

    excess = |now − reference| − MISALIGNMENT · slack − factor · noise
    factor = NOISE_FACTOR + TURBULENCE · noise / MAX_NOISE

The slack excuses an edge that is slightly displaced. Within 3×3 pixels, the brighter image must then fall and
the darker one must rise; the slack is the smaller of these two steps. The noise is the mean difference in a
wide window, so it excuses grain, and surfaces that always differ, such as water. A sensitive comparison
leaves out the turbulence, and excuses only grain.

`find_changes` is the reference, for tensors, and `find_plane_changes` is the same for planes on a CPU.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

import numpy as np

from scenivid.imaging.filters import box_blur
from scenivid.imaging.planes import Plane, Planes, cv, half_size
from scenivid.imaging.pointwise import rise
from scenivid.imaging.resampling import resize_linear
from scenivid.imaging.tensors import enlarge, range3
from scenivid.jit.kernels import helper, kernel
from scenivid.machine.lazy import functional as F
from scenivid.machine.lazy import torch
from scenivid.motion.grain import MOST_NOISE, window_mean

if TYPE_CHECKING:
    from torch import Tensor

_CELL = 4
"""Side, in pixels, of the cells that are marked. Their neighbours are too, since styles draw around edges."""
_MISALIGNMENT = 0.6
"""Fraction of the slack that an error of the flow may explain. More would hide small text."""
_NOISE_FACTOR = 4.0
"""Multiples of the noise that are excused: 3.2 standard deviations of Gaussian grain."""
_TURBULENCE = 14.0
"""Further multiples where the whole window differs. Glints on water stand out far more than grain does."""
_MOST_EXCUSED = 84 / 255
"""Limit of both together, so that a subtitle shows at once, even on water."""
_NOISE_WINDOW = 21
"""Side, in cells, of the window for the noise. A line of text fills little of it."""
_MAX_NOISE = MOST_NOISE[0]
"""Largest difference, in [0, 1], that a cell adds to the noise, so that a change doesn't excuse itself."""
_EXCESS = (16 / 255, 32 / 255)
"""Excess from which a cell begins to count as changed, and counts in full. Codec artefacts stay below it."""


def find_changes(now: Sequence[Tensor], reference: Sequence[Tensor], sensitive: bool = False) -> Tensor:
    """Return 1 around changes and 0 elsewhere, at half size, [N, 1, ⌈H/2⌉, ⌈W/2⌉].

    Args:
        now, reference: luma in [0, 1], [N, 1, H, W], and chroma at half size, [N, 2, ⌈H/2⌉, ⌈W/2⌉].
    """
    excesses = []
    for one, other, cell in zip(now, reference, (_CELL, _CELL // 2), strict=True):
        difference = (one - other).abs()
        peaks = F.max_pool2d(difference - _MISALIGNMENT * _slack(one, other), cell, ceil_mode=True)
        means = F.avg_pool2d(difference, cell, ceil_mode=True)
        excesses.append(peaks - _excused(window_mean(means.clamp(max=_MAX_NOISE), _NOISE_WINDOW), sensitive))
    cells = F.max_pool2d(rise(torch.cat(excesses, 1).amax(1, keepdim=True), _EXCESS), 3, 1, 1)
    height, width = now[1].shape[-2:]
    return enlarge(cells, (2 * cells.shape[-2], 2 * cells.shape[-1]))[..., :height, :width]


def find_plane_changes(now: Planes, reference: Planes, sensitive: bool = False) -> Plane:
    """As `find_changes`, [⌈H/2⌉, ⌈W/2⌉]. The chroma of both images may have half or full size."""
    assert now.luma.shape == reference.luma.shape and now.chroma.shape == reference.chroma.shape
    excesses = []
    for one, other in zip((now.luma, *now.chroma), (reference.luma, *reference.chroma), strict=True):
        cell = _CELL if one.shape == now.luma.shape else _CELL // 2
        peaks, means = _compare_cells(np.ascontiguousarray(one), np.ascontiguousarray(other), cell)
        excesses.append(peaks - _excused(box_blur(means, (_NOISE_WINDOW, _NOISE_WINDOW)), sensitive))
    cells = cv.dilate(rise(np.max(excesses, 0), _EXCESS), None)
    height, width = half_size(*now.luma.shape)
    return resize_linear(cells, (2 * cells.shape[0], 2 * cells.shape[1]))[:height, :width]


def _excused(noise: Any, sensitive: bool) -> Any:
    if sensitive:
        return noise * _NOISE_FACTOR
    return (noise * (_NOISE_FACTOR + _TURBULENCE / _MAX_NOISE * noise)).clip(None, _MOST_EXCUSED)


def _slack(one: Tensor, other: Tensor) -> Tensor:
    low, high = range3(one)
    other_low, other_high = range3(other)
    if_brighter = torch.minimum(one - low, other_high - other)
    if_darker = torch.minimum(high - one, other - other_low)
    return torch.where(one > other, if_brighter, if_darker)


@kernel
def _compare_cells(one: Plane, other: Plane, cell: int) -> tuple[Plane, Plane]:
    """Return each cell's largest difference beyond misalignment, and its limited mean difference."""
    height, width = one.shape
    shape = (height + cell - 1) // cell, (width + cell - 1) // cell
    peaks = np.empty(shape, np.float32)
    means = np.empty(shape, np.float32)
    largest = np.empty(shape[1] * cell, np.float32)
    sums = np.empty(shape[1] * cell, np.float32)
    for row in range(shape[0]):
        top = row * cell
        bottom = min(top + cell, height)
        largest[:] = 0.0
        sums[:] = 0.0
        for y in range(top, bottom):
            for x in range(width):
                difference = abs(one[y, x] - other[y, x])
                largest[x] = max(largest[x], difference)
                sums[x] += difference
        if cell == _CELL:  # only loops with a constant stride are vectorized
            _reduce_cells(largest, sums, _CELL, peaks[row], means[row])
        else:
            _reduce_cells(largest, sums, _CELL // 2, peaks[row], means[row])
        for column in range(shape[1]):
            pixels = np.int32((bottom - top) * min(cell, width - column * cell))
            means[row, column] = min(means[row, column] / np.float32(pixels), _MAX_NOISE)
        for column in range(shape[1]):
            if peaks[row, column] > _EXCESS[0]:  # other cells can't count, whatever their slack is
                left = column * cell
                peaks[row, column] = _peak(one, other, top, bottom, left, min(left + cell, width))
    return peaks, means


@helper
def _reduce_cells(largest: Plane, sums: Plane, cell: int, peaks: Plane, totals: Plane) -> None:
    for column in range(len(peaks)):
        peak = total = 0.0
        for offset in range(cell):
            peak = max(peak, largest[np.uintp(column * cell + offset)])
            total += sums[np.uintp(column * cell + offset)]
        peaks[column] = peak
        totals[column] = total


@helper
def _peak(one: Plane, other: Plane, top: int, bottom: int, left: int, right: int) -> float:
    peak = _EXCESS[0]
    for y in range(top, bottom):
        for x in range(left, right):
            difference = abs(one[y, x] - other[y, x])
            if difference > peak:
                peak = max(peak, difference - _MISALIGNMENT * _pixel_slack(one, other, y, x))
    return peak


@helper
def _pixel_slack(one: Plane, other: Plane, y: int, x: int) -> float:
    sign = 1.0 if one[y, x] > other[y, x] else -1.0
    step = other_step = 0.0
    for row in range(max(y - 1, 0), min(y + 2, one.shape[0])):
        for column in range(max(x - 1, 0), min(x + 2, one.shape[1])):
            step = max(step, sign * (one[y, x] - one[row, column]))
            other_step = max(other_step, sign * (other[row, column] - other[y, x]))
    return min(step, other_step)
