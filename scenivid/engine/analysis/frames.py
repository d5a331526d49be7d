"""The frames of a source as the passes beside a run read them, and what identifies them in the cache."""

from __future__ import annotations

from collections.abc import Generator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from fractions import Fraction
from functools import cached_property
from pathlib import Path

from scenivid.engine.analysis.store import cache_prefix
from scenivid.errors import ConfigError, InputError
from scenivid.machine.compiled_cache import entry_name
from scenivid.machine.times import FrameStarts
from scenivid.pixels import Clip
from scenivid.video.container import is_pipe
from scenivid.video.digests import file_digest
from scenivid.video.random_access import frame_index_at
from scenivid.video.reading.reader import VideoReader
from scenivid.video.reading.settings import ReadSettings
from scenivid.video.sampling import read_frames


@dataclass(frozen=True, eq=False)
class SourceFrames:
    """It keeps no file open. Frames count from the source's first."""

    reader: VideoReader
    """It may be closed, and its range and size don't matter."""
    reading: ReadSettings = field(default_factory=ReadSettings)
    lut: Path | None = None

    @property
    def is_rereadable(self) -> bool:
        return self.reader.seconds is not None and not is_pipe(self.reader.info.path)

    @cached_property
    def starts(self) -> FrameStarts:
        assert self.reader.seconds is not None
        return FrameStarts(len(self.reader.seconds), self.reader.seconds.item)

    def frame_at(self, time_s: Fraction) -> int:
        """The frame that a time names. Raises `ConfigError` if that is beyond the end."""
        if time_s and time_s >= (end_s := self.seconds(self.starts.count)):
            raise ConfigError(
                f"the time is beyond the end, since the source ends at {end_s:.3f} s: choose an earlier one"
            )
        return min(self.starts.frame_at(time_s), self.starts.count - 1)

    def index_of(self, pts: Fraction) -> int:
        return frame_index_at(self.reader, pts)

    def seconds(self, frame: int) -> float:
        """The start of a frame, or the end of the source for the index that follows the last."""
        if frame < self.starts.count:
            return float(self.starts.seconds(frame))
        info = self.reader.info
        return float(info.duration or self.starts.seconds(frame - 1) + 1 / info.rate_hz)

    def read(self, frames: Sequence[int], size: tuple[int, int]) -> Generator[tuple[int, Clip], None, None]:
        """As `read_frames`."""
        return read_frames(self.reader, frames, size, self.reading, self.lut)

    def name_entry(self, *inputs: object) -> str:
        """Name what is cached about these frames. Raises `InputError` if the source can't be read."""
        return self._identity[0] + entry_name(self._identity, inputs)

    @property
    def is_unchanged(self) -> bool:
        """False if the source or its LUT has been replaced since the first entry was named."""
        with suppress(InputError):
            return self._identity == self._identify()
        return False

    @cached_property
    def _identity(self) -> tuple[str, str]:
        return self._identify()

    def _identify(self) -> tuple[str, str]:
        """The `cache_prefix`, and a digest of all else that determines the frames."""
        info = self.reader.info
        read_as = self.starts.count, info.names, info.color.tone_map, self.reading.deinterlace
        try:
            return cache_prefix(info.path), entry_name(read_as, self.lut and file_digest(self.lut))
        except OSError as exc:
            raise InputError(f"{exc.filename} can't be read: {exc.strerror}") from exc
