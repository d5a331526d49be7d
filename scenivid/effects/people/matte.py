"""Which pixels around a face may be painted as its skin.

The landmarks bound the area, and within it a pixel must have the colour of this person's skin. The parser
only narrows that tolerance, so none of its errors can spread the paint.
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.effects.people.face import (
    BROW_BOTTOMS,
    BROW_TOPS,
    CROWN,
    GRID_SIZE,
    JAW,
    LIP_BOTTOM,
    LIP_TOP,
    TO_GRID,
    UNIT,
    Face,
)
from scenivid.effects.people.geometry import Array, map_points, mix
from scenivid.effects.people.head import Head
from scenivid.imaging.filters import fast_blur, masked_mean, ramps
from scenivid.imaging.planes import cv
from scenivid.perception.people_parser import FACIAL_HAIR, GLASSES, SKIN

# The zones of the filmed features, as mesh points.
_SOCKETS = [[168, 55, 52, 46, 124, 35, 117, 119, 188], [168, 285, 282, 276, 353, 265, 346, 348, 412]]
_NOSE = [168, 245, 47, 142, 203, 98, 2, 327, 423, 371, 277, 465]
_MUZZLE = [142, 205, 207, 214, 211, 199, 431, 434, 427, 425, 371]
# How far each zone reaches beyond its landmarks, in head units.
_EYE_MARGIN, _BROW_MARGIN, _LIP_MARGIN, _NOSE_MARGIN, _FACE_MARGIN = 0.085, 0.09, 0.07, 0.03, 0.16
_FOREHEAD, _NECK = (0, -0.4), (0, 0.5)
"""Offsets of the mesh's crown and jaw, up to which the paint runs on before it fades into the style's."""
_FADE = 0.09
"""Standard deviation of that fade, in head units."""
_RIM = 0.08
"""Depth of the band along the face's outline in which the style's lines always stay, in head units."""
_GAMUT = np.array([1.3, 0.3, 0.3], np.float32)
"""How far light and shadow move `Head.relative` of one person's skin."""
_TOLERANCE = np.array([0.75, 0.2, 0.2], np.float32)
"""The same between a pixel and the skin near it."""
_NEAR = 0.16
"""Radius of "near" in head units: wider than a strand or a letter, narrower than a cheek's shadow."""
_NOISE = 0.15, 0.6
"""Changes of a plane between two frames that are damped as noise, and that are followed at once."""
_SLOWEST = 0.2
"""Weight of a frame in which nothing has changed."""


@dataclass(frozen=True, eq=False)
class SkinMatte:
    """Where one face is painted. The planes are float32 on the head grid."""

    skin: Array
    """Above one half on bare skin."""
    upper: Array
    """Above one half on the filmed eyes and brows, where the style's lines are painted over too."""
    lower: Array
    """The same for the nose and the mouth."""
    light: Array
    """Smooth log brightness of the skin, which is 0 where it is lit."""
    lit: Array
    """1 on the pixels from which the paint is mixed: those in the light, without the highlights."""


def measure_matte(head: Head, glasses: bool, before: SkinMatte | None) -> SkinMatte:
    """The matte of one frame, filtered against that of the previous one."""
    face, mesh = head.face, head.face.mesh
    eyes = zone(*face.lids[:, :16], margin=_EYE_MARGIN)
    brows = zone(*mesh[np.hstack([BROW_TOPS, BROW_BOTTOMS])], margin=_BROW_MARGIN)
    lips, nose = zone(mesh[LIP_TOP + LIP_BOTTOM], margin=_LIP_MARGIN), zone(mesh[_NOSE], margin=_NOSE_MARGIN)
    lenses, beard = head.plane(GLASSES), head.plane(FACIAL_HAIR)
    bare = head.plane(SKIN) + lenses
    featureless = 1 - np.maximum.reduce([eyes, brows, lips, nose])
    sure = ramps(bare, 0.6, 0.9) * ramps(_length(head.relative / _GAMUT), 1.2, 0.7) * featureless
    nearby = masked_mean(head.relative, sure * extent(face), _NEAR * UNIT)
    unlike = _length((head.relative - nearby) / _TOLERANCE)
    # A thin moustache gets a low probability, so any hint of one narrows the tolerance.
    tolerance = ramps(bare + 0.5 * beard, 0.25, 1.0) * (1 - 0.65 * ramps(beard, 0.03, 0.2))
    skin = ramps(fast_blur(tolerance - unlike, 0.8), -0.2, 0.2) * ramps(bare + beard, 0.1, 0.3)

    inside, uncovered = zone(face.outline, margin=-_RIM), ramps(bare, 0.35, 0.75)
    if glasses:
        upper, nose = eyes, nose * np.maximum(ramps(lenses, 0.3, 0.05), 0)
    else:
        upper = np.maximum(np.maximum(brows, zone(*mesh[_SOCKETS])) * uncovered * inside, eyes)
    muzzle = zone(mesh[_MUZZLE]) * skin * ramps(beard + lenses, 0.2, 0.03)
    lips = mix(lips, zone(mesh[LIP_TOP + LIP_BOTTOM]), ramps(beard, 0.05, 0.3))
    lower = np.maximum(np.maximum(nose * uncovered, muzzle) * inside, lips)
    lit = sure * inside * ramps(abs(head.brightness - 0.1), 0.2, 0.05)
    planes = [skin, upper, lower, fast_blur(np.ascontiguousarray(nearby[..., 0]), 2.0), lit]
    if before is not None:
        past = before.skin, before.upper, before.lower, before.light, before.lit
        planes = [
            mix(old, new, np.maximum(ramps(fast_blur(abs(new - old), 1.0), *_NOISE), _SLOWEST))
            for old, new in zip(past, planes, strict=True)
        ]
    return SkinMatte(*planes)


def extent(face: Face) -> Array:
    """The opacity that paint may have: 1 on the face, fading to 0 on the scalp and the neck."""
    crown, jaw = face.mesh[CROWN[2:-2]] + _FOREHEAD, face.mesh[JAW[4:-4]] + _NECK
    return fast_blur(zone(np.vstack([face.outline, crown, jaw]), margin=_FACE_MARGIN), _FADE * UNIT)


def zone(*outlines: Array, margin: float = 0.0) -> Array:
    """The convex hulls of sets of points in head coordinates, widened by `margin`, on the head grid."""
    plane, shift = np.zeros(GRID_SIZE, np.uint8), 4
    for outline in outlines:
        hull = cv.convexHull((map_points(TO_GRID, outline) * (1 << shift)).astype(np.int32))
        cv.fillConvexPoly(plane, hull, 255, cv2.LINE_AA, shift)
        if width := round(2 * abs(margin) * UNIT):
            cv.polylines(plane, [hull], True, 255 * (margin > 0), width, cv2.LINE_AA, shift)
    return fast_blur(plane / np.float32(255), 0.8)


def _length(vectors: Array) -> Array:
    return np.asarray(np.sqrt(cv.transform(vectors * vectors, np.ones((1, 3), np.float32))))
