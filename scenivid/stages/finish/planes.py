"""The formulas of `tensors.finish` for single planes on a CPU, computed in bands of rows.

A band and its intermediate results fit the processor's cache; whole planes at full size don't.
The browser app reads the public constants by their names; see web/export_styles.py.

Outlines follow `ink.compose`. For luma, and for any plane of RGB:  Y' = Y · (1 − a · (1 − t − l·Y)).
For chroma, with F = Y + δ for each of R, G and B, and neglecting squares of δ:
    δ' = δ · (1 − a · (1 − t − 2·l·Y)) + a · Y · (t_F − t)
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Protocol

import cv2
import numpy as np

from scenivid.imaging.colour import FLOATS, Levels, Matrix, Plane
from scenivid.imaging.filters import box_blur
from scenivid.imaging.ink import LOCAL, TINT
from scenivid.imaging.resampling import halve
from scenivid.styles.card import RESIZE_THRESHOLD

WINDOW = 3
"""Side of the regression windows, in cells of 2×2 inference pixels. One gain for each cell is enough, since
contrast changes slowly."""
NOISE = 1e-4
"""Variance, in [0, 1]², below which contrast counts as noise."""
FOLLOWS = (0.1, 0.4)
"""Squared correlation with the source at which its edges begin to count, and at which they count fully."""
MOST = 3.0
"""Largest contrast of an edge, relative to the source's."""
BOOST = 1.06
"""Compensates for windows that reach beyond an edge; fitted to frames stylized at full size."""
STEEPEN = 0.8
"""Amount of the 3×3 unsharp mask on the stylized image's own edges."""
CRISP = 0.8
"""Amount of the final sharpening: the fraction of a pixel's distance from the local midrange that is
added."""
AROUND = 0.75, 3
"""Radius of that neighbourhood in pixels: a multiple of the upscaling factor, and its maximum."""
_MIN_INK = 1 / 1024
"""Ink below this is skipped: it darkens by less than half a step of 8 bits."""
_BAND_PIXELS = 96 * 1024
"""Approximate number of pixels in a band: as many as fit the processor's cache."""


def size_for_inference(height: int, width: int, short_side: int | None) -> tuple[int, int]:
    """Return the height and width at which a frame is stylized. A reduced size is even; none is enlarged.

    Args:
        short_side: the requested shorter side, in pixels; None for the full size.
    """
    short = min(height, width)
    if short_side is None or short <= RESIZE_THRESHOLD * short_side:
        return height, width
    scale = short_side / short
    return 2 * max(1, round(height * scale / 2)), 2 * max(1, round(width * scale / 2))


