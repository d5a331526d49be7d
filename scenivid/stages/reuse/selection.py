"""Chooses the tiles on which the model must run, from the source alone.

A half-size copy of the source goes through the same warps and updates as the stylized history. With k the
deflicker's weight of the history in each frame, and K the product of k since a tile's last inference:

    error = (1 − K) · |source − its copy|

estimates how far the history is from the result of running the model on every frame. A tile is chosen when its
error exceeds a tolerance, and is then blended with the weight K, which makes up for the frames that it missed.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.stages.deflicker.history import Warper
from scenivid.stages.deflicker.tensors import AREA
from scenivid.stages.deflicker.weights import HistoryWeights, Mix
from scenivid.stages.plane_tools import blend, cv, enlarged, mean3, resized
from scenivid.stages.planes import Plane, PlaneMotion, Planes, State, half_size, named, planes_in
from scenivid.stages.reuse.tiles import TILE_WIDTH, Grid, Region

_MODEL_NOISE = 1.3 / 255
"""Error that is assumed even where the source fits: the model reacts to changes too small to see in it."""
_PEAK = 3.5
"""Tolerance for one area of 8×8 pixels, divided by that for a whole tile."""
_SKIN_WEIGHT = 2.5
"""Factor on the error of areas on or next to skin, so that eyes and lips are never late."""
_MOST_DRIFT = 3 / 255
"""Largest difference of an area that counts as a gradual change of light."""
_SPREAD = 0.2
"""The tiles' tolerances differ by up to this share, so that they don't all expire in the same frame."""


@dataclass(frozen=True, eq=False)
class Update:
    """What turns the history into the result for a frame."""

    mix: Mix | None
    """Its `keep` is K of the module's formula. None for a frame that equals the previous one."""
    drift: Plane | None = None
    """Gradual change of light to add to luma, Cb and Cr, [3, ⌈H/8⌉, ⌈W/8⌉]."""
    regions: tuple[Region, ...] | None = ()
    """Where the model runs; None for the whole frame."""


