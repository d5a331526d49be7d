"""Reading single frames of a video by index."""

from __future__ import annotations

from collections.abc import Iterator
from fractions import Fraction
from pathlib import Path

import numpy as np

from scenivid.errors import InputError
from scenivid.pixels import Clip
from scenivid.video.open import open_scanned, open_video, scan_video
from scenivid.video.reading.reader import VideoReader
from scenivid.video.reading.settings import ReadSettings

SEEK_DISTANCE = 48
"""For a jump of more frames than this, the reader seeks instead of decoding the frames in between."""
_EPSILON_S = 1e-6
"""Added to a time before it is looked up, since times are rounded."""


class IndexedReader:
    """Reads frames at non-decreasing indices, skipping the others. It is not thread-safe."""

    def __init__(self, path: Path, settings: ReadSettings) -> None:
        """Raises the same errors as `open_video`."""
        self._path, self._settings = path, settings
        self._scan = scan_video(path, settings)
        self.reader = self._open()
        self._clips: Iterator[Clip] | None = None
        self._current: Clip | None = None
        self.number = -1
        """Index of the frame that was returned last."""

    def frame(self, number: int) -> Clip:
        """Read frame `number`, the next one that can be decoded, or else the last one."""
        seconds = self.reader.seconds
        if seconds is not None and number > self.number + SEEK_DISTANCE:
            self.reader.close()
            at = self.reader.info.start + Fraction(float(seconds[number]) + _EPSILON_S)
            self.reader, self._clips = self._open(at), None
        if self._clips is None:
            self._clips = self.reader.clips(1)
        while self._current is None or self.number < number:
            clip = next(self._clips, None)
            if clip is None:
                break
            self._current = clip
            self.number = self.number + 1 if seconds is None else frame_index_at(self.reader, clip.pts[0])
        if self._current is None:
            raise InputError(f"{self._path} contains no frame")
        return self._current

    def _open(self, at: Fraction | None = None) -> VideoReader:
        if self._scan is None:
            return open_video(self._path, how=self._settings, at=at)
        return open_scanned(self._scan, at=at, settings=self._settings)

    def close(self) -> None:
        """Close the reader; safe to call twice."""
        self.reader.close()


def frame_index_at(reader: VideoReader, pts: Fraction) -> int:
    """Index of the source frame that is displayed at `pts`."""
    assert reader.seconds is not None
    seconds = float(pts - reader.info.start) + _EPSILON_S
    return int(np.searchsorted(reader.seconds, seconds, "right")) - 1
