"""Finds the surfaces between the lines of a drawing, with the paint and the shadow of each.

    lit    = lightness, blurred within the lines and weighted towards the brighter side
    shade  = lit − lightness, with smooth contours
    shadow = shade − a threshold that grows with the surface's mean shade

Lengths are in half-resolution pixels of a frame of 720 lines.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

from scenivid.imaging.drawing.barriers import Barriers, Resistance
from scenivid.imaging.drawing.colours import Hue, Reduced
from scenivid.imaging.drawing.layers import PLAIN, ByLayer, Layers
from scenivid.imaging.drawing.pen import Pen
from scenivid.imaging.drawing.sketch import Direction
from scenivid.imaging.fields import (
    Field,
    Value,
    average_along,
    coarse_blur,
    derivative,
    gaussian_filter,
    image_mean,
    join,
    split,
)
from scenivid.imaging.pointwise import (
    clip,
    exp,
    falloff,
    map_leaves,
    minimum,
    mix,
    pointwise,
    rise,
    smooth_rise,
    square,
    where_less,
)

# Artwork.
_LIT_BIAS = ByLayer(plain=4.0, background=4.0, cel=5.0, skin=1.2, hair=1.5)
"""Growth of a pixel's log weight in `lit` with its lightness."""
_SHADOW_START = ByLayer(plain=0.05, background=0.08, cel=0.1, skin=0.08, hair=0.08)
_START_BY_RELIEF = ByLayer(plain=0.56, background=0.56, cel=0.85, skin=0.55, hair=0.7)
"""The shade at which the shadow begins on an even surface, and its growth with the surface's mean shade."""
_START_ON_BLACK = 0.1
_NEAR_BLACK = (-1.5, -2.1)
"""A later start on black cels, whose shade is mostly noise, and the lightness over which it applies."""
_SHADOW_DEPTH = ByLayer(plain=0.08, background=0.11, cel=0.32, skin=0.26)
_DEPTH_BY_RELIEF = ByLayer(plain=1.1, background=1.2, cel=0.75, skin=0.5)
"""The lightness that the shadow takes away, likewise."""
_BOLDER = ByLayer(plain=8.0, background=3.0, cel=0.0)
"""Shade that nearby ink counts for in that mean, so that figures without a matte have few, bold tones too."""
_MAX_RELIEF = 0.27
"""The largest mean shade that counts."""
_FLATNESS = ByLayer(plain=1.0, background=0.9, cel=1.0)
_DETAIL = ByLayer(plain=0.09, background=0.11, cel=0.17, skin=0.11, hair=0.4)
"""Contrast of small details at which flattening is halved."""
_FOLD_SHADOW = 0.07
"""Shade that is added beside the lines of a cel, so that shadows cling to its folds."""
_FORM_SHADOW = 1.7
"""Shade along the side of a cel that faces away from the light, per slope of its blurred matte."""
_FORM_WIDTH = 6.0
"""Sigma of that blur."""
_BRUSHWORK = 0.3
"""Share of the model's painting that a texture keeps, and twice that if it is grey."""
_AIRBRUSH = 0.9
"""How far the blank and the blurred parts of the background become smooth gradients."""
_SHARP_AIRBRUSH = 0.4
"""The same for faint, sharp detail, such as the folds of a white curtain."""
_AIRBRUSH_RANGES = (7.0, 3.0)
_AIRBRUSH_BARRIER = 0.5
"""The blur that makes them."""
_UNDRAWN = (0.02, 0.0)
"""Coverage by sharp lines over which a part becomes blank."""
_BESIDE_CEL = (0.2, 0.05)
"""Levels of the blurred matte at which a line belongs to a cel, and to the background."""
_INK_ON_FOLIAGE = 0.35
"""Share of its opacity that a stroke keeps in a texture of the background."""

