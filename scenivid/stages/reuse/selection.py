"""Chooses the tiles on which the model must run, from the source alone.

A half-size copy c of the source s goes through the same warps and updates as the stylized history. With k the
deflicker's weight of the history, and a prime for warping:

    lag = k · lag' + (1 − k) · (s − c')

is what c lacks of the mean that running the model on every frame would give. Styles follow the source
closely, so the lag is added to the output as a correction. The remaining error grows with the lag, and with
the blur of edges that are resampled in every frame. The model runs on the tiles where it is largest, which
get extra weight for the frames that they missed.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.filters import blend
from scenivid.imaging.planes import (
    Plane,
    PlaneMotion,
    Planes,
    State,
    cv,
    half_size,
    planes_from_state,
    planes_to_state,
)
from scenivid.imaging.resampling import resize
from scenivid.stages.deflicker.tensors import AREA, MOVING_PX
from scenivid.stages.deflicker.warper import Warper
from scenivid.stages.deflicker.weights import HistoryWeights, Mix
from scenivid.stages.reuse.tiles import TILE_WIDTH, TileGrid, TileRegion

_TILE, _PEAK = 2.5, 8.0
"""Tolerances for a tile and for one area of 8×8 pixels, divided by that for the frame."""
_WEAR = 2.7e-4
"""Squared error for each resampling of a slope of 1 per pixel of c; fitted to the errors on five clips."""
_SKIN = 2.6
"""Both are divided by this on and next to skin, where differences are noticed first."""
_OLDEST = 40
"""Resamplings that use up the tolerance by themselves: ripples would otherwise grow on even surfaces."""
_LEAST_GAIN = 0.003
"""Root mean square change of light below which the lag follows it, which saves a pass over the history."""
_CATCH_UP = 0.6
"""Share of the missed weight that a tile gets. One frame is noisier than the mean of those it stands for."""
_AT_ONCE = 0.5
"""Share of that weight that shows in the same frame; the rest shows in the next, which halves the step."""


@dataclass(frozen=True, eq=False)
class TileUpdate:
    """What turns the history into the output for a frame. Its planes have half the frame's size."""

    mix: Mix
    regions: tuple[TileRegion, ...] | None
    """Where the model runs; None for the whole frame."""
    weight: Plane
    """Of the model's output in the history, within the regions."""
    shown: Plane
    """Of the model's output in this frame's output."""
    correction: Planes
    """The lag that remains in the output, to be added to it."""


