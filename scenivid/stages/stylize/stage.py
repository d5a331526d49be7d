"""The stage that paints, on the host."""

from __future__ import annotations

from dataclasses import replace

from scenivid.imaging.planes import Planes, is_finite
from scenivid.pixels import PlanarImage
from scenivid.stages.frame import Frame, matrix_of, with_state
from scenivid.stages.plan import Plan, failed
from scenivid.styles.interface import StyleState, Stylizer


class Stylize:
    """Translate a frame into the style."""

    name = "stylize"

    def __init__(self, plan: Plan, painter: Stylizer, notes: list[str]) -> None:
        self._plan, self._painter, self._notes = plan, painter, notes
        self._state: StyleState | None = None
        self.workers = plan.workers

    def __call__(self, frame: Frame) -> Frame:
        if frame.skipped:
            return frame
        assert frame.rgb is not None
        content = frame.rgb if frame.painted is None else frame.painted
        styled = self._planes(content)
        if styled is not None and all(is_finite(plane) for plane in styled.arrays):
            return with_state(replace(frame, styled=styled, rgb=None), self)
        painted, state = self._painter.paint(content, frame.cut, self._state)
        if not is_finite(painted):
            self._notes.append(failed(frame.source, 0, frame.number, self._painter.card.name, self._plan))
            self._state = None if frame.cut else self._state
            return with_state(replace(frame, kept=True, rgb=None), self)
        if self.workers == 1:
            self._state = state
        rgb = frame.rgb if self._plan.guard else None
        return with_state(replace(frame, painted=painted, rgb=rgb), self)

    def _planes(self, rgb: PlanarImage) -> Planes | None:
        """The painting as planes, where nobody wants the picture and the painter can do without."""
        if self._plan.stored is None or self._plan.guard:
            return None
        found = self._painter.paint_planes(rgb, matrix_of(self._plan))
        return None if found is None else Planes(*found)

    def state(self) -> object:
        return self._state

    def restore(self, state: StyleState | None) -> None:
        self._state = state
