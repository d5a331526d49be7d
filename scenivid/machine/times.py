"""Times as users write them (seconds, frame numbers and timecodes), and the rule from a time to a frame.

The web UI (web/src/ui/i18n.ts) has the same forms and rule; both must agree on the cases of tests/times.json.
"""

from __future__ import annotations

import re
from bisect import bisect_left
from collections.abc import Callable
from dataclasses import dataclass
from fractions import Fraction
from math import ceil, floor, inf

from scenivid.errors import ConfigError

FORMS = "seconds (12.5), minutes:seconds (1:02.5), a frame number (98f) or a timecode (0:00:04:09)"
ROUNDING_S = Fraction(1, 1000)
"""A time this close to the start of a frame is that frame's, since cut lists and containers round times."""
_FRAME_NUMBER = re.compile(r"(\d{1,9})f", re.ASCII)
_TIMECODE = re.compile(r"(\d{1,4}):(\d{1,4}):(\d{1,4}):(\d{1,4})", re.ASCII)


@dataclass(frozen=True)
class FrameCount:
    """A frame number or a timecode, which only a source can convert to seconds."""

    frames: int
    seconds: int | None = None
    """The whole seconds of a timecode."""

    def total(self, rate_hz: Fraction | float) -> int:
        """The number of frames. A timecode drops none: each of its seconds has 30 at 29.97 fps.

        Raises:
            ConfigError: a timecode has more frames than a second.
        """
        if self.seconds is None:
            return self.frames
        per_second = max(1, floor(rate_hz + Fraction(1, 2)))
        if self.frames >= per_second:
            raise ConfigError(
                f"{self} is not a timecode at {float(rate_hz):.5g} fps: end it with 00 to {per_second - 1:02}"
            )
        return self.seconds * per_second + self.frames

    def __str__(self) -> str:
        if self.seconds is None:
            return f"{self.frames}f"
        minutes, seconds = divmod(self.seconds, 60)
        return f"{minutes // 60}:{minutes % 60:02}:{seconds:02}:{self.frames:02}"


Time = Fraction | FrameCount
"""A `Fraction` is in seconds. Both are counted from a source's first frame, or are a length."""


@dataclass(frozen=True)
class FrameStarts:
    """When the frames of a source begin. Every option finds its frame here."""

    count: int
    seconds: Callable[[int], Fraction | float]
    """The start of a frame after the first one's, by its index."""

    @classmethod
    def at_rate(cls, count: int, rate_hz: Fraction) -> FrameStarts:
        return cls(count, lambda index: index / rate_hz)

    def position(self, time: Fraction | float) -> float:
        """The index of the frame that begins within `ROUNDING_S` of a time, or else halfway between two."""
        after = bisect_left(range(self.count), time, key=self.seconds)
        early = float(self.seconds(after) - time) if after < self.count else inf
        late = float(time - self.seconds(after - 1)) if after else inf
        if round(min(early, late), 6) > float(ROUNDING_S):
            return after - 0.5
        return after if early <= late else after - 1

    def frame_at(self, time: Fraction | float) -> int:
        """The first frame that begins at a time or later; `count` if there is none."""
        return ceil(self.position(time))

    def remove_rounding(self, time: Fraction) -> Fraction:
        """The exact start of a frame if `time` is rounded up from it, and else `time`."""
        frame = self.frame_at(time)
        return min(time, Fraction(self.seconds(frame))) if frame < self.count else time

    def window(self, start: Fraction | None, duration: Fraction | None) -> range:
        """The frames from `start` on, up to but without the frame at its end."""
        first = self.frame_at(start or 0)
        if duration is None:
            return range(first, self.count)
        end = self.remove_rounding(start or Fraction(0)) + duration  # both may have been rounded up
        has_first = first < self.count and self.seconds(first) < end
        return range(first, max(first + has_first, self.frame_at(end)))


def parse_time(text: str) -> Time | None:
    """Parse one of `FORMS`, 12.5s, or hours:minutes:seconds; None for other text."""
    text = text.strip()
    if match := _FRAME_NUMBER.fullmatch(text):
        return FrameCount(int(match[1]))
    if match := _TIMECODE.fullmatch(text):
        hours, minutes, seconds, frames = map(int, match.groups())
        return FrameCount(frames, 3600 * hours + 60 * minutes + seconds)
    if "e" in text.lower() or "/" in text:  # 1e999999999 would take all memory
        return None
    try:
        numbers = [Fraction(part) for part in text[:40].removesuffix("s").split(":")]
    except ValueError:
        return None
    if len(numbers) > 3 or min(numbers) < 0:
        return None
    return Fraction(sum(number * 60**power for power, number in enumerate(numbers[::-1])))


def check_span(duration: Time | None, end: Time | None) -> None:
    """Raise `ConfigError` if both are given, or if the duration is 0."""
    if duration is not None and end is not None:
        raise ConfigError("--end can't be combined with --duration: omit one of them")
    if duration in (0, FrameCount(0), FrameCount(0, 0)):
        raise ConfigError("duration must be more than 0 seconds")


def format_microseconds(seconds: Fraction) -> str:
    """Format the time of a frame. It is rounded down, as in stored jobs and fingerprints."""
    return f"{floor(seconds * 10**6) / 10**6:.6f}"
