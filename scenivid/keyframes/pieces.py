"""Brushwork for what no painted frame shows: whole pieces of the paintings, from places that look alike.

As in StyleBlit (Sýkora et al. 2019), a frame is divided into cells around scattered points, first large ones,
then smaller. Each takes the piece of painting that lies around the place most like its point, and keeps it
where that looks like the frame. Alike are colours and edges, close by and farther around, and the part of
the picture (Jamriška et al. 2019).
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import product

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.planes import Plane
from scenivid.keyframes.rendering.correspondences import Correspondences, Mask
from scenivid.pixels import Bitmap

Cells = Sequence[tuple[int, float]]
CELLS: Cells = ((48, 0.0), (24, 1.5), (12, 3.0))
"""Sides of the cells, in pixels, and by how much a piece of that size must look better than a larger one."""
_CLOSE, _AROUND = 1.0, 5.0
"""Standard deviations of the blurs through which colours and edges are compared, in pixels."""
_WEIGHTS = np.repeat(np.array([1.0, 0.7, 0.5, 0.25, 6.0], np.float32), [3, 3, 1, 1, 2])
"""Of colours close by and around, edges close by and around (all in units of Lab), and the place (as a share
of the width)."""
_COLUMNS = 8
"""Values of the guide that tell whether a piece looks like the frame: all but the place."""
_APART = 2
"""Distance between the places of a painting that are searched, in pixels."""
_ROWS = 512
"""Points that are searched at a time."""
_MOST = 1000.0
"""Error of a piece that ends before it reaches a pixel."""
Indices = NDArray[np.intp]


@dataclass(frozen=True, eq=False)
class PatchSource:
    """A painted frame as pieces are looked for in it."""

    key: int
    """Number of its painting."""
    guide: Plane
    """[h, w, 10]."""
    usable: Mask
    """Where the painting is known, [h, w]."""


def guide_channels(picture: Bitmap) -> Plane:
    """What places are compared by, [h, w, 10]."""
    lab = cv2.cvtColor(picture.astype(np.float32) / 255, cv2.COLOR_RGB2Lab)
    close, around = (cv2.GaussianBlur(lab, (0, 0), sigma) for sigma in (_CLOSE, _AROUND))
    steep = np.hypot(cv2.Sobel(close[..., 0], -1, 1, 0), cv2.Sobel(close[..., 0], -1, 0, 1))
    edges = [cv2.GaussianBlur(steep, (0, 0), sigma) for sigma in (_CLOSE, _AROUND)]
    rows, columns = np.indices(picture.shape[:2], np.float32) / np.float32(picture.shape[1])
    return np.asarray(np.dstack([close, around, *edges, columns, rows]) * _WEIGHTS, np.float32)


def match_patches(
    picture: Bitmap, sources: Sequence[PatchSource], wanted: Mask, seed: int = 0, cells: Cells = CELLS
) -> Correspondences:
    """Where each pixel of a frame finds paint that suits it.

    Args:
        wanted: where it is asked for, [h, w]; elsewhere nothing is said.
        seed: of the cells.
        cells: their sides, the largest first.
    """
    size = picture.shape[:2]
    looks, random, known = (
        guide_channels(picture),
        np.random.default_rng(seed),
        [_Known.of(one) for one in sources],
    )
    pixels = np.stack(np.nonzero(wanted)[::-1], axis=1)
    mine = looks[wanted]
    best, at, key = np.full(len(pixels), np.inf, np.float32), pixels.copy(), np.zeros(len(pixels), np.int16)
    for side, finer in cells:
        points, cell = _cells(pixels, size, side, random)
        used, own = np.unique(cell, return_inverse=True)
        found, of = _nearest(looks[points[used, 1], points[used, 0]], known)
        there, which = pixels + (found - points[used])[own], of[own]
        error = np.full(len(pixels), np.inf, np.float32)
        for source in sources:
            height, width = source.usable.shape
            fits = (which == source.key) & (there >= 0).all(axis=1) & (there < (width, height)).all(axis=1)
            shown = source.guide[there[fits, 1], there[fits, 0], :_COLUMNS]
            error[fits] = np.sqrt(np.square(shown - mine[fits, :_COLUMNS]).sum(axis=1))
        error = _around(error, wanted) + np.float32(finer)
        better = error < best
        best[better], at[better], key[better] = error[better], there[better], which[better]
    places = Correspondences(
        np.zeros((2, *size), np.float32), np.zeros(size, np.int16), np.zeros(size, np.bool_)
    )
    places.shift[:, wanted], places.key[wanted] = (at - pixels).T, key
    return places


@dataclass(frozen=True, eq=False)
class _Known:
    """The places of a painting that are searched."""

    key: int
    values: Plane
    """[places, 10]."""
    at: Indices
    """Column and row of each, [places, 2]."""

    @classmethod
    def of(cls, source: PatchSource) -> _Known:
        rows, columns = np.nonzero(source.usable[::_APART, ::_APART])
        rows, columns = rows * _APART, columns * _APART
        return cls(source.key, source.guide[rows, columns], np.stack([columns, rows], axis=1))


def _cells(
    pixels: Indices, size: tuple[int, ...], side: int, random: np.random.Generator
) -> tuple[Indices, Indices]:
    """Scattered points, (column, row), about `side` apart; and for each pixel the number of the nearest."""
    height, width = size
    down, across = -(-height // side) + 1, -(-width // side) + 1
    points = np.stack(np.meshgrid(np.arange(across), np.arange(down)), axis=2) * float(side)
    points += random.uniform(-0.3, 0.3, points.shape) * side
    points = np.clip(points, 0, (width - 1, height - 1)).astype(np.intp).reshape(-1, 2)
    column, row = ((pixels + side // 2) // side).T
    nearest, number = np.full(len(pixels), np.iinfo(np.intp).max), np.zeros(len(pixels), np.intp)
    for below, beside in product((-1, 0, 1), repeat=2):
        other = np.clip(row + below, 0, down - 1) * across + np.clip(column + beside, 0, across - 1)
        far = np.square(points[other] - pixels).sum(axis=1)
        closer = far < nearest
        nearest[closer], number[closer] = far[closer], other[closer]
    return points, number


def _nearest(wanted: Plane, known: Sequence[_Known]) -> tuple[Indices, NDArray[np.int16]]:
    """The most similar place for each row of `wanted`, and its painting."""
    found, of = np.zeros((len(wanted), 2), np.intp), np.zeros(len(wanted), np.int16)
    least = np.full(len(wanted), np.inf, np.float32)
    for source in known:
        square = np.square(source.values).sum(axis=1)
        for first in range(0, len(wanted), _ROWS):
            rows = slice(first, first + _ROWS)
            far = square - 2 * wanted[rows] @ source.values.T
            best = far.argmin(axis=1)
            error = far[np.arange(len(best)), best]
            closer = error < least[rows]
            least[rows] = np.where(closer, error, least[rows])
            found[rows] = np.where(closer[:, None], source.at[best], found[rows])
            of[rows] = np.where(closer, np.int16(source.key), of[rows])
    return found, of


def _around(error: Plane, wanted: Mask) -> Plane:
    """Mean error of the pixels around each one that is wanted, [pixels]."""
    most = np.minimum(error, np.float32(_MOST))
    values, count = np.zeros(wanted.shape, np.float32), wanted.astype(np.float32)
    values[wanted] = most
    return np.asarray(
        (cv2.blur(values, (5, 5)) / np.maximum(cv2.blur(count, (5, 5)), 1e-6))[wanted], np.float32
    )
