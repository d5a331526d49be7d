"""Eyes and brows, drawn in each person's own proportions."""

# ruff: noqa: RUF005  # a tuple added to an array is an offset, not a concatenation
from __future__ import annotations

import numpy as np

from scenivid.effects.people.cel import Cel, between, stroke
from scenivid.effects.people.character import Character
from scenivid.effects.people.expression import Expression
from scenivid.effects.people.face import EYE_CORNERS, Face
from scenivid.effects.people.geometry import Array, curve, ellipse, mix, profile
from scenivid.effects.people.palette import FacePalette, iris_colour
from scenivid.effects.people.traits import NARROWEST_EYE, FaceTraits
from scenivid.imaging.filters import ramp

SHUT = 0.12
"""An eye that is less open than this fraction is drawn as a line."""

# Proportions, as weights of 1, the filmed opening, age, lashes and glasses.
_ANIME_WIDTH = np.array([1.25, 0.0, -0.13, 0.1, -0.1])
"""In filmed eye widths."""
_FILMED_HEIGHT, _ANIME_HEIGHT = np.array([[0.0, 1.15, 0.0, 0.0, 0.0], [0.04, 1.5, -0.13, 0.07, -0.04]])
"""In drawn eye widths."""
_OPENINGS = NARROWEST_EYE, 0.36  # the range of filmed openings that is followed
_TILT = (-0.04, 0.16), (-0.08, 0.14)  # filmed and drawn
_ANIME_SHIFT = np.array([0.015, 0.05])
"""Anime's eyes lie farther apart and lower, in head units."""

# An eye runs from its inner corner at x = -0.5 to its outer one at 0.5. Each lid has five control points.
_UPPER_X, _LOWER_X = np.array([[-0.48, -0.38, -0.04, 0.36, 0.53], [-0.48, -0.4, 0.02, 0.42, 0.53]])
_APEX, _APEX_REACH = np.array([0, 1, 2, 1, 0]), 0.04
"""How far each point of the upper lid follows the person's `eye_apex`."""
_UPPER_Y, _FROWNING_Y = np.array([[0.04, -0.42, -0.6, -0.46, -0.04], [0.06, -0.22, -0.48, -0.52, -0.12]])
_LOWER_Y, _SMILING_Y = np.array([[-0.1, 0.38, 0.47, 0.37, -0.08], [-0.1, 0.32, 0.2, 0.26, -0.08]])
"""The lids of an open eye, in eye heights."""
_RESTING, _LAUGHING = np.array([[0.02, 0.08, 0.16, 0.11, 0.0], [0.08, -0.05, -0.17, -0.07, 0.08]])
"""A closed eye, in eye widths."""
_LAUGH, _LOWER_LID_SHUT = (0.2, 0.55), 0.45  # the smile that arches closed eyes; the lower lid moves less
_GAZE_REACH, _GAZE_AT_REST = np.array([[0.24, 0.09], [-0.02, -0.07]])

# Lines, in eye widths. A pair is for bare eyes and for heavy lashes.
_LASH, _FINE, _CREASE_ABOVE = (0.095, 0.14), 0.03, 0.075
_WING = (0.06, 0.03), (0.14, -0.05)
_FLICK = np.array([0.11, 0.09]), np.array([0.11, -0.08])
"""The single lash of a closed eye and of an open one."""
_FLICK_FROM, _SHUT_LASH, _LASH_FAN, _CREASE_OPACITY = (0.4, 0.9), 0.65, 0.7, 0.7
_LASH_WIDTHS = 0.15, 0.8, 1.0, 1.1, 1.25, 1.0
_CREASE_WIDTHS, _LOWER_WIDTHS, _CORNER_WIDTHS = (0.1, 1, 0.8, 0.1), (0.1, 0.9, 1.6, 0.3), (0.1, 0.5, 1)
_BROW_WIDTHS = 0.35, 0.95, 1, 1, 0.95, 0.85, 0.7, 0.45, 0.08
_BROW_WEIGHT, _BROW_INK = 0.8, 0.4  # a share of the filmed thickness; the ink that is mixed into the colour
_BROW_LIFT = np.array([(0.025, 0.005, 0.015), (0.04, 0.025, 0.0), (-0.1, -0.02, 0.05), (0.07, 0.07, 0.03)])
"""How far a brow is drawn above the filmed one, in head units: at rest, smiling, frowning and surprised."""

# The iris. Each ellipse is a centre and two radii, in radii of the iris.
_IRIS_RADII = (0.22, 0.26), (0.31, 0.39)
"""In eye widths, for the eye heights of `_IRIS_HEIGHTS`."""
_IRIS_HEIGHTS = 0.15, 0.65
_IRIS, _IRIS_INSIDE, _PUPIL = ellipse((0, 0), 1, 1), ellipse((0, 0), 0.9, 0.92), ellipse((0, 0), 0.38, 0.45)
_IRIS_GLOW, _IRIS_SHADOW = ellipse((0, 0.72), 0.72, 0.42), ellipse((0, -0.62), 1.3, 0.62)
_SPARK, _GLINT = ellipse((0.36, -0.24), 0.25, 0.19), ellipse((-0.45, 0.42), 0.12, 0.075)
_LID_SHADOW, _LID_SHADOW_DEPTH, _GLOW_GAIN, _IRIS_SHADE = (0.72, 0.68, 0.76), 0.26, 1.65, 0.5


