"""Checks the times in the `shots` of a new job against the cuts of its source."""

from __future__ import annotations

import time
from contextlib import suppress
from fractions import Fraction
from itertools import pairwise

from scenivid.engine.preview.cuts import find_last_cut
from scenivid.engine.shots.entries import ShotEntry, errors_at, read_entries
from scenivid.errors import ConfigError, InputError
from scenivid.machine.times import FrameCount
from scenivid.ui.choices import Choices
from scenivid.ui.sources import SourceFile
from scenivid.video.frame_clock import FrameClock

_CHECK_WAIT_S = 2.0
"""Seconds for which a submission waits for cuts. The run checks what is undecided by then."""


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
