"""Reads single frames as a style receives them, and exports them as PNG files to be painted over."""

from __future__ import annotations

import io
import re
from collections.abc import Generator
from contextlib import closing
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
from scenivid.machine.times import Time
from scenivid.pixels import Bitmap, convert_depth, interleave
from scenivid.stages.finish.planes import size_for_inference
from scenivid.styles.card import DEFAULT_INFERENCE_SIZE
from scenivid.video.colour_conversion import ColourConversion
from scenivid.video.frame_clock import FrameClock
from scenivid.video.info import VideoInfo
from scenivid.video.open import open_video
from scenivid.video.rgb import over_black

TIME_KEY = "scenivid time"
"""Key of the PNG text chunk that holds the seconds after the video's first frame."""
SOURCE_KEY = "scenivid source"
"""Key of the PNG text chunk that holds the video's name."""


@dataclass(frozen=True, eq=False)
class StillFrame:
    """One frame of a video, with the input LUT applied."""

    image: Bitmap
    """RGB with square pixels, at the `keyframe_size`."""
    time: Fraction
    """Seconds after the video's first frame."""


def read_frames(
    source: Path, start: Fraction, duration: Fraction | None, settings: StylizeSettings
) -> Generator[StillFrame, None, None]:
    """Yield the frames from `start` seconds after the first on, for `duration` seconds."""
    with open_video(source, settings.decoder, start or None, duration, settings.reading) as reader:
        conversion, info = ColourConversion(reader.info, lut=settings.lut), reader.info
        for clip in map(conversion.before, reader.clips(1)):
            pixels = clip.array[0] if clip.opacity is None else over_black(clip.array[0], clip.opacity[0])
            size = keyframe_size(
                *display_size(pixels.shape[1], pixels.shape[2], info.sample_aspect), settings.inference_size
            )
            yield StillFrame(
                resize_image(interleave(convert_depth(pixels, np.uint8)), size), clip.pts[0] - info.start
            )


def read_frame(source: Path, time: Fraction, settings: StylizeSettings) -> StillFrame:
    """Read the frame at `time` seconds after the video's first frame.

    Raises:
        InputError: the source can't be read, or has no such frame.
    """
    with closing(read_frames(source, time, None, settings)) as frames:
        return next(frames)


def keyframe_size(height: int, width: int, inference_size: int | str) -> tuple[int, int]:
    """Return the height and width at which a video's keyframes are exported, for an `--inference-size`."""
    named = {"auto": DEFAULT_INFERENCE_SIZE, "full": None}
    return size_for_inference(
        height, width, named[inference_size] if isinstance(inference_size, str) else inference_size
    )


def display_size(height: int, width: int, sample_aspect: Fraction) -> tuple[int, int]:
    """Return the height and width of an image once it is stretched, never shrunk, to square pixels."""
    return round(height / min(sample_aspect, Fraction(1))), round(width * max(sample_aspect, Fraction(1)))


def display_aspect(info: VideoInfo) -> float:
    """Return the width of a video's frames divided by their height, as they are displayed."""
    return float(info.width * info.sample_aspect / info.height)


def resize_image(image: Any, size: tuple[int, ...]) -> Bitmap:
    """Resize an 8-bit image to a height and width; the result is contiguous."""
    return np.ascontiguousarray(resize(image, size), np.uint8)


def save_frame(
    source: Path, time: Time, output: Path | None, settings: StylizeSettings
) -> tuple[Path, StillFrame]:
    """Export the frame at a time as a PNG file, and return the file's path and the frame.

    Args:
        output: a .png file, or a folder for a file named by `frame_file_name`, which is created if necessary.
            None is the current folder.

    Raises:
        InputError: the source can't be read, or has no such frame.
        OutputError: the output can't be written, or it exists and `settings.overwrite` is off.
        ConfigError: the output is a file of another format.
    """
    output = output or Path()
    is_folder = check_destination(output, source, settings.overwrite)
    frame = read_frame(source, FrameClock(source, settings.reading).seconds(time), settings)
    if is_folder:
        output = name_in_folder(output, frame_file_name(source, frame.time))
        atomic.check_output(output, source, settings.overwrite)
    atomic.write_file(output, encode_png(frame, source))
    return output, frame


def check_destination(output: Path, source: Path, overwrite: bool) -> bool:
    """Return whether `output` names a folder. Otherwise, it must be a PNG file that may be written."""
    if output.is_dir() or not (output.suffix or output.exists()):
        return True
    if output.suffix.lower() != ".png":
        raise ConfigError(f"{output}: frames are exported as lossless PNG: end the name with .png")
    atomic.check_output(output, source, overwrite)
    return False


def name_in_folder(folder: Path, name: str) -> Path:
    """Return the path of a file in a folder, which is created if necessary."""
    with atomic.output_errors(folder):
        folder.mkdir(parents=True, exist_ok=True)
    return folder / name


def encode_png(frame: StillFrame, source: Path) -> bytes:
    """Encode a frame as PNG, with its time and the video's name in text chunks."""
    text, file = PngInfo(), io.BytesIO()
    text.add_itxt(TIME_KEY, f"{float(frame.time):.6f}")
    text.add_itxt(SOURCE_KEY, source.name.encode(errors="replace").decode())
    Image.fromarray(frame.image).save(file, "PNG", pnginfo=text)
    return file.getvalue()


def frame_file_name(source: Path, time: Fraction) -> str:
    """Return a name such as `clip-5.005s.png`, which keeps the time when an editor drops the text chunks."""
    return f"{plain_stem(source)}-{float(time):.3f}s.png"


def plain_stem(source: Path) -> str:
    """Return a video's name without its suffix, and without the pattern of an image sequence."""
    return re.sub(r"%0?\d*d|[*?\[\]]", "", source.stem).strip(".-_ ") or "frame"


def time_in_name(name: str) -> Fraction | None:
    """Parse the time in a `frame_file_name`, even if a prefix or a suffix was added; None if it has none."""
    times = re.findall(r"(\d+\.\d{3})s", name)
    return Fraction(times[-1]) if times else None


def format_time(seconds: Fraction | float) -> str:
    """Format a time as `--at` accepts it: 1:05.250."""
    minutes, rest = divmod(float(seconds), 60)
    return f"{int(minutes)}:{rest:06.3f}"
