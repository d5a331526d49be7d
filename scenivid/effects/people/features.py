"""The nose, the mouth, and the lines of the face.

Lists of integers are mesh points, lengths are in head units, and the widths of strokes are in pens.
"""

# ruff: noqa: RUF005  # a tuple added to an array is an offset, not a concatenation
from __future__ import annotations

import numpy as np

from scenivid.effects.people.cel import Cel, between
from scenivid.effects.people.character import Character
from scenivid.effects.people.expression import Expression
from scenivid.effects.people.face import LIP_BOTTOM, LIP_TOP, MOUTH_BOTTOM, MOUTH_TOP, Face
from scenivid.effects.people.geometry import Array, curve, ellipse, mix
from scenivid.effects.people.palette import FacePalette
from scenivid.effects.people.traits import FOLDS, FOREHEAD
from scenivid.imaging.filters import ramp, smoothstep

_TAPER = 0.1, 1.1, 0.9, 0.1
_IN_VIEW = 0.55, 0.28  # the yaw at which a half of the face comes out from behind the nose

_BLUSH_CENTRES, _BLUSH_STEP, _BLUSH = [[118, 50, 101], [347, 280, 330]], (0.04, 0.023), (1, 0.85, 0.87)
_BLUSH_SPOT, _BLUSH_AMOUNT = smoothstep(np.hypot(*np.mgrid[-8:9, -8:9]), 8, 1), (0.25, 0.85)

_RIDGE, _RIDGE_OFFSETS = [197, 5, 4, 1, 19], np.array([0.04, 0.05, 0.085, 0.075, 0.0])
_RIDGE_WIDTHS, _RIDGE_TURN = (0.05, 0.4, 1.2, 0.3), (0.0, 0.15)
_NOSTRILS, _NOSTRIL_ARCH = [[240, 60, 242], [460, 290, 462]], np.array([(0, -0.01), (0, -0.04), (0, -0.005)])
_NOSE_WINGS, _WING_OPACITY, _ANIME_NOSE = [[49, 129, 64, 98], [279, 358, 294, 327]], (0.22, 0.9), 0.78
_NOSE_SHINE, _NOSE_GLOSS = ellipse((0, -0.05), 0.02, 0.032), 0.3

_AGE_LINES = (  # on the left and on the right, the ages between which they appear, and what a smile adds
    (FOLDS, (0.2, 0.6), 0.15),
    ([[128, 121, 120, 119, 118], [357, 350, 349, 348, 347]], (0.3, 0.8), 0.0),
    ([[57, 202, 211], [287, 422, 431]], (0.5, 1.0), 0.0),
    ([[35, 143, 34], [265, 372, 264]], (0.5, 1.0), 0.2),
    ([[31, 111, 116], [261, 340, 345]], (0.5, 1.0), 0.2),
)
_FURROWS, _LINE_OPACITY = ((0.08, slice(6, -6)), (-0.03, slice(2, -2))), 0.7  # offset and part of `FOREHEAD`
_FROWN_LINE = np.array([(0.07, -0.16), (0.04, -0.06), (0.08, 0.03)])
_POUT_LINE = np.array([(0.07, -0.09), (-0.02, 0.0), (0.07, 0.09)])

_MOUTH_EDGES = np.array([LIP_TOP, MOUTH_TOP, MOUTH_BOTTOM, LIP_BOTTOM])[:, [0, 1, 3, 4, 5, 6, 7, 9, 10]]
_CORNERS = np.array([1, 0.65, 0.18, 0.05, 0, 0.05, 0.18, 0.65, 1])
_ANIME_MOUTH, _ANIME_POUT, _ANIME_LIPS = 0.83, 0.66, 0.72  # shares of the filmed width and thickness
_CORNER_LIFT = 0.01, 0.06, -0.04  # at rest, in a smile and in a frown: a line lacks the cheeks' help
_UPPER_WIDTHS, _LOWER_WIDTHS = (0.7, 1.5, 1.0, 1.1, 0.8, 1.1, 1.0, 1.5, 0.7), (1.0, 0.7, 0.4, 0.7, 1.0)
_LIPSTICK, _LIP_COVER, _LIP_GLOSS = (1.3, 1.9), (0.65, 0.95), (0.12, 0.4)  # red divided by green; opacities
_LIP_SHINE, _UNDER_LIP = ellipse((-0.04, 0), 0.045, 0.012), (0.1, 2.2, 2.6, 2.2, 0.1)
_PALEST_LIPS, _UPPER_LIP = (0.95, 0.8, 0.86), (0.9, 0.8, 0.8)
_THROAT, _TONGUE, _TONGUE_RADII, _TEETH = (0.42, 0.13, 0.16), (0.85, 0.44, 0.45), (0.3, 0.45), (0.1, 0.25)


