"""Single frames of a film, by their numbers."""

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

_FAR = 48
"""Frames ahead from which a film is reopened at the frame wanted instead of decoded up to it."""
_SOON_S = 1e-6
"""Seconds added to a time before it is looked up, since times are rounded."""


class IndexedReader:
    """A film that is read forward, skipping frames that aren't wanted. One thread at a time."""

    def __init__(self, path: Path, how: ReadSettings) -> None:
        """Open it.

        Raises:
            InputError, ConfigError: as `open_video`.
        """
        self._path, self._how = path, how
        self._looked = scan_video(path, how)
        self.reader = self._open()
        self._clips: Iterator[Clip] | None = None
        self._now: Clip | None = None
        self.number = -1
        """Index of the frame that was returned last."""

    def frame(self, number: int) -> Clip:
        """The frame of this number, the first after it that can be decoded, or else the last one.

        Args:
            number: not below the one before.
        """
        seconds = self.reader.seconds
        if seconds is not None and number > self.number + _FAR:
            self.reader.close()
            at = self.reader.info.start + Fraction(float(seconds[number]) + _SOON_S)
            self.reader, self._clips = self._open(at), None
        if self._clips is None:
            self._clips = self.reader.clips(1)
        while self._now is None or self.number < number:
            clip = next(self._clips, None)
            if clip is None:
                break
            self._now = clip
            self.number = self.number + 1 if seconds is None else frame_index_at(self.reader, clip.pts[0])
        if self._now is None:
            raise InputError(f"{self._path} contains no frame")
        return self._now

    def _open(self, at: Fraction | None = None) -> VideoReader:
        if self._looked is None:
            return open_video(self._path, how=self._how, at=at)
        return open_scanned(self._looked, at=at, how=self._how)

    def close(self) -> None:
        """Let go of it; safe to call twice."""
        self.reader.close()


def frame_index_at(reader: VideoReader, pts: Fraction) -> int:
    """Number of the source's frame that is shown at `pts`."""
    assert reader.seconds is not None
    after = float(pts - reader.info.start) + _SOON_S
    return int(np.searchsorted(reader.seconds, after, "right")) - 1
