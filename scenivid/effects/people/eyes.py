"""Eyes and brows, drawn in each person's own proportions. `distance.py` has those of distant faces."""

# ruff: noqa: RUF005  # a tuple added to an array is an offset, not a concatenation
from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.effects.people.cel import Cel, between, stroke
from scenivid.effects.people.character import Character
from scenivid.effects.people.distance import DISTANT, detail_of, distance_of, finish_of
from scenivid.effects.people.palette import FacePalette, iris_colour
from scenivid.imaging.filters import ramp
from scenivid.imaging.geometry import Array, curve, ellipse, lerp, profile
from scenivid.perception.faces.expression import SHUT
from scenivid.perception.faces.face import EYE_CORNERS, OUTWARDS, Face
from scenivid.perception.faces.traits import NARROWEST_EYE, FaceTraits
from scenivid.perception.faces.visibility import growth_of, opacity_of

# Proportions, as weights of 1, the filmed opening, age, lashes and glasses.
_ANIME_WIDTH = np.array([1.33, 0.0, -0.14, 0.07, -0.16])  # in filmed eye widths
_FILMED_HEIGHT = np.array([0.0, 1.15, 0.0, 0.0, 0.0])  # in drawn eye widths
_ANIME_HEIGHT = np.array([0.25, 0.75, -0.11, 0.13, -0.06])

_OLD_LIKENESS = 0.5  # the share of their growth with distance that old eyes are spared
_DOWNCAST = 0.75  # the share of their height that the eyes of a bowed head keep, or they would stare
_BOWED = (0.1, 0.45)  # a ramp of the pitch, in radians
_WIDEST = 0.62  # in head units; eyes that are large already would crowd the nose
_OPENINGS = (NARROWEST_EYE, 0.36)  # the range of filmed openings that is followed
_FILMED_TILTS = (-0.04, 0.16)  # the same for `FaceTraits.eye_tilt`
_DRAWN_TILTS = (-0.08, 0.14)
_ANIME_SHIFT = np.array([0.03, 0.085])  # anime's eyes lie farther apart and lower, in head units

# A turned head. Pairs are ramps of the yaw, in radians.
_FAR_EYE = (0.2, 0.65)  # the far eye returns to its filmed width, and so stays inside the contour
_FAR_HEIGHT = 0.88  # the share of its height that it keeps
_SIDE_VIEW = (0.7, 0.95)  # the near eye becomes a wedge that opens forwards
_BRIDGE = [9, 8, 168, 6, 197, 195, 5]  # mesh points of the ridge behind which the far eye passes

# An eye runs from its inner corner at x = -0.5 to its outer one at 0.5. Each lid has five control points.
_UPPER_X = np.array([-0.48, -0.38, -0.04, 0.36, 0.53])
_LOWER_X = np.array([-0.48, -0.4, 0.02, 0.42, 0.53])
_APEX = np.array([0, 1, 2, 1, 0])  # how far each point of the upper lid follows the person's `eye_apex`
_APEX_REACH = 0.04
# The lids of an open eye, in eye heights.
_UPPER_Y = np.array([0.04, -0.42, -0.6, -0.46, -0.04])
_FROWNING_Y = np.array([0.06, -0.22, -0.48, -0.52, -0.12])
_SIDE_UPPER_Y = np.array([-0.42, -0.5, -0.5, -0.28, 0.02])
_LOWER_Y = np.array([-0.1, 0.38, 0.47, 0.37, -0.08])
_SMILING_Y = np.array([-0.1, 0.32, 0.2, 0.26, -0.08])
_SIDE_LOWER_Y = np.array([-0.42, 0.5, 0.36, 0.16, 0.02])
# A closed eye, in eye widths.
_RESTING = np.array([0.02, 0.08, 0.16, 0.11, 0.0])
_LAUGHING = np.array([0.08, -0.05, -0.17, -0.07, 0.08])
_LAUGH = (0.2, 0.55)  # a ramp of the smile that arches closed eyes
_LOWER_LID_SHUT = 0.45  # the share of its opening that the lower lid keeps in a blink

