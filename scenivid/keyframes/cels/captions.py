"""Finds burnt-in captions, which belong to neither a plate nor a cel.

The overlay network finds lettering, but can't tell a caption from a sign before a tripod, which must
stay painted. A row of it therefore counts only if it is independent of the image around it: it stays while
that moves, or it appears or vanishes at once while that stays.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import pairwise

import cv2
import numpy as np

from scenivid.imaging.filters import square_kernel
from scenivid.imaging.planes import cv
from scenivid.imaging.windows import find_window
from scenivid.keyframe_rendering.cels.layout import Caption
from scenivid.keyframe_rendering.cels.mesh import Size
from scenivid.keyframe_rendering.correspondences import Mask
from scenivid.keyframe_rendering.flow import to_grey
from scenivid.keyframes.cels.masks import grow, split_areas
from scenivid.keyframes.frame import resize_image
from scenivid.perception.overlays import network_size, overlay_network
from scenivid.pixels import Bitmap

_LIKELY = 0.5
_CERTAIN = 0.95
"""The probability of an overlay's pixels, and the median of a row's strokes. Lamps and signs have less."""
_WORD_GAP = 0.06
"""A fraction of the frame's shorter side."""
_MIN_AREA_PX = 40
_MIN_STROKES = 3
"""That a line through a row crosses. A single edge can pass the tests by chance."""
_INK = 0.6
_INK_PERCENTILE = 90
"""A stroke differs from the border of its block by this share of that percentile of the block."""
_LEADING = 0.1
"""Lines of pixels with less ink, relative to the fullest, lie between two rows."""
_MIN_UNCHANGED = 0.8
"""The share of a row's strokes that are the same in two frames. In a moving pattern, some are by chance."""
_MIN_FRAMES = 3
_SAME_WORDS = 0.8
"""The correlation from which two rows are the same."""
_ANTIALIASING_PX = 1.5
_PAINTED_MARGIN_PX = 2
"""By which a painting may have thickened the letters, at the planning size."""

# In 8-bit levels.
_NOISE = 6
"""The mean difference that compression causes."""
_SAME = 16
_CHANGED = 40
"""The differences up to which a pixel is unchanged, and from which it has changed."""

# Results of `_Row._measure_change`, which are about half of a displacement in pixels.
_LASTS = 0.12
"""Of a row's strokes, while it lasts."""
_SWITCHED = 0.2
"""The same when it is switched."""
_MOVED = 0.06
"""Of the image above it, and of that below it, if they have moved."""
_INDEPENDENT = 8.0
"""The factor by which that exceeds the change of its strokes."""
_CALM = 0.3
"""The most that a switch may change around the letters, divided by what it changes on its strokes."""

_Window = tuple[slice, slice]


@dataclass(eq=False)
class _Row:
    """A row of strokes that has lasted until the latest frame. The arrays cover its `window`."""

    window: _Window
    first: int
    image: Bitmap
    """The luma in which it was found."""
    strokes: Mask
    letters: Mask
    """Its matte in that frame, which includes outlines and boxes."""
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
        change = self._measure_change(difference, self.strokes)
        if (
            change > _SWITCHED
            and around < _CALM * difference[self.strokes].mean()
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
        """Return its letters, without what has passed behind them."""
        steady = self.drift <= _CHANGED
        return grow(self.strokes & steady, _ANTIALIASING_PX) | (self.letters & steady)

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
        """Raises like `overlay_network`."""
        self._network = overlay_network()
        self._recent: list[Bitmap] = []
        self._count = 0
        self._rows: list[_Row] = []
        self._captions: list[Caption] = []

    def add(self, image: Bitmap) -> None:
        """Examine the next frame, as RGB."""
        image = resize_image(image, network_size(image.shape[0], image.shape[1]))
        grey = to_grey(image)
        if self._recent:
            previous = self._recent[-1]
            self._close([row for row in self._rows if not row.follow(grey, previous)])
            probability = self._network(np.divide(np.moveaxis(image, 2, 0), 255, dtype=np.float32)).overlays
            matte = probability > _LIKELY
            for row in self._rows:
                matte[row.window] &= ~row.letters
            difference = cv.absdiff(grey, previous)
            for window, strokes, letters in _find_rows(grey, matte, difference <= _SAME):
                if np.median(probability[window][strokes]) < _CERTAIN:
                    continue
                first = self._count - 1
                row = _Row(
                    window, first, previous[window].copy(), strokes, letters, difference[window].copy()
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
                    (one.start, max(side - one.stop, 0))
                    for one, side in zip(row.window, self._recent[0].shape, strict=True)
                ]
                self._captions.append(Caption(row.first, self._count, row.cut_out(), np.array(margins)))


def cover_captions(captions: Sequence[Caption], size: Size) -> Mask:
    """Return what these captions hide at the planning size, also in a painting."""
    return grow(np.any([caption.alpha(size) > 0 for caption in captions], axis=0), _PAINTED_MARGIN_PX)


def _measure_edges(luma: Bitmap) -> Bitmap:
    return np.asarray(cv.morphologyEx(luma, cv2.MORPH_GRADIENT, square_kernel(1)))


def _find_rows(luma: Bitmap, matte: Mask, unchanged: Mask) -> Iterator[tuple[_Window, Mask, Mask]]:
    """Yield the window, the strokes and the letters of each unchanged row of a matte."""
    gap = np.ones((1, round(_WORD_GAP * min(luma.shape)) | 1), np.uint8)
    for area in split_areas(cv.morphologyEx(matte.view(np.uint8), cv2.MORPH_CLOSE, gap), _MIN_AREA_PX):
        block = area & matte
        ink = _find_ink(luma, block)
        for lines, height in _split_rows(ink):
            letters = np.zeros_like(block)
            letters[lines] = block[lines]
            window = find_window(letters, margin=height)
            own = (ink & letters)[window]
            strokes = own & unchanged[window]
            if strokes.sum() >= _MIN_UNCHANGED * own.sum() and _count_strokes(strokes) >= _MIN_STROKES:
                yield window, strokes, letters[window]


def _count_strokes(strokes: Mask) -> float:
    """The number that a typical line through a row crosses. The row must not be empty."""
    return float(np.median((strokes[:, 1:] & ~strokes[:, :-1]).sum(1)[strokes.any(1)]))


def _find_ink(luma: Bitmap, block: Mask) -> Mask:
    """The strokes in a block of the matte, which also covers some of the image between them."""
    ink = np.zeros_like(block)
    contrast = abs(luma[block] - np.median(luma[block & ~grow(block, -1)]))
    ink[block] = contrast >= _INK * np.percentile(contrast, _INK_PERCENTILE)
    return ink


def _split_rows(ink: Mask) -> Iterator[tuple[slice, int]]:
    """Divide the lines of a frame among the rows of a block, and yield each share with its row's height."""
    widths = ink.sum(1)
    tops, bottoms = (
        np.flatnonzero(np.diff(widths > _LEADING * widths.max(), prepend=0, append=0)).reshape(-1, 2).T
    )
    borders = [0, *(bottoms[:-1] + tops[1:]) // 2, len(ink)]
    for (start, stop), height in zip(pairwise(borders), bottoms - tops, strict=True):
        yield slice(start, stop), int(height)
