"""Reads two versions of a video in step, although one may be an excerpt or have another frame rate.

Either may be an image sequence or a still image. If a pairing gives both inputs the same length, it applies.
Otherwise `content_match` searches for their overlap.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from fractions import Fraction
from math import ceil
from pathlib import Path

import numpy as np

from scenivid.errors import ConfigError, InputError
from scenivid.exports.content_match import SLACK, ContentMatcher
from scenivid.machine.times import Time
from scenivid.pixels import Pixels, convert_depth
from scenivid.video.container import is_pipe
from scenivid.video.frame_clock import FrameClock
from scenivid.video.info import VideoInfo
from scenivid.video.open import open_video
from scenivid.video.pairing import Edges, Pairing, frame_times, list_pairings, nearest
from scenivid.video.patterns import is_pattern
from scenivid.video.reading.images.stills import order_notes
from scenivid.video.reading.reader import VideoReader
from scenivid.video.reading.settings import ReadSettings
from scenivid.video.rgb import over_black

_BATCH = 4
"""Frames decoded at a time."""
_TOLERANCE_S = Fraction(1, 500)
"""Seconds within which two frames count as simultaneous: containers round to milliseconds."""
_STILL_RATE_HZ = Fraction(30)
_STILL_LENGTH_S = Fraction(4)
"""Default length of a clip that is made from two still images."""
_ROUNDING_S = 0.011
"""Frames that begin this close together are simultaneous, since GIF counts hundredths of a second."""


@dataclass(frozen=True, eq=False)
class Overlap:
    """The frames of the second input that overlap the first, in seconds after each input's first frame."""

    first: Edges
    second: Edges
    notes: tuple[str, ...]


@dataclass(frozen=True, eq=False)
class DisplayFrame:
    """A frame as a player shows it."""

    time: Fraction
    """Seconds after the first frame of the untrimmed video."""
    end: Fraction
    image: Pixels
    """uint8, [3, H, W], composited over black."""


@dataclass(frozen=True, eq=False)
class VideoPair:
    """Two open inputs, trimmed to the time that they have in common."""

    readers: tuple[VideoReader, VideoReader]
    frames: tuple[Iterator[DisplayFrame], Iterator[DisplayFrame]]
    """The arguments of `synchronize`."""
    info: VideoInfo
    """The first input, with the timing of the pair."""
    start: Fraction | None
    duration: Fraction | None
    """`start` and `duration` are as for `open_writer`."""
    notes: list[str]


