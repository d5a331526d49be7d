"""Fills surfaces with flat colours: a lit tone, a shadow, and a second one where it is much darker.

A network averages such steps into gradients, so they are computed from its output. The shadow is thresholded
at full resolution, which gives it a smooth, crisp edge. A pixel that is far from its tone in lightness or hue
keeps its own colour, so a gap in a line can't erase an object.
"""

from __future__ import annotations

from dataclasses import replace

from scenivid.anime.drawing.colours import HUE_FLARE, Drawing, Hue, Reduced, to_lightness, to_luma
from scenivid.anime.drawing.exposure import Light
from scenivid.anime.drawing.figures import FigureLight
from scenivid.anime.drawing.layers import ByLayer, Layers
from scenivid.anime.drawing.lighting import relight
from scenivid.anime.drawing.paints import Paints, Tone, repaint
from scenivid.anime.drawing.shadows import NEAR_WHITE
from scenivid.anime.drawing.surfaces import Surfaces
from scenivid.imaging.fields import Field, coarse_blur, dilate, shrink, split
from scenivid.imaging.pointwise import (
    clip,
    falloff,
    lerp,
    maximum,
    pointwise,
    sqrt,
    square,
    squared_slope,
    stack,
)
from scenivid.imaging.ramps import ramp, smoothstep

_SECOND_SHADOW = ByLayer(plain=1.3, background=1.3, cel=1.6, skin=1.8, hair=3.0)
"""How far beyond the first shadow's start the second one begins, in depths of a shadow."""
_SHEEN = ByLayer(plain=3.0, background=3.0, cel=1.0, skin=0.85, hair=0.6)
"""How far above the shadow's start a lighter tone begins, in lightness. Hardly anything but hair has one."""
_EARLIER_SHEEN = 0.52
_DARK_SKIN = (-0.8, -1.2)
"""How much earlier it begins on dark skin, whose form shows in its lights, and the lightness of such skin."""
_TOLERANCE = ByLayer(plain=0.36, background=0.36, cel=0.7, skin=0.7, hair=1.1)
"""The unit of the next two ranges, in lightness."""
_BRIGHTER = (0.6, 1.3)
_DARKER = (-0.9, -1.7)
"""Distance from its tone over which a pixel becomes a highlight or another object."""
_OTHER_HUE = ByLayer(plain=0.026, background=0.035, cel=0.055, skin=0.06, hair=0.11)
"""Distance from the surface's hue at which flattening is halved."""
_PLAIN_HUE = ByLayer(plain=0.0, background=0.72, cel=0.9, skin=0.0, hair=0.0)
"""The least flatness of the hue. A surface that keeps its shading still loses its mottling, which `relight`
would amplify."""
_STEP_WIDTH = 0.7
"""Width of a shadow's edge, in half-resolution pixels."""
_FAINT_SLOPE = ByLayer(plain=0.022, background=0.018, cel=0.006)
"""Slope, in depths per half-resolution pixel, below which that edge softens, as noise would move it far."""
_SOFT_STEP = 0.6
"""The range of shade that the softest edge spans, in depths."""
_SLOPE_WINDOW = 3.0
"""Sigma over which the slope is averaged for that, in half-resolution pixels."""
_REACH = 3.0
"""Limit of the distance from an edge, in its widths. Larger values would shift the edge when resized."""
_FULL_SHADOW = 0.2
"""How far the shade must exceed a shadow's start somewhere nearby for that shadow to get its full depth."""
_FULL_ON_WHITE = 0.07
"""The same on white fur and cloth, whose folds are all faint."""
_PEAK_SIDE = 7
_PEAK_SIGMA = 1.5
"""The square in which that peak is found, and its blur, in quarter-resolution pixels."""


def fill(
    drawing: Drawing,
    image: Reduced,
    surfaces: Surfaces,
    light: Light,
    figures: FigureLight,
    amount: float,
    paints: Paints | None,
) -> tuple[Field, Field]:
    """Return the luma and the chroma of a drawing, flattened and lit by `amount`, 0..1."""
    layers = Layers.of(surfaces.mattes)
    luma, surfaces, edge = flatten_luma(drawing.luma, surfaces, amount)
    hue, shadow = _flatten_hue(image.hue, surfaces, edge, layers, amount)
    tone = Tone(*relight(luma, hue, shadow, layers, light, amount, figures))
    if paints is not None:
        tone = repaint(Tone(luma, hue), tone, surfaces, paints, light, amount)
    before = image.luma if image.luma.shape[-2:] == drawing.chroma.shape[-2:] else drawing.luma
    return tone.luma, _shift_chroma(tuple(split(drawing.chroma)), image.hue, tone.hue, before, tone.luma)


