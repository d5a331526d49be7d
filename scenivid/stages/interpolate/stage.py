"""Frames between key frames, drawn from the painted ones on both sides (`stages.interpolate.interpolator`)."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from scenivid.imaging.planes import Planes
from scenivid.motion.planes import Matcher, MotionFrame
from scenivid.stages.frame import Frame, with_state
from scenivid.stages.interpolate.interpolator import FrameInterpolator, Neighbour
from scenivid.stages.plan import Plan

_Key = tuple[MotionFrame, Planes]
"""A key frame, and its painting."""


class Interpolate:
    """Holds frames back until the next key frame is painted, the end of their shot, or that of the film."""

    name, workers = "interpolate", 1

    def __init__(self, plan: Plan) -> None:
        self._matcher = Matcher(*plan.small)
        self._drawing = FrameInterpolator(*plan.small)
        self._before: _Key | None = None
        self._held: list[Frame] = []

    def __call__(self, frame: Frame) -> list[Frame]:
        """The frames that can go on."""
        assert frame.sought is not None
        if not frame.sought.key:
            self._held.append(frame)
            return []
        painted = None if frame.steadied is None else (frame.sought.frame, frame.steadied)
        done = self._drawn(None if frame.cut else painted)
        self._before = painted
        # Motion between key frames is of no use to the stages that follow, which see every frame.
        return [*done, with_state(replace(frame, sought=None, motion=None), self)]

    def rest(self) -> list[Frame]:
        """The frames still held back, once no more come."""
        return self._drawn(None)

    def state(self) -> object:
        return None if self._before is None else (self._before[0].rgb, self._before[1])

    def restore(self, state: tuple[np.ndarray, Planes] | None) -> None:
        self._held = []
        self._before = None if state is None else (MotionFrame(state[0]), state[1])

    def _drawn(self, after: _Key | None) -> list[Frame]:
        held, self._held = self._held, []
        return [self._draw(frame, after, (place + 1) / (len(held) + 1)) for place, frame in enumerate(held)]

    def _draw(self, frame: Frame, after: _Key | None, place: float) -> Frame:
        """Args:
        after: the next key frame, if it belongs to the shot and the style hasn't failed on it.
        place: of the frame on its way from one key frame, 0, to the next, 1.
        """
        assert frame.sought is not None and frame.sought.match is not None
        neighbours = []
        if self._before is not None:
            neighbours.append(Neighbour(frame.sought.match, self._before[1], 1 - place))
        if after is not None:
            match = self._matcher.match(frame.sought.frame, after[0])
            neighbours.append(Neighbour(match, after[1], place))
        if not neighbours:
            return replace(frame, sought=None, motion=None, kept=True)
        return replace(
            frame, sought=None, motion=None, steadied=self._drawing.draw(frame.sought.frame, neighbours)
        )
