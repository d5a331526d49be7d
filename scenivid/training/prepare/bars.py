"""Detects black bars over a whole shot, so that a briefly dark edge isn't mistaken for one."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from scenivid.training.prepare.crops import CropBox, Image, luma

_BLACK = 24
"""8-bit level up to which a pixel counts as black; codecs don't keep black at exactly 0."""
_MAX_LIT_IN_BAR = 0.02
"""Fraction of a bar's pixels that may be brighter than `_BLACK`."""
_MIN_LIT_IN_IMAGE = 0.15
"""Fraction of non-black pixels from which a row or column belongs to the image."""
_MIN_BAR, _MAX_BAR = 0.012, 0.3
"""Range of a bar's width, as fractions of the side."""

Fractions = NDArray[np.float64]


@dataclass(frozen=True, eq=False)
class LineProfile:
    """The fraction of non-black pixels in each row and column, as the maximum over a shot's frames."""

    rows: Fractions
    columns: Fractions

    def with_frame(self, grey: Image) -> LineProfile:
        """The profile after adding one more frame of the same size."""
        added = line_profile(grey)
        return LineProfile(np.maximum(self.rows, added.rows), np.maximum(self.columns, added.columns))


def line_profile(grey: Image) -> LineProfile:
    """Measure the fraction of non-black pixels in each row and column of a grey frame, [h, w]."""
    lit = grey > _BLACK
    return LineProfile(lit.mean(axis=1), lit.mean(axis=0))


def find_content_box(image: Image, profile: LineProfile, previous: CropBox | None = None) -> CropBox:
    """Find the part of a frame between its black bars, or the whole frame if there are none.

    Bars come in pairs of equal width and have a sharp edge. Those of the previous shot are kept as long as
    they are still black, however dark the image is.

    Args:
        image: RGB, [H, W, 3].
        profile: of the frame's shot, at any resolution.
        previous: the result for the previous shot of the same video.
    """
    height, width = image.shape[:2]
    rows, columns = _bar_width(profile.rows), _bar_width(profile.columns)
    if previous is not None and _previous_box_fits(previous, image, profile, rows, columns):
        return previous
    grey = luma(image)
    top, bottom = _refine_bars(grey, rows / len(profile.rows), 1)
    left, right = _refine_bars(grey, columns / len(profile.columns), 0)
    return CropBox(left, top, width - left - right, height - top - bottom)


def _previous_box_fits(box: CropBox, image: Image, profile: LineProfile, rows: int, columns: int) -> bool:
    """Whether the previous bars are still black in this shot, and no wider ones were detected."""
    height, width = image.shape[:2]
    axes = (
        (profile.rows, rows, height, box.top, height - box.top - box.height),
        (profile.columns, columns, width, box.left, width - box.left - box.width),
    )
    for lit, detected, length, first_bar, last_bar in axes:
        first, last = round(first_bar * len(lit) / length), round(last_bar * len(lit) / length)
        bars = np.concatenate([lit[:first], lit[len(lit) - last :]])
        if last_bar < 0 or detected > first + 1 or (bars > _MAX_LIT_IN_BAR).any():
            return False
    return bool(box.left or box.top)


def _bar_width(lit_fractions: Fractions) -> int:
    """Return how many rows or columns each black bar covers, given their non-black fractions; 0 for none."""
    count = len(lit_fractions)
    lit = np.flatnonzero(lit_fractions > _MAX_LIT_IN_BAR)
    if not len(lit):
        return 0
    first, last = int(lit[0]), count - 1 - int(lit[-1])
    narrow, broad = min(first, last), max(first, last)
    if broad - narrow > max(2, 0.12 * broad) or not _MIN_BAR * count <= narrow or broad > _MAX_BAR * count:
        return 0
    sharp = min(lit_fractions[first : first + 4].max(), lit_fractions[count - last - 4 : count - last].max())
    return narrow if sharp >= _MIN_LIT_IN_IMAGE else 0


def _refine_bars(grey: Image, fraction: float, axis: int) -> tuple[int, int]:
    """Widths of both bars at full resolution, including the blurred line next to each."""
    if fraction == 0:
        return 0, 0
    lit = (grey > _BLACK).mean(axis=axis)
    count = len(lit)
    estimate = round(fraction * count)
    reach = max(3, count // 100)
    widths = []
    for line in (lit, lit[::-1]):
        nearby = range(max(0, estimate - reach), estimate + reach)
        edge = next((i for i in nearby if line[i] > _MAX_LIT_IN_BAR), estimate)
        widths.append(min(edge + 2, count // 2 - 1))
    return widths[0], widths[1]
