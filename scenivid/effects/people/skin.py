"""The skin of a face: one paint and one shadow tone between the style's lines, and the line of the jaw."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

import numpy as np

from scenivid.effects.people.cel import Cel, Mask, between, stroke
from scenivid.effects.people.character import Character
from scenivid.effects.people.face import CHEEKS, GRID, GRID_HEIGHTS, TO_GRID, UNIT, Face
from scenivid.effects.people.geometry import Array, curve, map_points, mix, profile, sample_at
from scenivid.effects.people.head import FINE
from scenivid.effects.people.matte import SkinMatte
from scenivid.effects.people.palette import FacePalette
from scenivid.imaging.colour import LUMA
from scenivid.imaging.filters import fast_blur, ramp, ramps, square, to_uint8
from scenivid.imaging.planes import cv

# Artwork. The values for the jaw and the chin run from left to right.
_JAW_WIDTHS, _JAW_CLEARANCE = (0.1, 0.8, 0.8, 0.5, 0.8, 0.8, 0.1), 0.18
_CHIN_SHADOW, _CHIN_SPREAD = (0.1, 0.36, 0.42, 0.36, 0.1), (-0.25, -0.1, 0, 0.1, 0.25)
"""How far the chin's shadow falls, and how far it spreads sideways, in head units."""
_FRINGE_HEIGHTS, _FRINGE_SHADOW = (-1.1, -0.7), (-0.06, 0.13)
"""How far the hair's shadow falls at two heights: hair that is swept back casts none."""
_RIMS = [[103, 54, 162, 234, 93, 215, 136, 176], [332, 284, 389, 454, 323, 435, 365, 400]]
_TERMINATORS = [[67, 104, 53, 226, 101, 207, 211, 148], [297, 333, 283, 446, 330, 427, 431, 377]]
"""Mesh points along the edge of the narrowest and of the widest shadow on each side."""
_OUTSIDE, _FORM_OPACITY = np.array([(0.5, 3), (2, 3), (2, -2), (0.5, -2)]), 0.9
_SOCKETS = [[55, 193, 189, 157, 159, 223, 222, 55], [285, 417, 413, 384, 386, 443, 442, 285]]
_FLANKS = [[122, 196, 51, 45, 44, 220, 134, 236, 122], [351, 419, 281, 275, 274, 440, 363, 456, 351]]
_UNDER_NOSE = [60, 237, 1, 457, 290, 290, 326, 2, 97, 60]
_SHADED, _DEEP_SET, _SIDE_LIGHT = (-0.05, -0.45), (0.0, -0.6), (-0.02, 0.1)  # ramps of `SkinMatte.light`
_AMBIENT = 0.8  # so much of what both sides share is ignored, or their shadows would frame a mask
_AIRBRUSH, _AIRBRUSHED = 0.6, (-0.05, -0.8)  # a gradient that keeps some of the filmed relief

_DETAIL_PX = 9
"""Side of the median filter on the head grid. What it removes is a line, a rim, a letter or a jewel."""
_DARK_LINE, _BRIGHT_LINE = (-0.32, -0.16), (0.45, 0.25)
"""Contrast of such a detail with what is around it, at which it stays and at which it is painted over."""
_SAME_PAINT = 0.25, 0.1
"""Sums of the differences in RGB between which a stylized pixel becomes indistinguishable from the paint."""
_PLAIN, _BLACK = (0.2, 0.7), 0.03  # a ramp of `SkinMatte.plain`; added to a luma before a division
_RIM_GAIN = 1.5
"""Added to the weight of a detail around glasses: a wire rim is hardly darker or brighter than skin."""


def paint_skin(
    cel: Cel, face: Face, character: Character, styled: Array, palette: FacePalette, mouth: bool
) -> Cel:
    """Paint the skin on a cel in head coordinates, and return a cel that is clipped to it.

    Args:
        styled: the cel on the head grid, RGB.
        mouth: whether the nose and the mouth are painted over, besides the eyes and the brows.
    """
    matte = character.matte
    factor = cel.canvas.step if character.close_up and not character.glasses else 1  # rims would be jagged
    masks = _masks(cel.halve() if factor > 1 else cel, face, matte, styled, palette.skin, mouth)
    if not masks[1].values.size:  # the skin is outside the frame
        return cel.clipped(Mask())
    bare, cover, lit, shadow = (mask.scale(factor) for mask in masks)
    cel = replace(cel, saturation=palette.saturation)
    cel.paint(lit, palette.skin)
    cel.paint(shadow, palette.shade)
    cel.clipped(bare).line(face.jaw + matte.jaw, _JAW_WIDTHS, palette.line)
    return cel.clipped(cover)


