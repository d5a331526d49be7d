"""How much a frame may be brightened before its main face becomes lighter than that person is."""

from __future__ import annotations

import numpy as np

from scenivid.imaging.colour import LUMA
from scenivid.imaging.filters import fill_covered
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.resampling import resize
from scenivid.perception.faces.colours import CROP_PX, CROP_UNITS, colour_estimator, skin_colour

_FACE_SIDE = 2.2
"""The square root of a face's area, in head units."""
_LEAST_UNIT_PX = 14
"""The tone of a smaller face can't be estimated."""
_LEAST_BARE = 0.25
"""The share of a face that its overlays must leave."""
_FILL_SIGMA = 3.0
"""In pixels of the crop, of the surroundings that replace an overlay."""
_LIT_PERCENTILE = 70
_TONES = (4.0, 7.0)
_ALLOWANCES = (1.3, 1.8)
"""The factor by which a well-exposed face may be darker than its tone's reference colour, at these tones.
Lightening dark skin is the worse error."""


def measure_headroom(rgb: Plane, faces: Plane, overlays: Plane | None = None) -> float | None:
    """Return the largest gain, from 1, that the largest face allows; None if it is too small or hidden.

    Args:
        rgb: the people parser's input, [h, w, 3].
        faces: its probability of a face, [h/2, w/2].
        overlays: `Matte.overlays`, at the size of `faces`.
    """
    count, labels, stats, centres = cv.connectedComponentsWithStats((faces > 0.5).view(np.uint8))
    if count < 2:
        return None
    areas = stats[1:, cv.CC_STAT_AREA]
    unit = 2 * np.sqrt(areas.max()) / _FACE_SIDE
    if unit < _LEAST_UNIT_PX:
        return None
    largest = 1 + areas.argmax()
    is_bare = labels == largest
    side = round(CROP_UNITS * unit)
    crop = resize(cv.getRectSubPix(rgb, (side, side), 2 * centres[largest]), (CROP_PX, CROP_PX))
    if overlays is not None:
        is_bare &= overlays == 0
        if is_bare.sum() < _LEAST_BARE * areas.max():
            return None
        cover = cv.getRectSubPix(overlays, (side // 2, side // 2), centres[largest])
        crop = fill_covered(crop, cover, _FILL_SIGMA)
    colours = colour_estimator()(crop)
    darkest = colours.tone + colours.tone_margin
    allowed = skin_colour(darkest) @ LUMA / np.interp(darkest, _TONES, _ALLOWANCES)
    filmed = np.percentile(rgb[::2, ::2][is_bare] @ LUMA, _LIT_PERCENTILE)
    return max(float(allowed / (filmed + 1e-3)), 1.0)