# Where surfaces end.
_SURFACE = (100.0, 26.0, 6.0)
"""Ranges of the blur within a surface."""
_LIGHTNESS_BARRIER = ByLayer(plain=1.0, background=0.8, cel=0.35, hair=0.15)
_HUE_BARRIER = ByLayer(plain=1.0, background=1.0, cel=0.55, skin=0.45, hair=0.3)
_LINE_BARRIER = ByLayer(plain=1.0, background=1.0, cel=0.35, skin=0.2, hair=0.08)
"""Factors on `Resistance`. The paint of a cel runs across folds, fingers and strands."""
_MERGING = 6.0
"""How much a texture weakens the barriers within it."""
_RELATIVE = (-0.6, 0.35)
"""Lightness, relative to the surface's mean, beyond which a pixel's weight in `lit` stops changing."""
_CONTOUR = (2.2,)
_CONTOUR_BARRIER = 0.05
_CONTOUR_SIGMA = 1.2
"""The smoothing of a shadow's contour: a range, the strength of the barriers, and a Gaussian."""
_CEL_SHADE = (-0.6, 0.75)
"""Limits of the shade before a cel's is simplified, so that a button or an eye casts no blot."""
_CEL_STEPS = (7.0, 4.5, 2.5)
_CEL_SIGMA = 0.9
"""Steps in which a cel's shade is averaged along its grain, and the blur across. Blots become pointed
shapes."""
_BROAD_SIGMA = 7.0
_STREAKS = ByLayer(plain=0.0, background=0.0, cel=0.2, skin=0.1, hair=0.7)
"""Away from lines, that shade is blurred by this sigma, except for this share."""
_NEAR_LINE = (0.0, 0.05)
"""Coverage by ink over which a pixel comes to be beside a line."""

# What stays as the model painted it.
_HAZE = 0.1
"""Level of the outline map that doesn't count as ink; foliage has a haze of it."""
_INK_WINDOW = 3.0
_DRAWN = (0.0012, 0.012)
"""Coverage by ink over which a surface becomes flat. On a blank wall or sky, steps would be blotches."""
_PALE = (1.03, 0.55)
_PALE_FLATNESS = 0.2
"""Lightness at which flatness is least and full, and that least: white on white often has no outline."""
_GRAIN = 0.03
_GRAIN_SIGMA = 1.5
"""Contrast and size of a texture's elements."""
_TEXTURE_WINDOW = 7.0
_BUSY = (0.35, 0.8)
"""Density of those elements over which they become a texture."""
_COLOURED = (0.06, 0.12)
"""Saturation over which a texture may merge into patches. Grey detail may be a façade or lettering."""
_COARSER = 0.6
"""How much more contrast the details of a texture need."""

# The temporal filter.
_KEEP = 0.85
"""Weight of the previous frame."""
_CHANGED = 0.22
"""Change of lightness at which that weight is halved."""
_MIN_CONFIDENCE = 0.5
"""The least confidence in the flow that counts: where the lightness matches, a flat tone still fits."""
_FADE_WINDOW = 12.0
"""Sigma of the area over which a change counts as one of the lighting."""


@dataclass(frozen=True, eq=False)
class Surfaces:
    """The fields from which a frame is painted, at half resolution."""

    lightness: Field
    """The frame's own, against which the history is checked."""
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
    pen: Pen
    """It is filtered over time with the other fields, so that strokes grow and fade gradually."""


@dataclass(frozen=True, eq=False)
class _Texture:
    dense: Field
    """1 in dense detail, but not at single edges, nor in warm detail, which may be a face."""
    merging: Field
    """The part of it that merges into patches, such as foliage and waves."""


