"""The mouth. Lengths are in head units, and the widths of strokes are in pens."""

# ruff: noqa: RUF005  # a tuple added to an array is an offset, not a concatenation
from __future__ import annotations

import numpy as np

from scenivid.anime.faces.cel import Cel, between, edge_distance
from scenivid.anime.faces.character import Character
from scenivid.anime.faces.distance import detail_of
from scenivid.anime.faces.features import TAPER
from scenivid.anime.faces.palette import FacePalette
from scenivid.anime.faces.zones import BORDER
from scenivid.imaging.colour import LUMA
from scenivid.imaging.geometry import Array, curve, ellipse, lerp, profile
from scenivid.imaging.ramps import ramp
from scenivid.perception.faces.expression import Expression
from scenivid.perception.faces.face import LIP_BOTTOM, LIP_TOP, MOUTH_BOTTOM, MOUTH_TOP, OUTWARDS, Face
from scenivid.perception.faces.visibility import erasure_of, growth_of, opacity_of

# Shape.
_EDGES = np.array([LIP_TOP, MOUTH_TOP, MOUTH_BOTTOM, LIP_BOTTOM])[:, [0, 1, 3, 4, 5, 6, 7, 9, 10]]
_CORNERS = np.array([1, 0.65, 0.18, 0.05, 0, 0.05, 0.18, 0.65, 1])  # how far each point follows the corners
_CORNER_LIFT = (0.01, 0.06, -0.04)  # at rest, in a smile and in a frown: a line lacks the cheeks' help
_GRIN_LIFT = 0.045  # added to that of a smile which shows teeth; a gentle one would become a smirk
_ANIME_WIDTH = 0.84  # a share of the filmed one
_ANIME_GRIN = 1.0  # the same for a grin
_ANIME_POUT = 0.72  # the same for pursed lips
_ANIME_LIFT = 0.025  # towards the nose, as the lower face is shorter
_GRIN_ROOM = (-0.5, -0.5, 1.3, 1.0)  # how far each edge moves, in pens, so that no line hides the teeth
_GRIN_FROM = (0.2, 0.6)  # a ramp of the smile to that
_GRIN_GAP = (0.04, 0.12)  # the same for `Face.gap`, so that the lips part gradually
_LOWER_LIP = (0, 0, 1, 1)  # the edges that move when they do

# Lines.
_UPPER_WIDTHS = (0.7, 1.5, 1.0, 1.1, 0.8, 1.1, 1.0, 1.5, 0.7)
_PLAIN_WIDTH = 0.8  # in their place on a face without fine strokes, whose pen is wide
_LOWER_WIDTHS = (1.0, 0.7, 0.4, 0.7, 1.0)
_FULL_LIPS = (0.2, 0.29)  # a ramp of `Face.lip_thickness` from thin lips to full ones
_LINE_ROOM = (0, 0.7, 0.7, 0.7, 0)  # added to thin lips with lipstick, which the line would hide
_UNDER_LIP = 0.7  # the opacity of a line under those
_POUT_LINE = np.array([(0.07, -0.09), (-0.02, 0.0), (0.07, 0.09)])  # from a corner
_POUT_FROM = (0.5, 1.0)  # a ramp of `Expression.pout` to its opacity

# Paint.
_UNMIXING = 0.9  # the saturation that lipstick gains, since blur has mixed skin into narrow lips
_LIP_COVER = (0.4, 0.75)  # the opacity of thin bare lips and of full ones
_DARK_SKIN = (0.55, 0.35)  # a ramp of the skin's luma over which lips become opaque, or they wouldn't show
_LIGHT_LIPS = ((0.86, 0.66, 0.69), (1.0, 0.8, 0.86))
_DARK_LIPS = ((1.0, 0.78, 0.9), (1.2, 0.88, 1.05))
"""The darkest and the palest bare lower lip on light skin and on dark skin, as factors of its RGB."""
_UPPER_LIP = ((0.88, 0.84, 0.86), (0.66, 0.68, 0.68))
"""Factors of that on each skin, because it faces away from the light."""
_GLOSS = ellipse((0.06, 0), 0.06, 0.016)  # on the middle of the lower lip
_GLOSS_OPACITY = 0.3
_THROAT = (0.4, 0.12, 0.15)  # factors of white
_TONGUE = (0.82, 0.42, 0.43)
_TONGUE_RADII = (0.3, 0.4)  # shares of the opening's width and height

