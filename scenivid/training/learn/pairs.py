"""Frames and their paintings, matched by name and aligned pixel by pixel."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path

from scenivid.errors import DataError
from scenivid.keyframes.align import AlignedPair, align_pair
from scenivid.keyframes.files import list_images, read_rgb
from scenivid.keyframes.frame import resize_image, time_in_name
from scenivid.stages.finish.planes import size_for_inference
from scenivid.styles.card import DEFAULT_INFERENCE_SIZE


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
