"""Computes the size and the format of the output."""

from __future__ import annotations

from dataclasses import dataclass, replace
from fractions import Fraction
from pathlib import Path

from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ConfigError
from scenivid.machine.filenames import file_suffix
from scenivid.video.formats import STILL_SUFFIXES
from scenivid.video.info import VideoInfo
from scenivid.video.reading.reader import VideoReader
from scenivid.video.size import FrameShape, OutputSize

DRAFT_SIDE = 540
"""Shorter side, in pixels, to which `--quality draft` reduces a video unless `--size` is given."""


@dataclass(frozen=True)
class OutputFormat:
    """The frames that a run processes and writes."""

    info: VideoInfo
    resized: tuple[int, int] | None
    """Their height and width, if the source has others."""
    is_still: bool
    is_converted: bool
    """Whether they are tone-mapped, graded by a LUT or rounded to 8 bits."""
    layer_alone: bool
    needs_rgb: bool


def output_format(
    settings: StylizeSettings, info: VideoInfo, reader: VideoReader, output: Path, layer_alone: bool
) -> OutputFormat:
    """`info` describes the reader's frames after colour conversion, and `layer_alone` is as in `Request`."""
    trimmed = settings.start is not None or settings.duration is not None
    suffix = file_suffix(output)
    to_image = suffix in STILL_SUFFIXES
    is_still = info.frames == 1 or (trimmed and to_image and reader.frames == 1)
    width, height, aspect = output_shape(settings, info.shape, is_still and (to_image or not suffix))
    resized = None if (width, height) == (info.width, info.height) else (height, width)
    adds_alpha = layer_alone or settings.outside == "transparent"
    info = replace(info, width=width, height=height, sample_aspect=aspect, alpha=info.alpha or adds_alpha)
    is_converted = bool(reader.info.color.hdr or reader.info.bit_depth > 8 or settings.lut)
    needs_rgb = bool(info.color.kept or adds_alpha or width % 2 or height % 2)
    return OutputFormat(info, resized, is_still, is_converted, layer_alone, needs_rgb)


def output_shape(
    settings: StylizeSettings, source: tuple[int, int, Fraction], image: bool = False
) -> FrameShape:
    """Return the size at which frames are processed and written.

    Args:
        source: width, height and pixel aspect ratio.
        image: the output is a single image, which may have odd sides and is never reduced for a draft.

    Raises:
        ConfigError: a frame would have more than `settings.reading.max_pixels` pixels.
    """
    source = FrameShape(*source)
    short_side = min(source.width, source.height)
    if settings.size is not None:
        size = OutputSize.parse(settings.size)
    elif settings.quality == "draft" and short_side > DRAFT_SIDE and not image:
        size = OutputSize(scale=Fraction(DRAFT_SIDE, short_side))
    else:
        return source
    shape = size.apply_to(source, even=not image)
    if shape.width * shape.height > (limit := settings.reading.max_pixels):
        raise ConfigError(
            f"--size {settings.size} gives {shape.width}x{shape.height}, more than {limit}"
            " pixels: choose a smaller size, or raise --max-pixels"
        )
    return shape
