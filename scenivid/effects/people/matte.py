"""Which pixels around a face may be painted as its skin.

The landmarks bound the area, and within it a pixel must have the colour of this person's skin. The parser
only narrows that tolerance, so none of its errors can spread the paint. Lengths are in head units, and a pair
of thresholds is a ramp from 0 to 1.
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.effects.people.face import BROWS, CROWN, GRID_HEIGHTS, GRID_SIZE, JAW, TO_GRID, UNIT, Face
from scenivid.effects.people.geometry import Array, follow, follow_share, map_points, mix
from scenivid.effects.people.hair import measure_sheen
from scenivid.effects.people.head import FINE, Head, zone
from scenivid.imaging.filters import fast_blur, gradient, masked_mean, ramps, square
from scenivid.imaging.planes import cv
from scenivid.perception.people_parser import FACIAL_HAIR, GLASSES, HAIR, HAT, SKIN

# The zones of the filmed features, as mesh points.
_SOCKETS = [[168, 55, 52, 46, 226, 110, 231, 188], [168, 285, 282, 276, 446, 339, 451, 412]]
_NOSE = [168, 245, 47, 142, 203, 98, 2, 327, 423, 371, 277, 465]
_BEARD = [93, 123, 205, 129, 1, 358, 425, 352, 323]  # the upper border of where facial hair grows
_BROW_MARGIN, _NOSE_MARGIN, _FACE_MARGIN = 0.07, 0.03, 0.16  # how far each zone reaches beyond its landmarks
_FOREHEAD, _NECK, _FADE = (0, -0.4), (0, 0.5), 0.09  # how far the paint runs on, and how softly it ends
_ABOVE_EARS, _BELOW_EARS = (-0.2, -0.6), (1.0, 1.4)  # between these heights, the face has no margin
_BORDER, _DEEP = 0.08, 0.25  # from the outline inwards: the style's lines always stay; an edge is an object's

_POSSIBLE, _LIKELY, _SURE, _TRUST = (0.08, 0.3), (0.45, 0.85), (0.6, 0.9), (0.25, 1.0)  # of the parser
_GAMUT, _IN_GAMUT = np.array([1.9, 0.45, 0.45], np.float32), (1.2, 0.7)
"""How far light and shadow move `Head.relative` of one person's skin, and a ramp in multiples of that."""
_TOLERANCE, _TOLERATED, _BLEMISH = np.array([0.85, 0.24, 0.24], np.float32), (-0.2, 0.2), (3, 2)
"""The same between a pixel and the skin near it. Inside the face, a blemish may differ more."""
_NEAR = 0.13  # wider than a strand or a letter, narrower than a cheek's shadow
_DEEP_SHADOW, _SHALLOW = (-0.85, -1.6), (1.0, 0.6)
"""Log brightness of skin that is left to the style, around the face and inside it. Paint would glow there."""
_HALO_PX, _OFF_EYES = 3.0, (0.45, 0.15)  # a blur that widens a zone; a ramp of the eyes' zone after it
_LIT_PERCENTILES, _LIT_EXCESS, _LIT = (80, 50), np.array([0, 0.14]), (0.12, 0.03)
"""The paint is lit skin, but not far above the median: the gloss of dark skin would lighten it."""
_JAW_REACH, _FAINT_EDGE = 0.09, 0.02  # the usual error of the mesh's jaw; a gradient that doesn't move it
_EDGE, _CONTACT_SHADOW = 0.22, 0.05  # the log contrasts of a step and of a valley along a finger or a strand
_SLACK, _LIGHT_SLACK, _JAW_SLACK = 0.15, 0.03, 0.015  # changes that are only noise
_SLOW = 0.2  # weight of a new frame in what must not flicker