@contextmanager
def open_pair(
    first: Path,
    second: Path,
    span: tuple[Time | None, Time | None, Time | None],
    fps: Fraction | None,
    animate: bool,
    reading: ReadSettings,
) -> Iterator[VideoPair]:
    """Open and align the inputs of `compare`. With `animate`, two still images become a clip.

    `span` is its start, duration and end.
    """
    paths, notes = (first, second), []
    sequences = [path.is_dir() or is_pattern(path) for path in paths]
    if fps and not any(sequences):
        raise ConfigError("--fps applies only to image sequences: omit it")
    with ExitStack() as stack:
        rate, alignment = fps, None
        opened: dict[int, VideoReader] = {}

        def read(index: int, start: Fraction | None = None, duration: Fraction | None = None) -> VideoReader:
            how = replace(reading, rate_hz=rate if sequences[index] else None)
            how = how.for_result_of(opened[0].info) if 0 in opened else how
            return stack.enter_context(open_video(paths[index], start=start, duration=duration, how=how))

        for index in (
            (1, 0) if sequences[0] and not sequences[1] else (0, 1)
        ):  # a sequence takes the rate of a video
            is_read_once = index == 0 and is_pipe(first)
            opened[index] = read(0, *FrameClock(first).span(*span)) if is_read_once else read(index)
            rate = rate or min(opened[index].info.rate_hz, Fraction(1000))
        a, b = opened[0], opened[1]
        notes += order_notes(a.info, b.info)
        still_a, still_b = a.info.frames == 1, b.info.frames == 1
        timed = b.info if still_a else a.info
        image_rate = _STILL_RATE_HZ if still_a and still_b else timed.rate_hz
        clock = FrameClock(timed.path, replace(reading, rate_hz=image_rate if timed.names else None))
        start, duration = clock.span(*span)
        if any(map(is_pipe, paths)):
            notes.append(
                f"a pipe can't be aligned: B is assumed to begin {float(start or 0):g} s into A (--start)"
            )
        elif still_a != still_b:
            notes.append(f"{paths[still_b].name} is a single image, which is shown throughout")
        elif not still_a:
            alignment = align(a, b, start, fps is not None)
            a.close()
            b.close()
            begin, end = map(_exact, alignment.first[[0, -1]])
            start, duration = clock.span(begin or None, *span[1:])
            if a.info.duration and end < a.info.duration - _TOLERANCE_S:
                duration = min(duration or end - begin, end - begin)
            b = read(1, _exact(alignment.second[0]) or None)
            notes += alignment.notes
        if still_a and not is_pipe(second):
            b = read(1, start, duration)
        elif not still_a and not is_pipe(first):
            a = read(0, start, duration)
        if b.info.audio and not a.info.audio:
            notes.append(f"the audio of {second.name} is omitted: only that of the first input is used")
        lead = b if still_a else a
        lengths = duration, lead.info.duration and lead.info.duration - (start or 0)
        length, count, rate = min(filter(None, lengths), default=None), lead.frames, lead.info.rate_hz
        frames_a, frames_b = display_frames(a), _retime(display_frames(b), alignment)
        if still_a and still_b and animate:
            length, rate = duration or _STILL_LENGTH_S, _STILL_RATE_HZ
            count = ceil(length * rate)
        if still_a:
            frames_a = _repeat(frames_a, rate, count or 1) if still_b else _hold(frames_a, duration)
        if still_b:
            frames_b = _hold(frames_b, None)
        unit = a.info.time_base
        if still_a or (unit > _TOLERANCE_S and rate != b.info.rate_hz):  # frames fall between its ticks
            unit = Fraction(1, 90_000)
        info = replace(a.info, frames=count, duration=length, rate_hz=rate, time_base=unit)
        yield VideoPair((a, b), (frames_a, frames_b), info, None if still_a else start, duration, notes)


def display_frames(reader: VideoReader) -> Iterator[DisplayFrame]:
    """Yield the frames of a video as opaque 8-bit SDR."""
    default_duration = 1 / reader.info.rate_hz if reader.info.rate_hz > 0 else Fraction(1, 25)
    for clip in reader.sdr_clips(_BATCH):
        pixels = clip.array if clip.opacity is None else over_black(clip.array, clip.opacity)
        lengths = clip.durations or (None,) * len(clip)
        for image, pts, length in zip(convert_depth(pixels, np.uint8), clip.pts, lengths, strict=True):
            time = pts - reader.info.start
            yield DisplayFrame(time, time + (length or default_duration), image)


def synchronize(
    first: Iterator[DisplayFrame], second: Iterator[DisplayFrame]
) -> Iterator[tuple[Fraction, Fraction, tuple[Pixels, Pixels]]]:
    """Yield time, minimum duration and both images whenever either video changes its frame.

    The times are those of `first`. Those of `second` count from the first frame that `first` yields.
    """
    if (head := next(first, None)) is None:
        return
    time = origin = head.time
    sides = [first, (DisplayFrame(origin + one.time, origin + one.end, one.image) for one in second)]
    current = [head, next(sides[1], None)]
    upcoming = [next(side, None) for side in sides]
    while current[0] is not None and current[1] is not None:
        due = [frame.time for frame in upcoming if frame is not None]
        following = next((one for one in due if one <= min(due) + _TOLERANCE_S), None)
        ends = [now.end for now, after in zip(current, upcoming, strict=True) if now and after is None]
        end = min([*ends, *([] if following is None else [following])])
        yield time, max(end - time, _TOLERANCE_S), (current[0].image, current[1].image)
        if following is None or any(last <= following + _TOLERANCE_S for last in ends):
            return
        for index, frame in enumerate(upcoming):
            if frame is not None and frame.time <= following + _TOLERANCE_S:
                current[index], upcoming[index] = frame, next(sides[index], None)
        time = following


