"""Conversions of 4:2:0 planes, and subroutines with which a kernel reads and writes them as rows of RGB.

The chroma filters equal swscale's in `rgb.RgbConverter` and in the writer, for left-sited chroma.
"""

from __future__ import annotations

from dataclasses import dataclass
from fractions import Fraction
from typing import final

import cv2
import numpy as np

from scenivid.imaging.colour import (
    LIMITED_CHROMA,
    LIMITED_LUMA,
    LUMA_709,
    MATRICES,
    Levels,
    Plane,
    levels,
)
from scenivid.imaging.jit.kernels import clamp, helper, kernel, subroutine
from scenivid.pixels import Clip, Layout, Pixels, StoredClip

SDR_LAYOUT = Layout("bt709", False)
"""The layout of planes after tone mapping or a LUT, which `write_rows` produces."""

_QUARTER_TAPS = (-0.084375, 0.871875, 0.240625, -0.028125)
"""swscale's bicubic filter (B = 0, C = 0.6), a quarter of the way from the second sample to the third."""
_HALF_TAPS = (-0.075, 0.575)
"""The outer and the inner weight of that filter, halfway between two samples."""
_LUMA_LEVELS = (LIMITED_LUMA.scale, LIMITED_LUMA.offset)
_CHROMA_LEVELS = (LIMITED_CHROMA.scale, LIMITED_CHROMA.offset)


@final
@dataclass(frozen=True, eq=False)
class DecodedClip:
    """Consecutive 4:2:0 frames with the decoder's values; the other fields are those of a `StoredClip`."""

    luma: Pixels
    chroma: Pixels
    bit_depth: int
    """The values are below 2 to this power, whether their dtype is uint8 or uint16."""
    layout: Layout
    pts: tuple[Fraction, ...]
    durations: tuple[Fraction | None, ...]

    @property
    def levels(self) -> tuple[Levels, Levels]:
        """The levels of luma and of chroma (ITU-T H.273, section 8.3)."""
        step = 2 ** (self.bit_depth - 8)
        luma, chroma = (
            Levels(2**self.bit_depth - 1 if self.layout.full_range else one.scale * step, one.offset * step)
            for one in levels(self.layout.full_range)
        )
        return luma, chroma

    @property
    def rgb_matrix(self) -> Plane:
        """The matrix from the stored (Y, Cb, Cr, 1) to RGB in [0, 1]; float32, [3, 4]."""
        weights = MATRICES[self.layout.matrix]
        luma, chroma = self.levels
        red = np.array([1, 0, 2 - 2 * weights.red])
        blue = np.array([1, 2 - 2 * weights.blue, 0])
        green = (np.array([1, 0, 0]) - weights.red * red - weights.blue * blue) / weights.green
        linear = np.stack([red, green, blue]) / (luma.scale, chroma.scale, chroma.scale)
        offsets = -linear @ (luma.offset, chroma.offset, chroma.offset)
        return np.column_stack([linear, offsets]).astype(np.float32)


def round_to_stored(clip: DecodedClip) -> StoredClip:
    """Round planes to 8 bits. Planes of uint8 are not copied."""
    luma, chroma = map(_requantize, (clip.luma, clip.chroma), clip.levels, levels(clip.layout.full_range))
    return StoredClip(luma, chroma, clip.layout, clip.pts, clip.durations)


