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
from scenivid.motion.sampler import FlowSampler, ends_inside, warp_planes
from scenivid.perception.people_parser import FACE, SKIN
from scenivid.stages.analyse import key_frames
from scenivid.stages.analyse.content import Content
from scenivid.stages.analyse.key_frames import MAX_INTERVAL, FrameChoice, FramePair, FrameSelector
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
_MAX_UNMATCHED_SKIN = 0.42
"""Share of `_WINDOW` that may be skin without a match. Above a half, hands visibly lag or tear."""
_SKIN_MARGIN = 2
"""Pixels of the flow by which the parser misses the blurred edge of a hand."""
_SKINLESS_S = 0.15
"""After a drawing without such an area of skin, the frames of this time are taken to have none either."""


@dataclass(frozen=True)
class DrawingRates:
    """The least numbers of drawings in a second."""

    calm_hz: float
    """While the optical flow explains the frames."""
    busy_hz: float
    """While it fails somewhere."""
    is_careful: bool = False
    """Whether a single small change makes a frame busy, and a fast hand, face or camera draws it."""


class DrawingSelector(FrameSelector):
    """Skips the frames that `DrawingRates` allows. A required frame and the next one are drawn."""

    def __init__(self, height: int, width: int, rates: DrawingRates, effort: Effort) -> None:
        super().__init__(height, width, effort=effort)
        self._rates = rates
        self._overlays = OverlayWatch(rates.is_careful)
        self._skinless_s: Fraction | None = None
        """The timestamp of the last drawing that showed no skin."""

    def _forget(self) -> None:
        self._skinless_s = None

    def _skip(self, pair: FramePair, choice: FrameChoice) -> FrameChoice | None:
        # The time between two drawings, if the next frame is one.
        gap_s = pair.elapsed_s * (pair.distance + 1) / pair.distance
        if pair.distance >= MAX_INTERVAL or not 0 < gap_s * self._rates.calm_hz <= 1:
            return None
        if pair.key_source is None or key_frames.unmatched_fraction(pair.match()) >= _MAX_UNMATCHED:
            return None
        is_fast = 1 - ends_inside(pair.match().flow).mean() > _MAX_ENTERED
        if not is_fast and self._is_calm(pair):
            return replace(choice, is_calm=True)
        is_allowed = gap_s * self._rates.busy_hz <= 1 and not (is_fast and self._rates.is_careful)
        if is_allowed and not self._loses_content(pair, choice.frame):
            return choice
        pair.reuses_overlays = pair.content is not None and self._overlays.reuse(pair, choice.frame)
        return None

    def _complete(self, pair: FramePair, choice: FrameChoice, key: MotionFrame) -> FrameChoice:
        changes = self._find_changes(pair) if pair.distance > 1 and pair.changes is None else pair.changes
        choice = super()._complete(pair, choice, key)
        return replace(choice, changes=changes, reuses_overlays=pair.reuses_overlays)

    def _is_calm(self, pair: FramePair) -> bool:
        if pair.is_transition:  # a handover needs several drawings
            return False
        if _fills_window(key_frames.find_unmatched(pair.match()), _WINDOW):
            return False
        pair.changes = changes = self._find_changes(pair)
        if self._rates.is_careful:
            return float(changes.max()) < _CHANGED
        return key_frames.measure_worst_window(changes, _WINDOW) < _MAX_CHANGED_IN_WINDOW

    def _loses_content(self, pair: FramePair, frame: MotionFrame) -> bool:
        """Whether an inbetween would misplace a hand or a face, or show other overlays than its source."""
        if pair.content is None or pair.key_content is None:
            return False
        if self._rates.is_careful and self._loses_skin(pair, pair.content, pair.key_content):
            return True
        return self._overlays.has_changed(pair, frame)

    def _loses_skin(self, pair: FramePair, now: Content, key: Content) -> bool:
        """The parser runs on the frame only if the flow fails near the skin of the drawing."""
        key_s = pair.time_s - pair.elapsed_s
        if self._skinless_s is not None and key_s - self._skinless_s < _SKINLESS_S:
            return False
        unmatched = key_frames.find_unmatched(pair.match())
        if not _is_hand_sized(unmatched):
            return False
        drawn = _find_skin(key, unmatched.shape)
        if not _is_hand_sized(drawn):
            self._skinless_s = key_s
            return False
        nearby = np.maximum(drawn, FlowSampler(pair.match().flow, drawn.shape).linear(drawn))
        return _is_hand_sized(unmatched * nearby) and _is_hand_sized(unmatched * _find_skin(now, drawn.shape))

    def _find_changes(self, pair: FramePair) -> Plane:
        """`FrameChoice.changes`, without what has entered at the edges."""
        assert pair.key_source is not None
        warped = warp_planes(pair.match().flow, pair.key_source)
        changes = find_plane_changes(pair.source, warped, sensitive=self._rates.is_careful)
        inside = cv.erode(ends_inside(pair.match().flow).view(np.uint8), square_kernel(_EDGE_MARGIN))
        return np.asarray(resize(changes, inside.shape) * inside)


def _fills_window(unmatched: Plane, window: tuple[int, int], share: float = _MAX_UNMATCHED_IN_WINDOW) -> bool:
    return key_frames.measure_worst_window(unmatched, window) >= share


def _find_skin(content: Content, size: tuple[int, ...]) -> Plane:
    skin = resize(content.classes[SKIN] + content.classes[FACE], size)
    return np.asarray(cv.dilate(skin, square_kernel(_SKIN_MARGIN)))


def _is_hand_sized(skin: Plane) -> bool:
    return _fills_window(skin, _WINDOW, _MAX_UNMATCHED_SKIN)
