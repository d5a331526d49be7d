"""Writes finished planes on a CPU: upscaling as in `guided`, outlines, sharpening and quantization.

One hand-written kernel does all of that row by row. Separate formulas take 22 ms instead of 15 for the luma
of a 1080p frame on a 2 GHz Xeon. With the chroma, they would make the default style just over 2 % slower.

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
from scenivid.imaging.jit.kernels import clamp, helper, kernel
from scenivid.imaging.rows import repeat_ends, resized_row, resizer
from scenivid.stages.finish.guided import CRISP, fit_guide, sharpening_radius
from scenivid.styles.card import RESIZE_THRESHOLD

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
    """Upscale one stylized plane, [h, w] float32, into `out`; see `guided`.

    Args:
        guide: luma of the source at the size of `stylized`, float32 in [0, 1].
        full: luma of the full-size source, [H, W], float32 or uint8.
        out: [H, W], float32 or uint8; the latter is rounded and clamped.
        full_levels, out_levels: the scale and offset of the values in `full` and `out`.
    """
    assert stylized.shape == guide.shape and full.shape == out.shape
    fields = np.asarray(
        fit_guide(stylized[None], guide[None], 1 / full_levels.scale, float(full_levels.offset))
    )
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


def _write(fields: Plane, full: Plane, radius: int, out: Plane, levels: Levels, ink: Ink) -> None:
    line = _NO_PLANES if ink.line is None else np.ascontiguousarray(ink.line)[None]
    pen = line, _NO_PLANES if ink.halves is None else ink.halves, float(ink.amount), ink.tint, ink.shade
    rounding, low, high = (0.5, 0.0, 255.0) if out.dtype == np.uint8 else (0.0, -1e9, 1e9)
    _render(fields, full, *pen, radius, levels.scale, levels.offset + rounding, low, high, out)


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
