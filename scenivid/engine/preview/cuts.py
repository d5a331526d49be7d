"""Asks for the cuts of a source a few seconds at a time, for the timeline, previews and new jobs."""

from __future__ import annotations

import time
from collections.abc import Iterable, Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path

import numpy as np

from scenivid.engine.analysis.cuts import SourceCuts
from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.preview.footage import Footage, cached_scan, open_at
from scenivid.engine.shots.entries import ShotEntry, check_shots_differ, list_edits, locate_entries
from scenivid.errors import ConfigError
from scenivid.video.frame_clock import FrameClock

MAX_CUT_SEARCH_S = 30.0
"""Seconds that one request may search for scene cuts."""
_STEP_FRAMES = 75
"""Frames that `find_last_cut` searches at a time."""
_CHECK_WAIT_S = 2.0
"""Seconds for which `check_entries` waits for cuts. The run checks what is undecided by then."""


def cuts_between(
    source: Footage,
    start: float,
    end: float,
    lut: Path | None = None,
    edits: Mapping[int, bool] | None = None,
) -> list[float]:
    """Return the times of the frames that begin a new shot, with `start` < time <= `end`.

    Raises:
        ConfigError: the range is empty or longer than `MAX_CUT_SEARCH_S`.
        InputError: the source can't be read there.
    """
    if not 0 < end - start <= MAX_CUT_SEARCH_S:
        raise ConfigError(f"end must be after start, by at most {MAX_CUT_SEARCH_S:g} seconds")
    if source.still or (source.duration is not None and start >= source.duration):
        return []
    with open_at(_skipping_damage(source), None) as reader:
        assert reader.seconds is not None
        times = reader.seconds.round(6)
        first, last = np.searchsorted(times, (round(max(start, 0), 6), round(end, 6)), "right") - 1
        cuts = SourceAnalysis(reader, source.reading, lut, edits or {}).cuts
        return [float(times[one]) for one in cuts.between(first, last)]


def find_last_cut(cuts: SourceCuts, first: int, last: int, deadline: float) -> int | None:
    """The last cut up to frame `last`, or else `first`; None if `time.monotonic` passes `deadline`."""
    for end in range(last, first, -_STEP_FRAMES):
        if end < last and time.monotonic() > deadline:
            return None
        if found := cuts.between(max(end - _STEP_FRAMES, first), end):
            return found[-1]
    return first


def check_entries(source: Footage, entries: Iterable[ShotEntry], title: str, lut: Path | None) -> None:
    """Raise the `ConfigError` that a run would raise for these entries, as far as that is quick."""
    clock = FrameClock(source.path, source.reading, title, cached_scan(source.path))
    located = locate_entries(entries, clock)
    with open_at(_skipping_damage(source), None) as reader:
        cuts = SourceAnalysis(reader, source.reading, lut, list_edits(located)).cuts
        check_shots_differ(located, partial(cuts.separate, deadline=time.monotonic() + _CHECK_WAIT_S))


def _skipping_damage(source: Footage) -> Footage:
    """The run reports damage, or skips it."""
    return replace(source, reading=replace(source.reading, on_error="skip"))
