"""Finds narrow, upright things in the sky. The segmenter misses pale ones, and no cloud is that straight.

Lengths are fractions of the frame's long side, and contrasts are differences of luma.
"""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.imaging.filters import masked_mean
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import smoothstep

_WIDEST = 1 / 35
"""The segmenter finds anything wider by itself."""
_SHORTEST = 1 / 18
"""Clouds have upright streaks up to this length."""
_FOOT = 1 / 8
"""How far a pole is followed down through the skyline, where it is lost among other things."""
_SURROUNDINGS = 1 / 25
"""Radius of the sky with which a pole is compared."""
_SURE = (0.6, 0.9)
"""Probabilities over which a pixel comes to count as that sky."""
_CONTRAST = (0.03, 0.05)
"""Contrasts, along the whole length, over which a streak becomes a pole."""
_FOOT_CONTRAST = (0.015, 0.035)
"""The same below a pole, where less evidence is needed."""
_CLUTTER = (0.022, 0.014)
"""Mean contrasts of the sky from which poles are found at all, and in full. Busy clouds would pass too."""
_CLUTTER_LIMIT = 0.06
"""The most that a pixel adds to that mean, so that a pole doesn't count against itself."""
_SKY_DIFFERENCE_GAIN = 1.5
"""Limits contrast to this multiple of the difference from the sky. A gap between trees is upright too."""
_EDGE_GAIN = 2
"""A pixel belongs to a pole even if the pole has this multiple of its contrast, as at a soft edge."""
_LEAN_PX = 3
"""Columns within which a pole may lean over its shortest length."""


def find_poles(luma: Plane, sky: Plane, side: int) -> Plane:
    """Return 1 on poles, given the source's luma and the probability of sky, [h, w], and the long side."""
    contrast = _narrow_contrast(luma, _odd(side * _WIDEST))
    sure = smoothstep(sky, *_SURE) + 1e-4
    sky_luma = masked_mean(luma, sure, side * _SURROUNDINGS)
    distinct = np.minimum(contrast, _SKY_DIFFERENCE_GAIN * np.abs(luma - sky_luma))

    leaning = cv.dilate(distinct, np.ones((1, _LEAN_PX), np.uint8))
    tall = np.ones((_odd(side * _SHORTEST), 1), np.uint8)
    upright = cv.morphologyEx(leaning, cv2.MORPH_OPEN, tall, borderValue=0)
    poles = smoothstep(np.minimum(upright, _EDGE_GAIN * distinct), *_CONTRAST)
    clutter = masked_mean(np.minimum(contrast, _CLUTTER_LIMIT), sure, side * _SURROUNDINGS)
    poles *= smoothstep(clutter, *_CLUTTER)

    foot = int(side * _FOOT)
    below = cv.dilate(poles * sure, np.ones((foot + 1, _LEAN_PX), np.uint8), anchor=(_LEAN_PX // 2, foot))
    return np.asarray(np.maximum(poles, below * smoothstep(contrast, *_FOOT_CONTRAST)), np.float32)


def _narrow_contrast(luma: Plane, width: int) -> Plane:
    """How much lighter or darker than both of its sides each thing is that is narrower than `width`."""
    # Without a margin, the tip of a cloud that enters the frame would be narrow too.
    padded = cv.copyMakeBorder(luma, 0, 0, width, width, cv2.BORDER_REPLICATE)
    across = np.ones((1, width), np.uint8)
    lighter = cv.morphologyEx(padded, cv2.MORPH_TOPHAT, across)
    darker = cv.morphologyEx(padded, cv2.MORPH_BLACKHAT, across)
    return np.asarray(cv.max(lighter, darker)[:, width:-width])


def _odd(length: float) -> int:
    return 2 * round(length / 2) + 1
