"""Finds the surfaces between the lines of a drawing, with the paint and the shadow of each.

    lit    = lightness, blurred within the lines and weighted towards the brighter side
    shade  = lit − lightness, with smooth contours
    shadow = shade − a threshold that grows with the surface's mean shade

Lengths are in half-resolution pixels of a frame of 720 lines.
"""

from __future__ import annotations

from dataclasses import dataclass

from scenivid.anime.drawing.colours import Hue, Reduced
from scenivid.anime.drawing.directions import Direction
from scenivid.anime.drawing.layers import PLAIN, ByLayer, Layers
from scenivid.anime.drawing.pen import StrokeField
from scenivid.anime.drawing.regions import Regions, TextureMask
from scenivid.anime.drawing.shadows import cast_shadow, simplify_shade
from scenivid.imaging.fields import Field, gaussian_filter, split
from scenivid.imaging.pointwise import clip, exp, falloff, lerp, pointwise, square, stack
from scenivid.imaging.ramps import ramp

# Artwork.
_LIT_BIAS = ByLayer(plain=4.0, background=4.0, cel=5.0, skin=1.7, hair=-0.5)
"""Growth of a pixel's log weight in `lit` with its lightness."""
_FLATNESS = ByLayer(plain=1.0, background=0.5, cel=1.0)
"""The greatest `Surfaces.flatness`."""
_DETAIL = ByLayer(plain=0.09, background=0.11, cel=0.17, skin=0.11, hair=0.55)
"""Contrast of small details at which flattening is halved."""
_BRUSHWORK = 0.3
"""Share of the model's painting that a texture keeps, and twice that if it is grey."""

# The blurs.
_SURFACE = (100.0, 14.0)
"""Ranges of the blur within a surface."""
_RELATIVE = (-0.6, 0.35)
"""Lightness, relative to the surface's mean, beyond which a pixel's weight in `lit` stops changing."""
_CONTOUR = (2.2,)
_CONTOUR_BARRIER = 0.05
_CONTOUR_SIGMA = 1.2
"""The smoothing of a shadow's contour: a range, the strength of the barriers, and a Gaussian."""

# What stays as the model painted it.
_DRAWN = (0.0012, 0.012)
"""Coverage by ink over which a surface becomes flat. On a blank wall or sky, steps would be blotches."""
_PALE = (1.03, 0.55)
_PALE_FLATNESS = ByLayer(plain=0.2, background=0.2, cel=0.5, skin=1.0, hair=1.0)
"""Lightness at which flatness is least and full, and that least. White on white often has no outline, and
white fur or cloth has only its faint shading."""
_COARSER = 0.6
"""How much more contrast the details of a texture need."""


@dataclass(frozen=True, eq=False)
class Surfaces:
    """The fields from which a frame is painted, at half resolution."""

    lit: Field
    """Lightness of the surface's paint."""
    hue: Hue
    """Hue of that paint."""
    shadow: Field
    """Positive in the shadow, in units of lightness."""
    depth: Field
    """The lightness that a shadow tone takes away."""
    flatness: Field
    """How far each pixel takes its flat tone, 0..1."""
    pen: StrokeField
    """It is filtered over time with the other fields, so that strokes grow and fade gradually."""
    mattes: tuple[Field, ...]
    """`Layers.mattes`, likewise, so that the light doesn't pulse where the parser is unsure."""
    figures: tuple[Field, ...] = ()
    """From `meter_figures`, likewise, so that a figure that stays as it is keeps its light."""


def find_surfaces(
    image: Reduced,
    regions: Regions,
    layers: Layers,
    grain: Direction,
    pen: StrokeField,
    side: Field,
    scale: float,
) -> Surfaces:
    """Find the surfaces of a frame on its own. `side` is the light's, and `scale` multiplies their ranges."""
    barriers = regions.barriers
    wide, narrow = (barriers.filter(scale * reach) for reach in _SURFACE)
    mean = wide(image.lightness)
    weighted = _weigh(image, mean, regions, layers)
    contours = barriers.blur(image.lightness, _CONTOUR, _CONTOUR_BARRIER)
    lit, hue, coverage, shade = _find_paint(contours, *split(narrow(wide(weighted))))

    shade = gaussian_filter(shade, _CONTOUR_SIGMA, tail=2.0)
    relief = narrow(wide(abs(shade)))
    lost = gaussian_filter(_lost_detail(image, lit, shade), 1.0)
    if layers is not PLAIN:
        shade = simplify_shade(shade, lit - image.lightness, regions.ink, grain, side, layers)
    shadow, depth = cast_shadow(shade, lit, relief, regions.ink, layers)
    flatness = _flatness(coverage, lit, lost, regions.texture, layers)
    return Surfaces(lit, hue, shadow, depth, flatness, pen, layers.mattes)


@pointwise
def _weigh(image: Reduced, mean: Field, regions: Regions, layers: Layers) -> Field:
    """A pixel's weight in its surface, and its weighted lightness, hue and coverage by ink."""
    weight = exp(_LIT_BIAS.at(layers) * clip(image.lightness - mean, *_RELATIVE)) * regions.barriers.interior
    coverage = regions.ink + 2 * _DRAWN[1] * regions.texture.merging
    return stack(
        weight, *(weight * one for one in (image.lightness, image.hue.blue, image.hue.red, coverage))
    )


@pointwise
def _find_paint(contours: Field, weight: Field, *sums: Field) -> tuple[Field, Hue, Field, Field]:
    """The lightness, the hue, the coverage and the shade of a surface, from the blurred sums of `_weigh`."""
    lit, blue, red, coverage = (one / weight for one in sums)
    return lit, Hue(blue, red), coverage, lit - contours


@pointwise
def _lost_detail(image: Reduced, lit: Field, shade: Field) -> Field:
    """The squared detail that the smooth shade lacks, except under lines."""
    return square(image.lightness - lit + shade) * clip(1 - 2 * image.line)


@pointwise
def _flatness(coverage: Field, lit: Field, lost: Field, texture: TextureMask, layers: Layers) -> Field:
    outlined = lerp(ramp(coverage, *_DRAWN), 1, layers.cel)
    shaded = lerp(_PALE_FLATNESS.at(layers), 1, ramp(lit, *_PALE))
    brushwork = _BRUSHWORK * (2 * texture.dense - texture.merging)
    detail = lost / square(_DETAIL.at(layers) * (1 + _COARSER * texture.merging))
    return _FLATNESS.at(layers) * outlined * shaded * (1 - brushwork) * falloff(detail)
