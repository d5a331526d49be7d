"""Tells whether a colour occurs in a region of an image."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.planes import Plane

_LEVELS = 16
"""Of each of red, green and blue."""
_CELLS = np.indices((_LEVELS,) * 3).reshape(3, -1).T
_STRIDES = np.array([_LEVELS**2, _LEVELS, 1])
_NEIGHBOURS = np.indices((3, 3, 3)).reshape(3, -1).T - 1
"""The offsets within which a colour is the same one in a slightly different light."""


@dataclass(frozen=True, eq=False)
class ColourSet:
    """A part of the RGB cube. Images are RGB in 0..1, [h, w, 3]."""

    cells: NDArray[np.bool_]

    @classmethod
    def of(cls, image: Plane, region: NDArray[np.bool_], share: float) -> ColourSet:
        """The most frequent colours, which make up this share of a region."""
        counts = np.bincount(_find_cells(image[region]), minlength=len(_CELLS))
        order = np.argsort(-counts, kind="stable")
        commoner = counts[order].cumsum() - counts[order]
        common = _CELLS[order[commoner < share * counts.sum()]]
        similar = (common[:, None] + _NEIGHBOURS).clip(0, _LEVELS - 1)
        cells = np.zeros(len(_CELLS), bool)
        cells[similar @ _STRIDES] = True
        return cls(cells)

    def contains(self, image: Plane) -> NDArray[np.bool_]:
        return self.cells[_find_cells(image)]


ALL_COLOURS = ColourSet(np.ones(len(_CELLS), bool))
NO_COLOURS = ColourSet(np.zeros(len(_CELLS), bool))


def _find_cells(rgb: Plane) -> NDArray[np.intp]:
    levels = (rgb * _LEVELS).astype(np.intp).clip(0, _LEVELS - 1)
    return np.asarray(levels @ _STRIDES)
