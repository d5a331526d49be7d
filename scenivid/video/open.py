"""Opening any source of frames with the appropriate reader."""

from __future__ import annotations

from bisect import bisect_right
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import partial
from math import floor
from pathlib import Path

import numpy as np
from av.video.frame import VideoFrame

from scenivid.errors import ConfigError, InputError
from scenivid.machine.arguments import check_flags
from scenivid.machine.times import FrameStarts
from scenivid.video.container import check_size, is_pipe, open_container, video_stream
from scenivid.video.describe import describe, first_frame
from scenivid.video.formats import ANIMATED_CODECS, STILL_SUFFIXES
from scenivid.video.headers.animation import read_play_count
from scenivid.video.headers.heif import is_grid
from scenivid.video.info import VideoInfo
from scenivid.video.patterns import is_pattern
from scenivid.video.reading.damage import FileState, report_changes, report_damage
from scenivid.video.reading.diagnostics import ReadDiagnostics
from scenivid.video.reading.images import stills
from scenivid.video.reading.images.grid_reader import describe_grid, grid_reader
from scenivid.video.reading.images.profiles import read_profile
from scenivid.video.reading.images.webp_reader import describe_webp, is_animated_webp, webp_reader
from scenivid.video.reading.pipe_reader import pipe_reader
from scenivid.video.reading.pyav_reader import PyavSource, reader_from_frames
from scenivid.video.reading.reader import VideoReader
from scenivid.video.reading.settings import ReadSettings
from scenivid.video.reading.timestamps.read import read_timeline
from scenivid.video.reading.timestamps.timeline import Timeline

DECODERS = ("auto", "decord", "pyav")
"""The values of `--decoder`."""


def probe(path: Path | str, how: ReadSettings | None = None) -> VideoInfo:
    """Describe a video file, an image sequence or a still image.

    Raises:
        InputError: it can't be read.
    """
    path, how = Path(path), how or ReadSettings()
    if is_pipe(path):
        raise InputError(f"{path}: a pipe can't be inspected without consuming it")
    if is_animated_webp(path):
        return describe_webp(path, how)[0]
    if is_image_source(path):
        return stills.describe_frames(path, how)
    if is_grid(path):
        return describe_grid(path, how)
    return _probe(path, how)[0]


@dataclass(frozen=True)
class VideoScan:
    """The description and the frame timestamps of a video file, from one pass over its packets."""

    info: VideoInfo
    timeline: Timeline
    state: FileState | None = None
    """State of the file before it was read."""


def scan_video(path: Path, settings: ReadSettings | None = None) -> VideoScan | None:
    """Scan a video file once, so that `open_scanned` can open it cheaply; None for images and pipes.

    Raises:
        InputError: it can't be read.
    """
    if is_image_source(path) or is_pipe(path) or is_animated_webp(path) or is_grid(path):
        return None
    return _scan(path, settings or ReadSettings())


def open_video(
    path: Path | str,
    decoder: str = "auto",
    start: Fraction | None = None,
    duration: Fraction | None = None,
    how: ReadSettings | None = None,
    at: Fraction | None = None,
    *,
    batches: bool = False,
) -> VideoReader:
    """Open a video file, an image sequence or a still image for reading.

    Args:
        path: the source.
        decoder: 'auto', 'decord' or 'pyav'.
        start: skip the frames that begin more than a millisecond before this many seconds after the first.
        duration: end this many seconds after `start`.
        how: limits, and what to do about damage and interlacing; None for the defaults.
        at: a frame's presentation time. Earlier frames are skipped if the source supports exact seeking.
        batches: the frames go to a GPU in RGB batches; 'auto' then uses decord if it agrees with PyAV.

    Raises:
        InputError: it can't be read, ends too early, or has no frame in the requested range.
        ConfigError: no such decoder, a negative start, an empty duration.
    """
    check_flags(batches=batches)
    path, how = Path(path), how or ReadSettings()
    if decoder not in DECODERS:
        raise ConfigError(f"decoder must be one of {', '.join(DECODERS)}, got {decoder!r}")
    if start is not None and start < 0:
        raise ConfigError(f"start must not be negative, got {float(start)} s")
    if duration is not None and duration <= 0:
        raise ConfigError(f"duration must be positive, got {float(duration)} s")
    if is_image_source(path):
        info = stills.describe_frames(path, how)
        frames = _image_window(info, start, duration)
        if at is not None:
            frames = range(max(frames.start, min(frames.stop - 1, floor(at * info.rate_hz))), frames.stop)
        return stills.images_reader(info, frames, how)
    if is_pipe(path):
        if decoder == "decord":
            raise InputError(f"{path}: a pipe can be read only by --decoder pyav")
        return pipe_reader(path, start, duration, how)
    if how.rate_hz is not None:
        raise ConfigError(f"{path} has its own timestamps: --fps applies only to image sequences")
    if is_animated_webp(path):
        return webp_reader(path, start, duration, how)
    if is_grid(path):
        reader = grid_reader(path, how)
        if start:
            raise _empty_range_error(reader.info, start)
        return reader
    scan = _scan(path, how)
    if decoder == "auto" and batches and _decord_supports(scan.info, scan.timeline):
        decoder = "checked decord"
    return open_scanned(scan, start, at, how, duration, decoder)


