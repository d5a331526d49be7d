"""Matches each frame of a source with a frame of the same video as stylized by another program.

Such programs often write all frames at another frame rate, or drop some frames and keep the duration. So
frames are matched either by their order or by their time, whichever makes the two lengths more similar.
If other pairings are plausible too, the images decide.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from fractions import Fraction
from itertools import product, starmap
from typing import Any

import numpy as np
from numpy.typing import NDArray

from scenivid.engine.prestylized.agreement import PairingJudge
from scenivid.errors import InputError, count_noun
from scenivid.video.content_match import nearest
from scenivid.video.reading.timestamps.timeline import format_seconds

MAX_MISSING_FRAMES = 8
"""How many frames may be missing at the end of a stylized video; its last frame is repeated for them."""
_END_TOLERANCE_S = 0.002
"""A stylized video counts as ended this much early, since containers round timestamps to milliseconds."""
_RATE_TOLERANCE = 0.02
"""Relative difference between the two frame rates above which the user gets a note."""


@dataclass(frozen=True, eq=False)
class FrameTimes:
    """The timing of a video's frames, as far as it is known without decoding them."""

    name: str
    seconds: NDArray[np.float64]
    """Start time of each frame, relative to the first."""
    duration_s: float
    positions: NDArray[np.int64]
    """Position of each frame, from 0. Numbers that are missing from an image sequence leave gaps."""
    timed: bool = True
    """Whether the video has timestamps of its own; an image sequence has none."""

    def frame_range(self, start: Fraction | None, duration: Fraction | None) -> tuple[int, int]:
        """Return the first frame and the end (exclusive) of the range that `--start` and `--duration` select.

        The range isn't empty, or the source could not have been opened.
        """
        start_s = float(start or 0) - 1e-6
        first, stop = int(np.searchsorted(self.seconds, start_s)), len(self.seconds)
        if duration is not None:
            stop = int(np.searchsorted(self.seconds, start_s + float(duration)))
        return min(first, stop - 1), stop

    def trim(self, first: int, stop: int) -> FrameTimes:
        """Return the frames in `range(first, stop)`, with times and positions that start at 0."""
        end = self.duration_s if stop == len(self.seconds) else float(self.seconds[stop])
        start = float(self.seconds[first])
        positions = self.positions[first:stop] - self.positions[first]
        return FrameTimes(self.name, self.seconds[first:stop] - start, end - start, positions, self.timed)

    def at_rate(self, rate_hz: float) -> FrameTimes:
        """Return the same frames at a constant rate."""
        duration_s = float(self.positions[-1] + 1) / rate_hz
        return FrameTimes(self.name, self.positions / rate_hz, duration_s, self.positions)

    def advance(self, frames: int) -> FrameTimes:
        """Return the same frames, but beginning this many frames before the time 0."""
        shift_s = frames * self.duration_s / float(self.positions[-1] + 1)
        seconds, positions = self.seconds - shift_s, self.positions - frames
        return FrameTimes(self.name, seconds, self.duration_s - shift_s, positions, self.timed)


@dataclass(frozen=True, eq=False)
class FrameMatch:
    """The stylized frame for each source frame of a range that starts at frame `first`."""

    first: int
    indices: NDArray[np.int64]
    """For each source frame, the number of its stylized frame."""
    is_new: NDArray[np.bool_]
    """For each source frame, whether its stylized frame differs from that of the previous one."""
    notes: tuple[str, ...]
    """Messages for the user about repeated and dropped frames."""
    by_time: bool
    """Whether frames were matched by their times, and not by their order."""


@dataclass(frozen=True, eq=False)
class _Pairing:
    """An assumption about how a stylized video relates to the whole source, or to a range of it."""

    stylized: FrameTimes
    covered: FrameTimes
    by_time: bool

    @property
    def length_ratio(self) -> float:
        """The stylized video's duration or frame count, divided by the source's."""
        if self.by_time:
            return self.stylized.duration_s / max(self.covered.duration_s, 1e-3)
        return float(self.stylized.positions[-1] + 1) / float(self.covered.positions[-1] + 1)

    @property
    def surplus(self) -> int:
        """The stylized frames that are left at the end; negative if some are missing."""
        return round(float(self.stylized.positions[-1] + 1) * (1 - 1 / max(self.length_ratio, 1e-3)))

    def assign(self, frames: slice) -> tuple[NDArray[np.int64], NDArray[np.bool_]]:
        """Return the stylized frame for each of these frames of `covered`, and which lie past its end."""
        stylized, covered = self.stylized, self.covered
        if self.by_time:
            past_end = covered.seconds[frames] > stylized.duration_s - _END_TOLERANCE_S
            return _match_times(stylized.seconds, covered.seconds)[frames], past_end
        targets = covered.positions[frames]
        indices = np.searchsorted(stylized.positions, targets, "right") - 1
        return np.maximum(indices, 0), targets > stylized.positions[-1]


