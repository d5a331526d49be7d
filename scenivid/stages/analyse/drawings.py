"""Chooses which frames are drawn, and which become inbetweens; see `stages.interpolate.inbetween`."""

from __future__ import annotations

from dataclasses import dataclass, replace
from math import inf

import numpy as np

from scenivid.imaging.filters import box_blur, square_kernel
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.resampling import resize
from scenivid.motion.changes import find_plane_changes
from scenivid.motion.dis import Effort
from scenivid.motion.planes import MotionFrame
from scenivid.motion.sampler import ends_inside, warp_planes
from scenivid.stages.analyse import key_frames
from scenivid.stages.analyse.key_frames import MAX_INTERVAL, FrameChoice, FramePair, FrameSelector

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


class DrawingSelector(FrameSelector):
    """Skips the frames that `DrawingRates` allows. A required frame and the next one are drawn."""

    def __init__(self, height: int, width: int, rates: DrawingRates, effort: Effort) -> None:
        super().__init__(height, width, effort=effort)
        self._rates = rates

    def _skip(self, pair: FramePair, choice: FrameChoice) -> FrameChoice | None:
        # The time between two drawings, if the next frame is one.
        gap_s = pair.elapsed_s * (pair.distance + 1) / pair.distance
        if pair.distance >= MAX_INTERVAL or not 0 < gap_s * self._rates.calm_hz <= 1:
            return None
        if pair.key_source is None or key_frames.unmatched_fraction(pair.match()) >= _MAX_UNMATCHED:
            return None
        is_calm = self._is_calm(pair)
        may_skip = is_calm or gap_s * (self._rates.busy_hz or inf) <= 1
        return replace(choice, is_calm=is_calm) if may_skip else None

    def _complete(self, pair: FramePair, choice: FrameChoice, key: MotionFrame) -> FrameChoice:
        changes = self._find_changes(pair) if pair.distance > 1 and pair.changes is None else pair.changes
        return replace(super()._complete(pair, choice, key), changes=changes)

    def _is_calm(self, pair: FramePair) -> bool:
        if 1 - ends_inside(pair.match().flow).mean() > _MAX_ENTERED:
            return False
        if key_frames.worst_unmatched(pair.match(), _WINDOW) >= _MAX_UNMATCHED_IN_WINDOW:
            return False
        pair.changes = changes = self._find_changes(pair)
        if self._rates.busy_hz is None:
            return float(changes.max()) < _CHANGED
        return float(box_blur(changes, _WINDOW).max()) < _MAX_CHANGED_IN_WINDOW

    def _find_changes(self, pair: FramePair) -> Plane:
        """`FrameChoice.changes`, without what has entered at the edges."""
        assert pair.key_source is not None
        warped = warp_planes(pair.match().flow, pair.key_source)
        changes = find_plane_changes(pair.source, warped, sensitive=self._rates.busy_hz is None)
        inside = cv.erode(ends_inside(pair.match().flow).view(np.uint8), square_kernel(_EDGE_MARGIN))
        return np.asarray(resize(changes, inside.shape) * inside)
