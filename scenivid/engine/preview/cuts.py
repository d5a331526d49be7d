"""Finds the scene cuts of a source a few seconds at a time, for the timeline, previews and new jobs."""

from __future__ import annotations

import time
from collections.abc import Hashable
from fractions import Fraction
from math import ceil, floor
from pathlib import Path

from scenivid.engine.preview.footage import Footage, open_at
from scenivid.errors import ConfigError
from scenivid.machine.paths import cached_by_file
from scenivid.motion.consistency import working_size
from scenivid.stages.analyse.cuts import THUMBNAIL_SIDE, CutDetector

MAX_CUT_SEARCH_S = 30.0
"""Seconds that one request may search for scene cuts."""
CUT_HISTORY = 6
"""Frames before the range that the cut detector sees, since it compares each frame with the last few."""
STEP_S = 2.5
"""Seconds that `find_last_cut` searches at a time. It divides the five seconds that the timeline searches at
a time, so that those frames aren't decoded again."""


def cuts_between(source: Footage, start: float, end: float) -> list[float]:
    """Return the times of the frames that begin a new shot, with `start` < time <= `end`.

    Raises:
        ConfigError: the range is empty or longer than `MAX_CUT_SEARCH_S`.
        InputError: the source can't be read there.
    """
    if not 0 < end - start <= MAX_CUT_SEARCH_S:
        raise ConfigError(f"end must be after start, by at most {MAX_CUT_SEARCH_S:g} seconds")
    if source.still or (source.duration is not None and start >= source.duration):
        return []
    stored = source.path if source.path.exists() else source.path.parent  # a pattern has only its folder
    searched = _searched_ranges(stored).setdefault((source.path, source.reading), {})
    for (first, last), cuts in searched.copy().items():  # other threads add to it
        if first <= start and end <= last:
            return [cut for cut in cuts if start < cut <= end]
    return searched.setdefault((start, end), _search_cuts(source, start, end))


def find_last_cut(source: Footage, start: Fraction, end: Fraction, deadline: float) -> Fraction | None:
    """The time of the last cut up to `end`, or else `start`; None if `time.monotonic` passes `deadline`."""
    for index in reversed(range(floor(start / STEP_S), ceil(end / STEP_S))):
        if time.monotonic() > deadline:
            return None
        found = cuts_between(source, index * STEP_S, (index + 1) * STEP_S)
        if cuts := [cut for cut in found if round(float(start), 6) < cut <= round(float(end), 6)]:
            return Fraction(cuts[-1])
    return start


@cached_by_file
def _searched_ranges(path: Path) -> dict[Hashable, dict[tuple[float, float], list[float]]]:
    """For each way of reading a file, the cuts in each range that has been searched; the caller fills it."""
    return {}


def _search_cuts(source: Footage, start: float, end: float) -> list[float]:
    frame_s = 1 / max(source.rate_hz, 1.0)
    first = max(0.0, start - CUT_HISTORY * frame_s)
    detector, times = CutDetector(), []
    with open_at(source, Fraction(first)) as reader:
        reader.size = working_size(source.height, source.width, THUMBNAIL_SIDE)  # scaled before it is RGB
        for clip in reader.sdr_clips(1):
            if (time_s := round(float(clip.pts[0] - reader.info.start), 6)) > end:
                break
            if detector.cuts(clip)[0]:
                times.append(time_s)
    return [time_s for time_s in times[1:] if time_s > start]  # the first frame always begins a shot
