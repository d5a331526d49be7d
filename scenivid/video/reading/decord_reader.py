"""Reading through decord, which runs in a subprocess.

On two cores, decord takes a quarter to a third less time per frame than PyAV's exact conversion, but loses
that gain to colour correction, inter-process copies and start-up. So `auto` uses it only when a GPU runs the
model and the cores are free.

decord prefetches without bound while its consumer is slow. A video larger than `GROUP_BYTES` is therefore
read in groups that start at keyframes, and decord is stopped between them. Its timestamps are inexact, so
they come from the packets, against which its frame count and times are checked.
"""

from __future__ import annotations

import contextlib
import json
import subprocess
import sys
import threading
from collections.abc import Generator
from pathlib import Path
from typing import Any

import numpy as np

from scenivid.errors import DependencyError, InputError
from scenivid.machine.atomic import ffmpeg_url
from scenivid.notes import Note
from scenivid.pixels import Clip, Pixels
from scenivid.video.info import VideoInfo
from scenivid.video.reading import decord_child
from scenivid.video.reading.diagnostics import ReadDiagnostics
from scenivid.video.reading.pyav_reader import PyavSource
from scenivid.video.reading.reader import VideoReader
from scenivid.video.reading.timestamps.timeline import Timeline, format_seconds

GROUP_BYTES = 256 * 2**20
"""Bytes of decoded pixels that decord may hold at once."""

TIMEOUT_S = 120.0
"""Seconds after which decord counts as hung."""


_BLOCK_SIDE = 32
"""Side of the blocks whose mean colours are compared with PyAV's. Within them, chroma interpolation
differs."""
_MAX_DIFFERENCE = 1.0
"""The mean difference allowed, in 8-bit levels; a wrong matrix gives 1.3 or more."""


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
            with _Decord() as decord:
                yield from _read_clips(decord, info, timeline, window, batch)
        except DependencyError as exc:  # before the first frame
            diagnostics.note(f"{exc}: {Note.DECODER_FALLBACK}")
            yield from source.clips(window, batch, diagnostics)

    return VideoReader(info, "decord (requested)", len(window), produce, initial, initial.strict)


def decord_supports(info: VideoInfo, timeline: Timeline) -> bool:
    """Whether decord can read this video without loss."""
    return not (
        info.bit_depth > 8 or info.alpha or info.color.hdr or timeline.from_decoding or timeline.open_gops
    )


def checked_decord_reader(
    source: PyavSource, window: range, initial: ReadDiagnostics, seeks: bool
) -> VideoReader:
    """Read with decord, and continue with PyAV as soon as decord fails or disagrees with it."""
    info, timeline = source.info, source.timeline

    def produce(batch: int, diagnostics: ReadDiagnostics) -> Generator[Clip, None, None]:
        position = window.start
        with contextlib.suppress(DependencyError, InputError), _Decord() as decord:
            for clip in _read_clips(decord, info, timeline, window, batch):
                if position == window.start:
                    with contextlib.closing(source.clips(window[:1], 1, diagnostics)) as exact:
                        _check_colours(clip, next(exact, None), info)
                    if diagnostics.stateful:
                        raise InputError(f"{info.path}: decord doesn't deinterlace")
                yield clip
                position += len(clip)
        if position < window.stop:
            yield from source.clips(range(position, window.stop), batch, diagnostics)

    return VideoReader(info, "decord (auto)", len(window), produce, initial, initial.strict, seeks=seeks)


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
    decord: _Decord, info: VideoInfo, timeline: Timeline, window: range, batch: int
) -> Generator[Clip, None, None]:
    fits_in_memory = len(timeline) <= max_buffered_frames(info)
    if timeline.open_gops and (window.start or not fits_in_memory):
        # decord counts frames from a keyframe on, and would count the lost ones too
        raise InputError(f"{info.path}: it has open GOPs; use --decoder pyav")
    _open(decord, info, timeline)
    position = window.start
    buffered: list[Pixels] = []
    for group in split_at_keyframes(info, timeline, window):
        for begin in range(group.start, group.stop, batch):
            buffered.append(_read(decord, range(begin, min(begin + batch, group.stop)), info, timeline))
            if fits_in_memory:  # no need to stop decord: it can't hold more than the file
                yield _make_clip(buffered.pop(), begin, info, timeline)
        if not fits_in_memory:
            decord.ask({"rewind": True})
        while buffered and (group.stop == window.stop or position + batch <= group.stop):
            pixels = _pop_frames(buffered, min(batch, group.stop - position))
            yield _make_clip(pixels, position, info, timeline)
            position += len(pixels)


