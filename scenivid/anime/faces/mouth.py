"""The mouth. Lengths are in head units, and the widths of strokes are in pens."""

# ruff: noqa: RUF005  # a tuple added to an array is an offset, not a concatenation
from __future__ import annotations

import numpy as np

from scenivid.anime.faces.cel import Cel, between
from scenivid.anime.faces.character import Character
from scenivid.anime.faces.distance import detail_of, distance_of
from scenivid.anime.faces.features import TAPER
from scenivid.anime.faces.palette import FacePalette
from scenivid.imaging.filters import ramp
from scenivid.imaging.geometry import Array, curve, ellipse, lerp
from scenivid.perception.faces.expression import Expression
from scenivid.perception.faces.face import LIP_BOTTOM, LIP_TOP, MOUTH_BOTTOM, MOUTH_TOP, OUTWARDS, Face
from scenivid.perception.faces.traits import PLAIN_TRAITS
from scenivid.perception.faces.visibility import growth_of, opacity_of

# Shape.
_EDGES = np.array([LIP_TOP, MOUTH_TOP, MOUTH_BOTTOM, LIP_BOTTOM])[:, [0, 1, 3, 4, 5, 6, 7, 9, 10]]
_CORNERS = np.array([1, 0.65, 0.18, 0.05, 0, 0.05, 0.18, 0.65, 1])  # how far each point follows the corners
_CORNER_LIFT = (0.01, 0.06, -0.04)  # at rest, in a smile and in a frown: a line lacks the cheeks' help
_ANIME_WIDTH = 0.76  # a share of the filmed one
_ANIME_GRIN = 0.8  # the same for a broad smile
_ANIME_POUT = 0.62  # the same for pursed lips
_ANIME_FULLNESS = 0.76  # lips shrink as the mouth does, which keeps their proportions
_ANIME_LIFT = 0.025  # towards the nose, as the lower face is shorter
_GRIN_ROOM = (-0.5, -0.5, 0.7, 0.7)  # how far each edge moves, in pens, so that no line hides the teeth
_GRIN_FROM = (0.2, 0.6)  # a ramp of the smile to that
_GRIN_GAP = (0.04, 0.12)  # the same for `Face.gap`, so that the lips part gradually

# Lines.
_UPPER_WIDTHS = (0.7, 1.5, 1.0, 1.1, 0.8, 1.1, 1.0, 1.5, 0.7)
_PLAIN_WIDTH = 0.8  # in their place on a face without fine strokes, whose pen is wide
_LOWER_WIDTHS = (1.0, 0.7, 0.4, 0.7, 1.0)
_FULL_LIPS = (0.16, 0.36)  # a ramp of `Face.lip_thickness` to the opacity of a line under the lower lip
_POUT_LINE = np.array([(0.07, -0.09), (-0.02, 0.0), (0.07, 0.09)])  # from a corner
_POUT_FROM = (0.5, 1.0)  # a ramp of `Expression.pout` to its opacity

# Paint.
_LIPSTICK = (1.3, 1.9)  # a ramp of the lips' red divided by their green
_BOLD_LIPSTICK = (0.4, 0.7)  # a ramp of the difference from plain lips in log RGB; it keeps any colour
_LIP_COVER = (0.4, 0.9)  # the opacity of bare lips and of lipstick
_DISTANT_COVER = 0.5  # the share of their opacity that distant lips keep
_PALEST_LIPS = (0.95, 0.78, 0.84)  # factors of the skin's RGB
_DARKEST_LIPS = (0.72, 0.2, 0.2)  # anything darker was a moustache or a shadow
_THROAT = (0.4, 0.12, 0.15)  # factors of white
_TONGUE = (0.82, 0.42, 0.43)
_TONGUE_RADII = (0.3, 0.45)  # shares of the opening's width and height
_TEETH = (0.05, 0.75)  # a ramp of `Expression.teeth` to their share of that height


