"""The stages that take the place of `Stylize` and `Deflicker` when results are reused."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from scenivid import colour
from scenivid.pixels import Picture
from scenivid.stages.deflicker.history import Warper
from scenivid.stages.frame import Frame, as_planes, matrix_of, with_state
from scenivid.stages.plan import Plan, Reuse, failed
from scenivid.stages.planes import Planes, State, finite, named, planes_in
from scenivid.stages.reuse.selection import Selector, add_drift, blend_patch
from scenivid.stages.reuse.tiles import Region
from scenivid.styles.painter import Painter, PlanePainter


class Select:
    """Choose the tiles on which the model runs."""

    name, workers = "select", 1

    def __init__(self, plan: Plan, reuse: Reuse) -> None:
        self._selector = Selector(reuse.grid, plan.consistency, reuse.tolerance)

    def __call__(self, frame: Frame) -> Frame:
        assert frame.planes is not None
        update = self._selector.step(frame.planes, None if frame.cut else frame.motion)
        return with_state(replace(frame, update=update, motion=None), self)

    def state(self) -> object:
        return self._selector.state()

    def restore(self, state: State) -> None:
        self._selector.restore(state)


class StylizeTiles:
    """Run a stateless model on the chosen tiles."""

    name = "stylize"

    def __init__(self, plan: Plan, reuse: Reuse, whole: Painter, window: Painter, notes: list[str]) -> None:
        """`whole`, `window`: the model, compiled for frames and for `Grid.window`."""
        self._plan, self._grid, self._notes = plan, reuse.grid, notes
        self._whole, self._window = whole, window
        self.workers = plan.workers

    def __call__(self, frame: Frame) -> Frame:
        regions = None if frame.update is None else frame.update.regions
        patches: list[Planes] = []
        if regions is None:
            patches = [self._run(self._whole, self._rgb(frame, None))]
        elif regions:
            strip = self._rgb(frame, regions)
            patches = self._grid.stylized(strip, regions, lambda rgb: self._run(self._window, rgb))
        if not all(finite(plane) for patch in patches for plane in patch.held):
            self._notes.append(failed(frame.source, 0, frame.number, self._whole.name, self._plan))
            return replace(frame, kept=True, rgb=None)
        return replace(frame, patches=tuple(patches), rgb=None)

    def state(self) -> object:
        return None

    def restore(self, state: None) -> None:
        """Do nothing: this stage has no state."""

    def _rgb(self, frame: Frame, regions: tuple[Region, ...] | None) -> Picture:
        """The model's input: the whole frame, or the strip of some regions."""
        if frame.rgb is not None:
            return frame.rgb if regions is None else self._grid.strip(frame.rgb, regions)
        assert frame.planes is not None
        luma, chroma = frame.planes.luma, frame.planes.chroma
        if regions is not None:
            luma, chroma = self._grid.strip(luma, regions), self._grid.strip(chroma, regions, 2)
        return colour.to_rgb(luma, chroma, matrix_of(self._plan), clamped=True)

    def _run(self, model: Painter, rgb: Picture) -> Planes:
        matrix, stored = matrix_of(self._plan), self._plan.stored is not None
        if stored and isinstance(model, PlanePainter) and (found := model.paint_planes(rgb, matrix)):
            return Planes(*found)
        return as_planes(model.paint(rgb, False, None)[0], matrix, whole=not stored)


class DeflickerTiles:
    """Warp the history onto a frame, and blend the stylized tiles into it."""

    name, workers = "deflicker", 1

    def __init__(self, reuse: Reuse) -> None:
        self._grid, self._warper = reuse.grid, Warper()
        self._history: Planes | None = None

    def __call__(self, frame: Frame) -> Frame:
        update, history = frame.update, self._history
        if update is None or history is None:
            history = frame.patches[0] if frame.patches else self._stand_in(frame)
        elif update.mix is not None and update.drift is not None:
            history = self._warper.advanced(history, update.mix)
            add_drift(history, update.drift)
            regions = (self._grid.whole,) if update.regions is None else update.regions
            for region, patch in zip(regions, frame.patches, strict=False):  # none if the model failed
                blend_patch(history, patch, region, region.of(update.mix.keep, 2))
            if history.line is not None:
                np.clip(history.line, 0, 1, out=history.line)
        self._history = history
        return with_state(replace(frame, planes=None, update=None, patches=(), steadied=history), self)

    def state(self) -> object:
        return {} if self._history is None else named(self._history)

    def restore(self, state: State) -> None:
        self._history = planes_in(state)

    def _stand_in(self, frame: Frame) -> Planes:
        """The source as the history of a shot on whose first frame the model failed."""
        assert frame.planes is not None
        planes = frame.planes if frame.rgb is None else frame.planes
        return Planes(planes.luma, planes.chroma, np.zeros_like(planes.luma))
