"""The one list of a source's scene cuts, which every command and interface uses.

It is filled only as far as somebody asks, and is cached by the source's content. A reader that decodes the
frames anyway fills it on the way, so a run decodes nothing twice, and a pipe has the cuts of a file.
"""

from __future__ import annotations

import time
import zlib
from collections.abc import Generator, Iterator, Mapping
from contextlib import closing
from copy import copy
from fractions import Fraction
from functools import cached_property, lru_cache
from itertools import count
from math import inf

import numpy as np
from numpy.typing import NDArray

from scenivid.engine.analysis.frames import SourceFrames
from scenivid.machine.compiled_cache import cut_cache, file_checksum
from scenivid.pixels import Clip
from scenivid.stages.analyse import cuts as detection
from scenivid.video.colour_conversion import Lut
from scenivid.video.random_access import SEEK_DISTANCE, frame_index_at
from scenivid.video.reading.reader import thumbnail_info, thumbnail_size
from scenivid.video.sampling import read_frames

SEARCH_FRAMES = 250
"""Frames that are searched for a shot's ends at a time, so that a long source isn't read whole."""
_UNKNOWN, _NO_CUT, _CUT = range(3)
"""What is known about a frame. One that can't be decoded stays unknown."""
_WARM_UP = 12
"""Frames that the detector sees before its decisions count. It remembers four, and its decisions on those."""


class SourceCuts:
    """Says which frames of a source begin a shot. Frames count from the source's first; not thread-safe."""

    def __init__(self, frames: SourceFrames, edits: Mapping[int, bool]) -> None:
        """Log footage needs its LUT for its contrast. `edits` are as in `SourceAnalysis`."""
        self.edits = edits
        self._frames, self._source = frames, frames.reader
        self._lut = None if frames.reader.info.color.hdr else frames.lut  # thumbnails are tone-mapped already
        self._piped: set[Fraction] = set()
        """The timestamps of the cuts in a pipe, whose frames have no indices."""
        self._search: Generator[int, None, None] | None = None
        self._searched = range(0)

    @property
    def is_complete(self) -> bool:
        """Whether every frame has been decoded and judged."""
        return self._source.seconds is not None and bool(self._states.all())

    def knows(self, frames: range) -> bool:
        """Whether these frames of a file have been judged."""
        return bool(self._states[frames.start : frames.stop].all())

    def begins_shot(self, pts: Fraction) -> bool:
        """Whether a frame does. In a pipe, the reader must have reached it."""
        if self._source.seconds is None:
            return pts in self._piped
        return self._is_cut(frame_index_at(self._source, pts))

    def between(self, first: int, last: int) -> list[int]:
        """The frames after `first` and up to `last` that begin a shot."""
        with closing(self):
            return [frame for frame in range(first + 1, last + 1) if self._is_cut(frame)]

    def find_start(self, frame: int, earliest: int = 0) -> int:
        """The first frame of this one's shot, or `earliest` if that is later."""
        for last in range(frame, earliest, -SEARCH_FRAMES):
            if found := self.between(max(last - SEARCH_FRAMES, earliest), last):
                return found[-1]
        return earliest

    def separate(self, first: int, last: int, deadline: float = inf) -> bool:
        """Whether a cut follows `first`, up to `last`; also true once `time.monotonic` passes `deadline`."""
        with closing(self):
            return any(time.monotonic() > deadline or self._is_cut(one) for one in range(first + 1, last + 1))

    def detects(self, frame: int) -> bool:
        """Whether a frame begins a shot without the `edits`."""
        if self._states[frame] == _UNKNOWN:
            self._search_to(frame)
        elif frame > self._searched.stop + SEEK_DISTANCE:
            self.close()
        return bool(self._states[frame] == _CUT)

    def record(self, thumbnails: Iterator[Clip]) -> Generator[int, None, None]:
        """Judge consecutive clips, and yield the index of each one's last frame."""
        detector = detection.CutDetector()
        clips = thumbnails if self._lut is None else map(Lut(self._lut), thumbnails)
        seen = count()
        try:
            for clip in clips:
                for pts, is_cut in zip(clip.pts, detector.cuts(clip), strict=True):
                    frame = self._store(pts, is_cut, next(seen))
                yield frame
        finally:
            if self._source.seconds is not None:
                self._save()

    def close(self) -> None:
        """End a search that `begins_shot` has left open. Closing the source does so too."""
        if self._search is not None:
            self._search.close()
        self._search, self._searched = None, range(0)

    def _store(self, pts: Fraction, is_cut: bool, seen: int) -> int:
        """Keep the decision of a detector that has seen this many frames before; return the frame's index."""
        if self._source.seconds is None:
            self._piped.update([pts] if is_cut else ())
            return seen
        frame = frame_index_at(self._source, pts)
        if seen >= min(frame, _WARM_UP) and self._states[frame] == _UNKNOWN:
            self._states[frame] = _CUT if is_cut else _NO_CUT
        return frame

    def _is_cut(self, frame: int) -> bool:
        return self.edits[frame] if frame in self.edits else self.detects(frame)

    def _search_to(self, frame: int) -> None:
        """Decode a frame that no reader has recorded, such as one of the first few of an excerpt."""
        if self._search is None or not self._searched.start <= frame <= self._searched.stop + SEEK_DISTANCE:
            self.close()
            self._search, self._searched = self._read_from(max(0, frame - _WARM_UP)), range(frame, 0)
            self._source.companions.callback(self.close)
        while self._searched.stop <= frame:
            self._searched = range(self._searched.start, next(self._search, len(self._states)) + 1)

    def _read_from(self, first: int) -> Generator[int, None, None]:
        source = copy(self._source)
        source.info, source.profile = thumbnail_info(source.info), b""
        frames = range(first, len(self._states))
        size = thumbnail_size(source.info)
        with closing(read_frames(source, frames, size, self._frames.reading, None)) as read:
            yield from self.record(clip for _, clip in read)

    def _save(self) -> None:
        """Cache what is known, unless it may come from a file that has replaced the source."""
        if self._frames.is_unchanged:
            cut_cache().write(self._key, zlib.compress(self._load().tobytes()))
        else:
            _shared_states.cache_clear()

    @cached_property
    def _key(self) -> str:
        return self._frames.name_entry(file_checksum(detection.__file__))

    @cached_property
    def _states(self) -> NDArray[np.uint8]:
        return self._load()

    def _load(self) -> NDArray[np.uint8]:
        """Add what other processes have found to what this one has."""
        assert self._source.seconds is not None
        states = _shared_states(self._key, len(self._source.seconds))
        if stored := cut_cache().read(self._key):
            found = np.frombuffer(zlib.decompress(stored), np.uint8)
            np.copyto(states, found, where=states < found)
        return states


@lru_cache(maxsize=16)
def _shared_states(key: str, frames: int) -> NDArray[np.uint8]:
    """The state of each frame of a source, for all searches of this process."""
    return np.full(frames, _UNKNOWN, np.uint8)
