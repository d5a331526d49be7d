"""Assigns paintings to a few known frames by their poses, also where all have the same background."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import permutations, product

import cv2
import numpy as np

from scenivid.imaging.planes import Plane, cv
from scenivid.keyframes.outlines import outline_map
from scenivid.motion.consistency import working_size
from scenivid.pixels import Bitmap

_SIDE = 256
"""Longer side at which outlines are compared, in pixels."""
_CELL_PX = 8
"""A window of 3 x 3 such cells may be displaced by one cell, as the parts of a loose drawing are."""
_FLAT_POWER = 0.2
"""Added to the power of a window's outlines, relative to their mean, so that flat areas don't correlate."""
_MOVE_COST = 0.02
"""Score that a painting must gain by leaving its expected frame. Wrong swaps gained at most 0.007."""
_SHARE_COST = 0.12
"""The same for a frame that has a painting already. By itself, a painting wrongly gained up to 0.1."""


def assign_frames(
    paintings: Sequence[Bitmap], frames: Sequence[Bitmap], expected: Sequence[int]
) -> list[int]:
    """Return the index of each painting's frame, which is the expected one unless its pose is another's.

    Args:
        paintings: RGB, each of a whole frame. There are at most six, and no more than frames.
    """
    scores, rows = score_poses(paintings, frames), range(len(paintings))
    gains = scores - _MOVE_COST * np.not_equal.outer(expected, range(len(frames)))
    order = max(permutations(range(len(frames)), len(paintings)), key=lambda order: gains[rows, order].sum())
    scores[rows, order] += _SHARE_COST
    return [int(row.argmax()) for row in scores]


def score_poses(paintings: Sequence[Bitmap], frames: Sequence[Bitmap]) -> Plane:
    """Return the local correlation of the outlines where the frames differ, up to 1, [paintings, frames]."""
    height, width = size = working_size(frames[0].shape[0], frames[0].shape[1], _SIDE)
    filmed = [outline_map(frame, size) for frame in frames]
    norms, weight = np.array([_measure_norm(one) for one in filmed]), _pool(np.var(filmed, axis=0))
    best = np.zeros((len(paintings), *norms.shape), np.float32)
    for own, painting in zip(best, paintings, strict=True):
        padded = cv.copyMakeBorder(outline_map(painting, size), *[_CELL_PX] * 4, cv2.BORDER_CONSTANT)
        for top, left in product(range(0, 2 * _CELL_PX + 1, 2), repeat=2):
            drawn = padded[top : top + height, left : left + width]
            products = np.array([_pool(drawn * one) for one in filmed])
            np.maximum(own, products / (norms * _measure_norm(drawn)), out=own)
    return np.asarray((best * weight).sum((2, 3)) / (weight.sum() + 1e-12))


def _pool(values: Plane) -> Plane:
    """Average [h, w, 2] over the window around each cell, and add the channels."""
    grid = [max(1, side // _CELL_PX) for side in values.shape[1::-1]]
    return np.asarray(cv.blur(cv.resize(values, grid, interpolation=cv2.INTER_AREA), (3, 3)).sum(2))


def _measure_norm(outlines: Plane) -> Plane:
    return np.asarray(np.sqrt(_pool(outlines * outlines) + _FLAT_POWER / outlines[..., 0].size))
