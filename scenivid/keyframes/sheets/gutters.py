"""Divides a sheet at the gutters that it shows, wherever an editor has moved them (an X-Y cut)."""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from scenivid.keyframes.borders import Box
from scenivid.pixels import Bitmap

_SAME_LEVELS = 32
"""Difference, in 8-bit levels, up to which a pixel has the gutters' colour. JPEG tints a narrow gutter."""
_PLAIN_SHARE = 0.97
"""Fraction of a line that has this colour if it is a gutter."""
_MIN_PANEL = 0.1
"""Fraction of the sheet's side below which a strip between gutters is a caption or a speck."""


def cut_at_gutters(image: Bitmap) -> list[Box]:
    """Return the parts of an RGB image that straight gutters of one colour separate, row by row."""
    colours = np.concatenate([_list_plain_lines(image), _list_plain_lines(image.swapaxes(0, 1))])
    if not len(colours):
        return []
    is_gutter = _has_colour(image, np.median(colours, axis=0))
    by_columns = [(left, top, right, bottom) for top, left, bottom, right in _cut_rows(is_gutter.T)]
    boxes = max(_cut_rows(is_gutter), by_columns, key=len)

    def count_above(box: Box) -> int:
        return sum(other[3] < (box[1] + box[3]) / 2 for other in boxes)

    return sorted(boxes, key=lambda box: (count_above(box), box[0]))


def _has_colour(image: Bitmap, colour: NDArray[np.floating]) -> NDArray[np.bool_]:
    return np.asarray(np.abs(image - colour.astype(np.int16)).max(2) <= _SAME_LEVELS)


def _list_plain_lines(image: Bitmap) -> NDArray[np.floating]:
    """The colours of the rows that have only one, [n, 3]."""
    colours = np.median(image, axis=1)
    return np.asarray(colours[_has_colour(image, colours[:, None]).mean(1) >= _PLAIN_SHARE])


def _cut_rows(is_gutter: NDArray[np.bool_]) -> list[Box]:
    """Cut into rows, and then each row by itself."""
    return [
        (left, top, right, bottom)
        for top, bottom in _find_strips(is_gutter)
        for left, right in _find_strips(is_gutter[top:bottom].T)
    ]


def _find_strips(is_gutter: NDArray[np.bool_]) -> list[tuple[int, int]]:
    """The first row of each strip between horizontal gutters, and the row after its last."""
    edges = np.flatnonzero(np.diff(is_gutter.mean(1) < _PLAIN_SHARE, prepend=False, append=False))
    strips = edges.reshape(-1, 2).tolist()
    return [(first, end) for first, end in strips if end - first >= _MIN_PANEL * len(is_gutter)]
