"""Measures what an inbetween would lose: the part of a frame that the warped source of its drawing lacks.

No network is asked, so a paw or a lamp gets the same care as a hand. Contrasts are in [0, 1], and sizes in
pixels of the flow.
"""

from __future__ import annotations

import numpy as np

from scenivid.imaging.filters import square_kernel, to_uint8
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.stages.analyse.frame_selection import FramePair, measure_worst_window

_HAND_WINDOW = (12, 12)
_NOTICED = (0.05, 0.125)
"""Mean error in such a window that is noticed in quiet footage, and in any footage."""
_MASKING = 100
"""Between those, the limit rises by this multiple of the busyness, as a crowd hides a small fault."""
_SPOT_WINDOW = (3, 3)
_SPOT_WEIGHT = 0.6
"""Weight of a new spot of that size, relative to the error in `_HAND_WINDOW`."""
_NEARBY = square_kernel(10)
"""A colour that the other frame has within this distance has only moved, and is shown a little late."""


def is_loss_visible(pair: FramePair, busyness: float, is_careful: bool) -> bool:
    """Whether something has appeared or vanished. If `is_careful`, a misplaced hand counts too.

    `busyness` is the mean of `FramePair.errors` that is usual for the footage at this time.
    """
    errors = pair.errors
    least, most = _NOTICED
    limit = min(least + _MASKING * busyness, most)
    if is_careful and measure_worst_window(errors, _HAND_WINDOW) > limit:
        return True
    # A novelty is at most the error, so most frames need no search.
    may_be_new = _SPOT_WEIGHT * measure_worst_window(errors, _SPOT_WINDOW) > limit
    return may_be_new and _SPOT_WEIGHT * measure_worst_window(_find_novelty(pair), _SPOT_WINDOW) > limit


def _find_novelty(pair: FramePair) -> Plane:
    """How far the unmatched pixels of each frame lie outside of the colours that the other has nearby."""
    novelty = np.zeros(pair.unmatched.shape, np.uint8)
    for now, moved in zip(map(to_uint8, pair.frame.rgb), map(to_uint8, pair.match().moved), strict=True):
        novelty = cv.max(novelty, cv.max(_exceed_range(now, moved), _exceed_range(moved, now)))
    return np.asarray(pair.unmatched * novelty / 255)


def _exceed_range(plane: Grey, other: Grey) -> Grey:
    above = cv.subtract(plane, cv.dilate(other, _NEARBY))
    below = cv.subtract(cv.erode(other, _NEARBY), plane)
    return np.asarray(cv.max(above, below))
