"""The pixel aspect ratio in image files, for footage with non-square pixels.

Without a unit, the two resolution values are a pixel's width and height, as FFmpeg writes them. With a unit,
they are the horizontal and vertical pixel densities.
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
"""Image formats that can store it."""
_TOLERANCE = 0.01
"""Relative deviations from square pixels up to this are rounding errors."""
_MAX_ASPECT = 10
"""Ratios beyond this or its reciprocal are ignored as implausible."""


def read_pixel_aspect(path: Path) -> Fraction:
    """The ratio of pixel width to height in an image file; 1 if it is not stored."""
    with (
        contextlib.suppress(OSError, ValueError, SyntaxError, ArithmeticError, Image.DecompressionBombError),
        quiet_open(path) as image,
    ):
        metadata = image.info
        if "aspect" in metadata:
            width, height = metadata["aspect"]
        elif metadata.get("jfif_unit") == 0:
            width, height = metadata["jfif_density"]
        else:
            height, width = metadata.get("dpi") or metadata.get("resolution") or (1, 1)
        aspect = float(width) / float(height)
        if 1 / _MAX_ASPECT < aspect < _MAX_ASPECT and abs(aspect - 1) > _TOLERANCE:
            return Fraction(aspect).limit_denominator(1000)
    return Fraction(1)


def tiff_options(aspect: Fraction) -> list[int]:
    """OpenCV options that write the pixel aspect ratio into a TIFF."""
    return [
        cv2.IMWRITE_TIFF_RESUNIT, 1, cv2.IMWRITE_TIFF_XDPI, aspect.denominator, cv2.IMWRITE_TIFF_YDPI,
        aspect.numerator,
    ]  # fmt: skip


def add_pixel_aspect(data: bytes, suffix: str, aspect: Fraction) -> bytes:
    """Add the pixel aspect ratio to an image file encoded by OpenCV, if its format supports that."""
    width, height = aspect.as_integer_ratio()
    if suffix == ".png":
        chunk = b"pHYs" + width.to_bytes(4, "big") + height.to_bytes(4, "big") + b"\0"
        return data[:33] + b"\0\0\0\x09" + chunk + zlib.crc32(chunk).to_bytes(4, "big") + data[33:]
    if suffix in JPEG and data[6:11] == b"JFIF\0":
        return data[:13] + b"\0" + width.to_bytes(2, "big") + height.to_bytes(2, "big") + data[18:]
    if suffix == ".bmp":
        return data[:38] + height.to_bytes(4, "little") + width.to_bytes(4, "little") + data[46:]
    return data