@dataclass(frozen=True, eq=False)
class SkinMatte:
    """Where one face is painted. The planes are float32 on the head grid."""

    skin: Array
    """Above one half on bare skin."""
    opacity: Array
    """1 on the face. The paint fades into the style's on the scalp, on the neck and in deep shadow."""
    plain: Array
    """1 where nothing lies in front of the skin, so that the style's lines are painted over too."""
    rims: Array
    """1 around glasses, where even faint lines stay."""
    hair: Array
    """Above one half on hair and hats, which cast a shadow."""
    lit: Array
    """1 on the pixels from which the paint is mixed: those in the light, without the highlights."""
    jaw: Array
    """From `Face.jaw` to the filmed edge, where the style may have a line too, in head units, [n, 2]."""
    light: Array
    """The skin's log brightness minus that of `lit`, without the features and the texture."""
    sheen: Array
    """The result of `measure_sheen`."""


def measure_matte(
    head: Head, glasses: bool, bearded: bool, age: float, before: SkinMatte | None
) -> SkinMatte:
    """The matte of one frame, filtered against that of the previous one."""
    face, mesh, lenses = head.face, head.face.mesh, head.plane(GLASSES)
    bare, inside = head.plane(SKIN) + lenses, zone(face.outline, margin=-_BORDER)
    brows, extent = zone(*mesh[BROWS], margin=_BROW_MARGIN), _extent(face)
    lips = head.lip_zone * ramps(bare + head.plane(FACIAL_HAIR), *_POSSIBLE) * (not bearded)

    sure = ramps(bare, *_SURE) * ramps(_length(head.relative, _GAMUT), *_IN_GAMUT)
    sure *= 1 - np.maximum.reduce([head.eye_zone, brows, lips, head.lettering])
    nearby = masked_mean(head.relative, sure * extent, _NEAR * UNIT)
    unlike = _length(head.relative - nearby, _TOLERANCE)
    skin = ramps(fast_blur(ramps(bare, *_TRUST) - unlike, FINE), *_TOLERATED) * ramps(bare, *_POSSIBLE)

    rims = ramps(cv.dilate(lenses, square(3)), *_POSSIBLE) * glasses
    open_skin = inside * ramps(bare, *_LIKELY) * (1 - brows * glasses) * (1 - rims)
    # A fingertip can reach into an eye's socket, so only the socket's inner part is painted over in any case.
    creased = np.maximum.reduce([brows, zone(*mesh[_SOCKETS]), zone(mesh[_NOSE], margin=_NOSE_MARGIN)])
    features = np.maximum.reduce([creased * open_skin, head.eye_zone, lips])
    intruders = _intruders(head, skin, features, inside)
    clear = open_skin * (1 - intruders) * ramps(unlike, *_BLEMISH)
    plain = np.maximum(features, clear) * (1 - head.lettering)
    skin = np.maximum(skin * (1 - head.lettering), plain)
    hair = ramps(head.plane(HAIR) + head.plane(HAT), *_POSSIBLE) * (1 - skin)

    samples = head.brightness[::2, ::2][(sure * inside)[::2, ::2] > 0.5]
    level = float(min(np.percentile(samples, _LIT_PERCENTILES) + _LIT_EXCESS)) if samples.size else 0.0
    lit, light = sure * inside * ramps(abs(head.brightness - level), *_LIT), nearby[..., 0] - level
    depth = nearby[..., 0] / mix(*_DEEP_SHADOW, inside).astype(np.float32)
    # The paint fades out softly towards a finger or a beard, which keep the style's lines and shading.
    # In an old face, such edges are mostly creases, so only their lines stay.
    objects = intruders * zone(mesh[JAW], margin=-_DEEP) * cv.erode(open_skin, square(2)) * (1 - float(age))
    objects = np.maximum(cv.dilate(objects, square(_DEEP * UNIT)), _beard_zone(face) * bearded)
    extent *= 1 - fast_blur(objects, _HALO_PX)
    opacity = np.maximum(extent * ramps(depth, *_SHALLOW), np.minimum(2 * fast_blur(features, 2 * FINE), 1))
    rims *= ramps(fast_blur(head.eye_zone, _HALO_PX), *_OFF_EYES)
    seen = SkinMatte(skin, opacity, plain, rims, hair, lit, _find_jaw(head), light, measure_sheen(head))
    if before is None:
        return seen
    return SkinMatte(
        skin=_filter(before.skin, skin),
        opacity=np.maximum(mix(before.opacity, opacity, _SLOW), features),
        # Lines return at once and leave slowly, so that an edge near the threshold doesn't flicker.
        plain=np.maximum(
            np.minimum(_filter(before.plain, plain), mix(before.plain, plain, _SLOW)), features * plain
        ),
        rims=mix(before.rims, rims, _SLOW),
        hair=_filter(before.hair, hair),
        lit=mix(before.lit * skin, lit, _SLOW),  # what covers the skin must not tint the paint
        jaw=mix(before.jaw, seen.jaw, _SLOW * follow_share(abs(seen.jaw - before.jaw).max(), _JAW_SLACK)),
        light=mix(before.light, follow(before.light, light, _LIGHT_SLACK), _SLOW),
        sheen=mix(before.sheen, follow(before.sheen, seen.sheen, 2 * _SLACK), _SLOW),
    )


