"""Tone mapping in one pass over a frame, a row at a time. `tonemap` has the formulas and builds the tables.

A 3D LUT can't follow the edge of the gamut, where the slope of the gamma curve is infinite. The curves are
therefore evaluated one by one, mostly as polynomials, which vectorize. All kernels end with these arguments:

    light: float32, [65536]. The linear light of each 16-bit signal, where 1 is the peak.
    curves: float32, [3, 7], from `fit_curve`: the display's gain for a luminance (the OOTF), the SDR light
        of a colour's brightest channel from `knee` on, and the SDR signal of a light.
    knee: the fraction of the peak up to which the tone curve is linear.
    gamut: float32, [3, 3]. The matrix from the source's primaries to those of BT.709.
"""

from __future__ import annotations

from collections.abc import Callable

import numpy as np

from scenivid.imaging.colour import LUMA_709, Plane
from scenivid.imaging.jit.kernels import clamp, helper, kernel, subroutine
from scenivid.video.yuv import read_row, to_code, weigh, write_rows

LUMA_2020 = (0.2627, 0.6780, 0.0593)
"""The weights of R, G and B in luminance, by ITU-R BT.2020."""
_TINY = 1e-9
"""Prevents a division by zero."""
_DEGREE = 6
"""Of the polynomials. The gamma curve is then within 0.2 of an 8-bit level."""
_FITTED_POINTS = 1000


def fit_curve(curve: Callable[[Plane], Plane], start: float = 0, emphasis: float = 0) -> Plane:
    """Fit a polynomial in light^¼ − 1 to a function of light, and return its coefficients, highest first.

    Args:
        start: the fit holds from this light up to 1.
        emphasis: errors are weighted by this power of the light.
    """
    roots = np.linspace(start**0.25, 1, _FITTED_POINTS)
    light = roots**4
    return np.polyfit(roots - 1, curve(light), _DEGREE, w=light**emphasis)


@kernel
def map_planes(
    luma: Plane,
    chroma: Plane,
    matrix: Plane,
    sdr_luma: Plane,
    sdr_chroma: Plane,
    light: Plane,
    curves: Plane,
    knee: float,
    gamut: Plane,
) -> None:
    """Tone-map a frame of a `DecodedClip` into 8-bit planes of `SDR_LAYOUT`."""
    rows = np.empty((2, 3, luma.shape[1]), np.float32)
    for y in range(len(luma)):
        read_row(luma, chroma, matrix, y, rows[y % 2])
        _map_row(rows[y % 2], light, curves, knee, gamut)
        if y % 2:
            write_rows(rows, y - 1, sdr_luma, sdr_chroma)


@kernel
def map_planes_to_rgb(
    luma: Plane,
    chroma: Plane,
    matrix: Plane,
    sdr: Plane,
    light: Plane,
    curves: Plane,
    knee: float,
    gamut: Plane,
) -> None:
    """Tone-map a frame of a `DecodedClip` into uint8 RGB, [3, H, W]."""
    row = np.empty((3, luma.shape[1]), np.float32)
    for y in range(len(luma)):
        read_row(luma, chroma, matrix, y, row)
        _map_row(row, light, curves, knee, gamut)
        _write_rgb(row, y, sdr)


@kernel
def map_rgb(hdr: Plane, sdr: Plane, light: Plane, curves: Plane, knee: float, gamut: Plane) -> None:
    """Tone-map uint16 RGB into uint8 RGB, both [3, H, W]."""
    _, height, width = hdr.shape
    row = np.empty((3, width), np.float32)
    for y in range(height):
        for c in range(3):
            for x in range(width):
                row[c, x] = np.float32(hdr[c, y, x]) * (1 / 65535)
        _map_row(row, light, curves, knee, gamut)
        _write_rgb(row, y, sdr)


@subroutine("f4[:, ::1], f4[::1], f4[:, ::1], f4, f4[:, ::1]")
def _map_row(rgb: Plane, light: Plane, curves: Plane, knee: float, gamut: Plane) -> None:
    """Replace a row of HDR signals, [3, W], by SDR signals in [0, 1]."""
    width = rgb.shape[1]
    red, green, blue = rgb[0], rgb[1], rgb[2]
    indices = np.empty(width, np.uint32)
    gains = np.empty(width, np.float32)
    ootf, roll_off, gamma = _unpack(curves[0]), _unpack(curves[1]), _unpack(curves[2])
    for c in range(3):
        for x in range(width):
            indices[x] = to_code(clamp(rgb[c, x], 0.0, 1.0), (65535.0, 0.0))
        for x in range(width):  # apart, since scattered reads prevent vectorization
            rgb[c, x] = light[indices[x]]

    for x in range(width):
        gains[x] = _evaluate(ootf, weigh(LUMA_2020, red[x], green[x], blue[x]))
    for x in range(width):
        brightest = max(gains[x] * max(red[x], green[x], blue[x]), knee)
        gains[x] *= _evaluate(roll_off, brightest) / brightest

    to_red = gamut[0, 0], gamut[0, 1], gamut[0, 2]
    to_green = gamut[1, 0], gamut[1, 1], gamut[1, 2]
    to_blue = gamut[2, 0], gamut[2, 1], gamut[2, 2]
    for x in range(width):
        gain = gains[x]
        r, g, b = gain * red[x], gain * green[x], gain * blue[x]
        red[x], green[x], blue[x] = _compress_gamut(
            weigh(to_red, r, g, b), weigh(to_green, r, g, b), weigh(to_blue, r, g, b)
        )

    for c in range(3):
        for x in range(width):
            rgb[c, x] = _evaluate(gamma, rgb[c, x])


@helper
def _compress_gamut(red: float, green: float, blue: float) -> tuple[float, float, float]:
    """Pull a colour outside [0, 1] towards the grey of its own luminance, just far enough."""
    grey = clamp(weigh(LUMA_709, red, green, blue), 0.0, 1.0)
    below = grey / max(grey - min(red, green, blue), _TINY)
    above = (1.0 - grey) / max(max(red, green, blue) - grey, _TINY)
    kept = min(below, above, 1.0)
    return grey + (red - grey) * kept, grey + (green - grey) * kept, grey + (blue - grey) * kept


@helper
def _unpack(curve: Plane) -> tuple[float, ...]:
    """A curve's coefficients as a tuple, which stays in registers during a loop."""
    return curve[0], curve[1], curve[2], curve[3], curve[4], curve[5], curve[6]


@helper
def _evaluate(curve: tuple[float, ...], light: float) -> float:
    """The value of a curve from `fit_curve`, for a light that is clamped to [0, 1]."""
    x = np.sqrt(np.sqrt(clamp(light, 0.0, 1.0))) - 1.0
    value = curve[0]
    for index in range(1, _DEGREE + 1):
        value = value * x + curve[index]
    return value


@helper
def _write_rgb(row: Plane, y: int, sdr: Plane) -> None:
    for c in range(3):
        for x in range(row.shape[1]):
            sdr[c, y, x] = to_code(row[c, x], (255.0, 0.0))
