"""A source as every pass sees it: its frames, its cuts, and what earlier passes have stored about it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import Any

from scenivid.engine.analysis.cuts import SourceCuts
from scenivid.engine.analysis.frames import SourceFrames
from scenivid.engine.analysis.store import load_value, save_value
from scenivid.engine.settings import StylizeSettings, shot_entries
from scenivid.engine.shots.entries import list_edits, locate_entries
from scenivid.video.frame_clock import FrameClock
from scenivid.video.open import VideoScan, open_video
from scenivid.video.reading.reader import VideoReader
from scenivid.video.reading.settings import ReadSettings


@dataclass(frozen=True, eq=False)
class SourceAnalysis(SourceFrames):
    """It is cheap to create, and all analyses of one content share what they find. It isn't thread-safe.

    A pipe has only `watch`.
    """

    edits: Mapping[int, bool] = field(default_factory=dict)
    """The frames at which the user has added (True) or removed (False) a cut."""

    @classmethod
    def of(cls, reader: VideoReader, settings: StylizeSettings) -> SourceAnalysis:
        """The analysis for a run with these settings. Raises `ConfigError` as `locate_entries` does."""
        entries = () if reader.seconds is None else shot_entries(settings)
        edits = list_edits(locate_entries(entries, open_clock(reader, settings.reading))) if entries else {}
        return cls(reader, settings.reading, settings.lut, edits)

    @classmethod
    def open(cls, path: Path, settings: StylizeSettings | None = None) -> SourceAnalysis:
        """The same for a path, with the errors of `open_video`."""
        settings = settings or StylizeSettings()
        with open_video(path, how=settings.reading) as reader:
            return cls.of(reader, settings)

    @cached_property
    def cuts(self) -> SourceCuts:
        return SourceCuts(self, self.edits)

    def watch(self) -> SourceCuts:
        """The cuts, which the reader records on its way. The first call must precede the reading."""
        if not isinstance(self.reader.watcher, SourceCuts):
            self.reader.watcher = self.cuts
        return self.reader.watcher

    def load(self, *inputs: object) -> Any:
        """What `save` has stored for these inputs, or None. Both work only within `reuse_analysis`."""
        return load_value(self.name_entry(*inputs))

    def save(self, value: object, *inputs: object) -> None:
        """Store a value of the types that `save_states` takes. It must hold no pixels and no embeddings."""
        save_value(self.name_entry(*inputs), value)


def open_clock(reader: VideoReader, reading: ReadSettings) -> FrameClock:
    """The clock of a reader's source. It needn't read the times of a video again."""
    scan = None if reader.timeline is None else VideoScan(reader.info, reader.timeline)
    return FrameClock(reader.info.path, reading, scan=scan)
