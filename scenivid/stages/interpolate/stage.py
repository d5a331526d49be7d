"""The stages that render skipped frames; for planes only."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from scenivid.imaging.planes import Planes
from scenivid.motion.planes import Matcher, MotionFrame
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.frame import Frame
from scenivid.stages.gaps import GapStage
from scenivid.stages.interpolate.interpolator import Neighbour, interpolate_frame
from scenivid.stages.pipeline import Product

_KeyFrame = tuple[MotionFrame, Planes] | None
"""The source of a key frame, and its stylized version; None if it has failed."""
GapRenderer = Callable[[list[Frame], Frame, Frame | None], list[Clip | StoredClip]]
"""Returns the results of skipped frames, given the shot's drawing before them and any after them."""


class FillGaps(GapStage):
    """Render skipped frames from finished drawings. It saves no state, as a segment begins with a drawing."""

    needs = ("result",)
    uses = ("overlays", "corrected", "composited")

    def __init__(self, name: str, render: GapRenderer, workers: int = 1, provides: Product = "gaps") -> None:
        super().__init__(name, workers)
        self.provides = provides
        self._render = render

    def _fill(self, frames: list[Frame], previous: Frame, following: Frame | None) -> list[Frame]:
        results = self._render(frames, previous, following)
        return [replace(frame, result=one, choice=None) for frame, one in zip(frames, results, strict=True)]


class Interpolate(GapStage):
    """Interpolate skipped frames from the stylized key frames, before they are finished."""

    provides = "interpolated"
    needs = ("deflickered",)
    uses = ("drawing", "step motion")

    def __init__(self, size: tuple[int, int], workers: int = 1) -> None:
        super().__init__("interpolate", workers)
        self._matcher = Matcher(*size)

    def state(self) -> object:
        if self._previous is None:
            return None
        frame, stylized = self._previous
        return frame.rgb, stylized, frame.source

    def restore(self, state: tuple[Any, ...] | None) -> None:
        super().restore(None)
        if state is not None:
            rgb, stylized, source = state
            self._previous = MotionFrame(rgb, None, source), stylized

    def _as_neighbour(self, frame: Frame) -> _KeyFrame:
        assert frame.choice is not None
        return (frame.choice.frame, frame.stylized) if isinstance(frame.stylized, Planes) else None

    def _fill(self, frames: list[Frame], previous: _KeyFrame, following: _KeyFrame) -> list[Frame]:
        steps = len(frames) + 1
        return [self._draw(frame, previous, following, n / steps) for n, frame in enumerate(frames, 1)]

    def _draw(self, frame: Frame, previous: _KeyFrame, following: _KeyFrame, position: float) -> Frame:
        """`position` runs from 0 at the previous key frame to 1 at the following one."""
        choice, neighbours = frame.choice, []
        assert choice is not None and choice.match is not None
        if previous is not None:
            key, stylized = previous
            neighbours.append(Neighbour(choice.match, stylized, 1 - position, key.source))
        if following is not None:
            key, stylized = following
            match = self._matcher.match(choice.frame, key)
            neighbours.append(Neighbour(match, stylized, position, key.source))
        if not neighbours:
            return replace(frame, choice=None, failed=(0,))
        return replace(frame, choice=None, stylized=interpolate_frame(choice.frame, neighbours))
