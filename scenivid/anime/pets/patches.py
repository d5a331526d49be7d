"""The grid on which a pet's eye or nose is read from the source, and what both do with its colours."""

from __future__ import annotations

import numpy as np
from numpy.typing import ArrayLike

from scenivid.imaging.colour import luma_of
from scenivid.imaging.geometry import Array, View, invert, map_points
from scenivid.imaging.planes import cv

INK = (0.1, 0.065, 0.085)
GRID = View.square(np.zeros(2), 2.6, 40)
"""Centred on the feature, upright, and in its radii."""
POINTS = map_points(GRID.matrix, np.indices(GRID.size)[::-1].transpose(1, 2, 0))
"""The x and y of its pixels, [h, w, 2]."""
_SHIFT = 4
"""Fractional bits of the coordinates given to OpenCV."""


def cover(outline: Array) -> Array:
    """Whether each pixel of `GRID` is inside a polygon."""
    corners = map_points(invert(GRID.matrix), outline) * (1 << _SHIFT)
    mask = cv.fillPoly(np.zeros(GRID.size, np.uint8), [corners.astype(np.int32)], 1, shift=_SHIFT)
    return np.asarray(mask > 0)


def mean_colour(rgb: Array, luma: Array, mask: Array, quantiles: tuple[float, float]) -> Array:
    """The mean of a mask's pixels whose luma lies between two quantiles."""
    darkest, lightest = np.quantile(luma[mask], quantiles, method="nearest")
    return np.asarray(rgb[mask & (luma >= darkest) & (luma <= lightest)].mean(0))


def colour_luma(colour: ArrayLike) -> float:
    """The luma of one RGB colour."""
    return float(luma_of(np.asarray(colour, np.float32)[None, None]).item())


def with_luma(colour: ArrayLike, luma: float) -> Array:
    """An RGB colour of the same hue and saturation."""
    return np.asarray(np.multiply(colour, luma / max(colour_luma(colour), 1e-3)).clip(0, 1))
