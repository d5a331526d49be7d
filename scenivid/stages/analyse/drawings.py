"""Chooses which frames are drawn, and which become inbetweens; see `stages.interpolate.inbetween`."""

from __future__ import annotations

from dataclasses import dataclass, replace
from fractions import Fraction

import numpy as np

from scenivid.imaging.filters import square_kernel
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.resampling import resize
from scenivid.motion.changes import find_plane_changes
from scenivid.motion.dis import Effort
from scenivid.motion.planes import MotionFrame
from scenivid.motion.sampler import ends_inside, warp_planes
from scenivid.stages.analyse.frame_selection import (
    MAX_INTERVAL,
    FrameChoice,
    FramePair,
    FrameSelector,
    measure_worst_window,
    unmatched_fraction,
)
from scenivid.stages.analyse.losses import is_loss_visible
from scenivid.stages.analyse.overlay_watch import OverlayWatch

_MAX_UNMATCHED = 0.15
"""Fraction of unmatched pixels from which a frame is drawn at any rate, as in a flash."""
_WINDOW = (12, 12)
"""A window of about the size of a hand, in pixels of the flow."""
_MAX_UNMATCHED_IN_WINDOW = 0.3
"""Share of such a window that may have no match in a calm frame."""
_MAX_CHANGED_IN_WINDOW = 0.3
"""The same for small changes of high contrast, such as a new digit or a blink, in a draft."""
_CHANGED = 0.5
"""The value from which a single such change makes a frame busy in any other run."""
_EDGE_MARGIN = 2
"""Pixels of the flow by which such a change reaches beyond its cause."""
_MAX_ENTERED = 0.02
"""Share of a frame that may have entered at the edges. At the end of a shot, no drawing shows it."""


@dataclass(frozen=True)
class DrawingRates:
    """How often frames are drawn at least."""

    calm_hz: float
    """Drawings in a second while the optical flow explains the frames."""
    max_lag_s: float
    """How late an inbetween may show what the flow doesn't follow."""
    is_careful: bool = False
    """Whether a single small change makes a frame busy, and a fast limb or camera draws it."""


class DrawingSelector(FrameSelector):
    """Skips the frames that `DrawingRates` allows. A required frame and the next one are drawn."""

    def __init__(self, height: int, width: int, rates: DrawingRates, effort: Effort) -> None:
        super().__init__(height, width, effort=effort)
        self._rates = rates
        self._overlays = OverlayWatch(rates.is_careful)
        self._first_skip_s = Fraction(0)
        """The timestamp of the frame after the last drawing."""
        self._mean_error = 0.0
        """That of the last frame that was examined."""

    def _forget(self) -> None:
        self._mean_error = 0.0

    def _skip(self, pair: FramePair, choice: FrameChoice) -> FrameChoice | None:
        if pair.distance == 1:
            self._first_skip_s = pair.time_s
        gap_s = pair.elapsed_s + pair.duration_s  # between two drawings, if the next frame is one
        if pair.distance >= MAX_INTERVAL or pair.elapsed_s <= 0 or gap_s * self._rates.calm_hz > 1:
            return None
        if pair.key_source is None or unmatched_fraction(pair.match()) >= _MAX_UNMATCHED:
            return None
        if inbetween := self._choose_inbetween(pair, choice):
            return inbetween
        pair.reuses_overlays = pair.content is not None and self._overlays.reuse(pair)
        return None

    def _complete(self, pair: FramePair, choice: FrameChoice, key: MotionFrame) -> FrameChoice:
        changes = self._find_changes(pair) if pair.distance > 1 and pair.changes is None else pair.changes
        choice = super()._complete(pair, choice, key)
        return replace(choice, changes=changes, reuses_overlays=pair.reuses_overlays)

    def _choose_inbetween(self, pair: FramePair, choice: FrameChoice) -> FrameChoice | None:
        """Return None if an inbetween would be wrong. The cheapest checks come first."""
        is_careful = self._rates.is_careful
        is_fast = 1 - ends_inside(pair.match().flow).mean() > _MAX_ENTERED
        if is_fast and is_careful:
            return None
        earlier_error, self._mean_error = self._mean_error, float(pair.errors.mean())
        busyness = min(earlier_error, self._mean_error)  # so that a flash doesn't excuse itself
        if is_loss_visible(pair, busyness, is_careful):
            return None
        if self._may_lag(pair):
            return None if pair.content and self._overlays.has_changed(pair) else choice
        return replace(choice, is_calm=True) if not is_fast and self._is_calm(pair) else None

    def _may_lag(self, pair: FramePair) -> bool:
        """Whether the last drawing is recent, and the next frame soon enough for a change since then."""
        delay_s = pair.time_s + pair.duration_s - self._first_skip_s
        return max(pair.elapsed_s, delay_s) <= self._rates.max_lag_s

    def _is_calm(self, pair: FramePair) -> bool:
        if pair.is_transition:  # a handover needs several drawings
            return False
        if measure_worst_window(pair.unmatched, _WINDOW) >= _MAX_UNMATCHED_IN_WINDOW:
            return False
        pair.changes = changes = self._find_changes(pair)
        if self._rates.is_careful:
            return float(changes.max()) < _CHANGED
        return measure_worst_window(changes, _WINDOW) < _MAX_CHANGED_IN_WINDOW

    def _find_changes(self, pair: FramePair) -> Plane:
        """`FrameChoice.changes`, without what has entered at the edges."""
        assert pair.key_source is not None
        warped = warp_planes(pair.match().flow, pair.key_source)
        changes = find_plane_changes(pair.source, warped, sensitive=self._rates.is_careful)
        inside = cv.erode(ends_inside(pair.match().flow).view(np.uint8), square_kernel(_EDGE_MARGIN))
        return np.asarray(resize(changes, inside.shape) * inside)