class TileSelector:
    """Computes the `TileUpdate` of one frame after another. One thread at a time."""

    def __init__(self, grid: TileGrid, consistency: float, tolerance: float) -> None:
        """`tolerance`: root mean square of the lag that may remain in a frame, in [0, 1]."""
        self._grid, self._half, self._tolerance = grid, half_size(*grid.size), tolerance
        self._warper = Warper()
        self._weights = HistoryWeights(*grid.size, consistency, self._warper)
        self._copy: Planes | None = None
        self._lag: Planes | None = None
        self._kept = np.ones(self._half, np.float32)
        """Product of k since each pixel's last inference."""
        self._wear = np.zeros(tuple(-(-side // AREA) for side in grid.size), np.float32)
        """Mean number of times that the history of each area has been resampled."""

    def begin(self, source: Planes) -> None:
        """Start a history with a frame that is stylized as a whole."""
        self._weights.begin(source)
        self._copy, self._kept = self._halved(source), np.ones_like(self._kept)
        self._wear = np.zeros_like(self._wear)
        self._lag = Planes(*map(np.zeros_like, self._copy.arrays))

    def step(self, source: Planes, motion: PlaneMotion) -> TileUpdate | None:
        """The update for the next frame; None if it equals the previous one."""
        assert self._copy is not None and self._lag is not None
        if (mix := self._weights.step(source, motion)) is None:
            return None
        if np.mean(np.square(mix.gain - 1)) < _LEAST_GAIN**2:
            mix = replace(mix, gain=np.ones_like(mix.gain))
        now = self._halved(source)
        copy, lag = self._warper.advanced(self._copy, mix.gain), self._warper.advanced(self._lag)
        change = Planes(now.luma - copy.luma, now.chroma - copy.chroma)
        for new, old in zip((change.luma, *change.chroma), (lag.luma, *lag.chroma), strict=True):
            blend(new, old, resize(mix.keep, old.shape), old)
        kept, usual = self._warper.linear(self._kept) * mix.keep, 1 - mix.keep
        weight = cv.max(usual, cv.addWeighted(kept, -_CATCH_UP, kept, 0, _CATCH_UP))
        shown = cv.max(usual, weight * np.float32(_AT_ONCE))
        wear, speed = self._warper.linear(self._wear), self._warper.speed(self._wear.shape)
        wear = wear.copy() if speed is None else wear + np.minimum(speed * np.float32(AREA / MOVING_PX), 1)
        regions = self._grid.regions(*self._worst(lag, wear, now))
        correction = Planes(lag.luma.copy(), lag.chroma.copy())
        for region in self._grid.or_whole(regions):
            region.of(kept, 2)[:] = 1
            worn = region.of(wear, AREA)
            worn *= 1 - resize(region.of(weight, 2), worn.shape)
            for step, *planes in zip(
                (2, 4), change.arrays, copy.arrays, lag.arrays, correction.arrays, strict=True
            ):
                added, history, rest, output = (region.of(plane, step) for plane in planes)
                output -= added * resize(region.of(shown, 2), added.shape[-2:])
                added *= resize(region.of(weight, 2), added.shape[-2:])
                history += added
                rest -= added
        self._copy, self._lag, self._kept, self._wear = copy, lag, kept, wear
        return TileUpdate(mix, regions, weight, shown, correction)

    def state(self) -> State:
        """The state, as named arrays that never change; empty before the first frame."""
        if self._copy is None or self._lag is None:
            return {}
        own = (
            planes_to_state(self._copy)
            | planes_to_state(self._lag, "lag ")
            | {"kept": self._kept, "wear": self._wear}
        )
        return {**self._weights.state(), **own}

    def restore(self, state: State) -> None:
        """Continue from what `state` returned."""
        self._weights.restore(state)
        self._copy, self._lag = planes_from_state(state), planes_from_state(state, "lag ")
        self._kept = np.array(state.get("kept", self._kept), np.float32)
        self._wear = np.array(state.get("wear", self._wear), np.float32)

    def _halved(self, source: Planes) -> Planes:
        chroma = np.stack([resize(plane, half_size(*self._half)) for plane in source.chroma])
        return Planes(resize(source.luma, self._half), chroma)

    def _worst(self, lag: Planes, wear: Plane, now: Planes) -> tuple[NDArray[np.bool_], Plane]:
        """For each tile, whether the model must run on it, and its estimated error."""
        size = wear.shape
        squares = resize(lag.luma * lag.luma, size) + resize(np.square(lag.chroma).sum(0), size)
        if wear.any():  # the range of 3×3 pixels is about 2.5 times the slope
            ranges = cv.morphologyEx(now.luma, cv2.MORPH_GRADIENT, None)
            squares += wear * np.sqrt(resize(ranges * ranges, size)) * np.float32(_WEAR / 2.5)
        squares = squares / self._tolerance**2 + np.square(wear / _OLDEST)
        skin = _near_skin(*(resize(plane, size) for plane in now.chroma))
        weighted = self._tiled(np.where(skin, squares * _SKIN**2, squares))
        chosen: NDArray[np.bool_] = (weighted.mean((1, 3)) > _TILE**2) | (weighted.max((1, 3)) > _PEAK**2)
        means = self._tiled(squares).mean((1, 3))
        # The worst of the other tiles are added until the whole frame is within the tolerance.
        others = np.where(chosen, 0, means).ravel()
        order = np.argsort(others, kind="stable")
        chosen.flat[order[np.cumsum(others[order]) > means.size]] = True
        return chosen, means

    def _tiled(self, areas: Plane) -> Plane:
        """Values of areas as [rows, areas down a tile, columns, areas across a tile]."""
        (rows, columns), down, across = self._grid.shape, self._grid.row_height // AREA, TILE_WIDTH // AREA
        below, beside = rows * down - areas.shape[0], columns * across - areas.shape[1]
        padded: Plane = cv.copyMakeBorder(areas, 0, below, 0, beside, cv2.BORDER_REFLECT)
        return padded.reshape(rows, down, columns, across)


def _near_skin(blue: Plane, red: Plane) -> NDArray[np.bool_]:
    """Areas within two of one whose Cb and Cr have a hue of skin, of any tone. Wood and sand count, too."""
    hue = (red > 0.012) & (blue < 0.25 * red) & (blue > -1.6 * red)
    return np.asarray(cv.dilate(hue.astype(np.uint8), np.ones((5, 5), np.uint8)), bool)
