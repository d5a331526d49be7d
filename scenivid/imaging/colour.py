"""RGB and the luma–chroma planes that videos store, on the CPU: float32 arrays, chroma at half size.

    luma = kr·R + kg·G + kb·B,   Cb = (B − luma) / (2 − 2kb),   Cr = (R − luma) / (2 − 2kr)

As bytes, limited range holds luma in 16..235 and chroma in 16..240 around 128, full range in 0..255.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import cv2
import numpy as np
import numpy.typing as npt

from scenivid.imaging.planes import cv
from scenivid.imaging.resampling import halve

Plane = npt.NDArray[Any]
"""One channel of an image, [H, W], or a stack of them."""
_STRIP = 64 * 1024
"""Approximate number of pixels that are converted at a time, so that they stay in the processor's cache."""


@dataclass(frozen=True)
class Matrix:
    """Weights of red and blue in luma."""

    red: float
    blue: float

    @property
    def green(self) -> float:
        """Weight of green in luma."""
        return 1 - self.red - self.blue


LUMA_709, LUMA_601 = (0.2126, 0.7152, 0.0722), (0.299, 0.587, 0.114)
"""The weights of R, G and B in luma, by ITU-R BT.709 and BT.601."""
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
LIMITED_LUMA, LIMITED_CHROMA = Levels(219.0, 16.0), Levels(224.0, 128.0)
"""8-bit video in limited (TV) range."""
FULL_LUMA, FULL_CHROMA = Levels(255.0, 0.0), Levels(255.0, 128.0)
"""8-bit video in full (PC) range."""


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
        rgb: float32 in [0, 1], [3, H, W], contiguous.
        whole: whether chroma keeps the full size (4:4:4).

    Returns:
        Luma [H, W] and chroma, [2, H, W], or [2, ⌈H/2⌉, ⌈W/2⌉] of means of 2 × 2 pixels.
    """
    height, width = rgb.shape[1:]
    size = (height, width) if whole else (-(-height // 2), -(-width // 2))
    luma, chroma = np.empty((height, width), np.float32), np.empty((2, *size), np.float32)
    for rows in _strips(height, width):
        grey = luma[rows]
        cv2.addWeighted(rgb[0, rows], matrix.red, rgb[1, rows], matrix.green, 0, dst=grey)
        cv2.addWeighted(grey, 1, rgb[2, rows], matrix.blue, 0, dst=grey)
        there = rows if whole else slice(rows.start // 2, -(-rows.stop // 2))
        light = grey if whole else halve(grey)
        for out, colour, weight in ((chroma[0], rgb[2], matrix.blue), (chroma[1], rgb[0], matrix.red)):
            tint = colour[rows] if whole else halve(colour[rows])
            scale = 0.5 / (1 - weight)
            cv2.addWeighted(tint, scale, light, -scale, 0, dst=out[there])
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
    blue, red = (
        plane if plane.shape == luma.shape else _upsample_chroma(plane, height, width) for plane in chroma
    )
    rgb = np.empty((3, height, width), np.float32)
    for rows in _strips(height, width):
        grey, (first, second, third) = luma[rows], rgb[:, rows]
        cv2.addWeighted(grey, 1, red[rows], 2 * (1 - matrix.red), 0, dst=first)
        cv2.addWeighted(grey, 1, blue[rows], 2 * (1 - matrix.blue), 0, dst=third)
        cv2.addWeighted(grey, 1 / matrix.green, first, -matrix.red / matrix.green, 0, dst=second)
        cv2.addWeighted(second, 1, third, -matrix.blue / matrix.green, 0, dst=second)
        if clamped:
            np.clip(rgb[:, rows], 0, 1, out=rgb[:, rows])
    return rgb


def _strips(height: int, width: int) -> Iterator[slice]:
    """Divide the rows into strips that fit the processor's cache. All but the last have an even height."""
    rows = max(2, _STRIP // width // 2 * 2)
    for top in range(0, height, rows):
        yield slice(top, min(top + rows, height))


def _upsample_chroma(plane: Plane, height: int, width: int) -> Plane:
    """Upsample chroma by 2. With an odd frame size, its last sample lies half outside the frame."""
    rows, columns = plane.shape
    even = cv2.resize(plane, (2 * columns, 2 * rows), interpolation=cv2.INTER_LINEAR)
    if 0 <= 2 * rows - height <= 1 and 0 <= 2 * columns - width <= 1:
        return np.ascontiguousarray(even[:height, :width])
    return cv2.resize(plane, (width, height), interpolation=cv2.INTER_LINEAR)


RGB_TO_YCBCR = np.array(
    [
        LUMA_709,
        [(share - part) / 1.8556 for share, part in zip((0, 0, 1), LUMA_709, strict=True)],
        [(share - part) / 1.5748 for share, part in zip((1, 0, 0), LUMA_709, strict=True)],
    ],
    np.float32,
)
"""RGB to luma, Cb and Cr of BT.709, [3, 3]."""
YCBCR_TO_RGB = np.linalg.inv(RGB_TO_YCBCR.astype(np.float64)).astype(np.float32)


def rgb_to_ycbcr(image: Plane) -> Plane:
    """RGB to luma, Cb and Cr of BT.709, [h, w, 3]."""
    return np.asarray(cv.transform(image, RGB_TO_YCBCR))


def ycbcr_to_rgb(planes: Plane) -> Plane:
    """The inverse of `rgb_to_ycbcr`."""
    return np.asarray(cv.transform(planes, YCBCR_TO_RGB))


LUMA = RGB_TO_YCBCR[0]
"""Weights of R, G and B in luma (BT.709)."""


def luma_of(rgb: Plane) -> Plane:
    """The BT.709 luma of an RGB image: [h, w, 3] to [h, w]."""
    return np.asarray(cv.transform(rgb, LUMA[None]))


RGB_MATRIX = MATRICES["bt709"]
"""The matrix with which RGB sources are converted to planes. The choice is arbitrary."""
