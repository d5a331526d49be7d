"""Measures how the light of a video changes from one frame to the next, along the optical flow.

    log I_t − log I_t−1 = gain + offset · (pivot / I − 1) + row(y) + column(x)

The first two terms are the pumping of a time-lapse, and the others are the bands that a rolling shutter makes
of a lamp's flicker. The fit is robust, and has so few terms that it can't describe a moving object.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.filters import to_uint8
from scenivid.imaging.planes import Grey, Plane
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize_linear
from scenivid.motion.dis import Dis
from scenivid.motion.sampler import ends_inside
from scenivid.stages.colour_memory.overlap import WHITE, find_overlap

PIVOT = 0.45
"""The value at which the offset has no effect."""
_BLACK = 2 / 255
_ROUNDS = 2
"""Of iteratively reweighted least squares in grey, before the last one in colour."""
_SAMPLE_STEP = 7
_OUTLIER_FACTOR = 2.5
"""A residual of this many times the median one has half the weight."""
_ROUNDING = 0.1 / 255
_LEAST_WEIGHT = np.float32(1e-7)
_MIN_SUPPORT = 0.05
"""Share of the mean weight at which the estimate for a row or a column is halved."""
_OFFSET_RIDGE = 0.01
"""Variance of `pivot / I` below which a frame can't tell an offset from a gain."""
_DETAIL_LEVELS = 100
"""Scales logarithms to the 8-bit levels that DIS takes."""
_BAND_SHARE = (0.4, 0.7)
"""Share of a profile that both halves of the frame have in common, over which it comes to count as bands."""
_BAND_NOISE = 0.001**2


@dataclass(frozen=True, eq=False)
class LightStep:
    """The terms of the formula, for red, green and blue."""

    terms: Plane
    """The gain, the offset, the h rows and the w columns, [3, 2 + h + w]."""
    band_energies: Plane
    """For the rows and for the columns, the mean square that both halves of the frame have in common, and
    that which they don't, [2, 2]. A lamp's bands cross the whole frame."""


def estimate_flow(now: Plane, before: Plane, dis: Dis) -> Plane:
    """The flow between two thumbnails, which are RGB in [0, 1], [3, h, w]."""
    # Both are clipped at the same light. The flow would otherwise follow the edge of a clipped area.
    gain = _compare_highlights(now, before)
    now, before = np.minimum(now, gain), np.minimum(before, 1 / gain)
    return np.ascontiguousarray(np.moveaxis(dis.between(_detail(now), _detail(before)), 2, 0))


def measure_step(now: Plane, before: Plane, flow: Plane) -> LightStep | None:
    """Compare a thumbnail with the previous one, warped along `flow`; None if they have little in common."""
    overlap = find_overlap(now, before)
    if overlap is None:
        return None
    ratio = np.log((now + _BLACK) / (before + _BLACK))
    level = (now + before) / 2 + _BLACK
    darkness: Plane = np.asarray(PIVOT / level - 1)
    grey_ratio, grey_level, grey_darkness = (one.mean(0, keepdims=True) for one in (ratio, level, darkness))
    precision = np.square(grey_level) * ends_inside(flow) * overlap
    is_unclipped = np.maximum(now, before) < WHITE
    grey_precision = precision * is_unclipped.all(0)
    # Most of a frame may be black or white, and would then decide a median.
    samples = np.flatnonzero(grey_precision >= grey_precision.mean())[::_SAMPLE_STEP]
    residue = grey_ratio - np.median(grey_ratio.take(samples))
    for _ in range(_ROUNDS):
        weight = _weigh(residue * grey_level, samples) * grey_precision + _LEAST_WEIGHT
        *_, rows, columns, residue = _fit(grey_ratio, grey_darkness, weight)
    energies = [_compare_halves(residue + rows, weight, 2), _compare_halves(residue + columns, weight, 1)]
    # Highlights that are clipped in only some channels still tell the change of the others.
    weight = _weigh(residue * grey_level, samples) * precision * is_unclipped + _LEAST_WEIGHT
    terms = [term.reshape(3, -1) for term in _fit(ratio, darkness, weight)[:-1]]
    return LightStep(np.concatenate(terms, 1), np.array(energies, np.float32))


