"""Times as users write them: seconds, frame numbers and timecodes.

The web UI (web/src/ui/i18n.ts) reads the same forms; tests/times.json has the cases on which both must agree.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from fractions import Fraction
from math import floor

from scenivid.errors import ConfigError

FORMS = "seconds (12.5), minutes:seconds (1:02.5), a frame number (98f) or a timecode (0:00:04:09)"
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
    """Format the time of a frame. Rounding it up would select the next one."""
    return f"{floor(seconds * 10**6) / 10**6:.6f}"