class Selector:
    """Computes the `Update` of one frame after another. One thread at a time."""

    def __init__(self, grid: Grid, consistency: float, tolerance: float) -> None:
        """`tolerance`: root mean square of a tile's error at which the model runs on it, in [0, 1]."""
        self._grid, self._half = grid, half_size(*grid.size)
        self._weights, self._warper = HistoryWeights(*grid.size, consistency), Warper(cubic=False)
        steps = np.arange(np.prod(grid.shape)).reshape(grid.shape) * 0.618 % 1  # evenly spread over 0..1
        self._limits = np.square(tolerance * (1 + _SPREAD * (2 * steps - 1)))
        self._copy: Planes | None = None
        self._keep = np.ones(self._half, np.float32)

    def step(self, source: Planes, motion: PlaneMotion | None) -> Update | None:
        """The update for the next frame; None if a history begins with it, as it does without `motion`."""
        chroma = np.stack([resized(plane, half_size(*self._half)) for plane in source.chroma])
        now = Planes(resized(source.luma, self._half), chroma)
        if motion is None or self._copy is None:
            self._weights.begin(source)
            self._copy, self._keep = now, np.ones_like(self._keep)
            return None
        mix = self._weights.step(source, motion)
        if mix is None:
            return Update(None)
        copy = self._warper.advanced(self._copy, mix)
        keep = self._warper.warped(self._keep) * mix.keep
        squares, drift = _differences(now, copy, mix.keep_areas.shape)
        drift *= 1 - mix.keep_areas
        add_drift(copy, drift)
        regions = self._grid.regions(self._expired(squares, keep, now))
        self._copy, self._keep = copy, keep.copy()
        for region in self.covered(regions):
            region.of(self._keep, 2)[:] = 1
            patch = Planes(region.of(now.luma, 2), region.of(now.chroma, 4))
            blend_patch(copy, patch, region, region.of(keep, 2), 2)
        return Update(replace(mix, keep=keep), drift, regions)

    def covered(self, regions: tuple[Region, ...] | None) -> tuple[Region, ...]:
        """The regions, or one for the whole frame."""
        return (self._grid.whole,) if regions is None else regions

    def state(self) -> State:
        """The state, as named arrays that never change; empty before the first frame."""
        return {} if self._copy is None else {**self._weights.state(), **named(self._copy), "keep": self._keep}

    def restore(self, state: State) -> None:
        """Continue from what `state` returned."""
        self._weights.restore(state)
        self._copy, self._keep = planes_in(state), np.array(state.get("keep", self._keep), np.float32)

    def _expired(self, squares: list[Plane], keep: Plane, now: Planes) -> NDArray[np.bool_]:
        """For each tile, whether its error is too large."""
        size = tuple(-(-side // AREA) for side in self._grid.size)
        missed = cv.multiply(*[1 - keep] * 2)
        luma, chroma = squares
        error = resized(missed * (luma + np.float32(_MODEL_NOISE**2)), size)
        error += resized(resized(missed, chroma.shape) * chroma, size)
        skin = _skin(*(resized(plane, size) for plane in now.chroma))
        peaks = np.where(skin, error * _SKIN_WEIGHT**2, error)
        return np.asarray(
            (self._tiled(error).mean((1, 3)) > self._limits)
            | (self._tiled(peaks).max((1, 3)) > self._limits * _PEAK**2)
        )

    def _tiled(self, areas: Plane) -> Plane:
        """Values of areas as [rows, areas down a tile, columns, areas across a tile]."""
        (rows, columns), down, across = self._grid.shape, self._grid.row_height // AREA, TILE_WIDTH // AREA
        below, beside = rows * down - areas.shape[0], columns * across - areas.shape[1]
        padded: Plane = cv.copyMakeBorder(areas, 0, below, 0, beside, cv2.BORDER_REFLECT)
        return padded.reshape(rows, down, columns, across)


def add_drift(planes: Planes, drift: Plane) -> None:
    """Add `Update.drift` to planes of any size, in place."""
    for plane, change in zip((planes.luma, *planes.chroma), drift, strict=True):
        cv.add(plane, enlarged(change, plane.shape), dst=plane)


def blend_patch(history: Planes, patch: Planes, region: Region, keep: Plane, step: int = 1) -> None:
    """Blend new planes of a region into the history, in place.

    Args:
        keep: weight of the history in the region, at any size.
        step: pixels of the frame between the samples of the history's luma.
    """
    coarse = step * (1 if history.chroma.shape[1:] == history.luma.shape else 2)
    pairs = [(patch.luma, region.of(history.luma, step))]
    if patch.line is not None and history.line is not None:
        pairs.append((patch.line, region.of(history.line, step)))
    pairs += zip(patch.chroma, region.of(history.chroma, coarse), strict=True)
    share = keep
    for new, old in pairs:
        if share.shape != old.shape:
            share = resized(keep, old.shape)
        blend(new[: old.shape[0], : old.shape[1]], old, share, old)


def _differences(now: Planes, copy: Planes, areas: tuple[int, ...]) -> tuple[list[Plane], Plane]:
    """The squared differences of luma and of chroma, and the smooth part of each plane's, [3, *areas]."""
    luma, chroma = now.luma - copy.luma, now.chroma - copy.chroma
    smooth = [mean3(resized(plane, areas).clip(-_MOST_DRIFT, _MOST_DRIFT)) for plane in (luma, *chroma)]
    return [luma * luma, np.einsum("chw,chw->hw", chroma, chroma)], np.stack(smooth)


def _skin(blue: Plane, red: Plane) -> NDArray[np.bool_]:
    """Areas within two of one with a hue of skin, whatever its tone. Wood and sand count, too."""
    hue = (red > 0.012) & (blue < 0.25 * red) & (blue > -1.6 * red)
    return np.asarray(cv.dilate(hue.astype(np.uint8), np.ones((5, 5), np.uint8)), bool)
