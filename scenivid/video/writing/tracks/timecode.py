"""The timecode of a video's first frame (SMPTE ST 12-1), which counts at its own rate."""

from __future__ import annotations

import re
from dataclasses import dataclass, replace
from fractions import Fraction
from math import ceil

_TIMECODE = re.compile(r"(\d\d?):(\d\d):(\d\d)([:;.])(\d{1,3})")
_ROUNDING_FRAMES = Fraction(1, 10)
"""The maximum error of frame times, in frames, in containers that count milliseconds."""
_RATE_TOLERANCE = 0.1
"""The share by which missing frames may lower a video's average rate."""
_MAX_TRACK_RATE_HZ = 255
"""A timecode track stores its frames per second in one byte."""


@dataclass(frozen=True)
class Timecode:
    """A number of frames since midnight."""

    frames: int
    rate_hz: Fraction
    drops: bool
    """Whether the first two numbers (four at 59.94 Hz) of each minute except every tenth are skipped."""

    @classmethod
    def parse(cls, text: str, rate_hz: Fraction) -> Timecode | None:
        """Read a timecode, in which a `;` marks drop-frame counting; None if it is invalid."""
        match = _TIMECODE.fullmatch(text.strip())
        per_second = round(rate_hz)
        if match is None or per_second <= 0:
            return None
        hours, minutes, seconds, separator, frames = match.groups()
        midnight = cls(0, rate_hz, separator != ":" and per_second % 30 == 0)
        total_minutes = int(hours) * 60 + int(minutes)
        skipped = midnight._skipped * (total_minutes - total_minutes // 10)
        total_seconds = total_minutes * 60 + int(seconds)
        return replace(midnight, frames=total_seconds * per_second + int(frames) - skipped)

    def advance(self, seconds: Fraction, video_rate_hz: Fraction, keeps_rate: bool) -> Timecode:
        """The timecode of the first frame at least `seconds` later.

        Cameras count a video of 50 fps at 25. Such a timecode is converted to the video's rate if the frame
        lies between two counts, or if the output can't store another rate.

        Args:
            keeps_rate: whether the output stores the rate of its timecode.
        """
        ratio = video_rate_hz / self.rate_hz
        factor = round(ratio)
        if abs(ratio - factor) > _RATE_TOLERANCE * factor:
            factor = 1
        steps = ceil(seconds * self.rate_hz * factor - _ROUNDING_FRAMES)
        if keeps_rate and (steps % factor == 0 or self.rate_hz * factor > _MAX_TRACK_RATE_HZ):
            return replace(self, frames=self.frames + steps // factor)
        return replace(self, frames=self.frames * factor + steps, rate_hz=self.rate_hz * factor)

    def __str__(self) -> str:
        per_second, skipped = round(self.rate_hz), self._skipped
        tens, rest = divmod(self.frames, 600 * per_second - 9 * skipped)
        short_minutes = 9 * tens + max(0, rest - skipped) // (60 * per_second - skipped)
        seconds, frame = divmod(self.frames + skipped * short_minutes, per_second)
        clock = f"{seconds // 3600 % 24:02d}:{seconds // 60 % 60:02d}:{seconds % 60:02d}"
        digits = 3 if per_second > 100 else 2
        return f"{clock}{';' if self.drops else ':'}{frame:0{digits}d}"

    @property
    def _skipped(self) -> int:
        """The numbers that are skipped at the start of a minute."""
        return round(self.rate_hz) // 15 if self.drops else 0
