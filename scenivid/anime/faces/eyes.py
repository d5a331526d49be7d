"""Eyes and brows, drawn in a design of `eye_designs.py` with the person's proportions and expression."""

# ruff: noqa: RUF005  # a tuple added to an array is an offset, not a concatenation
from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.anime.faces.cel import Cel, between, stroke
from scenivid.anime.faces.character import Character
from scenivid.anime.faces.distance import DISTANT, detail_of, distance_of, finish_of
from scenivid.anime.faces.eye_designs import EyeDesign, Oval, mix_designs
from scenivid.anime.faces.palette import FacePalette, iris_colour
from scenivid.imaging.geometry import Array, curve, ellipse, lerp
from scenivid.imaging.ramps import ramp
from scenivid.perception.faces.expression import LOWERED_GAZE, SHUT, Expression
from scenivid.perception.faces.face import OUTWARDS, Face
from scenivid.perception.faces.traits import NARROWEST_EYE, FaceTraits
from scenivid.perception.faces.visibility import growth_of, opacity_of

# Proportions, as weights of 1, the filmed opening, age, lashes and glasses.
_OWN_WIDTH = np.array([1.0, 0.0, -0.04, 0.04, -0.1])  # a factor of the design's
_OWN_HEIGHT = np.array([0.46, 1.7, -0.14, 0.1, -0.08])
_FILMED_HEIGHT = np.array([0.0, 1.15, 0.0, 0.0, 0.0])  # in eye widths

_WIDEST = 0.62  # in head units; eyes that are large already would crowd the nose
_OPENINGS = (NARROWEST_EYE, 0.36)  # the range of filmed openings that is followed
_FILMED_TILTS = (-0.04, 0.16)  # the same for `FaceTraits.eye_tilt`
_DRAWN_TILTS = (-0.05, 0.1)
_ANIME_SHIFT = np.array([0.03, 0.085])  # anime's eyes lie farther apart and lower, in head units

# A turned head. Pairs are ramps of the yaw, in radians.
_FAR_EYE = (0.2, 0.65)  # the far eye returns to its filmed width, and so stays inside the contour
_FAR_HEIGHT = 0.88  # the share of its height that it keeps
_SIDE_VIEW = (0.62, 0.88)  # the near eye becomes a wedge that opens forwards
_SIDE_SIZE = 0.85  # a factor of its size
_BRIDGE = [9, 8, 168, 6, 197, 195, 5]  # mesh points of the ridge behind which the far eye passes

# An eye whose lids can't be measured, as in profile, is narrow and dark, because a wide one would stare.
_DOUBTFUL_HEIGHT = 0.66  # a factor of its height
_DOUBTFUL_IRIS = 1.1  # and of the width of its iris
_WIDE_OPEN = (0.6, 1.0)  # a ramp of the opening to that height; a half-closed eye is narrow already

# How the control points of the lids move, in the coordinates of `eye_designs.py`.
_APEX = np.array([0, 0.7, 1.2, 2, 1.2, 0.7, 0])  # how far the upper lid follows the person's `eye_apex`
_APEX_REACH = 0.04
# An open eye, in eye heights.
_FROWN_DROP = np.array([0.04, 0.2, 0.26, 0.16, 0.04, 0.0, -0.04])  # of the upper lid
_SMILE_LIFT = np.array([0, 0.05, 0.18, 0.25, 0.2, 0.08, 0])  # of the lower lid
_SIDE_UPPER_Y = np.array([-0.42, -0.48, -0.52, -0.48, -0.34, -0.18, 0.02])
_SIDE_LOWER_Y = np.array([-0.42, 0.4, 0.46, 0.36, 0.24, 0.14, 0.02])
# A closed eye, in eye widths: the height of its corners, and how far its middle lies below them.
_RESTING = (0.03, 0.13)
_LAUGHING = (0.08, -0.21)
_LAUGH = (0.2, 0.55)  # a ramp of the smile that arches closed eyes
_LOWER_LID_SHUT = 0.45  # the share of its opening that the lower lid keeps in a blink
# A lowered eye, in the same terms.
_LOWERED_UPPER = (0.0, 0.05)  # it sags, because a straight lid would glare
_LOWERED_LOWER = (0.03, 0.27)
_LOWERED_SHARE = 0.9  # the rest is the design's shape