class Bands:
    """Splits an upscaled plane into bands of rows, which give the same result as upscaling it at once."""

    def __init__(self, small: tuple[int, int], size: tuple[int, int]) -> None:
        """`small` and `size` are the height and width before and after upscaling."""
        self.size, self._small = size, small
        divisor = math.gcd(small[0], size[0])
        self._unit, self._small_unit = size[0] // divisor, small[0] // divisor
        """The shortest run of rows that aligns in both planes, after and before upscaling."""
        self._units = max(1, _BAND_PIXELS // (size[1] * self._unit))
        if self._unit % 2 and self._units * self._unit < size[0]:
            self._units = max(2, self._units // 2 * 2)  # whole rows of half-size chroma

    def __iter__(self) -> Iterator[slice]:
        """The rows of each band."""
        rows = self._units * self._unit
        for top in range(0, self.size[0], rows):
            yield slice(top, min(top + rows, self.size[0]))

    def _source_rows(self, rows: slice) -> tuple[int, int]:
        """The range of rows of the small plane from which these rows are computed, with a margin."""
        first, last = rows.start // self._unit, rows.stop // self._unit
        return max(0, (first - 1) * self._small_unit), min(self._small[0], (last + 1) * self._small_unit)

    def rows_of(self, small: Plane, rows: slice) -> Plane:
        """Select, from an array indexed by small rows, the entries on which these rows depend."""
        return small[slice(*self._source_rows(rows))]

    def upscale(self, plane: Plane, rows: slice) -> Plane:
        """Upscale a small plane linearly, and return these rows."""
        begin, end = self._source_rows(rows)
        above = rows.start - begin // self._small_unit * self._unit
        size = (self.size[1], (end - begin) // self._small_unit * self._unit)
        large: Plane = cv2.resize(plane[begin:end], size, interpolation=cv2.INTER_LINEAR)
        return large[above : above + rows.stop - rows.start]


class GuideStats:
    """Local mean and variance of the downscaled source luma, which all stylized planes share."""

    def __init__(self, guide: Plane) -> None:
        """`guide`: float32 in [0, 1], [h, w]."""
        self.guide = guide
        half, square = _halves(guide, guide)
        self.mean = _mean(half)
        self.variance = _variance(square, self.mean)


class Ink(Protocol):
    """Draws outlines on a plane, band by band."""

    def __call__(self, values: Plane, rows: slice) -> Plane | None:
        """Return what to add to the values of these rows, in a new array; None for nothing."""


def mean_tint(matrix: Matrix) -> float:
    """The luma of `ink.TINT`: the fraction of white that remains under a full line."""
    return TINT[0] * matrix.red + TINT[1] * matrix.green + TINT[2] * matrix.blue


class LumaInk:
    """Draws a line field on luma or on a plane of RGB, and records what `ChromaInk` needs."""

    def __init__(
        self,
        line: Plane,
        size: tuple[int, int],
        ink: float,
        tint: float,
        scale: float = 1,
        half: bool = False,
    ) -> None:
        """Prepare a line field, [h, w] float32 in [0, 1], for a plane of height and width `size`.

        Args:
            ink: darkness of the lines, 0 to 1.
            tint: the fraction of white that remains under a full line.
            scale: the value of white in the plane.
            half: whether to record `attenuation` and `coverage`.
        """
        self._amount = line * np.float32(ink)
        self._bands, self._is_full_size = Bands(line.shape, size), line.shape == size
        self._rows_with_ink = self._amount.max(axis=1) > _MIN_INK
        self._tint, self._scale = tint, scale
        self._half = half
        sides = tuple(-(-side // 2) for side in size) if half else (0, 0)
        self.attenuation: Plane = np.zeros(sides, np.float32)
        """a · (1 − t − 2·l·Y) at half size."""
        self.coverage: Plane = np.zeros(sides, np.float32)
        """a · Y at half size."""

    def __call__(self, values: Plane, rows: slice) -> Plane | None:
        if not self._bands.rows_of(self._rows_with_ink, rows).any():
            return None
        amount = self._amount[rows] if self._is_full_size else self._bands.upscale(self._amount, rows)
        opacity = 1 - self._tint
        if self._half:
            half_rows = slice(rows.start // 2, -(-rows.stop // 2))
            size = (self.attenuation.shape[1], half_rows.stop - half_rows.start)
            half_amount = cv2.resize(amount, size, interpolation=cv2.INTER_AREA)
            half_values = cv2.resize(values, size, interpolation=cv2.INTER_AREA)
            cv2.multiply(half_amount, half_values, dst=self.coverage[half_rows], scale=1 / self._scale)
            cv2.addWeighted(
                half_amount, opacity, self.coverage[half_rows], -2 * LOCAL, 0, dst=self.attenuation[half_rows]
            )
        added = cv2.addWeighted(values, LOCAL / self._scale, values, 0, -opacity)
        cv2.multiply(added, values, dst=added)
        return cv2.multiply(added, amount, dst=added)


@dataclass(frozen=True)
class ChromaInk:
    """Draws on half-size chroma the lines that were drawn on luma."""

    luma: LumaInk
    shade: float
    """Chroma that a full line on white adds."""

    @classmethod
    def both(cls, luma: LumaInk, matrix: Matrix, scale: float) -> tuple[ChromaInk, ChromaInk]:
        """Create the drawers for Cb and Cr, for planes that store a value of 1 as `scale`."""
        mean = mean_tint(matrix)
        blue = (TINT[2] - mean) * 0.5 / (1 - matrix.blue)
        red = (TINT[0] - mean) * 0.5 / (1 - matrix.red)
        return cls(luma, blue * scale), cls(luma, red * scale)

    def __call__(self, values: Plane, rows: slice) -> Plane | None:
        added = cv2.multiply(values, self.luma.attenuation[rows])
        return cv2.addWeighted(added, -1, self.luma.coverage[rows], self.shade, 0, dst=added)


def finish_plane(
    stylized: Plane,
    stats: GuideStats,
    full: Plane,
    out: Plane,
    full_levels: Levels = FLOATS,
    out_levels: Levels = FLOATS,
    ink: Ink | None = None,
) -> None:
    """Upscale one stylized plane, [h, w] float32, into `out`; see `tensors.finish`.

    Args:
        full: luma of the full-size source, [H, W], float32 or uint8.
        out: [H, W], float32 or uint8; the latter is rounded and clamped.
        full_levels, out_levels: the scale and offset of the values in `full` and `out`.
        ink: draws outlines; it gets the values multiplied by the scale of `out_levels`.
    """
    gain, base = _fit_plane(stylized, stats)
    # scale · (gain · (full − its offset) / its scale + base), as one product and one sum
    gain *= np.float32(out_levels.scale / full_levels.scale)
    cv2.addWeighted(base, out_levels.scale, gain, -full_levels.offset, 0, dst=base)
    bands = Bands(stylized.shape, full.shape)
    for rows in bands:
        values = bands.upscale(gain, rows)
        cv2.multiply(values, full[rows], dst=values, dtype=cv2.CV_32F)
        cv2.add(values, bands.upscale(base, rows), dst=values)
        _write_band(values, rows, out, out_levels, ink)
    _sharpen(out, sharpening_radius(full.shape[0] / stylized.shape[0]))


def write_plane(stylized: Plane, out: Plane, levels: Levels, ink: Ink | None = None) -> None:
    """Write a plane that was stylized at full size into `out`, with its outlines."""
    for rows in Bands(stylized.shape, stylized.shape):
        _write_band(stylized[rows] * np.float32(levels.scale), rows, out, levels, ink)


def _write_band(values: Plane, rows: slice, out: Plane, levels: Levels, ink: Ink | None) -> None:
    added = None if ink is None else ink(values, rows)
    weight, added = (0, values) if added is None else (1, added)
    dtype = cv2.CV_8U if out.dtype == np.uint8 else cv2.CV_32F
    cv2.addWeighted(values, 1, added, weight, levels.offset, dst=out[rows], dtype=dtype)


def sharpening_radius(factor: float) -> int:
    """Radius, in pixels, of the final sharpening after upscaling by `factor`."""
    return min(AROUND[1], max(1, round(AROUND[0] * factor)))


def _fit_plane(stylized: Plane, stats: GuideStats) -> tuple[Plane, Plane]:
    """As `tensors._fit`, for one plane."""
    height, width = stylized.shape
    gain: Plane = cv2.resize(_gain(stylized, stats), (width, height), interpolation=cv2.INTER_LINEAR)
    base = np.empty_like(stylized)
    step = max(2, _BAND_PIXELS // width)
    for top in range(0, height, step):
        rows = slice(top, min(top + step, height))
        padded = slice(max(0, top - 1), min(rows.stop + 1, height))
        steep = _steepen(stylized[padded])[top - padded.start :][: rows.stop - top]
        cv2.subtract(steep, cv2.multiply(gain[rows], stats.guide[rows]), dst=base[rows])
    return gain, base


def _gain(stylized: Plane, stats: GuideStats) -> Plane:
    """The gain g of the guided filter, for each cell of 2×2 pixels."""
    half, square, product = _halves(stylized, stylized, stats.guide)
    mean = _mean(half)
    variance = _variance(square, mean)
    slope = _mean(product)
    scratch = cv2.multiply(mean, stats.mean)
    covariance = cv2.subtract(slope, scratch, dst=mean)
    np.add(stats.variance, np.float32(NOISE), out=scratch)
    cv2.divide(covariance, scratch, dst=slope)
    trust: Plane = cv2.multiply(covariance, slope, dst=covariance)
    variance += np.float32(NOISE)
    cv2.divide(trust, variance, dst=trust)
    low, high = FOLLOWS
    cv2.addWeighted(trust, 1 / (high - low), trust, 0, -low / (high - low), dst=trust)
    np.clip(trust, 0, 1, out=trust)
    np.clip(slope, -MOST, MOST, out=slope)
    cv2.addWeighted(trust, -2 * BOOST, trust, 0, 3 * BOOST, dst=scratch)
    slope *= scratch
    trust *= trust
    slope *= trust
    return slope


def _halves(plane: Plane, *factors: Plane) -> list[Plane]:
    """Means of 2×2 pixels of a plane, and of its product with each factor. Odd sides are rounded up."""
    height, width = plane.shape
    halves = [np.empty((-(-height // 2), -(-width // 2)), np.float32) for _ in range(1 + len(factors))]
    step = max(2, _BAND_PIXELS // width // 2 * 2)
    for top in range(0, height, step):
        rows = slice(top, min(top + step, height))
        parts = [plane[rows], *(cv2.multiply(plane[rows], other[rows]) for other in factors)]
        for part, half in zip(parts, halves, strict=True):
            half[top // 2 : -(-rows.stop // 2)] = halve(part)
    return halves


def _variance(square: Plane, mean: Plane) -> Plane:
    """Variance in each window, from the cells' mean squares and the windows' means."""
    variance = _mean(square)
    variance -= mean * mean
    return np.maximum(variance, 0, out=variance)


def _sharpen(plane: Plane, radius: int) -> None:
    """Push pixels away from the local midrange, but not out of the local range, which avoids halos."""
    low, high = _range(plane, radius)
    middle = cv2.addWeighted(low, 0.5, high, 0.5, 0)
    cv2.addWeighted(plane, 1 + CRISP, middle, -CRISP, 0, dst=plane)
    cv2.max(plane, low, dst=plane)
    cv2.min(plane, high, dst=plane)


def _steepen(image: Plane) -> Plane:
    steep = _mean(image, 3)
    cv2.addWeighted(image, 1 + STEEPEN, steep, -STEEPEN, 0, dst=steep)
    low, high = _range(image)
    return cv2.min(cv2.max(steep, low, dst=steep), high, dst=steep)


def _range(image: Plane, radius: int = 1) -> tuple[Plane, Plane]:
    """Minimum and maximum of each square neighbourhood, with the border repeated."""
    square, edge = np.ones((2 * radius + 1,) * 2, np.uint8), cv2.BORDER_REPLICATE
    return cv2.erode(image, square, borderType=edge), cv2.dilate(image, square, borderType=edge)


def _mean(plane: Plane, side: int = WINDOW) -> Plane:
    return box_blur(plane, (side, side))
