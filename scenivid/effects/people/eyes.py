"""Eyes and brows, drawn in each person's own proportions."""

# ruff: noqa: RUF005  # a tuple added to an array is an offset, not a concatenation
from __future__ import annotations

import numpy as np

from scenivid.effects.people.cel import Cel, Mask, between, stroke
from scenivid.effects.people.character import Character
from scenivid.effects.people.expression import Expression
from scenivid.effects.people.face import EYE_CORNERS, Face
from scenivid.effects.people.geometry import Array, curve, ellipse, mix, profile
from scenivid.effects.people.palette import FacePalette, saturate
from scenivid.effects.people.traits import FaceTraits
from scenivid.imaging.colour import LUMA
from scenivid.imaging.filters import ramp

SHUT = 0.12
"""An eye that is less open than this fraction is drawn as a line."""

# Proportions, as weights of 1, the filmed opening, age, lashes and glasses.
_ANIME_WIDTH = np.array([1.27, 0.0, -0.17, 0.1, -0.14])
"""In filmed eye widths."""
_FILMED_HEIGHT, _ANIME_HEIGHT = np.array([[0.0, 1.15, 0.0, 0.0, 0.0], [0.06, 1.55, -0.12, 0.07, -0.04]])
"""In drawn eye widths."""
_ROUNDEST = 0.42
"""The largest filmed opening that is followed."""
_ANIME_SHIFT = np.array([0.012, 0.04])
"""Anime's eyes lie farther apart and lower, in head units."""

# An eye runs from its inner corner at x = -0.5 to its outer one at 0.5. Each lid has five control points.
_UPPER_X, _LOWER_X = np.array([[-0.48, -0.38, -0.04, 0.36, 0.53], [-0.48, -0.4, 0.02, 0.42, 0.53]])
_APEX = np.array([0, 0.5, 1, 0.5, 0])
"""How far each point of the upper lid follows the person's `eye_apex`."""
_UPPER_Y, _FROWNING_Y = np.array([[-0.1, -0.52, -0.62, -0.48, -0.08], [-0.02, -0.22, -0.48, -0.52, -0.12]])
_LOWER_Y, _SMILING_Y = np.array([[-0.1, 0.38, 0.47, 0.37, -0.08], [-0.1, 0.32, 0.2, 0.26, -0.08]])
"""The lids of an open eye, in eye heights."""
_RESTING, _LAUGHING = np.array([[0.02, 0.08, 0.16, 0.11, 0.0], [0.08, -0.05, -0.17, -0.07, 0.08]])
"""A closed eye, in eye widths."""
_GAZE_GAIN, _GAZE_REACH, _GAZE_AT_REST = np.array([[0.85, 1.0], [0.24, 0.09], [-0.025, -0.06]])

# Lines, in eye widths. A pair is for bare eyes and for heavy lashes.
_LASH, _FINE, _CREASE_ABOVE = (0.095, 0.14), 0.03, 0.075
_WING = (0.06, 0.03), (0.14, -0.05)
_FLICK = np.array([0.11, 0.09]), np.array([0.11, -0.08])
"""The single lash of a closed eye and of an open one."""
_LASH_WIDTHS = 0.15, 0.8, 1.0, 1.1, 1.25, 1.0
_CREASE_WIDTHS, _LOWER_WIDTHS, _CORNER_WIDTHS = (0.1, 1, 0.8, 0.1), (0.1, 0.9, 1.6, 0.3), (0.1, 0.5, 1)
_BROW_WIDTHS = 0.35, 0.95, 1, 1, 0.95, 0.85, 0.7, 0.45, 0.08
_BROW_WEIGHT = 0.75
"""A brow's thickness as a share of the filmed one."""
_BROW_AT_REST, _BROW_FRIENDLY, _BROW_FROWNING = (0.06, 0.05, 0.03), (0.12, 0.06, 0.01), (-0.04, 0.01, 0.06)
"""How far a brow is drawn above the filmed one, in head units."""
_BROW_ARCH = 0.06, 0.13
"""As a line, a brow that rises so far from the nose would look angry, so its inner end is raised."""

