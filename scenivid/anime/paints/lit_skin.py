"""Measures the skin below a face that lies in the shade, as under a visor. Lengths are in head units."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from scenivid.imaging.colour import LUMA
from scenivid.imaging.geometry import Array
from scenivid.imaging.planes import Plane
from scenivid.imaging.ramps import ramp
from scenivid.perception.faces.colours import LitSkin, skin_colour
from scenivid.perception.person import HeadPlace

_BODY_X = 6.0
_BODY_Y = (1.5, 11.0)
"""The place of the neck, the chest and the arms. A raised palm lies above it."""
_LEAD = 2.0
"""Any other head must be this many times as far away."""
_SURE = 0.8
"""The matte's level. Its soft border holds other things."""
_BROAD = (3.0, 6.0)
"""A ramp of the skin's area. A palm, which is paler than the rest of dark skin, has less."""
_LIT = (0.55, 0.8)
"""The quantiles of luma between which it is averaged. Highlights lie above them."""
_SHADED = (1.6, 2.2)
"""A ramp of its luma divided by the face's. In even light, limbs are up to half as bright again."""
_FLARE = 0.08
_USUAL_HUE = np.diff(np.log(skin_colour(4) + _FLARE))
_OTHER_HUE = (0.2, 0.12)
"""The distance from that, in log RGB, over which it may be a thing, gloss or a coloured lamp."""


def measure_lit_skin(
    rgb: Plane, skin: Plane, face: Array, place: HeadPlace, others: Sequence[HeadPlace]
) -> LitSkin:
    """Measure one person in a frame, [3, h, w], whose matte of `skin` has the same size.

    Args:
        face: the filmed colour of their face.
        others: the places of all other heads.
    """
    size = np.array(skin.shape[::-1])
    rows, columns = np.nonzero(skin > _SURE)
    points = (np.column_stack([columns, rows]) + 0.5) / size
    x, y = ((points - place.centre) / place.unit).T
    is_own = (abs(x) < _BODY_X) & (y > _BODY_Y[0]) & (y < _BODY_Y[1])
    for other in others:
        is_own &= np.hypot(*((points - other.centre) / other.unit).T) > _LEAD * np.hypot(x, y)
    colours = rgb[:, rows[is_own], columns[is_own]].T
    first, last = (round(quantile * len(colours)) for quantile in _LIT)
    if first == last:
        return LitSkin()
    lit = colours[np.argsort(colours @ LUMA, kind="stable")[first:last]].mean(0)
    luma = float(lit @ LUMA)
    weight = ramp(len(colours) / float((place.unit * size).prod()), *_BROAD)
    weight *= ramp(luma / float(face @ LUMA + 1e-3), *_SHADED)
    weight *= ramp(float(np.linalg.norm(np.diff(np.log(lit + _FLARE)) - _USUAL_HUE)), *_OTHER_HUE)
    return LitSkin(weight, weight * luma)
