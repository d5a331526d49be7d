"""The nose, the mouth, and the lines of the face."""

# ruff: noqa: RUF005  # a tuple added to an array is an offset, not a concatenation
from __future__ import annotations

import numpy as np

from scenivid.effects.people.cel import Cel, Mask, between, stroke
from scenivid.effects.people.character import Character
from scenivid.effects.people.expression import Expression
from scenivid.effects.people.face import LIP_BOTTOM, LIP_TOP, MOUTH_BOTTOM, MOUTH_TOP, Face
from scenivid.effects.people.geometry import Array, curve, ellipse, mix
from scenivid.effects.people.palette import SKIN_SHADOW, FacePalette
from scenivid.effects.people.traits import BAGS, FOLDS
from scenivid.imaging.colour import LUMA
from scenivid.imaging.filters import ramp, smoothstep

# Lists of integers are mesh points, lengths are in head units, and the widths of strokes are in pens.
_TAPER = 0.1, 1.1, 0.9, 0.1

_BLUSH_CENTRES, _BLUSH_RADII, _BLUSH = [[118, 50, 101], [347, 280, 330]], (0.28, 0.15), (1, 0.86, 0.88)
_BLUSH_PX = 8
"""Radius of the image from which a blush is enlarged."""

_RIDGE, _RIDGE_OFFSETS = [195, 5, 4, 1, 19], np.array([0.035, 0.045, 0.065, 0.055, -0.01])
_RIDGE_WIDTHS, _RIDGE_SHADOW_WIDTHS = (0.05, 0.5, 1.2, 0.3), (0.3, 3, 3.8, 1)
_NOSTRILS, _NOSTRIL_ARCH = [[240, 60, 242], [460, 290, 462]], np.array([(0, -0.01), (0, -0.025), (0, -0.005)])
_NOSE_WINGS = [[49, 129, 64, 98], [279, 358, 294, 327]]
_NOSE_SHINE = ellipse((0, -0.04), 0.018, 0.026)

_JOWLS, _EYE_ENDS, _FOREHEAD = [[57, 202, 211], [287, 422, 431]], [226, 446], [69, 108, 151, 337, 299]
_CROWS_FEET = np.array(
    [[(0.03, 0.01), (0.08, 0.015), (0.12, 0.03)], [(0.03, 0.04), (0.08, 0.065), (0.12, 0.12)]]
)
_BAG_DROP = 0.06
_FURROWS = (0.08, slice(6, -6)), (-0.03, slice(2, -2))
"""Each line on the forehead: its offset, and the part of the curve that it covers."""

_MOUTH_CONTROLS = [0, 1, 3, 5, 7, 9, 10]
_ANIME_MOUTH, _ANIME_LIPS = 0.84, 0.7
"""The mouth's width and the lips' thickness as shares of the filmed ones."""
_CORNER_LIFT = 0.016, 0.065
"""How far the corners are raised at rest and in a broad smile: a line lacks the cheeks' help."""
_UPPER_WIDTHS, _LOWER_WIDTHS = (0.6, 1.5, 1.1, 1.0, 0.7, 1.0, 1.1, 1.5, 0.6), (1.0, 0.7, 0.5, 0.7, 1.0)
_LIP_SHINE = ellipse((-0.04, 0), 0.035, 0.011)
_PALEST_LIPS, _UPPER_LIP = (1.0, 0.8, 0.84), (0.88, 0.84, 0.86)
_THROAT, _TONGUE = (0.42, 0.13, 0.16), (0.85, 0.44, 0.45)


def draw_cheeks(cel: Cel, face: Face, character: Character, skin: Mask) -> None:
    """A soft blush, on young faces more than on old ones."""
    amount = (0.25 + 0.55 * character.traits.lashes) * ramp(character.traits.age, 0.6, 0.1)
    steps = np.linspace(-1, 1, 2 * _BLUSH_PX + 1, dtype=np.float32)
    spot = smoothstep(np.hypot(steps, steps[:, None]), 1.0, 0.1)
    radii = np.multiply(_BLUSH_RADII, (np.cos(face.yaw), 1))
    for centre in face.mesh[_BLUSH_CENTRES].mean(1):
        blush = cel.through(np.column_stack([np.diag(radii / _BLUSH_PX), centre - radii]))
        cel.multiply(blush.image(spot) * skin, _BLUSH, amount)


def draw_nose(cel: Cel, face: Face, character: Character, palette: FacePalette, skin: Mask) -> None:
    """A short stroke and a sliver of shadow at the tip. Older faces also get the bridge and the wings."""
    mesh, pen, age = face.mesh, cel.pen, character.traits.age
    turn = float(np.clip(5 * face.yaw + 0.7, -1, 1))
    ridge = mesh[_RIDGE] + _RIDGE_OFFSETS[:, None] * (turn, 0)
    ridge[1] = mix(ridge[1], ridge[0], max(age, ramp(abs(face.yaw), 0.2, 0.5)))
    line = curve(ridge[1:])
    shadow = stroke(line - (pen * turn, 0), _RIDGE_SHADOW_WIDTHS, pen)
    cel.multiply(cel.shape(shadow) * skin, SKIN_SHADOW, abs(turn))
    cel.fill(stroke(line, _RIDGE_WIDTHS, pen), palette.line, 0.5 + 0.4 * abs(turn), skin)
    for outwards, nostril, wing in zip((-1, 1), mesh[_NOSTRILS], mesh[_NOSE_WINGS], strict=True):
        for path, opacity in (
            (mix(nostril, mesh[2], 0.2) + _NOSTRIL_ARCH, 0.6 + 0.4 * age),
            (mix(wing, mesh[1], 0.1), 0.8 * ramp(age, 0.2, 0.7)),
        ):
            cel.fill(stroke(curve(path), _TAPER, pen), palette.line, opacity * _facing(face, outwards), skin)
    cel.fill(mesh[4] + _NOSE_SHINE - (pen * turn, 0), palette.white, 0.35, skin)


