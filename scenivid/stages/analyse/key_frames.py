"""Chooses the frames on which the model runs, for frame interpolation and for `--twos`, without look-ahead.

These are called key frames here; they are unrelated to the keyframes that a user paints.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from fractions import Fraction

import numpy as np

from scenivid.imaging.filters import box_blur
from scenivid.imaging.planes import Plane, Planes, State
from scenivid.motion.camera import Camera, fit_camera
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.overlays import Mask, static_overlays
from scenivid.motion.planes import FlowMatch, MotionAnalyser, MotionFrame

MAX_INTERVAL = 4
"""Largest distance between key frames. More would save inference, but interpolate over longer motion."""
_MAX_PRESTYLIZED_INTERVAL = 16
"""The same for a video that was stylized elsewhere, where no further frames can be stylized."""
_MIN_LIKENESS = 0.5
"""Likeness below which a pixel has no match in the last key frame."""
_MAX_UNMATCHED = 0.06
"""Fraction of unmatched pixels from which a frame becomes a key frame."""
_WINDOW = (32, 32)
"""A window of about the size of a turning head, in pixels of the flow."""
_MAX_UNMATCHED_IN_WINDOW = 0.25
"""The limit of unmatched pixels within any such window."""
_SLOW_PX = 0.5
"""Motion relative to the camera, in pixels of the flow, below which a drawing is held for a third frame."""
_MAX_RATE_HZ = 31
"""Frame rate above which drawings are held for a time instead, since two frames would be too short to see."""


@dataclass(frozen=True, eq=False)
class FrameChoice:
    """Whether a frame is a key frame, and how it relates to the last one."""

    frame: MotionFrame
    key: bool
    match: FlowMatch | None = None
    """Where the frame's pixels are in the last key frame; None if that belongs to another shot."""
    motion: PlaneMotion | None = None
    """The flow to the last key frame, for deflickering; key frames only."""
    camera: Camera | None = None
    """The camera's motion since the last key frame; with `--twos` only."""
    overlays: Mask | None = None
    """What stays in place on the screen while a drawing is held; see `overlays.static_overlays`."""
    changes: Plane | None = None
    """After inbetweens, `find_plane_changes` since the last key frame, at the size of the flow."""
    is_calm: bool = False
    """For an inbetween, whether the flow explains all of its source."""
    luma: Plane | None = None
    """In a run with inbetweens, the source at the inference size, in which they look for overlays."""


class IntervalSelector(MotionAnalyser):
    """Chooses key frames for frame interpolation. Not thread-safe."""

    def __init__(
        self, height: int, width: int, interval: int, is_prestylized: Callable[[Fraction], bool] | None = None
    ) -> None:
        """Choose a key frame at least every `interval` frames.

        Args:
            is_prestylized: whether the frame at a timestamp was stylized elsewhere, which makes it a key
                frame; None if a model can stylize any frame.
        """
        super().__init__(height, width)
        self._interval, self._is_prestylized, self._distance = interval, is_prestylized, 0

    def choose(self, source: Planes, cut: bool, ends_segment: bool, time_s: Fraction) -> FrameChoice:
        """Decide on the next source frame. The last frame of a segment is always a key frame."""
        prestylized = None if self._is_prestylized is None else self._is_prestylized(time_s)
        current = replace(self._matcher.frame(source), source=source)
        previous = self._last
        self._distance += 1
        choice = FrameChoice(current, True)
        if previous is not None and not cut:
            match = self._matcher.match(current, previous)
            if prestylized is None:
                skip = self._distance < self._interval and _can_interpolate(match)
            else:
                skip = self._distance < _MAX_PRESTYLIZED_INTERVAL and not prestylized
            if skip and not ends_segment:
                return FrameChoice(current, False, match)
            choice = FrameChoice(current, True, match, self._matcher.motion(current, previous, match))
        self._last, self._distance = current, 0
        return choice


class TwosSelector(MotionAnalyser):
    """Chooses every second frame as a key frame, or every third if little moves. Not thread-safe."""

    def __init__(self, height: int, width: int) -> None:
        super().__init__(height, width)
        self._distance, self._time_s, self._begins_segment = 0, Fraction(0), True
        self._luma: Plane | None = None
        """Luma of the last key frame. It isn't saved, since a resumed run starts with a key frame."""

    def choose(self, source: Planes, cut: bool, ends_segment: bool, time_s: Fraction) -> FrameChoice:
        """Decide on the next source frame. The last frame of a segment and the next one are key frames."""
        current, previous = self._matcher.frame(source), self._last
        self._distance += 1
        choice = FrameChoice(current, True)
        if previous is not None and not cut:
            match = self._matcher.match(current, previous)
            camera = fit_camera(match.found, match.likeness)
            frames = 3 if camera.others_px < _SLOW_PX else 2
            hold = self._distance < frames or time_s - self._time_s < Fraction(frames, _MAX_RATE_HZ)
            if hold and not ends_segment and not self._begins_segment:
                assert self._luma is not None
                overlays = static_overlays(source.luma, self._luma, camera.view)
                return FrameChoice(current, False, camera=camera, overlays=overlays)
            choice = FrameChoice(current, True, match, self._matcher.motion(current, previous, match), camera)
        self._last, self._distance, self._time_s, self._begins_segment = current, 0, time_s, ends_segment
        self._luma = source.luma.copy()
        return choice

    def restore(self, state: State | None) -> None:
        super().restore(state)
        self._begins_segment = True


def unmatched_fraction(match: FlowMatch) -> float:
    """Fraction of a frame's pixels that have no match in the other frame."""
    return float(np.mean(match.likeness < _MIN_LIKENESS))


def worst_unmatched(match: FlowMatch, window: tuple[int, int]) -> float:
    """The same in the worst window, without what has entered at the edges: the next key frame shows that."""
    height, width = match.likeness.shape
    x = match.flow[0] + np.arange(width, dtype=np.float32)
    y = match.flow[1] + np.arange(height, dtype=np.float32)[:, None]
    inside = (x > 0) & (x < width - 1) & (y > 0) & (y < height - 1)
    unmatched = ((match.likeness < _MIN_LIKENESS) & inside).astype(np.float32)
    return float(np.max(box_blur(unmatched, window)))


def _can_interpolate(match: FlowMatch) -> bool:
    if unmatched_fraction(match) >= _MAX_UNMATCHED:
        return False
    return worst_unmatched(match, _WINDOW) < _MAX_UNMATCHED_IN_WINDOW
