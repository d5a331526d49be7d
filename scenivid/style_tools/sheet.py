"""Renders one frame in every style as a labelled contact sheet."""

from __future__ import annotations

import logging
import math
from collections.abc import Sequence
from dataclasses import dataclass, replace
from fractions import Fraction
from pathlib import Path

import numpy as np
from PIL import Image, ImageDraw, ImageFont

from scenivid.engine.keywords import convert_time
from scenivid.engine.settings import StylizeSettings
from scenivid.engine.still import stylize_frame
from scenivid.errors import CheckpointError, ConfigError
from scenivid.machine import atomic
from scenivid.machine.arguments import check_collection, convert_flag_fields
from scenivid.pixels import Clip, convert_depth, interleave
from scenivid.styles.zoo import entries
from scenivid.video.frame_clock import FrameClock
from scenivid.video.open import open_video
from scenivid.video.poster import poster_time
from scenivid.video.rgb import over_black
from scenivid.weights.wheel import FACES

SUFFIXES = (".jpg", ".jpeg", ".png", ".webp")
_BACKGROUND_RGB = (250, 250, 248)
_LABEL_RGB = (40, 40, 44)
_QUALITY = 88
"""JPEG and WebP quality, from 1 to 100: a higher one makes large files, a lower one blurs the labels."""
_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class SheetSettings:
    """The styles and layout of a contact sheet."""

    styles: tuple[str, ...] = ()
    """Style names or files; empty for every style that is available on this machine."""
    at: Fraction = Fraction(0)
    """Time of the frame, as for `start`; 0 seconds takes the first frame, or a later one if that is blank."""
    width: int = 480
    """Width of each image, in pixels."""
    columns: int | None = None
    """Number of images in a row; None chooses one that gives a well-filled, wide sheet."""
    labels: bool = True
    """Whether the style's name is written below each image."""
    look: StylizeSettings = StylizeSettings()
    """Settings that apply to all styles, such as the strength, outlines, inference size and device."""
    overwrite: bool = False

    def __post_init__(self) -> None:
        convert_flag_fields(self, SheetSettings)
        object.__setattr__(self, "at", convert_time("at", self.at))
        check_collection("styles", self.styles)
        if self.width < 16:
            raise ConfigError(f"width must be at least 16 pixels, got {self.width}")
        if self.columns is not None and self.columns < 1:
            raise ConfigError(f"columns must be at least 1, got {self.columns}")


def sheet(source: Path | str, output: Path | str, settings: SheetSettings | None = None) -> tuple[str, ...]:
    """Write a contact sheet of one frame of the video or image `source`: the original, then each style.

    A style that can't be loaded is skipped with a warning.

    Returns:
        The styles on the sheet, in order.

    Raises:
        InputError: the source can't be read, or has no frame at that time.
        OutputError: the output can't be written.
        ConfigError: the output's suffix isn't in `SUFFIXES`, or a requested style doesn't exist.
        CheckpointError: none of the styles can be loaded.
    """
    source, output = Path(source), Path(output)
    settings = settings or SheetSettings()
    if output.suffix.lower() not in SUFFIXES:
        raise ConfigError(f"{output}: a contact sheet must be one of {', '.join(SUFFIXES)}")
    atomic.check_output(output, source, settings.overwrite)
    common = settings.look
    at = FrameClock(source, common.reading).seconds(settings.at or poster_time(source, common.reading))
    with open_video(source, common.decoder, at or None, None, common.reading) as reader:
        frame, size = next(reader.sdr_clips(1)), reader.info.square_size
        still = reader.info.frames == 1
    height, width = frame.array.shape[2:]
    pixel_aspect = size[0] * height / (size[1] * width)
    styles = settings.styles or available_styles()
    images = [("source", _to_pillow(frame, size))]
    for index, name in enumerate(styles):
        try:
            stylized = stylize_frame(
                frame, replace(common, style=name), pixel_aspect=pixel_aspect, still=still
            )
        except CheckpointError as exc:
            if index == len(styles) - 1 and len(images) == 1:  # all styles have failed
                raise
            _log.warning("%s: skipped: %s", name, exc.summary)
        else:
            images.append((name, _to_pillow(stylized, size)))
    image = contact_sheet(images, settings.width, settings.columns, settings.labels)
    file_format = {".jpg": "JPEG", ".jpeg": "JPEG"}.get(output.suffix.lower(), output.suffix[1:].upper())
    with atomic.atomic_write(output) as temporary:
        image.save(temporary, file_format, quality=_QUALITY)
    return tuple(name for name, _ in images[1:])


def available_styles() -> tuple[str, ...]:
    """Return the name of every style that runs without a download, except for plug-ins, which may be slow."""
    return tuple(
        entry.name
        for entry in entries(plugins=False)
        if entry.path is not None and (FACES.is_cached or not StylizeSettings(entry.name).effects.faces)
    )


def contact_sheet(
    pictures: Sequence[tuple[str, Image.Image]], width: int, columns: int | None = None, labels: bool = True
) -> Image.Image:
    """Arrange named images of the same aspect ratio in a grid. For the options, see `SheetSettings`."""
    first = pictures[0][1]
    height = max(1, round(width * first.height / first.width))
    gap, label_height = max(2, width // 40), (max(14, width // 11) if labels else 0)
    columns = columns or _choose_columns(len(pictures), width / (height + label_height))
    rows = math.ceil(len(pictures) / columns)
    size = (columns * (width + gap) + gap, rows * (height + label_height + gap) + gap)
    canvas = Image.new("RGB", size, _BACKGROUND_RGB)
    draw = ImageDraw.Draw(canvas)
    font = ImageFont.load_default(label_height * 0.72) if labels else None
    for index, (name, image) in enumerate(pictures):
        x, y = gap + index % columns * (width + gap), gap + index // columns * (height + label_height + gap)
        canvas.paste(image.resize((width, height), Image.Resampling.LANCZOS), (x, y))
        if font is not None:
            draw.text((x + 2, y + height + label_height // 2), name, _LABEL_RGB, font, anchor="lm")
    return canvas


def _choose_columns(count: int, cell_aspect: float) -> int:
    """Choose the number of columns that gives about 16:9 overall, preferring a full last row."""

    def loss(columns: int) -> float:
        rows = math.ceil(count / columns)
        empty = columns * rows - count
        return abs(math.log(columns * cell_aspect / rows / 1.78)) + 0.4 * empty

    return min(range(1, count + 1), key=loss)


def _to_pillow(frame: Clip, size: tuple[int, int]) -> Image.Image:
    """Composite a frame over black, and resize it to `size`, which is its width and height."""
    pixels = frame.array[0] if frame.opacity is None else over_black(frame.array[0], frame.opacity[0])
    image = Image.fromarray(interleave(convert_depth(pixels, np.uint8)))
    return image if image.size == size else image.resize(size, Image.Resampling.LANCZOS)