def _extent(face: Face) -> Array:
    """The opacity that paint may have: 1 on the face, fading to 0 on the scalp and the neck."""
    crown, jaw = face.mesh[CROWN[2:-2]] + _FOREHEAD, face.mesh[JAW[4:-4]] + _NECK
    soft = fast_blur(zone(np.vstack([face.outline, crown, jaw]), margin=_FACE_MARGIN), _FADE * UNIT)
    # Beside the cheeks, skin continues only towards the back of a turned head. The rest may be an ear cup.
    backwards = (face.mesh[[JAW[0], JAW[-1]], 0].mean(), 0)
    head = fast_blur(zone(np.vstack([face.outline, face.outline + backwards])), FINE)
    heights = GRID_HEIGHTS.astype(np.float32)[:, None]
    return np.asarray(soft * np.maximum(head, ramps(heights, *_ABOVE_EARS) + ramps(heights, *_BELOW_EARS)))


def _intruders(head: Head, skin: Array, features: Array, inside: Array) -> Array:
    """1 around edges that enter the face from outside, as a hand's do. A crease is an island."""
    smooth = fast_blur(head.brightness, FINE)
    edges = cv.morphologyEx(smooth, cv2.MORPH_GRADIENT, square(1)) > _EDGE
    edges |= cv.morphologyEx(smooth, cv2.MORPH_BLACKHAT, square(2)) > _CONTACT_SHADOW
    marks = ((edges | (skin < 0.5)) & (features < _POSSIBLE[0])) | (inside < 0.5)
    labels = cv.connectedComponents(marks.view(np.uint8))[1]
    return fast_blur(cv.dilate((labels == labels[0, 0]).astype(np.float32), square(1)), FINE)


def _find_jaw(head: Head) -> Array:
    """Offsets to the strongest edge near the jaw. They follow a polynomial, which keeps the line smooth."""
    jaw, steps = head.face.jaw, np.linspace(-1, 1, 15)
    reach = np.gradient(jaw, axis=0)[:, ::-1] * (1, -1)
    reach *= _JAW_REACH / (np.linalg.norm(reach, axis=1, keepdims=True) + 1e-6)
    edges = head.at(gradient(fast_blur(head.brightness, FINE)), jaw + steps[:, None, None] * reach)
    weights, along = (edges + _FAINT_EDGE) ** 4 * (1 - steps[:, None] ** 2), np.linspace(-1, 1, len(jaw))
    fit = np.polyfit(along, steps @ weights / weights.sum(0), 4, w=edges.max(0) + _FAINT_EDGE)
    return np.asarray(reach * np.polyval(fit, along).clip(-1, 1)[:, None])


def _beard_zone(face: Face) -> Array:
    border = map_points(TO_GRID, face.mesh[_BEARD])
    top = np.interp(np.arange(GRID_SIZE[1]), np.maximum.accumulate(border[:, 0]), border[:, 1])
    return np.asarray(np.arange(GRID_SIZE[0])[:, None] > top, np.float32)


def _filter(old: Array, new: Array) -> Array:
    return mix(old, new, follow_share(fast_blur(abs(new - old), FINE), _SLACK))


def _length(vectors: Array, units: Array) -> Array:
    return np.asarray(np.sqrt(cv.transform(vectors * vectors, units[None] ** -2)))
