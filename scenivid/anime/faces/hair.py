"""The band of highlights on the hair. It is fixed to the skull, and lengths are in head units."""

from __future__ import annotations

import numpy as np

from scenivid.anime.faces.cel import Cel
from scenivid.anime.faces.character import Character
from scenivid.anime.faces.distance import detail_of
from scenivid.anime.faces.palette import FacePalette
from scenivid.imaging.geometry import Array, lerp
from scenivid.perception.faces.face import Face

_BAND_CENTRE = (0, -0.6)
_BAND_RADII = (1.22, 0.78)
_DEPTH = 0.6  # of that centre behind the eyes
_CROWN = (0, -1.95)  # the strands run away from here
_FALL = (0.5, 1)  # factors of that direction, because they bend downwards
_MARKS = (  # the angle from the top of the band in radians, and half of the length
    (-1.08, 0.1),
    (-0.93, 0.19),
    (-0.8, 0.13),
    (-0.67, 0.21),
    (-0.54, 0.13),
    (-0.42, 0.16),
    (-0.27, 0.09),
    (0.4, 0.1),
    (0.54, 0.17),
    (0.67, 0.12),
    (0.82, 0.18),
    (0.98, 0.1),
)
_MARK = np.array([(-1, 0), (-0.25, 0.26), (0.2, 0.26), (1, 0), (0.2, -0.26), (-0.25, -0.26)])
"""The outline of one mark, along and across its strand."""
_WARMTH = 0.4  # the share of the skin's colour in the white of a highlight
_OPACITY = 0.4


def draw_hair_shine(cel: Cel, face: Face, character: Character, palette: FacePalette) -> None:
    """Lighten the style's hair, on a cel in head coordinates."""
    if not (opacity := _OPACITY * character.visibility.form.level * detail_of(cel)):
        return
    marks = cel.shape(*_OUTLINES - _DEPTH * np.sin([face.yaw, face.pitch]))
    matte = character.matte
    hair = cel.through(matte.grid.view.matrix).image_stencil(matte.glossy)
    cel.paint(marks * hair, lerp(palette.white, palette.skin, _WARMTH), opacity)


def _shape_mark(angle: float, length: float) -> Array:
    centre = _BAND_CENTRE + np.multiply(_BAND_RADII, (np.sin(angle), -np.cos(angle)))
    x, y = (centre - _CROWN) * _FALL
    return np.asarray(centre + _MARK @ np.array([(x, y), (-y, x)]) * length / np.hypot(x, y))


_OUTLINES = np.array([_shape_mark(*mark) for mark in _MARKS])
