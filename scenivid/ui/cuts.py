"""Finds the scene cuts of a source a few seconds at a time, for the timeline, previews and new jobs."""

from __future__ import annotations

import time
from contextlib import suppress
from fractions import Fraction
from itertools import pairwise
from math import ceil, floor
from pathlib import Path

from scenivid.engine.shots.entries import ShotEntry, errors_at, read_entries
from scenivid.errors import ConfigError, InputError
from scenivid.machine.paths import cached_by_file
from scenivid.machine.times import FrameCount
from scenivid.motion.consistency import working_size
from scenivid.stages.analyse.cuts import THUMBNAIL_SIDE, CutDetector
from scenivid.ui.choices import Choices, exact_time
from scenivid.ui.sources import SourceFile, open_at
from scenivid.video.frame_clock import FrameClock
from scenivid.video.reading.settings import ReadSettings

MAX_CUT_SEARCH_S = 30.0
"""Seconds that one request may search for scene cuts."""
CUT_HISTORY = 6
"""Frames before the range that the cut detector sees, since it compares each frame with the last few."""
STEP_S = 2.5
"""Seconds that `find_last_cut` searches at a time. It divides the five seconds that the timeline searches at
a time, so that those frames aren't decoded again."""
_CHECK_WAIT_S = 2.0
"""Seconds for which a submission waits for cuts. The run checks what is undecided by then."""


def cuts_between(source: SourceFile, start: float, end: float) -> list[float]:
    """Return the times of the frames that begin a new shot, with `start` < time <= `end`.

    Raises:
        ConfigError: the range is empty or longer than `MAX_CUT_SEARCH_S`.
        InputError: the source can't be read there.
    """
    if not 0 < end - start <= MAX_CUT_SEARCH_S:
        raise ConfigError(f"end must be after start, by at most {MAX_CUT_SEARCH_S:g} seconds")
    if source.still or (source.duration is not None and start >= source.duration):
        return []
    searched = _searched_ranges(source.path).setdefault(source.reading, {})
    for (first, last), cuts in searched.copy().items():  # other threads add to it
        if first <= start and end <= last:
            return [cut for cut in cuts if start < cut <= end]
    return searched.setdefault((start, end), _search_cuts(source, start, end))


def find_last_cut(source: SourceFile, start: Fraction, end: Fraction, deadline: float) -> Fraction | None:
    """The time of the last cut up to `end`, or else `start`; None if `time.monotonic` passes `deadline`."""
    for index in reversed(range(floor(start / STEP_S), ceil(end / STEP_S))):
        if time.monotonic() > deadline:
            return None
        found = cuts_between(source, index * STEP_S, (index + 1) * STEP_S)
        if cuts := [cut for cut in found if round(float(start), 6) < cut <= round(float(end), 6)]:
            return Fraction(cuts[-1])
    return start


def check_shot_times(source: SourceFile, choices: Choices) -> None:
    """Raise `ConfigError` if an entry of `shots` is beyond the end, or shares its shot with another."""
    clock = FrameClock(source.path, source.reading, source.title)
    located: list[tuple[Fraction, ShotEntry]] = []
    for entry in read_entries(choices.shots) or ():
        with errors_at(entry.place):
            time_s = clock.seconds(entry.at)
            if source.duration is not None and time_s >= source.duration:
                raise ConfigError(f"the time is beyond the end of {source.title} ({source.duration:.3f} s)")
        located.append((clock.seconds(FrameCount(entry.find_frame(clock))), entry))
    located.sort(key=lambda pair: pair[0])
    deadline = time.monotonic() + _CHECK_WAIT_S
    for (start, earlier), (end, later) in pairwise(located):
        # The entries of `scenivid shots` have no options, and stay valid even if a faint cut is missed here.
        needs_cut = not later.cut and (earlier.options or later.options)
        with suppress(InputError):  # the run reports damage, or skips it
            if start == end or (needs_cut and find_last_cut(source, start, end, deadline) == start):
                raise ConfigError(
                    f"{later.place}: this is the same shot as {earlier.place.partition(': ')[2]}:"
                    " merge them, or add cut = true to the later one"
                )


@cached_by_file
def _searched_ranges(path: Path) -> dict[ReadSettings, dict[tuple[float, float], list[float]]]:
    """For each way of reading a file, the cuts in each range that has been searched; the caller fills it."""
    return {}


def _search_cuts(source: SourceFile, start: float, end: float) -> list[float]:
    frame_s = 1 / max(source.rate_hz, 1.0)
    first = max(0.0, start - CUT_HISTORY * frame_s)
    detector, times = CutDetector(), []
    with open_at(source, exact_time(first)) as reader:
        reader.size = working_size(source.height, source.width, THUMBNAIL_SIDE)  # scaled before it is RGB
        for clip in reader.sdr_clips(1):
            if (time_s := round(float(clip.pts[0] - reader.info.start), 6)) > end:
                break
            if detector.cuts(clip)[0]:
                times.append(time_s)
    return [time_s for time_s in times[1:] if time_s > start]  # the first frame always begins a shot
