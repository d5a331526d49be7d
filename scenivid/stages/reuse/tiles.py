"""A frame's grid of tiles, and inference on some of them with a model compiled for one small size.

Neighbouring tiles of a row form a region. The regions, each with a margin of context, are laid side by side
in one strip, which the model processes in overlapping windows. When most tiles are chosen, it processes the
whole frame in a few overlapping bands instead.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.planes import Plane, Planes

TILE_WIDTH = 64
"""In pixels."""
_ROW_HEIGHT = 144
"""Approximate height of a tile in pixels: lower rows follow changes more closely, but need more margins."""
_STRIDE = 16
"""Regions start at multiples of this, so that the model's coarsest level samples them as in a whole frame."""
_WINDOW_WIDTH = 384
"""Pixels that one call of the model yields along the strip. Narrower windows take longer per pixel, and wider
ones are more often half empty."""
_SPARE_TILES = _WINDOW_WIDTH // TILE_WIDTH
"""Number of further tiles that are tried for the space that is left in the last window."""
_MAX_COVERAGE = 0.85
"""Area of the windows, as a fraction of the frame, from which stylizing the whole frame is faster."""
_OVERLAP = 0.1
"""The fraction of the frame that bands may cover twice."""
_BAND_PIXELS = 1280 * 240
"""Size of a band. At 720p, three bands are as fast as one call and need 70 MB less."""
_FADE = 16
"""Rows over which one band fades into the next. A hard seam would show, as it stays in place during a pan."""


