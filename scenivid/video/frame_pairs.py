"""Reads two versions of a video in step, although one may be an excerpt or have another frame rate.

Either may be an image sequence or a still image. Frames correspond by time, by their order, or by the numbers
in their file names. If one of these rules gives both inputs the same length, it applies. Otherwise the
shorter input is searched for in the longer one.
"""

from __future__ import annotations

import logging
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from fractions import Fraction
from itertools import islice
from math import ceil
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from scenivid.errors import ConfigError, InputError
from scenivid.pixels import Pixels, convert_depth
from scenivid.video.container import is_pipe
from scenivid.video.info import VideoInfo
from scenivid.video.open import open_video
from scenivid.video.patterns import is_pattern
from scenivid.video.reading.reader import VideoReader
from scenivid.video.reading.settings import ReadSettings
from scenivid.video.rgb import over_black
from scenivid.video.sequences import sequence_positions

_BATCH = 4
"""Frames decoded at a time."""
_TOLERANCE_S = Fraction(1, 500)
"""Seconds within which two frames count as simultaneous: containers round to milliseconds."""
_STILL_RATE_HZ, _STILL_LENGTH_S = Fraction(30), Fraction(4)
"""Frame rate and default length of a clip that is made from two still images."""

Edges = NDArray[np.float64]
"""The start of each frame, and the end of the last."""
_Rule = tuple[Edges, Edges]
"""The edges of both inputs in a common unit, from 0."""
_ROUNDING_S = 0.011
"""Frames that begin this close together are simultaneous, since GIF counts hundredths of a second."""
_SIDE, _PROBES, _PROBED_FRAMES = 32, 24, 240
"""The search compares thumbnails of this side, for this many frames among the first ones of the excerpt."""
_SEARCHED_FRAMES = 1000, 4000, 20_000
"""Frames searched in each round. The last number bounds the time and the memory."""
_MIN_SCORE, _CERTAIN_SCORE = 0.35, 0.8
"""Correlations that count as a match, and that end the search. Unrelated footage scores up to 0.1."""
_log = logging.getLogger(__name__)


@dataclass(frozen=True, eq=False)
class Alignment:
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
    start: Fraction | None,
    duration: Fraction | None,
    fps: Fraction | None,
    animate: bool,
) -> Iterator[VideoPair]:
    """Open and align the inputs of `compare`. With `animate`, two still images become a clip."""
    paths, notes = (first, second), []
    sequences = [path.is_dir() or is_pattern(path) for path in paths]
    if fps and not any(sequences):
        raise ConfigError("--fps applies only to image sequences: omit it")
    with ExitStack() as stack:
        rate, alignment = fps, None

        def read(index: int, start: Fraction | None = None, duration: Fraction | None = None) -> VideoReader:
            how = ReadSettings(rate_hz=rate if sequences[index] else None)
            return stack.enter_context(open_video(paths[index], start=start, duration=duration, how=how))

        opened = {}
        for index in (1, 0) if sequences[0] else (0, 1):  # a sequence takes the rate of a video
            opened[index] = read(0, start, duration) if index == 0 and is_pipe(first) else read(index)
            rate = rate or min(opened[index].info.rate_hz, Fraction(1000))
        a, b = opened[0], opened[1]
        still_a, still_b = a.info.frames == 1, b.info.frames == 1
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
            if a.info.duration and end < a.info.duration - _TOLERANCE_S:
                duration = min(duration or end - begin, end - begin)
            start, b = _just_before(begin), read(1, _just_before(_exact(alignment.second[0])))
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


