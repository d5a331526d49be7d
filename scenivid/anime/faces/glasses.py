"""Glasses, on the landmarks, or around the eye of a profile.

Points are in head units, outwards and downwards from between the eyes, and the widths of strokes are in pens.
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.anime.faces.cel import Cel
from scenivid.anime.faces.character import Character
from scenivid.anime.faces.palette import FacePalette
from scenivid.imaging.geometry import Array, curve, invert, lerp, map_points
from scenivid.imaging.ramps import ramp
from scenivid.perception.faces.eye_places import EyePlaces
from scenivid.perception.faces.face import EYE_CORNERS, OUTWARDS, Face
from scenivid.perception.faces.glasses import PLAIN_RIMS, Rims
from scenivid.perception.faces.visibility import opacity_of

_ANGLES = np.linspace(0, 2 * np.pi, 49)  # around a lens, from the bottom inwards
_CIRCLE = np.column_stack([-np.sin(_ANGLES), np.cos(_ANGLES)])
_UPPER_RIM = slice(12, 37)
_CORNERS = (0.6, 0.95)  # a power of that circle's coordinates, for a square lens and for a round one
_MIDDLE = 0.54
_HALF_WIDTH = 0.43
_TAPER = (0.07, 0.02)  # the share by which each narrows towards the bottom
_TOPS = (-0.22, -0.3)
_BRIDGE = curve([(-0.13, -0.04), (0, -0.11), (0.13, -0.04)])
_HINGE = np.array([(0.96, -0.08)])
_EARS = [127, 356]  # the mesh points at which the temples end
_IN_FRONT = 0.27  # how far the middle of the frame stands out from the corners of the eyes
_WRAP = 0.14  # how far its ends bend back
_TEMPLE_IN_VIEW = (0.2, 0.05)  # the yaw at which a temple comes out from behind the head
_SIDE_MARGINS = (0.12, 0.1)  # by which a lens in profile reaches beyond its eye, in front and behind
_SIDE_TEMPLE = np.array([(0.0, -0.1), (0.55, -0.1), (1.15, -0.02)])  # from the rear of that lens
_SIDE_BRIDGE = curve([(0.0, -0.06), (-0.11, -0.1), (-0.22, -0.05)])  # from its front
_WIRE = 0.55
_THICK_UNITS = 0.055  # the widths of a wire frame, and of a thick one in head units
_LOWER_RIM = 0.8  # a factor of the latter at the bottom
_OUTLINES = (0.55, 1.2)  # added to each by the lines on both its sides
_LINE = 0.45  # a factor of its RGB, for those lines
_EDGE_WIDTH = 0.6
_EDGE_OPACITY = 0.4  # of the edge of a lens without a rim
_SHEEN = 0.1  # the opacity of white on a clear lens
_PALEST_TINT = 0.45  # of a dark lens, as a factor of the skin's RGB
_GLINT = np.array([(0.1, -0.4), (0.24, -0.4), (-0.1, 0.4), (-0.24, 0.4)])  # on it, from its middle
_GLINT_OPACITY = 0.16


def draw_glasses(cel: Cel, face: Face, character: Character, palette: FacePalette) -> None:
    """Draw on a cel in head coordinates. Without landmarks or an eye, the filmed glasses stay instead."""
    if not (worn := character.attire.glasses):
        return
    rims = character.matte.glasses or PLAIN_RIMS
    outline = _shape_lens(rims)
    if form := opacity_of(character.visibility.form):
        _draw_frame(cel, _shape_on_mesh(face, outline), rims, character, palette, worn * form)
    for side, eye in enumerate(character.visibility.eyes):
        if opacity := worn * (1 - form) * opacity_of(eye):
            _draw_frame(
                cel, _shape_around_eye(character.eyes, side, outline), rims, character, palette, opacity
            )


@dataclass(frozen=True, eq=False)
class _Frame:
    """Paths in head coordinates."""

    lenses: list[Array]
    bars: list[tuple[Array, float]]
    """The bridge and the temples, each with its opacity."""


def _shape_lens(rims: Rims) -> Array:
    power, taper, top = (float(lerp(*one, rims.roundness)) for one in (_CORNERS, _TAPER, _TOPS))
    x, y = (np.sign(_CIRCLE) * abs(_CIRCLE) ** power).T
    return np.column_stack([_MIDDLE + _HALF_WIDTH * x * (1 - taper * y), lerp(top, rims.depth, (y + 1) / 2)])


def _shape_on_mesh(face: Face, outline: Array) -> _Frame:
    bars = [(_project(face, _BRIDGE), 1.0)]
    for outwards, ear in zip(OUTWARDS, face.mesh[_EARS], strict=True):
        temple = np.vstack([_project(face, _HINGE * (outwards, 1)), ear])
        bars.append((temple, ramp(outwards * face.yaw, *_TEMPLE_IN_VIEW)))
    return _Frame([_project(face, outline * (outwards, 1)) for outwards in OUTWARDS], bars)


def _shape_around_eye(places: EyePlaces, side: int, outline: Array) -> _Frame:
    outwards = OUTWARDS[side]
    front, rear = np.add(_SIDE_MARGINS, places.widths[side] / 2)
    across = np.interp(outline[:, 0], (outline[:, 0].min(), outline[:, 0].max()), (-front, rear))
    temple = _SIDE_TEMPLE * (min(abs(places.yaw), 1), 1) + (rear, 0)
    paths = np.column_stack([across, outline[:, 1]]), temple, _SIDE_BRIDGE - (front, 0)
    lens, *bars = (places.centres[side] + path * (outwards, 1) for path in paths)
    return _Frame([lens], [(bar, ramp(outwards * places.yaw, *_TEMPLE_IN_VIEW)) for bar in bars])


def _draw_frame(
    cel: Cel, frame: _Frame, rims: Rims, character: Character, palette: FacePalette, opacity: float
) -> None:
    matte, lenses = character.matte, frame.lenses
    width = float(lerp(_WIRE, max(_THICK_UNITS / cel.pen, _WIRE), rims.weight))
    outline = float(lerp(*_OUTLINES, rims.weight))
    cel = cel.within(np.vstack([*lenses, *(path for path, _ in frame.bars)]), (width + outline) * cel.pen)
    cel = cel.clipped(cel.through(matte.grid.view.matrix).region(matte.unhidden_edge))
    glass = cel.shape(*lenses)
    cel.paint(glass, palette.white, opacity * _SHEEN)
    if dark := opacity * character.attire.dark_lenses:
        cel.paint(glass, palette.of(rims.tint * min(_PALEST_TINT / rims.tint.max(), 1)), dark)
        cel.paint(
            glass * cel.shape(*(lens.mean(0) + _GLINT for lens in lenses)),
            palette.white,
            dark * _GLINT_OPACITY,
        )

    chosen = character.choices.frames
    colour = np.minimum(palette.of(rims.colour), palette.white) if chosen is None else palette.white * chosen
    whole = (1 - rims.rimless) * (1 - rims.half_rim)
    strokes = [(path, np.full(2, width), share) for path, share in frame.bars]
    for lens in lenses:
        cel.line(lens, [_EDGE_WIDTH] * 2, palette.line, opacity * _EDGE_OPACITY * (1 - whole))
        strokes.append((lens, width * lerp(1, np.array([_LOWER_RIM, 1, _LOWER_RIM]), rims.weight), whole))
        strokes.append((lens[_UPPER_RIM], np.full(2, width), 1 - rims.rimless - whole))
    for paint, margin in (np.minimum(_LINE * colour, palette.line), outline), (colour, 0.0):
        for path, widths, share in strokes:
            cel.line(path, (widths + margin).tolist(), paint, opacity * share)


def _project(face: Face, points: Array) -> Array:
    """From the frame of the glasses to head coordinates."""
    solid = np.column_stack([points, _WRAP * points[:, 0] ** 2 - _IN_FRONT])
    in_frame = face.points[np.ravel(EYE_CORNERS)].mean(0) + face.unit * solid @ face.axes
    return map_points(invert(face.matrix), in_frame[:, :2])
