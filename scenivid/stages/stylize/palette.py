"""Colour statistics of images in Oklab, and smooth colour maps between them, for `--like`.

Lightness is matched by quantile. Chroma is matched in three overlapping bands of lightness quantiles:
shadows, midtones and highlights.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, fields
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.oklab import rgb_to_oklab, to_gamut
from scenivid.machine.kernels import ease

Array = NDArray[Any]
"""An array of float32 or float64."""
LEVELS = 65
"""Number of lightness values, from 0 to 1, at which a `ToneMap` is sampled."""
_QUANTILES = 21
"""Number of lightness quantiles: one for every twentieth of the pixels."""
_BANDS = (1 / 6, 1 / 2, 5 / 6)
"""The quantiles at the centres of shadows, midtones and highlights."""
_SIDE = 160
"""Longer side, in pixels, to which images are downscaled first, which preserves their colours."""
MAX_GAIN = 2.2
"""Largest factor by which contrast may grow; more would amplify noise and flicker."""
_MIN_SLOPE = 0.2
"""Minimum slope of the lightness curve, so that no tones merge."""
_MIN_GAIN = 0.4
"""Minimum factor for the contrast of colours, so that they don't turn grey."""
_REGULARIZER = 6e-5
"""Added to the variance of colours, so that grey images can be mapped too."""


@dataclass(frozen=True, eq=False)
class PaletteStats:
    """Colour statistics of one or more images."""

    light: Array
    """Lightness quantiles, from the darkest to the brightest."""
    colour: Array
    """Mean (a, b) of each band of lightness, [3, 2]."""
    covariance: Array
    """Covariance of (a, b) in each band, [3, 2, 2]."""


@dataclass(frozen=True, eq=False)
class ToneMap:
    """A smooth map of colours: L' = curve(L), (a, b)' = shift(L) + matrix(L) · (a, b)."""

    curve: Array
    """[LEVELS], non-decreasing."""
    shift: Array
    """[LEVELS, 2]."""
    matrix: Array
    """[LEVELS, 2, 2]."""

    def toward(self, other: ToneMap, fraction: float) -> ToneMap:
        """Interpolate between this map (0) and another (1)."""
        pairs = [(getattr(self, entry.name), getattr(other, entry.name)) for entry in fields(self)]
        return ToneMap(*(start + fraction * (end - start) for start, end in pairs))


def measure_palette(images: Sequence[Array]) -> PaletteStats:
    """Pool the colours of sRGB images, [3, H, W] in [0, 1], and compute their statistics."""
    lab = np.concatenate([_colours(image) for image in images]).astype(np.float64)
    lab = lab[np.argsort(lab[:, 0], kind="stable")]
    weights = _bands((np.arange(len(lab)) + 0.5) / len(lab))
    total = weights.sum(0)[:, None]
    colour = weights.T @ lab[:, 1:] / total
    deviations = lab[:, None, 1:] - colour
    covariance = np.einsum("pk,pki,pkj->kij", weights, deviations, deviations) / total[..., None]
    indices = np.rint(np.linspace(0, len(lab) - 1, _QUANTILES)).astype(int)
    return PaletteStats(lab[indices, 0], colour, covariance)


def identity_map() -> ToneMap:
    """The map that changes nothing."""
    return ToneMap(np.linspace(0, 1, LEVELS), np.zeros((LEVELS, 2)), np.tile(np.eye(2), (LEVELS, 1, 1)))


def map_between(source: PaletteStats, target: PaletteStats, gain: float = MAX_GAIN) -> ToneMap:
    """Map one palette to another: monotonically in lightness, and by optimal transport in chroma.

    `gain` is the largest factor by which the contrast of either may grow.
    """
    levels = np.linspace(0, 1, LEVELS)
    weights = _bands(np.interp(levels, _strictly_increasing(source.light), np.linspace(0, 1, _QUANTILES)))
    matrices = np.stack(
        [_transport(a, b, gain) for a, b in zip(source.covariance, target.covariance, strict=True)]
    )
    shifts = target.colour - (matrices @ source.colour[..., None])[..., 0]
    matrix = np.einsum("lk,kij->lij", weights, matrices)
    return ToneMap(_curve(source.light, target.light, levels, gain), weights @ shifts, matrix)


