"""Finds the padding, gutters and outlines that an image editor leaves around a painted frame."""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.imaging.planes import cv
from scenivid.pixels import Bitmap

Box = tuple[int, int, int, int]
"""Left, top, right and bottom in pixels; the last two are exclusive."""
_SAME_LEVELS = 14
"""Difference, in 8-bit levels, up to which two pixels have one colour, allowing for compression."""
_PADDED_SHARE = 0.97
"""Fraction of a row that has the border's colour if it is padding."""
_MAX_GUTTER = 0.04
"""Depth to which a gutter can reach into a panel, as a fraction of its shorter side."""
_EDGE_SHARE = 0.8
"""Fraction of a row along which the edge of a gutter shows."""
_BLEED_PX = 2
"""Distance over which resampling and compression spread such an edge."""


def crop(image: Bitmap, box: Box) -> Bitmap:
    left, top, right, bottom = box
    return np.ascontiguousarray(image[top:bottom, left:right])


def find_content(image: Bitmap) -> Box | None:
    """Return the part of an RGB image within any plain padding; None if all of it is plain."""
    # Each turn brings another side to the top.
    top, right, bottom, left = (_measure_padding(np.rot90(image, turns)) for turns in range(4))
    height, width = image.shape[:2]
    if left + right >= width or top + bottom >= height:
        return None
    return left, top, width - right, height - bottom


def cover_gutters(panel: Bitmap) -> Bitmap:
    """Continue an RGB panel over the strips of gutter or outline along its sides. Nothing moves."""
    height, width = panel.shape[:2]
    depth = round(_MAX_GUTTER * min(height, width)) + _BLEED_PX
    top, right, bottom, left = (_measure_gutter(np.rot90(panel, turns)[:depth]) for turns in range(4))
    inner = crop(panel, (left, top, width - right, height - bottom))
    return np.asarray(cv.copyMakeBorder(inner, top, bottom, left, right, cv2.BORDER_REPLICATE))


def _measure_padding(image: Bitmap) -> int:
    """The number of rows at the top that have one colour."""
    colour = np.median(image[0], axis=0)
    shares = ((np.abs(row - colour).max(1) <= _SAME_LEVELS).mean() for row in image)
    return next((number for number, share in enumerate(shares) if share < _PADDED_SHARE), len(image))


def _measure_gutter(rows: Bitmap) -> int:
    """The number of rows above the last straight edge that runs along them."""
    steps = np.abs(rows[_BLEED_PX:].astype(np.int16) - rows[:-_BLEED_PX]).max(2)
    return int(np.flatnonzero((steps > _SAME_LEVELS).mean(1) > _EDGE_SHARE).max(initial=0)) + _BLEED_PX
