"""Chooses which frames are drawn, and which become inbetweens; see `stages.interpolate.inbetween`."""

from __future__ import annotations

from dataclasses import dataclass, replace
from fractions import Fraction
from math import inf

import numpy as np

from scenivid.imaging.filters import box_blur, square
from scenivid.imaging.planes import Plane, Planes, State, cv
from scenivid.imaging.resampling import resize
from scenivid.motion.changes import find_plane_changes
from scenivid.motion.dis import Effort
from scenivid.motion.planes import FlowMatch, MotionAnalyser, ends_inside
from scenivid.stages.analyse.key_frames import MAX_INTERVAL, FrameChoice, unmatched_fraction, worst_unmatched
from scenivid.stages.deflicker.weights import Warper

_MAX_UNMATCHED = 0.15
"""Fraction of unmatched pixels from which a frame is drawn at any rate, as in a flash."""
_WINDOW = (12, 12)
"""A window of about the size of a hand, in pixels of the flow."""
_MAX_UNMATCHED_IN_WINDOW = 0.3
"""Share of such a window that may have no match in a calm frame."""
_MAX_CHANGED_IN_WINDOW = 0.3
"""The same for small changes of high contrast, such as a new digit or a blink, in a draft."""
_CHANGED = 0.5
"""The value from which a single such change makes any other run draw the frame."""
_MAX_ENTERED = 0.02
"""Share of a calm frame that may have entered at the edges. At the end of a shot, no drawing shows it."""
_EDGE_MARGIN = 2
"""Pixels of the flow by which such a change reaches beyond its cause."""


@dataclass(frozen=True)
class DrawingRates:
    """The least numbers of drawings in a second."""

    calm_hz: float
    """While the optical flow explains the frames."""
    busy_hz: float | None = None
    """While it fails somewhere, for drafts. None draws every frame that the flow doesn't reproduce."""


class DrawingSelector(MotionAnalyser):
    """Skips the frames that `DrawingRates` allows. Not thread-safe."""

    def __init__(self, height: int, width: int, rates: DrawingRates, effort: Effort) -> None:
        super().__init__(height, width, effort=effort)
        self._rates = rates
        self._distance = 0
        self._time_s = Fraction(0)
        self._source: Planes | None = None
        """That of the last drawing; None if the next frame must be drawn, so that it needn't be saved."""

    def choose(self, source: Planes, cut: bool, is_required: bool, time_s: Fraction) -> FrameChoice:
        """Decide on the next source frame. A required frame and the next one are drawn."""
        current, previous = self._matcher.frame(source), self._last
        self._distance += 1
        choice = FrameChoice(current, True, luma=source.luma)
        if previous is not None and not cut:
            match = self._matcher.match(current, previous)
            # The time between two drawings, if the next frame is one.
            gap_s = (time_s - self._time_s) * (self._distance + 1) / self._distance
            if not is_required and self._may_skip(match, gap_s):
                is_calm = self._is_calm(source, match)
                if is_calm or gap_s * (self._rates.busy_hz or inf) <= 1:
                    return FrameChoice(current, False, match, is_calm=is_calm, luma=source.luma)
            motion = self._matcher.motion(current, previous, match)
            changes = self._find_changes(source, match) if self._distance > 1 else None
            choice = replace(choice, match=match, motion=motion, changes=changes)
        self._last = current
        self._distance = 0
        self._time_s = time_s
        self._source = None if is_required else source
        return choice

    def restore(self, state: State | None) -> None:
        super().restore(state)
        self._source = None
        self._distance = 0

    def _may_skip(self, match: FlowMatch, gap_s: Fraction) -> bool:
        if self._distance >= MAX_INTERVAL or not 0 < gap_s * self._rates.calm_hz <= 1:
            return False
        return self._source is not None and unmatched_fraction(match) < _MAX_UNMATCHED

    def _is_calm(self, source: Planes, match: FlowMatch) -> bool:
        if 1 - ends_inside(match.flow).mean() > _MAX_ENTERED:
            return False
        if worst_unmatched(match, _WINDOW) >= _MAX_UNMATCHED_IN_WINDOW:
            return False
        changes = self._find_changes(source, match)
        if self._rates.busy_hz is None:
            return float(changes.max()) < _CHANGED
        return float(box_blur(changes, _WINDOW).max()) < _MAX_CHANGED_IN_WINDOW

    def _find_changes(self, source: Planes, match: FlowMatch) -> Plane:
        """`FrameChoice.changes`, without what has entered at the edges."""
        assert self._source is not None
        warped = Warper(match.flow).advance(self._source)
        changes = find_plane_changes(source, warped, sensitive=self._rates.busy_hz is None)
        inside = cv.erode(ends_inside(match.flow).view(np.uint8), square(_EDGE_MARGIN))
        return np.asarray(resize(changes, inside.shape) * inside)
