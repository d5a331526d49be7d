"""The stages that render skipped frames; for planes only."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from scenivid.imaging.planes import Planes
from scenivid.motion.planes import Matcher, MotionFrame
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.frame import Frame, with_state
from scenivid.stages.interpolate.interpolator import Neighbour, interpolate_frame
from scenivid.stages.pipeline import BufferingStage

_KeyFrame = tuple[MotionFrame, Planes]
"""The source of a key frame, and its stylized version."""
GapRenderer = Callable[[list[Frame], Frame, Frame | None], list[Clip | StoredClip]]
"""Returns the results of skipped frames, given the shot's drawing before them and any after them."""


class Interpolate(BufferingStage):
    """Buffer skipped frames until the next key frame arrives, and then interpolate them."""

    name = "interpolate"

    def __init__(self, size: tuple[int, int]) -> None:
        self._matcher = Matcher(*size)
        self._previous: _KeyFrame | None = None
        self._buffer: list[Frame] = []

    def __call__(self, frame: Frame) -> list[Frame]:
        assert frame.choice is not None
        if frame.skipped:
            self._buffer.append(frame)
            return []
        key_frame = (frame.choice.frame, frame.stylized) if isinstance(frame.stylized, Planes) else None
        interpolated = self.flush(None if frame.cut else key_frame)
        self._previous = key_frame
        # The flow between key frames is of no use to the following stages, which get every frame.
        return [*interpolated, with_state(replace(frame, choice=None, motion=None), self)]

    def flush(self, following: _KeyFrame | None = None) -> list[Frame]:
        """Interpolate the buffer. `following` is the next key frame, unless it is a cut or has failed."""
        frames, self._buffer = self._buffer, []
        return [self._draw(frame, following, (n + 1) / (len(frames) + 1)) for n, frame in enumerate(frames)]

    def state(self) -> object:
        if self._previous is None:
            return None
        frame, stylized = self._previous
        return frame.rgb, stylized, frame.source

    def restore(self, state: tuple[Any, ...] | None) -> None:
        self._buffer = []
        self._previous = None
        if state is not None:
            rgb, stylized, source = state
            self._previous = MotionFrame(rgb, None, source), stylized

    def _draw(self, frame: Frame, following: _KeyFrame | None, position: float) -> Frame:
        """`position` runs from 0 at the previous key frame to 1 at the following one."""
        choice, neighbours = frame.choice, []
        assert choice is not None and choice.match is not None
        if self._previous is not None:
            key, stylized = self._previous
            neighbours.append(Neighbour(choice.match, stylized, 1 - position, key.source))
        if following is not None:
            key, stylized = following
            match = self._matcher.match(choice.frame, key)
            neighbours.append(Neighbour(match, stylized, position, key.source))
        if not neighbours:
            return replace(frame, choice=None, failed=(0,))
        return replace(frame, choice=None, stylized=interpolate_frame(choice.frame, neighbours))


class FillGaps(BufferingStage):
    """Buffer skipped frames until the next finished drawing arrives, and then render them from both."""

    def __init__(self, name: str, render: GapRenderer) -> None:
        self.name = name
        self._render = render
        self._previous: Frame | None = None
        self._buffer: list[Frame] = []

    def __call__(self, frame: Frame) -> list[Frame]:
        if frame.skipped:
            self._buffer.append(frame)
            return []
        filled = self.flush(None if frame.cut else frame)
        self._previous = frame
        return [*filled, with_state(replace(frame, choice=None), self)]

    def flush(self, following: Frame | None = None) -> list[Frame]:
        """Render the buffer. `following` is the shot's next drawing."""
        frames, self._buffer = self._buffer, []
        if not frames:
            return []
        assert self._previous is not None
        results = self._render(frames, self._previous, following)
        return [replace(frame, result=one, choice=None) for frame, one in zip(frames, results, strict=True)]

    def restore(self, state: None) -> None:
        """Clear the buffer. No state is needed, since a segment begins with a drawing."""
        self._previous = None
        self._buffer = []