# Teeth.
_TEETH = (0.05, 0.75)  # a ramp of `Expression.teeth` to the share of the opening that they may fill
_UPPER_TEETH = 0.1  # their height
_BARED = 0.28  # the `Face.gap` of the broadest grin; it grows with the square of the smile
_JAWS_CLOSED = (0.06, 0.0)  # a ramp of the gap that the smile doesn't explain

# The grin of a profile. Its size follows the standard deviations of the parser's mouth.
_PARSED = (0.4, 0.8)  # a ramp of the peak of `SkinMatte.mouth` to its opacity
_LIPS_GAIN = 3.0  # a factor of that plane, so that its edge lies around the lips
_PARSED_SIZE = (1.8, 3.5)  # half of its width, and its height with the lips
_PARSED_LIPS = 0.2
_PARSED_GAP = (0.13, 0.22)  # the range of what is left between them
_GRIN_X = np.linspace(-1, 1, 9)
_GRIN_Y = np.array([-0.35 - 0.3 * _GRIN_X**2, 0.65 - 1.3 * _GRIN_X**2])  # its edges, in gaps
_FAR_CORNER = 0.7  # how far its middle moves forwards in full profile, in half widths
_SIDE_VIEW = (0.6, 0.95)  # a ramp of the yaw to that


def draw_mouth(cel: Cel, face: Face, character: Character, palette: FacePalette, strength: float) -> None:
    """The lips in the person's colour, and a line or an opening between them."""
    confidence = character.visibility.mouth
    if not confidence.level:
        return
    expression = character.expression
    detail = detail_of(cel)
    upper, top, bottom, lower = _shape_mouth(face, expression, strength, growth_of(confidence), cel.pen)
    dark = ramp(palette.skin @ LUMA, *_DARK_SKIN)
    full = max(ramp(face.lip_thickness, *_FULL_LIPS), expression.pout)
    lips, lipstick = _mix_lips(character, palette, dark, full)
    bold = max(lipstick, dark)
    cover = float(lerp(lerp(*_LIP_COVER, full), 1, bold))
    narrow = lipstick * (1 - full) * growth_of(confidence)
    swelling = narrow * cel.pen * profile(_LINE_ROOM, len(top)) * (0, 1)
    upper, lower = upper - swelling, lower + swelling
    under_lip = lower[len(lower) // 3 : -(len(lower) // 3)]
    gloss = _GLOSS + (bottom + lower)[len(lower) // 2] / 2
    with cel.group(opacity_of(confidence)):
        cel.fill(between(top, lower), lips, cover)
        cel.fill(between(upper, top), lips * lerp(*_UPPER_LIP, dark), cover)
        cel.fill(gloss, palette.white, detail * _GLOSS_OPACITY * max(lipstick, full * bold))
        cel.line(under_lip, TAPER, palette.line, detail * _UNDER_LIP * full)
        if expression.parted:
            closed = ramp(face.gap - _BARED * expression.smile**2, *_JAWS_CLOSED)
            tallest = float(lerp(_UPPER_TEETH, (bottom - top)[:, 1].max(), closed))
            draw_opening(cel, top, bottom, expression.teeth, tallest, palette.white, palette.line)
        cel.line(top, lerp(_PLAIN_WIDTH, _UPPER_WIDTHS, detail).tolist(), palette.line)
        for corner, outwards in zip(top[[0, -1]], OUTWARDS, strict=True):
            path = curve(corner + _POUT_LINE * (outwards, 1))
            cel.line(path, TAPER, palette.line, detail * ramp(expression.pout, *_POUT_FROM))


def draw_profile_grin(cel: Cel, character: Character, palette: FacePalette) -> None:
    """Teeth in place of the traced lips of a drawn profile. The silhouette cuts off their far half."""
    matte, visibility = character.matte, character.visibility
    opacity = character.expression.grin.shown.level * (
        erasure_of(visibility.drawn) - erasure_of(visibility.form)
    )
    if opacity <= 0:
        return
    centre, spread = matte.grid.measure_blob(matte.mouth**2, np.zeros(2))
    width, height = spread * _PARSED_SIZE
    gap = np.clip(height - _PARSED_LIPS, *_PARSED_GAP)
    yaw = character.eyes.yaw
    ahead = _FAR_CORNER * width * ramp(abs(yaw), *_SIDE_VIEW)
    x = np.sign(yaw) * ahead + (width + ahead) * _GRIN_X
    top, bottom = (curve(centre + np.column_stack([x, gap * y])) for y in _GRIN_Y)
    grid = cel.through(matte.grid.view.matrix)
    border = BORDER * matte.grid.unit  # the style's outline lies there
    lips = grid.region(np.minimum(edge_distance(_LIPS_GAIN * matte.mouth), matte.visible_edge - border))
    inside = cel.behind(grid.region_stencil(matte.visible_edge - border / 2))
    with inside.group(opacity * ramp(matte.mouth.max(), *_PARSED)):
        inside.paint(lips, palette.skin)
        inside.fill(between(top, bottom), palette.white)
        for edge in top, bottom:
            inside.line(edge, [_PLAIN_WIDTH] * 2, palette.line)


def _mix_lips(character: Character, palette: FacePalette, dark: float, full: float) -> tuple[Array, float]:
    """The paint of the lower lip, RGB, and 1 for lipstick. `dark` skin and `full` lips count as 1."""
    chosen = character.choices.lips
    if chosen is not None and chosen != "none":
        return palette.white * chosen, 1.0
    filmed = character.traits.lips
    lipstick = 0.0 if chosen else character.traits.lipstick * (1 - character.attire.beard)
    unmixed = filmed * (filmed / filmed.max()) ** (_UNMIXING * (1 - full))
    natural = filmed.clip(*lerp(_LIGHT_LIPS, _DARK_LIPS, dark))
    return palette.of(lerp(natural, unmixed, lipstick)), lipstick


def draw_opening(
    cel: Cel, top: Array, bottom: Array, teeth: float, tallest: float, white: Array, line: Array
) -> None:
    """Draw the gap between two lips. Teeth are always opaque; where less of them shows, they are shorter.

    Args:
        teeth: as in `Expression`.
        tallest: the most height that they have, however wide the mouth opens.
    """
    middle = len(top) // 2
    gap = bottom[middle, 1] - top[middle, 1]
    opening = cel.shape(between(top, bottom))
    cel.paint(opening, white * _THROAT)
    inside = cel.clipped(opening)
    radii = np.multiply(_TONGUE_RADII, (np.ptp(bottom[:, 0]), gap))
    inside.fill(ellipse(bottom[middle], *radii), white * _TONGUE)
    height = min(gap * ramp(teeth, *_TEETH), tallest)
    inside.fill(between(top - (0, cel.pen), top[3:-3] + (0, height)), white)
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
    missed = expression.grin.shown.level * max(_GRIN_GAP[1] - face.gap, 0)
    grin = expression.parted * ramp(expression.smile, *_GRIN_FROM) * ramp(face.gap + missed, *_GRIN_GAP)
    breadth = grin * expression.smile
    lift = np.dot(_CORNER_LIFT, (1, expression.smile, expression.frown)) + _GRIN_LIFT * breadth
    y = face.frontal[_EDGES, 1] - lift * _CORNERS
    y += (filmed[..., 1] - y)[1:3, 1:-1].mean() - _ANIME_LIFT * strength
    y += np.outer(grin * pen * np.array(_GRIN_ROOM) + missed * np.array(_LOWER_LIP), 1 - _CORNERS**2)
    width = lerp(lerp(_ANIME_WIDTH, _ANIME_GRIN, breadth), _ANIME_POUT, expression.pout)
    width = lerp(1, width, strength)
    upper, top, bottom, lower = lerp(filmed, np.dstack([lerp(x.mean(), x, width), y]), growth)
    top[[0, -1]] = bottom[[0, -1]] = upper[[0, -1]]
    if not expression.parted:
        top = bottom = (top + bottom) / 2
    return [curve(edge) for edge in (upper, top, bottom, lower)]
