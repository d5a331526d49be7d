"""Frames and their paintings, matched by name and aligned pixel by pixel."""

from __future__ import annotations

import logging
import re
from collections.abc import Sequence
from pathlib import Path

import numpy as np
from PIL import Image, ImageOps

from scenivid.errors import DataError, join_names
from scenivid.keyframes.align import MIN_CORRELATION, Alignment, align, aspect_ratios_match, crop_to_overlap
from scenivid.keyframes.frame import resize_image, time_in_name
from scenivid.pixels import Bitmap
from scenivid.stages.finish.planes import size_for_inference
from scenivid.styles.card import DEFAULT_INFERENCE_SIZE
from scenivid.training.data.images import ImageEntry, decode
from scenivid.training.learn.pair import AlignedPair
from scenivid.video.formats import STILL_SUFFIXES

_MIN_SIDE = 64
"""Shorter side, in pixels, of pictures from which something can be learnt."""
_IMAGE_SUFFIXES = (*STILL_SUFFIXES, ".avif")
"""Suffixes of pictures; others are left out, such as backup copies (`frame.encode_png~`)."""
_OPAQUE = 240
"""Alpha from which an image counts as opaque: soft brushes leave values just below 255."""
_MAX_LISTED = 3
"""Files listed in a message."""
_log = logging.getLogger(__name__)


def gather_pairs(before: Path, after: Path) -> tuple[list[AlignedPair], list[str]]:
    """The pictures of two folders that belong together by name, or two pictures.

    Returns:
        The pairs, frames at the painting size, and remarks for the user.

    Raises:
        DataError: no pair is found, a picture can't be read, or a painting doesn't show its frame.
    """
    frames, paintings = list_images(before), list_images(after)
    notes, pairs = list[str](), list[AlignedPair]()
    for painting in paintings:
        frame = frames[0] if len(frames) == len(paintings) == 1 else _matching_frame(painting, frames)
        if frame is None:
            notes.append(f"{painting} is left out: {before} has no image with the same name")
            continue
        seen, painted = at_painting_size(read_rgb(frame)), read_rgb(painting)
        pair, area = align_pair(seen, painted, str(painting), str(frame))
        pairs.append(pair)
        if area is not None:
            notes.append(f"{painting} was aligned with {frame}")
    if not pairs:
        raise DataError(f"no image in {after} has the name of one in {before}: pairs are matched by name")
    return pairs, notes


def align_pair(
    seen: Bitmap, painted: Bitmap, painting: str, frame: str, found: Alignment | None = None
) -> tuple[AlignedPair, tuple[slice, slice] | None]:
    """A frame and its painting as an aligned pair; and the rows and columns that `crop_to_overlap` returned.

    Args:
        painting, frame: their names in messages.
        found: how the painting lies on the frame, if that is known.

    Raises:
        DataError: it is of another shape, or shows something else.
    """
    if not aspect_ratios_match(seen, painted):
        raise DataError(
            f"{painting} ({_size(painted)}) has another aspect ratio than {frame} ({_size(seen)}): "
            "paint over the whole frame"
        )
    found = found or align(seen, painted)
    if found.correlation < MIN_CORRELATION:
        raise DataError(f"{painting} doesn't match {frame}: paint over the frame and keep its outlines")
    before, after, area = crop_to_overlap(seen, painted, found)
    pair = AlignedPair(before, after)
    if min(pair.before.shape[:2]) < _MIN_SIDE:
        raise DataError(f"{painting} is too small: its shorter side must be at least {_MIN_SIDE} pixels")
    return pair, area


def list_images(path: Path) -> list[Path]:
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
    found = [one for one in files if one.suffix.lower() in _IMAGE_SUFFIXES]
    if not found:
        raise DataError(f"{path} contains no images: add PNG, JPEG or WebP files")
    if others := [one.name for one in files if one not in found]:
        _log.warning("%s: skipped files that aren't images: %s", path, join_names(others, _MAX_LISTED))
    return found


def read_rgb(path: Path) -> Bitmap:
    """RGB, [H, W, 3].

    Raises:
        DataError: it can't be decoded.
    """
    try:
        return np.array(decode(ImageEntry(path, path.name)))
    except DataError as exc:
        raise DataError(f"{path} can't be read as an image: save it as PNG or JPEG") from exc


def read_keyframe(path: Path) -> Bitmap:
    """RGB, [H, W, 3]; for an image with transparency, RGB multiplied by alpha, and alpha, [H, W, 4].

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


def at_painting_size(picture: Bitmap) -> Bitmap:
    """A picture at the size at which styles paint."""
    height, width = picture.shape[:2]
    return resize_image(picture, size_for_inference(height, width, DEFAULT_INFERENCE_SIZE))


def _matching_frame(painting: Path, frames: Sequence[Path]) -> Path | None:
    """The frame whose name a painting has; tools add to names, before or after."""
    same = [frame for frame in frames if frame.stem.lower() == painting.stem.lower()]
    if not same and (time := time_in_name(painting.name)) is not None:
        same = [frame for frame in frames if time_in_name(frame.name) == time]
    if not same:
        words = re.compile(r"[\W_]+")
        own = f" {words.sub(' ', painting.stem.lower())} "
        named = [(frame, f" {words.sub(' ', frame.stem.lower())} ") for frame in frames]
        same = sorted((one for one, name in named if name in own), key=lambda one: -len(one.stem))
    return same[0] if same else None


def _size(picture: Bitmap) -> str:
    return f"{picture.shape[1]}x{picture.shape[0]}"
