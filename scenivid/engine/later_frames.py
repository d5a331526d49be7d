"""Lets an effect look a few seconds ahead in a source that can be read more than once."""

from __future__ import annotations

from collections.abc import Generator
from contextlib import closing
from fractions import Fraction
from math import ceil
from typing import TYPE_CHECKING

from scenivid.effects.scene import ANALYSIS_SIDE
from scenivid.engine.request import Request
from scenivid.imaging.canvas import Canvas
from scenivid.motion.consistency import working_size
from scenivid.video.random_access import frame_index_at
from scenivid.video.sampling import read_frames

if TYPE_CHECKING:
    from scenivid.effects.sky.fades import LaterFrames

_LONGEST_S = 5


def read_later_frames(request: Request) -> LaterFrames | None:
    """None for a pipe and for frames that a caller supplies."""
    source = request.reader or request.origin
    if source is None or source.seconds is None:
        return None
    info, settings = source.info, request.settings
    frames = len(source.seconds)
    size = working_size(info.height, info.width, ANALYSIS_SIDE)

    def read(pts: Fraction) -> Generator[tuple[Fraction, Canvas], None, None]:
        first = frame_index_at(source, pts) + 1
        indices = range(first, min(first + ceil(_LONGEST_S * info.rate_hz), frames))
        with closing(read_frames(source, indices, size, settings.reading, settings.lut)) as clips:
            for _, clip in clips:
                yield clip.pts[0], Canvas.of(clip)

    return read
