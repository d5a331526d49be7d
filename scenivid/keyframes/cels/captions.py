"""Finds burnt-in captions, which belong to neither a plate nor a cel.

A caption is a row of thin, even strokes that keep their pixels from frame to frame. So is a sign before a
tripod. A row therefore counts only if it is independent of the image around it: it stays while that moves,
or it appears or vanishes at once while that stays. Sizes are fractions of the frame's shorter side.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property

import cv2
import numpy as np

from scenivid.imaging.filters import square_kernel
from scenivid.imaging.planes import cv
from scenivid.imaging.windows import find_window
from scenivid.keyframe_rendering.cels.layout import Caption
from scenivid.keyframe_rendering.cels.mesh import Size
from scenivid.keyframe_rendering.correspondences import Mask
from scenivid.keyframes.cels.masks import grow, keep_touching
from scenivid.pixels import Bitmap

_STROKE = 0.012
"""Half the width of the boldest stroke."""
_HEIGHTS = (0.018, 0.2)
"""Of a row."""
_WORD_GAP = 0.06
_MIN_STROKES = 6
"""That a line through the middle of a row crosses."""
_MIN_INK = 0.15
"""The share of a row's box that its strokes cover."""
_MIN_UNCHANGED = 0.8
"""The share of those that are the same in two frames. In a moving pattern, some are by chance."""
_OUTLINE = 0.15
"""The width of an outline or a shadow, divided by the row's height."""
_INK_PERCENTILE = 75
_MIN_FRAMES = 3
_SAME_WORDS = 0.8
"""The correlation from which two rows are the same."""
_PAINTED_MARGIN_PX = 2
"""By which a painting may have thickened the letters, at the planning size."""

# In 8-bit levels.
_BRIGHT = 190
"""The least level of a light stroke. Dark strokes are sought in the negative."""
_CONTRASTS = (60, 170)
"""The least contrast of light strokes, and of dark ones, which captions have only on a light ground."""
_BOX = 235
"""The least level of a white box behind the letters, and of a black one in the negative."""
_NOISE = 6
"""The mean difference that compression causes."""
_SAME = 16
_CHANGED = 40
"""The differences up to which a pixel is unchanged, and from which it has changed."""

# Results of `_Row._measure_change`, which are about half of a displacement in pixels.
_LASTS = 0.12
"""Of a row's strokes, while it lasts."""
_SWITCHED = 0.2
"""Of its letters, when it is switched."""
_MOVED = 0.06
"""Of the image above it, and of that below it, if they have moved."""
_INDEPENDENT = 8.0
"""The factor by which that exceeds the change of its strokes."""
_CALM = 0.3
"""The most that a switch may change around the letters, divided by what it changes on them."""


