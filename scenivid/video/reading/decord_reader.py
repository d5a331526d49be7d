"""Reading through decord, which runs in a subprocess.

`auto` uses decord only when a GPU runs the model, since the CPU path takes PyAV's planes without converting
them to RGB.

decord reads ahead without bound in two ways. While it waits for a frame, it queues packets up to the end of
the file, so it gets a large file in chunks. It then decodes all that it has queued, so its process is
suspended between reads. Its timestamps are inexact, so they come from the packets, against which its frame
count and times are checked.
"""

from __future__ import annotations

import contextlib
import logging
from bisect import bisect_left, bisect_right
from collections.abc import Generator

import av
import numpy as np

from scenivid.errors import DependencyError, InputError
from scenivid.imaging.jit.kernels import helper, kernel
from scenivid.notes import Note
from scenivid.pixels import Clip, Pixels
from scenivid.video.info import VideoInfo
from scenivid.video.reading.chunks import Chunk, read_chunks
from scenivid.video.reading.decord_process import DecordProcess
from scenivid.video.reading.diagnostics import ReadDiagnostics
from scenivid.video.reading.pyav_reader import PyavSource
from scenivid.video.reading.reader import VideoReader
from scenivid.video.reading.timestamps.timeline import Timeline, format_seconds

GROUP_BYTES = 64 * 2**20
"""Bytes of pixels that one read takes from decord: many more than it decodes while it is being suspended."""
MAX_GROWTH_BYTES = 512 * 2**20
"""decord is restarted if its memory grows by more than this after the first read, which happens if it decodes
faster than its frames can be copied."""
_BLOCK_SIDE = 32
"""Side of the blocks whose mean colours are compared with PyAV's. Within them, chroma interpolation
differs."""
_MAX_DIFFERENCE = 1.0
"""The mean difference allowed, in 8-bit levels; a wrong matrix gives 1.3 or more."""
_log = logging.getLogger(__name__)


def decord_reader(source: PyavSource, window: range, initial: ReadDiagnostics) -> VideoReader:
    """Read the frames `window` with decord, or with PyAV if decord can't be loaded.

    Raises:
        InputError: the frames can't be addressed by index, which decord needs.
    """
    info, timeline = source.info, source.timeline
    if info.alpha or info.bit_depth > 8:
        losses = "transparency" if info.alpha else f"{info.bit_depth - 8} of {info.bit_depth} bits"
        initial.note(f"{Note.DECODER_LOSS} {losses}; --decoder pyav keeps it")
    if timeline.from_decoding:
        raise InputError(f"{info.path}: its timestamps are only available by decoding; use --decoder pyav")

    def produce(batch: int, diagnostics: ReadDiagnostics) -> Generator[Clip, None, None]:
        try:
            yield from _read_clips(info, timeline, window, batch)
        except DependencyError as exc:  # before the first frame
            diagnostics.note(f"{exc}: {Note.DECODER_FALLBACK}")
            yield from source.clips(window, batch, diagnostics)

    return VideoReader(info, "decord (requested)", len(window), produce, initial, initial.strict)


def checked_decord_reader(
    source: PyavSource, window: range, initial: ReadDiagnostics, seeks: bool
) -> VideoReader:
    """Read with decord, and continue with PyAV and a note as soon as decord fails or disagrees with it."""
    info, timeline = source.info, source.timeline

    def decode(batch: int, diagnostics: ReadDiagnostics) -> Generator[Clip, None, None]:
        position = window.start
        clips = _read_clips(info, timeline, window, batch)
        try:
            with contextlib.closing(clips):
                for clip in clips:
                    if position == window.start:
                        with contextlib.closing(source.clips(window[:1], 1, diagnostics)) as exact:
                            _check_colours(clip, next(exact, None), info)
                        if diagnostics.stateful:
                            raise InputError(f"{info.path}: decord doesn't deinterlace")
                    yield clip
                    position += len(clip)
        except DependencyError as exc:
            diagnostics.note(f"{exc}: {Note.DECODER_FALLBACK}")
        except InputError as exc:
            _log.debug("%s", exc)
            diagnostics.note(f"decord can't read this video correctly: {Note.DECODER_FALLBACK}")
        if position < window.stop:
            yield from source.clips(range(position, window.stop), batch, diagnostics)

    def produce(batch: int, diagnostics: ReadDiagnostics) -> Generator[Clip, None, None]:
        with contextlib.closing(decode(batch, diagnostics)) as clips:
            yield from reader.show_to_watcher(clips, iter)

    reader = VideoReader(info, "decord (auto)", len(window), produce, initial, initial.strict, seeks=seeks)
    return reader


def _check_colours(clip: Clip, exact: Clip | None, info: VideoInfo) -> None:
    """Raise InputError unless the first frames of both clips have the same colours."""
    side = min(_BLOCK_SIDE, info.width, info.height)
    means = [_block_means(each.array[0], side) for each in (clip, exact) if each is not None]
    if len(means) < 2 or np.abs(means[0] - means[1]).mean() > _MAX_DIFFERENCE:
        raise InputError(f"{info.path}: decord decodes different colours")


