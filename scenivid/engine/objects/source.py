"""The frames of a source as the tracker reads them, and what identifies them in the cache."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import closing
from fractions import Fraction
from functools import cached_property
from pathlib import Path

import numpy as np

from scenivid.engine.analysis import cache_prefix
from scenivid.engine.shots.cuts import SourceCuts
from scenivid.errors import ConfigError, InputError
from scenivid.imaging.filters import to_uint8
from scenivid.imaging.reduced_rgb import read_rgb
from scenivid.machine.compiled_cache import entry_name
from scenivid.machine.times import FrameStarts
from scenivid.motion.consistency import working_size
from scenivid.objects.sam import Image
from scenivid.video.container import is_pipe
from scenivid.video.digests import file_digest
from scenivid.video.open import open_video
from scenivid.video.reading.reader import VideoReader
from scenivid.video.reading.settings import ReadSettings
from scenivid.video.sampling import read_frames

NEEDS_FILE = "--object needs a file or an image sequence as the source, because it reads the frames twice"
_MATTE_SIDE = 640
"""The longer side of the frames that are tracked, and so of the mattes."""


class ObjectSource:
    """A video, an image sequence or an image: upright, in SDR and reduced. It keeps no file open."""

    def __init__(
        self,
        reader: VideoReader | None,
        reading: ReadSettings,
        lut: Path | None = None,
        cut_edits: Mapping[int, bool] | None = None,
    ) -> None:
        """`reader` may be closed, and its range doesn't matter. The other arguments are as in `SourceCuts`.

        Raises:
            ConfigError: the frames come from a pipe, a camera or arrays.
        """
        if reader is None or reader.seconds is None or is_pipe(reader.info.path):
            raise ConfigError(NEEDS_FILE)
        self.reader = reader
        self.starts = FrameStarts(len(reader.seconds), reader.seconds.item)
        self.size = working_size(reader.info.height, reader.info.width, _MATTE_SIDE)
        """Height and width of the mattes."""
        self.cuts = SourceCuts(reader, reading, lut, cut_edits)
        self._reading, self._lut = reading, lut

    @classmethod
    def open(
        cls,
        path: Path,
        reading: ReadSettings | None = None,
        lut: Path | None = None,
        cut_edits: Mapping[int, bool] | None = None,
    ) -> ObjectSource:
        """The same for a path, with the errors of `open_video`."""
        if is_pipe(path):
            raise ConfigError(NEEDS_FILE)
        reading = reading or ReadSettings()
        with open_video(path, how=reading) as reader:
            return cls(reader, reading, lut, cut_edits)

    @cached_property
    def identity(self) -> tuple[str, object]:
        """The `cache_prefix`, and all else that determines the frames."""
        return self._identify()

    def name_entry(self, *inputs: object) -> str:
        """Name what is cached about these frames."""
        return self.identity[0] + entry_name(self.identity, inputs)

    def frame_at(self, time_s: Fraction) -> int:
        """The frame that a time names. Raises `ConfigError` if that is beyond the end."""
        if time_s and time_s >= (end_s := self.seconds(self.starts.count)):
            raise ConfigError(
                f"the time is beyond the end, since the source ends at {end_s:.3f} s: choose an earlier one"
            )
        return min(self.starts.frame_at(time_s), self.starts.count - 1)

    def seconds(self, frame: int) -> float:
        """The start of a frame, or the end of the source for the index that follows the last."""
        if frame < self.starts.count:
            return float(self.starts.seconds(frame))
        info = self.reader.info
        return float(info.duration or self.starts.seconds(frame - 1) + 1 / info.rate_hz)

    def read(self, frames: Sequence[int]) -> list[Image]:
        """Read frames in any order. A damaged one is replaced by the nearest of the others.

        Raises:
            InputError: none can be read, or they are no longer those of `identity`.
        """
        indices, identity, path = sorted(set(frames)), self.identity, self.reader.info.path
        with closing(read_frames(self.reader, indices, self.size, self._reading, self._lut)) as clips:
            images = {index: to_uint8(np.dstack(list(read_rgb(clip, self.size)))) for index, clip in clips}
        if self._identify() != identity:
            raise InputError(f"{path} or its LUT was changed while --object read it: run the command again")
        if not images:
            raise InputError(f"{path}: --object can't read the frames at {self.seconds(frames[0]):.3f} s")
        return [images[one if one in images else min(images, key=lambda at: abs(at - one))] for one in frames]

    def _identify(self) -> tuple[str, object]:
        info = self.reader.info
        read_as = info.names, info.color.tone_map, self._reading.deinterlace
        try:
            lut = self._lut and file_digest(self._lut)
            return cache_prefix(info.path), (self.starts.count, read_as, lut)
        except OSError as exc:
            raise InputError(f"{exc.filename} can't be read: {exc.strerror}") from exc
