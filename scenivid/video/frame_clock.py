"""Converts frame numbers and timecodes to seconds, by the timestamps of a source's own frames.

The settings import this module, so it imports PyAV only when it reads a source.
"""

from __future__ import annotations

from bisect import bisect_left
from fractions import Fraction
from functools import cached_property
from itertools import accumulate
from pathlib import Path

from scenivid.errors import ConfigError, InputError
from scenivid.machine.times import FrameCount, Time, check_span
from scenivid.video.reading.settings import ReadSettings


class FrameClock:
    """The times of a source's frames. The source is read only for a `FrameCount`, and then once.

    Its methods raise `InputError` if the source can't be read or lacks a frame, and `ConfigError` for a pipe.
    """

    def __init__(self, source: Path, reading: ReadSettings | None = None, title: str | None = None) -> None:
        """`title` names the source in errors, in place of its path."""
        self._title = title or str(source)
        self._source = source
        self._reading = reading or ReadSettings()

    def seconds(self, time: Time) -> Fraction:
        """Return the seconds after the first frame. Those of a `FrameCount` are the start of that frame."""
        if not isinstance(time, FrameCount):
            return time
        number, last = time.total(self._rate_hz), len(self._edges) - 2
        if number > last:
            raise InputError(f"{self._title}: there is no frame at {time}: the last one is {last}f")
        return self._edges[number]

    def span(
        self, start: Time | None, duration: Time | None, end: Time | None = None
    ) -> tuple[Fraction | None, Fraction | None]:
        """Return the start and the duration in seconds. `end` is exclusive, and may be beyond the source's.

        Raises:
            ConfigError: both `duration` and `end` are given, or the range is empty.
        """
        check_span(duration, end)
        first_s = None if start is None else self.seconds(start)
        begin_s = first_s or Fraction(0)
        if end is not None:
            end_s = self._edge(end.total(self._rate_hz)) if isinstance(end, FrameCount) else end
            if end_s <= begin_s:
                raise ConfigError("--end must be later than --start: it names the first frame to leave out")
            return first_s, end_s - begin_s
        if isinstance(duration, FrameCount):
            count = duration.total(self._rate_hz)
            return first_s, self._edge(bisect_left(self._edges, begin_s) + count) - begin_s
        return first_s, duration

    def _edge(self, number: int) -> Fraction:
        """The start of a frame. Beyond the end, frames continue at the nominal rate."""
        last = min(number, len(self._edges) - 1)
        return self._edges[last] + (number - last) / self._rate_hz

    @cached_property
    def _rate_hz(self) -> Fraction:
        from scenivid.video.container import is_pipe
        from scenivid.video.open import probe

        if is_pipe(self._source):
            raise ConfigError("the frames of a pipe can't be counted in advance: give times in seconds")
        return probe(self._source, self._reading).rate_hz

    @cached_property
    def _edges(self) -> list[Fraction]:
        """The start of each frame, and the end of the last."""
        from scenivid.video.open import probe, scan_video
        from scenivid.video.reading.images.webp_reader import describe_webp, is_animated_webp

        if scan := scan_video(self._source, self._reading):
            assert scan.info.duration is not None
            return [*map(scan.timeline.seconds, range(len(scan.timeline))), scan.info.duration]
        if is_animated_webp(self._source):
            _, durations_ms = describe_webp(self._source, self._reading)
            return [Fraction(time, 1000) for time in accumulate(durations_ms, initial=0)]
        count = probe(self._source, self._reading).frames or 1
        return [number / self._rate_hz for number in range(count + 1)]
