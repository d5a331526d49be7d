"""Paints the background without steps where nothing is drawn, and with little ink on foliage and corners.

Lengths are in half-resolution pixels.
"""

from __future__ import annotations

from dataclasses import replace

from scenivid.anime.drawing.colours import Reduced
from scenivid.anime.drawing.directions import Direction, structure, tangent
from scenivid.anime.drawing.layers import FLOOR, Layers
from scenivid.anime.drawing.pencil import Edges
from scenivid.anime.drawing.regions import HAZE, Regions, TextureMask
from scenivid.anime.drawing.surfaces import Surfaces
from scenivid.imaging.fields import Field, Value, coarse_blur, dilate, erode, gaussian_filter, shrink, split
from scenivid.imaging.filters import sharpen
from scenivid.imaging.pointwise import clip, lerp, maximum, minimum, pointwise, square
from scenivid.imaging.ramps import ramp, smoothstep

_AIRBRUSH = 0.9
"""How far the blank and the blurred parts of the background become smooth gradients."""
_SHARP_AIRBRUSH = 0.4
"""The same for faint, sharp detail, such as the folds of a white curtain."""
_AIRBRUSH_RANGES = (7.5,)
_AIRBRUSH_BARRIER = 0.5
"""The blur that makes them."""
_CRISP = 0.5
"""The amount of sharpening. More would amplify the grain that deflickering leaves."""
_LINE_WINDOW = 7.0
_UNDRAWN = (0.02, 0.0)
"""A sigma, and the coverage by sharp lines within it over which a part becomes blank."""
_CEL_WINDOW = 3.0
_BESIDE_CEL = (0.2, 0.05)
"""A blur of the matte, and its levels at which a line belongs to a cel, and to the background."""
_INK_ON_FOLIAGE = 0.35
"""How far a texture of the background counts as solid. A stroke keeps the square of that."""
_INK_OFF_EDGES = 0.1
"""What it keeps off the image's edges. The model rounds corners, which would make buildings melt."""
_PALE = (0.3, 0.5)
"""The least luma nearby over which clouds and distant hills begin, which have no outlines."""
_FAINT = (0.035, 0.012)
"""The squared slope of the lightness over which a pale edge becomes one of theirs, and not a building's."""
_ALIGNED = (0.4, 0.85)
"""Cosine of twice the angle between a line and those edges, over which it comes to follow them."""
_PENCIL_ON_SOFT = 0.55
"""Share of a pencil line that remains on foliage and pale things, for branches and white walls."""
_STRAIGHT = (0.1, 0.5)
"""The squared coherence over which edges get a pencil line."""
_EDGE_WINDOW = 2.0
_NO_EDGE = 1e-4
"""Sigma of the image's structure tensor, and the squared slope below which it contradicts no line."""


def paint_background(
    surfaces: Surfaces, image: Reduced, regions: Regions, along: Direction, focus: Value, layers: Layers
) -> tuple[Surfaces, Edges]:
    """Change the surfaces of the background. `along` is the sketch's, and `focus` is from `measure_focus`."""
    smooth = regions.barriers.blur(image.lightness, _AIRBRUSH_RANGES, _AIRBRUSH_BARRIER)
    apart = ramp(coarse_blur(layers.cel, _CEL_WINDOW), *_BESIDE_CEL)
    drawn = coarse_blur(_background_ink(image.line, focus, apart), _LINE_WINDOW)
    lit, depth, flatness = _airbrush(surfaces, smooth, drawn, focus, regions.texture, layers)
    tensor = gaussian_filter(shrink(structure(image.lightness)), _EDGE_WINDOW / 2, tail=2.0)
    xx, xy, yy = split(tensor)
    solid = _find_solid(xx + yy, erode(shrink(image.luma), 3), regions.texture)
    opacity = _thin_ink(surfaces.pen.opacity, _alignment(along, xx, xy, yy), apart, solid)
    pen = replace(surfaces.pen, opacity=opacity)
    painted = replace(surfaces, lit=lit, depth=depth, flatness=flatness, pen=pen)
    return painted, _find_edges((xx, xy, yy), solid, focus)


def sharpen_background(luma: Field, layers: Layers) -> Field:
    """Narrow the edges of the paint. Each pixel stays within its neighbours' range, so no halo forms."""
    return _steepen(luma, erode(luma, 3), dilate(luma, 3), layers.background)


@pointwise
def _steepen(luma: Field, low: Field, high: Field, share: Field) -> Field:
    return minimum(maximum(sharpen(luma, low, high, _CRISP * share), low), high)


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
    share = _AIRBRUSH * layers.background * smoothstep(drawn, *_UNDRAWN) * (1 - texture.dense)
    lit = lerp(surfaces.lit, smooth, share)
    depth = surfaces.depth * (1 - share)
    flatness = lerp(surfaces.flatness, lerp(_AIRBRUSH, _SHARP_AIRBRUSH, focus), share)
    return lit, depth, flatness


@pointwise
def _alignment(along: Direction, xx: Field, xy: Field, yy: Field) -> Field:
    """1 where the lines follow the edges that have this structure tensor, and 0 at corners."""
    x, y = along
    agreement = (xx - yy) * (y * y - x * x) - 4 * xy * x * y
    return ramp((agreement + _NO_EDGE) / (xx + yy + _NO_EDGE), *_ALIGNED)


@pointwise
def _find_solid(slope: Field, darkest: Field, texture: TextureMask) -> Field:
    """1 on things that have outlines, unlike foliage and clouds."""
    return lerp(1, _INK_ON_FOLIAGE, texture.merging) * (1 - ramp(darkest, *_PALE) * ramp(slope, *_FAINT))


@pointwise
def _thin_ink(opacity: Field, alignment: Field, apart: Field, solid: Field) -> Field:
    return opacity * lerp(1, square(solid) * lerp(_INK_OFF_EDGES, 1, alignment) + FLOOR, apart)


@pointwise
def _find_edges(tensor: tuple[Field, ...], solid: Field, focus: Value) -> Edges:
    x, y = tangent(*tensor)
    straight = ramp(square(x) + square(y), *_STRAIGHT)
    return Edges((x, y), straight * lerp(_PENCIL_ON_SOFT, 1, solid) * focus)