def align(first: VideoReader, second: VideoReader, start: Fraction | None, has_rate: bool) -> Overlap:
    """Align two untrimmed files. The readers can't be used afterwards.

    Args:
        start: the time of `first` at which `second` begins, unless `second` is too long for that and the
            content places it elsewhere.
        has_rate: whether the user has given the frame rate of image sequences.

    Raises:
        InputError: the inputs have no frame in common from `start` on.
    """
    source, stylized = frame_times(first, max_step=1), frame_times(second)
    assert source and stylized, "only pipes have no times"
    a, b, name_a, name_b = source.time_edges, stylized.time_edges, source.name, stylized.name
    timed = has_rate or (source.timed and stylized.timed)
    pairings = list_pairings(source, replace(stylized, timed=timed))[::-1]  # a player goes by time
    pairings = [one for one in pairings if one.by_time or not has_rate]
    index = min(source.starts.frame_at(start or 0), len(a) - 1)
    notes = []
    placement = _place(first, second, pairings, None if start is None else index, has_rate)
    if placement is None:
        placement = pairings[0]
        notes.append(
            f"{name_a} and {name_b} differ in length and can't be aligned by their content: if they are "
            f"out of step, give --start{'' if timed else ' or --fps'}"
        )
    u, v = placement.edges
    shift = placement.shift
    common = np.unique(np.clip(v + shift, u[index], u[-1]))
    if len(common) < 2:
        raise InputError(
            f"{name_a} and {name_b} have no frame in common from {float(start or 0):g} s on: lower --start"
        )
    shown, own = np.interp(common, u, a), np.interp(common, v + shift, b)
    snapped = a[nearest(a, shown)]
    shown = np.where(abs(snapped - shown) < min(_ROUNDING_S, np.diff(shown).min() / 2), snapped, shown)
    if shift or max(abs(placement.overhang), abs(replace(placement, by_time=True).overhang)) >= SLACK:
        notes.append(
            f"{name_a} from {shown[0]:.2f} to {shown[-1]:.2f} s (of {a[-1]:.2f} s) is matched with "
            f"{name_b} from {own[0]:.2f} to {own[-1]:.2f} s (of {b[-1]:.2f} s)"
        )
    own[0] = b[np.searchsorted(b, own[0] + 1e-6) - 1]  # the frame that is on screen then
    return Overlap(shown, own, tuple(notes))


def _place(
    first: VideoReader, second: VideoReader, pairings: list[Pairing], start: int | None, has_rate: bool
) -> Pairing | None:
    """Place `second` on `first`, whose frame `start` the user may have named; None if nothing fits."""
    usual = pairings[0]
    at_start = replace(usual, shift=usual.edges[0][start or 0])
    if whole := next((one for one in pairings if abs(one.overhang) < SLACK), None):
        return ContentMatcher(first, second).choose(whole, at_start) if start else whole
    if start is not None and at_start.overhang <= SLACK:
        return at_start
    if not has_rate:  # `second` may be every other frame, extracted as images
        rate_hz = usual.stylized.position_edges[-1] / usual.source.duration_s
        pairings = [*pairings, Pairing(usual.source, usual.stylized.at_rate(rate_hz), by_time=True)]
    matcher = ContentMatcher(first, second)
    found = matcher.search(pairings)
    if start is None:
        return found
    return matcher.choose(at_start, found) if found else at_start


def _retime(frames: Iterator[DisplayFrame], alignment: Overlap | None) -> Iterator[DisplayFrame]:
    """Give the frames of the second input the pace of the first, from time 0."""
    origin = None
    for frame in frames:
        time, end = frame.time, frame.end
        if alignment:
            time, end = map(_exact, np.interp([float(time), float(end)], alignment.second, alignment.first))
        origin = time if origin is None else origin
        yield DisplayFrame(time - origin, end - origin, frame.image)


def _hold(still: Iterator[DisplayFrame], duration: Fraction | None) -> Iterator[DisplayFrame]:
    """Show an image for `duration`, or else for longer than any video."""
    return (replace(frame, end=duration or Fraction(10**9)) for frame in still)


def _repeat(still: Iterator[DisplayFrame], rate_hz: Fraction, count: int) -> Iterator[DisplayFrame]:
    return (
        DisplayFrame(n / rate_hz, (n + 1) / rate_hz, frame.image) for frame in still for n in range(count)
    )


def _exact(seconds: float) -> Fraction:
    return Fraction(seconds).limit_denominator(10**6)
