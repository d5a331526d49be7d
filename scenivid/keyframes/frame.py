"""Single frames as the styles see them, written as PNG to be painted over."""

from __future__ import annotations

import io
import re
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path
from typing import Any

import numpy as np
from PIL import Image
from PIL.PngImagePlugin import PngInfo

from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ConfigError
from scenivid.imaging.resampling import resize
from scenivid.machine import atomic
from scenivid.pixels import Bitmap, Clip, convert_depth, interleave
from scenivid.stages.finish.planes import size_for_inference
from scenivid.styles.card import DEFAULT_INFERENCE_SIZE
from scenivid.video.colour_conversion import ColourConversion
from scenivid.video.open import open_video
from scenivid.video.rgb import over_black

TIME_KEY, SOURCE_KEY = "scenivid time", "scenivid source"
"""Keys of the texts in the PNG: seconds after the film's first frame, and the film's name."""
_NAMED = re.compile(r"(\d+\.\d{3})s")


@dataclass(frozen=True, eq=False)
class StillFrame:
    """One frame, as it is handed to a style or a painter."""

    picture: Bitmap
    time: Fraction
    """Seconds after the film's first frame."""


def read_frame(source: Path, at: Fraction, look: StylizeSettings) -> StillFrame:
    """The first frame that begins `at` seconds or later after the first.

    Raises:
        InputError: the source can't be read, or has no frame there.
    """
    with open_video(source, look.decoder, at or None, None, look.reading) as reader:
        clip = ColourConversion(reader.info, lut=look.lut).before(next(reader.clips(1)))
        return StillFrame(picture_of(clip, look, reader.info.sample_aspect), clip.pts[0] - reader.info.start)


def picture_of(clip: Clip, look: StylizeSettings, aspect: Fraction = Fraction(1)) -> Bitmap:
    """The first frame of a graded clip at the painting size, with square pixels.

    Args:
        aspect: width over height of a pixel of the film.
    """
    pixels = clip.array[0] if clip.opacity is None else over_black(clip.array[0], clip.opacity[0])
    size = squared(pixels.shape[1], pixels.shape[2], aspect)
    return resize_image(interleave(convert_depth(pixels, np.uint8)), painted_size(*size, look.paint))


def painted_size(height: int, width: int, paint: int | str) -> tuple[int, int]:
    """Height and width at which frames of this size are painted, for a value of `StylizeSettings.paint`."""
    short = {"auto": DEFAULT_INFERENCE_SIZE, "full": None}[paint] if isinstance(paint, str) else paint
    return size_for_inference(height, width, short)


def squared(height: int, width: int, aspect: Fraction) -> tuple[int, int]:
    """Height and width of a picture when its pixels, of that aspect, become square: never fewer of them."""
    one = Fraction(1)
    return round(height / min(aspect, one)), round(width * max(aspect, one))


def resize_image(picture: Any, size: tuple[int, ...]) -> Bitmap:
    """A picture at another height and width."""
    return np.ascontiguousarray(resize(picture, size), np.uint8)


def save_frame(
    source: Path, at: Fraction, output: Path | None, look: StylizeSettings
) -> tuple[Path, StillFrame]:
    """Write the frame at a time as PNG, with that time as text.

    Args:
        output: a .png, or a folder for a file named by `frame_file_name`, made if it isn't there; None for the
            current folder.

    Returns:
        The file, and what is in it.

    Raises:
        InputError: the source can't be read, or has no frame there.
        OutputError: the output can't be written, or is there and `look.overwrite` is off.
        ConfigError: it is no .png.
    """
    folder = Path() if output is None else output
    into = folder.is_dir() or not (folder.suffix or folder.exists())
    if not into:
        _check(folder, source, look.overwrite)
    seen = read_frame(source, at, look)
    output = folder
    if into:
        with atomic.output_errors(folder):
            folder.mkdir(parents=True, exist_ok=True)
        output = folder / frame_file_name(source, seen.time)
        _check(output, source, look.overwrite)
    write_frame(seen, source, output)
    return output, seen


def write_frame(seen: StillFrame, source: Path, output: Path) -> None:
    """Write a frame as PNG, with its time as text."""
    with atomic.atomic_write(output) as part:
        part.write_bytes(encode_png(seen, source))


def encode_png(seen: StillFrame, source: Path) -> bytes:
    """A frame as PNG, with its time as text."""
    text, file = PngInfo(), io.BytesIO()
    text.add_itxt(TIME_KEY, f"{float(seen.time):.6f}")
    text.add_itxt(SOURCE_KEY, source.name.encode(errors="replace").decode())
    Image.fromarray(seen.picture).save(file, "PNG", pnginfo=text)
    return file.getvalue()


def frame_file_name(source: Path, time: Fraction) -> str:
    """A file name that holds the time, for programs that drop the text: `clip-5.005s.png`."""
    stem = re.sub(r"%0?\d*d|[*?\[\]]", "", source.stem).strip(".-_ ") or "frame"
    return f"{stem}-{float(time):.3f}s.png"


def time_in_name(name: str) -> Fraction | None:
    """The time in a name made by `frame_file_name`, even if something was added to it."""
    found = _NAMED.findall(name)
    return Fraction(found[-1]) if found else None


def _check(output: Path, source: Path, overwrite: bool) -> None:
    if output.suffix.lower() != ".png":
        raise ConfigError(f"{output}: frames are exported as lossless PNG: end the name with .png")
    atomic.check_output(output, source, overwrite)
