"""Which frames of a shot are painted: decided from each frame and the last key frame, without look-ahead."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from fractions import Fraction

import numpy as np

from scenivid.imaging.filters import box_blur
from scenivid.imaging.planes import PlaneMotion, Planes
from scenivid.motion.camera import Camera
from scenivid.motion.overlays import Mask
from scenivid.motion.planes import FlowMatch, MotionAnalyser, MotionFrame

MAX_INTERVAL = 4
"""Distance of two key frames, at most: more would save painting, and interpolate over longer motion."""
_HELD = 16
"""The same where the paintings are given, so that no more can be made."""
_UNLIKE = 0.5
"""Likeness below which a pixel isn't explained by the last key frame."""
_UNKNOWN = 0.06
"""Share of unexplained pixels from which a frame is painted."""
_AREA, _GATHERED = (32, 32), 0.25
"""Size of an area, in pixels of the motion search, and its share of unexplained pixels from which a frame is
painted: a turning head is a small part of the picture."""


@dataclass(frozen=True, eq=False)
class FrameChoice:
    """A frame compared with the last key frame."""

    frame: MotionFrame
    key: bool
    """Whether the frame is painted, as a key frame."""
    match: FlowMatch | None = None
    """The frame's pixels, found in the last key frame; None where that is of another shot."""
    motion: PlaneMotion | None = None
    """Motion since the last key frame, for `SteadyPlanes`; key frames only."""
    camera: Camera | None = None
    """The camera's motion, where drawings are held."""
    overlays: Mask | None = None
    """What stays in place on the screen while a drawing is held; see `overlays.static_overlays`."""


class IntervalSelector(MotionAnalyser):
    """Chooses key frames, and finds motion against the last one. One thread at a time."""

    def __init__(
        self, height: int, width: int, farthest: int, own: Callable[[Fraction], bool] | None = None
    ) -> None:
        """Args:
        height, width: of the frames, any.
        farthest: frames from one key frame to the next, at most.
        own: whether the frame shown at a time has a painting already; None where any frame can be painted.
        """
        super().__init__(height, width)
        self._farthest, self._own, self._since = farthest, own, 0

    def seek(self, source: Planes, cut: bool, last: bool, at_s: Fraction) -> FrameChoice:
        """Decide on the next frame.

        Args:
            source: the frame before stylisation; not kept.
            cut: it begins a shot.
            last: the piece ends with it, so it must be a key frame.
            at_s: when it is shown.
        """
        own = None if self._own is None else self._own(at_s)
        now, before = self._matcher.frame(source), self._last
        self._since += 1
        if before is None or cut:
            return self._keep(FrameChoice(now, True))
        match = self._matcher.match(now, before)
        near = self._since < self._farthest and _explains(match) if own is None else self._since < _HELD
        if near and not last and not own:
            return FrameChoice(now, False, match)
        return self._keep(FrameChoice(now, True, match, self._matcher.motion(now, before, match)))

    def _keep(self, sought: FrameChoice) -> FrameChoice:
        self._last, self._since = sought.frame, 0
        return sought


def unmatched_fraction(match: FlowMatch) -> float:
    """Share of a frame's pixels that weren't found in the other frame."""
    return float(np.mean(match.likeness < _UNLIKE))


def _explains(match: FlowMatch) -> bool:
    """Whether a frame can be drawn; what has come in at the edges is known from the next key frame."""
    height, width = match.likeness.shape
    across = match.flow[0] + np.arange(width, dtype=np.float32)
    down = match.flow[1] + np.arange(height, dtype=np.float32)[:, None]
    inside = (across > 0) & (across < width - 1) & (down > 0) & (down < height - 1)
    unlike = ((match.likeness < _UNLIKE) & inside).astype(np.float32)
    return unmatched_fraction(match) < _UNKNOWN and float(np.max(box_blur(unlike, _AREA))) < _GATHERED