# Lines, in eye widths.
_HEAVY_FROM = (0.3, 0.85)  # a ramp of `FaceTraits.lashes`; less is the shadow of the lid
_HEAVY_LINE = np.array([0, 0.01, 0.025, 0.04, 0.06, 0.07, 0.05])  # added to the design's
_HEAVY_WING = np.array([0.06, -0.07])
_SHUT_LINE = 0.75  # the share of its width that a closed eye keeps
_LINE_FAN = 1.1  # how far its upper edge leans away from the middle
_WING_ROOT = -5  # the point of the lid at which that edge leaves for the wing
_LASH_ROOTS = [-15, -9]  # points of the lid
_OPEN_LASH = curve([(-0.06, 0.03), (0.05, 0.01), (0.12, -0.07)])  # from the line's upper edge
_SHUT_LASH = curve([(-0.04, 0.06), (0.0, 0.14), (0.08, 0.19)])
_LASH_WIDTHS = (0.07, 0.05, 0.0)
_EYE_SHADOW = curve(np.array([0, 0.08, 0.14, 0.17, 0.19, 0.2, 0.08])[:, None])  # its height above the line
_FINE = 0.026
_CREASE = slice(7, -11)  # the points of the lid that it follows
_CREASE_ABOVE = 0.06  # from the upper line
_LID_DOME = 0.13  # how much higher its middle stays over a lowered lid
_LOWERED_CREASE = 0.55  # its opacity there
_CREASE_WIDTHS = (0.1, 1, 0.8, 0.1)
_LID_SHADOW = (0.76, 0.73, 0.82)  # a factor of RGB
_LID_SHADOW_DEPTH = 0.22  # in eye heights

_BROW_LIKENESS = 0.35  # the share of the filmed arch that is added to the design's
_THINNEST_BROW = 0.9  # in pens
_BROW_INK = (0.6, 0.85)  # the ink that is mixed into the colour, close up and at a distance
_BROW_LIFT = np.array([
    (0.035, 0.03, 0.02, 0.01, 0.0),
    (-0.09, -0.08, -0.04, 0.0, 0.05),
    (0.09, 0.11, 0.11, 0.07, 0.03),
])  # fmt: skip
"""How far a smile, a frown and surprise raise a brow, in head units."""

# The iris, in eye widths.
_FILMED_IRIS = (0.22, 0.24)  # its radii
_GAZE_REACH = 0.24  # to either side
_TURNED_GAZE = 1.6  # a factor of the gaze in a three-quarter view, whose narrow eyes would hide it
_LOWERED = (0.2 * LOWERED_GAZE, 0.8 * LOWERED_GAZE)  # a ramp of the downward gaze
_LOWERED_IRIS = 0.16  # where the pupil then lies: near the lower lid
_LOWERED_ASIDE = 0.45  # a factor of the sideways gaze, which would hide it in a corner
_CONVERGENCE = 0.015  # towards the nose; parallel irises seem to diverge
_SIDE_GAZE = -0.25
# Its parts: a centre and two radii, in radii of the iris.
_IRIS = ellipse((0, 0), 1, 1)
_IRIS_INSIDE = ellipse((0, 0), 0.9, 0.92)
_IRIS_GLOW = ellipse((0, 0.72), 0.72, 0.45)
_IRIS_SHADOW = ellipse((0, -0.68), 1.3, 0.62)
_GLOW_GAIN = 1.8  # of the iris's colour
_IRIS_SHADE = 0.5  # the opacity of its shadow


