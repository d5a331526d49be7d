"""Palette and tone of pictures: statistics of their Oklab colours by lightness, and maps between them.

Lightness is compared by rank (the darkest tenth with the darkest tenth), colour in three bands of rank that
fade into each other: shadows, middle tones, highlights.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, fields
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.oklab import rgb_to_oklab, to_gamut

Array = NDArray[Any]
"""An array of float32 or float64."""
LEVELS = 65
"""Lightnesses from 0 to 1 at which a `ToneMap` is given."""
_RANKS = 21
"""Ranks of lightness at which tone is described: every twentieth of the pixels."""
_BANDS = (1 / 6, 1 / 2, 5 / 6)
"""Ranks of lightness at the centres of shadows, middle tones and highlights."""
_SIDE = 160
"""Longer side, in pixels, to which pictures are shrunk first: colours survive it."""
MOST_GAIN = 2.2
"""Factor by which contrast may grow, at most: more would amplify noise and flicker."""
_LEAST_SLOPE = 0.2
"""Least slope of the curve of lightness, so that no tones merge."""
_LEAST_GAIN = 0.4
"""Least factor for the contrast of colours, so that they don't turn grey."""
_GRAIN = 6e-5
"""Added to the variance of colours, so that grey pictures can be mapped too."""


@dataclass(frozen=True, eq=False)
class PaletteStats:
    """Statistics of a picture, or of several."""

    light: Array
    """Lightness at `_RANKS` ranks from the darkest to the brightest, [R]."""
    colour: Array
    """Mean (a, b) of each band of light, [3, 2]."""
    spread: Array
    """Covariance of (a, b) in each, [3, 2, 2]."""


@dataclass(frozen=True, eq=False)
class ToneMap:
    """A smooth map of colours: L' = curve(L), (a, b)' = shift(L) + matrix(L) · (a, b)."""

    curve: Array
    """[LEVELS], never falling."""
    shift: Array
    """[LEVELS, 2]."""
    matrix: Array
    """[LEVELS, 2, 2]."""

    def toward(self, other: ToneMap, share: float) -> ToneMap:
        """Interpolate between this map (0) and another (1)."""
        pairs = [(getattr(self, entry.name), getattr(other, entry.name)) for entry in fields(self)]
        return ToneMap(*(one + share * (two - one) for one, two in pairs))


def measure_palette(images: Sequence[Array]) -> PaletteStats:
    """The statistics of pictures taken together, each weighing the same.

    Args:
        images: sRGB in [0, 1], [3, H, W] each.
    """
    lab = np.concatenate([_colours(image) for image in images]).astype(np.float64)
    lab = lab[np.argsort(lab[:, 0], kind="stable")]
    weights = _bands((np.arange(len(lab)) + 0.5) / len(lab))
    total = weights.sum(0)[:, None]
    colour = weights.T @ lab[:, 1:] / total
    apart = lab[:, None, 1:] - colour
    spread = np.einsum("pk,pki,pkj->kij", weights, apart, apart) / total[..., None]
    ends = np.rint(np.linspace(0, len(lab) - 1, _RANKS)).astype(int)
    return PaletteStats(lab[ends, 0], colour, spread)


def identity_map() -> ToneMap:
    """The map that changes nothing."""
    return ToneMap(np.linspace(0, 1, LEVELS), np.zeros((LEVELS, 2)), np.tile(np.eye(2), (LEVELS, 1, 1)))


def map_between(source: PaletteStats, target: PaletteStats, gain: float = MOST_GAIN) -> ToneMap:
    """The map that brings colours of one palette to another: monotone in light, optimal transport of colour.

    Args:
        gain: factor by which the contrast of lightness or colour may grow, at most.
    """
    levels = np.linspace(0, 1, LEVELS)
    weights = _bands(np.interp(levels, _rising(source.light), np.linspace(0, 1, _RANKS)))
    matrices = np.stack([_transport(a, b, gain) for a, b in zip(source.spread, target.spread, strict=True)])
    shifts = target.colour - (matrices @ source.colour[..., None])[..., 0]
    matrix = np.einsum("lk,kij->lij", weights, matrices)
    return ToneMap(_curve(source.light, target.light, levels, gain), weights @ shifts, matrix)