def align(first: VideoReader, second: VideoReader, start: Fraction | None, has_rate: bool) -> Alignment:
    """Align two untrimmed files. The readers can't be used afterwards.

    Args:
        start: the time of `first` at which `second` begins, unless it is too long for that.
        has_rate: whether the user has given the frame rate of image sequences.

    Raises:
        InputError: the inputs have no frame in common from `start` on.
    """
    a, b = _edges(first), _edges(second)
    name_a, name_b = first.info.path.name, second.info.path.name
    timed = has_rate or not (first.info.names or second.info.names)
    by_order = np.arange(float(len(a))), np.arange(float(len(b)))
    rules = [(a, b)] if has_rate else [(a, b), by_order] if timed else [by_order]
    if not timed and second.info.names:
        numbers = sequence_positions(second.info.names)
        rules.append((by_order[0], np.append(numbers, numbers[-1] + 1.0)))
    index = min(int(np.searchsorted(a, float(start or 0) - 1e-6)), len(a) - 1)
    (u, v), notes = rules[0], []
    shift = u[index]
    if whole := next((rule for rule in rules if abs(rule[0][-1] - rule[1][-1]) < _slack(rule)), None):
        (u, v), shift = whole, 0
    elif start is None or shift + v[-1] > u[-1] + _slack((u, v)):
        stretched = a, b * a[-1] / b[-1]  # such as every other frame, extracted as images
        if found := _search(first, second, rules if has_rate else [*rules, stretched]):
            (u, v), shift = found
        else:
            notes.append(
                f"{name_a} and {name_b} differ in length and can't be aligned by their content: if they are "
                f"out of step, give --start{'' if timed else ' or --fps'}"
            )
    common = np.unique(np.clip(v + shift, u[index], u[-1]))
    if len(common) < 2:
        raise InputError(
            f"{name_a} and {name_b} have no frame in common from {float(start or 0):g} s on: lower --start"
        )
    shown, own = np.interp(common, u, a), np.interp(common, v + shift, b)
    nearest = a[_nearest(a, shown)]
    shown = np.where(abs(nearest - shown) < min(_ROUNDING_S, np.diff(shown).min() / 2), nearest, shown)
    if not whole or abs(a[-1] - b[-1]) > _slack((a, b)):
        notes.append(
            f"{name_a} from {shown[0]:.2f} to {shown[-1]:.2f} s (of {a[-1]:.2f} s) is matched with "
            f"{name_b} from {own[0]:.2f} to {own[-1]:.2f} s (of {b[-1]:.2f} s)"
        )
    own[0] = b[np.searchsorted(b, own[0] + 1e-6) - 1]  # the frame that is on screen then
    return Alignment(shown, own, tuple(notes))


def _edges(reader: VideoReader) -> Edges:
    assert reader.seconds is not None and reader.info.duration, "only pipes and still images have no times"
    return np.append(reader.seconds, float(reader.info.duration))


def _slack(rule: _Rule) -> float:
    """A difference in length that is less than a frame."""
    return 0.75 * max(float(np.median(np.diff(edges))) for edges in rule)


def _nearest(edges: Edges, values: Edges) -> NDArray[np.intp]:
    return np.searchsorted((edges[1:] + edges[:-1]) / 2, values)


def _search(first: VideoReader, second: VideoReader, rules: list[_Rule]) -> tuple[_Rule, float] | None:
    """Find the rule and the shift of `second` with which the images agree best; None if none is a match."""
    _log.info("Aligning the inputs by their content; --start skips this", extra={"event": "begun"})
    first.size = second.size = _SIDE, _SIDE
    clips = first.sdr_clips(1), second.sdr_clips(1)
    images: tuple[list[NDArray[np.float32]], ...] = [], []
    best, found = _MIN_SCORE, None
    for limit in _SEARCHED_FRAMES:
        for source, decoded in zip(clips, images, strict=True):
            decoded += (clip.array[0].mean(0, np.float32) for clip in islice(source, limit - len(decoded)))
        for rule in rules:
            part = int(rule[1][-1] <= rule[0][-1])
            short, long = rule[part], rule[1 - part]
            probes = np.unique(np.linspace(0, min(len(images[part]), _PROBED_FRAMES) - 1, _PROBES, dtype=int))
            wanted, available = _changes([images[part][i] for i in probes]), images[1 - part]
            shifts = long[long + short[-1] < long[-1] + _slack(rule)][:limit]
            for shift, frames in zip(
                shifts, _nearest(long[:-1], shifts[:, None] + short[probes]), strict=True
            ):
                if frames[-1] >= len(available):
                    break
                if (score := float(wanted @ _changes([available[i] for i in frames]))) > best:
                    best, found = score, (rule, shift if part else -shift)
        if best > _CERTAIN_SCORE or max(map(len, images)) < limit:
            break
    return found


def _changes(images: list[NDArray[np.float32]]) -> NDArray[np.float32]:
    """How the gradients change over time, as a unit vector. A style alters that less than the colours."""
    moving = images - np.mean(images, 0)
    vector = np.append(np.diff(moving, axis=1), np.diff(moving, axis=2))
    return np.asarray(vector / max(float(np.linalg.norm(vector)), 1.0))


def _retime(frames: Iterator[DisplayFrame], alignment: Alignment | None) -> Iterator[DisplayFrame]:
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


def _just_before(time: Fraction) -> Fraction | None:
    """A start that includes the frame at `time` in spite of rounding; None for the first frame."""
    return time - Fraction(1, 10**6) if time else None