@dataclass(frozen=True, eq=False)
class _Eye:
    """The shape of one eye in one frame. Lengths are in eye widths."""

    design: EyeDesign
    matrix: Array
    """Affine map from the eye's coordinates to the head's."""
    iris: Array
    """Affine map from the iris's coordinates to the eye's."""
    top: Array
    """The upper lid, from the inner corner outwards, [n, 2]."""
    bottom: Array
    height: float
    opened: float
    lowered: float
    """How far it looks down, 0..1."""
    boldness: float
    """A factor of the upper line's width."""


def draw_eyes(cel: Cel, face: Face, character: Character, palette: FacePalette, strength: float) -> None:
    """Draw the eyes and the brows. `strength` goes from the filmed proportions, 0, to anime's, 1."""
    choices = character.choices
    places = character.eyes
    design = mix_designs({choices.design: 1.0} if choices.design else character.designs)
    if choices.eyes is None:
        colour = palette.white.mean() * iris_colour(character.traits.iris, character.attire.glasses)
    else:
        colour = palette.white * choices.eyes
    detail = detail_of(cel)
    finish = finish_of(cel)
    for side, confidence in enumerate(character.visibility.eyes):
        if not confidence.level:
            continue
        growth = growth_of(confidence)
        eye = _shape_eye(cel, character, design, side, strength * growth)
        brow = _shape_brow(places.brows[side], design, character.expression, strength)
        half = cel
        if character.visibility.mesh.on and OUTWARDS[side] * face.yaw > _FAR_EYE[0]:
            bridge = face.mesh[_BRIDGE]
            half = cel.clipped(cel.shape(between(bridge, bridge + (OUTWARDS[side], 0))))
        half = half.through(eye.matrix)
        with cel.group(opacity_of(confidence)):
            with cel.group(1 - character.attire.dark_lenses):
                if eye.opened > SHUT:
                    _draw_eyeball(half, eye, colour, palette, detail, finish)
                _draw_lids(half, eye, character.traits, palette, detail, finish)
            _draw_brow(cel, lerp(places.brows[side], brow, growth), design, character, palette)


def _shape_eye(cel: Cel, character: Character, design: EyeDesign, side: int, strength: float) -> _Eye:
    places = character.eyes
    outwards = OUTWARDS[side]
    far = ramp(outwards * places.yaw, *_FAR_EYE)
    sideways = ramp(-outwards * places.yaw, *_SIDE_VIEW)
    distance = distance_of(cel)
    size, height = _proportion_eyes(character, design, strength, distance)
    size *= lerp(1, _SIDE_SIZE, sideways * strength)

    down = np.array([0, places.size * size * lerp(1, _FAR_HEIGHT, far)])
    width = max(places.widths[side] * float(lerp(size, 1, far)), _FINE)
    across = (outwards * width, 0) - down * np.interp(character.traits.eye_tilt, _FILMED_TILTS, _DRAWN_TILTS)
    centre = places.centres[side] + strength * _ANIME_SHIFT * (outwards * (1 - far), 1)

    radii = np.multiply(design.iris, (1, height)) * lerp(1, DISTANT.iris_gain, distance)
    radii = lerp(_FILMED_IRIS, np.maximum(radii, radii[0]), strength)
    opened = float(character.expression.eyes[side]) * (1 - character.expression.squint)
    doubt = max(sideways, 1 - character.visibility.mesh.level)
    radii[0] *= lerp(1, _DOUBTFUL_IRIS, doubt)
    height *= lerp(1, _DOUBTFUL_HEIGHT, doubt * strength * ramp(opened, *_WIDE_OPEN))
    right, drop = character.expression.gaze
    aside = np.clip(
        right * lerp(1, _TURNED_GAZE, ramp(abs(places.yaw), *_FAR_EYE)), -_GAZE_REACH, _GAZE_REACH
    )
    lowered = ramp(drop, *_LOWERED)
    if opened > SHUT:  # the shape of a lowered eye is narrow already
        opened = float(lerp(opened, 1, lowered))
    pupil = (
        lerp(outwards * aside, _SIDE_GAZE, sideways**2) * lerp(1, _LOWERED_ASIDE, lowered) - _CONVERGENCE,
        lerp(np.clip(drop, -LOWERED_GAZE, 0) - design.iris_lift * height, _LOWERED_IRIS, lowered),
    )
    boldness = max(float(lerp(1, DISTANT.line_gain, distance)), cel.pen / down[1] / max(design.upper_line))
    top, bottom = _shape_lids(character, design, height, opened, sideways, lowered)
    return _Eye(
        design=design,
        matrix=np.column_stack([across, down, centre]),
        iris=np.column_stack([np.diag(radii * (-outwards, 1)), pupil]),
        top=top,
        bottom=bottom,
        height=height,
        opened=opened,
        lowered=lowered,
        boldness=boldness,
    )


