"""The stages that take the place of `Stylize` and `Deflicker` when results are reused."""

from __future__ import annotations

from dataclasses import replace
from functools import partial

import numpy as np

from scenivid.imaging import colour
from scenivid.imaging.planes import Plane, Planes, State, cv, is_finite, planes_from_state, planes_to_state
from scenivid.imaging.resampling import resize, resize_linear
from scenivid.pixels import PlanarImage, StoredClip
from scenivid.stages.analyse.stage import chroma_at
from scenivid.stages.deflicker.weights import Warper
from scenivid.stages.frame import Frame, matrix_of, rgb_to_planes, with_state
from scenivid.stages.plan import Plan, Reuse, failed
from scenivid.stages.reuse.selection import TileSelector, TileUpdate
from scenivid.stages.reuse.tiles import TileRegion
from scenivid.styles.interface import Stylizer

_CHROMA_FOLLOWS = 0.7
"""Share of a small change in the source's chroma that shows in the built-in styles' output."""


class Select:
    """Choose the tiles on which the model runs."""

    name, workers = "select", 1

    def __init__(self, plan: Plan, reuse: Reuse) -> None:
        self._selector = TileSelector(reuse.grid, plan.consistency, reuse.tolerance)

    def __call__(self, frame: Frame) -> Frame:
        assert frame.planes is not None
        if frame.motion is None:
            self._selector.begin(frame.planes)
            return with_state(replace(frame, cut=True), self)
        update = self._selector.step(frame.planes, frame.motion)
        return with_state(replace(frame, update=update), self)

    def state(self) -> object:
        return self._selector.state()

    def restore(self, state: State) -> None:
        self._selector.restore(state)


class StylizeTiles:
    """Run a stateless model on the chosen tiles."""

    name = "stylize"

    def __init__(self, plan: Plan, reuse: Reuse, band: Stylizer, window: Stylizer, notes: list[str]) -> None:
        """`band`, `window`: the model, compiled for `Grid.band` and for `Grid.window`."""
        self._plan, self._grid, self._notes = plan, reuse.grid, notes
        self._band, self._window = band, window
        self.workers = plan.workers

    def __call__(self, frame: Frame) -> Frame:
        regions = None if frame.cut else () if frame.update is None else frame.update.regions
        patches: list[Planes] = []
        if regions is None:
            patches = [self._grid.stylize_frame(self._rgb(frame, None), partial(self._run, self._band))]
        elif regions:
            strip = self._rgb(frame, regions)
            patches = self._grid.stylize_strip(strip, regions, partial(self._run, self._window))
        if not all(is_finite(plane) for patch in patches for plane in patch.arrays):
            self._notes.append(failed(frame.source, 0, frame.number, self._band.card.name, self._plan))
            return replace(frame, kept=True, rgb=None)
        return replace(frame, patches=tuple(patches), rgb=None)

    def state(self) -> object:
        return None

    def restore(self, state: None) -> None:
        """Do nothing: this stage has no state."""

    def _rgb(self, frame: Frame, regions: tuple[TileRegion, ...] | None) -> PlanarImage:
        """The model's input: the whole frame, or the strip of some regions."""
        if frame.rgb is not None:
            return frame.rgb if regions is None else self._grid.strip(frame.rgb, regions)
        assert frame.planes is not None
        luma, chroma, step = frame.planes.luma, frame.planes.chroma, 2
        if self._plan.small != self._plan.size and isinstance(frame.source, StoredClip):
            chroma, step = chroma_at(frame.source, self._plan.small), 1  # finer than that of the planes
        if regions is not None:
            luma, chroma = self._grid.strip(luma, regions), self._grid.strip(chroma, regions, step)
        return colour.to_rgb(luma, chroma, matrix_of(self._plan), clamped=True)

    def _run(self, model: Stylizer, rgb: PlanarImage) -> Planes:
        matrix, stored = matrix_of(self._plan), self._plan.stored is not None
        if stored and (found := model.paint_planes(rgb, matrix)):
            return Planes(*found)
        return rgb_to_planes(model.paint(rgb, False, None)[0], matrix, whole=not stored)


class DeflickerTiles:
    """Warp the history onto a frame, and blend the stylized tiles into it."""

    name, workers = "deflicker", 1

    def __init__(self, reuse: Reuse, stylize: StylizeTiles) -> None:
        """`stylize` is called again for the whole frame after one on which the model has failed."""
        self._grid, self._stylize, self._warper = reuse.grid, stylize, Warper()
        self._history: Planes | None = None
        self._output: Planes | None = None

    def __call__(self, frame: Frame) -> Frame:
        if self._history is None and not (frame.cut or frame.kept):
            frame = replace(self._stylize(replace(frame, cut=True)), cut=False)
        if frame.kept:
            self._history = self._output = None
        elif frame.cut or self._history is None:
            self._history = self._output = frame.patches[0]
        elif frame.update is not None:
            self._warper.set_flow(frame.update.mix.flow)
            self._history = self._warper.advance(self._history, frame.update.mix.gain)
            self._output = self._updated(self._history, frame.update, frame.patches)
        return with_state(replace(frame, planes=None, update=None, patches=(), steadied=self._output), self)

    def state(self) -> object:
        if self._history is None or self._output is None:
            return {}
        return planes_to_state(self._history) | planes_to_state(self._output, "output ")

    def restore(self, state: State) -> None:
        self._history, self._output = planes_from_state(state), planes_from_state(state, "output ")

    def _updated(self, history: Planes, update: TileUpdate, patches: tuple[Planes, ...]) -> Planes:
        """Blend the patches into the warped history, in place; returns the frame's output."""
        luma, chroma = (
            resize_linear(update.correction.luma, history.luma.shape),
            np.empty_like(history.chroma),
        )
        luma += history.luma
        for old, lag, out in zip(history.chroma, update.correction.chroma, chroma, strict=True):
            cv.scaleAdd(resize_linear(lag, out.shape), _CHROMA_FOLLOWS, old, out)
        output = Planes(luma, chroma, None if history.line is None else history.line.clip(0, 1))
        for region, patch in zip(self._grid.or_all(update.regions), patches, strict=True):
            weights = region.crop(update.history_weight, 2), region.crop(update.output_weight, 2)
            sized: dict[tuple[int, ...], list[Plane]] = {}
            for new, *targets in zip(_each(patch), _each(history), _each(output), strict=True):
                views = [region.crop(target, 1 if target.shape == luma.shape else 2) for target in targets]
                size = views[0].shape
                if size not in sized:
                    sized[size] = [resize(weight, size) for weight in weights]
                change = cv.subtract(new[: size[0], : size[1]], views[0])
                for view, weight in zip(views, sized[size], strict=True):
                    cv.accumulateProduct(change, weight, view)
        return output


def _each(planes: Planes) -> list[Plane]:
    """All planes, each [h, w]."""
    return [planes.luma, *planes.chroma, *planes.arrays[2:]]
