"""Lists the shots of a source."""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass
from math import ceil
from pathlib import Path
from typing import Any

from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.keywords import keywords_in_errors
from scenivid.engine.settings import StylizeSettings, merge_settings
from scenivid.errors import ConfigError
from scenivid.video.container import is_pipe
from scenivid.video.open import open_video


@dataclass(frozen=True)
class Shot:
    """The frames from one cut to the next."""

    first_frame: int
    last_frame: int
    """Both are part of the shot, and are counted from 0."""
    start: float
    end: float
    """Seconds after the source's first frame. `end` is the `start` of the next shot."""

    @property
    def at(self) -> str:
        """The time of the first frame in milliseconds, for `start`, `end` or an entry of `shots`."""
        return f"{ceil(round(1000 * self.start, 3)) / 1000:.3f}"


def list_shots(source: Path | str, settings: StylizeSettings | None = None, **options: Any) -> list[Shot]:
    """Return the shots that `stylize` finds in a video or an image sequence, with the cuts of `shots`.

    The first call reads the whole source, and later ones find its cuts in the cache.

    Raises:
        InputError: the source can't be read.
        ConfigError: it is a pipe, or a setting is invalid.
    """
    with keywords_in_errors():
        return find_shots(Path(source), merge_settings(settings, options))


def find_shots(source: Path, settings: StylizeSettings) -> list[Shot]:
    """As `list_shots`, but errors name the flags of the command line."""
    if is_pipe(source):
        raise ConfigError("the shots of a pipe can't be listed: save the video as a file first")
    with open_video(source, "pyav", how=settings.reading) as reader:
        assert reader.seconds is not None
        cuts = SourceAnalysis.of(reader, settings).watch()
        if not cuts.is_complete:
            deque(reader.sdr_frames_at(()), 0)  # unlike the list's own search, this reports damage
        firsts = [0, *cuts.between(0, len(reader.seconds) - 1)]
    edges = [*map(float, reader.seconds), float(reader.info.duration or 0)]
    stops = [*firsts[1:], len(reader.seconds)]
    return [
        Shot(first, stop - 1, edges[first], edges[stop]) for first, stop in zip(firsts, stops, strict=True)
    ]
