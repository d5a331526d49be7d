"""Tone mapping in one pass over a frame, a row at a time. `tonemap` has the formulas and builds the tables.

Each curve has its own table. One 3D LUT would be several levels off at the edge of the gamut, where the slope
of the gamma curve is infinite. All kernels end with the same arguments:

    light: float32, [65536]. The linear light of each 16-bit signal, where 1 is the peak.
    curves: float32, [3, CURVE_STEPS + 1], each indexed by the square root of a light in [0, 1]:
        the display's gain for a luminance (the OOTF), the SDR light of a colour's brightest channel,
        and the SDR signal.
    gamut: float32, [3, 3]. The matrix from the source's primaries to those of BT.709.
"""

from __future__ import annotations

import numpy as np

from scenivid.imaging.colour import LUMA_709, Plane
from scenivid.jit.kernels import clamp, helper, kernel, subroutine
from scenivid.video.yuv import read_row, to_code, weigh, write_rows

CURVE_STEPS = 8191
"""A step is then at most 0.3 of an 8-bit level, so the tables need no interpolation."""
LUMA_2020 = (0.2627, 0.6780, 0.0593)
"""The weights of R, G and B in luminance, by ITU-R BT.2020."""
_TINY = 1e-9
"""Prevents a division by zero."""


@kernel
def map_planes(
    luma: Plane,
    chroma: Plane,
    matrix: Plane,
    sdr_luma: Plane,
    sdr_chroma: Plane,
    light: Plane,
    curves: Plane,
    gamut: Plane,
) -> None:
    """Tone-map a frame of a `DecodedClip` into 8-bit planes of `SDR_LAYOUT`."""
    rows = np.empty((2, 3, luma.shape[1]), np.float32)
    for y in range(len(luma)):
        read_row(luma, chroma, matrix, y, rows[y % 2])
        _map_row(rows[y % 2], light, curves, gamut)
        if y % 2:
            write_rows(rows, y - 1, sdr_luma, sdr_chroma)


@kernel
def map_planes_to_rgb(
    luma: Plane, chroma: Plane, matrix: Plane, sdr: Plane, light: Plane, curves: Plane, gamut: Plane
) -> None:
    """Tone-map a frame of a `DecodedClip` into uint8 RGB, [3, H, W]."""
    row = np.empty((3, luma.shape[1]), np.float32)
    for y in range(len(luma)):
        read_row(luma, chroma, matrix, y, row)
        _map_row(row, light, curves, gamut)
        _write_rgb(row, y, sdr)


@kernel
def map_rgb(hdr: Plane, sdr: Plane, light: Plane, curves: Plane, gamut: Plane) -> None:
    """Tone-map uint16 RGB into uint8 RGB, both [3, H, W]."""
    _, height, width = hdr.shape
    row = np.empty((3, width), np.float32)
    for y in range(height):
        for c in range(3):
            for x in range(width):
                row[c, x] = np.float32(hdr[c, y, x]) * (1 / 65535)
        _map_row(row, light, curves, gamut)
        _write_rgb(row, y, sdr)


@subroutine("f4[:, ::1], f4[::1], f4[:, ::1], f4[:, ::1]")
def _map_row(rgb: Plane, light: Plane, curves: Plane, gamut: Plane) -> None:
    """Replace a row of HDR signals, [3, W], by SDR signals in [0, 1]."""
    width = rgb.shape[1]
    red, green, blue = rgb[0], rgb[1], rgb[2]
    indices = np.empty(width, np.uint32)
    gains = np.empty(width, np.float32)
    rolled_off = np.empty(width, np.float32)
    for c in range(3):
        for x in range(width):
            indices[x] = to_code(clamp(rgb[c, x], 0.0, 1.0), (65535.0, 0.0))
        _look_up(light, indices, rgb[c])

    for x in range(width):
        indices[x] = _curve_index(weigh(LUMA_2020, red[x], green[x], blue[x]))
    _look_up(curves[0], indices, gains)
    for x in range(width):
        brightest = gains[x] * max(red[x], green[x], blue[x])
        indices[x] = _curve_index(brightest)
        gains[x] /= max(brightest, _TINY)
    _look_up(curves[1], indices, rolled_off)

    to_red = gamut[0, 0], gamut[0, 1], gamut[0, 2]
    to_green = gamut[1, 0], gamut[1, 1], gamut[1, 2]
    to_blue = gamut[2, 0], gamut[2, 1], gamut[2, 2]
    for x in range(width):
        gain = gains[x] * rolled_off[x]
        r, g, b = gain * red[x], gain * green[x], gain * blue[x]
        red[x], green[x], blue[x] = _compress_gamut(
            weigh(to_red, r, g, b), weigh(to_green, r, g, b), weigh(to_blue, r, g, b)
        )

    for c in range(3):
        for x in range(width):
            indices[x] = _curve_index(rgb[c, x])
        _look_up(curves[2], indices, rgb[c])


@helper
def _compress_gamut(red: float, green: float, blue: float) -> tuple[float, float, float]:
    """Pull a colour outside [0, 1] towards the grey of its own luminance, just far enough."""
    grey = clamp(weigh(LUMA_709, red, green, blue), 0.0, 1.0)
    below = grey / max(grey - min(red, green, blue), _TINY)
    above = (1.0 - grey) / max(max(red, green, blue) - grey, _TINY)
    kept = min(below, above, 1.0)
    return grey + (red - grey) * kept, grey + (green - grey) * kept, grey + (blue - grey) * kept


@helper
def _curve_index(light: float) -> np.int32:
    return np.int32(np.sqrt(clamp(light, 0.0, 1.0)) * np.float32(CURVE_STEPS) + 0.5)


@helper
def _look_up(table: Plane, indices: Plane, values: Plane) -> None:
    """This is a loop of its own, since scattered reads would prevent the vectorization of the arithmetic."""
    for x in range(len(indices)):
        values[x] = table[indices[x]]


@helper
def _write_rgb(row: Plane, y: int, sdr: Plane) -> None:
    for c in range(3):
        for x in range(row.shape[1]):
            sdr[c, y, x] = to_code(row[c, x], (255.0, 0.0))
