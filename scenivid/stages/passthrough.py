"""Stages that leave the picture as it is: they find where pieces begin, or change the number format."""

from __future__ import annotations

from dataclasses import replace

from scenivid.pixels import Depth, Layout
from scenivid.stages.formats import convert_format
from scenivid.stages.frame import Frame
from scenivid.stages.shots import ShotTracker


class Count:
    """Find where pieces begin, for runs to which shots make no difference."""

    name, workers = "analyse", 1

    def __init__(self, shots: ShotTracker) -> None:
        self._shots = shots

    def __call__(self, frame: Frame) -> Frame:
        return replace(frame, segment=self._shots.segment(frame.segment.mark, self._shots.pass_by()))

    def state(self) -> object:
        return None

    def restore(self, state: object) -> None:
        """Do nothing: this stage has no state."""


class PassOn(Count):
    """Pass frames on, only converted to the number format of the result."""

    name = "finish"

    def __init__(self, depth: Depth | None, stored: Layout | None, shots: ShotTracker) -> None:
        super().__init__(shots)
        self._depth, self._stored = depth, stored

    def __call__(self, frame: Frame) -> Frame:
        found = super().__call__(frame)
        return replace(found, result=convert_format(found.source, self._depth, self._stored))
