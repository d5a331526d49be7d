"""Tracks the shots and segments of a run frame by frame, the same way however it is split among workers.

The output is encoded in segments. A segment ends after a maximum number of frames or at a scene cut.
No stage keeps state across a cut, and an encoder starts a new group of pictures there anyway.
What follows such a cut therefore depends on nothing before it except its `LeadIn`.
A gradual transition ends no segment, since the stages hand their state over during it.
"""

from __future__ import annotations

import zlib
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from fractions import Fraction
from typing import Any

import numpy as np

from scenivid.imaging.letterbox import BarDetector, Bars
from scenivid.motion.handover import Handover
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.analyse.cuts import BgrThumbnail, CutDetector, thumbnail
from scenivid.stages.analyse.transitions import TransitionDetector
from scenivid.stages.bars import clip_luma
from scenivid.stages.copy_guard import limit_bars

State = Mapping[str, Any]
States = tuple[tuple[str, object], ...]
"""Pairs of a stage's name and its state."""
TRACKER_NAME = "shots"
"""The name under which `States` holds the state of the `ShotTracker`."""
_CHECKSUM_STEP = 8
"""A checksum covers every eighth row, which is cheap and enough to notice a different decoding."""


@dataclass(frozen=True)
class SegmentLengths:
    """The length of a run's segments."""

    max_frames: int
    min_frames: int = 0
    """Length from which a segment ends at the next cut; 0 never ends one early."""


@dataclass(frozen=True)
class LeadIn:
    """All that a shot takes from the frames before its cut. With it, the shot can be rendered alone."""

    bars: tuple[int, ...]
    """`BarDetector.as_array`."""
    transition: tuple[int, ...]
    """`TransitionDetector.progress`."""


@dataclass(frozen=True)
class Cut:
    """The beginning of a shot."""

    frame: int
    """Index of its first frame in the source."""
    previous: int
    """That of the frame before it, which is further back if frames were lost; -1 at the start of a run."""
    lead_in: LeadIn

    @classmethod
    def from_json(cls, values: Mapping[str, Any]) -> Cut:
        """The inverse of `dataclasses.asdict`."""
        lead_in = LeadIn(**{name: tuple(numbers) for name, numbers in values["lead_in"].items()})
        return cls(values["frame"], values["previous"], lead_in)


KnownCuts = Callable[[Fraction], LeadIn | None]
"""Maps the timestamp of a frame to its lead-in, or to None if it begins no shot."""


@dataclass(frozen=True, eq=False)
class SegmentEdges:
    """Whether a segment begins or ends with a frame or batch, and the states to save there."""

    mark: int = 0
    """`frame_checksum` of the last source frame."""
    begins: bool = False
    """A segment begins with the first frame."""
    before: States = ()
    """The tracker's state if the segment begins at a cut, where no other state is needed; otherwise empty."""
    ends: bool = False
    """A segment of the maximum length ends with the last frame, so each stage adds its state to `after`."""
    after: States = ()
    lead_in: LeadIn | None = None
    """Set if the first frame begins a shot."""


@dataclass(frozen=True, eq=False)
class ShotStatus:
    """A frame's place in its shot and in its segment."""

    cut: bool
    """The frame begins a shot."""
    bars: Bars
    segment: SegmentEdges
    handover: Handover


