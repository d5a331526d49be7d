"""Lists and reads the image files that a user has painted."""

from __future__ import annotations

import logging
from contextlib import suppress
from pathlib import Path

import numpy as np
from PIL import Image, ImageOps

from scenivid.errors import DataError, join_names
from scenivid.pixels import Bitmap
from scenivid.video.formats import STILL_SUFFIXES
from scenivid.video.reading.images.profiles import DECODE_ERRORS, decode_srgb

_IMAGE_SUFFIXES = (*STILL_SUFFIXES, ".avif")
"""Other files are skipped, such as backup copies (`frame.png~`)."""
_OPAQUE = 240
"""Alpha from which an image counts as opaque: soft brushes leave values just below 255."""
_MAX_LISTED = 3
"""Skipped files that a warning lists by name."""
_log = logging.getLogger(__name__)


def list_images(path: Path) -> list[Path]:
    """List the images directly in a folder (or else in its subfolders), sorted; a file lists itself.

    Raises:
        DataError: there is none.
    """
    if path.is_file():
        return [path]
    if not path.exists():
        raise DataError(f"{path}: no such image or folder")
    files = [file for file in sorted(path.rglob("*")) if file.is_file() and not file.name.startswith(".")]
    files = [file for file in files if file.parent == path] or files
    images = [file for file in files if file.suffix.lower() in _IMAGE_SUFFIXES]
    if not images:
        raise DataError(f"{path} contains no images: add PNG, JPEG or WebP files")
    if others := [file.name for file in files if file not in images]:
        _log.warning("%s: skipped files that aren't images: %s", path, join_names(others, _MAX_LISTED))
    return images


def read_rgb(path: Path) -> Bitmap:
    """Read an image as uint8 RGB, [H, W, 3].

    Raises:
        DataError: it can't be decoded.
    """
    try:
        return np.array(decode_srgb(path.read_bytes()))
    except DECODE_ERRORS as exc:
        raise DataError(f"{path} can't be read as an image: save it as PNG or JPEG") from exc


def read_shorter_side(path: Path) -> int:
    """Read an image's shorter side in pixels from its header; 0 if it is damaged."""
    with suppress(*DECODE_ERRORS), Image.open(path) as image:
        return min(image.size)
    return 0


def read_keyframe(path: Path) -> Bitmap:
    """Read RGB, [H, W, 3], or for an image with transparency, premultiplied RGBA, [H, W, 4].

    Raises:
        DataError: it can't be decoded.
    """
    over_white = read_rgb(path)
    with Image.open(path) as image:
        if not image.has_transparency_data:
            return over_white
        alpha = np.asarray(ImageOps.exif_transpose(image).convert("RGBA"))[..., 3:]
    if alpha.min() >= _OPAQUE:
        return over_white
    return np.dstack([np.maximum(over_white, 255 - alpha) - (255 - alpha), alpha])