@dataclass(eq=False)
class _Row:
    """A row of strokes that has lasted until the latest frame. The arrays cover its `window`."""

    window: tuple[slice, slice]
    first: int
    image: Bitmap
    """The luma in which it was found."""
    strokes: Mask
    letters: Mask
    """With room for their outline."""
    drift: Bitmap
    """The largest difference from `image` so far."""
    switch: float = 0.0
    """How much it has changed at once when it began or ended."""

    def follow(self, grey: Bitmap, previous: Bitmap) -> bool:
        """Return whether it lasts into the next frame."""
        difference = cv.absdiff(grey[self.window], self.image)
        # On a background of their own colour, strokes vanish without changing.
        faded = cv.subtract(self._edges // 2, _measure_edges(grey[self.window]))
        if self._measure_change(cv.max(difference, faded), self.strokes) > _LASTS:
            self.check_switch(grey, previous)
            return False
        np.maximum(self.drift, difference, out=self.drift)
        return True

    def check_switch(self, without: Bitmap, shown: Bitmap) -> None:
        """Compare two adjacent frames, of which the second shows it."""
        difference = cv.absdiff(without[self.window], shown[self.window])
        around = min(difference[side].mean() for side in self._list_sides())
        change = self._measure_change(difference, self.letters)
        if (
            change > _SWITCHED
            and around < _CALM * difference[self.letters].mean()
            and not self._is_in(without)
        ):
            self.switch = max(self.switch, change)

    @property
    def is_caption(self) -> bool:
        own = _INDEPENDENT * self._measure_change(self.drift, self.strokes)
        around = min(self._measure_change(self.drift, side) for side in self._list_sides())
        return self.switch > own or around > max(_MOVED, own)

    def accompanies(self, other: _Row) -> bool:
        """Whether it began with another row, and lies next to it."""
        spans = zip(self.window, other.window, strict=True)
        return self.first == other.first and all(a.start < b.stop and b.start < a.stop for a, b in spans)

    def cut_out(self) -> Mask:
        """Return its letters, with their outline or their box."""
        steady = self.drift <= _CHANGED
        strokes = self.strokes & steady
        ground = np.median(self.image[self.letters & ~self.strokes])
        is_box = max(ground, 255 - ground) > _BOX
        box = keep_touching(is_box & steady & (abs(self.image - ground) <= _SAME), self.letters)
        return grow(strokes, 1.5) | (self.letters & steady) | box

    @cached_property
    def _edges(self) -> Bitmap:
        return _measure_edges(self.image)

    def _measure_change(self, difference: Bitmap, area: Mask | slice) -> float:
        """The difference in an area that isn't noise, divided by the contrast of its edges."""
        return float(cv.subtract(difference, _NOISE)[area].mean() / (self._edges[area].mean() + _NOISE))

    def _is_in(self, grey: Bitmap) -> bool:
        """Whether a frame shows the same letters nearby, as it does when the camera has begun to move."""
        letters = self.image[find_window(self.strokes)]
        return bool(cv.matchTemplate(grey[self.window], letters, cv2.TM_CCOEFF_NORMED).max() > _SAME_WORDS)

    def _list_sides(self) -> list[slice]:
        """The lines of the window above and below the letters."""
        top, bottom = np.flatnonzero(self.letters.any(1))[[0, -1]]
        return [slice(top + 1), slice(bottom, None)]


class CaptionFinder:
    """Examines the frames of a shot in order."""

    def __init__(self) -> None:
        self._recent: list[Bitmap] = []
        self._count = 0
        self._rows: list[_Row] = []
        self._captions: list[Caption] = []

    def add(self, grey: Bitmap) -> None:
        """Examine the luma of the next frame."""
        if self._recent:
            previous = self._recent[-1]
            self._close([row for row in self._rows if not row.follow(grey, previous)])
            unchanged = cv.absdiff(grey, previous) <= _SAME
            for row in self._rows:
                unchanged[row.window] &= ~row.letters
            for luma, contrast in zip((grey, 255 - grey), _CONTRASTS, strict=True):
                for window, strokes, letters in _find_rows(luma, contrast, unchanged):
                    image = previous[window].copy()
                    row = _Row(
                        window, self._count - 1, image, strokes, letters, cv.absdiff(grey[window], image)
                    )
                    row.check_switch(self._recent[0], previous)
                    self._rows.append(row)
        self._recent = [*self._recent[-1:], grey]
        self._count += 1

    def finish(self) -> list[Caption]:
        """Return the captions, after the last frame."""
        self._close(self._rows)
        return self._captions

    def _close(self, ended: Sequence[_Row]) -> None:
        self._rows = [row for row in self._rows if row not in ended]
        proven = [row for row in ended if self._count - row.first >= _MIN_FRAMES and row.is_caption]
        for row in ended:
            if any(row.accompanies(other) for other in proven):
                margins = [
                    (one.start, side - one.stop)
                    for one, side in zip(row.window, self._recent[0].shape, strict=True)
                ]
                self._captions.append(Caption(row.first, self._count, row.cut_out(), np.array(margins)))


def cover_captions(captions: Sequence[Caption], size: Size) -> Mask:
    """Return what these captions hide at the planning size, also in a painting."""
    return grow(np.any([caption.alpha(size) > 0 for caption in captions], axis=0), _PAINTED_MARGIN_PX)


def _measure_edges(luma: Bitmap) -> Bitmap:
    return np.asarray(cv.morphologyEx(luma, cv2.MORPH_GRADIENT, square_kernel(1)))


def _find_rows(
    luma: Bitmap, contrast: int, unchanged: Mask
) -> Iterator[tuple[tuple[slice, slice], Mask, Mask]]:
    """Yield the window, the strokes and the letters of each row of light, unchanged strokes."""
    side = min(luma.shape)
    thin = cv.morphologyEx(luma, cv2.MORPH_TOPHAT, square_kernel(_STROKE * side)) > contrast
    light = thin & (luma >= _BRIGHT)
    ink = light & unchanged
    gap = round(_WORD_GAP * side) | 1
    joined = cv.morphologyEx(ink.view(np.uint8), cv2.MORPH_CLOSE, np.ones((1, gap), np.uint8))
    solid = cv.morphologyEx(joined, cv2.MORPH_OPEN, np.ones((int(_HEIGHTS[0] * side) | 1, gap), np.uint8))
    for outline in cv.findContours(solid, cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)[0]:
        left, top, width, height = cv.boundingRect(outline)
        box = np.s_[top : top + height, left : left + width]
        body = ink[box]
        crossings = np.median((body[:, 1:] & ~body[:, :-1]).sum(1))
        if height > _HEIGHTS[1] * side or crossings < _MIN_STROKES or body.mean() < _MIN_INK:
            continue
        if body.sum() < _MIN_UNCHANGED * light[box].sum():
            continue
        # A short word has too few strokes to be found by itself.
        columns = grow(ink[top : top + height].mean(0, keepdims=True) > 0.5, height)
        middle = abs(np.arange(luma.shape[1]) - left - width / 2)[None] < width / 2 + height
        first, last = np.flatnonzero(keep_touching(columns | middle, middle))[[0, -1]]
        window = np.s_[max(top - height, 0) : min(top + 2 * height, len(luma)), first : last + 1]
        # Ascenders, descenders and punctuation lie beyond the body.
        lines = np.arange(window[0].start, window[0].stop)[:, None]
        is_near = abs(lines - top - height / 2) < height
        # All letters have one level, unlike the highlights of the scene around them.
        level = np.percentile(luma[box][body], _INK_PERCENTILE)
        strokes = (
            ink[window] & is_near & grow(ink[window] & (luma[window] >= level - _SAME), _OUTLINE * height)
        )
        yield window, strokes, grow(strokes, max(_OUTLINE * height, 2))