# Lines, in eye widths.
_LASH = (0.145, 0.19)  # for bare eyes and for heavy lashes
_LASH_WIDTHS = (0.15, 0.8, 1.0, 1.1, 1.25, 1.0)  # shares of that, from the inner corner outwards
_SHUT_LASH = 0.6  # the share that a closed eye keeps
_LASH_FAN = 0.7  # how far the lashes lean away from the middle
_BARE_WING = (0.06, 0.03)  # the tip of the line, from the outer corner
_HEAVY_WING = (0.14, -0.05)
_SHUT_FLICK = (0.11, 0.09)  # the tip of a single lash, from its root
_OPEN_FLICK = (0.11, -0.08)
_FLICK_FROM = (0.4, 0.9)  # a ramp of `FaceTraits.lashes`
_FINE = 0.03  # the crease and the lower lid
_CREASE_ABOVE = 0.075  # from the lashes
_CREASE_OPACITY = 0.7
_CREASE_WIDTHS = (0.1, 1, 0.8, 0.1)
_LOWER_WIDTHS = (0.1, 1.0, 1.7, 0.3)
_CORNER_WIDTHS = (0.1, 0.5, 1)
_LID_SHADOW = (0.72, 0.68, 0.76)  # a factor of RGB
_LID_SHADOW_DEPTH = 0.26  # in eye heights

_BROW_WIDTHS = (0.35, 0.95, 1, 1, 0.95, 0.85, 0.7, 0.45, 0.08)
_BROW_WEIGHT = 0.75  # a share of the filmed thickness
_THINNEST_BROW = 1.2  # in pens
_BROW_INK = (0.6, 0.85)  # the ink that is mixed into the colour, close up and at a distance
_BROW_LIFT = np.array([(0.025, 0.005, 0.015), (0.04, 0.025, 0.0), (-0.1, -0.02, 0.05), (0.07, 0.07, 0.03)])
"""How far a brow is drawn above the filmed one, in head units: at rest, smiling, frowning and surprised."""

# The iris, in eye widths.
_SMALL_IRIS = (0.22, 0.26)  # its radii
_LARGE_IRIS = (0.31, 0.42)
_IRIS_HEIGHTS = (0.15, 0.65)  # the eyes that have those
_GAZE_REACH = np.array([0.24, 0.09])
_GAZE_AT_REST = (-0.02, -0.07)
_SIDE_GAZE = (-0.2, 0.0)
# Its parts: a centre and two radii, in radii of the iris.
_IRIS = ellipse((0, 0), 1, 1)
_IRIS_INSIDE = ellipse((0, 0), 0.9, 0.92)
_PUPIL = ellipse((0, 0), 0.38, 0.45)
_IRIS_GLOW = ellipse((0, 0.72), 0.72, 0.42)
_IRIS_SHADOW = ellipse((0, -0.62), 1.3, 0.62)
_SPARK = ellipse((0.36, -0.24), 0.29, 0.2)
_GLINT = ellipse((-0.45, 0.42), 0.12, 0.075)
_GLOW_GAIN = 1.65  # of the iris's colour
_IRIS_SHADE = 0.5  # the opacity of its shadow


@dataclass(frozen=True, eq=False)
class _Eye:
    """The shape of one eye in one frame. Lengths are in eye widths."""

    matrix: Array
    """Affine map from the eye's coordinates to the head's."""
    iris: Array
    """Affine map from the iris's coordinates to the eye's."""
    top: Array
    """The upper lid, from the inner corner outwards, [n, 2]."""
    bottom: Array
    height: float
    opened: float
    lash: float