class ShotTracker:
    """Follows scene cuts, transitions, black bars and segments. It must get every frame, in order."""

    def __init__(
        self,
        lengths: SegmentLengths | None = None,
        transitions: bool = False,
        first: Handover | None = None,
        known: KnownCuts | None = None,
        listed: Callable[[Fraction], bool] | None = None,
    ) -> None:
        """Without `lengths`, the whole run is one segment. Without `transitions`, there is no handover.

        In a preview, `first` is the handover that a whole run has in the first frame.
        The cuts are those that are `known` with their lead-ins, or else those `listed` for the source.
        Only frames without a source, such as a camera's, are searched here.
        """
        self._first, self._known, self._listed = first, known, listed
        self._lengths, self._count = lengths, 0
        self._live_cuts = CutDetector()
        self._continues = False
        """Whether the next frame may belong to the shot of an earlier one."""
        self._bars: BarDetector | None = BarDetector()
        self._transitions = TransitionDetector() if transitions else None

    @property
    def splits_at_cuts(self) -> bool:
        """Whether each cut begins a segment."""
        return self._lengths is not None and self._lengths.min_frames == 1

    @property
    def transitions(self) -> TransitionDetector | None:
        """The state of their detection after the latest frame."""
        return self._transitions

    def observe(self, frame: Clip | StoredClip, checksum: int = 0) -> ShotStatus:
        """Analyse the next frame. `checksum` becomes `SegmentEdges.mark`."""
        small, luma, time_s = thumbnail(frame), clip_luma(frame), frame.pts[0]
        lengths = self._lengths
        may_end = lengths is not None and self._count >= (lengths.min_frames or lengths.max_frames)
        before = {**self.state(), "continues": False} if may_end else None
        lead_in = self._find_cut(small, time_s)
        self._continues = True
        cut = lead_in is not None
        if lead_in and self._bars is not None:
            self._bars = BarDetector.of_array(np.array(lead_in.bars))
        bars = before_bars = Bars()
        if self._bars is not None:
            before_bars, detector = self._bars.bars, self._bars.after(luma, cut)
            bars = limit_bars(detector.bars, luma)
            self._bars = detector.narrowed_to(bars)
        handover = Handover()
        if self._transitions is not None:
            content = small[bars.content(luma.size, small.shape[:2])]
            if self._first:
                self._transitions = TransitionDetector.resume(content, float(time_s), self._first)
                self._first = None
            elif lead_in:
                self._transitions = TransitionDetector.begin_shot(content, float(time_s), lead_in.transition)
            else:
                self._transitions = self._transitions.after(content, float(time_s), cut=False)
            handover = replace(self._transitions.handover, opens_bar=not cut and bars.lacks(before_bars))
        return ShotStatus(cut, bars, replace(self._advance(checksum, cut, before), lead_in=lead_in), handover)

    def skip(self, checksum: int, time_s: Fraction) -> SegmentEdges:
        """Count the next frame without analysing it, in a run that has no state."""
        if self._known is None:
            return self._advance(checksum, True, {}, may_end_early=False)
        lead_in = self._known(time_s)
        return replace(self._advance(checksum, lead_in is not None, {}), lead_in=lead_in)

    def state(self) -> State:
        """Return the state from which the next segment can start."""
        state: dict[str, Any] = {"continues": True} if self._continues else {}
        if state and self._bars is not None:
            state["bars"] = self._bars.as_array()
        if state and self._transitions is not None:
            state["transitions"] = self._transitions
        return state

    def restore(self, state: State) -> None:
        """Begin a segment with what `state` returned."""
        self._continues = state.get("continues", False)
        self._live_cuts = CutDetector(self._continues)
        self._bars, self._count = BarDetector(), 0
        if state:  # a run without bar detection stays without it
            self._bars = BarDetector.of_array(state["bars"]) if "bars" in state else None
        if self._transitions is not None:
            self._transitions = state.get("transitions", TransitionDetector())

    def _find_cut(self, small: BgrThumbnail, time_s: Fraction) -> LeadIn | None:
        if self._known is not None:
            return self._known(time_s)
        if self._listed is None:
            is_cut = self._live_cuts.is_cut(small)
        else:
            is_cut = not self._continues or self._listed(time_s)
        if not is_cut:
            return None
        bars = (self._bars or BarDetector()).as_array()
        return LeadIn(tuple(bars.tolist()), (self._transitions or TransitionDetector()).progress)

    def _advance(
        self, checksum: int, cut: bool, previous: State | None, may_end_early: bool = True
    ) -> SegmentEdges:
        """`previous` is the state before this frame, which is needed only if a segment may begin with it."""
        if (lengths := self._lengths) is None:
            return SegmentEdges(checksum)
        ends_early = cut and may_end_early and 0 < lengths.min_frames <= self._count
        begins = ends_early or self._count >= lengths.max_frames
        self._count = 1 if begins else self._count + 1
        ends = self._count == lengths.max_frames
        before = ((TRACKER_NAME, previous),) if begins and cut else ()
        after = ((TRACKER_NAME, self.state()),) if ends else ()
        return SegmentEdges(checksum, begins, before, ends, after)


def frame_checksum(clip: Clip | StoredClip) -> int:
    """Checksum of the clip's last frame, with which a resumed run verifies that it decodes the same way."""
    plane = clip.luma[-1] if isinstance(clip, StoredClip) else clip.array[-1, 1]
    return zlib.crc32(plane[::_CHECKSUM_STEP].tobytes())