def _proportion_eyes(character: Character, design: EyeDesign, strength: float, distance: float) -> Array:
    """The drawn width divided by the filmed one, and the drawn height divided by the drawn width."""
    traits = character.traits
    glasses = character.attire.glasses
    person = [1, np.clip(traits.eye_opening, *_OPENINGS), traits.age, traits.lashes, glasses]
    width = min(design.width * (_OWN_WIDTH @ person), _WIDEST / character.eyes.size)
    height = design.height * (_OWN_HEIGHT @ person)
    distant = width * DISTANT.eye_gain, max(height, (height + DISTANT.eye_height) / 2)
    return lerp((1, _FILMED_HEIGHT @ person), lerp((width, height), distant, distance), strength)


def _shape_lids(
    character: Character, design: EyeDesign, height: float, opened: float, sideways: float, lowered: float
) -> tuple[Array, Array]:
    """The upper and the lower lid. A smile raises the lower one, and a laugh arches a closed eye."""
    expression = character.expression
    apex = _APEX * np.clip(character.traits.eye_apex, -_APEX_REACH, _APEX_REACH)
    x = np.array([apex + design.upper_x, (0, *design.lower_x, 0)])
    y = np.array([design.upper_y, (0, *design.lower_y, 0)])
    y[0] += expression.frown * _FROWN_DROP
    y = lerp(y, (_SIDE_UPPER_Y, _SIDE_LOWER_Y), sideways)
    y[1] -= expression.smile * min(opened, 1) * _SMILE_LIFT
    y *= height
    bow = 1 - (2 * x) ** 2
    corners, sag = np.transpose([_LOWERED_UPPER, _LOWERED_LOWER])[..., None]
    y = lerp(y, corners + sag * bow, _LOWERED_SHARE * lowered)
    corners, sag = lerp(_RESTING, _LAUGHING, ramp(expression.smile, *_LAUGH) if expression.parted else 0)
    shut = corners + sag * bow
    upper = np.column_stack([x[0], lerp(shut[0], y[0], opened)])
    lower = np.column_stack([x[1], lerp(shut[1], y[1], lerp(_LOWER_LID_SHUT, 1, opened))])
    lower[[0, -1]] = upper[[0, -1]]
    return curve(upper), curve(lower)


def _draw_eyeball(
    cel: Cel, eye: _Eye, colour: Array, palette: FacePalette, detail: float, finish: float
) -> None:
    design = eye.design
    white = cel.shape(between(eye.top, eye.bottom))
    cel.paint(white, palette.white)
    ball = cel.clipped(white)
    iris = ball.through(eye.iris)
    iris.fill(_IRIS, lerp(colour * _IRIS_SHADE, palette.ink, detail))
    if detail:
        inside = iris.shape(_IRIS_INSIDE)
        iris.paint(inside, colour, detail)
        inner = iris.clipped(inside)
        inner.fill(_IRIS_GLOW, colour * _GLOW_GAIN / max(colour.max() * _GLOW_GAIN, 1), design.gloss * detail)
        inner.fill(_IRIS_SHADOW, palette.ink, _IRIS_SHADE * design.gloss * detail)
        inner.fill(design.pupil * _IRIS, palette.ink, detail)
    if finish:
        shadow = between(eye.top - (0, _FINE), eye.top + (0, _LID_SHADOW_DEPTH * eye.height * eye.opened))
        ball.multiply(ball.shape(shadow), _LID_SHADOW, finish)
        _draw_reflection(iris, design.glint, palette, finish)
    _draw_reflection(
        iris, design.spark, palette, 1 - eye.lowered**2
    )  # it would seem to meet the viewer's eye


