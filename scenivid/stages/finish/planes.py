"""The formulas of `tensors.finish` for single planes on a CPU, as kernels.

The browser app reads the public constants by their names; see web/export_styles.py.

Outlines follow `ink.compose`. For luma, and for any plane of RGB:  Y' = Y · (1 − a · (1 − t − l·Y)).
For chroma, with F = Y + δ for each of R, G and B, and neglecting squares of δ:
    δ' = δ · (1 − a · (1 − t − 2·l·Y)) + a · Y · (t_F − t)
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.imaging.colour import FLOATS, Levels, Matrix, Plane
from scenivid.imaging.filters import sharpen
from scenivid.imaging.ink import LOCAL, TINT
from scenivid.imaging.resampling import pad_to_even
from scenivid.imaging.rows import mean3_row, repeat_ends, resized_row, resizer
from scenivid.jit.kernels import clamp, ease, helper, kernel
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
_NO_PLANES = np.empty((0, 1, 1), np.float32)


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


@dataclass(frozen=True, eq=False)
class Ink:
    """How outlines are drawn on a plane. The default draws none."""

    amount: float = 0.0
    """Darkness of the lines, 0 to 1."""
    tint: float = 0.0
    """t in the formulas: the fraction of white that remains under a full line."""
    line: Plane | None = None
    """For luma or a plane of RGB: the line field, float32 in [0, 1], [h, w]."""
    halves: Plane | None = None
    """a and Y at the size of the chroma, [2, H/2, W/2]. Luma adds them up, and chroma reads them."""
    shade: float = 0.0
    """For chroma: t_F − t, which a full line on white adds."""

    @classmethod
    def for_yuv(cls, line: Plane, amount: float, matrix: Matrix, chroma_size: tuple[int, ...]) -> list[Ink]:
        """The inks of Y, Cb and Cr, which must be drawn in this order."""
        tint = TINT[0] * matrix.red + TINT[1] * matrix.green + TINT[2] * matrix.blue
        shades = (TINT[2] - tint) * 0.5 / (1 - matrix.blue), (TINT[0] - tint) * 0.5 / (1 - matrix.red)
        halves = np.zeros((2, *chroma_size), np.float32)
        return [cls(amount, tint, line, halves), *(cls(amount, tint, None, halves, one) for one in shades)]


def finish_plane(
    stylized: Plane,
    guide: Plane,
    full: Plane,
    out: Plane,
    full_levels: Levels = FLOATS,
    out_levels: Levels = FLOATS,
    ink: Ink = Ink(),
) -> None:
    """Upscale one stylized plane, [h, w] float32, into `out`; see `tensors.finish`.

    Args:
        guide: luma of the source at the size of `stylized`, float32 in [0, 1].
        full: luma of the full-size source, [H, W], float32 or uint8.
        out: [H, W], float32 or uint8; the latter is rounded and clamped.
        full_levels, out_levels: the scale and offset of the values in `full` and `out`.
    """
    assert stylized.shape == guide.shape and full.shape == out.shape
    stylized, guide = np.ascontiguousarray(stylized), np.ascontiguousarray(guide)
    gains = _gains(pad_to_even(stylized), pad_to_even(guide))
    fields = _fit(stylized, guide, gains, 1 / full_levels.scale, float(full_levels.offset))
    _write(
        fields,
        np.require(full, None, ["C", "W"]),
        sharpening_radius(len(full) / len(guide)),
        out,
        out_levels,
        ink,
    )


def write_plane(stylized: Plane, out: Plane, levels: Levels, ink: Ink = Ink()) -> None:
    """Write a plane that was stylized at full size or larger into `out`, with its outlines."""
    _write(np.ascontiguousarray(stylized)[None], out[:0], 0, out, levels, ink)


def sharpening_radius(factor: float) -> int:
    """Radius, in pixels, of the final sharpening after upscaling by `factor`."""
    return min(AROUND[1], max(1, round(AROUND[0] * factor)))


def _write(fields: Plane, full: Plane, radius: int, out: Plane, levels: Levels, ink: Ink) -> None:
    line = _NO_PLANES if ink.line is None else np.ascontiguousarray(ink.line)[None]
    pen = line, _NO_PLANES if ink.halves is None else ink.halves, float(ink.amount), ink.tint, ink.shade
    rounding, low, high = (0.5, 0.0, 255.0) if out.dtype == np.uint8 else (0.0, -1e9, 1e9)
    _render(fields, full, *pen, radius, levels.scale, levels.offset + rounding, low, high, out)


@kernel
def _gains(stylized: Plane, guide: Plane) -> Plane:
    """The gain g of the guided filter for each cell of 2×2 pixels, [1, h/2, w/2]."""
    height, width = len(guide) // 2, guide.shape[1] // 2
    gains = np.empty((1, height, width), np.float32)
    cells, columns = np.empty((WINDOW, 5, width + 2), np.float32), np.empty((5, width + 2), np.float32)
    for y in range(-1, height + 1):
        top, sums = 2 * clamp(y, 0, height - 1), cells[(y + 1) % WINDOW]
        _cell_sums(stylized[top], stylized[top + 1], stylized[top], stylized[top + 1], sums[0], sums[2])
        _cell_sums(guide[top], guide[top + 1], guide[top], guide[top + 1], sums[1], sums[3])
        _cell_sums(guide[top], guide[top + 1], stylized[top], stylized[top + 1], sums[1], sums[4])
        if y < 1:
            continue
        for moment in range(5):
            for x in range(width + 2):
                total = cells[0, moment, x] + cells[1, moment, x] + cells[2, moment, x]
                columns[moment, x] = total * (1 / 36)
        for x in range(width):
            mean, guide_mean = _sum3(columns[0], x), _sum3(columns[1], x)
            variance = max(_sum3(columns[2], x) - mean * mean, 0.0) + NOISE
            guide_variance = max(_sum3(columns[3], x) - guide_mean * guide_mean, 0.0) + NOISE
            covariance = _sum3(columns[4], x) - mean * guide_mean
            slope = covariance / guide_variance
            trust = clamp((slope * covariance / variance - FOLLOWS[0]) / (FOLLOWS[1] - FOLLOWS[0]), 0.0, 1.0)
            gains[0, y - 1, x] = BOOST * clamp(slope, -MOST, MOST) * ease(trust)
    return gains


@helper
def _cell_sums(
    top: Plane, bottom: Plane, other_top: Plane, other_bottom: Plane, sums: Plane, products: Plane
) -> None:
    """Sum two rows of a plane, and their products with another's, in cells. The results are padded by one."""
    for x in range(len(top) // 2):
        a, b, c, d = top[2 * x], top[2 * x + 1], bottom[2 * x], bottom[2 * x + 1]
        upper = a * other_top[2 * x] + b * other_top[2 * x + 1]
        sums[x + 1], products[x + 1] = (
            a + b + c + d,
            upper + c * other_bottom[2 * x] + d * other_bottom[2 * x + 1],
        )
    repeat_ends(sums, 1)
    repeat_ends(products, 1)


@helper
def _sum3(row: Plane, x: int) -> float:
    return row[x] + row[x + 1] + row[x + 2]  # type: ignore[no-any-return]


@kernel
def _fit(stylized: Plane, guide: Plane, cell_gains: Plane, unit: float, offset: float) -> Plane:
    """g and p' − g·s, [2, h, w], for a full-size luma that is stored as S / `unit` + `offset`."""
    height, width = guide.shape
    fields, gains = np.empty((2, height, width), np.float32), resizer(cell_gains, height, width)
    ranges, mean = np.empty((2, width + 2), np.float32), np.empty(width, np.float32)
    for y in range(height):
        gain, row, base = resized_row(gains, y)[0], stylized[y], fields[1, y]
        mean3_row(stylized, y, ranges[0], mean)
        _local_range(stylized, max(y - 1, 0), min(y + 1, height - 1), 1, ranges)
        for x in range(width):
            low, high = _range3(ranges, x)
            steep = clamp(row[x] + STEEPEN * (row[x] - mean[x]), low, high)
            base[x] = steep - gain[x] * (guide[y, x] + unit * offset)
        for x in range(width):
            fields[0, y, x] = gain[x] * unit
    return fields


@helper
def _local_range(rows: Plane, first: int, last: int, radius: int, ranges: Plane) -> None:
    """Prepare `ranges`, [2, w + 2·radius], so that `_range3` covers these rows and `radius` to either side.

    Row numbers wrap around, for a ring buffer.
    """
    width, low, high = rows.shape[1], ranges[0, radius:], ranges[1, radius:]
    top, middle, bottom = (
        rows[first % len(rows)],
        rows[min(first + 1, last) % len(rows)],
        rows[last % len(rows)],
    )
    for x in range(width):
        low[x], high[x] = min(top[x], middle[x], bottom[x]), max(top[x], middle[x], bottom[x])
    for y in range(first + 2, last, 2):
        upper, lower = rows[y % len(rows)], rows[(y + 1) % len(rows)]
        for x in range(width):
            low[x], high[x] = min(low[x], upper[x], lower[x]), max(high[x], upper[x], lower[x])
    repeat_ends(ranges[0], radius)
    repeat_ends(ranges[1], radius)
    for _ in range(radius - 1):
        for x in range(ranges.shape[1] - 2):
            ranges[0, x] = min(ranges[0, x], ranges[0, x + 1], ranges[0, x + 2])
        for x in range(ranges.shape[1] - 2):
            ranges[1, x] = max(ranges[1, x], ranges[1, x + 1], ranges[1, x + 2])


@helper
def _range3(ranges: Plane, x: int) -> tuple[float, float]:
    low, high = ranges[0], ranges[1]
    return min(low[x], low[x + 1], low[x + 2]), max(high[x], high[x + 1], high[x + 2])


@kernel
def _render(
    fields: Plane,
    full: Plane,
    line: Plane,
    halves: Plane,
    ink: float,
    tint: float,
    shade: float,
    radius: int,
    scale: float,
    offset: float,
    lowest: float,
    highest: float,
    out: Plane,
) -> None:
    """Upscale `fields` with `full` as the guide unless that is empty, draw outlines, sharpen and quantize."""
    height, width = out.shape
    large, lines = resizer(fields, height, width), resizer(line, height, width)
    window, ranges = (
        np.empty((2 * radius + 1, width), np.float32),
        np.empty((2, width + 2 * radius), np.float32),
    )
    for y in range(height + radius):
        if y < height:
            values, field = window[y % len(window)], resized_row(large, y)
            if len(full):
                for x in range(width):
                    values[x] = field[0, x] * np.float32(full[y, x]) + field[1, x]
            else:
                for x in range(width):
                    values[x] = field[0, x]
            if len(line):
                strokes = line[0, y] if line.shape[1:] == out.shape else resized_row(lines, y)[0]
                _ink_luma(values, strokes, ink, tint, halves, y // 2)
            elif len(halves):
                for x in range(width):
                    amount, luma = halves[0, y, x], halves[1, y, x]
                    values[x] += amount * (luma * shade - values[x] * (1.0 - tint - 2.0 * LOCAL * luma))
        if y < radius:
            continue
        values, row = window[(y - radius) % len(window)], out[y - radius]
        if radius:
            _local_range(window, max(y - 2 * radius, 0), min(y, height - 1), radius, ranges)
            for x in range(width):
                low, high = _range3(ranges, x)
                sharp = clamp(sharpen(values[x], low, high, CRISP), low, high)
                row[x] = clamp(sharp * scale + offset, lowest, highest)
        else:
            for x in range(width):
                row[x] = clamp(values[x] * scale + offset, lowest, highest)


@helper
def _ink_luma(values: Plane, line: Plane, ink: float, tint: float, halves: Plane, y: int) -> None:
    """Draw lines on a row, and add its share to row y of `Ink.halves`."""
    if len(halves) and y < halves.shape[1]:
        for x in range(min(len(values) // 2, halves.shape[2])):
            halves[0, y, x] += 0.25 * ink * (line[2 * x] + line[2 * x + 1])
            halves[1, y, x] += 0.25 * (values[2 * x] + values[2 * x + 1])
    for x in range(len(values)):
        values[x] *= 1.0 - ink * line[x] * (1.0 - tint - LOCAL * values[x])