def map_colours(rgb: Array, tone: ToneMap) -> Array:
    """Apply a map to colours, exactly.

    Args:
        rgb: sRGB in [0, 1], [3, H, W].
    """
    light, a, b = rgb_to_oklab(rgb)
    place = light.clip(0, 1) * (LEVELS - 1)
    below = np.minimum(place, LEVELS - 2).astype(int)
    share = (place - below)[..., None]
    rows = np.concatenate([tone.curve[:, None], tone.shift, tone.matrix.reshape(LEVELS, 4)], 1)
    found = np.moveaxis(rows[below] * (1 - share) + rows[below + 1] * share, -1, 0)
    mapped = found[0], found[1] + found[3] * a + found[4] * b, found[2] + found[5] * a + found[6] * b
    return np.asarray(to_gamut(np.stack(mapped)), np.float32)


def _colours(image: Array) -> Array:
    """Oklab pixels of a small copy, [P, 3]."""
    lab: Array = rgb_to_oklab(reduced(image, _SIDE))
    return lab.reshape(3, -1).T


def reduced(image: Array, side: int) -> Array:
    """Shrink [3, H, W] to a longer side of at most `side` pixels, by means of areas."""
    scale = side / max(image.shape[1:])
    if scale >= 1:
        return image
    height, width = (max(1, round(length * scale)) for length in image.shape[1:])
    small = [cv2.resize(plane, (width, height), interpolation=cv2.INTER_AREA) for plane in image]
    return np.stack(small)


def _bands(rank: Array) -> Array:
    """How much each rank belongs to shadows, middle tones and highlights: [P] to [P, 3], rows sum to 1."""
    near = (1 - np.abs(rank.clip(_BANDS[0], _BANDS[-1])[:, None] - np.array(_BANDS)) * 3).clip(min=0)
    near = near * near * (3 - 2 * near)
    bands: Array = near / near.sum(1, keepdims=True)
    return bands


def _curve(source: Array, target: Array, levels: Array, gain: float) -> Array:
    """Light by rank, with slopes in bounds, smooth, and the target's mean."""
    matched = np.interp(levels, _rising(source), target)
    slopes = (np.diff(matched) * (LEVELS - 1)).clip(_LEAST_SLOPE, gain)
    inside = (levels[1:] > source[0]) & (levels[:-1] < source[-1])
    slopes = np.where(inside, slopes, min(gain, 1.0))  # outside, there are no such colours
    slopes = np.convolve(np.pad(slopes, 6, mode="edge"), np.ones(13) / 13, mode="valid")
    curve = np.concatenate([[0.0], slopes.cumsum() / (LEVELS - 1)])
    return _shoulder(curve + (target.mean() - np.interp(source, levels, curve).mean()))


def _shoulder(curve: Array, knee: float = 0.06) -> Array:
    """Bend what would leave [0, 1] instead of cutting it off."""
    low = np.where(curve < knee, knee * np.exp((np.minimum(curve, knee) - knee) / knee), curve)
    high = 1 - knee * np.exp((1 - knee - np.maximum(low, 1 - knee)) / knee)
    return np.where(low > 1 - knee, high, low)


def _transport(source: Array, target: Array, gain: float) -> Array:
    """The linear map of least movement between two Gaussians (Monge–Kantorovich), with bounded gains."""
    grain = _GRAIN * np.eye(2)
    source, target = source + grain, target + grain
    root, back = _power(source, 0.5), _power(source, -0.5)
    values, vectors = np.linalg.eigh(back @ _power(root @ target @ root, 0.5) @ back)
    bounded: Array = (vectors * values.clip(_LEAST_GAIN, gain)) @ vectors.T
    return bounded


def _power(matrix: Array, power: float) -> Array:
    values, vectors = np.linalg.eigh(matrix)
    result: Array = (vectors * values.clip(min=1e-9) ** power) @ vectors.T
    return result


def _rising(values: Array) -> Array:
    """The same, made to rise strictly."""
    rising: Array = np.maximum.accumulate(values) + 1e-5 * np.arange(len(values))
    return rising
