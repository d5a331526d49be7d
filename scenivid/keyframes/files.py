"""Lists and reads the image files that a user has painted."""

from __future__ import annotations

import logging
import math
import os
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
from numpy.typing import NDArray
from PIL import Image, ImageOps

from scenivid.errors import DataError, join_names
from scenivid.imaging.planes import cv
from scenivid.machine.hidden import is_hidden
from scenivid.machine.times import FORMS, FrameCount, parse_time
from scenivid.pixels import Bitmap
from scenivid.video.formats import STILL_SUFFIXES
from scenivid.video.frame_clock import FrameClock
from scenivid.video.reading.images.profiles import DECODE_ERRORS, decode_srgb

_IMAGE_SUFFIXES = (*STILL_SUFFIXES, ".avif")
"""Other files are skipped, such as backup copies (`frame.png~`)."""
OPAQUE = 240
"""Alpha from which an image counts as opaque: soft brushes leave values just below 255."""
_WIDEST_GAP = 0.02
"""The fraction of the shorter side up to which a clear edge, seam or speck is an accident of painting."""
_MOST_GAPS = 0.1
"""The share of an image that such gaps can have. A layer of dense strokes has more."""
_MAX_LISTED = 3
"""Skipped files that a warning lists by name."""
_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class PaintedImage:
    """An image that is painted over a frame."""

    path: Path
    time: Fraction | None = None
    """Seconds after the video's first frame. It binds the image to the first frame at or after that time,
    however poorly they match. With None, the frame is searched. It may be text, such as "98f"."""

    def identify(self) -> list[object]:
        """Return the values on which its keyframes depend."""
        return [self.path.name, self.path.read_bytes(), *([] if self.time is None else [self.time])]


Painted = PaintedImage | Path | str | Sequence[PaintedImage | Path | str]
"""Images, folders of images, and names of the form FILE@TIME."""


def list_painted(painted: Painted, clock: FrameClock | None = None) -> list[PaintedImage]:
    """List the images in the order in which they were saved. A bound one is not listed again for its folder.

    Args:
        clock: that of the video; only frame numbers and timecodes need it.

    Raises:
        DataError: there is none, one is missing, or a time is invalid.
    """
    items = [painted] if isinstance(painted, PaintedImage | os.PathLike | str) else painted
    if not (images := dict.fromkeys(image for item in items for image in _list_item(item, clock))):
        raise DataError("no keyframes were given: name an image or a folder")
    bound = {image.path.resolve() for image in images if image.time is not None}
    kept = (image for image in images if image.time is not None or image.path.resolve() not in bound)
    return sorted(kept, key=lambda image: _save_order(image.path))


def list_images(path: Path) -> list[Path]:
    """List the images directly in a folder (or else in its subfolders), sorted; a file lists itself.

    Raises:
        DataError: there is none.
    """
    if path.is_file():
        return [path]
    if not path.exists():
        raise DataError(f"{path}: no such image or folder")
    entries = sorted(path.rglob("*"))
    hidden = set(filter(is_hidden, entries))
    files = [file for file in entries if file.is_file() and hidden.isdisjoint([file, *file.parents])]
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
    """Read RGB, [H, W, 3], or for a layer, premultiplied RGBA, [H, W, 4].

    Raises:
        DataError: it can't be decoded.
    """
    return fill_gaps(read_with_alpha(path))


def read_with_alpha(path: Path) -> Bitmap:
    """Read RGB, [H, W, 3], or for an image with any transparency, premultiplied RGBA, [H, W, 4].

    Raises:
        DataError: it can't be decoded.
    """
    over_white = read_rgb(path)
    with Image.open(path) as image:
        if not image.has_transparency_data:
            return over_white
        alpha = np.asarray(ImageOps.exif_transpose(image).convert("RGBA"))[..., 3:]
    if alpha.min() >= OPAQUE:
        return over_white
    return np.dstack([np.maximum(over_white, 255 - alpha) - (255 - alpha), alpha])


def fill_gaps(image: Bitmap) -> Bitmap:
    """Convert premultiplied RGBA to RGB if it is opaque except for narrow gaps. Return others unchanged."""
    if image.shape[2] == 3:
        return image
    is_clear = (image[..., 3] < OPAQUE).view(np.uint8)
    side = math.ceil(_WIDEST_GAP * min(is_clear.shape)) + 1
    areas = cv.erode(is_clear, np.ones((side, side), np.uint8), borderValue=0)
    return image if areas.any() or is_clear.mean() > _MOST_GAPS else flatten(image, is_clear > 0)


def flatten(image: Bitmap, holes: NDArray[np.bool_]) -> Bitmap:
    """Convert premultiplied RGBA to RGB. These holes are inpainted, and other clear areas become white."""
    over_white = image[..., :3] + (255 - image[..., 3:])
    return np.asarray(cv.inpaint(over_white, holes.view(np.uint8), 3, cv2.INPAINT_TELEA))


def _list_item(item: PaintedImage | Path | str, clock: FrameClock | None) -> list[PaintedImage]:
    path, given = (Path(item.path), item.time) if isinstance(item, PaintedImage) else _split_item(Path(item))
    if given is None:
        return [PaintedImage(file) for file in list_images(path)]
    if path.is_dir():
        raise DataError(f"{path} is a folder: give a time to each of its images, as FILE@TIME")
    time = parse_time(given) if isinstance(given, str) else given
    if time is None:
        raise DataError(f"{path}: {given!r} is not a time: give {FORMS}")
    if isinstance(time, FrameCount):
        assert clock is not None
        time = clock.seconds(time)
    if not 0 <= time < math.inf:
        raise DataError(f"the time of {path} must be 0 seconds or more, got {time}")
    return [PaintedImage(file, Fraction(time)) for file in list_images(path)]


def _split_item(path: Path) -> tuple[Path, str | None]:
    """Read FILE or FILE@TIME. A file that has the whole name takes precedence."""
    name, _, text = path.name.rpartition("@")
    if not name or path.exists() or not (path.parent / name).exists():
        return path, None
    return path.parent / name, text


def _save_order(path: Path) -> tuple[int, int]:
    """Sort key for the order of saving; with equal times, `frame-2.png` comes after `frame.png`."""
    return path.stat().st_mtime_ns, len(path.name)