def draw_eyes(cel: Cel, face: Face, character: Character, palette: FacePalette, strength: float) -> None:
    """Draw the eyes and the brows. `strength` goes from the filmed proportions, 0, to anime's, 1."""
    colour = palette.white.mean() * iris_colour(character.traits.iris, character.visibility.glasses.level)
    detail = detail_of(cel)
    finish = finish_of(cel)
    for side, confidence in enumerate(character.visibility.eyes):
        if not confidence.level:
            continue
        eye = _shape_eye(face, character, side, strength * growth_of(confidence), distance_of(cel))
        half = cel
        if OUTWARDS[side] * face.yaw > _FAR_EYE[0]:
            bridge = face.mesh[_BRIDGE]
            half = cel.clipped(cel.shape(between(bridge, bridge + (OUTWARDS[side], 0))))
        half = half.through(eye.matrix)
        with cel.group(opacity_of(confidence)):
            _draw_brow(cel, face.brows[side], character, palette, growth_of(confidence))
            if eye.opened > SHUT:
                _draw_eyeball(half, eye, colour, palette, detail, finish)
            _draw_lids(half, eye, character.traits, palette, detail, finish)


def _shape_eye(face: Face, character: Character, side: int, strength: float, distance: float) -> _Eye:
    traits = character.traits
    outwards = OUTWARDS[side]
    far = ramp(outwards * face.yaw, *_FAR_EYE)
    sideways = ramp(-outwards * face.yaw, *_SIDE_VIEW)
    size, height = _proportion_eyes(face, character, strength, distance)

    outer, inner = face.mesh[EYE_CORNERS[side]]
    down = np.array([0, face.eye_widths.mean() * size * lerp(1, _FAR_HEIGHT, far)])
    width = max(abs(outer - inner)[0] * float(lerp(size, 1, far)), _FINE)
    across = (outwards * width, 0) - down * np.interp(traits.eye_tilt, _FILMED_TILTS, _DRAWN_TILTS)
    centre = (outer + inner) / 2 + strength * _ANIME_SHIFT * (outwards * (1 - far), 1)

    radii = lerp(lerp(_SMALL_IRIS, _LARGE_IRIS, ramp(height, *_IRIS_HEIGHTS)), DISTANT.iris_radii, distance)
    gaze = (character.expression.gaze * (outwards, 1)).clip(-_GAZE_REACH, _GAZE_REACH)
    opened = float(character.expression.eyes[side])
    top, bottom = _shape_lids(character, height, opened, sideways)
    return _Eye(
        matrix=np.column_stack([across, down, centre]),
        iris=np.column_stack(
            [np.diag(radii * (-outwards, 1)), lerp(gaze, _SIDE_GAZE, sideways) + _GAZE_AT_REST]
        ),
        top=top,
        bottom=bottom,
        height=height,
        opened=opened,
        lash=float(lerp(lerp(*_LASH, traits.lashes), DISTANT.lash, distance)),
    )


def _proportion_eyes(face: Face, character: Character, strength: float, distance: float) -> Array:
    """The drawn width divided by the filmed one, and the drawn height divided by the drawn width."""
    traits = character.traits
    glasses = character.visibility.glasses.level
    person = [1, np.clip(traits.eye_opening, *_OPENINGS), traits.age, traits.lashes, glasses]
    filmed_width = face.eye_widths.mean()
    close = min(_ANIME_WIDTH @ person, _WIDEST / filmed_width), _ANIME_HEIGHT @ person
    distant = DISTANT.eye_width / filmed_width, float(lerp(*DISTANT.eye_heights, traits.lashes))
    anime = lerp(close, distant, distance * (1 - DISTANT.likeness) * (1 - _OLD_LIKENESS * traits.age))
    anime[1] *= lerp(1, _DOWNCAST, ramp(face.pitch, *_BOWED))
    return lerp((1, _FILMED_HEIGHT @ person), anime, strength)