def _masks(cel: Cel, face: Face, matte: SkinMatte, styled: Array, paint: Array, mouth: bool) -> list[Mask]:
    """Bare skin, the part of it that is painted over, and the opacities of the lit paint and the shade."""
    grid, luma = cel.through(GRID), np.asarray(styled @ LUMA, np.float32)
    opacity, jaw = matte.opacity, face.jaw + matte.jaw
    if not mouth:
        rows = np.arange(len(luma), dtype=np.float32)[:, None]
        opacity = opacity * ramps(rows, *map_points(TO_GRID, face.mesh[[1, 195]])[:, 1])
    # The style may end the hair a little farther out than the source does.
    spill = ramps(cv.transform(abs(styled - paint), np.ones((1, 3))), *_SAME_PAINT)
    skin = matte.skin + spill * matte.hair * cv.dilate(matte.skin, square(4))
    skin = fast_blur(skin * (opacity > 0), FINE)
    bare = cel.clipped(grid.region(skin - 0.5) * grid.image(opacity))
    around = bare.through(GRID).image(cv.medianBlur(to_uint8(luma), _DETAIL_PX) / np.float32(255) + _BLACK)
    detail = replace(around, values=(cel.canvas.luma[around.window] + _BLACK) / (around.values + 1e-6) - 1)
    detail.erase(grid.image(matte.rims), -_RIM_GAIN)  # a negative opacity amplifies
    cover = replace(detail, values=ramps(detail.values, *_DARK_LINE) * ramps(detail.values, *_BRIGHT_LINE))
    cover.add(grid.image(ramps(matte.plain, *_PLAIN)))
    cover.add(cel.shape(stroke(jaw, _JAW_WIDTHS, _JAW_CLEARANCE)))  # the style's line would double the jaw's
    covered = bare.clipped(cover)

    # All shadows share one mask, so that they don't add up where they overlap.
    shadow = covered.through(GRID).image(_AIRBRUSH * ramps(matte.light, *_AIRBRUSHED) + 1e-6)
    shadow.add(grid.region(_fringe_shadow(matte.hair) * (skin > 0) - 0.5))
    fall = np.hstack([profile(_CHIN_SPREAD, len(jaw)), profile(_CHIN_SHADOW, len(jaw))])
    for outline, depth in (between(jaw, jaw + fall), 1.0), *_form_shadows(face, matte.light):
        shadow.add(covered.shape(outline), depth)
    # The lit paint gets only the share that the shade leaves, or a soft edge of the shadow would have a halo.
    assert bare.clip is not None and covered.clip is not None
    shadow, cover = shadow * covered.clip, covered.clip
    lit = (cover.values - shadow.values) / (1.0001 - shadow.values) if cover.values.size else cover.values
    return [bare.clip, cover, replace(cover, values=lit), shadow]


def _fringe_shadow(hair: Array) -> Array:
    """Above one half in the shadow of the hair."""
    points = np.indices(hair.shape, np.float32)[::-1].transpose(1, 2, 0)
    points[..., 1] -= UNIT * np.interp(GRID_HEIGHTS, _FRINGE_HEIGHTS, _FRINGE_SHADOW)[:, None]
    return np.asarray(sample_at(fast_blur(hair, 2 * FINE), points))


def _form_shadows(face: Face, light: Array) -> Iterator[tuple[Array, float]]:
    """Outlines and opacities of designed shadows. The filmed ones only size them: they look like stains."""
    mesh, grid = face.mesh, map_points(TO_GRID, face.mesh)
    sides = sample_at(light, np.linspace(grid[_RIMS], grid[_TERMINATORS], 8))
    widths = ramps(sides - _AMBIENT * sides.max(1, keepdims=True), *_SHADED).mean(0)[..., None]
    cheeks = sample_at(light, grid[CHEEKS]).mean(1)
    for side, outwards in enumerate((-1, 1)):
        edge = curve(mix(mesh[_RIMS[side]], mesh[_TERMINATORS[side]], widths[side]))
        yield np.vstack([edge, _OUTSIDE * (outwards, 1)]), _FORM_OPACITY
        yield curve(mesh[_SOCKETS[side]]), ramp(sample_at(light, grid[_SOCKETS[side]]).mean(), *_DEEP_SET)
        yield curve(mesh[_FLANKS[side]]), _FORM_OPACITY * ramp(cheeks[1 - side] - cheeks[side], *_SIDE_LIGHT)
    yield curve(mesh[_UNDER_NOSE]), _FORM_OPACITY