@dataclass(frozen=True)
class TileRegion:
    """A rectangle of whole tiles, in pixels; it may reach beyond the frame's right and bottom edges."""

    top: int
    bottom: int
    left: int
    right: int

    def crop(self, plane: Plane, step: int = 1) -> Plane:
        """Return a view of the region in a plane, [..., h, w], whose samples are `step` pixels apart."""
        return plane[..., self.top // step : self.bottom // step, self.left // step : self.right // step]


@dataclass(frozen=True)
class TileGrid:
    """The tiles of a frame."""

    size: tuple[int, int]
    """Height and width of the frame."""
    margin: int
    """Context that the model needs around a region, in pixels; a multiple of 16."""

    @property
    def row_height(self) -> int:
        """Height of a tile in pixels."""
        rows = max(1, round(self.size[0] / _ROW_HEIGHT))
        return -(-self.size[0] // (rows * _STRIDE)) * _STRIDE

    @property
    def shape(self) -> tuple[int, int]:
        """Number of rows and columns."""
        return -(-self.size[0] // self.row_height), -(-self.size[1] // TILE_WIDTH)

    @property
    def window(self) -> tuple[int, int]:
        """Height and width of the model's input."""
        return self.row_height + 2 * self.margin, _WINDOW_WIDTH + 2 * self.margin

    @property
    def band(self) -> tuple[int, int]:
        """Height and width of the model's input when it runs on the whole frame."""
        (height, width), overlap = self.size, self._min_overlap
        count = min(-(-height * width // _BAND_PIXELS), 1 + int(_OVERLAP * height / overlap))
        return height if count == 1 else _aligned(-(-(_aligned(height) - overlap) // count) + overlap), width

    @property
    def saves_time(self) -> bool:
        """Whether the frame is large enough for inference on parts of it to save time."""
        return self.size[0] >= self.window[0] and self._coverage(2) < _MAX_COVERAGE

    def regions(self, chosen: NDArray[np.bool_], errors: Plane) -> tuple[TileRegion, ...] | None:
        """Return regions that cover the chosen tiles; None if the whole frame would be faster.

        `chosen` and `errors` have an entry for each tile. The worst other tiles fill up the last window.
        """
        regions = self._cover(chosen)
        windows = self._windows(regions)
        if self._coverage(windows) >= _MAX_COVERAGE:
            return None
        worst_first = np.argsort(np.where(chosen, 0, -errors), None, kind="stable")
        for tile in worst_first[: _SPARE_TILES if regions else 0]:
            more = chosen.copy()
            more.flat[tile] = True
            if self._windows(wider := self._cover(more)) <= windows:
                chosen, regions = more, wider
        return regions

    def or_all(self, regions: tuple[TileRegion, ...] | None) -> tuple[TileRegion, ...]:
        """Return a result of `regions`, with the region of all tiles in place of None."""
        everything = TileRegion(0, self.shape[0] * self.row_height, 0, self.shape[1] * TILE_WIDTH)
        return (everything,) if regions is None else regions

    def strip(self, planes: Plane, regions: Sequence[TileRegion], step: int = 1) -> Plane:
        """Lay the regions of [..., h, w] side by side with their margins, repeating the frame's edges.

        The samples of `planes` are `step` pixels apart.
        """
        height, length = self.window[0], self._windows(regions) * _WINDOW_WIDTH + 2 * self.margin
        strip = np.zeros((*planes.shape[:-2], height // step, length // step), np.float32)
        x = 0
        for region in regions:
            top = self._first_row(region)
            box = TileRegion(top, top + height, region.left - self.margin, region.right + self.margin)
            _copy_padded(planes, box, step, strip[..., x // step : (x + box.right - box.left) // step])
            x += box.right - box.left
        return strip

    def stylize_strip(
        self, strip: Plane, regions: Sequence[TileRegion], model: Callable[[Plane], Planes]
    ) -> list[Planes]:
        """Run a model on the `strip` of an RGB frame; returns views of the regions' planes."""
        margin, width = self.margin, self.window[1]
        starts = range(0, strip.shape[-1] - 2 * margin, _WINDOW_WIDTH)
        windows = [model(np.ascontiguousarray(strip[..., x : x + width])).arrays for x in starts]
        steps = [width // plane.shape[-1] for plane in windows[0]]
        inner = TileRegion(0, self.window[0], margin, width - margin)
        joined = [
            np.concatenate([inner.crop(plane, step) for plane in planes], -1)
            for planes, step in zip(zip(*windows, strict=True), steps, strict=True)
        ]
        patches, x = [], 0
        for region in regions:
            top, length = region.top - self._first_row(region), region.right - region.left
            box = TileRegion(top, top + self.row_height, x, x + length)
            patches.append(
                Planes(*(box.crop(plane, step) for plane, step in zip(joined, steps, strict=True)))
            )
            x += length + 2 * margin
        return patches

    def stylize_frame(self, rgb: Plane, model: Callable[[Plane], Planes]) -> Planes:
        """Run a model on the bands of an RGB frame, and cross-fade them in the middle of their overlaps."""
        height, rows = self.band[0], _aligned(self.size[0])
        if height == self.size[0]:
            return model(rgb)
        count = -(-(rows - self._min_overlap) // (height - self._min_overlap))
        tops = [_aligned((rows - height) * index // (count - 1)) for index in range(count)]
        joined: list[Plane] = []
        for index, top in enumerate(tops):
            band = np.empty((3, *self.band), np.float32)
            _copy_padded(rgb, TileRegion(top, top + height, 0, self.size[1]), 1, band)
            for number, plane in enumerate(model(band).arrays):
                step = height // plane.shape[-2]
                if index == 0:
                    shape = *plane.shape[:-2], -(-self.size[0] // step), plane.shape[-1]
                    joined.append(np.zeros(shape, np.float32))
                out = joined[number][..., top // step : (top + height) // step, :]
                middle = (tops[index - 1] + height - top) // 2 if index else None
                _paste(plane[..., : out.shape[-2], :], out, middle, step)
        return Planes(*joined)

    @property
    def _min_overlap(self) -> int:
        """Minimum number of rows that neighbouring bands have in common."""
        return max(2 * self.margin, _FADE)

    def _cover(self, chosen: NDArray[np.bool_]) -> tuple[TileRegion, ...]:
        regions: list[TileRegion] = []
        height = self.row_height
        for row, column in np.argwhere(chosen).tolist():
            top, left, right = row * height, column * TILE_WIDTH, (column + 1) * TILE_WIDTH
            if regions and regions[-1].top == top and left - regions[-1].right <= 2 * self.margin:
                left = regions.pop().left  # the gap is no wider than the two margins that it replaces
            regions.append(TileRegion(top, top + height, left, right))
        return tuple(regions)

    def _first_row(self, region: TileRegion) -> int:
        """The top of a region's window. It stays inside the frame if possible, as the model saw no
        padding."""
        lowest = _aligned(self.size[0]) - self.window[0]
        return max(0, min(region.top - self.margin, lowest), region.bottom - self.window[0])

    def _windows(self, regions: Sequence[TileRegion]) -> int:
        length = sum(region.right - region.left + 2 * self.margin for region in regions) - 2 * self.margin
        return max(0, -(-length // _WINDOW_WIDTH))

    def _coverage(self, windows: int) -> float:
        return windows * self.window[0] * self.window[1] / (self.size[0] * self.size[1])


def _paste(band: Plane, out: Plane, middle: int | None, step: int) -> None:
    """Fade from `out` to `band` around a row, and copy the rows below; None copies all."""
    first, last = (0, 0) if middle is None else ((middle - _FADE // 2) // step, (middle + _FADE // 2) // step)
    ramp = np.linspace(0, 1, last - first + 2, dtype=np.float32)[1:-1, None]
    out[..., first:last, :] += ramp * (band[..., first:last, :] - out[..., first:last, :])
    out[..., last:, :] = band[..., last:, :]


def _aligned(pixels: int) -> int:
    return -(-pixels // _STRIDE) * _STRIDE


def _copy_padded(planes: Plane, box: TileRegion, step: int, out: Plane) -> None:
    """Copy a box that may overhang the left, right and bottom edges, repeating them."""
    inside = TileRegion(box.top, box.bottom, max(box.left, 0), box.right).crop(planes, step)
    left, (height, width) = max(-box.left, 0) // step, inside.shape[-2:]
    out[..., :height, left : left + width] = inside
    out[..., :height, :left] = inside[..., :1]
    out[..., :height, left + width :] = inside[..., -1:]
    out[..., height:, :] = out[..., height - 1 : height, :]