def rgb_to_stored(clip: Clip) -> StoredClip:
    """Convert opaque RGB of an even size to planes of `SDR_LAYOUT`."""
    count, _, height, width = clip.array.shape
    luma = np.empty((count, height, width), np.uint8)
    chroma = np.empty((count, 2, height // 2, width // 2), np.uint8)
    for index, rgb in enumerate(np.require(clip.array, None, ["C", "W"])):
        _rgb_to_planes(rgb, 1 / np.iinfo(rgb.dtype).max, luma[index], chroma[index])
    return StoredClip(luma, chroma, SDR_LAYOUT, clip.pts, clip.durations)


@subroutine("u2[:, ::1], u2[:, :, ::1], f4[:, ::1], intp, f4[:, ::1]")
def read_row(luma: Plane, chroma: Plane, matrix: Plane, y: int, rgb: Plane) -> None:
    """Convert row `y` of a `DecodedClip`'s frame with its `rgb_matrix` into `rgb`, [3, W], unclamped."""
    _, rows, columns = chroma.shape
    padded = np.empty(columns + 3, np.float32)
    wide = np.empty((2, 2 * columns), np.float32)
    step = 2 * (y % 2) - 1
    for c in range(2):
        behind = chroma[c, clamp(y // 2 - step, 0, rows - 1)]
        nearest = chroma[c, y // 2]
        ahead = chroma[c, clamp(y // 2 + step, 0, rows - 1)]
        beyond = chroma[c, clamp(y // 2 + 2 * step, 0, rows - 1)]
        for x in range(columns):
            padded[x + 1] = (
                _QUARTER_TAPS[0] * np.float32(behind[x])
                + _QUARTER_TAPS[1] * np.float32(nearest[x])
                + _QUARTER_TAPS[2] * np.float32(ahead[x])
                + _QUARTER_TAPS[3] * np.float32(beyond[x])
            )
        padded[0] = padded[1]
        padded[columns + 1] = padded[columns + 2] = padded[columns]
        for x in range(columns):
            outer, inner = padded[x] + padded[x + 3], padded[x + 1] + padded[x + 2]
            wide[c, 2 * x] = padded[x + 1]
            wide[c, 2 * x + 1] = _HALF_TAPS[0] * outer + _HALF_TAPS[1] * inner
    for c in range(3):
        of_luma, of_cb, of_cr, offset = matrix[c, 0], matrix[c, 1], matrix[c, 2], matrix[c, 3]
        for x in range(2 * columns):
            rgb[c, x] = of_luma * np.float32(luma[y, x]) + of_cb * wide[0, x] + of_cr * wide[1, x] + offset


@subroutine("f4[:, :, ::1], intp, u1[:, ::1], u1[:, :, ::1]")
def write_rows(rgb: Plane, y: int, luma: Plane, chroma: Plane) -> None:
    """Write two rows of RGB in [0, 1], [2, 3, W], into planes of `SDR_LAYOUT`, from the even row `y` on."""
    width = luma.shape[1]
    greys = np.empty((2, width), np.float32)
    padded = np.empty(width + 1, np.float32)
    for row in range(2):
        for x in range(width):
            grey = weigh(LUMA_709, rgb[row, 0, x], rgb[row, 1, x], rgb[row, 2, x])
            greys[row, x] = grey
            luma[y + row, x] = to_code(grey, _LUMA_LEVELS)
    for c in range(2):
        primary = 2 - 2 * c  # blue for Cb, red for Cr
        unit = 0.5 / (1.0 - LUMA_709[primary])
        for x in range(width):
            padded[x + 1] = 0.5 * (rgb[0, primary, x] - greys[0, x] + rgb[1, primary, x] - greys[1, x])
        padded[0] = padded[1]
        for x in range(width // 2):
            mean = 0.25 * (padded[2 * x] + padded[2 * x + 2]) + 0.5 * padded[2 * x + 1]
            chroma[c, y // 2, x] = to_code(mean * unit, _CHROMA_LEVELS)


@helper
def weigh(weights: tuple[float, ...], red: float, green: float, blue: float) -> float:
    """The weighted sum of a colour's channels."""
    return weights[0] * red + weights[1] * green + weights[2] * blue


@helper
def to_code(value: float, quantization: tuple[float, float]) -> np.int32:
    """Round a value to its stored number, given the scale and the offset of its `Levels`."""
    return np.int32(quantization[0] * value + quantization[1] + 0.5)


@kernel
def _rgb_to_planes(rgb: Plane, unit: float, luma: Plane, chroma: Plane) -> None:
    height, width = luma.shape
    rows = np.empty((2, 3, width), np.float32)
    for y in range(height):
        for c in range(3):
            for x in range(width):
                rows[y % 2, c, x] = np.float32(rgb[c, y, x]) * unit
        if y % 2:
            write_rows(rows, y - 1, luma, chroma)


def _requantize(planes: Pixels, old: Levels, new: Levels) -> Pixels:
    if planes.dtype == np.uint8:
        return planes
    gain = new.scale / old.scale
    rows = planes.reshape(-1, planes.shape[-1])
    return cv2.convertScaleAbs(rows, alpha=gain, beta=new.offset - gain * old.offset).reshape(planes.shape)
