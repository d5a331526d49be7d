"""Divides the shots of a source into the stretches in which a selection is followed and cached.

The shot of the selection is followed outwards from its frame. Every other shot is followed from its first
frame, with only the selection in the model's memory, so an excerpt needs no other shots.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from scenivid.engine.analysis.cuts import SEARCH_FRAMES
from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.objects.grid import Grid, Leg, list_frames


@dataclass(frozen=True)
class Stretch:
    """About a second of a shot. With the selection, it determines the mattes of its frames."""

    leg: Leg
    """It ends `Grid.reach` frames after the stretch, unless the shot ends sooner."""
    frames: range
    """In the order of tracking. Unless the first is the origin, it is the last of the previous stretch."""


class Stretches:
    """Finds them for a selection in one frame. Going through a source in order takes linear time."""

    def __init__(self, source: SourceAnalysis, grid: Grid, selected: int) -> None:
        self._source, self._grid, self._selected = source, grid, selected
        self._last = selected, selected
        """The frame that was located last, and its origin."""

    def cover(self, frames: range) -> Iterator[Stretch]:
        """The stretches of these frames, from the source's start to its end."""
        cuts, count = self._source.cuts, self._source.starts.count
        margin = self._grid.stretch + self._grid.reach
        first = max(frames.start - margin * (frames.start < self._selected), 0)
        last = min(frames.stop + margin, count) - 1
        if frames and not cuts.knows(range(first + 1, last + 1)):
            cuts.between(first, last)  # one search is much quicker than one for each stretch
        frame = frames.start
        while frame < frames.stop:
            yield (stretch := self.locate(frame))
            frame = max(stretch.frames) + 1

    def locate(self, frame: int) -> Stretch:
        cuts, grid = self._source.cuts, self._grid
        origin, horizon = self._find_origin(frame), grid.stretch + grid.reach
        if frame < origin:
            end = max(frame - horizon, 0)
            end = max(cuts.between(end, frame), default=end)
        else:
            end = min(frame + horizon, self._source.starts.count - 1)
            end = min(cuts.between(frame, end), default=end + 1) - 1
        leg = Leg(origin, end)
        first = leg.before(frame, grid.stretch)
        last = leg.after(first, grid.stretch)
        return Stretch(leg.shorten(last, grid.reach), list_frames(first, last))

    def _find_origin(self, frame: int) -> int:
        known, origin = self._last
        if abs(frame - known) > SEARCH_FRAMES or self._source.cuts.separate(*sorted((known, frame))):
            origin = self._search_origin(frame)
        self._last = frame, origin
        return origin

    def _search_origin(self, frame: int) -> int:
        """The frame of the selection if it is in the same shot, or else the shot's first."""
        cuts = self._source.cuts
        if frame < self._selected and not cuts.separate(frame, self._selected):
            return self._selected
        return cuts.find_start(frame, self._selected if frame >= self._selected else 0)
