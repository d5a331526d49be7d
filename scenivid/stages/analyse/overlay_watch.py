"""Tells whether a frame has the overlays of the last drawing, if possible without the overlay network."""

from __future__ import annotations

from fractions import Fraction

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.filters import square_kernel
from scenivid.imaging.planes import cv
from scenivid.imaging.resampling import resize
from scenivid.imaging.windows import find_window
from scenivid.motion.sampler import FlowSampler
from scenivid.stages.analyse.frame_selection import FramePair, measure_worst_window

_Strokes = NDArray[np.bool_]
_LONGEST_REUSE_S = 0.15
"""Age up to which the network's result serves. A faint caption, or one that fades in, is found so late."""
_WORD_WINDOW = (12, 5)
"""A short word, in pixels of the flow."""
_WORD_CONTRAST = 0.18
"""Difference from its match from which a pixel may belong to a new word."""
_SHARP = 60
"""Range of 8-bit luma around the edge of a letter. A hand that the flow loses is blurred, and has less."""
_WORD_EDGES = 0.15
"""Share of `_WORD_WINDOW` that such edges cover."""
_ANIMATED_EDGES = 0.25
"""The same from which they need a drawing, although the network may take them for no overlay."""
_SURROUNDINGS = square_kernel(24)
"""Where the parts of an overlay that fade or move may lie, in pixels of the flow."""
_MOST_UNMATCHED_NEARBY = 0.6
"""Share of `_WORD_WINDOW` that may have no match there."""
_OVERLAY = 0.97
"""The probability from which a pixel belongs to an overlay."""
_SWITCHED = 24
"""The levels from which such a pixel has changed."""
_MOST_MISALIGNED = 0.3
"""Share of such pixels that an error of the flow changes on a sign."""
_LETTER_WINDOW = (31, 21)
_LEAST_SWITCHED = 0.04
"""About two letters, in pixels of the overlays' matte, and the share of that which must change besides."""


class OverlayWatch:
    """Compares consecutive frames with their last drawing. The pairs must have `Content`."""

    def __init__(self, is_careful: bool) -> None:
        """`is_careful` also counts animations and fades that the network doesn't see."""
        self._is_careful = is_careful
        self._reused_s: Fraction | None = None
        """The timestamp of the last drawing that reused the network's result."""
        self._strokes: _Strokes = np.zeros((0, 0), bool)
        self._examined_s = Fraction(0)
        """The overlays of the last drawing that the network has seen, and its timestamp."""

    def has_changed(self, pair: FramePair) -> bool:
        """Whether an overlay has gone or come, rather than stayed in place or followed the flow."""
        assert pair.content
        strokes = self._recall_strokes(pair)
        if _has_switched(strokes, pair) or (self._is_careful and _is_disturbed(strokes, pair)):
            return True
        edges = _measure_new_edges(pair)
        if self._is_careful and edges >= _ANIMATED_EDGES:
            return True
        return edges >= _WORD_EDGES and _has_switched(pair.content.overlays > _OVERLAY, pair)

    def reuse(self, pair: FramePair) -> bool:
        """Let a frame that will be drawn do without the network. Return False if it needs it."""
        strokes = self._recall_strokes(pair)
        is_recent = pair.time_s - self._examined_s < _LONGEST_REUSE_S
        is_same = is_recent and not _has_switched(strokes, pair)
        can_reuse = is_same and _measure_new_edges(pair) < _WORD_EDGES
        self._reused_s = pair.time_s if can_reuse else None
        return can_reuse

    def _recall_strokes(self, pair: FramePair) -> _Strokes:
        assert pair.key_content
        if (key_s := pair.time_s - pair.elapsed_s) != self._reused_s:
            self._strokes = pair.key_content.overlays > _OVERLAY
            self._examined_s = key_s
        return self._strokes


def _is_disturbed(strokes: _Strokes, pair: FramePair) -> bool:
    """Whether the flow fails beside an overlay, as where a title fades letter by letter."""
    if not strokes.any():
        return False
    unmatched = pair.unmatched
    is_near = cv.dilate(resize(strokes.astype(np.float32), unmatched.shape), _SURROUNDINGS) > 0.5
    return measure_worst_window(unmatched * is_near, _WORD_WINDOW) > _MOST_UNMATCHED_NEARBY


def _measure_new_edges(pair: FramePair) -> float:
    """The greatest share of `_WORD_WINDOW` that has sharp edges without a match; 0 if it is small."""
    assert pair.content
    is_new = (pair.errors > _WORD_CONTRAST).astype(np.float32)
    if measure_worst_window(is_new, _WORD_WINDOW) < _WORD_EDGES:
        return 0.0
    is_sharp = cv.morphologyEx(pair.content.luma, cv2.MORPH_GRADIENT, square_kernel(1)) > _SHARP
    edges = is_new * resize(is_sharp.astype(np.float32), is_new.shape)
    return measure_worst_window(edges, _WORD_WINDOW)


def _has_switched(strokes: _Strokes, pair: FramePair) -> bool:
    """Whether these letters, of either frame, have neither stayed in place nor followed the flow."""
    assert pair.content and pair.key_content
    if not strokes.any():
        return False
    now, key = pair.content.luma, pair.key_content.luma
    changed = strokes & (cv.absdiff(now, key) > _SWITCHED)
    if not changed.any():
        return False
    (warped,) = FlowSampler(pair.match().flow, strokes.shape).linear_planes([key.astype(np.float32)])
    window = find_window(changed, max(_LETTER_WINDOW))
    switched = changed[window] & (np.abs(now[window] - warped[window]) > _SWITCHED)
    excess = switched - np.float32(_MOST_MISALIGNED) * strokes[window]
    return measure_worst_window(excess, _LETTER_WINDOW) > _LEAST_SWITCHED
