"""Paints the background without steps where nothing is drawn, and with little ink on foliage and corners.

Lengths are in half-resolution pixels.
"""

from __future__ import annotations

from dataclasses import replace

from scenivid.anime.drawing.colours import Reduced
from scenivid.anime.drawing.directions import Direction, structure
from scenivid.anime.drawing.layers import Layers
from scenivid.anime.drawing.regions import HAZE, Regions, TextureMask
from scenivid.anime.drawing.surfaces import Surfaces
from scenivid.imaging.fields import Field, Value, coarse_blur, gaussian_filter, shrink, split
from scenivid.imaging.pointwise import clip, lerp, pointwise, rise, smooth_rise

_AIRBRUSH = 0.9
"""How far the blank and the blurred parts of the background become smooth gradients."""
_SHARP_AIRBRUSH = 0.4
"""The same for faint, sharp detail, such as the folds of a white curtain."""
_AIRBRUSH_RANGES = (7.5,)
_AIRBRUSH_BARRIER = 0.5
"""The blur that makes them."""
_LINE_WINDOW = 7.0
_UNDRAWN = (0.02, 0.0)
"""A sigma, and the coverage by sharp lines within it over which a part becomes blank."""
_CEL_WINDOW = 3.0
_BESIDE_CEL = (0.2, 0.05)
"""A blur of the matte, and its levels at which a line belongs to a cel, and to the background."""
_INK_ON_FOLIAGE = 0.15
"""Share of its opacity that a stroke keeps in a texture of the background."""
_INK_OFF_EDGES = 0.1
"""The same where it leaves the image's edges. The model rounds corners, which would make buildings melt."""
_INK_ON_PALE = 0.15
_PALE = (0.35, 0.58)
"""The same on clouds and distant hills, which have no outlines, and the luma over which they begin."""
_FAINT = (0.03, 0.01)
"""The squared slope of the lightness over which a pale edge becomes one of theirs, and not a building's."""
_ALIGNED = (0.4, 0.85)
"""Cosine of twice the angle between a line and those edges, over which it comes to follow them."""
_EDGE_WINDOW = 3.0
_NO_EDGE = 1e-4
"""Sigma of the image's structure tensor, and the squared slope below which it contradicts no line."""


def paint_background(
    surfaces: Surfaces, image: Reduced, regions: Regions, along: Direction, focus: Value, layers: Layers
) -> Surfaces:
    """Change the surfaces of the background. `along` is the sketch's, and `focus` is from `measure_focus`."""
    smooth = regions.barriers.blur(image.lightness, _AIRBRUSH_RANGES, _AIRBRUSH_BARRIER)
    apart = rise(coarse_blur(layers.cel, _CEL_WINDOW), _BESIDE_CEL)
    drawn = coarse_blur(_background_ink(image.line, focus, apart), _LINE_WINDOW)
    lit, depth, flatness = _airbrush(surfaces, smooth, drawn, focus, regions.texture, layers)
    edges = gaussian_filter(shrink(structure(image.lightness)), _EDGE_WINDOW / 2, tail=2.0)
    xx, xy, yy = split(edges)
    opacity = _thin_ink(
        surfaces.pen.opacity, _alignment(along, xx, xy, yy), apart, regions.texture, image.luma, xx + yy
    )
    return replace(
        surfaces, lit=lit, depth=depth, flatness=flatness, pen=replace(surfaces.pen, opacity=opacity)
    )


@pointwise
def _background_ink(line: Field, focus: Value, apart: Field) -> Field:
    """Sharp lines, except for silhouettes: those would get a halo of flat paint."""
    return clip(line - HAZE) * focus * apart


@pointwise
def _airbrush(
    surfaces: Surfaces,
    smooth: Field,
    drawn: Field,
    focus: Value,
    texture: TextureMask,
    layers: Layers,
) -> tuple[Field, Field, Field]:
    share = _AIRBRUSH * layers.background * smooth_rise(drawn, _UNDRAWN) * (1 - texture.dense)
    lit = lerp(surfaces.lit, smooth, share)
    depth = surfaces.depth * (1 - share)
    flatness = lerp(surfaces.flatness, lerp(_AIRBRUSH, _SHARP_AIRBRUSH, focus), share)
    return lit, depth, flatness


@pointwise
def _alignment(along: Direction, xx: Field, xy: Field, yy: Field) -> Field:
    """1 where the lines follow the edges that have this structure tensor, and 0 at corners."""
    x, y = along
    agreement = (xx - yy) * (y * y - x * x) - 4 * xy * x * y
    return rise((agreement + _NO_EDGE) / (xx + yy + _NO_EDGE), _ALIGNED)


@pointwise
def _thin_ink(
    opacity: Field, alignment: Field, apart: Field, texture: TextureMask, luma: Field, edge: Field
) -> Field:
    kept = lerp(1, _INK_ON_FOLIAGE, texture.merging) * lerp(_INK_OFF_EDGES, 1, alignment)
    kept = kept * lerp(1, _INK_ON_PALE, rise(luma, _PALE) * rise(edge, _FAINT))
    return opacity * lerp(1, kept, apart)
