"""Drops the frames of GIF, APNG and WebP animations that would be too short for browsers.

Browsers, and FFmpeg for GIF, show a frame of 10 ms or less for 100 ms, so a fast video would play in slow
motion.
"""

from __future__ import annotations

import contextlib
from fractions import Fraction
from types import TracebackType

from scenivid.pixels import Clip, StoredClip
from scenivid.video.writing.interface import VideoWriter

_TOO_SHORT = Fraction(1, 100)
"""Seconds of a frame that browsers don't honour."""
_JITTER = Fraction(9, 10)
"""Share of the shortest duration that still counts as a whole one: the times of phone videos vary."""


class AnimationWriter(VideoWriter):
    """Passes on the frames that last long enough; each is shown until the next, the last until the end."""

    def __init__(self, writer: VideoWriter, suffix: str, tick: Fraction, rate_hz: Fraction) -> None:
        """`tick`: the unit of time of the format, in seconds; `rate_hz`: of the source."""
        self.encoder, self.notes, self.depth = writer.encoder, writer.notes, writer.depth
        self._writer, self._suffix, self._tick = writer, suffix, tick
        self._shortest = _TOO_SHORT + tick
        self._usual = 1 / rate_hz if rate_hz > 0 else self._shortest
        self._held: list[Clip] = []
        """The last two frames that were chosen: the very last may turn out too short."""
        self._first = self._end = Fraction(0)
        self._given = self._written = 0

    def write(self, clip: Clip | StoredClip) -> None:
        """Append frames; see `VideoWriter.write`."""
        if isinstance(clip, StoredClip):
            raise ValueError("expected RGB")
        for index, pts in enumerate(clip.pts):
            if not self._given:
                self._first = pts
            self._given += 1
            self._end = pts + ((clip.durations[index] if clip.durations else None) or self._usual)
            if not self._held or self._lasts(self._held[-1].pts[0], pts):
                self._held.append(clip.part(index, index + 1))
            if len(self._held) > 2:
                self._pass_on(self._held[1].pts[0])

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if kind is not None:
            self._writer.__exit__(kind, error, trace)
            return
        with contextlib.ExitStack() as stack:
            stack.push(self._writer)
            if len(self._held) == 2 and not self._lasts(self._held[1].pts[0], self._end):
                self._held.pop()
            if len(self._held) == 2:
                self._pass_on(self._held[1].pts[0])
            if self._held:
                self._pass_on(self._end)
        if self._written < self._given:
            self.notes.append(
                f"{self._given - self._written} of {self._given} frames omitted to keep the speed: "
                f"browsers slow down {self._suffix} frames shorter than {self._shortest * 1000} ms"
            )

    def _ticks(self, begin: Fraction, end: Fraction) -> Fraction:
        """Seconds between two times as the file stores them."""
        return (
            round((end - self._first) / self._tick) - round((begin - self._first) / self._tick)
        ) * self._tick

    def _lasts(self, begin: Fraction, end: Fraction) -> bool:
        return self._ticks(begin, end) >= self._shortest and end - begin >= _JITTER * self._shortest

    def _pass_on(self, until: Fraction) -> None:
        frame = self._held.pop(0)
        duration = max(self._ticks(frame.pts[0], until), self._shortest)
        self._writer.write(Clip(frame.array, frame.pts, (duration,), frame.opacity))
        self._written += 1
