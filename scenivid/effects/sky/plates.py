"""Plates: painted parts of the sky's canvas, and how a frame samples them."""

from __future__ import annotations

import math
from dataclasses import dataclass
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray

from scenivid.effects.sky.view import GRID, SkyView
from scenivid.imaging.jit.kernels import helper, kernel, lerp
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.rows import resized_row, resizer, sample_position
from scenivid.imaging.tensors import is_tensor, sample_texture

Window = tuple[int, int, int, int]
"""Left, top, right and bottom on the canvas, in texels; multiples of `TILE`."""
TILE = 32
"""Texels to which windows are rounded, so that a shaking camera seldom needs a new plate."""
_BLOCK = 8
"""Side of the blocks of texels that are skipped if they are clear."""
_CORNERS = np.ones((2, 2), np.uint8)
_LOWEST = 0.15
"""Canvas units below the horizon down to which plates are painted."""


@dataclass(frozen=True, eq=False)
class Plate:
    """A painted part of the canvas. What it draws in a view doesn't depend on which part it is."""

    window: Window
    density: float
    """Texels per canvas unit."""
    texels: Any
    """uint8, [h, w, 2], on any device: the clouds' premultiplied tone and opacity, or stars and moon."""

    def covers(self, window: Window) -> bool:
        """Whether all of a window is painted."""
        left, top, right, bottom = self.window
        return left <= window[0] and top <= window[1] and window[2] <= right and window[3] <= bottom

    def sample(self, view: SkyView, step: int = 1) -> Plane:
        """Both channels, 0..1, at every `step`-th pixel of a view that the plate covers, [2, h, w]."""
        box, places = self._locate(view)
        if is_tensor(self.texels):
            left, top, right, bottom = box
            across, down, detail = (view.spread(one, self.texels, step) for one in (*places, view.detail))
            samples: Plane = sample_texture(self.texels[top:bottom, left:right], across, down, "border")
            return samples * detail / 255
        samples = np.empty((2, view.size[0] // step, view.size[1] // step), np.float32)
        grid = np.array([*places, view.detail / 255], np.float32)
        cloudy = self._cloudy_cells(box, places).view(np.uint8)
        _sample(self.texels.reshape(len(self.texels), -1), *box, grid, cloudy, GRID // step, samples)
        return samples

    def _locate(self, view: SkyView) -> tuple[Window, list[Plane]]:
        """The view's window within `texels`, and the x and y of its grid within that window.

        Coordinates within the plate would be rounded differently for each plate.
        """
        left, top, right, bottom = window_of(view, self.density)
        assert self.covers((left, top, right, bottom))
        x, y, _, _ = self.window
        density = np.float32(self.density)
        places = [view.across * density - np.float32(left + 0.5), view.down * density - np.float32(top + 0.5)]
        return (left - x, top - y, right - x, bottom - y), places

    def _cloudy_cells(self, box: Window, places: list[Plane]) -> NDArray[np.bool_]:
        """Whether each cell between four points of the grid may show a cloud."""
        left, right = _block_ranges(places[0], box[0], box[2])
        top, bottom = _block_ranges(places[1], box[1], box[3])
        sums = self._cloudy_sums
        return np.asarray(sums[bottom, right] + sums[top, left] > sums[top, right] + sums[bottom, left])

    @cached_property
    def _cloudy_sums(self) -> NDArray[np.int32]:
        """The integral image of the blocks that have any cloud."""
        highest = self.texels.reshape(-1, _BLOCK, 2 * self.texels.shape[1]).max(axis=1)
        cloudy = highest.reshape(len(highest), -1, 2 * _BLOCK).any(axis=2)
        return np.asarray(cv.integral(cloudy.view(np.uint8)))


def window_of(view: SkyView, density: float) -> Window:
    """Whole tiles around the part of the canvas in which the view shows detail."""
    seen = cv.dilate(view.detail, None) > 0
    if not seen.any():
        return 0, 0, TILE, TILE
    across = view.across[seen] * (density / TILE)
    down = np.minimum(view.down[seen], _LOWEST) * (density / TILE)
    left, top = (math.floor(part.min()) * TILE for part in (across, down))
    right, bottom = ((math.floor(part.max()) + 1) * TILE for part in (across, down))
    return left, top, right, bottom


def _block_ranges(places: Plane, start: int, stop: int) -> tuple[NDArray[np.intp], NDArray[np.intp]]:
    """Along one axis, the first block that each cell samples, and the one after its last."""
    lowest, highest = (pick(places, _CORNERS)[1:, 1:].astype(np.intp) for pick in (cv.erode, cv.dilate))
    # Interpolation reads the next texel too, and one more on either side allows for rounding.
    first = np.clip(start + lowest - 1, start, stop - 2)
    last = np.clip(start + highest + 2, start, stop - 1)
    return first // _BLOCK, last // _BLOCK + 1


@kernel
def _sample(
    texels: Grey,
    left: int,
    top: int,
    right: int,
    bottom: int,
    grid: Plane,
    cloudy: Grey,
    cell: int,
    out: Plane,
) -> None:
    """`texels` is [h, 2 w]. `grid` holds x, y and a gain at points that are `cell` pixels apart."""
    _, height, width = out.shape
    stride = texels.shape[1]
    upper = texels.ravel()[top * stride + 2 * left :]
    lower = upper[stride:]
    places = resizer(grid, grid.shape[1] * cell, grid.shape[2] * cell)
    offsets = np.empty(width, np.uint32)
    above, below = np.empty(width, np.uint32), np.empty(width, np.uint32)
    rightwards, downwards = np.empty(width, np.float32), np.empty(width, np.float32)
    for y in range(height):
        cells = cloudy[(y + cell // 2) // cell]
        if not cells.any():
            out[:, y] = 0.0
            continue
        row = resized_row(places, y + cell)
        across = row[0, cell:]
        down = row[1, cell:]
        for i in range(width):  # apart from the scattered reads, so that it is vectorized
            u, rightwards[i] = sample_position(across[i], right - left)
            v, downwards[i] = sample_position(down[i], bottom - top)
            offsets[i] = v * stride + 2 * u
        above[:] = below[:] = 0
        for column in range(len(cells)):
            start = max(column * cell - cell // 2, 0)
            stop = min(column * cell + cell // 2, width) if cells[column] else start
            for x in range(np.uintp(start), np.uintp(stop)):
                above[x], below[x] = _read_pair(upper, offsets[x]), _read_pair(lower, offsets[x])
        gain = row[2, cell:]
        for channel in range(2):
            samples = out[channel, y]
            for i in range(width):
                first = _between(above[i], channel, rightwards[i])
                second = _between(below[i], channel, rightwards[i])
                samples[i] = gain[i] * lerp(first, second, downwards[i])


@helper
def _read_pair(texels: Grey, offset: Any) -> Any:
    """The four bytes of two adjacent texels as one integer."""
    start = np.intp(offset)
    return np.uint32(
        texels[start] | texels[start + 1] << 8 | texels[start + 2] << 16 | texels[start + 3] << 24
    )


@helper
def _between(pair: Any, channel: int, share: Any) -> Any:
    """Interpolate one channel of a result of `_read_pair`."""
    both = np.uint32(pair >> np.uint32(8 * channel))
    return lerp(np.float32(np.int32(both & 255)), np.float32(np.int32(both >> 16 & 255)), share)
