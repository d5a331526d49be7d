"""Deriving strictly increasing presentation times from unreliable timestamps.

Three sources are tried in order: the packets' timestamps, if each packet is one frame and they are plausible;
the decoded frames' timestamps, if they increase; and interpolation between the usable timestamps, in the
decoder's output order.
"""

from __future__ import annotations

import itertools
from bisect import bisect_right
from collections.abc import Sequence
from dataclasses import dataclass
from fractions import Fraction
from statistics import median_low


@dataclass(frozen=True)
class FrameTimestamps:
    """Times of one decoded frame, in the unit of its stream; None where unknown."""

    pts: int | None
    """Presentation time of its packet."""
    dts: int | None
    """Decoding time of the packet after which the decoder returned it."""
    duration: int = 0
    """Length in time-base units; 0 where unknown."""


@dataclass(frozen=True)
class TimestampGap:
    """A gap in the timestamps of a stream with a constant frame rate."""

    index: int
    """Index of the frame after the gap."""
    frames: int
    """Number of frames that fit into the gap."""


def presentation_times(
    stamps: Sequence[FrameTimestamps], step: int, max_length: int | None = None
) -> list[int]:
    """Strictly increasing presentation times of frames in the order in which the decoder gives them.

    Args:
        step: the default frame duration in ticks, at least 1.
        max_length: the header's upper bound on the duration in ticks, if known.
    """
    return _remove_jump(_choose_times(stamps, step), max_length)


def count_outliers(stamps: Sequence[FrameTimestamps], times: Sequence[int], limit: int) -> int:
    """Count the frames that are further than `limit` from their packet's time, ignoring a common offset."""
    offsets = [stamp.pts - time for stamp, time in zip(stamps, times, strict=True) if stamp.pts is not None]
    median = median_low(offsets) if offsets else 0
    return sum(abs(offset - median) > limit for offset in offsets)


def _choose_times(stamps: Sequence[FrameTimestamps], step: int) -> list[int]:
    presented = [stamp.pts for stamp in stamps]
    step = _median_step([stamp.dts for stamp in stamps]) or _median_step(presented) or step
    if _is_increasing(presented):
        return [time for time in presented if time is not None]
    # A container that knows decoding times only (AVI, ASF, VFW in Matroska) repeats them as presentation
    # times, out of order with B-frames. The decoder gives one frame a packet, so its time is the packet's.
    decoded = [stamp.dts for stamp in stamps]
    while decoded and decoded[-1] is None:  # the decoder was flushed, so these times are extrapolated
        decoded.pop()
    if _is_increasing(decoded):
        times = [time for time in decoded if time is not None]
        return times + [times[-1] + step * count for count in range(1, len(stamps) - len(times) + 1)]
    known = [time for time in presented if time is not None]
    if len(known) == len(stamps) == len(set(known)) and _is_regular(sorted(known)):
        return sorted(known)
    return _interpolate(_best_effort(stamps), step)


def find_gaps(times: Sequence[int], tick: Fraction) -> tuple[TimestampGap, ...]:
    """Find missing frames in a stream with a constant frame rate; nothing is found if the rate varies.

    Args:
        times: strictly increasing.
        tick: their unit, in seconds.
    """
    steps = [after - before for before, after in itertools.pairwise(times)]
    if len(steps) < 3:
        return ()
    median = median_low(steps)
    tolerance = max(1.01, median * 0.1, float(Fraction(1, 1000) / tick) * 1.01)
    gaps = []
    for index, step in enumerate(steps, 1):
        if abs(step - median) <= tolerance:
            continue
        frames = round(step / median) - 1
        if frames < 1 or abs(step - (frames + 1) * median) > tolerance + 0.3 * median:
            return ()  # no multiple of the rate: it varies
        gaps.append(TimestampGap(index, frames))
    return tuple(gaps) if len(gaps) <= max(2, len(steps) // 20) else ()


def _remove_jump(times: list[int], max_length: int | None) -> list[int]:
    """Remove a single huge step that alone makes the video longer than `max_length`."""
    steps = [after - before for before, after in itertools.pairwise(times)]
    if max_length is None or len(steps) < 2:
        return times
    median = median_low(steps)
    excess = times[-1] - times[0] + median - max_length
    worst = max(range(len(steps)), key=steps.__getitem__)
    jump = steps[worst] - median
    if excess <= 8 * median or jump < excess:
        return times
    return [time - jump if index > worst else time for index, time in enumerate(times)]


def _is_increasing(times: Sequence[int | None]) -> bool:
    known = [time for time in times if time is not None]
    return len(known) == len(times) > 0 and all(a < b for a, b in itertools.pairwise(known))


def _median_step(times: Sequence[int | None]) -> int | None:
    """The median step between neighbours; None unless at least half the steps are known and positive."""
    steps = [b - a for a, b in itertools.pairwise(times) if a is not None and b is not None and b > a]
    return median_low(steps) if 2 * len(steps) >= len(times) else None


def _is_regular(times: list[int]) -> bool:
    """Whether no step between sorted times is far above the median, as a corrupt timestamp would cause."""
    steps = [after - before for before, after in itertools.pairwise(times)]
    return not steps or max(steps) <= 8 * median_low(steps)


def _best_effort(stamps: Sequence[FrameTimestamps]) -> list[int | None]:
    """Choose each frame's pts or dts, whichever has gone backwards less often, as FFmpeg does."""
    best: list[int | None] = []
    faulty_pts = faulty_dts = 0
    last_pts = last_dts = -(2**62)
    for stamp in stamps:
        if stamp.dts is not None:
            faulty_dts += stamp.dts <= last_dts
            last_dts = stamp.dts
        elif stamp.pts is not None:
            last_dts = stamp.pts
        if stamp.pts is not None:
            faulty_pts += stamp.pts <= last_pts
            last_pts = stamp.pts
        elif stamp.dts is not None:
            last_pts = stamp.dts
        by_pts = stamp.pts is not None and (faulty_pts <= faulty_dts or stamp.dts is None)
        best.append(stamp.pts if by_pts else stamp.dts)
    return best


def _interpolate(times: Sequence[int | None], step: int) -> list[int]:
    """Make timestamps strictly increasing: keep the longest consistent subsequence, interpolate the rest."""
    known = {index: time for index, time in enumerate(times) if time is not None}
    # If each frame has its own tick, time minus index never decreases.
    anchors = _longest_run({index: time - index for index, time in known.items()})
    if not anchors:
        return [index * step for index in range(len(times))]
    result = [0] * len(times)
    first, last = anchors[0], anchors[-1]
    for index in range(first + 1):
        result[index] = known[first] - (first - index) * step
    for left, right in itertools.pairwise(anchors):
        begin, end = known[left], known[right]
        for index in range(left + 1, right + 1):
            result[index] = begin + (end - begin) * (index - left) // (right - left)
    for index in range(last + 1, len(times)):
        result[index] = known[last] + (index - last) * step
    return result


def _longest_run(values: dict[int, int]) -> list[int]:
    """The keys of the longest non-decreasing subsequence of the values; the earliest if there are several."""
    tails: list[int] = []
    ends: list[int] = []
    successor: dict[int, int | None] = {}
    # Patience sorting prefers later elements, so it runs on the reversed and negated values.
    for key, value in reversed(values.items()):
        length = bisect_right(tails, -value)
        successor[key] = ends[length - 1] if length else None
        tails[length : length + 1] = [-value]
        ends[length : length + 1] = [key]
    run = ends[-1:]
    while run and (following := successor[run[-1]]) is not None:
        run.append(following)
    return run