def draw_cheeks(cel: Cel, face: Face, character: Character) -> None:
    """A soft blush, on young faces more than on old ones."""
    amount = float(mix(*_BLUSH_AMOUNT, character.traits.lashes)) * (1 - character.traits.age)
    step = np.multiply(_BLUSH_STEP, (np.cos(face.yaw), 1))
    for centre in face.mesh[_BLUSH_CENTRES].mean(1):
        blush = cel.through(np.column_stack([np.diag(step), centre - step * (len(_BLUSH_SPOT) // 2)]))
        cel.multiply(blush.image(_BLUSH_SPOT), _BLUSH, amount)


def draw_nose(cel: Cel, face: Face, character: Character, palette: FacePalette, strength: float) -> None:
    """Nostrils and wings in proportion to the person's, and the ridge of a turned nose."""
    age = character.traits.age
    mesh = mix(face.mesh[19], face.mesh, mix(1, _ANIME_NOSE, strength * (1 - age)))
    ridge = mesh[_RIDGE] + _RIDGE_OFFSETS[:, None] * (np.sign(face.yaw), 0)
    cel.line(curve(ridge), _RIDGE_WIDTHS, palette.line, ramp(abs(face.yaw), *_RIDGE_TURN))
    for outwards, nostril, wing in zip((-1, 1), mesh[_NOSTRILS], mesh[_NOSE_WINGS], strict=True):
        facing = ramp(outwards * face.yaw, *_IN_VIEW)
        cel.line(curve(nostril + _NOSTRIL_ARCH), _TAPER, palette.line, facing)
        cel.line(curve(wing), _TAPER, palette.line, facing * float(mix(*_WING_OPACITY, age)))
    cel.fill(mesh[4] + _NOSE_SHINE, palette.white, _NOSE_GLOSS)


def draw_creases(cel: Cel, face: Face, character: Character, palette: FacePalette) -> None:
    """The few strokes by which an animator shows age, a broad smile and a frown."""
    mesh, traits, expression = face.mesh, character.traits, character.expression
    lines = [
        (curve(mesh[FOREHEAD] + (0, drop))[part], traits.furrows * traits.age) for drop, part in _FURROWS
    ]
    for side, outwards in enumerate((-1, 1)):
        lines.append((curve(mesh[8] + _FROWN_LINE * (outwards, 1)), expression.frown))
        for points, ages, smiling in _AGE_LINES:
            depth = ramp(traits.age + smiling * expression.smile, *ages)
            lines.append((curve(mesh[points[side]]), depth * ramp(outwards * face.yaw, *_IN_VIEW)))
    for path, depth in lines:
        cel.line(path, _TAPER, palette.line, _LINE_OPACITY * depth)


def draw_mouth(cel: Cel, face: Face, character: Character, palette: FacePalette, strength: float) -> None:
    """The lips in the person's colour, and a line or an opening between them."""
    traits, expression = character.traits, character.expression
    upper, top, bottom, lower = _mouth_curves(face, expression, strength)
    middle, third = len(top) // 2, len(top) // 3
    lipstick = max(ramp(traits.lips[0] / traits.lips[1], *_LIPSTICK), expression.pout)
    lips, cover = np.minimum(traits.lips, _PALEST_LIPS), float(mix(*_LIP_COVER, lipstick))
    cel.line(lower[third:-third] + (0, cel.pen), _UNDER_LIP, palette.shade)
    cel.fill(between(upper, top), palette.of(lips * _UPPER_LIP), cover)
    cel.fill(between(bottom, lower), palette.of(lips), cover)
    cel.fill((bottom + lower)[middle] / 2 + _LIP_SHINE, palette.white, float(mix(*_LIP_GLOSS, lipstick)))
    if expression.parted:
        cel.paint(opening := cel.shape(between(top, bottom)), palette.white * _THROAT)
        inside, gap = cel.clipped(opening), bottom[middle, 1] - top[middle, 1]
        radii = np.multiply(_TONGUE_RADII, (np.ptp(bottom[:, 0]), gap))
        inside.fill(ellipse(bottom[middle], *radii), palette.white * _TONGUE)
        row = between(top - (0, cel.pen), top[3:-3] + (0, gap * expression.teeth))
        inside.fill(row, palette.white, ramp(expression.teeth, *_TEETH))
        cel.line(bottom, _LOWER_WIDTHS, palette.line)
    cel.line(top, _UPPER_WIDTHS, palette.line)
    for corner, outwards in ((top[0], -1), (top[-1], 1)):
        cel.line(
            curve(corner + _POUT_LINE * (outwards, 1)), _TAPER, palette.line, ramp(expression.pout, 0.5, 1)
        )


def _mouth_curves(face: Face, expression: Expression, strength: float) -> list[Array]:
    """The outer and inner edges of both lips, from the top down.

    Heights are those of the face seen from the front. The lips wrap around the teeth, so from below their
    corners droop, and a line that followed them would turn a smile into a grimace.
    """
    x, y = face.mesh[_MOUTH_EDGES, 0], face.frontal[_MOUTH_EDGES, 1]
    y -= np.dot(_CORNER_LIFT, (1, expression.smile, expression.frown)) * _CORNERS
    y += (face.mesh[_MOUTH_EDGES, 1] - y)[1:3, 1:-1].mean()
    width = mix(1, mix(_ANIME_MOUTH, _ANIME_POUT, expression.pout), strength)
    upper, top, bottom, lower = np.dstack([mix(x.mean(), x, width), y])
    top[[0, -1]] = bottom[[0, -1]] = upper[[0, -1]]
    if not expression.parted:
        top = bottom = (top + bottom) / 2
    fullness = mix(1, _ANIME_LIPS, strength)
    return [curve(edge) for edge in (mix(top, upper, fullness), top, bottom, mix(bottom, lower, fullness))]