# The iris. Each ellipse is a centre and two radii, in radii of the iris.
_IRIS_RADII = (0.2, 0.25), (0.3, 0.39)
"""In eye widths, for the eye heights of `_IRIS_HEIGHTS`."""
_IRIS_HEIGHTS = 0.15, 0.65
_IRIS, _IRIS_INSIDE, _PUPIL = ellipse((0, 0), 1, 1), ellipse((0, 0), 0.9, 0.92), ellipse((0, 0), 0.38, 0.45)
_IRIS_GLOW, _IRIS_SHADOW = ellipse((0, 0.72), 0.72, 0.42), ellipse((0, -0.62), 1.3, 0.62)
_SPARK, _GLINT = ellipse((0.36, -0.24), 0.25, 0.19), ellipse((-0.45, 0.42), 0.12, 0.075)
_LID_SHADOW, _LID_SHADOW_DEPTH = (0.72, 0.7, 0.8), 0.2
_DARK_BROWN, _AMBER = (0.3, 0.17, 0.11), (0.52, 0.32, 0.15)
_GREEN, _BLUE = (0.36, 0.47, 0.29), (0.29, 0.47, 0.64)
_TYPICAL_SKIN = np.array([0.8, 0.62, 0.53])
"""Colours relative to the skin, multiplied by this, are roughly white-balanced."""


def draw_eyes(
    cel: Cel, face: Face, character: Character, palette: FacePalette, strength: float, skin: Mask
) -> None:
    """Draw the eyes on `skin`. `strength` goes from the filmed proportions, 0, to anime's, 1."""
    traits, expression = character.traits, character.expression
    person = np.array([1, min(traits.eye_opening, _ROUNDEST), traits.age, traits.lashes, character.glasses])
    size = float(mix(1, _ANIME_WIDTH @ person, strength))
    height = float(mix(_FILMED_HEIGHT, _ANIME_HEIGHT, strength) @ person)
    tilt = np.clip(1.3 * traits.eye_tilt - 0.03, -0.08, 0.16)
    radii = mix(*_IRIS_RADII, ramp(height, *_IRIS_HEIGHTS))
    for side, outwards in enumerate((-1, 1)):
        outer, inner = face.mesh[EYE_CORNERS[side]]
        down = np.array([0, face.eye_widths[side] * size])
        across = np.array([outwards * max((outer - inner)[0] * outwards, 0.1) * size, 0]) - down * tilt
        centre = (outer + inner) / 2 + strength * _ANIME_SHIFT * (outwards, 1)
        eye = cel.through(np.column_stack([across, down, centre]))
        opened = float(expression.eyes[side])
        top, bottom = _lids(traits, height, opened, face.smile, expression)
        if opened > SHUT:
            white = eye.shape(between(top, bottom)) * skin
            eye.paint(white, palette.white)
            look = (expression.gaze * _GAZE_GAIN * (outwards, 1)).clip(-_GAZE_REACH, _GAZE_REACH)
            iris = eye.through(np.column_stack([np.diag(radii * (-outwards, 1)), look + _GAZE_AT_REST]))
            _draw_iris(iris, _iris_colour(traits, character.glasses) * palette.white, palette, white)
            shadow = between(top - (0, _FINE), top + (0, _LID_SHADOW_DEPTH * height))
            eye.multiply(eye.shape(shadow) * white, _LID_SHADOW)
            iris.paint(iris.shape(_SPARK, _GLINT), palette.highlight, 1, white)
        _draw_lids(eye, traits, palette, top, bottom, opened, skin)


def draw_brows(cel: Cel, face: Face, character: Character, palette: FacePalette, skin: Mask) -> None:
    """Draw both brows, from the nose outwards."""
    traits, expression = character.traits, character.expression
    colour = mix(saturate(palette.of(traits.brow), 0.9), palette.ink, 0.45)
    width = max(_BROW_WEIGHT * traits.brow_weight, 1.1 * cel.pixel)
    for path in face.brows + expression.brows[..., None] * (0, 1):
        friendly = max(0.4 * face.smile, ramp(path[0, 1] - path[:, 1].min(), *_BROW_ARCH))
        lift = mix(mix(_BROW_AT_REST, _BROW_FRIENDLY, friendly), _BROW_FROWNING, expression.frown)
        path[:, 1:] -= profile(lift.tolist(), len(path))
        cel.fill(stroke(path, _BROW_WIDTHS, width), colour, 1, skin)


