"""RGB and the luma–chroma planes that videos store, on the CPU: float32 arrays, chroma at half size.

    luma = kr·R + kg·G + kb·B,   Cb = (B − luma) / (2 − 2kb),   Cr = (R − luma) / (2 − 2kr)

As bytes, limited range holds luma in 16..235 and chroma in 16..240 around 128, full range in 0..255.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache
from typing import Any

import cv2
import numpy as np
import numpy.typing as npt

from scenivid.imaging.fields import Field, resize_to, split
from scenivid.imaging.jit.kernels import kernel
from scenivid.imaging.planes import cv, half_size
from scenivid.imaging.pointwise import clip, pointwise, stack
from scenivid.imaging.resampling import halve

Plane = npt.NDArray[Any]
"""One channel of an image, [H, W], or a stack of them."""


@dataclass(frozen=True)
class Matrix:
    """Weights of red and blue in luma."""

    red: float
    blue: float

    @property
    def green(self) -> float:
        """Weight of green in luma."""
        return 1 - self.red - self.blue


LUMA_709 = (0.2126, 0.7152, 0.0722)
"""The weights of R, G and B in luma, by ITU-R BT.709."""
LUMA_601 = (0.299, 0.587, 0.114)
"""The weights of R, G and B in luma, by ITU-R BT.601."""
MATRICES = {
    "bt709": Matrix(*LUMA_709[::2]),
    "smpte170m": Matrix(*LUMA_601[::2]),
    "bt470bg": Matrix(*LUMA_601[::2]),
    "fcc": Matrix(0.3, 0.11),
    "smpte240m": Matrix(0.212, 0.087),
    "bt2020nc": Matrix(0.2627, 0.0593),
}
"""Colour matrices by FFmpeg's names. `video.colour_tags` has their numeric codes in files."""


@dataclass(frozen=True)
class Levels:
    """How a value is quantized: stored number = offset + scale · value."""

    scale: float
    offset: float


FLOATS = Levels(1.0, 0.0)
"""Unquantized floats."""

# 8-bit video in limited (TV) range.
LIMITED_LUMA = Levels(219.0, 16.0)
LIMITED_CHROMA = Levels(224.0, 128.0)

# 8-bit video in full (PC) range.
FULL_LUMA = Levels(255.0, 0.0)
FULL_CHROMA = Levels(255.0, 128.0)


@cache
def conversions(matrix: Matrix) -> tuple[Plane, Plane]:
    """From RGB to Y, Cb and Cr, and back, [3, 3] each."""
    luma = np.array([matrix.red, matrix.green, matrix.blue])
    blue, red = (np.eye(3)[2] - luma) / (2 - 2 * luma[2]), (np.eye(3)[0] - luma) / (2 - 2 * luma[0])
    forward = np.array([luma, blue, red], np.float32)
    return forward, np.linalg.inv(forward)


def levels(full_range: bool) -> tuple[Levels, Levels]:
    """The levels of luma and of chroma."""
    return (FULL_LUMA, FULL_CHROMA) if full_range else (LIMITED_LUMA, LIMITED_CHROMA)


def to_values(numbers: Plane, stored: Levels, out: Plane | None = None) -> Plane:
    """Bytes to float32 values, any shape of one or two axes."""
    if out is None:
        out = np.empty(numbers.shape, np.float32)
    factor = 1 / stored.scale
    cv2.addWeighted(numbers, factor, numbers, 0, -stored.offset * factor, dst=out, dtype=cv2.CV_32F)
    return out


def to_bytes(values: Plane, stored: Levels, out: Plane) -> None:
    """Float32 values to bytes, rounded and clamped; both [H, W]."""
    cv2.addWeighted(values, stored.scale, values, 0, stored.offset, dst=out, dtype=cv2.CV_8U)


def to_planes(rgb: Plane, matrix: Matrix, whole: bool = False) -> tuple[Plane, Plane]:
    """RGB to luma and chroma.

    Args:
        rgb: float32 in [0, 1], [3, H, W].
        whole: whether chroma keeps the full size (4:4:4).

    Returns:
        Luma [H, W] and chroma, [2, H, W], or [2, ⌈H/2⌉, ⌈W/2⌉] of means of 2 × 2 pixels.
    """
    luma, chroma = _to_planes(np.require(rgb, np.float32, ["C", "W"]), matrix.red, matrix.blue)
    return luma, chroma if whole else np.stack([halve(plane) for plane in chroma])


@kernel
def _to_planes(rgb: Plane, red: float, blue: float) -> tuple[Plane, Plane]:
    _, height, width = rgb.shape
    luma, chroma = np.empty((height, width), np.float32), np.empty((2, height, width), np.float32)
    for y in range(height):
        for x in range(width):
            luma[y, x] = red * rgb[0, y, x] + (1.0 - red - blue) * rgb[1, y, x] + blue * rgb[2, y, x]
        for x in range(width):
            chroma[0, y, x] = (rgb[2, y, x] - luma[y, x]) * (0.5 / (1.0 - blue))
            chroma[1, y, x] = (rgb[0, y, x] - luma[y, x]) * (0.5 / (1.0 - red))
    return luma, chroma


def to_rgb(luma: Plane, chroma: Plane, matrix: Matrix, clamped: bool = False) -> Plane:
    """Luma and chroma (of any size) to RGB.

    Args:
        luma: float32, [H, W].
        chroma: float32, [2, h, w]; enlarged linearly where it is smaller.
        clamped: to [0, 1].

    Returns:
        float32, [3, H, W].
    """
    height, width = luma.shape
    chroma = np.asarray(chroma, np.float32)
    if (height % 2 or width % 2) and chroma.shape[1:] == half_size(height, width):
        # The last sample of the chroma lies half outside the frame.
        chroma = resize_to(chroma, [2 * side for side in chroma.shape[1:]])[:, :height, :width]
    limits = (0.0, 1.0) if clamped else (-np.inf, np.inf)
    return np.asarray(_to_rgb(luma[None], tuple(split(chroma)), matrix, *limits), np.float32)


@pointwise
def _to_rgb(luma: Field, chroma: tuple[Field, ...], matrix: Matrix, low: float, high: float) -> Field:
    more_blue = 2 * (1 - matrix.blue) * chroma[0]
    more_red = 2 * (1 - matrix.red) * chroma[1]
    more_green = (matrix.red * more_red + matrix.blue * more_blue) * (-1 / matrix.green)
    return stack(*(clip(luma + more, low, high) for more in (more_red, more_green, more_blue)))


RGB_MATRIX = MATRICES["bt709"]
"""The matrix with which RGB sources are converted to planes. The choice is arbitrary."""
RGB_TO_YCBCR, YCBCR_TO_RGB = conversions(RGB_MATRIX)
LUMA = RGB_TO_YCBCR[0]
"""Weights of R, G and B in luma (BT.709)."""
OPPONENTS = np.array([LUMA, [1, -1, 0], [0, 1, -1]], np.float32)
"""From log RGB to brightness, redness and yellowness."""


def luma_of(rgb: Plane) -> Plane:
    """The BT.709 luma of an RGB image: [h, w, 3] to [h, w]."""
    return np.asarray(cv.transform(rgb, LUMA[None]))