def _block_means(image: Pixels, side: int) -> Pixels:
    """The means of `side` × `side` blocks, [3, h, w]."""
    _, rows, columns = (length // side for length in image.shape)
    blocks = image[:, : rows * side, : columns * side].reshape(3, rows, side, columns, side)
    means: Pixels = blocks.mean((2, 4))
    return means


def _read_clips(
    info: VideoInfo, timeline: Timeline, window: range, batch: int
) -> Generator[Clip, None, None]:
    if timeline.open_gops and (window.start or len(timeline) * _frame_bytes(info) > MAX_GROWTH_BYTES):
        # decord can't start midway: it counts frames from a keyframe on, and would count the lost ones too
        raise InputError(f"{info.path}: it has open GOPs; use --decoder pyav")
    bias = np.array(_rounding_bias(info), np.uint8)
    with contextlib.closing(_read_frames(info, timeline, window)) as frames:
        for begin in window[::batch]:
            pixels = np.empty((min(batch, window.stop - begin), 3, info.height, info.width), np.uint8)
            for image in pixels:
                _copy_to_planes(next(frames).reshape(-1), bias, image.reshape(3, -1))
            yield _make_clip(pixels, begin, info, timeline)


def _read_frames(info: VideoInfo, timeline: Timeline, window: range) -> Generator[Pixels, None, None]:
    """Yield the frames `window` as uint8, [H, W, 3]. Each is valid until the next is requested."""
    try:
        while window:
            with contextlib.closing(DecordProcess(max(GROUP_BYTES, _frame_bytes(info)))) as decord:
                limit = None
                with contextlib.closing(_read_groups(decord, info, timeline, window)) as groups:
                    for pixels in groups:
                        limit = limit or decord.resident_bytes() + MAX_GROWTH_BYTES
                        yield from pixels
                        window = window[len(pixels) :]
                        if decord.resident_bytes() > limit and not timeline.open_gops:
                            break
    except (OSError, av.FFmpegError, ValueError) as exc:
        raise InputError(f"{info.path}: it can't be passed to decord ({exc}); use --decoder pyav") from exc


def _read_groups(
    decord: DecordProcess, info: VideoInfo, timeline: Timeline, window: range
) -> Generator[Pixels, None, None]:
    """Yield the frames `window` in groups of up to `GROUP_BYTES`, [T, H, W, 3]."""
    length = max(1, GROUP_BYTES // _frame_bytes(info))
    wanted = timeline.pts[window.start : window.stop]
    with contextlib.closing(read_chunks(info, timeline, window)) as chunks:
        for chunk in chunks:
            first, stop = bisect_left(chunk.pts, wanted[0]), bisect_right(chunk.pts, wanted[-1])
            if chunk.pts[first:stop] != wanted[: stop - first]:
                break
            _open(decord, chunk, info)
            for begin in range(first, stop, length):
                at = format_seconds((chunk.pts[begin] - timeline.pts[0]) * timeline.time_base)
                yield _read(decord, range(begin, min(begin + length, stop)), info, at)
            if not (wanted := wanted[stop - first :]):
                return
    raise InputError(f"{info.path}: its timestamps are too irregular for decord; use --decoder pyav")


def _open(decord: DecordProcess, chunk: Chunk, info: VideoInfo) -> None:
    try:
        times = np.array(decord.open(chunk.video))
    except InputError as exc:
        raise InputError(f"{info.path}: {exc} its contents; use --decoder pyav") from exc
    if len(times) != len(chunk.pts):
        raise InputError(
            f"{info.path}: decord counts {len(times)} frames, the container {len(chunk.pts)};"
            " use --decoder pyav"
        )
    # decord counts from the first frame, in float32.
    expected = np.subtract(chunk.pts, chunk.pts[0]) * float(info.time_base)
    if np.abs(expected - (times - times[0])).max() > 1e-3 + 1e-6 * expected[-1]:
        raise InputError(f"{info.path}: decord's timestamps differ from the container's; use --decoder pyav")


def _read(decord: DecordProcess, group: range, info: VideoInfo, at: str) -> Pixels:
    """Read the frames `group` of the open chunk, which begin `at` seconds into the video."""
    try:
        pixels = decord.read(group)
    except InputError as exc:
        raise InputError(
            f"{info.path}: {exc} the {len(group)} frames from {at} s on; use --decoder pyav"
        ) from exc
    if pixels.shape != (len(group), info.height, info.width, 3):
        raise InputError(
            f"{info.path}: decord gives {tuple(pixels.shape[1:])} rows, columns and channels, expected"
            f" {(info.height, info.width, 3)}; use --decoder pyav"
        )
    return pixels


def _frame_bytes(info: VideoInfo) -> int:
    return 3 * info.width * info.height


def _rounding_bias(info: VideoInfo) -> tuple[int, int, int]:
    """Return the levels of R, G and B that swscale's fast conversion from subsampled YUV loses.

    It floors every term of the matrix: by -0.96, -1.50, -0.97 of 255 on average from limited range, and by
    -0.48, -0.93, -0.51 from full range.
    """
    if info.chroma not in {"420", "422"} or (info.height if info.rotation in (0, 180) else info.width) % 2:
        return 0, 0, 0  # the fast conversion isn't used
    return (0, 1, 0) if info.color.full_range else (1, 1, 1)


@kernel
def _copy_to_planes(interleaved: Pixels, bias: Pixels, planes: Pixels) -> None:
    """Copy [3·N] to [3, N], and correct the rounding. OpenCV would copy a strided plane at every use."""
    red, green, blue = bias[0], bias[1], bias[2]
    for index in range(planes.shape[1]):
        planes[0, index] = _correct_rounding(interleaved[3 * index], red)
        planes[1, index] = _correct_rounding(interleaved[3 * index + 1], green)
        planes[2, index] = _correct_rounding(interleaved[3 * index + 2], blue)


@helper
def _correct_rounding(value: np.uint8, bias: np.uint8) -> np.uint8:
    """Black and white stay."""
    return np.uint8(value + bias) if 0 < value < 255 else value


def _make_clip(pixels: Pixels, begin: int, info: VideoInfo, timeline: Timeline) -> Clip:
    frames = slice(begin, begin + len(pixels))
    pts = tuple(time * info.time_base for time in timeline.pts[frames])
    durations = tuple(length * info.time_base if length else None for length in timeline.durations[frames])
    return Clip(pixels, pts, durations)
