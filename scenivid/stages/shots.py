"""The shots and pieces of a run, found frame by frame: the same however the film is divided among workers.

The output is encoded in pieces. One ends after so many frames, or earlier, once it is long enough, where a
shot ends: nothing is remembered across a cut, and an encoder begins anew there anyway. So what comes after a
piece that ends at a cut doesn't depend on what came before, but for the few pictures that tell cuts apart.
"""

from __future__ import annotations

import zlib
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from typing import Any

from numpy.typing import NDArray

from scenivid.imaging.letterbox import BarDetector, Bars, LumaSampler
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.analyse.cuts import BgrThumbnail, CutDetector

State = Mapping[str, NDArray[Any]]
States = tuple[tuple[str, object], ...]
"""The state of each stage, by the stage's name."""
TRACKER_NAME = "shots"
"""Name of a run's `ShotTracker` in `States`."""
_ROWS = 8
"""Every so many rows of the luma go into the checksum: enough to notice another decoding, at little cost."""


@dataclass(frozen=True)
class SegmentLengths:
    """How long pieces are, in frames."""

    most: int
    """Frames after which a piece ends in any case."""
    least: int = 0
    """Frames from which a piece ends at the next cut; 0 for never."""


@dataclass(frozen=True, eq=False)
class ShotStatus:
    """Whether a shot or a piece begins or ends with a frame."""

    cut: bool
    """The frame begins a shot."""
    begins: bool
    """The frame begins a piece."""
    is_full: bool
    """The frame's piece has reached `SegmentLengths.most`: the next frame begins another."""
    before: State | None = None
    """`ShotTracker.state` before this frame, if a piece begins with it and nothing else is remembered there."""
    bars: Bars = Bars()
    """What of the frame is no part of its picture."""


@dataclass(frozen=True, eq=False)
class SegmentEdges:
    """Where pieces begin and end in a part of the film, and the state to save there."""

    mark: int = 0
    """Checksum of the part's last source frame; see `frame_checksum`."""
    begins: bool = False
    """A piece begins with its first frame."""
    before: States = ()
    """State before the part, if that is the shots' alone; else empty, as at the beginning."""
    ends: bool = False
    """A full piece ends with the part's last frame: every stage adds its state to `after`."""
    after: States = ()
    """State of the stages after the part."""

    def with_state(self, name: str, state: Callable[[], object]) -> SegmentEdges:
        """These edges with the state of the stage `name` added, if it is to be saved."""
        return replace(self, after=(*self.after, (name, state()))) if self.ends else self


class ShotTracker:
    """Finds the frames with which shots and pieces begin; takes every frame in order."""

    def __init__(self, pieces: SegmentLengths | None = None) -> None:
        """`pieces`: None for one that never ends."""
        self._pieces, self._count = pieces, 0
        self._cuts = CutDetector()
        self._bars: BarDetector | None = BarDetector()

    def look(self, small: BgrThumbnail, light: LumaSampler) -> ShotStatus:
        """The next frame, small as `CutDetector.is_cut` wants it, and its luma."""
        long_enough = self._pieces is not None and self._count >= (self._pieces.least or self._pieces.most)
        before = self.state() if long_enough else None
        seen = self._advance(self._cuts.is_cut(small), before)
        if self._bars is None:
            return seen
        self._bars = self._bars.after(light, seen.cut)
        return replace(seen, bars=self._bars.bars)

    def pass_by(self) -> ShotStatus:
        """The next frame, where shots make no difference."""
        return self._advance(True, {}, False)

    def state(self) -> State:
        """The state at the beginning of a piece."""
        cuts = self._cuts.state()
        return {**cuts, "bars": self._bars.as_array()} if cuts and self._bars is not None else cuts

    def restore(self, state: State) -> None:
        """Begin a piece with what `state` returned."""
        self._cuts.restore(state)
        self._bars = BarDetector()
        if state:  # runs that earlier versions began paint their bars to the end
            self._bars = BarDetector.of_array(state["bars"]) if "bars" in state else None
        self._count = 0

    def segment(self, mark: int, seen: ShotStatus) -> SegmentEdges:
        """The edges of a part that is one frame, `seen` last."""
        before = ((TRACKER_NAME, seen.before),) if seen.before is not None else ()
        return SegmentEdges(
            mark, seen.begins, before, seen.is_full, ((TRACKER_NAME, self.state()),) if seen.is_full else ()
        )

    def _advance(self, afresh: bool, before: State | None, may_end: bool = True) -> ShotStatus:
        pieces = self._pieces
        if pieces is None:
            return ShotStatus(afresh, False, False)
        begins = self._count >= pieces.most or (afresh and may_end and 0 < pieces.least <= self._count)
        self._count = 1 if begins else self._count + 1
        return ShotStatus(afresh, begins, self._count == pieces.most, before if begins and afresh else None)


def frame_checksum(clip: Clip | StoredClip) -> int:
    """Checksum of the last frame of `clip`, over some of its rows: shows if it decodes otherwise next
    time."""
    plane = clip.luma[-1] if isinstance(clip, StoredClip) else clip.array[-1, 1]
    return zlib.crc32(plane[::_ROWS].tobytes())
