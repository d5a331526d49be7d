"""Chooses the tiles on which the model must run, from the source alone.

A half-size copy c of the source s goes through the same warps and updates as the stylized history. With k the
deflicker's weight of the history, and a prime for warping:

    lag = k · lag' + (1 − k) · (s − c')

is what c lacks of the mean that running the model on every frame would give. Styles follow the source
closely, so the lag is added to the output as a correction. The remaining error grows with the lag, and with
the blur of edges that are resampled in every frame. The model runs on the tiles where it is largest, which
get extra weight for the frames that they missed. It also runs wherever `motion.changes` finds a change.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.filters import blend
from scenivid.imaging.planes import Plane, Planes, State, cv, half_size, planes_from_state, planes_to_state
from scenivid.imaging.resampling import resize
from scenivid.jit.kernels import kernel
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.stages.deflicker.tensors import BLOCK, MOVING_PX
from scenivid.stages.deflicker.weights import HistoryWeights, Mix
from scenivid.stages.reuse.tiles import TILE_WIDTH, TileGrid, TileRegion

_TILE_TOLERANCE = 2.5
"""Tolerance for a tile, as a multiple of that for the frame."""
_BLOCK_TOLERANCE = 8.0
"""The same for one block of 8×8 pixels."""
_RESAMPLING_ERROR = 2.7e-4
"""Squared error that one resampling causes at a gradient of 1 per pixel of c; fitted on five clips."""
_SKIN_FACTOR = 2.6
"""The tolerances for tiles and blocks are divided by this near skin, where errors are noticed first."""
_MAX_RESAMPLINGS = 40
"""Number of resamplings that uses up the tolerance by itself; ripples would otherwise grow on flat
surfaces."""
_MAX_CHANGED = 0.15
"""Mean of `Mix.changed` in a block above which its tile is chosen. The lag is too coarse to correct text."""
_MIN_GAIN = 0.003
"""Root mean square change of lighting below which the lag absorbs it, which saves a pass over the history."""
_CATCH_UP = 0.6
"""Fraction of its missed weight that a tile gets. One frame is noisier than the mean of the missed ones."""
_IMMEDIATE = 0.5
"""Fraction of that weight that shows in the same frame. The rest shows in the next, which halves the step."""


@dataclass(frozen=True, eq=False)
class TileUpdate:
    """How the history is turned into a frame's output. The planes have half the frame's size."""

    mix: Mix
    regions: tuple[TileRegion, ...] | None
    """Where the model runs; None for the whole frame."""
    weights: Plane
    """Weight of the model's output in the history, and in this frame's output, [2, h, w]."""
    correction: Planes
    """The lag that remains in the output, to be added to it."""


class TileSelector:
    """Computes the `TileUpdate` of consecutive frames. Not thread-safe."""

    def __init__(self, grid: TileGrid, consistency: float, tolerance: float) -> None:
        """`tolerance`: root mean square of the lag that may remain in a frame, in [0, 1]."""
        self._grid, self._half, self._tolerance = grid, half_size(*grid.size), tolerance
        self._weights = HistoryWeights(*grid.size, consistency)
        self._copy: Planes | None = None
        self._lag: Planes | None = None
        self._decay = np.ones(self._half, np.float32)
        """Product of k since each pixel's last inference."""
        self._resamplings = np.zeros(tuple(-(-side // BLOCK) for side in grid.size), np.float32)
        """Mean number of times that the history of each block has been resampled."""

    def begin(self, source: Planes) -> None:
        """Start a history with a frame that is stylized as a whole."""
        self._weights.begin(source)
        self._copy, self._decay = self._halve(source), np.ones_like(self._decay)
        self._resamplings = np.zeros_like(self._resamplings)
        self._lag = Planes(*map(np.zeros_like, self._copy.arrays))

    def step(self, source: Planes, motion: PlaneMotion) -> TileUpdate | None:
        """Return the update for the next frame; None if it repeats the previous frame."""
        assert self._copy is not None and self._lag is not None
        if (mix := self._weights.step(source, motion)) is None:
            return None
        if np.mean(np.square(mix.gain - 1)) < _MIN_GAIN**2:
            mix = replace(mix, gain=np.ones_like(mix.gain))
        current, warper = self._halve(source), mix.warper
        copy, lag = (
            Planes(*planes)
            for planes in zip(*map(warper.cubic, self._copy.arrays, self._lag.arrays), strict=True)
        )
        mix.relight(copy)
        change = Planes(current.luma - copy.luma, current.chroma - copy.chroma)
        keep = resize(mix.keep, change.chroma.shape[1:])
        chroma = [blend(new, old, keep) for new, old in zip(change.chroma, lag.chroma, strict=True)]
        lag = Planes(blend(change.luma, lag.luma, mix.keep), np.stack(chroma))
        resamplings = warper.linear(self._resamplings)
        resamplings = resamplings + np.minimum(
            warper.speed(resamplings.shape) * np.float32(BLOCK / MOVING_PX), 1
        )
        regions = self._grid.regions(*self._choose_tiles(lag, resamplings, current, mix.changed))
        chosen = np.zeros(self._half, np.float32)
        for region in self._grid.or_all(regions):
            region.crop(chosen, 2)[:] = 1
        decay, weights = _inference_weights(warper.linear(self._decay), mix.keep, chosen)
        quarter = np.stack([resize(weight, keep.shape) for weight in weights])
        resamplings *= 1 - resize(quarter[0], resamplings.shape)
        correction = Planes(
            _absorb(change.luma[None], weights, copy.luma[None], lag.luma[None])[0],
            _absorb(change.chroma, quarter, copy.chroma, lag.chroma),
        )
        self._copy, self._lag, self._decay, self._resamplings = copy, lag, decay, resamplings
        return TileUpdate(mix, regions, weights, correction)

    def state(self) -> State:
        """The state, as named arrays that never change; empty before the first frame."""
        if self._copy is None or self._lag is None:
            return {}
        planes = planes_to_state(self._copy) | planes_to_state(self._lag, "lag ")
        return {**self._weights.state(), **planes, "kept": self._decay, "wear": self._resamplings}

    def restore(self, state: State) -> None:
        """Continue from what `state` returned."""
        self._weights.restore(state)
        self._copy, self._lag = planes_from_state(state), planes_from_state(state, "lag ")
        self._decay = np.array(state.get("kept", self._decay), np.float32)
        self._resamplings = np.array(state.get("wear", self._resamplings), np.float32)

    def _halve(self, source: Planes) -> Planes:
        chroma = np.stack([resize(plane, half_size(*self._half)) for plane in source.chroma])
        return Planes(resize(source.luma, self._half), chroma)

    def _choose_tiles(
        self, lag: Planes, resamplings: Plane, current: Planes, changed: Plane
    ) -> tuple[NDArray[np.bool_], Plane]:
        """Return, for each tile, whether the model must run on it, and its estimated squared error."""
        size = resamplings.shape
        squares = resize(lag.luma * lag.luma, size) + resize(np.square(lag.chroma).sum(0), size)
        if resamplings.any():  # the range of 3×3 pixels is about 2.5 times the slope
            ranges = cv.morphologyEx(current.luma, cv2.MORPH_GRADIENT, None)
            gradient = np.sqrt(resize(ranges * ranges, size))
            squares += resamplings * gradient * np.float32(_RESAMPLING_ERROR / 2.5)
        squares = squares / self._tolerance**2 + np.square(resamplings / _MAX_RESAMPLINGS)
        skin = _near_skin(*(resize(plane, size) for plane in current.chroma))
        weighted = self._by_tile(np.where(skin, squares * _SKIN_FACTOR**2, squares))
        chosen: NDArray[np.bool_] = weighted.mean((1, 3)) > _TILE_TOLERANCE**2
        chosen |= weighted.max((1, 3)) > _BLOCK_TOLERANCE**2
        chosen |= self._by_tile(resize(changed, size)).max((1, 3)) > _MAX_CHANGED
        means = self._by_tile(squares).mean((1, 3))
        # The worst of the other tiles are added until the whole frame is within the tolerance.
        others = np.where(chosen, 0, means).ravel()
        order = np.argsort(others, kind="stable")
        chosen.flat[order[np.cumsum(others[order]) > means.size]] = True
        return chosen, means

    def _by_tile(self, blocks: Plane) -> Plane:
        """Reshape values of blocks to [tile rows, blocks down a tile, tile columns, blocks across a tile]."""
        (rows, columns), down, across = self._grid.shape, self._grid.row_height // BLOCK, TILE_WIDTH // BLOCK
        below, right = rows * down - blocks.shape[0], columns * across - blocks.shape[1]
        padded: Plane = cv.copyMakeBorder(blocks, 0, below, 0, right, cv2.BORDER_REFLECT)
        return padded.reshape(rows, down, columns, across)


@kernel
def _inference_weights(decay: Plane, keep: Plane, chosen: Plane) -> tuple[Plane, Plane]:
    """Return the new decay, and `TileUpdate.weights`, which are 0 where the model doesn't run."""
    height, width = keep.shape
    new_decay, weights = np.empty((height, width), np.float32), np.empty((2, height, width), np.float32)
    for y in range(height):
        for x in range(width):
            remaining, rate = decay[y, x] * keep[y, x], 1.0 - keep[y, x]
            weight = max(rate, _CATCH_UP * (1.0 - remaining))
            new_decay[y, x] = 1.0 if chosen[y, x] else remaining
            weights[0, y, x] = weight if chosen[y, x] else 0.0
            weights[1, y, x] = max(rate, _IMMEDIATE * weight) if chosen[y, x] else 0.0
    return new_decay, weights


@kernel
def _absorb(change: Plane, weights: Plane, copy: Plane, lag: Plane) -> Plane:
    """Move the history's share of `change` from `lag` to `copy`, and return the lag that the output has."""
    count, height, width = change.shape
    correction = np.empty((count, height, width), np.float32)
    for c in range(count):
        for y in range(height):
            for x in range(width):
                correction[c, y, x] = lag[c, y, x] - change[c, y, x] * weights[1, y, x]
                copy[c, y, x] += change[c, y, x] * weights[0, y, x]
                lag[c, y, x] -= change[c, y, x] * weights[0, y, x]
    return correction


def _near_skin(blue: Plane, red: Plane) -> NDArray[np.bool_]:
    """Blocks within two of one whose chroma has the hue of skin, of any tone. Wood and sand count, too."""
    hue = (red > 0.012) & (blue < 0.25 * red) & (blue > -1.6 * red)
    return np.asarray(cv.dilate(hue.astype(np.uint8), np.ones((5, 5), np.uint8)), bool)
