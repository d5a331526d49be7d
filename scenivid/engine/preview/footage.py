"""A source that is opened again and again at different times."""

from __future__ import annotations

from dataclasses import dataclass, replace
from fractions import Fraction
from pathlib import Path

from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.settings import StylizeSettings
from scenivid.machine.paths import cached_by_file
from scenivid.video.info import VideoInfo
from scenivid.video.open import VideoScan, open_scanned, open_video, scan_video
from scenivid.video.reading.reader import VideoReader
from scenivid.video.reading.settings import ReadSettings

_scan_file = cached_by_file(scan_video, 8)


@dataclass(frozen=True)
class Footage:
    """A video, an image or an image sequence."""

    path: Path
    width: int
    height: int
    rate_hz: float
    duration: float | None
    """Seconds."""
    still: bool
    """Whether it is a single image."""
    reading: ReadSettings
    """How a run would read it."""


def cached_scan(path: Path) -> VideoScan | None:
    """As `scan_video`. The frame times of a long video take longer to read than a frame."""
    return _scan_file(path) if path.is_file() else None


def open_at(source: Footage, start: Fraction | None) -> VideoReader:
    """Open a reader at `start`, reusing the file's cached frame times."""
    if scan := cached_scan(source.path):
        return open_scanned(scan, start, settings=source.reading)
    return open_video(source.path, start=start, how=source.reading)


def open_analysis(source: Footage, settings: StylizeSettings) -> SourceAnalysis:
    """The analysis that a run with these settings has."""
    with open_at(source, None) as reader:
        reader.info = with_tone_map(reader.info, settings.reading.tone_map)
        return SourceAnalysis.of(reader, settings)


def with_tone_map(info: VideoInfo, tone_map: str | None) -> VideoInfo:
    """Apply a run's `tone_map` to a cached description, which has the automatic curve."""
    if tone_map is None or tone_map == "auto":
        return info
    return replace(info, color=replace(info.color, tone_map=tone_map))
