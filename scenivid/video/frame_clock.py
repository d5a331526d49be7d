"""Converts frame numbers and timecodes to seconds, by the timestamps of a source's own frames.

The settings import this module, so it imports PyAV only when it reads a source.
"""

from __future__ import annotations

from fractions import Fraction
from functools import cached_property
from itertools import accumulate, pairwise
from pathlib import Path
from typing import TYPE_CHECKING

from scenivid.errors import ConfigError, InputError
from scenivid.machine.times import FrameCount, FrameStarts, Time, check_span
from scenivid.video.reading.settings import ReadSettings

if TYPE_CHECKING:
    from scenivid.video.open import VideoScan

_NTSC_RATES = (24, 30, 48, 60, 120, 240)
"""The rates that also exist 1000/1001 times as fast."""


class FrameClock:
    """The times of a source's frames. The source is read only where they are needed, and then once.

    Its methods raise `InputError` if the source can't be read or lacks a frame, and `ConfigError` for a pipe.
    """

    def __init__(
        self,
        source: Path,
        reading: ReadSettings | None = None,
        title: str | None = None,
        scan: VideoScan | None = None,
    ) -> None:
        """`title` names the source in errors, in place of its path. A `scan` of it saves reading it."""
        self._title = title or str(source)
        self._source = source
        self._reading = reading or ReadSettings()
        self._scan = scan

    @property
    def starts(self) -> FrameStarts:
        return FrameStarts(len(self._edges) - 1, self._edges.__getitem__)

    @property
    def duration(self) -> Fraction:
        return self._edges[-1]

    def seconds(self, time: Time) -> Fraction:
        """Return the seconds after the first frame. Those of a frame number are the start of that frame."""
        if not isinstance(time, FrameCount):
            return time
        if (seconds := self._advance(0, time)) >= self._edges[-1]:
            raise self._no_frame_error(time)
        return seconds

    def span(
        self, start: Time | None, duration: Time | None, end: Time | None = None
    ) -> tuple[Fraction | None, Fraction | None]:
        """Return the start and the duration in seconds. `end` is exclusive, and may be beyond the source's.

        Raises:
            ConfigError: both `duration` and `end` are given, or the range is empty.
        """
        check_span(duration, end)
        first_s = None if start is None else self.seconds(start)
        if isinstance(duration, FrameCount):
            first = self.starts.frame_at(first_s or 0)
            if first == self.starts.count:
                raise self._no_frame_error(f"{float(first_s or 0):g} s or later")
            end = self._advance(first, duration)
        if end is None:
            assert not isinstance(duration, FrameCount)
            return first_s, duration
        end_s = self._advance(0, end) if isinstance(end, FrameCount) else end
        if end_s <= (first_s or 0):
            raise ConfigError("--end must be later than --start: it names the first frame to leave out")
        if first_s and not self._is_pipe:  # a reader counts the duration from there
            first_s = self.starts.remove_rounding(first_s)
        return first_s, end_s - (first_s or 0)

    def _advance(self, frame: int, count: FrameCount) -> Fraction:
        """The time that is a number of frames, or a timecode, after the start of a frame."""
        if count.seconds is None or self._variable_rate_hz is None:
            return self._edge(frame + count.total(self._rate_hz))
        # As in an editor, a timecode counts time, however many frames are missing or held.
        period_s = 1 / self._variable_rate_hz
        time = self._edges[frame] + count.total(self._variable_rate_hz) * period_s
        near_s = self._edges[self.starts.frame_at(time - period_s / 2)]  # frames jitter around their places
        return near_s if abs(near_s - time) <= period_s / 2 else time

    def _no_frame_error(self, time: object) -> InputError:
        return InputError(
            f"{self._title}: there is no frame at {time}: the last one is {self.starts.count - 1}f"
        )

    def _edge(self, number: int) -> Fraction:
        """The start of a frame. Beyond the end, frames continue at the average rate."""
        last = min(number, len(self._edges) - 1)
        return self._edges[last] + (number - last) / self._rate_hz

    @property
    def _is_pipe(self) -> bool:
        from scenivid.video.container import is_pipe

        return is_pipe(self._source)

    @cached_property
    def _rate_hz(self) -> Fraction:
        from scenivid.video.open import probe

        if self._is_pipe:
            raise ConfigError("the frames of a pipe can't be counted in advance: give times in seconds")
        return probe(self._source, self._reading).rate_hz

    @cached_property
    def _variable_rate_hz(self) -> Fraction | None:
        """The rate at which frames follow each other while none is held; None if the rate is constant."""
        rate_hz, starts = float(self._rate_hz), self._edges[:-1]
        if all(abs(float(start) * rate_hz - index) < 0.5 for index, start in enumerate(starts)):
            return None
        steps = sorted(float(later - earlier) for earlier, later in pairwise(starts))
        short = steps[len(steps) // 10]  # a few frames may come in bursts
        usual = [step for step in steps if 0.6 * short < step < 1.5 * short]
        measured_hz = len(usual) / sum(usual)
        whole = max(1, round(measured_hz))
        is_ntsc = whole in _NTSC_RATES and measured_hz < whole / 1.0005
        return Fraction(1000 * whole, 1001 if is_ntsc else 1000)

    @cached_property
    def _edges(self) -> list[Fraction]:
        """The start of each frame, and the end of the last."""
        from scenivid.video.open import probe, scan_video
        from scenivid.video.reading.images.webp_reader import describe_webp, is_animated_webp

        if scan := self._scan or scan_video(self._source, self._reading):
            assert scan.info.duration is not None
            return [*map(scan.timeline.seconds, range(len(scan.timeline))), scan.info.duration]
        rate_hz = self._rate_hz  # it refuses a pipe
        if is_animated_webp(self._source):
            _, durations_ms = describe_webp(self._source, self._reading)
            return [Fraction(time, 1000) for time in accumulate(durations_ms, initial=0)]
        count = probe(self._source, self._reading).frames or 1
        return [number / rate_hz for number in range(count + 1)]
