"""The skin of a face: one paint and one shadow tone between the style's lines, and the line of the jaw."""

from __future__ import annotations

from dataclasses import replace

import cv2
import numpy as np

from scenivid.effects.people.cel import Cel, Mask, between, stroke
from scenivid.effects.people.face import GRID, JAW, TO_GRID, Face
from scenivid.effects.people.geometry import Array, curve, map_points, profile, sample_at
from scenivid.effects.people.matte import SkinMatte, extent
from scenivid.effects.people.palette import SHADOW_FROM, FacePalette
from scenivid.imaging.colour import LUMA
from scenivid.imaging.filters import fast_blur, gradient, ramps, to_uint8
from scenivid.imaging.planes import cv

# Artwork, from one end of the jaw to the other.
_JAW_WIDTHS = 0.1, 1.0, 1.3, 1.1, 1.3, 1.0, 0.1
_CHIN_SHADOW = 0.0, 0.3, 0.38, 0.3, 0.0
"""How far the chin's shadow falls, in head units."""

_DETAIL_PX = 9
"""Side of the median filter on the head grid. What it removes is a line, a rim, a letter or a jewel."""
_DARK_LINE, _BRIGHT_LINE = (0.84, 0.68), (1.3, 1.5)
"""Brightness of such a detail divided by that around it, from which it begins to stay and stays in full."""
_JAW_SEARCH = np.linspace(-0.12, 0.12, 13)
"""Distances from the mesh's jaw at which the style's own line is looked for, in head units."""


def paint_skin(
    cel: Cel, face: Face, matte: SkinMatte, styled: Array, palette: FacePalette, mouth: bool
) -> Mask:
    """Paint the skin on a cel in head coordinates, and return where features may be drawn.

    Args:
        styled: the cel on the head grid, RGB.
        mouth: whether the nose and the mouth are painted over, besides the eyes and the brows.
    """
    grid, luma = cel.through(GRID), np.asarray(styled @ LUMA, np.float32)
    features, opacity = matte.upper, extent(face)
    if mouth:
        features = np.maximum(features, matte.lower)
    else:
        rows = np.arange(len(luma), dtype=np.float32)[:, None]
        opacity = opacity * ramps(rows, *map_points(TO_GRID, face.mesh[[1, 195]])[:, 1])
    bare = grid.region(fast_blur(np.maximum(matte.skin, features), 0.8) - 0.5) * grid.image(opacity)
    around = grid.image(cv.medianBlur(to_uint8(luma), _DETAIL_PX) / np.float32(255))
    ratio = (cel.canvas.luma[around.window] + 0.03) / (around.values + 0.03)
    lines = replace(around, values=ramps(ratio, *_DARK_LINE) + ramps(ratio, *_BRIGHT_LINE))
    lines.erase(grid.image(ramps(features, 0.2, 0.7)))
    cover = replace(bare, values=bare.values * (1 - lines.values))

    shadow = grid.region(SHADOW_FROM - matte.light)
    jaw = _find_jaw(face, luma)
    if mouth:
        shadow.add(cel.shape(between(jaw, jaw + profile(_CHIN_SHADOW, len(jaw)) * (0, 1))))
    cel.paint(cover, palette.skin)
    cel.paint(shadow, palette.shade, 1, cover)
    if mouth:
        replace(cel, saturation=palette.saturation).fill(
            stroke(jaw, _JAW_WIDTHS, cel.pen), palette.line, 1, cover
        )
    return cover


def _find_jaw(face: Face, luma: Array) -> Array:
    """The mesh's jaw, moved onto the line or the edge that the style has near it, so that there is one."""
    jaw = curve(face.outline[2 : len(JAW) - 2])[::3]
    normals = np.gradient(jaw, axis=0)[:, ::-1] * (1, -1)
    normals /= np.linalg.norm(normals, axis=1, keepdims=True) + 1e-6
    smooth = fast_blur(luma, 1.5)
    evidence = (np.maximum(smooth - luma, 0) + gradient(smooth)) / (smooth + 0.1)
    found = sample_at(evidence, map_points(TO_GRID, jaw + _JAW_SEARCH[:, None, None] * normals))
    weights = (cv.blur(found, (5, 1)) + 0.02) ** 4
    offsets = (_JAW_SEARCH @ weights / weights.sum(0))[:, None]
    return np.asarray(jaw + normals * cv.GaussianBlur(offsets, (1, 9), 2, borderType=cv2.BORDER_REPLICATE))