def _lids(
    traits: FaceTraits, height: float, opened: float, smile: float, expression: Expression
) -> tuple[Array, Array]:
    """The upper and the lower lid. A smile raises the lower one, and a laugh arches a closed eye."""
    shut = mix(_RESTING, _LAUGHING, ramp(smile, 0.5, 0.8) * expression.parted)
    upper = mix(shut, mix(_UPPER_Y, _FROWNING_Y, expression.frown) * height, opened)
    lower = mix(shut, mix(_LOWER_Y, _SMILING_Y, smile) * height, min(0.4 + 0.7 * opened, 1))
    lower[[0, -1]] = upper[[0, -1]]
    across = _UPPER_X + _APEX * np.clip(2 * traits.eye_apex, -0.08, 0.08)
    return curve(np.column_stack([across, upper])), curve(np.column_stack([_LOWER_X, lower]))


def _draw_lids(
    cel: Cel, traits: FaceTraits, palette: FacePalette, top: Array, bottom: Array, opened: float, skin: Mask
) -> None:
    lash, fine = max(float(mix(*_LASH, traits.lashes)), 1.1 * cel.pixel), max(_FINE, 0.7 * cel.pixel)
    if opened > SHUT:
        crease = top[5:-9] - (0, lash + _CREASE_ABOVE)
        cel.fill(stroke(crease, _CREASE_WIDTHS, fine), palette.line, 0.75 * traits.crease, skin)
        cel.fill(stroke(bottom[9:-6], _LOWER_WIDTHS, fine), palette.line, 1, skin)
        cel.fill(stroke(bottom[-7:], _CORNER_WIDTHS, lash), palette.ink, 1, skin)
    opened = min(opened, 1)
    thickness = profile(_LASH_WIDTHS, len(top)) * lash * mix(0.65, 1, opened)
    upper = top + thickness * np.column_stack([top[:, 0] * 0.7, -np.ones(len(top))])
    line = np.vstack([upper[:-3], top[-1] + mix(*_WING, traits.lashes), top[::-1] + (0, _FINE / 2)])
    flick = [upper[-13], upper[-9] + mix(*_FLICK, opened) * ramp(traits.lashes, 0.4, 0.9), top[-7]]
    cel.paint(cel.shape(line, flick), palette.ink, 1, skin)


def _draw_iris(cel: Cel, colour: Array, palette: FacePalette, white: Mask) -> None:
    cel.fill(_IRIS, palette.ink, 1, white)
    inside = cel.shape(_IRIS_INSIDE) * white
    cel.paint(inside, colour)
    cel.fill(_IRIS_GLOW, np.minimum(colour * 1.45 + 0.08 * palette.white, 1), 1, inside)
    cel.fill(_IRIS_SHADOW, palette.ink, 0.5, inside)
    cel.fill(_PUPIL, palette.ink, 1, white)


def _iris_colour(traits: FaceTraits, glasses: bool) -> Array:
    """The iris's colour in white light. Filmed irises are dark and dull, so this one is more vivid."""
    filmed = traits.iris * _TYPICAL_SKIN
    luma = float(traits.iris @ LUMA)
    red, green, blue = filmed / (filmed @ LUMA + 1e-3)
    # Dark eyes mirror the sky, so blue needs a bright iris, above all in narrow eyes or under dark brows.
    doubt = 0.08 * ramp(traits.brow @ LUMA, 0.5, 0.3) + 0.12 * ramp(traits.eye_opening, 0.33, 0.22) - 0.06
    doubt += 0.2 * glasses  # lenses mirror it too
    light = ramp(luma, 0.22, 0.32) * ramp(luma / (traits.sclera + 0.01) - doubt, 0.4, 0.5)
    cool = light * ramp(red - green, 0.3, 0.12) * ramp(blue - red, 0.55, 0.35)
    brown = mix(_DARK_BROWN, _AMBER, ramp(luma / max(traits.sclera, 0.6), 0.2, 0.6))
    brown = saturate(brown, 0.55 + 0.45 * ramp(red - green, 0.05, 0.3))
    return mix(brown, mix(_GREEN, _BLUE, ramp(blue - green, -0.2, 0.0)), cool)