def draw_eyes(cel: Cel, face: Face, character: Character, palette: FacePalette, strength: float) -> None:
    """Draw the eyes. `strength` goes from the filmed proportions, 0, to anime's, 1."""
    traits, expression = character.traits, character.expression
    person = [1, np.clip(traits.eye_opening, *_OPENINGS), traits.age, traits.lashes, character.glasses]
    size = float(mix(1, _ANIME_WIDTH @ person, strength))
    height = float(mix(_FILMED_HEIGHT, _ANIME_HEIGHT, strength) @ person)
    radii = mix(*_IRIS_RADII, ramp(height, *_IRIS_HEIGHTS))
    colour = palette.white * iris_colour(traits.iris, character.glasses)
    for side, outwards in enumerate((-1, 1)):
        outer, inner = face.mesh[EYE_CORNERS[side]]
        down = np.array([0, face.eye_widths[side] * size])
        across = (outwards * max(abs(outer - inner)[0] * size, cel.pen), 0) - down * np.interp(
            traits.eye_tilt, *_TILT
        )
        centre = (outer + inner) / 2 + strength * _ANIME_SHIFT * (outwards, 1)
        eye = cel.through(np.column_stack([across, down, centre]))
        opened = float(expression.eyes[side])
        top, bottom = _lids(traits, height, opened, expression)
        if opened > SHUT:
            eye.paint(white := eye.shape(between(top, bottom)), palette.white)
            ball = eye.clipped(white)
            look = (expression.gaze * (outwards, 1)).clip(-_GAZE_REACH, _GAZE_REACH)
            iris = ball.through(np.column_stack([np.diag(radii * (-outwards, 1)), look + _GAZE_AT_REST]))
            _draw_iris(iris, colour, palette)
            shadow = between(top - (0, _FINE), top + (0, _LID_SHADOW_DEPTH * height))
            ball.multiply(ball.shape(shadow), _LID_SHADOW)
            iris.paint(iris.shape(_SPARK, _GLINT), palette.highlight)
        _draw_lids(eye, traits, palette, top, bottom, opened)


def draw_brows(cel: Cel, face: Face, character: Character, palette: FacePalette) -> None:
    """Draw both brows, from the nose outwards."""
    traits, expression = character.traits, character.expression
    lift = (1, expression.smile, expression.frown, expression.surprise) @ _BROW_LIFT
    for path in face.brows - profile(lift.tolist(), face.brows.shape[1]) * (0, 1):
        brow = stroke(path, _BROW_WIDTHS, max(_BROW_WEIGHT * traits.brow_thickness, cel.pixel))
        cel.fill(brow, mix(palette.of(traits.brow), palette.ink, _BROW_INK))


def _lids(traits: FaceTraits, height: float, opened: float, expression: Expression) -> tuple[Array, Array]:
    """The upper and the lower lid. A smile raises the lower one, and a laugh arches a closed eye."""
    shut = mix(_RESTING, _LAUGHING, ramp(expression.smile, *_LAUGH) * expression.parted)
    upper = mix(shut, mix(_UPPER_Y, _FROWNING_Y, expression.frown) * height, opened)
    lower = mix(shut, mix(_LOWER_Y, _SMILING_Y, expression.smile) * height, mix(_LOWER_LID_SHUT, 1, opened))
    lower[[0, -1]] = upper[[0, -1]]
    across = _UPPER_X + _APEX * np.clip(traits.eye_apex, -_APEX_REACH, _APEX_REACH)
    return curve(np.column_stack([across, upper])), curve(np.column_stack([_LOWER_X, lower]))


def _draw_lids(
    cel: Cel, traits: FaceTraits, palette: FacePalette, top: Array, low: Array, opened: float
) -> None:
    lash, fine = max(float(mix(*_LASH, traits.lashes)), cel.pixel), max(_FINE, cel.pixel / 2)
    if opened > SHUT:
        crease = top[5:-9] - (0, lash + _CREASE_ABOVE)
        cel.fill(stroke(crease, _CREASE_WIDTHS, fine), palette.line, _CREASE_OPACITY * traits.crease)
        cel.fill(stroke(low[7:-5], _LOWER_WIDTHS, fine), palette.line)
        cel.fill(stroke(low[-7:], _CORNER_WIDTHS, lash), palette.ink)
    thickness = profile(_LASH_WIDTHS, len(top)) * lash * mix(_SHUT_LASH, 1, opened)
    upper = top + thickness * np.column_stack([top[:, 0] * _LASH_FAN, -np.ones(len(top))])
    line = np.vstack([upper[:-3], top[-1] + mix(*_WING, traits.lashes), top[::-1] + (0, _FINE / 2)])
    flick = [upper[-13], upper[-9] + mix(*_FLICK, opened) * ramp(traits.lashes, *_FLICK_FROM), top[-7]]
    cel.paint(cel.shape(line, flick), palette.ink)


def _draw_iris(cel: Cel, colour: Array, palette: FacePalette) -> None:
    cel.fill(_IRIS, palette.ink)
    cel.paint(inside := cel.shape(_IRIS_INSIDE), colour)
    cel = cel.clipped(inside)
    cel.fill(_IRIS_GLOW, np.minimum(colour * _GLOW_GAIN, 1))
    cel.fill(_IRIS_SHADOW, palette.ink, _IRIS_SHADE)
    cel.fill(_PUPIL, palette.ink)