def draw_mouth(cel: Cel, face: Face, character: Character, palette: FacePalette, strength: float) -> None:
    """The lips in the person's colour, and a line or an opening between them."""
    confidence = character.visibility.mouth
    if not confidence.level:
        return
    expression = character.expression
    detail = detail_of(cel)
    upper, top, bottom, lower = _shape_mouth(face, expression, strength, growth_of(confidence), cel.pen)
    filmed = character.traits.lips
    bold = ramp(np.ptp(np.log(filmed / PLAIN_TRAITS.lips)), *_BOLD_LIPSTICK) * (1 - character.attire.beard)
    # A beard hides the filmed lips.
    natural = lerp(filmed.clip(_DARKEST_LIPS, _PALEST_LIPS), PLAIN_TRAITS.lips, character.attire.beard)
    lips = lerp(natural, filmed, bold)
    lipstick = max(ramp(lips[0] / lips[1], *_LIPSTICK), bold, expression.pout)
    cover = float(lerp(*_LIP_COVER, lipstick) * lerp(1, _DISTANT_COVER, distance_of(cel)))
    under_lip = lower[len(lower) // 3 : -(len(lower) // 3)]
    with cel.group(opacity_of(confidence)):
        cel.fill(between(upper, lower), palette.of(lips), cover)
        cel.line(under_lip, TAPER, palette.line, detail * ramp(face.lip_thickness, *_FULL_LIPS))
        if expression.parted:
            draw_opening(cel, top, bottom, expression.teeth, palette.white, palette.line)
        cel.line(top, lerp(_PLAIN_WIDTH, _UPPER_WIDTHS, detail).tolist(), palette.line)
        for corner, outwards in zip(top[[0, -1]], OUTWARDS, strict=True):
            path = curve(corner + _POUT_LINE * (outwards, 1))
            cel.line(path, TAPER, palette.line, detail * ramp(expression.pout, *_POUT_FROM))


def draw_opening(cel: Cel, top: Array, bottom: Array, teeth: float, white: Array, line: Array) -> None:
    """Draw the gap between two lips. Teeth are always opaque; where less of them shows, they are shorter."""
    middle = len(top) // 2
    gap = bottom[middle, 1] - top[middle, 1]
    opening = cel.shape(between(top, bottom))
    cel.paint(opening, white * _THROAT)
    inside = cel.clipped(opening)
    radii = np.multiply(_TONGUE_RADII, (np.ptp(bottom[:, 0]), gap))
    inside.fill(ellipse(bottom[middle], *radii), white * _TONGUE)
    inside.fill(between(top - (0, cel.pen), top[3:-3] + (0, gap * ramp(teeth, *_TEETH))), white)
    cel.line(bottom, _LOWER_WIDTHS, line)


def _shape_mouth(
    face: Face, expression: Expression, strength: float, growth: float, pen: float
) -> list[Array]:
    """The outer and inner edges of both lips, from the top down. With a `growth` of 0, they are as filmed.

    Heights are those of the face seen from the front. The lips wrap around the teeth, so from below their
    corners droop, and a line that followed them would turn a smile into a grimace.
    """
    filmed = face.mesh[_EDGES]
    x = filmed[..., 0]
    y = face.frontal[_EDGES, 1] - np.dot(_CORNER_LIFT, (1, expression.smile, expression.frown)) * _CORNERS
    y += (filmed[..., 1] - y)[1:3, 1:-1].mean() - _ANIME_LIFT * strength
    grin = expression.parted * ramp(expression.smile, *_GRIN_FROM) * ramp(face.gap, *_GRIN_GAP)
    y += grin * pen * np.outer(_GRIN_ROOM, 1 - _CORNERS**2)
    width = lerp(lerp(_ANIME_WIDTH, _ANIME_GRIN, expression.smile), _ANIME_POUT, expression.pout)
    width = lerp(1, width, strength)
    upper, top, bottom, lower = lerp(filmed, np.dstack([lerp(x.mean(), x, width), y]), growth)
    top[[0, -1]] = bottom[[0, -1]] = upper[[0, -1]]
    if not expression.parted:
        top = bottom = (top + bottom) / 2
    fullness = lerp(1, _ANIME_FULLNESS, strength * growth)
    return [curve(edge) for edge in (lerp(top, upper, fullness), top, bottom, lerp(bottom, lower, fullness))]
