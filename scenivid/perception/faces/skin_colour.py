"""The test of whether a colour can be the skin of a given face, for its neck and for its paint."""

from __future__ import annotations

import numpy as np

from scenivid.imaging.geometry import Array
from scenivid.imaging.ramps import ramp
from scenivid.perception.faces.head import Head, measure_difference

_SKIN_GAMUT = np.array([2.4, 0.4, 0.28], np.float32)
"""How far light and shadow move one person's skin, in the units of `Head.relative`."""
IN_GAMUT = (1.2, 0.7)
"""The distance, in multiples of a gamut, over which a colour comes to lie within it."""


def rate_skin_colour(head: Head) -> Array:
    """1 on the pixels of the head's grid that have the colour of its skin in some light."""
    return ramp(measure_difference(head.relative, _SKIN_GAMUT), *IN_GAMUT)
