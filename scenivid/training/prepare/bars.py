"""Black bars around a film's picture, found over a whole shot: what is dark for a moment is no bar."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from scenivid.training.prepare.crops import CropBox, Image, luma

_BLACK = 24
"""Level, of 255, up to which a pixel counts as black: codecs don't keep it at 0."""
_MAX_LIT_IN_BAR = 0.02
"""Share of a bar's pixels that may be brighter than that."""
_MIN_LIT_IN_IMAGE = 0.15
"""Share of brighter pixels from which a line belongs to the picture."""
_MIN_BAR, _MAX_BAR = 0.012, 0.3
"""Least and largest bar, as shares of the side."""

Fractions = NDArray[np.float64]


@dataclass(frozen=True, eq=False)
class LineProfile:
    """Which lines of a shot were black throughout."""

    rows: Fractions
    """The largest share of pixels of each row, over the frames so far, that weren't black; [h]."""
    columns: Fractions
    """The same for each column, [w]."""

    def with_frame(self, grey: Image) -> LineProfile:
        """This, after one more frame of the same size."""
        one = line_profile(grey)
        return LineProfile(np.maximum(self.rows, one.rows), np.maximum(self.columns, one.columns))


def line_profile(grey: Image) -> LineProfile:
    """The darkness of one frame, [h, w]."""
    lit = grey > _BLACK
    return LineProfile(lit.mean(axis=1), lit.mean(axis=0))


def find_content_box(image: Image, dark: LineProfile, before: CropBox | None = None) -> CropBox:
    """The part of a frame between its bars; all of it where there are none.

    Bars come in pairs of one width, and end sharply; those of the shot before are believed as long as they
    are black here as well, however dark the picture is.

    Args:
        image: RGB, [H, W, 3].
        dark: of its shot, of frames reduced by any factor.
        before: what this function gave for the shot before, of the same film.
    """
    height, width = image.shape[:2]
    rows, columns = _bar_width(dark.rows), _bar_width(dark.columns)
    if before is not None and _previous_box_fits(before, image, dark, rows, columns):
        return before
    grey = luma(image)
    top, bottom = _refine_bars(grey, rows / len(dark.rows), 1)
    left, right = _refine_bars(grey, columns / len(dark.columns), 0)
    return CropBox(left, top, width - left - right, height - top - bottom)


def _previous_box_fits(before: CropBox, image: Image, dark: LineProfile, rows: int, columns: int) -> bool:
    """Whether earlier bars fit this shot as well, and no wider ones are seen."""
    height, width = image.shape[:2]
    right, bottom = width - before.left - before.width, height - before.top - before.height
    if min(right, bottom) < 0 or not (before.left or before.top):
        return False
    high, wide = len(dark.rows), len(dark.columns)
    top, foot = round(before.top * high / height), round(bottom * high / height)
    left, end = round(before.left * wide / width), round(right * wide / width)
    if rows > top + 1 or columns > left + 1:
        return False
    edges = (dark.rows[:top], dark.rows[high - foot :], dark.columns[:left], dark.columns[wide - end :])
    return all(bool((edge <= _MAX_LIT_IN_BAR).all()) for edge in edges)


def _bar_width(shares: Fractions) -> int:
    """Width of the two bars at the ends, in lines of the reduced frame; 0 for none."""
    count = len(shares)
    lit = np.flatnonzero(shares > _MAX_LIT_IN_BAR)
    if not len(lit):
        return 0
    first, last = int(lit[0]), count - 1 - int(lit[-1])
    narrow, broad = min(first, last), max(first, last)
    if broad - narrow > max(2, 0.12 * broad) or not _MIN_BAR * count <= narrow or broad > _MAX_BAR * count:
        return 0
    sharp = min(shares[first : first + 4].max(), shares[count - last - 4 : count - last].max())
    return narrow if sharp >= _MIN_LIT_IN_IMAGE else 0


def _refine_bars(grey: Image, share: float, axis: int) -> tuple[int, int]:
    """Width in full pixels of both bars, the smeared line beside them included."""
    if share == 0:
        return 0, 0
    lit = (grey > _BLACK).mean(axis=axis)
    count = len(lit)
    near = round(share * count)
    reach = max(3, count // 100)
    found = []
    for line in (lit, lit[::-1]):
        edge = next((i for i in range(max(0, near - reach), near + reach) if line[i] > _MAX_LIT_IN_BAR), near)
        found.append(min(edge + 2, count // 2 - 1))
    return found[0], found[1]
