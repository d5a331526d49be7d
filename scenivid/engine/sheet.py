"""One frame in every style, as a labelled contact sheet."""

from __future__ import annotations

import logging
import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from fractions import Fraction
from pathlib import Path

import numpy as np
from PIL import Image, ImageDraw, ImageFont

from scenivid.engine.settings import StylizeSettings
from scenivid.engine.still import stylize_frame
from scenivid.errors import CheckpointError, ConfigError
from scenivid.machine import atomic
from scenivid.pixels import Clip, convert_depth, interleave
from scenivid.styles.zoo import entries
from scenivid.video.open import open_video
from scenivid.video.poster import poster_time
from scenivid.video.rgb import over_black
from scenivid.weights.wheel import FACES

SUFFIXES = (".jpg", ".jpeg", ".png", ".webp")
_PAPER, _TEXT = (250, 250, 248), (40, 40, 44)
"""Colours of the ground and the labels, RGB."""
_QUALITY = 88
"""Quality of JPEG and WebP, 1 to 100: higher makes large files, lower shows around the labels."""
_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class SheetSettings:
    """What a sheet shows, besides the source."""

    styles: tuple[str, ...] = ()
    """Names or files; empty: every style on this machine."""
    at: Fraction = Fraction(0)
    """Seconds into the source; 0: the first frame, or a later one if it shows nothing."""
    width: int = 480
    """Width of each picture, in pixels."""
    columns: int | None = None
    """Pictures beside each other; None: as many as look even."""
    labels: bool = True
    """Names below the pictures."""
    look: StylizeSettings = StylizeSettings()
    """Settings for all styles: strength, ink, paint, device and so on."""
    overwrite: bool = False

    def __post_init__(self) -> None:
        if self.width < 16:
            raise ConfigError(f"width must be at least 16 pixels, got {self.width}")
        if self.columns is not None and self.columns < 1:
            raise ConfigError(f"columns must be at least 1, got {self.columns}")


def sheet(source: Path, output: Path, settings: SheetSettings | None = None) -> tuple[str, ...]:
    """Write `output`: the frame of a video or the picture `source`, and what each style makes of it.

    Returns:
        The styles on it, in order, after the source.

    Raises:
        InputError: the source can't be read, or has no frame there.
        OutputError: the output can't be written.
        ConfigError: its suffix isn't one of SUFFIXES, or a style that was named doesn't exist.
        CheckpointError: a style that was named can't be loaded.
    """
    settings = settings or SheetSettings()
    if output.suffix.lower() not in SUFFIXES:
        raise ConfigError(f"{output}: a contact sheet must be one of {', '.join(SUFFIXES)}")
    atomic.check_output(output, source, settings.overwrite)
    at = settings.at or poster_time(source, settings.look.reading)
    frame, size = read_frame(source, at, settings.look)
    pictures = [("source", _picture(frame, size))]
    for name, styled in styled_frames(frame, settings.styles or available_styles(), settings.look, size):
        pictures.append((name, _picture(styled, size)))
    image = contact_sheet(pictures, settings.width, settings.columns, settings.labels)
    kind = {".jpg": "JPEG", ".jpeg": "JPEG"}.get(output.suffix.lower(), output.suffix[1:].upper())
    with atomic.atomic_write(output) as part:
        image.save(part, kind, quality=_QUALITY)
    return tuple(name for name, _ in pictures[1:])


def available_styles() -> tuple[str, ...]:
    """Every style that runs without a download."""
    return tuple(
        entry.name
        for entry in entries()
        if entry.path is not None and (FACES.is_cached or not StylizeSettings(entry.name).effects.faces)
    )


def read_frame(source: Path, at: Fraction, look: StylizeSettings) -> tuple[Clip, tuple[int, int]]:
    """The first frame that begins `at` seconds or later, HDR tone-mapped.

    Returns:
        It, and the width and height at which its pixels are square.

    Raises:
        InputError: the source can't be read, or has no frame there.
    """
    with open_video(source, look.decoder, at or None, None, look.reading) as reader:
        return next(reader.sdr_clips(1)), reader.info.square_size


def styled_frames(
    frame: Clip, styles: Sequence[str], look: StylizeSettings, size: tuple[int, int] | None = None
) -> Iterator[tuple[str, Clip]]:
    """The frame in each style; one that can't be loaded is left out with a warning, unless all are.

    Args:
        size: the width and height at which the frame's pixels are square, if they aren't.
    """
    height, width = frame.array.shape[2:]
    pixel_aspect = 1.0 if size is None else size[0] * height / (size[1] * width)
    left_out = 0
    for name in styles:
        try:
            styled = stylize_frame(frame, replace(look, style=name), pixel_aspect=pixel_aspect)
        except CheckpointError as exc:
            left_out += 1
            if left_out == len(styles):
                raise
            _log.warning("%s: skipped: %s", name, exc)
            continue
        yield name, styled


def contact_sheet(
    pictures: Sequence[tuple[str, Image.Image]], width: int, columns: int | None = None, labels: bool = True
) -> Image.Image:
    """Pictures of one shape with their names below, in rows.

    Args:
        pictures: at least one.
        width: of each, in pixels.
        columns: in a row; None: as many as make the sheet about as wide as a screen.
        labels: whether names are written.
    """
    first = pictures[0][1]
    height = max(1, round(width * first.height / first.width))
    gap, strip = max(2, width // 40), (max(14, width // 11) if labels else 0)
    columns = columns or _columns(len(pictures), width / (height + strip))
    rows = math.ceil(len(pictures) / columns)
    size = (columns * (width + gap) + gap, rows * (height + strip + gap) + gap)
    canvas = Image.new("RGB", size, _PAPER)
    pen = ImageDraw.Draw(canvas)
    font = ImageFont.load_default(strip * 0.72) if labels else None
    for index, (name, picture) in enumerate(pictures):
        x, y = gap + index % columns * (width + gap), gap + index // columns * (height + strip + gap)
        canvas.paste(picture.resize((width, height), Image.Resampling.LANCZOS), (x, y))
        if font is not None:
            pen.text((x + 2, y + height + strip // 2), name, _TEXT, font, anchor="lm")
    return canvas


def _columns(count: int, shape: float) -> int:
    """As many as make rows that are wide, 16:9 or so, and the last one full if possible."""

    def loss(columns: int) -> float:
        rows = math.ceil(count / columns)
        empty = columns * rows - count
        return abs(math.log(columns * shape / rows / 1.78)) + 0.4 * empty

    return min(range(1, count + 1), key=loss)


def _picture(frame: Clip, size: tuple[int, int]) -> Image.Image:
    """As it looks on black, at that width and height."""
    pixels = frame.array[0] if frame.opacity is None else over_black(frame.array[0], frame.opacity[0])
    picture = Image.fromarray(interleave(convert_depth(pixels, np.uint8)))
    return picture if picture.size == size else picture.resize(size, Image.Resampling.LANCZOS)
