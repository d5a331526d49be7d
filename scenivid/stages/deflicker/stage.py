"""The stage that makes a frame agree with the ones before, on the host."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from scenivid.imaging.planes import State, copy_state
from scenivid.stages.deflicker.planes import PlaneDeflicker
from scenivid.stages.frame import Frame, planes_of, with_state
from scenivid.stages.plan import Plan

if TYPE_CHECKING:
    pass


class Deflicker:
    """Make a frame agree with the ones before."""

    name, workers = "deflicker", 1

    def __init__(self, plan: Plan) -> None:
        self._steady = PlaneDeflicker(*plan.small, plan.consistency)
        self._plan = plan
        self._afresh = False

    def __call__(self, frame: Frame) -> Frame:
        if frame.skipped:
            return frame
        if frame.kept:  # nothing of it is remembered, and its successor has no history
            self._afresh = True
            return with_state(frame, self)
        assert frame.planes is not None
        cut = frame.cut or self._afresh or frame.motion is None
        self._afresh = False
        styled = planes_of(frame, self._plan)
        steadied = self._steady.step(frame.planes, styled, None if cut else frame.motion, cut)
        done = replace(frame, planes=None, painted=None, styled=None, steadied=steadied)
        return with_state(done, self)

    def state(self) -> object:
        return self._afresh, copy_state(self._steady.state())

    def restore(self, state: tuple[bool, State]) -> None:
        self._afresh = state[0]
        self._steady.restore(state[1])
