"""The stages that take the place of `Stylize` and `Deflicker` when results are reused; for planes only."""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import partial

import numpy as np

from scenivid.imaging import colour
from scenivid.imaging.planes import Plane, Planes, State, is_finite, planes_from_state, planes_to_state
from scenivid.imaging.resampling import add_resized
from scenivid.imaging.rows import resized_row, resizer
from scenivid.jit.kernels import kernel
from scenivid.motion.dis import Effort
from scenivid.pixels import PlanarImage, StoredClip
from scenivid.stages.formats import FrameFormat
from scenivid.stages.frame import Frame, rgb_to_planes, with_state
from scenivid.stages.pipeline import Stage
from scenivid.stages.plane_backend import chroma_at
from scenivid.stages.reuse.selection import TileSelector, TileUpdate
from scenivid.stages.reuse.tiles import TileGrid, TileRegion
from scenivid.stages.stylize.stage import FailurePolicy
from scenivid.styles.interface import Stylizer

_CHROMA_RESPONSE = 0.7
"""Fraction of a small change in the source's chroma that shows in the built-in styles' output."""


@dataclass(frozen=True)
class ReusePlan:
    """How the results of earlier frames are reused."""

    grid: TileGrid
    tolerance: float
    """Estimated root mean square error, in [0, 1], that may remain in a frame."""
    effort: Effort
    """How thoroughly optical flow is estimated."""


class Select(Stage):
    """Choose the tiles on which the model runs."""

    name = "select"

    def __init__(self, plan: ReusePlan, consistency: float, matrix: colour.Matrix) -> None:
        self._matrix = matrix
        self._selector = TileSelector(plan.grid, consistency, plan.tolerance)

    def __call__(self, frame: Frame) -> Frame:
        if frame.skipped:
            return frame
        if isinstance(exposed := frame.stylized, np.ndarray):  # a change of exposure outdates tiles too
            frame = replace(frame, rgb=exposed, planes=rgb_to_planes(exposed, self._matrix), stylized=None)
        assert frame.planes is not None
        if frame.motion is None:
            self._selector.begin(frame.planes)
            return with_state(replace(frame, cut=True), self)
        return with_state(replace(frame, update=self._selector.step(frame.planes, frame.motion)), self)

    def state(self) -> object:
        return self._selector.state()

    def restore(self, state: State) -> None:
        self._selector.restore(state)


@dataclass(eq=False)
class StylizeTiles(Stage):
    """Run a stateless model on the chosen tiles."""

    format: FrameFormat
    grid: TileGrid
    band_model: Stylizer
    """The model compiled for `TileGrid.band`."""
    window_model: Stylizer
    """The model compiled for `TileGrid.window`."""
    failures: FailurePolicy
    workers: int = 1
    name: str = "stylize"

    def __call__(self, frame: Frame) -> Frame:
        regions = None if frame.cut else () if frame.update is None else frame.update.regions
        patches: list[Planes] = []
        if regions is None:
            patches = [self.grid.stylize_frame(self._input(frame, None), partial(self._run, self.band_model))]
        elif regions:
            strip = self._input(frame, regions)
            patches = self.grid.stylize_strip(strip, regions, partial(self._run, self.window_model))
        if not all(is_finite(plane) for patch in patches for plane in patch.arrays):
            self.failures.report(frame, 0, self.band_model)
            return replace(frame, failed=(0,), rgb=None)
        return replace(frame, patches=tuple(patches), rgb=None)

    def _input(self, frame: Frame, regions: tuple[TileRegion, ...] | None) -> PlanarImage:
        """The model's RGB input: the whole frame, or the strip of some regions."""
        if frame.rgb is not None:
            return frame.rgb if regions is None else self.grid.strip(frame.rgb, regions)
        assert frame.planes is not None
        luma, chroma, step = frame.planes.luma, frame.planes.chroma, 2
        if self.format.upscales and isinstance(frame.source, StoredClip):  # the source has finer chroma
            chroma, step = chroma_at(frame.source, self.format.inference_size), 1
        if regions is not None:
            luma, chroma = self.grid.strip(luma, regions), self.grid.strip(chroma, regions, step)
        return colour.to_rgb(luma, chroma, self.format.matrix, clamped=True)

    def _run(self, model: Stylizer, rgb: PlanarImage) -> Planes:
        matrix, is_yuv = self.format.matrix, self.format.layout is not None
        if is_yuv and (arrays := model.paint_planes(rgb, matrix)):
            return Planes(*arrays)
        return rgb_to_planes(model.paint(rgb, False, None)[0], matrix, full_chroma=not is_yuv)


