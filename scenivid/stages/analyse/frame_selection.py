"""Chooses the frames on which the model runs, without look-ahead.

These are called key frames here; they are unrelated to the keyframes that a user paints.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import cache, cached_property, partial

import numpy as np

from scenivid.imaging.filters import box_blur
from scenivid.imaging.planes import Plane, Planes, State
from scenivid.motion.camera import Camera, fit_camera
from scenivid.motion.fixed_edges import Mask, find_fixed_edges
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.planes import FlowMatch, MotionAnalyser, MotionFrame
from scenivid.stages.analyse.content import Content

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
    fixed_edges: Mask | None = None
    """What stays in place on the screen while a drawing is held; see `find_fixed_edges`."""
    changes: Plane | None = None
    """After inbetweens, `find_plane_changes` since the last key frame, at the size of the flow."""
    is_calm: bool = False
    """For an inbetween, whether the flow is known to explain all of its source."""
    reuses_overlays: bool = False
    """For a drawing, whether it has the overlays of the previous one, so that their network needn't run."""


@dataclass(eq=False)
class FramePair:
    """A frame and the last key frame of its shot."""

    frame: MotionFrame
    source: Planes
    key_source: Planes | None
    distance: int
    time_s: Fraction
    elapsed_s: Fraction
    duration_s: Fraction
    """The time until the next frame, as far as it is known."""
    match: Callable[[], FlowMatch]
    camera: Callable[[], Camera]
    """Both are estimated on their first call, which a worker makes if the decision doesn't need them."""
    content: Content | None = None
    key_content: Content | None = None
    is_transition: bool = False
    changes: Plane | None = None
    """As in `FrameChoice`, if the decision has needed them."""
    reuses_overlays: bool = False
    """As in `FrameChoice`."""

    @cached_property
    def unmatched(self) -> Plane:
        """As `find_unmatched`."""
        return find_unmatched(self.match())

    @cached_property
    def errors(self) -> Plane:
        """On those pixels, the largest difference of a channel from the warped key frame."""
        return np.asarray(self.unmatched * np.abs(self.frame.rgb - self.match().moved).max(0))


class FrameSelector(MotionAnalyser, ABC):
    """Decides on consecutive frames, as a subclass's `_skip` allows. Not thread-safe."""

    _keeps_sources = False
    _distance = 0
    _time_s = Fraction(0)
    _content: Content | None = None
    _source: Planes | None = None
    """Those of the last key frame. The source is None after a required one, so that neither must be saved."""

    def choose(
        self,
        source: Planes,
        cut: bool,
        required: bool,
        time_s: Fraction,
        adjacent: FlowMatch | None = None,
        content: Content | None = None,
        is_transition: bool = False,
        duration_s: Fraction | None = None,
    ) -> Callable[[], FrameChoice]:
        """Decide on the next frame. The returned function, which any thread may call, adds its motion."""
        current = replace(self._matcher.frame(source), source=source if self._keeps_sources else None)
        choice = FrameChoice(current, True)
        complete = partial(replace, choice)
        self._distance += 1
        if (key := self._last) is not None and not cut:
            known = adjacent if self._distance == 1 else None
            match = cache(lambda: known or self._matcher.match(current, key))
            camera = cache(lambda: fit_camera(match().found, match().likeness))
            elapsed_s = time_s - self._time_s
            pair = FramePair(
                current,
                source,
                self._source,
                self._distance,
                time_s,
                elapsed_s,
                max(duration_s or Fraction(0), elapsed_s / self._distance),
                match,
                camera,
                content,
                self._content,
                is_transition,
            )
            if not required and (skipped := self._skip(pair, replace(choice, key=False))):
                return lambda: replace(skipped, match=match())
            complete = partial(self._complete, pair, choice, key)
        self._last = current
        self._distance = 0
        self._time_s = time_s
        self._content = content
        self._source = None if required else source
        if cut or required:
            self._forget()
        return complete

    def restore(self, state: State | None) -> None:
        super().restore(state)
        self._source = None
        self._distance = 0
        self._forget()

    def _forget(self) -> None:
        """Discard what a subclass remembers, wherever a run may begin."""

    @abstractmethod
    def _skip(self, pair: FramePair, choice: FrameChoice) -> FrameChoice | None:
        """Return the choice for a frame that can be skipped, or None."""

    def _complete(self, pair: FramePair, choice: FrameChoice, key: MotionFrame) -> FrameChoice:
        match = pair.match()
        return replace(choice, match=match, motion=self._matcher.motion(choice.frame, key, match))


class IntervalSelector(FrameSelector):
    """Chooses a key frame at least every `interval` frames, for frame interpolation."""

    _keeps_sources = True

    def __init__(
        self, height: int, width: int, interval: int, is_prestylized: Callable[[Fraction], bool] | None = None
    ) -> None:
        """`is_prestylized` makes key frames of the timestamps whose frames were stylized elsewhere."""
        super().__init__(height, width)
        self._interval = interval
        self._is_prestylized = is_prestylized

    def _skip(self, pair: FramePair, choice: FrameChoice) -> FrameChoice | None:
        if self._is_prestylized is None:
            skips = pair.distance < self._interval and _can_interpolate(pair.match())
        else:
            skips = pair.distance < _MAX_PRESTYLIZED_INTERVAL and not self._is_prestylized(pair.time_s)
        return choice if skips else None


class TwosSelector(FrameSelector):
    """Chooses every second frame as a key frame, or every third if little moves."""

    def _skip(self, pair: FramePair, choice: FrameChoice) -> FrameChoice | None:
        camera = pair.camera()
        frames = 3 if camera.others_px < _SLOW_PX else 2
        holds = pair.distance < frames or pair.elapsed_s < Fraction(frames, _MAX_RATE_HZ)
        if pair.key_source is None or not holds:
            return None
        fixed_edges = find_fixed_edges(pair.source.luma, pair.key_source.luma, camera.view)
        return replace(choice, camera=camera, fixed_edges=fixed_edges)

    def _complete(self, pair: FramePair, choice: FrameChoice, key: MotionFrame) -> FrameChoice:
        return replace(super()._complete(pair, choice, key), camera=pair.camera())


def unmatched_fraction(match: FlowMatch) -> float:
    """Fraction of a frame's pixels that have no match in the other frame."""
    return float(np.mean(match.likeness < _MIN_LIKENESS))


def find_unmatched(match: FlowMatch) -> Plane:
    """1 on those pixels, without what has entered at the edges: the next key frame shows that."""
    height, width = match.likeness.shape
    x = match.flow[0] + np.arange(width, dtype=np.float32)
    y = match.flow[1] + np.arange(height, dtype=np.float32)[:, None]
    inside = (x > 0) & (x < width - 1) & (y > 0) & (y < height - 1)
    return np.asarray((match.likeness < _MIN_LIKENESS) & inside, np.float32)


def measure_worst_window(plane: Plane, window: tuple[int, int]) -> float:
    """The greatest mean of a plane within any window of this size."""
    return float(box_blur(plane, window).max())


def _can_interpolate(match: FlowMatch) -> bool:
    if unmatched_fraction(match) >= _MAX_UNMATCHED:
        return False
    return measure_worst_window(find_unmatched(match), _WINDOW) < _MAX_UNMATCHED_IN_WINDOW