def find_surfaces(
    image: Reduced, layers: Layers, grain: Direction, focus: Value, pen: Pen, side: Field, scale: float
) -> Surfaces:
    """Find the surfaces of a frame on its own. `side` is the light's, and `scale` multiplies their ranges."""
    ranges = [scale * reach for reach in _SURFACE]
    ink = gaussian_filter(clip(image.line - _HAZE), _INK_WINDOW)
    busy, saturation = _busy(image, gaussian_filter(image.lightness, _GRAIN_SIGMA))
    texture, resistance = _texture(
        ink, coarse_blur(busy, _TEXTURE_WINDOW), coarse_blur(saturation, _INK_WINDOW), layers
    )
    barriers = Barriers.of(
        image, resistance, () if layers is PLAIN else (layers.cel, layers.skin, layers.hair)
    )

    weighted = _weigh(
        image, barriers.blur(image.lightness, ranges[:1]), barriers.interior, ink, texture, layers
    )
    total, *sums = split(barriers.blur(join(*weighted), ranges))
    lit, blue, red, coverage = (one / total for one in sums)

    shade = gaussian_filter(lit - barriers.blur(image.lightness, _CONTOUR, _CONTOUR_BARRIER), _CONTOUR_SIGMA)
    relief = barriers.blur(abs(shade), ranges[:2])
    lost = gaussian_filter(_lost_detail(image, lit, shade), 1.0)
    if layers is not PLAIN:
        streaks = gaussian_filter(
            average_along(clip(lit - image.lightness, *_CEL_SHADE), grain, _CEL_STEPS), _CEL_SIGMA
        )
        form = side * derivative(coarse_blur(layers.cel, _FORM_WIDTH), 1, 0)
        shade = _simplify(shade, streaks, coarse_blur(streaks, _BROAD_SIGMA), form, ink, layers)
    shadow, depth = _shadow(shade, lit, relief, ink, layers)
    flatness = _flatness(coverage, lit, lost, texture, layers)
    surfaces = Surfaces(image.lightness, lit, Hue(blue, red), shadow, depth, flatness, pen)
    if layers is PLAIN:
        return surfaces
    smooth = barriers.blur(image.lightness, _AIRBRUSH_RANGES, _AIRBRUSH_BARRIER)
    apart = rise(coarse_blur(layers.cel, _INK_WINDOW), _BESIDE_CEL)
    drawn = _background_ink(image.line, focus, apart)
    return _airbrush(surfaces, smooth, coarse_blur(drawn, _TEXTURE_WINDOW), apart, focus, texture, layers)


def stabilize(now: Surfaces, previous: Surfaces, warped: Surfaces, confidence: Value) -> Surfaces:
    """Blend surfaces with their history where the image matches it. A repeated frame repeats them.

    Args:
        warped: `previous`, warped onto the current frame.
        confidence: in the flow, 0..1.
    """
    change = now.lightness - warped.lightness
    match = falloff(gaussian_filter(square(change), 1.0) / _CHANGED**2)
    # A fade must not lag. What doesn't match, such as a new caption, is no part of it.
    fade = coarse_blur(match * change, _FADE_WINDOW) / (coarse_blur(match, _FADE_WINDOW) + 1e-6)
    motion = image_mean(abs(now.lightness - previous.lightness))
    return _blend(now, previous, warped, match, confidence, fade, motion)


@pointwise
def _blend(
    now: Surfaces,
    previous: Surfaces,
    warped: Surfaces,
    match: Field,
    confidence: Value,
    fade: Field,
    motion: Field,
) -> Surfaces:
    keep = _KEEP * match * mix(_MIN_CONFIDENCE, 1, confidence)
    history = replace(warped, lightness=now.lightness, lit=warped.lit + fade)
    return map_leaves(
        lambda new, old, same: where_less(motion, 1e-12, same, mix(new, old, keep)), now, history, previous
    )


@pointwise
def _busy(image: Reduced, blurred: Field) -> tuple[Field, Field]:
    return clip(abs(image.lightness - blurred) / _GRAIN) * (1 - image.hue.warmth), image.hue.saturation


