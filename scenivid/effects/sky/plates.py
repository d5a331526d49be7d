"""Plates: painted parts of the sky's canvas, and how they are drawn into a frame."""

from __future__ import annotations

import math
from dataclasses import dataclass
from functools import cached_property

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.effects.sky.view import GRID, SkyView
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.rows import resized_row, resizer, sample_position
from scenivid.jit.kernels import clamp, helper, kernel, lerp, lerp4

Window = tuple[int, int, int, int]
"""Left, top, right and bottom on the canvas, in texels; multiples of `TILE`."""
TILE = 32
"""Texels to which windows are rounded, so that a shaking camera seldom needs a new plate."""
_BLOCK = 8
"""Side of the blocks of texels that are skipped if they are clear."""
_LOWEST = 0.15
"""Canvas units below the horizon down to which plates are painted."""


@dataclass(frozen=True, eq=False)
class Plate:
    """A painted part of the canvas. What it draws in a view doesn't depend on which part it is."""

    window: Window
    density: float
    """Texels per canvas unit."""
    texels: Plane
    """[h, w, 2]. Of clouds, the premultiplied tone and the opacity; else the stars and the moon."""

    def covers(self, window: Window) -> bool:
        """Whether all of a window is painted."""
        left, top, right, bottom = self.window
        return left <= window[0] and top <= window[1] and window[2] <= right and window[3] <= bottom

    def sample(self, view: SkyView) -> list[Plane]:
        """Both channels at each pixel of a view that the plate covers."""
        (left, top, right, bottom), places = self._locate(view)
        across, down = map(view.spread, places)
        planes = [
            cv.remap(plane, across, down, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
            for plane in cv.split(self.texels[top:bottom, left:right])
        ]
        return planes if view.detail.min() == 1 else [plane * view.spread(view.detail) for plane in planes]

    def draw_clouds(self, sky: Canvas, view: SkyView, ramp: Plane) -> None:
        """Composite the clouds over a canvas that has the size of the view, or half of it.

        Args:
            ramp: Y, Cb and Cr of five evenly spaced tones, [3, 5].
        """
        box, places = self._locate(view)
        cloudy = self._cloudy_cells(box, places)
        if cloudy.any():
            grid = np.array([*places, view.detail], np.float32)
            cell = GRID * sky.size[1] // view.size[1]
            _draw_clouds(sky.luma, sky.chroma, self.texels, *box, grid, cloudy.view(np.uint8), cell, ramp)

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
        opacity = cv.extractChannel(self.texels, 1)
        highest = opacity.reshape(-1, _BLOCK, opacity.shape[1]).max(axis=1)
        cloudy = highest.reshape(len(highest), -1, _BLOCK).any(axis=2)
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
    corners = np.array([places[:-1, :-1], places[:-1, 1:], places[1:, :-1], places[1:, 1:]]).astype(np.intp)
    # Interpolation reads the next texel too, and one more on either side allows for rounding.
    first = np.clip(start + corners.min(axis=0) - 1, start, stop - 2)
    last = np.clip(start + corners.max(axis=0) + 2, start, stop - 1)
    return first // _BLOCK, last // _BLOCK + 1


@kernel
def _draw_clouds(
    luma: Plane,
    chroma: Plane,
    texels: Plane,
    left: int,
    top: int,
    right: int,
    bottom: int,
    grid: Plane,
    cloudy: NDArray[np.uint8],
    cell: int,
    ramp: Plane,
) -> None:
    """`grid` holds x, y and `SkyView.detail` at points that are `cell` pixels apart."""
    height, width = luma.shape
    step = height // chroma.shape[1]
    stride = 2 * texels.shape[1]
    window = texels.ravel()[top * stride + 2 * left :]
    places = resizer(grid, grid.shape[1] * cell, grid.shape[2] * cell)
    clouds = np.empty((2, 2, width), np.float32)  # tone and opacity of an even and an odd row
    halved = np.empty((2, width), np.float32)
    offsets = np.empty(width, np.int32)
    shares = np.empty((2, width), np.float32)
    for y in range(height):
        cells = cloudy[(y + cell // 2) // cell]
        if not cells.any():
            continue
        row = resized_row(places, y + cell)
        across = row[0, cell:]
        down = row[1, cell:]
        detail = row[2, cell:]
        for i in range(width):  # apart from the scattered reads, so that it is vectorized
            u, shares[0, i] = sample_position(across[i], right - left)
            v, shares[1, i] = sample_position(down[i], bottom - top)
            offsets[i] = v * stride + 2 * u
        cloud = clouds[y % 2]
        for i in range(width):
            cloud[0, i] = cloud[1, i] = 0.0
        for column in range(len(cells)):
            start = max(column * cell - cell // 2, 0)
            stop = min(column * cell + cell // 2, width) if cells[column] else start
            for x in range(np.uintp(start), np.uintp(stop)):
                tone, alpha, next_tone, next_alpha = lerp4(window, offsets[x], ((stride, shares[1, x]),))
                cloud[0, x] = detail[x] * lerp(tone, next_tone, shares[0, x])
                cloud[1, x] = detail[x] * lerp(alpha, next_alpha, shares[0, x])
        _colour_row(luma[y], cloud, ramp[0])
        if y % step == step - 1:
            for part in range(2):
                upper = clouds[0, part]
                lower = clouds[1, part]
                for i in range(width // 2 if step == 2 else 0):
                    halved[part, i] = 0.25 * (
                        upper[2 * i] + upper[2 * i + 1] + lower[2 * i] + lower[2 * i + 1]
                    )
            for plane in range(2):
                _colour_row(chroma[plane, y // step], halved if step == 2 else cloud, ramp[plane + 1])


@helper
def _colour_row(row: Plane, cloud: Plane, stops: Plane) -> None:
    """Composite a premultiplied tone and its opacity in the colours of a ramp, as a sum of its segments."""
    a, b, c, d, e = stops
    for x in range(len(row)):
        position = 4.0 * cloud[0, x]
        alpha = cloud[1, x]
        colour = a * alpha + (b - a) * min(position, alpha)
        colour += (c - b) * clamp(position - alpha, 0.0, alpha)
        colour += (d - c) * clamp(position - 2.0 * alpha, 0.0, alpha)
        colour += (e - d) * max(position - 3.0 * alpha, 0.0)
        row[x] = row[x] * (1.0 - alpha) + colour