def map_colours(rgb: Array, tone: ToneMap) -> Array:
    """Apply a map exactly to sRGB in [0, 1], [3, H, W]."""
    light, a, b = rgb_to_oklab(rgb)
    position = light.clip(0, 1) * (LEVELS - 1)
    below = np.minimum(position, LEVELS - 2).astype(int)
    fraction = (position - below)[..., None]
    table = np.concatenate([tone.curve[:, None], tone.shift, tone.matrix.reshape(LEVELS, 4)], 1)
    values = np.moveaxis(table[below] * (1 - fraction) + table[below + 1] * fraction, -1, 0)
    mapped = values[0], values[1] + values[3] * a + values[4] * b, values[2] + values[5] * a + values[6] * b
    return np.asarray(to_gamut(np.stack(mapped)), np.float32)


def _colours(image: Array) -> Array:
    """The Oklab pixels of a downscaled copy, [P, 3]."""
    lab: Array = rgb_to_oklab(limit_size(image, _SIDE))
    return lab.reshape(3, -1).T


def limit_size(image: Array, side: int) -> Array:
    """Downscale [3, H, W] by area averaging to a longer side of at most `side` pixels."""
    scale = side / max(image.shape[1:])
    if scale >= 1:
        return image
    height, width = (max(1, round(length * scale)) for length in image.shape[1:])
    small = [cv2.resize(plane, (width, height), interpolation=cv2.INTER_AREA) for plane in image]
    return np.stack(small)


def _bands(quantile: Array) -> Array:
    """Weights of shadows, midtones and highlights for each quantile: [P] to [P, 3]; rows sum to 1."""
    weights = (1 - np.abs(quantile.clip(_BANDS[0], _BANDS[-1])[:, None] - np.array(_BANDS)) * 3).clip(min=0)
    weights = ease(weights)
    bands: Array = weights / weights.sum(1, keepdims=True)
    return bands


def _curve(source: Array, target: Array, levels: Array, gain: float) -> Array:
    """The quantile-matching curve of lightness, with bounded and smoothed slopes, and the target's mean."""
    matched = np.interp(levels, _strictly_increasing(source), target)
    slopes = (np.diff(matched) * (LEVELS - 1)).clip(_MIN_SLOPE, gain)
    inside = (levels[1:] > source[0]) & (levels[:-1] < source[-1])
    slopes = np.where(inside, slopes, min(gain, 1.0))  # outside, there are no such colours
    slopes = np.convolve(np.pad(slopes, 6, mode="edge"), np.ones(13) / 13, mode="valid")
    curve = np.concatenate([[0.0], slopes.cumsum() / (LEVELS - 1)])
    return _shoulder(curve + (target.mean() - np.interp(source, levels, curve).mean()))


def _shoulder(curve: Array, knee: float = 0.06) -> Array:
    """Compress values smoothly into [0, 1] instead of clipping them."""
    low = np.where(curve < knee, knee * np.exp((np.minimum(curve, knee) - knee) / knee), curve)
    high = 1 - knee * np.exp((1 - knee - np.maximum(low, 1 - knee)) / knee)
    return np.where(low > 1 - knee, high, low)


def _transport(source: Array, target: Array, gain: float) -> Array:
    """The linear map of least movement between two Gaussians (Monge–Kantorovich), with bounded gains."""
    regularizer = _REGULARIZER * np.eye(2)
    source, target = source + regularizer, target + regularizer
    root, inverse_root = _power(source, 0.5), _power(source, -0.5)
    values, vectors = np.linalg.eigh(inverse_root @ _power(root @ target @ root, 0.5) @ inverse_root)
    bounded: Array = (vectors * values.clip(_MIN_GAIN, gain)) @ vectors.T
    return bounded


def _power(matrix: Array, power: float) -> Array:
    values, vectors = np.linalg.eigh(matrix)
    result: Array = (vectors * values.clip(min=1e-9) ** power) @ vectors.T
    return result


def _strictly_increasing(values: Array) -> Array:
    """Make a sequence strictly increasing."""
    increasing: Array = np.maximum.accumulate(values) + 1e-5 * np.arange(len(values))
    return increasing