def open_scanned(
    scan: VideoScan,
    start: Fraction | None = None,
    at: Fraction | None = None,
    settings: ReadSettings | None = None,
    duration: Fraction | None = None,
    decoder: str = "auto",
) -> VideoReader:
    """Like `open_video`, but reuse the result of `scan_video` instead of scanning the file again.

    Raises:
        InputError: it can't be read, or has ended at `start`.
    """
    settings = settings or ReadSettings()
    info, timeline, path = scan.info, scan.timeline, scan.info.path
    window = timeline.starts.window(start, duration)
    diagnostics = ReadDiagnostics(path, settings.strict)
    frames_read = len(timeline) if window.stop == len(timeline) else None

    def check_changes(current: ReadDiagnostics) -> None:
        report_changes(path, scan.state, frames_read, lambda: len(_scan(path, settings).timeline), current)

    for remark in info.color.remarks:
        diagnostics.note(remark)
    report_damage(info, timeline, window, start, duration, settings, diagnostics)
    if not window:
        raise _empty_range_error(info, start)
    seeks = timeline.seeks
    if at is not None and seeks and decoder != "decord":
        first = bisect_right(timeline.pts, floor(at / timeline.time_base)) - 1
        window = range(min(max(window.start, first), window.stop - 1), window.stop)

    profile = read_profile(path) if info.codec in ANIMATED_CODECS or len(timeline) == 1 else b""
    if profile and settings.keep_profiles and len(timeline) == 1:
        info, profile = replace(info, profiles=True), b""

    source = PyavSource(info, timeline, settings, start)
    if decoder in ("decord", "checked decord"):
        # It imports psutil, which other runs don't need.
        from scenivid.video.reading.decord_reader import checked_decord_reader, decord_reader

        if decoder == "decord":
            reader = decord_reader(source, window, diagnostics)
        else:
            reader = checked_decord_reader(source, window, diagnostics, seeks)
    else:
        name = "pyav (asked for)" if decoder == "pyav" else "pyav (auto)"
        frames = partial(source.frames, window)
        reader = reader_from_frames(frames, info, name, len(window), diagnostics, seeks)
    reader.ended, reader.profile = check_changes, profile
    reader.timeline = timeline
    reader.seconds = np.subtract(timeline.pts, timeline.pts[0]) * float(timeline.time_base)
    return reader


def is_image_source(path: Path) -> bool:
    """Whether this is a still image or an image sequence."""
    if path.is_dir() or is_pattern(path):
        return True
    still = path.suffix.lower() in STILL_SUFFIXES and path.is_file()
    return still and not stills.is_animated(path)


def _scan(path: Path, settings: ReadSettings) -> VideoScan:
    state = FileState.of(path)
    info, frame = _probe(path, settings)
    timeline = read_timeline(path, info.stream_index, frame, info.rate_hz)
    return VideoScan(_with_timing(info, timeline), timeline, state)


def _probe(path: Path, settings: ReadSettings) -> tuple[VideoInfo, VideoFrame]:
    with open_container(path, max_pixels=settings.max_pixels, skip_decode=True) as container:
        stream = video_stream(container, path)
        check_size(stream, path, settings.max_pixels)
        frame = first_frame(container, stream, path)
        info = describe(container, stream, frame, path, settings.tone_map)
        return (replace(info, plays=read_play_count(path)) if info.codec in ANIMATED_CODECS else info), frame


def _with_timing(info: VideoInfo, timeline: Timeline) -> VideoInfo:
    """Correct `info` with the timing of the packets, since container headers may be vague or wrong."""
    span_s = timeline.seconds(len(timeline) - 1)
    rate = (len(timeline) - 1) / span_s if span_s else info.rate_hz
    if abs(rate / info.rate_hz - 1) < Fraction(1, 50):  # prefer the container's nominal rate
        rate = info.rate_hz
    rate = rate.limit_denominator(1001)
    return replace(
        info,
        frames=len(timeline),
        start=timeline.pts[0] * timeline.time_base,
        rate_hz=rate,
        duration=span_s + (timeline.durations[-1] * timeline.time_base or 1 / rate),
    )


def _image_window(info: VideoInfo, start: Fraction | None, duration: Fraction | None) -> range:
    if not (frames := FrameStarts.at_rate(len(info.names), info.rate_hz).window(start, duration)):
        raise _empty_range_error(info, start)
    return frames


def _decord_supports(info: VideoInfo, timeline: Timeline) -> bool:
    """Whether decord can read this video without loss."""
    return not (
        info.bit_depth > 8 or info.alpha or info.color.hdr or timeline.from_decoding or timeline.open_gops
    )


def _empty_range_error(info: VideoInfo, start: Fraction | None) -> InputError:
    length = f"{float(info.duration):.3f} s" if info.duration is not None else "unknown"
    return InputError(
        f"{info.path}: there is no frame in the requested range (start {float(start or 0):.3f} s, length of "
        f"the video {length})"
    )
