"""The shape of pixels in picture files, for footage whose pixels aren't square.

Two numbers without a unit are a pixel's width and height, as FFmpeg writes them; with one, they count pixels
across and down.
"""

from __future__ import annotations

import contextlib
import zlib
from fractions import Fraction
from pathlib import Path

import cv2
from PIL import Image

from scenivid.video.formats import JPEG
from scenivid.video.reading.images.profiles import quiet_open

PIXEL_ASPECT_SUFFIXES = (".png", *JPEG, ".tif", ".tiff", ".bmp")
"""Suffixes of pictures that have a place for it."""
_ROUNDED = 0.01
"""Relative difference from a square up to which resolutions are only rounded."""
_LONGEST = 10
"""Widest and, upside down, narrowest pixel that is believed."""


def read_pixel_aspect(path: Path) -> Fraction:
    """Width over height of a picture's pixels; 1 where the file doesn't say."""
    with (
        contextlib.suppress(OSError, ValueError, SyntaxError, ArithmeticError, Image.DecompressionBombError),
        quiet_open(path) as image,
    ):
        known = image.info
        if "aspect" in known:
            width, height = known["aspect"]
        elif known.get("jfif_unit") == 0:
            width, height = known["jfif_density"]
        else:
            height, width = known.get("dpi") or known.get("resolution") or (1, 1)
        shape = float(width) / float(height)
        if 1 / _LONGEST < shape < _LONGEST and abs(shape - 1) > _ROUNDED:
            return Fraction(shape).limit_denominator(1000)
    return Fraction(1)


def tiff_options(shape: Fraction) -> list[int]:
    """Options by which OpenCV writes the shape into a TIFF."""
    return [
        cv2.IMWRITE_TIFF_RESUNIT, 1, cv2.IMWRITE_TIFF_XDPI, shape.denominator, cv2.IMWRITE_TIFF_YDPI,
        shape.numerator,
    ]  # fmt: skip


def add_pixel_aspect(data: bytes, suffix: str, shape: Fraction) -> bytes:
    """The picture `data`, as OpenCV has written it, with the shape in it, where there is a place."""
    width, height = shape.as_integer_ratio()
    if suffix == ".png":
        chunk = b"pHYs" + width.to_bytes(4, "big") + height.to_bytes(4, "big") + b"\0"
        return data[:33] + b"\0\0\0\x09" + chunk + zlib.crc32(chunk).to_bytes(4, "big") + data[33:]
    if suffix in JPEG and data[6:11] == b"JFIF\0":
        return data[:13] + b"\0" + width.to_bytes(2, "big") + height.to_bytes(2, "big") + data[18:]
    if suffix == ".bmp":
        return data[:38] + height.to_bytes(4, "little") + width.to_bytes(4, "little") + data[46:]
    return data
