"""Which pixels around a face may be painted as its skin.

The landmarks bound the area, and within it a pixel must have the colour of this person's skin. The parser
only narrows that tolerance, so none of its errors can spread the paint.
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.effects.people.face import BROWS, CHEEKS, CROWN, GRID_SIZE, JAW, LIPS, TO_GRID, UNIT, Face
from scenivid.effects.people.geometry import Array, map_points, mix
from scenivid.effects.people.head import Head, snap, zone
from scenivid.imaging.filters import fast_blur, gradient, masked_mean, ramps, square
from scenivid.imaging.planes import cv
from scenivid.perception.people_parser import FACIAL_HAIR, GLASSES, HAIR, HAT, SKIN

# The zones of the filmed features, as mesh points.
_SOCKETS = [[168, 55, 52, 46, 124, 35, 117, 119, 188], [168, 285, 282, 276, 353, 265, 346, 348, 412]]
_NOSE = [168, 245, 47, 142, 203, 98, 2, 327, 423, 371, 277, 465]
_BEARD = [93, 147, 207, 203, 2, 423, 427, 376, 323]
"""The upper border of where facial hair grows."""
_BROW_MARGIN, _NOSE_MARGIN, _FACE_MARGIN = 0.09, 0.03, 0.16
"""How far each zone reaches beyond its landmarks, in head units."""
_FOREHEAD, _NECK = (0, -0.4), (0, 0.5)
"""Offsets of the mesh's crown and jaw, up to which the paint runs on before it fades into the style's."""
_FADE = 0.09
"""Standard deviation of that fade, in head units."""
_BORDER = 0.08
"""Depth of the band along the face's outline in which the style's lines always stay, in head units."""
_GAMUT = np.array([1.9, 0.45, 0.45], np.float32)
"""How far light and shadow move `Head.relative` of one person's skin."""
_TOLERANCE = np.array([0.85, 0.24, 0.24], np.float32)
"""The same between a pixel and the skin near it."""
_NEAR = 0.13
"""Radius of "near" in head units: wider than a strand or a letter, narrower than a cheek's shadow."""
_DEEP_SHADOW = -0.85, -1.6
"""Log brightness of skin that is left to the style, around the face and inside it. Paint would glow there."""
_LIT_PERCENTILE = 58
"""Of the skin's brightness: above its shadows and below its highlights."""
_JAW_REACH = 0.11
"""The usual error of the mesh's jaw, in head units."""
_EDGE = 0.22
"""The step in log brightness across the outline of a finger or a strand; shading is gentler."""
_NOISE = 0.15, 0.6
"""Changes of a plane between two frames that are damped as noise, and that are followed at once."""
_SLOWEST = 0.2
"""Weight of a frame in which nothing has changed."""


@dataclass(frozen=True, eq=False)
class SkinMatte:
    """Where one face is painted. The planes are float32 on the head grid."""

    skin: Array
    """Above one half on bare skin."""
    opacity: Array
    """1 on the face. The paint fades into the style's on the scalp, on the neck and in deep shadow."""
    plain: Array
    """1 where nothing lies in front of the skin, so that the style's lines are painted over too."""
    beard: Array
    """1 where whatever is darker than the paint is facial hair."""
    rims: Array
    """1 around glasses, where even faint lines stay."""
    hair: Array
    """Above one half on hair and hats, which cast a shadow."""
    lit: Array
    """1 on the pixels from which the paint is mixed: those in the light, without the highlights."""
    jaw: Array
    """From `Face.jaw` to the filmed edge, where the style may have a line too, in head units, [n, 2]."""
    side_light: float
    """Log brightness of the right cheek minus that of the left one."""


