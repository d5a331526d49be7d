"""Tells tattooed skin from gloves and sleeves. The networks often take it for clothes.

A tattoo is ink on skin: it has fine, dark marks, and between them it has the hue of the bare skin.
"""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.imaging.filters import blur_within, square_kernel
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import ramp

_WIDEST_MARK = square_kernel(3)
"""In pixels of the matte."""
_FLARE = 0.08
"""Added to colours before their logarithm is taken."""
_SPREAD = 4.0
"""Sigma of the area over which the ink and the hue are judged, in pixels of the matte."""
_INKED = (0.13, 0.2)
"""A ramp of the mean depth of the marks, in log RGB. The folds of a beige sweater stay below it."""
_SAME_HUE = (0.6, 0.4)
"""A ramp of the distance from the hue of the bare skin, in log RGB, relative to the distance of grey."""
_THROUGHOUT = (0.65, 0.9)
"""The share of the area that must have that hue. A brass tube before a shirt has less."""


def rate_tattooed(image: Plane, doubtful: Plane, bare: Plane) -> Plane:
    """1 where a doubtful area looks like a tattoo.

    Args:
        image: RGB, [3, h, w].
        doubtful: the matte of what may be skin, [h, w].
        bare: the matte of what certainly is.
    """
    levels = np.log(image + np.float32(_FLARE))
    ground = np.array([cv.morphologyEx(one, cv2.MORPH_CLOSE, _WIDEST_MARK) for one in levels])
    hues = np.diff(ground, axis=0)
    usual = (hues * bare).sum((1, 2), keepdims=True) / (bare.sum() + 1)
    distance = cv.magnitude(*(hues - usual)) / (np.hypot(*usual) + np.float32(1e-3))
    ink, akin = (
        blur_within(one, doubtful + np.float32(1e-3), _SPREAD)
        for one in ((ground - levels).mean(0), ramp(distance, *_SAME_HUE))
    )
    return np.asarray(ramp(ink, *_INKED) * ramp(akin, *_THROUGHOUT))
