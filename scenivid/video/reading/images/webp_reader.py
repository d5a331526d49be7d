"""Reading animated WebP with Pillow, because FFmpeg doesn't decode it."""

from __future__ import annotations

import itertools
from collections.abc import Generator, Iterator
from fractions import Fraction
from pathlib import Path

import numpy as np
import numpy.typing as npt
from PIL import Image

from scenivid.errors import InputError
from scenivid.machine.times import FrameStarts
from scenivid.pixels import Clip
from scenivid.video.container import too_large_error
from scenivid.video.headers import webp
from scenivid.video.headers.animation import BROWSER_DELAY_MS, FAST_DELAY_MS, read_header, read_play_count
from scenivid.video.info import VideoInfo
from scenivid.video.reading.clips import batched
from scenivid.video.reading.diagnostics import ReadDiagnostics
from scenivid.video.reading.images.profiles import read_profile
from scenivid.video.reading.images.stills import image_info
from scenivid.video.reading.reader import VideoReader
from scenivid.video.reading.settings import ReadSettings
from scenivid.video.rgb import over_black

_MILLISECOND = Fraction(1, 1000)


def is_animated_webp(path: Path) -> bool:
    """Whether `path` is a WebP of more than one frame, by its header."""
    head = read_header(path, 21)
    return head[:4] == b"RIFF" and head[8:16] == b"WEBPVP8X" and bool(head[20] & 2)


def describe_webp(path: Path, settings: ReadSettings) -> tuple[VideoInfo, tuple[int, ...]]:
    """Describe the file, and return the duration of each frame in milliseconds.

    Raises:
        InputError: it is damaged or too large.
    """
    data = path.read_bytes()
    width, height = (1 + int.from_bytes(data[at : at + 3], "little") for at in (24, 27))
    if width * height > settings.max_pixels:
        raise too_large_error(path, width, height, settings.max_pixels)
    durations_ms = _frame_durations_ms(data)
    if not durations_ms:
        raise InputError(f"{path}: not a readable image (damaged or empty)")
    total = sum(durations_ms) * _MILLISECOND
    info = image_info(
        path=path,
        width=width,
        height=height,
        sample_aspect=Fraction(1),
        rate_hz=(len(durations_ms) / total).limit_denominator(1001),
        frames=len(durations_ms),
        duration=total,
        time_base=_MILLISECOND,
        bit_depth=8,
        codec="webp",
        container="webp",
        alpha=bool(data[20] & 16),
        plays=read_play_count(path),
    )
    return info, durations_ms


def webp_reader(
    path: Path, start: Fraction | None, duration: Fraction | None, settings: ReadSettings
) -> VideoReader:
    """Read the frames of `path` that begin in [start, start + duration).

    Raises:
        InputError: damaged, too large, or no frame begins there.
    """
    info, durations_ms = describe_webp(path, settings)
    times = [time * _MILLISECOND for time in itertools.accumulate(durations_ms[:-1], initial=0)]
    indices = FrameStarts(len(times), times.__getitem__).window(start, duration)
    if not indices:
        raise InputError(
            f"{path}: there is no frame in the requested range (start {float(start or 0):.3f} s)"
        )

    def read_frames(diagnostics: ReadDiagnostics) -> Iterator[npt.NDArray[np.uint8]]:
        index = indices[0]
        try:
            with Image.open(path) as image:
                for index in indices:
                    image.seek(index)
                    yield np.asarray(image.convert("RGBA"))
        except (EOFError, OSError, ValueError, SyntaxError) as exc:
            text = f"frame {index + 1} of {len(durations_ms)} can't be decoded"
            if settings.on_error == "stop":
                raise InputError(f"{path}: damaged: {text}; pass over it with --on-error skip") from exc
            diagnostics.damage(text, indices[-1] + 1 - index)

    def produce(batch: int, diagnostics: ReadDiagnostics) -> Generator[Clip, None, None]:
        for first, group in zip(indices[::batch], batched(read_frames(diagnostics), batch), strict=False):
            planes = np.stack(list(group)).transpose(0, 3, 1, 2)
            rgb, opacity = planes[:, :3], planes[:, 3:]
            rgb = np.where(opacity == 0, np.uint8(0), rgb) if info.alpha else over_black(rgb, opacity)
            frames = slice(first, first + len(planes))
            yield Clip(
                np.ascontiguousarray(rgb),
                tuple(times[frames]),
                tuple(length * _MILLISECOND for length in durations_ms[frames]),
                np.ascontiguousarray(opacity) if info.alpha else None,
            )

    reader = VideoReader(info, "pillow", len(indices), produce, strict=settings.strict)
    reader.profile = read_profile(path)
    reader.seconds = np.array(times, np.float64)
    return reader


def _frame_durations_ms(data: bytes) -> tuple[int, ...]:
    """Return how many milliseconds browsers show each frame of the animated WebP file `data`."""
    stored = (int.from_bytes(body[12:15], "little") for name, body in webp.chunks(data) if name == b"ANMF")
    return tuple(BROWSER_DELAY_MS if length <= FAST_DELAY_MS else length for length in stored)