def draw_age(cel: Cel, face: Face, character: Character, palette: FacePalette, skin: Mask) -> None:
    """The few strokes by which an animator shows age."""
    mesh, age = face.mesh, character.traits.age
    folds, bags, forehead = character.traits.lines
    lines = [(curve(mesh[_FOREHEAD] + (0, drop))[part], forehead) for drop, part in _FURROWS]
    for side, outwards in enumerate((-1, 1)):
        old = _facing(face, outwards) * ramp(age, 0.5, 0.9)
        lines += [
            (curve(mesh[FOLDS[side]]), folds * _facing(face, outwards)),
            (curve(mesh[BAGS[side]] + (0, _BAG_DROP)), bags),
            (curve(mesh[_JOWLS[side]]), old),
            *((curve(mesh[_EYE_ENDS[side]] + foot * (outwards, 1)), old) for foot in _CROWS_FEET),
        ]
    for path, depth in lines:
        cel.fill(stroke(path, _TAPER, cel.pen), palette.line, 0.75 * depth, skin)


def draw_mouth(
    cel: Cel, face: Face, character: Character, palette: FacePalette, strength: float, skin: Mask
) -> None:
    """The mouth as a line or an opening; lips are only hinted at, unless they are painted."""
    filmed, expression = character.traits.lips, character.expression
    upper, top, bottom, lower = _mouth_curves(face, expression, strength)
    middle = len(top) // 2
    lipstick = ramp(np.log(filmed[0] / filmed[1]), 0.3, 0.65)
    lips = palette.of(np.minimum(filmed / max(float(filmed @ LUMA), 0.1) ** 0.3, _PALEST_LIPS))
    cover = 0.35 + 0.55 * lipstick
    if character.bearded:  # pale lips would be a hole in the beard
        lips, cover = palette.of(filmed), 0.8
    cel.fill(between(upper, top), lips * _UPPER_LIP, cover, skin)
    cel.fill(between(bottom, lower), lips, max(cover, 0.5), skin)
    cel.fill((bottom[middle] + lower[middle]) / 2 + _LIP_SHINE, palette.white, 0.12 + 0.3 * lipstick, skin)
    cel.fill(stroke(lower[middle - 5 : middle + 5], _TAPER, 0.7 * cel.pen), palette.line, 0.6, skin)
    if expression.parted:
        inside, gap = cel.shape(between(top, bottom)) * skin, bottom[middle, 1] - top[middle, 1]
        cel.paint(inside, palette.white * _THROAT)
        tongue = ellipse(bottom[middle], 0.3 * np.ptp(bottom[:, 0]), 0.45 * gap)
        cel.fill(tongue, palette.white * _TONGUE, 1, inside)
        row = between(top - (0, cel.pen), top[3:-3] + (0, gap * expression.teeth))
        cel.fill(row, palette.white, ramp(expression.teeth, 0.1, 0.25), inside)
        cel.fill(stroke(bottom, _LOWER_WIDTHS, cel.pen), palette.line, 1, skin)
    cel.fill(stroke(top, _UPPER_WIDTHS, cel.pen), palette.line, 1, skin)


def _mouth_curves(face: Face, expression: Expression, strength: float) -> list[Array]:
    """The outer and inner edges of both lips, from the top down.

    Heights are those of the face seen from the front. The lips wrap around the teeth, so from below their
    corners droop, and a line that followed them would turn a smile into a grimace.
    """
    edges = np.array([LIP_TOP, MOUTH_TOP, MOUTH_BOTTOM, LIP_BOTTOM])[:, _MOUTH_CONTROLS]
    x, y = face.mesh[edges, 0], face.frontal[edges, 1]
    y -= mix(*_CORNER_LIFT, face.smile) * np.linspace(-1, 1, edges.shape[1]) ** 2
    y += (face.mesh[edges, 1] - y)[1:3, 1:-1].mean()
    y += expression.seam[_MOUTH_CONTROLS]
    upper, top, bottom, lower = np.dstack([mix(x.mean(), x, mix(1, _ANIME_MOUTH, strength)), y])
    top[[0, -1]] = bottom[[0, -1]] = upper[[0, -1]]
    if not expression.parted:
        top = bottom = (top + bottom) / 2
    fullness = mix(1, _ANIME_LIPS, strength)
    return [curve(edge) for edge in (mix(top, upper, fullness), top, bottom, mix(bottom, lower, fullness))]


def _facing(face: Face, outwards: int) -> float:
    """1 if the left (-1) or right (1) half of the face is in view, and 0 if it is behind the nose."""
    return ramp(outwards * face.yaw, 0.55, 0.28)