def _shape_lids(character: Character, height: float, opened: float, sideways: float) -> tuple[Array, Array]:
    """The upper and the lower lid. A smile raises the lower one, and a laugh arches a closed eye."""
    expression = character.expression
    shut = lerp(_RESTING, _LAUGHING, ramp(expression.smile, *_LAUGH) if expression.parted else 0)
    upper = lerp(lerp(_UPPER_Y, _FROWNING_Y, expression.frown), _SIDE_UPPER_Y, sideways)
    lower = lerp(lerp(_LOWER_Y, _SMILING_Y, expression.smile), _SIDE_LOWER_Y, sideways)
    upper = lerp(shut, upper * height, opened)
    lower = lerp(shut, lower * height, lerp(_LOWER_LID_SHUT, 1, opened))
    lower[[0, -1]] = upper[[0, -1]]
    across = _UPPER_X + _APEX * np.clip(character.traits.eye_apex, -_APEX_REACH, _APEX_REACH)
    return curve(np.column_stack([across, upper])), curve(np.column_stack([_LOWER_X, lower]))


def _draw_eyeball(
    cel: Cel, eye: _Eye, colour: Array, palette: FacePalette, detail: float, finish: float
) -> None:
    white = cel.shape(between(eye.top, eye.bottom))
    cel.paint(white, palette.white)
    ball = cel.clipped(white)
    iris = ball.through(eye.iris)
    iris.fill(_IRIS, lerp(colour * _IRIS_SHADE, palette.ink, detail))
    if detail:
        inside = iris.shape(_IRIS_INSIDE)
        iris.paint(inside, colour, detail)
        inner = iris.clipped(inside)
        inner.fill(_IRIS_GLOW, np.minimum(colour * _GLOW_GAIN, 1), detail)
        inner.fill(_IRIS_SHADOW, palette.ink, _IRIS_SHADE * detail)
        inner.fill(_PUPIL, palette.ink, detail)
    if finish:
        shadow = between(eye.top - (0, _FINE), eye.top + (0, _LID_SHADOW_DEPTH * eye.height))
        ball.multiply(ball.shape(shadow), _LID_SHADOW, finish)
        iris.fill(_GLINT, palette.highlight, finish)
    iris.fill(_SPARK, palette.highlight)


def _draw_lids(
    cel: Cel, eye: _Eye, traits: FaceTraits, palette: FacePalette, detail: float, finish: float
) -> None:
    top = eye.top
    if eye.opened > SHUT and finish:
        crease = top[5:-9] - (0, eye.lash + _CREASE_ABOVE)
        cel.fill(
            stroke(crease, _CREASE_WIDTHS, _FINE), palette.line, _CREASE_OPACITY * traits.crease * finish
        )
    if eye.opened > SHUT and detail:
        lower = stroke(eye.bottom[7:-5], _LOWER_WIDTHS, _FINE)
        corner = stroke(eye.bottom[-7:], _CORNER_WIDTHS, eye.lash)
        cel.paint(cel.shape(lower, corner), palette.ink, detail)
    thickness = profile(_LASH_WIDTHS, len(top)) * eye.lash * lerp(_SHUT_LASH, 1, eye.opened)
    upper = top + thickness * np.column_stack([top[:, 0] * _LASH_FAN, -np.ones(len(top))])
    wing = top[-1] + lerp(_BARE_WING, _HEAVY_WING, traits.lashes)
    line = np.vstack([upper[:-3], wing, top[::-1] + (0, _FINE / 2)])
    tip = upper[-9] + lerp(_SHUT_FLICK, _OPEN_FLICK, eye.opened) * ramp(traits.lashes, *_FLICK_FROM)
    cel.paint(cel.shape(line, [upper[-13], tip, top[-7]]), palette.ink)


def _draw_brow(cel: Cel, filmed: Array, character: Character, palette: FacePalette, growth: float) -> None:
    """Draw a brow along the filmed one. With glasses, the style's stays."""
    traits = character.traits
    expression = character.expression
    lift = growth * ((1, expression.smile, expression.frown, expression.surprise) @ _BROW_LIFT)
    path = filmed - profile(lift.tolist(), len(filmed)) * (0, 1)
    outline = stroke(path, _BROW_WIDTHS, max(_BROW_WEIGHT * traits.brow_thickness, _THINNEST_BROW * cel.pen))
    colour = lerp(palette.of(traits.brow), palette.ink, lerp(*_BROW_INK, distance_of(cel)))
    cel.fill(outline, colour, 1 - character.visibility.glasses.level)