def _draw_reflection(iris: Cel, oval: Oval, palette: FacePalette, opacity: float) -> None:
    x, y, width, height = oval
    if width:
        iris.fill(ellipse((x, y), width, height), palette.highlight, opacity)


def _draw_lids(
    cel: Cel, eye: _Eye, traits: FaceTraits, palette: FacePalette, detail: float, finish: float
) -> None:
    design = eye.design
    top = eye.top
    heavy = ramp(traits.lashes, *_HEAVY_FROM)
    widths = np.multiply(design.upper_line, eye.boldness) + heavy * _HEAVY_LINE
    widths *= lerp(_SHUT_LINE, 1, eye.opened)
    upwards = np.column_stack([top[:, 0] * _LINE_FAN, -np.ones(len(top))])
    edge = top + curve(widths[:, None]) * upwards
    if traits.eye_shadow:
        cel.fill(between(top, edge + _EYE_SHADOW * upwards), palette.of(traits.lids), traits.eye_shadow)
    raised = min(eye.opened, 1 - eye.lowered)
    folded = finish * raised * float(lerp(*design.crease, traits.crease))
    if opacity := max(folded, detail * eye.lowered * _LOWERED_CREASE):
        above = _CREASE_ABOVE + (1 - raised) * _LID_DOME * (1 - (2 * top[:, :1]) ** 2)
        cel.fill(stroke((edge - above * (0, 1))[_CREASE], _CREASE_WIDTHS, _FINE), palette.line, opacity)
    if eye.opened > SHUT and detail:
        cel.fill(stroke(eye.bottom, design.lower_line), palette.ink, detail)
    wing = top[-1] + design.wing + heavy * _HEAVY_WING
    line = np.vstack([edge[:_WING_ROOT], wing, top[::-1] + (0, _FINE / 2)])
    lash = lerp(_SHUT_LASH, _OPEN_LASH, raised)
    lashes = [
        root + heavy * detail * stroke(lash, _LASH_WIDTHS) for root in edge[_LASH_ROOTS] if heavy * detail
    ]
    cel.paint(cel.shape(line, *lashes), palette.ink)


def _shape_brow(filmed: Array, design: EyeDesign, expression: Expression, strength: float) -> Array:
    """The design's arch, with the place, the slope and some of the curve of the filmed brow."""
    chord = np.linspace(filmed[0], filmed[-1], len(filmed))
    arch = (filmed - chord) * (0, 1)
    along = curve(np.linspace(*design.brow_span, len(design.brow_arch))[:, None])
    designed = lerp(filmed[0], filmed[-1], along) + lerp(arch.mean(0), arch, _BROW_LIKENESS)
    acting = (expression.smile, expression.frown, expression.surprise) @ _BROW_LIFT
    lift = curve(np.outer(acting + np.multiply(design.brow_arch, strength), (0, 1)))
    return np.asarray(lerp(filmed, designed, strength) - lift)


def _draw_brow(cel: Cel, path: Array, design: EyeDesign, character: Character, palette: FacePalette) -> None:
    traits = character.traits
    thinnest = _THINNEST_BROW * cel.pen / max(design.brow_line)
    outline = stroke(path, design.brow_line, max(traits.brow_thickness, thinnest))
    colour = lerp(palette.of(traits.brow), palette.ink, lerp(*_BROW_INK, distance_of(cel)))
    cel.fill(outline, colour)