def match_frames(
    source: FrameTimes, first: int, stop: int, stylized: FrameTimes, judge: PairingJudge | None = None
) -> FrameMatch:
    """Find the stylized frames for the source frames in `range(first, stop)`.

    `stylized` is assumed to cover either the whole source or only that range, whichever is closer in length.
    Without a `judge`, the lengths alone decide.

    Raises:
        InputError: the stylized video ends long before the range does.
    """
    trimmed = source.trim(first, stop)
    is_untrimmed = (first, stop) == (0, len(source.seconds))
    # The numbers in file names may count something other than frames.
    renumbered = replace(stylized, positions=np.arange(len(stylized.seconds)))
    candidates = product(
        [stylized, renumbered],
        [trimmed] if is_untrimmed else [source, trimmed],
        [False, True] if stylized.timed else [False],
    )
    pairing = min(starmap(_Pairing, candidates), key=lambda one: abs(one.length_ratio - 1))
    is_part = pairing.covered is trimmed
    frames = slice(None) if is_part else slice(first, stop)
    if judge is not None:
        pairings = [pairing, *_list_alternatives(pairing)]
        pairing = pairings[judge.choose(first, [one.assign(frames)[0] for one in pairings])]
    indices, past_end = pairing.assign(frames)
    if np.count_nonzero(past_end) > MAX_MISSING_FRAMES:
        raise _too_short_error(trimmed, stylized, int(np.argmax(past_end)))
    notes = []
    if is_part and not is_untrimmed:
        notes.append(f"{stylized.name} is assumed to cover only the requested part")
    notes += _describe(indices, past_end, pairing, is_part or stop == len(source.seconds))
    is_new = np.diff(indices, prepend=-1) > 0
    return FrameMatch(first, indices.astype(np.int64), is_new, tuple(notes), pairing.by_time)


def _list_alternatives(pairing: _Pairing) -> list[_Pairing]:
    """The other pairings that the lengths allow, aligned at the beginning or at the end."""
    stylized, source = pairing.stylized, pairing.covered
    if len(source.seconds) < 2:
        return []
    # FFmpeg extracts frames at a constant rate, which is a round number or the source's usual one.
    mean_hz = float(stylized.positions[-1] + 1) / max(source.duration_s, 1e-3)
    usual_hz = 1 / max(float(np.median(np.diff(source.seconds))), 1e-3)
    rates = usual_hz / max(round(usual_hz / mean_hz), 1), max(round(mean_hz), 1), mean_hz
    timings = [stylized] * stylized.timed + [stylized.at_rate(rate) for rate in rates]
    pairings = [_Pairing(stylized, source, False), *(_Pairing(one, source, True) for one in timings)]
    plausible = [one for one in pairings if abs(one.surplus) <= MAX_MISSING_FRAMES]
    return plausible + [replace(one, stylized=one.stylized.advance(one.surplus)) for one in plausible]


def _match_times(stylized: NDArray[np.float64], targets: NDArray[np.float64]) -> NDArray[np.int64]:
    """For each target time, pick its mutual nearest stylized frame, or else the last one assigned so far."""
    owner, closest = nearest(targets, stylized), nearest(stylized, targets)
    order = np.arange(len(targets))
    previous = np.maximum(np.searchsorted(owner, order, "right") - 1, 0)
    return np.where(owner[closest] == order, closest, np.minimum(previous, closest))


def _describe(
    indices: NDArray[Any], past_end: NDArray[Any], pairing: _Pairing, reaches_end: bool
) -> list[str]:
    """Return a note if frames are repeated or dropped, or if the frame rates differ."""
    source, stylized = pairing.covered, pairing.stylized
    steps = np.diff(indices)
    dropped = int(np.maximum(steps - 1, 0).sum())
    dropped += len(stylized.seconds) - 1 - int(indices[-1]) if reaches_end else 0
    details = []
    if repeated := int(np.count_nonzero(steps[~past_end[1:]] == 0)):
        details.append(f"{count_noun(repeated, 'frame')} of the source without a stylized frame")
    if early := int(np.count_nonzero(stylized.positions < 0)):
        details.append(f"{count_noun(early, 'stylized frame')} left out at the beginning")
    if missing := int(past_end.sum()):
        details.append(
            f"the last stylized frame is reused for {count_noun(missing, 'more frame')} at the end"
        )
    if dropped:
        details.append(f"{count_noun(dropped, 'stylized frame')} left out")
    source_hz, stylized_hz = (
        len(video.seconds) / max(video.duration_s, 1e-3) for video in (source, stylized)
    )
    rates_differ = stylized.timed and abs(stylized_hz / source_hz - 1) > _RATE_TOLERANCE
    if not details and not rates_differ:
        return []
    method = "by time" if pairing.by_time else "one by one"
    rates = f" ({stylized_hz:.4g} frames per second, the source {source_hz:.4g})" if rates_differ else ""
    return ["; ".join([f"{stylized.name} is matched {method}{rates}", *details])]


def _too_short_error(source: FrameTimes, stylized: FrameTimes, first_missing: int) -> InputError:
    has, needs = count_noun(len(stylized.seconds), "frame"), str(len(source.seconds))
    if stylized.timed:
        has, needs = f"{has} in {stylized.duration_s:.3f} s", f"{needs} in {source.duration_s:.3f} s"
    end = format_seconds(Fraction(source.seconds[first_missing]))
    advice = f"stop at its end with --duration {end}, or " if first_missing else ""
    return InputError(
        f"{stylized.name} has {has}, and the source {needs}: stylize the rest, or {advice}give their frame "
        "rate with --painted-fps"
    )
