"""The stages that fill line art with flat colours; see `imaging.drawing.flats`. Only one is ordered."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Any

from scenivid.imaging.drawing.flats import fill, find_surfaces, stabilize
from scenivid.stages.backend import Backend
from scenivid.stages.frame import Part, with_state
from scenivid.stages.pipeline import Stage


def flatten_stages(backend: Backend[Any], amount: float, workers: int = 1) -> list[Stage]:
    """The stages that flatten colours by `amount`, 0..1, and redraw the lines."""
    return [_FindSurfaces(backend, workers), _Stabilize(backend), _Fill(backend, amount, workers)]


@dataclass(eq=False)
class _FindSurfaces(Stage):
    backend: Backend[Any]
    workers: int
    name: str = "surfaces"

    def __call__(self, part: Part) -> Part:
        if part.skipped:
            return part
        drawings = (
            None if n in part.failed else self.backend.drawing(part, n) for n in range(len(part.cuts))
        )
        return replace(part, drawings=tuple(drawing and find_surfaces(drawing) for drawing in drawings))


@dataclass(eq=False)
class _Stabilize(Stage):
    """Blend each frame's surfaces with those of the previous one. A cut or a failed frame starts anew."""

    backend: Backend[Any]
    name: str = "flatten"

    def __call__(self, part: Part) -> Part:
        if part.skipped:
            return part
        drawings = []
        for index, drawing in enumerate(part.drawings):
            if drawing and part.motion and self._state is not None and not part.cuts[index]:
                drawing = stabilize(drawing, self.backend.warp_surfaces(part, index, self._state))
            self._state = drawing and drawing.surfaces
            drawings.append(drawing)
        return with_state(replace(part, drawings=tuple(drawings)), self)


@dataclass(eq=False)
class _Fill(Stage):
    backend: Backend[Any]
    amount: float
    workers: int
    name: str = "fill"

    def __call__(self, part: Part) -> Part:
        if any(part.drawings):
            images = [one and self.backend.from_drawing(fill(one, self.amount)) for one in part.drawings]
            part = self.backend.with_deflickered(replace(part, drawings=()), images)
        return part
