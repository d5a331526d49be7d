"""Lets an effect look a few seconds ahead in a source that can be read more than once."""

from __future__ import annotations

import threading
from collections.abc import Generator
from fractions import Fraction
from math import ceil
from typing import TYPE_CHECKING

from scenivid.effects.scene import ANALYSIS_SIDE
from scenivid.engine.analysis.frames import SourceFrames
from scenivid.imaging.canvas import Canvas
from scenivid.motion.consistency import working_size
from scenivid.pixels import Clip
from scenivid.video.random_access import frame_index_at
from scenivid.video.sampling import should_seek

if TYPE_CHECKING:
    from scenivid.effects.sky.fades import LaterFrames

_LONGEST_S = 5


def read_later_frames(frames: SourceFrames | None) -> LaterFrames | None:
    """None for a pipe and for frames that a caller supplies."""
    return _LookAhead(frames) if frames and frames.reader.seconds is not None else None


class _LookAhead:
    """Reads on from one call to the next, so that a run's look-aheads decode no frame twice."""

    def __init__(self, frames: SourceFrames) -> None:
        self._read_frames, self._source = frames.read, frames.reader
        self._frames = frames.starts.count
        self._lock = threading.RLock()  # another thread may close the source
        self._clips: Generator[tuple[int, Clip], None, None] | None = None
        self._current = 0
        """The index of the frame from which the last call looked ahead."""
        self._last = 0
        """The index of the frame that was read last."""
        self._ahead: dict[int, Clip] = {}
        """The frames that were read after `_current`, since the next shot may begin among them."""

    def __call__(self, pts: Fraction) -> Generator[tuple[Fraction, Canvas], None, None]:
        current = frame_index_at(self._source, pts)
        stop = min(current + 1 + ceil(_LONGEST_S * self._source.info.rate_hz), self._frames)
        self._move_to(current)
        try:
            for index in range(current + 1, stop):
                if (clip := self._read(index)) is not None:
                    yield clip.pts[0], Canvas.of(clip)
        finally:
            if not self._source.is_reading:  # as in a preview, where nothing would close the reader later
                self._close()

    def _move_to(self, current: int) -> None:
        with self._lock:
            if current < self._current or should_seek(self._source, self._last, current):
                self._close()
            self._current = current
            self._ahead = {index: clip for index, clip in self._ahead.items() if index > current}

    def _read(self, wanted: int) -> Clip | None:
        with self._lock:
            clips = self._clips or self._open()
            while self._last < wanted:
                self._last, clip = next(clips, (self._frames, None))
                if clip is not None and self._last > self._current:
                    self._ahead[self._last] = clip
            return self._ahead.get(wanted)

    def _open(self) -> Generator[tuple[int, Clip], None, None]:
        info = self._source.info
        size = working_size(info.height, info.width, ANALYSIS_SIDE)
        # The current frame is included, because the next one is deinterlaced with it.
        self._clips = self._read_frames(range(self._current, self._frames), size)
        self._last = self._current
        if self._source.is_reading:
            self._source.companions.callback(self._close)
        return self._clips

    def _close(self) -> None:
        with self._lock:
            if self._clips is not None:
                self._clips.close()
            self._clips = None
            self._ahead = {}