def max_buffered_frames(info: VideoInfo) -> int:
    """Return how many decoded RGB frames of this video fit into decord's memory limit, `GROUP_BYTES`."""
    return max(1, GROUP_BYTES // (3 * info.width * info.height))


def split_at_keyframes(info: VideoInfo, timeline: Timeline, window: range) -> list[range]:
    """Split a range of frames into ranges that fit decord's memory limit, at keyframes where possible."""
    limit = max_buffered_frames(info)
    keys = set(timeline.keys)
    cuts = [index for index in window if timeline.pts[index] in keys and index > window.start]
    groups: list[range] = []
    start = window.start
    for key, following in zip([window.start, *cuts], [*cuts, window.stop], strict=True):
        if following - start > limit and key > start:
            groups.append(range(start, key))
            start = key
        while following - start > limit:  # keyframes too far apart: decode some twice
            groups.append(range(start, start + limit))
            start += limit
    groups.append(range(start, window.stop))
    return [group for group in groups if group]


class _Decord:
    """A context manager for the decord subprocess."""

    def __enter__(self) -> _Decord:
        command = [sys.executable, str(Path(decord_child.__file__))]
        pipe, devnull = subprocess.PIPE, subprocess.DEVNULL
        self._process = subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=devnull)
        return self

    def __exit__(self, kind: type[BaseException] | None, *details: object) -> None:
        self._process.kill()
        for pipe in (self._process.stdin, self._process.stdout):
            assert pipe is not None
            with contextlib.suppress(BrokenPipeError):
                pipe.close()
        self._process.wait()

    def ask(self, command: dict[str, Any]) -> tuple[dict[str, Any], Pixels | None]:
        """Send a command; return the answer and any pixels, [T, H, W, 3] uint8.

        Raises:
            InputError: decord reports an error, crashes or times out.
            DependencyError: it can't be loaded.
        """
        process = self._process
        assert process.stdin is not None and process.stdout is not None
        watchdog = threading.Timer(TIMEOUT_S, self._process.kill)
        watchdog.start()
        try:
            with contextlib.suppress(BrokenPipeError):  # it has ended, but may have said why
                process.stdin.write(json.dumps(command).encode() + b"\n")
                process.stdin.flush()
            line = process.stdout.readline()
            if not line:
                raise InputError("decord crashed on")
            answer = json.loads(line)
            if "absent" in answer:
                raise DependencyError(f"decord can't be loaded ({answer['absent']})")
            if "error" in answer:
                raise InputError("decord can't decode")
            if "shape" not in answer:
                return answer, None
            pixels = np.empty(answer["shape"], np.uint8)
            if process.stdout.readinto(pixels.data.cast("B")) != pixels.nbytes:  # type: ignore[attr-defined]
                raise InputError("decord crashed on")
            return answer, pixels
        finally:
            watchdog.cancel()
            watchdog.join()


def _open(decord: _Decord, info: VideoInfo, timeline: Timeline) -> None:
    try:
        answer, _ = decord.ask({"open": ffmpeg_url(info.path), "restore": _rounding_mode(info)})
    except InputError as exc:
        raise InputError(f"{info.path}: {exc} its contents; use --decoder pyav") from exc
    times = np.array(answer["times"])
    if len(times) != len(timeline):
        raise InputError(
            f"{info.path}: decord counts {len(times)} frames, the container {len(timeline)};"
            " use --decoder pyav"
        )
    # decord counts from the first frame, in float32.
    expected = np.array([float(timeline.seconds(index)) for index in range(len(timeline))])
    if np.abs(expected - (times - times[0])).max() > 1e-3 + 1e-6 * expected[-1]:
        raise InputError(f"{info.path}: decord's timestamps differ from the container's; use --decoder pyav")


def _read(decord: _Decord, group: range, info: VideoInfo, timeline: Timeline) -> Pixels:
    """Read the frames `group`, [T, H, W, 3] uint8."""
    try:
        _, pixels = decord.ask({"read": [group.start, group.stop]})
    except InputError as exc:
        at = format_seconds(timeline.seconds(group.start))
        raise InputError(
            f"{info.path}: {exc} the {len(group)} frames from {at} s on; use --decoder pyav"
        ) from exc
    assert pixels is not None
    if pixels.shape != (len(group), info.height, info.width, 3):
        raise InputError(
            f"{info.path}: decord gives {tuple(pixels.shape[1:3])} rows and columns, expected"
            f" {(info.height, info.width)}; use --decoder pyav"
        )
    return pixels


def _rounding_mode(info: VideoInfo) -> int:
    """Return the channels that decord rounds down when converting to RGB: 0 none, 1 green, 2 all."""
    if info.chroma not in {"420", "422"} or (info.height if info.rotation in (0, 180) else info.width) % 2:
        return 0  # the fast conversion isn't used
    return 1 if info.color.full_range else 2


def _pop_frames(buffered: list[Pixels], count: int) -> Pixels:
    """Remove and return the first `count` frames of `buffered`."""
    taken: list[Pixels] = []
    while count:
        chunk = buffered.pop(0)
        taken.append(chunk[:count])
        if len(chunk) > count:
            buffered.insert(0, chunk[count:])
        count -= len(taken[-1])
    return taken[0] if len(taken) == 1 else np.concatenate(taken)


def _make_clip(pixels: Pixels, begin: int, info: VideoInfo, timeline: Timeline) -> Clip:
    frames = slice(begin, begin + len(pixels))
    pts = tuple(time * info.time_base for time in timeline.pts[frames])
    durations = tuple(length * info.time_base if length else None for length in timeline.durations[frames])
    return Clip(np.moveaxis(pixels, 3, 1), pts, durations)
