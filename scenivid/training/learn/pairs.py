"""Frames and their paintings, matched by name and aligned pixel by pixel."""

from __future__ import annotations

import logging
import re
from collections.abc import Sequence
from pathlib import Path

import numpy as np
from PIL import Image, ImageOps

from scenivid.errors import DataError, listed
from scenivid.keyframes.align import FITS, Fit, brought_together, fit, shapes_agree
from scenivid.keyframes.frame import at_size, time_in
from scenivid.pixels import Bitmap
from scenivid.stages.finish.planes import painting_size
from scenivid.styles.card import PAINTED_AT
from scenivid.training.data.images import Entry, decode
from scenivid.training.learn.pair import Pair
from scenivid.video.formats import STILL_SUFFIXES

SMALLEST = 64
"""Shorter side, in pixels, of pictures from which something can be learnt."""
_KINDS = (*STILL_SUFFIXES, ".avif")
"""Suffixes of pictures; others are left out, such as backup copies (`frame.png~`)."""
_OPAQUE = 240
"""Alpha from which an image counts as opaque: soft brushes leave values just below 255."""
_NAMED = 3
"""Files listed in a message."""
_log = logging.getLogger(__name__)


def gather_pairs(before: Path, after: Path) -> tuple[list[Pair], list[str]]:
    """The pictures of two folders that belong together by name, or two pictures.

    Returns:
        The pairs, frames at the painting size, and remarks for the user.

    Raises:
        DataError: no pair is found, a picture can't be read, or a painting doesn't show its frame.
    """
    frames, paintings = pictures_in(before), pictures_in(after)
    notes, pairs = list[str](), list[Pair]()
    for painting in paintings:
        frame = frames[0] if len(frames) == len(paintings) == 1 else _of_name(painting, frames)
        if frame is None:
            notes.append(f"{painting} is left out: {before} has no image with the same name")
            continue
        seen, painted = at_painting_size(read_picture(frame)), read_picture(painting)
        pair, area = joined(seen, painted, str(painting), str(frame))
        pairs.append(pair)
        if area is not None:
            notes.append(f"{painting} was aligned with {frame}")
    if not pairs:
        raise DataError(f"no image in {after} has the name of one in {before}: pairs are matched by name")
    return pairs, notes


def joined(
    seen: Bitmap, painted: Bitmap, painting: str, frame: str, found: Fit | None = None
) -> tuple[Pair, tuple[slice, slice] | None]:
    """A frame and its painting as an aligned pair; and the rows and columns that `brought_together` returned.

    Args:
        painting, frame: their names in messages.
        found: how the painting lies on the frame, if that is known.

    Raises:
        DataError: it is of another shape, or shows something else.
    """
    if not shapes_agree(seen, painted):
        raise DataError(
            f"{painting} ({_size(painted)}) has another aspect ratio than {frame} ({_size(seen)}): "
            "paint over the whole frame"
        )
    found = found or fit(seen, painted)
    if found.likeness < FITS:
        raise DataError(f"{painting} doesn't match {frame}: paint over the frame and keep its outlines")
    before, after, area = brought_together(seen, painted, found)
    pair = Pair(before, after)
    if min(pair.before.shape[:2]) < SMALLEST:
        raise DataError(f"{painting} is too small: its shorter side must be at least {SMALLEST} pixels")
    return pair, area


def pictures_in(path: Path) -> list[Path]:
    """A picture, or those directly in a folder, sorted by name.

    Raises:
        DataError: there is none.
    """
    if path.is_file():
        return [path]
    if not path.exists():
        raise DataError(f"{path}: no such image or folder")
    files = [one for one in sorted(path.rglob("*")) if one.is_file() and not one.name.startswith(".")]
    files = [one for one in files if one.parent == path] or files
    found = [one for one in files if one.suffix.lower() in _KINDS]
    if not found:
        raise DataError(f"{path} contains no images: add PNG, JPEG or WebP files")
    if others := [one.name for one in files if one not in found]:
        _log.warning("%s: skipped files that aren't images: %s", path, listed(others, _NAMED))
    return found


def read_picture(path: Path) -> Bitmap:
    """RGB, [H, W, 3].

    Raises:
        DataError: it can't be decoded.
    """
    try:
        return np.array(decode(Entry(path, path.name)))
    except DataError as exc:
        raise DataError(f"{path} can't be read as an image: save it as PNG or JPEG") from exc


def read_keyframe(path: Path) -> Bitmap:
    """RGB, [H, W, 3]; for an image with transparency, RGB multiplied by alpha, and alpha, [H, W, 4].

    Raises:
        DataError: it can't be decoded.
    """
    over_white = read_picture(path)
    with Image.open(path) as image:
        if not image.has_transparency_data:
            return over_white
        alpha = np.asarray(ImageOps.exif_transpose(image).convert("RGBA"))[..., 3:]
    if alpha.min() >= _OPAQUE:
        return over_white
    return np.dstack([np.maximum(over_white, 255 - alpha) - (255 - alpha), alpha])


def at_painting_size(picture: Bitmap) -> Bitmap:
    """A picture at the size at which styles paint."""
    height, width = picture.shape[:2]
    return at_size(picture, painting_size(height, width, PAINTED_AT))


def _of_name(painting: Path, frames: Sequence[Path]) -> Path | None:
    """The frame whose name a painting has; tools add to names, before or after."""
    same = [frame for frame in frames if frame.stem.lower() == painting.stem.lower()]
    if not same and (time := time_in(painting.name)) is not None:
        same = [frame for frame in frames if time_in(frame.name) == time]
    if not same:
        words = re.compile(r"[\W_]+")
        own = f" {words.sub(' ', painting.stem.lower())} "
        named = [(frame, f" {words.sub(' ', frame.stem.lower())} ") for frame in frames]
        same = sorted((one for one, name in named if name in own), key=lambda one: -len(one.stem))
    return same[0] if same else None


def _size(picture: Bitmap) -> str:
    return f"{picture.shape[1]}x{picture.shape[0]}"
