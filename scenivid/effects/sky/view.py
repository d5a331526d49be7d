"""The part of the sky's canvas that a frame shows."""

from __future__ import annotations

import math
from dataclasses import dataclass

import numpy as np

from scenivid.effects.sky.pose import CameraPose
from scenivid.imaging.placement import place
from scenivid.imaging.planes import Plane
from scenivid.imaging.resampling import resize

DENSEST = 4096
"""Texels per canvas unit at most; a deeper zoom enlarges the painting."""
GRID = 32
"""Pixels between the points at which canvas coordinates are computed; the rest is interpolated."""
_SPARSEST = 64.0
"""Texels per canvas unit at least, below which clouds have no shape."""
_ENLARGED_OCTAVES = 0.35
"""How far a zoom enlarges the painting before it is painted at twice the density."""
_WIDEST_VIEW = 3
"""Texels across a view at most, in long sides of the frame. Near the zenith, a view spans the whole turn."""
_SMALL_FRAME_PX = 256
"""A smaller frame gets the limit of one with this long side."""
_FEWEST_CELLS = 4
"""Grid cells per canvas unit at least, so that the margin of a tiny frame stays near it."""


@dataclass(frozen=True, eq=False)
class SkyView:
    """Where the upper rows of a frame lie on the sky's canvas."""

    pose: CameraPose
    size: tuple[int, int]
    """Height and width of those rows, in pixels."""
    unit: int
    """The frame's displayed long side, in rows."""
    across: Plane
    """Canvas x on a coarse grid that has a margin of one cell."""
    down: Plane
    """Canvas y on the same grid."""
    detail: Plane
    """0 near the zenith, where clouds and stars fade out, else 1."""

    @classmethod
    def of(cls, pose: CameraPose, frame: tuple[int, int], rows: int, pixel_aspect: float = 1.0) -> SkyView:
        """The view of the first `rows` rows of a frame of that height and width; see `Scene.pixel_aspect`."""
        unit = max(frame[0], round(frame[1] * pixel_aspect))
        y, x = np.mgrid[-1 : -(-rows // GRID) + 1, -1 : -(-frame[1] // GRID) + 1]
        centred = np.stack([(x + 0.5) * GRID - frame[1] / 2, (y + 0.5) * GRID - frame[0] / 2])
        centred[0] *= pixel_aspect
        places, detail = pose.on_canvas(centred.reshape(2, -1) / max(unit, _FEWEST_CELLS * GRID))
        across, down, fading = (part.reshape(x.shape).astype(np.float32) for part in (*places, detail))
        return cls(pose, (rows, frame[1]), unit, across, down, fading)

    @property
    def density(self) -> float:
        """Texels per canvas unit at which to paint; it follows the zoom in octaves."""
        octave = math.ceil(self.pose.zoom / math.log(2) - _ENLARGED_OCTAVES)
        span = float(np.ptp(self.across[self.detail > 0])) if self.detail.any() else 0.0
        most = min(DENSEST, _WIDEST_VIEW * max(self.unit, _SMALL_FRAME_PX) / max(span, 0.01))
        return max(self.unit * 2.0 ** min(octave, math.floor(math.log2(most / self.unit))), _SPARSEST)

    def spread(self, grid: Plane, like: Plane, step: int = 1) -> Plane:
        """Interpolate values on the grid at every `step`-th pixel, on the device of `like`."""
        cell = GRID // step
        dense = resize(place(grid, like), (grid.shape[0] * cell, grid.shape[1] * cell))
        return dense[cell : cell + self.size[0] // step, cell : cell + self.size[1] // step]
