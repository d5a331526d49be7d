"""Finds the shots of a source without stylizing it, exactly as a run does."""

from __future__ import annotations

import sys
from collections.abc import Container, Generator
from contextlib import closing
from copy import copy
from dataclasses import dataclass, replace
from fractions import Fraction
from math import ceil
from pathlib import Path
from typing import Any

from scenivid.engine.build import Request, plan_on_host
from scenivid.engine.default_style import resolve_default
from scenivid.engine.keywords import keywords_in_errors
from scenivid.engine.output_size import output_format
from scenivid.engine.settings import StylizeSettings, merge_settings
from scenivid.errors import ConfigError
from scenivid.machine.cores import frame_memory
from scenivid.pixels import Layout
from scenivid.stages.backend import Backend
from scenivid.stages.frame import Frame
from scenivid.stages.plane_backend import PlaneBackend
from scenivid.stages.shots import Cut, SegmentLengths, ShotTracker
from scenivid.video.colour_conversion import ColourConversion
from scenivid.video.container import is_pipe
from scenivid.video.open import open_video
from scenivid.video.random_access import frame_index_at
from scenivid.video.reading.reader import VideoReader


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
    """Read a whole video or image sequence, and return the shots that `stylize` finds with these settings.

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
    with frame_memory(), open_video(source, "pyav", how=settings.reading) as reader:
        firsts = [cut.frame for cut in find_cuts_on_host(reader, settings)]
    assert reader.seconds is not None
    edges = [*map(float, reader.seconds), float(reader.info.duration or 0)]
    stops = [*firsts[1:], len(reader.seconds)]
    return [
        Shot(first, stop - 1, edges[first], edges[stop]) for first, stop in zip(firsts, stops, strict=True)
    ]


def find_cuts_on_host(reader: VideoReader, settings: StylizeSettings) -> Generator[Cut, None, None]:
    """As `find_cuts`, in the format in which a run on the CPU would write an MP4 file."""
    settings = replace(resolve_default(settings), start=None, duration=None)
    colour = ColourConversion(reader.info, settings.hdr, settings.lut)
    format = output_format(settings, colour.info, reader, Path("shots.mp4"), layer_alone=False)
    reader.size = format.resized
    layout = Layout("bt709", full_range=False) if reader.stores and not format.needs_rgb else None
    plan = plan_on_host(Request(settings, (format.info.height, format.info.width), stored=layout))
    return find_cuts(reader, settings, PlaneBackend(plan.format, ShotTracker()))


def find_cuts(
    reader: VideoReader, settings: StylizeSettings, backend: Backend[Any], forced: Container[int] = ()
) -> Generator[Cut, None, None]:
    """Read frames in the format of a run's backend, and yield their cuts, beginning with the first frame.

    Args:
        forced: the indices of frames that begin a shot in any case.
    """

    def is_forced(pts: Fraction) -> bool:
        return frame_index_at(reader, pts) in forced

    lengths = SegmentLengths(sys.maxsize, min_frames=1)  # so that each cut begins a batch
    tracker = ShotTracker(lengths, backend.shots.transitions is not None, forced=is_forced)
    backend = copy(backend)
    backend.shots = tracker
    colour = ColourConversion(reader.info, settings.hdr, settings.lut)
    clips = colour.read(reader, 1, backend.format.layout is not None)
    previous = -1
    with closing(backend.split(clips, 0)) as parts:
        for part in parts:
            if isinstance(backend, PlaneBackend):  # batches get their cuts while they are grouped
                assert isinstance(part, Frame)
                part = backend.mark_shot(backend.prepare(part))
            colour.forget(part.source)
            if part.segment.lead_in is not None:
                yield Cut(frame_index_at(reader, part.source.pts[0]), previous, part.segment.lead_in)
            previous = frame_index_at(reader, part.source.pts[-1])