def measure_matte(head: Head, glasses: bool, bearded: bool, before: SkinMatte | None) -> SkinMatte:
    """The matte of one frame, filtered against that of the previous one."""
    face, mesh = head.face, head.face.mesh
    lenses, whiskers = head.plane(GLASSES), head.plane(FACIAL_HAIR)
    bare, inside = head.plane(SKIN) + lenses, zone(face.outline, margin=-_BORDER)
    brows = zone(*mesh[BROWS], margin=_BROW_MARGIN)
    creased = np.maximum.reduce([brows, zone(*mesh[_SOCKETS]), zone(mesh[_NOSE], margin=_NOSE_MARGIN)])
    lips = (zone(mesh[LIPS]) if bearded else head.lip_zone) * ramps(bare + whiskers, 0.1, 0.3)

    sure = ramps(bare, 0.6, 0.9) * ramps(_length(head.relative / _GAMUT), 1.2, 0.7)
    sure *= 1 - np.maximum.reduce([head.eye_zone, brows, lips, head.lettering])
    extent = _extent(face)
    nearby = masked_mean(head.relative, sure * extent, _NEAR * UNIT)
    unlike = _length((head.relative - nearby) / _TOLERANCE)
    skin = ramps(fast_blur(ramps(bare, 0.25, 1.0) - unlike, 0.8), -0.2, 0.2) * ramps(bare, 0.1, 0.3)

    open_skin = inside * ramps(bare, 0.45, 0.85)
    rims = ramps(cv.dilate(lenses, square(3)), 0.05, 0.3) * glasses
    if glasses:
        open_skin *= (1 - brows) * (1 - rims)
    features = np.maximum.reduce([creased * open_skin, head.eye_zone, lips])
    beard = _beard_zone(face) * (1 - features) if bearded else np.zeros_like(skin)
    clear = open_skin * (1 - beard) * (1 - _intruders(head, skin, features, inside)) * ramps(unlike, 3, 2)
    plain = np.maximum(features, clear) * (1 - head.lettering)
    skin = np.maximum(skin * (1 - head.lettering), plain)
    hair = ramps(head.plane(HAIR) + head.plane(HAT), 0.05, 0.3) * (1 - skin)
    lit, jaw = _lit(head.brightness, sure * inside), _find_jaw(head)
    depth = nearby[..., 0] / mix(*_DEEP_SHADOW, inside).astype(np.float32)
    opacity = np.maximum(extent * ramps(depth, 1.0, 0.6), ramps(fast_blur(features, 3.0), 0, 0.5))
    rims *= ramps(fast_blur(head.eye_zone, 3.0), 0.25, 0.05)
    left, right = head.at(nearby, mesh[CHEEKS])[..., 0].mean(1).tolist()
    if before is None:
        return SkinMatte(skin, opacity, plain, beard, rims, hair, lit, jaw, right - left)
    return SkinMatte(
        _filter(before.skin, skin),
        _filter(before.opacity, opacity),
        # Lines return at once and leave slowly, so that an edge near the threshold doesn't flicker.
        np.minimum(_filter(before.plain, plain), np.maximum(mix(before.plain, plain, _SLOWEST), features)),
        beard,
        rims,
        mix(before.hair, hair, _SLOWEST),
        mix(before.lit, lit, _SLOWEST),
        mix(before.jaw, jaw, _SLOWEST),
        float(mix(before.side_light, right - left, _SLOWEST)),
    )


def _extent(face: Face) -> Array:
    """The opacity that paint may have: 1 on the face, fading to 0 on the scalp and the neck."""
    crown, jaw = face.mesh[CROWN[2:-2]] + _FOREHEAD, face.mesh[JAW[4:-4]] + _NECK
    return fast_blur(zone(np.vstack([face.outline, crown, jaw]), margin=_FACE_MARGIN), _FADE * UNIT)


def _intruders(head: Head, skin: Array, features: Array, inside: Array) -> Array:
    """1 around edges that enter the face from outside, as a hand's do. A crease is an island."""
    edges = cv.morphologyEx(fast_blur(head.brightness, 0.6), cv2.MORPH_GRADIENT, square(1)) > _EDGE
    marks = ((edges | (skin < 0.5)) & (features < 0.1)) | (inside < 0.5)
    labels = cv.connectedComponents(marks.view(np.uint8))[1]
    return fast_blur(cv.dilate((labels == labels[0, 0]).astype(np.float32), square(1)), 1.0)


def _find_jaw(head: Head) -> Array:
    reach = np.gradient(head.face.jaw, axis=0)[:, ::-1] * (1, -1)
    reach *= _JAW_REACH / (np.linalg.norm(reach, axis=1, keepdims=True) + 1e-6)
    return np.asarray(reach * snap(gradient(fast_blur(head.brightness, 0.8)), head.face.jaw, reach, 4))


def _lit(brightness: Array, skin: Array) -> Array:
    samples = brightness[::2, ::2][skin[::2, ::2] > 0.5]
    level = float(np.percentile(samples, _LIT_PERCENTILE)) if samples.size else 0.0
    return np.asarray(skin * ramps(abs(brightness - level), 0.12, 0.03))


def _beard_zone(face: Face) -> Array:
    border = map_points(TO_GRID, face.mesh[_BEARD])
    top = np.interp(np.arange(GRID_SIZE[1]), np.maximum.accumulate(border[:, 0]), border[:, 1])
    return ramps((np.arange(GRID_SIZE[0])[:, None] - top).astype(np.float32), -2, 4)


def _filter(old: Array, new: Array) -> Array:
    return mix(old, new, np.maximum(ramps(fast_blur(abs(new - old), 1.0), *_NOISE), _SLOWEST))


def _length(vectors: Array) -> Array:
    return np.asarray(np.sqrt(cv.transform(vectors * vectors, np.ones((1, 3), np.float32))))
