"""Matches each frame of a source with a frame of the same video as stylized by another program.

Such programs often write all frames at another frame rate, or drop some frames and keep the duration. So
frames are matched either by their order or by their time, whichever makes the two lengths more similar.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from fractions import Fraction
from itertools import product
from typing import Any

import numpy as np
from numpy.typing import NDArray

from scenivid.errors import InputError, count_noun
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


def match_frames(source: FrameTimes, first: int, stop: int, stylized: FrameTimes) -> FrameMatch:
    """Find the stylized frames for the source frames in `range(first, stop)`.

    `stylized` is assumed to cover either the whole source or only that range, whichever is closer in length.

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
    stylized, covered, by_time = min(candidates, key=lambda candidate: _length_mismatch(*candidate))
    offset = 0 if covered is trimmed else first
    if by_time:
        targets = trimmed.seconds + float(covered.seconds[offset])
        indices = _match_times(stylized.seconds, covered.seconds)[offset : offset + len(targets)]
        past_end = targets > stylized.duration_s - _END_TOLERANCE_S
    else:
        targets = trimmed.positions + covered.positions[offset]
        indices = np.searchsorted(stylized.positions, targets, "right") - 1
        past_end = targets > stylized.positions[-1]
    if np.count_nonzero(past_end) > MAX_MISSING_FRAMES:
        raise _too_short_error(trimmed, stylized, int(np.argmax(past_end)))
    notes = []
    if covered is trimmed and not is_untrimmed:
        notes.append(f"{stylized.name} is assumed to cover only the requested part")
    reaches_end = stop == len(source.seconds) or covered is trimmed
    notes += _describe(indices, past_end, covered, stylized, by_time, reaches_end)
    return FrameMatch(
        first, indices.astype(np.int64), np.diff(indices, prepend=-1) > 0, tuple(notes), by_time
    )


def _match_times(stylized: NDArray[np.float64], targets: NDArray[np.float64]) -> NDArray[np.int64]:
    """For each target time, pick its mutual nearest stylized frame, or else the last one assigned so far."""
    owner, nearest = _nearest_index(targets, stylized), _nearest_index(stylized, targets)
    order = np.arange(len(targets))
    previous = np.maximum(np.searchsorted(owner, order, "right") - 1, 0)
    return np.where(owner[nearest] == order, nearest, np.minimum(previous, nearest))


def _nearest_index(sorted_times: NDArray[np.float64], queries: NDArray[np.float64]) -> NDArray[np.int64]:
    return np.searchsorted((sorted_times[1:] + sorted_times[:-1]) / 2, queries)


def _length_mismatch(stylized: FrameTimes, source: FrameTimes, by_time: bool) -> float:
    """Return the difference in duration or in frame count, as a fraction of the source's."""
    if by_time:
        return abs(stylized.duration_s / max(source.duration_s, 1e-3) - 1)
    return abs(float(stylized.positions[-1] + 1) / float(source.positions[-1] + 1) - 1)


def _describe(
    indices: NDArray[Any],
    past_end: NDArray[Any],
    source: FrameTimes,
    stylized: FrameTimes,
    by_time: bool,
    reaches_end: bool,
) -> list[str]:
    """Return a note if frames are repeated or dropped, or if the frame rates differ."""
    steps = np.diff(indices)
    dropped = int(np.maximum(steps - 1, 0).sum())
    dropped += len(stylized.seconds) - 1 - int(indices[-1]) if reaches_end else 0
    details = []
    if repeated := int(np.count_nonzero(steps[~past_end[1:]] == 0)):
        details.append(f"{count_noun(repeated, 'frame')} of the source without a stylized frame")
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
    method = "by time" if by_time else "one by one"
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