def flatten_luma(luma: Field, surfaces: Surfaces, amount: float) -> tuple[Field, Surfaces, Field]:
    """Return the flat luma, the surfaces with the depth that their shadows get, and the first one's edge."""
    layers = Layers.of(surfaces.mattes)
    slope = squared_slope(surfaces.shadow)
    edges, tolerance = _shadow_edges(surfaces, slope, coarse_blur(slope, _SLOPE_WINDOW), layers)
    if layers.present:
        surfaces = replace(surfaces, depth=_fade_faint_shadows(surfaces, layers))
    flat = _flatten_luma(luma, surfaces.lit, surfaces.depth, edges, tolerance, surfaces.flatness, amount)
    return flat, surfaces, edges[0]


def _fade_faint_shadows(surfaces: Surfaces, layers: Layers) -> Field:
    """The depth of the shadows. One that barely begins is faint, or it would come and go as a dark blotch."""
    peak = coarse_blur(clip(dilate(shrink(surfaces.shadow), _PEAK_SIDE)), _PEAK_SIGMA)
    return _limit_depth(surfaces.depth, surfaces.lit, peak, layers)


@pointwise
def _limit_depth(depth: Field, lit: Field, peak: Field, layers: Layers) -> Field:
    full = lerp(_FULL_SHADOW, _FULL_ON_WHITE, layers.cel * ramp(lit, *NEAR_WHITE))
    return depth * lerp(clip(peak / full), 1, layers.skin + layers.hair)


@pointwise
def _shadow_edges(
    surfaces: Surfaces, slope: Field, mean_slope: Field, layers: Layers
) -> tuple[tuple[Field, ...], Field]:
    """The signed distances from the edges of both shadows and the sheen, and the tolerance of a tone."""
    faint = falloff(mean_slope / square(_FAINT_SLOPE.at(layers) * surfaces.depth))
    width = _STEP_WIDTH * sqrt(slope) + _SOFT_STEP * surfaces.depth * faint + 1e-3
    shadows = (
        surfaces.shadow,
        surfaces.shadow - _SECOND_SHADOW.at(layers) * surfaces.depth,
        -surfaces.shadow - _SHEEN.at(layers) + _EARLIER_SHEEN * layers.skin * ramp(surfaces.lit, *_DARK_SKIN),
    )
    edges = tuple(clip(shadow / width, -_REACH, _REACH) for shadow in shadows)
    return edges, _TOLERANCE.at(layers) + 0 * slope


@pointwise
def _flatten_luma(
    luma: Field,
    lit: Field,
    depth: Field,
    edges: tuple[Field, ...],
    tolerance: Field,
    flatness: Field,
    amount: float,
) -> Field:
    first, second, sheen = (depth * clip(edge + 0.5) for edge in edges)
    tone = lit - first - second + sheen
    error = (to_lightness(luma) - tone) / tolerance
    weight = amount * flatness * (1 - smoothstep(error, *_BRIGHTER) - smoothstep(error, *_DARKER))
    return lerp(clip(luma), to_luma(tone), weight)


@pointwise
def _flatten_hue(
    own: Hue, surfaces: Surfaces, edge: Field, layers: Layers, amount: float
) -> tuple[Hue, Field]:
    """The flat hue, and the lightness that the first shadow takes away."""
    paint = surfaces.hue
    flatness = amount * surfaces.flatness
    distance = (square(paint.blue - own.blue) + square(paint.red - own.red)) / square(_OTHER_HUE.at(layers))
    # A steep transition amplifies the hues within it. What then gains much saturation gets a gentle one.
    is_same = lerp(falloff(distance), 1 / (1 + distance), layers.present - layers.skin - layers.hair)
    weight = maximum(flatness, amount * _PLAIN_HUE.at(layers)) * is_same
    flat = Hue(lerp(own.blue, paint.blue, weight), lerp(own.red, paint.red, weight))
    return flat, flatness * surfaces.depth * clip(edge + 0.5)


@pointwise
def _shift_chroma(chroma: tuple[Field, ...], old: Hue, new: Hue, before: Field, after: Field) -> Field:
    """Change the hue and the luma under the chroma, which keeps its resolution."""
    changes = new.blue - old.blue, new.red - old.red
    hues = (one / (clip(before) + HUE_FLARE) + change for one, change in zip(chroma, changes, strict=True))
    return stack(*(hue * (after + HUE_FLARE) for hue in hues))