@pointwise
def _texture(_size: Field, busy: Field, saturation: Field, layers: Layers) -> tuple[_Texture, Resistance]:
    dense = rise(busy, _BUSY) * (1 - layers.cel)
    merging = dense * rise(saturation, _COLOURED)
    weakening = 1 / (1 + _MERGING * merging)
    resistance = Resistance(
        lightness=Resistance.lightness * _LIGHTNESS_BARRIER.at(layers) * weakening,
        hue=Resistance.hue * _HUE_BARRIER.at(layers) * weakening,
        line=Resistance.line * _LINE_BARRIER.at(layers),
    )
    return _Texture(dense, merging), resistance


@pointwise
def _weigh(
    image: Reduced, mean: Field, interior: Field, ink: Field, texture: _Texture, layers: Layers
) -> tuple[Field, ...]:
    """A pixel's weight in its surface, and its weighted lightness, hue and coverage by ink."""
    weight = exp(_LIT_BIAS.at(layers) * clip(image.lightness - mean, *_RELATIVE)) * interior
    coverage = ink + 2 * _DRAWN[1] * texture.merging
    return weight, *(weight * one for one in (image.lightness, image.hue.blue, image.hue.red, coverage))


@pointwise
def _lost_detail(image: Reduced, lit: Field, shade: Field) -> Field:
    """The squared detail that the smooth shade lacks, except under lines."""
    return square(image.lightness - lit + shade) * clip(1 - 2 * image.line)


@pointwise
def _simplify(shade: Field, streaks: Field, broad: Field, form: Field, ink: Field, layers: Layers) -> Field:
    """Give a cel's shade simple shapes: pointed along its lines, and broad between them."""
    near_line = rise(ink, _NEAR_LINE)
    simple = mix(broad, streaks + _FOLD_SHADOW, mix(_STREAKS.at(layers), 1, near_line)) + _FORM_SHADOW * form
    return shade + layers.cel * (simple - clip(shade, *_CEL_SHADE))


@pointwise
def _shadow(shade: Field, lit: Field, relief: Field, ink: Field, layers: Layers) -> tuple[Field, Field]:
    """`Surfaces.shadow` and `Surfaces.depth`."""
    relief = minimum(relief + _BOLDER.at(layers) * ink, _MAX_RELIEF)
    start = _SHADOW_START.at(layers) + _START_BY_RELIEF.at(layers) * relief
    start = start + _START_ON_BLACK * layers.cel * rise(lit, _NEAR_BLACK)
    return shade - start, _SHADOW_DEPTH.at(layers) + _DEPTH_BY_RELIEF.at(layers) * relief


@pointwise
def _flatness(coverage: Field, lit: Field, lost: Field, texture: _Texture, layers: Layers) -> Field:
    outlined = rise(coverage, _DRAWN) * mix(_PALE_FLATNESS, 1, rise(lit, _PALE))
    brushwork = _BRUSHWORK * (2 * texture.dense - texture.merging)
    detail = lost / square(_DETAIL.at(layers) * (1 + _COARSER * texture.merging))
    return _FLATNESS.at(layers) * mix(outlined, 1, layers.cel) * (1 - brushwork) * falloff(detail)


@pointwise
def _background_ink(line: Field, focus: Value, apart: Field) -> Field:
    """Sharp lines, except for silhouettes: those would get a halo of flat paint."""
    return clip(line - _HAZE) * focus * apart


@pointwise
def _airbrush(
    surfaces: Surfaces,
    smooth: Field,
    drawn: Field,
    apart: Field,
    focus: Value,
    texture: _Texture,
    layers: Layers,
) -> Surfaces:
    """Paint the background without steps where nothing is drawn, and its foliage with little ink."""
    share = _AIRBRUSH * layers.background * smooth_rise(drawn, _UNDRAWN) * (1 - texture.dense)
    return replace(
        surfaces,
        lit=mix(surfaces.lit, smooth, share),
        depth=surfaces.depth * (1 - share),
        flatness=mix(surfaces.flatness, mix(_AIRBRUSH, _SHARP_AIRBRUSH, focus), share),
        pen=replace(
            surfaces.pen, opacity=surfaces.pen.opacity * mix(1, _INK_ON_FOLIAGE, apart * texture.merging)
        ),
    )
