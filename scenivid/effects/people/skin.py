"""The skin of a face: one paint and one shadow tone between the style's lines, and the line of the jaw."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from scenivid.effects.people.cel import Cel, Mask, between, stroke
from scenivid.effects.people.face import GRID, TO_GRID, UNIT, Face
from scenivid.effects.people.geometry import Array, curve, map_points, mix, profile, sample_at
from scenivid.effects.people.matte import SkinMatte
from scenivid.effects.people.palette import FacePalette, saturate
from scenivid.imaging.colour import LUMA
from scenivid.imaging.filters import fast_blur, ramp, ramps, square, to_uint8
from scenivid.imaging.planes import cv

# Artwork. The values for the jaw and the chin run from left to right.
_JAW_WIDTHS, _JAW_CLEARANCE = (0.1, 1.0, 1.3, 1.1, 1.3, 1.0, 0.1), 0.14
_CHIN_SHADOW, _CHIN_SPREAD = (0.1, 0.36, 0.42, 0.36, 0.1), (-0.25, -0.1, 0, 0.1, 0.25)
"""How far the chin's shadow falls, and how far it spreads sideways, in head units."""
_FRINGE_HEIGHTS, _FRINGE_SHADOW = (-1.1, -0.7), (-0.06, 0.13)
"""How far the hair's shadow falls at two heights: hair that is swept back casts none."""
_SOFT_SHADOWS = [[54, 21, 162, 234, 93, 58, 136, 148], [284, 251, 389, 454, 323, 288, 365, 377]]
_HARD_SHADOWS = [[67, 104, 46, 31, 50, 207, 211, 148], [297, 333, 276, 261, 280, 427, 431, 377]]
"""Mesh points along the edge of the shadow on the left and on the right, in soft and in hard side light."""
_SIDE_LIGHT = 0.02, 0.45
"""`SkinMatte.side_light` for those two."""
_WHISKERS = 0.95, 0.72
"""Brightness divided by the paint's, from which facial hair begins to stay and stays in full."""

_DETAIL_PX = 9
"""Side of the median filter on the head grid. What it removes is a line, a rim, a letter or a jewel."""
_DARK_LINE, _BRIGHT_LINE = (0.84, 0.68), (1.3, 1.5)
"""Brightness of such a detail divided by that around it, from which it begins to stay and stays in full."""
_SAME_PAINT = 0.25, 0.1
"""Sums of the differences in RGB between which a stylized pixel becomes indistinguishable from the paint."""
_RIM_GAIN = 1.5
"""Added to the weight of a detail around glasses: a wire rim is hardly darker or brighter than skin."""


def paint_skin(
    cel: Cel, face: Face, matte: SkinMatte, styled: Array, palette: FacePalette, mouth: bool
) -> Mask:
    """Paint the skin on a cel in head coordinates, and return where features may be drawn.

    Args:
        styled: the cel on the head grid, RGB.
        mouth: whether the nose and the mouth are painted over, besides the eyes and the brows.
    """
    grid, luma = cel.through(GRID), np.asarray(styled @ LUMA, np.float32)
    opacity, jaw = matte.opacity, face.jaw + matte.jaw
    if not mouth:
        rows = np.arange(len(luma), dtype=np.float32)[:, None]
        opacity = opacity * ramps(rows, *map_points(TO_GRID, face.mesh[[1, 195]])[:, 1])
    # The style may end the hair a little farther out than the source does.
    spill = ramps(cv.transform(abs(styled - palette.skin), np.ones((1, 3))), *_SAME_PAINT)
    skin = matte.skin + spill * matte.hair * cv.dilate(matte.skin, square(4))
    bare = grid.region(fast_blur(skin, 0.8) - 0.5) * grid.image(opacity)
    around = grid.image(cv.medianBlur(to_uint8(luma), _DETAIL_PX) / np.float32(255))
    beneath = cel.canvas.luma[around.window]
    ratio = (beneath + 0.03) / (around.values + 0.03)
    if matte.rims.any():
        ratio += (ratio - 1) * grid.image(_RIM_GAIN * matte.rims).values
    lines = replace(around, values=ramps(ratio, *_DARK_LINE) + ramps(ratio, *_BRIGHT_LINE))
    lines.erase(grid.image(ramps(matte.plain, 0.2, 0.7)))
    if matte.beard.any():
        dark = ramps(beneath / float(palette.skin @ LUMA + 1e-3), *_WHISKERS)
        lines.add(replace(around, values=dark) * grid.image(matte.beard))
    else:  # the style's jaw line would double the drawn one
        lines.erase(cel.shape(stroke(jaw, _JAW_WIDTHS, _JAW_CLEARANCE)))
    cover = replace(bare, values=bare.values * (1 - lines.values))

    shadow = grid.region(_fringe_shadow(matte.hair))
    fall = np.hstack([profile(_CHIN_SPREAD, len(jaw)), profile(_CHIN_SHADOW, len(jaw))])
    shadow.add(cel.shape(between(jaw, jaw + fall)))
    shadow.add(cel.shape(_side_shadow(face, matte.side_light)), ramp(abs(matte.side_light), 0.03, 0.1))
    # The lit paint gets only the share that the shade leaves, or a soft edge of the shadow would have a halo.
    shadow *= cover
    cel.paint(replace(cover, values=(cover.values - shadow.values) / (1.0001 - shadow.values)), palette.skin)
    cel.paint(shadow, palette.shade)
    if mouth and not matte.beard.any():
        cel.fill(stroke(jaw, _JAW_WIDTHS, cel.pen), saturate(palette.line, palette.saturation), 1, bare)
    return cover


def _fringe_shadow(hair: Array) -> Array:
    """A field that is positive in the shadow of the hair."""
    points = np.indices(hair.shape, np.float32)[::-1].transpose(1, 2, 0)
    heights = GRID[1, 1] * np.arange(len(hair)) + GRID[1, 2]
    points[..., 1] -= UNIT * np.interp(heights, _FRINGE_HEIGHTS, _FRINGE_SHADOW)[:, None]
    return np.asarray(sample_at(fast_blur(hair, 1.5), points) - 0.5)


def _side_shadow(face: Face, light: float) -> Array:
    """The outline of the shadow on the darker side. The filmed shadow's own shape would look like a stain."""
    soft, hard = (face.mesh[sides[light < 0]] for sides in (_SOFT_SHADOWS, _HARD_SHADOWS))
    edge = curve(mix(soft, hard, ramp(abs(light), *_SIDE_LIGHT)))
    outside = np.copysign(2, -light)
    return np.vstack([(edge[0, 0] / 2, -2), edge, (outside / 4, 3), (outside, 3), (outside, -2)])