def find_bands(steps: Sequence[LightStep]) -> tuple[Plane, float]:
    """How far the rows and the columns count as bands, [2], and the typical step of those bands."""
    shared, separate = np.median([step.band_energies for step in steps], 0).clip(0).T
    shares = ramp(shared / (shared + separate + _BAND_NOISE), *_BAND_SHARE)
    return shares, float(np.sqrt(shares @ shared))


def split_terms(terms: Plane, band_shares: Plane, height: int) -> list[Plane]:
    """Return the gain, offset, rows and columns of a thumbnail of this height, each [3, n]."""
    gain, offset, rows, columns = np.split(terms.astype(np.float32), [1, 2, 2 + height], 1)
    return [gain, offset, np.float32(band_shares[0]) * rows, np.float32(band_shares[1]) * columns]


def find_change(rgb: Plane, gain: Plane, offset: Plane, rows: Plane, columns: Plane) -> Plane:
    """What the terms add to an image of any size, [3, H, W]."""
    _, height, width = rgb.shape
    down = np.exp(resize_linear(gain - offset + rows, (3, height)))[:, :, None]
    across = np.exp(resize_linear(columns, (3, width)))[:, None]
    change: Plane = np.multiply(down, across)
    change -= 1
    change *= rgb
    change += PIVOT * offset[..., None]
    return change


def _fit(ratio: Plane, darkness: Plane, weight: Plane) -> tuple[Plane, ...]:
    """Return the gain, offset, rows and columns, each of which broadcasts to [c, h, w], and the residue."""
    centred = darkness - _mean(darkness, weight)
    offset = _mean(centred * ratio, weight) / (_mean(centred * centred, weight) + _OFFSET_RIDGE)
    residue: Plane = np.asarray(ratio - offset * darkness)
    residue -= (gain := _mean(residue, weight))
    residue -= (rows := _profile(residue, weight, 2))
    residue -= (columns := _profile(residue, weight, 1))
    return gain, offset, rows, columns, residue


def _weigh(error: Plane, samples: NDArray[np.intp]) -> Plane:
    scale = _OUTLIER_FACTOR * np.median(np.abs(error.take(samples))) + _ROUNDING
    return np.asarray(1 / (1 + np.square(error / scale)))


def _compare_highlights(now: Plane, before: Plane) -> float:
    """The gain at the highest quantile that neither frame clips. Even a wrong one then clips little more."""
    values = np.sort([frame.ravel()[::_SAMPLE_STEP] for frame in (now, before)])
    highest = max((values < WHITE).sum(1).min() - 1, 0)
    first, second = values[:, highest] + _BLACK
    return float(first / second)


def _detail(image: Plane) -> Grey:
    """What the terms don't change. The flow would otherwise follow the bands."""
    detail = np.log(image.mean(0) + 4 * _BLACK)
    detail -= detail.mean(0, keepdims=True)
    detail -= detail.mean(1, keepdims=True)
    return to_uint8((detail * _DETAIL_LEVELS + 128).clip(0, 255), 1)


def _mean(values: Plane, weight: Plane) -> Plane:
    return np.asarray(np.einsum("chw,chw->c", values, weight) / weight.sum((1, 2)))[:, None, None]


def _profile(values: Plane, weight: Plane, axis: int) -> Plane:
    """The weighted means along an axis; 0 where too little is known."""
    support = weight.sum(axis, keepdims=True)
    return np.asarray((values * weight).sum(axis, keepdims=True) / (support + _MIN_SUPPORT * support.mean()))


def _compare_halves(values: Plane, weight: Plane, axis: int) -> tuple[float, float]:
    halves = zip(np.array_split(values, 2, axis), np.array_split(weight, 2, axis), strict=True)
    first, second = (_profile(*half, axis) for half in halves)
    first, second = first - first.mean(), second - second.mean()
    return float((first * second).mean()), float(np.square(first - second).mean() / 2)
