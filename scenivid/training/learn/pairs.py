"""Frames and their paintings, matched by name and aligned pixel by pixel."""

from __future__ import annotations

import logging
import re
from collections.abc import Sequence
from dataclasses import dataclass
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
from scenivid.video.formats import STILL_SUFFIXES

_MIN_SIDE = 64
"""Minimum shorter side of a training pair, in pixels."""
_IMAGE_SUFFIXES = (*STILL_SUFFIXES, ".avif")
"""Other files are skipped, such as backup copies (`frame.png~`)."""
_OPAQUE = 240
"""Alpha from which an image counts as opaque: soft brushes leave values just below 255."""
_MAX_LISTED = 3
"""Skipped files that a warning lists by name."""
_log = logging.getLogger(__name__)


@dataclass(frozen=True, eq=False)
class AlignedPair:
    """A frame and its painting, aligned pixel by pixel: uint8 RGB, [H, W, 3] each."""

    before: Bitmap
    after: Bitmap


def gather_pairs(before: Path, after: Path) -> tuple[list[AlignedPair], list[str]]:
    """Match the images of two folders by name, or take two single images, and align them.

    Returns:
        The pairs, at the inference size, and warnings for the user.

    Raises:
        DataError: no pair is found, an image can't be read, or a painting doesn't match its frame.
    """
    frames, paintings = list_images(before), list_images(after)
    notes, pairs = list[str](), list[AlignedPair]()
    for painting in paintings:
        frame = frames[0] if len(frames) == len(paintings) == 1 else _matching_frame(painting, frames)
        if frame is None:
            notes.append(f"{painting} is left out: {before} has no image with the same name")
            continue
        original = read_rgb(frame)
        height, width = original.shape[:2]
        original = resize_image(original, size_for_inference(height, width, DEFAULT_INFERENCE_SIZE))
        pair, area = align_pair(original, read_rgb(painting), str(painting), str(frame))
        pairs.append(pair)
        if area is not None:
            notes.append(f"{painting} was aligned with {frame}")
    if not pairs:
        raise DataError(f"no image in {after} has the name of one in {before}: pairs are matched by name")
    return pairs, notes


def align_pair(
    original: Bitmap, painted: Bitmap, name: str, frame_name: str, alignment: Alignment | None = None
) -> tuple[AlignedPair, tuple[slice, slice] | None]:
    """Align a painting with its frame; also return the frame's rows and columns, if it had to be cropped.

    Args:
        name, frame_name: of the painting and the frame, for error messages.
        alignment: the painting's position on the frame, if it is already known.

    Raises:
        DataError: the painting has another aspect ratio, shows something else, or is too small.
    """
    if not aspect_ratios_match(original, painted):
        raise DataError(
            f"{name} ({_size(painted)}) has another aspect ratio than {frame_name} ({_size(original)}): "
            "paint over the whole frame"
        )
    alignment = alignment or align(original, painted)
    if alignment.correlation < MIN_CORRELATION:
        raise DataError(f"{name} doesn't match {frame_name}: paint over the frame and keep its outlines")
    before, after, area = crop_to_overlap(original, painted, alignment)
    if min(before.shape[:2]) < _MIN_SIDE:
        raise DataError(f"{name} is too small: its shorter side must be at least {_MIN_SIDE} pixels")
    return AlignedPair(before, after), area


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
        return np.array(decode(ImageEntry(path, path.name)))
    except DataError as exc:
        raise DataError(f"{path} can't be read as an image: save it as PNG or JPEG") from exc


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


def _matching_frame(painting: Path, frames: Sequence[Path]) -> Path | None:
    """Find the frame that a painting is named after; tools add prefixes and suffixes to names."""
    matches = [frame for frame in frames if frame.stem.lower() == painting.stem.lower()]
    if not matches and (time := time_in_name(painting.name)) is not None:
        matches = [frame for frame in frames if time_in_name(frame.name) == time]
    if not matches:
        words = re.compile(r"[\W_]+")
        padded = f" {words.sub(' ', painting.stem.lower())} "
        named = [(frame, f" {words.sub(' ', frame.stem.lower())} ") for frame in frames]
        matches = sorted(
            (frame for frame, name in named if name in padded), key=lambda frame: -len(frame.stem)
        )
    return matches[0] if matches else None


def _size(image: Bitmap) -> str:
    return f"{image.shape[1]}x{image.shape[0]}"