class DeflickerTiles(Stage):
    """Warp the history onto a frame, and blend the stylized tiles into it."""

    name = "deflicker"

    def __init__(self, stylize: StylizeTiles) -> None:
        """`stylize` is called again for the whole frame after one on which the model has failed."""
        self._stylize = stylize
        self._history: Planes | None = None
        self._output: Planes | None = None

    def __call__(self, frame: Frame) -> Frame:
        if frame.skipped:
            return frame
        if self._history is None and not (frame.cut or frame.failed):
            frame = replace(self._stylize(replace(frame, cut=True)), cut=False)
        if frame.failed:
            self._history = self._output = None
        elif frame.cut or self._history is None:
            self._history = self._output = frame.patches[0]
        elif frame.update is not None:
            self._history = frame.update.mix.relight(frame.update.mix.warper.advance(self._history))
            self._output = self._blend(self._history, frame.update, frame.patches)
        return with_state(replace(frame, planes=None, update=None, patches=(), stylized=self._output), self)

    def state(self) -> object:
        """As that of `Deflicker`: whether there is no history, and its arrays."""
        if self._history is None or self._output is None:
            return True, {}
        return False, planes_to_state(self._history) | planes_to_state(self._output, "output ")

    def restore(self, state: tuple[bool, State]) -> None:
        _, arrays = state
        self._history = planes_from_state(arrays)
        self._output = planes_from_state(arrays, "output ")

    def _blend(self, history: Planes, update: TileUpdate, patches: tuple[Planes, ...]) -> Planes:
        """Blend the patches into the warped history, in place. Returns the frame's output."""
        chroma = np.empty_like(history.chroma)
        for old, lag, out in zip(history.chroma, update.correction.chroma, chroma, strict=True):
            add_resized(old, lag * np.float32(_CHROMA_RESPONSE), out=out)
        line = None if history.line is None else history.line.clip(0, 1)
        output = Planes(add_resized(history.luma, update.correction.luma), chroma, line)
        for region, patch in zip(self._stylize.grid.or_all(update.regions), patches, strict=True):
            weights = np.ascontiguousarray(region.crop(update.weights, 2))
            for new, old, out in zip(_channels(patch), _channels(history), _channels(output), strict=True):
                step = 1 if old.shape == history.luma.shape else 2
                height, width = region.crop(old, step).shape
                new = np.ascontiguousarray(new[:height, :width])
                _blend_patch(new, weights, region.top // step, region.left // step, old, out)
        return output


@kernel
def _blend_patch(patch: Plane, weights: Plane, top: int, left: int, history: Plane, output: Plane) -> None:
    """Add a patch's difference from the history to the history and to the output, with their `weights`."""
    height, width = patch.shape
    resized = resizer(weights, height, width)
    for y in range(height):
        weight, old, out = resized_row(resized, y), history[top + y, left:], output[top + y, left:]
        for x in range(width):
            change = patch[y, x] - old[x]
            old[x] += weight[0, x] * change
            out[x] += weight[1, x] * change


def _channels(planes: Planes) -> list[Plane]:
    return [planes.luma, *planes.chroma, *planes.arrays[2:]]
