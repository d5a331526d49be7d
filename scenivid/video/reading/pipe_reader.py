"""Reading from pipes, which can be read only once and only from the start."""

from __future__ import annotations

import itertools
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import replace
from fractions import Fraction
from pathlib import Path

from av.video.frame import VideoFrame

from scenivid.errors import ConfigError, InputError
from scenivid.machine.times import FrameStarts
from scenivid.video.container import check_size, open_container, open_pipe, video_stream
from scenivid.video.describe import describe
from scenivid.video.info import VideoInfo
from scenivid.video.reading.decoding import decode, decoder_threads, deinterlace_frames
from scenivid.video.reading.diagnostics import ReadDiagnostics
from scenivid.video.reading.images.stills import RATE_HZ
from scenivid.video.reading.pyav_reader import reader_from_frames, report_concealed
from scenivid.video.reading.reader import VideoReader
from scenivid.video.reading.settings import ReadSettings


def pipe_reader(
    path: Path, start: Fraction | None, duration: Fraction | None, settings: ReadSettings
) -> VideoReader:
    """Read a pipe, where `-` is the standard input. Its length is unknown until it ends.

    A stream of images (PNG, JPEG, PPM, …) gets the frame rate in `settings`, or 24 fps.

    Args:
        start: skip the frames that begin earlier than this many seconds after the first.
        duration: end this many seconds after `start`, and read no further.

    Raises:
        InputError: it delivers no video.
        ConfigError: a frame rate is given for a video with timestamps.
    """
    with ExitStack() as cleanup:
        rate = settings.rate_hz or RATE_HZ
        container = cleanup.enter_context(
            open_container(path, cleanup.enter_context(open_pipe(path)), image_rate_hz=rate)
        )
        # FFmpeg's names for streams of concatenated images, which have no timestamps.
        is_images = container.format.name.endswith("_pipe") or container.format.name == "mjpeg"
        if settings.rate_hz is not None and not is_images:
            raise ConfigError(f"{path} has its own timestamps: --fps applies only to images")
        stream = video_stream(container, path)
        check_size(stream, path, settings.max_pixels)
        # Frame threading would add latency to a live stream of images.
        stream.codec_context.thread_type = "SLICE" if is_images else "AUTO"
        stream.codec_context.thread_count = decoder_threads()
        failures: list[int] = []
        frames = decode(container, stream, path, failed=lambda: failures.append(1))
        head = next(frames, None)
        if head is None:
            raise InputError(f"{path}: no frame was received from this pipe")
        info = replace(describe(container, stream, head, path, settings.tone_map), frames=None, duration=None)
        first = [head]
        if is_images:
            first += itertools.islice(frames, 1)
            single = 1 if len(first) == 1 else None
            info = replace(info, frames=single, rate_hz=rate, time_base=1 / rate, start=Fraction(0))
        opened = cleanup.pop_all()
    assign_timestamps = _number_frames if is_images else _repair_timestamps
    unread = [_trim(assign_timestamps(itertools.chain(first, frames), info), info, start, duration)]

    def read_frames(diagnostics: ReadDiagnostics) -> Iterator[VideoFrame]:
        if not unread:
            raise InputError(f"{path}: a pipe can be read only once")
        with opened:
            count = 0
            for frame in deinterlace_frames(
                report_concealed(unread.pop(), info, diagnostics), diagnostics, settings.deinterlace == "auto"
            ):
                count += 1
                yield frame
            if failures:
                text = f"{len(failures)} packets can't be decoded"
                if settings.on_error == "stop":
                    raise InputError(f"{path}: damaged: {text}; pass over them with --on-error skip")
                diagnostics.damage(text, len(failures))
            if not count:
                raise InputError(
                    f"{path}: there is no frame in the requested range (start {float(start or 0):.3f} s)"
                )

    return reader_from_frames(
        read_frames, info, "pyav (a pipe)", None, ReadDiagnostics(path, settings.strict)
    )


def _number_frames(frames: Iterator[VideoFrame], info: VideoInfo) -> Iterator[VideoFrame]:
    """Set each frame's pts to its index."""
    for number, frame in enumerate(frames):
        frame.pts, frame.duration = number, 1
        yield frame


def _repair_timestamps(frames: Iterator[VideoFrame], info: VideoInfo) -> Iterator[VideoFrame]:
    """Make pts strictly increasing, filling them in from the frame rate where they are missing."""
    step = max(1, round(1 / (info.rate_hz * info.time_base)))
    last: int | None = None
    for frame in frames:
        if frame.pts is None or (last is not None and frame.pts <= last):
            frame.pts = 0 if last is None else last + step
        last = frame.pts
        yield frame


def _trim(
    frames: Iterator[VideoFrame], info: VideoInfo, start: Fraction | None, duration: Fraction | None
) -> Iterator[VideoFrame]:
    """The frames of the range. Each is judged along with the first one and the expected next one."""
    first: list[Fraction] = []
    for frame in frames:
        assert frame.pts is not None
        time = frame.pts * info.time_base - info.start
        known = [*first, time, time + 1 / info.rate_hz]
        window = FrameStarts(len(known), known.__getitem__).window(start, duration)
        if window.stop <= len(first):
            return
        if window.start <= len(first):
            first = known[:1]
            yield frame
