"""Paints the things of `--object …:colour=` in a finished drawing. Their shadows, lines and print stay."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

from scenivid.anime.drawing.colours import HUE_FLARE, Drawing, Hue, Reduced, to_luma
from scenivid.anime.drawing.flats import flatten_luma
from scenivid.anime.drawing.layers import find_layers
from scenivid.anime.drawing.paints import Tone
from scenivid.anime.drawing.steps import Analysis
from scenivid.imaging.fields import (
    Field,
    coarse_blur,
    dilate,
    erode,
    image_mean,
    join,
    resample,
    resize_to,
    split,
)
from scenivid.imaging.pointwise import clip, lerp, maximum, minimum, pointwise
from scenivid.imaging.ramps import ramp

_FLARE = 0.12
"""Added to lumas before they are divided, so that a light paint doesn't amplify the noise of black."""
_SAME_PAINT = (0.6, 1.6)
"""Levels, relative to the whole thing's, between which a surface gets the lit paint. Prints are darker."""
_SHADOW = (0.55, 0.95)
"""Levels within a surface that merge into one shadow tone."""
_MERGED = 0.5
"""The contrast that remains there."""
_SHEEN = 0.3
"""The same above the lit tone."""
_SHADE_BLUE = 0.04
"""The tint of that shadow, as on other cels."""
_VISIBLE = (0.0, 0.12)
"""The mean luma of the frame over which a paint gains its brightness, so that it follows a fade."""
_PART_EDGE = (0.35, 0.8)
"""The range of a part's matte that is stretched to 0..1. It favours the paint, which leaves no fringe."""
_AROUND_PARTS = 5
"""The side of the square, in pixels, within which the model's painting of a part disturbs the cloth."""
_CLOTH_SIGMA = 5.0
"""The blur that continues the cloth behind parts and print, in half-resolution pixels."""
_LEAST_WEIGHT = 1e-4
_DARK_PRINT = (0.9, 0.3)
"""The level, relative to the cloth, over which print of the thing's own hue darkens the paint to black."""
_LIGHT_PRINT = (0.45, 0.75)
"""The share of the way from the cloth to white over which it becomes white."""
_LEAST_LIGHT_PRINT = (0.08, 0.15)
_WIDEST_STROKE = 15
"""It also needs this contrast, and is at most so wide, in pixels."""
_BESIDE_DARK_PRINT = (0.2, 0.1)
"""How much darker than the cloth a neighbour may be. What is light between dark letters is cloth."""


@dataclass(frozen=True, eq=False)
class ObjectPaint:
    """The paint of one thing."""

    planes: Field
    """`PaintedThing.planes`, at the size of the drawing's luma."""
    colour: Field
    """RGB of the lit tone; one pixel."""


@dataclass(frozen=True, eq=False)
class Print:
    """`source` and `matte` of `restore_print`."""

    source: Field
    matte: Field


def paint_objects(
    drawing: Drawing, analysis: Analysis, paints: Sequence[ObjectPaint], printed: Print | None, amount: float
) -> Drawing:
    """Lay each paint over the drawing by `amount`, up to its lines."""
    if not paints:
        return drawing
    flat, _, _ = flatten_luma(analysis.drawing.luma, analysis.surfaces, amount)
    size = drawing.chroma.shape[-2:]
    for paint in paints:
        matte, parts, letters = split(paint.planes)
        cover, parts = (_fit_to_lines(analysis.image, one) for one in (matte, parts))
        spared = maximum(ramp(resize_to(parts, flat.shape[-2:]), *_PART_EDGE), letters)
        luma, chroma = _mix_paint(flat, analysis, paint.colour, cover, spared, printed)
        share = amount * resize_to(cover, flat.shape[-2:]) * (1 - spared)
        drawing = replace(
            drawing,
            luma=drawing.luma + share * (luma - drawing.luma),
            chroma=drawing.chroma + resample(share, size) * (resample(chroma, size) - drawing.chroma),
        )
    return drawing


def _fit_to_lines(image: Reduced, matte: Field) -> Field:
    return find_layers(image, join(matte, 0 * matte, 0 * matte)).cel


def _mix_paint(
    flat: Field, analysis: Analysis, rgb: Field, cover: Field, spared: Field, printed: Print | None
) -> tuple[Field, Field]:
    """The luma and the chroma of the painted thing, as if nothing were spared, at the size of `flat`."""
    hidden = dilate(spared, _AROUND_PARTS)
    cloth = cover * resample(1 - hidden, cover.shape[-2:])
    lit = analysis.surfaces.lit
    usual = image_mean(cover * lit) / image_mean(cover)
    darker = lighter = 0 * flat
    if printed is not None:
        matte = resize_to(printed.matte, flat.shape[-2:])
        darker, lighter = _find_print(printed.source, matte, cloth)
        hidden = maximum(hidden, matte)
    level = _measure_level(flat, _average(flat, cloth), lit, _average(lit, cloth), usual, hidden)
    colour = Tone.from_rgb(rgb * ramp(image_mean(analysis.image.luma), *_VISIBLE))
    luma, *chroma = _shade_paint(level, darker, lighter, colour.luma, colour.hue)
    return luma, join(*chroma)


def _average(plane: Field, weight: Field) -> Field:
    """The weighted mean around each pixel. `weight` has half resolution."""
    weight = weight + _LEAST_WEIGHT
    total, mass = split(coarse_blur(join(weight * resample(plane, weight.shape[-2:]), weight), _CLOTH_SIGMA))
    return resize_to(total / mass, plane.shape[-2:])


def _find_print(source: Field, matte: Field, cloth: Field) -> tuple[Field, Field]:
    """The shares of black and of white in print. Both are 0 on the cloth, so letters get no halo."""
    darkest = erode(source, _WIDEST_STROKE)
    around = _average(source, cloth * resample(1 - matte, cloth.shape[-2:]))
    opened = dilate(darkest, _WIDEST_STROKE)
    return _unmix_print(source, _average(source, cloth), opened, around - darkest, matte)


@pointwise
def _unmix_print(
    source: Field, mean: Field, opened: Field, depth: Field, matte: Field
) -> tuple[Field, Field]:
    darker = ramp((source + _FLARE) / (mean + _FLARE), *_DARK_PRINT)
    lighter = ramp((source - opened) / (1 - opened + _FLARE / 2), *_LIGHT_PRINT)
    is_print = ramp(source - opened, *_LEAST_LIGHT_PRINT) * ramp(depth, *_BESIDE_DARK_PRINT)
    return matte * darker, matte * lighter * is_print


@pointwise
def _measure_level(
    flat: Field, flat_behind: Field, lit: Field, lit_behind: Field, usual: Field, hidden: Field
) -> Field:
    """The luma, divided by that which becomes the lit tone."""
    whole = to_luma(usual) + _FLARE
    base = whole * clip((to_luma(lerp(lit, lit_behind, hidden)) + _FLARE) / whole, *_SAME_PAINT)
    return (lerp(flat, flat_behind, hidden) + _FLARE) / base


@pointwise
def _shade_paint(
    level: Field, darker: Field, lighter: Field, paint: Field, hue: Hue
) -> tuple[Field, Field, Field]:
    """Luma, Cb and Cr."""
    low, high = _SHADOW
    floor = 1 - _MERGED * (1 - low)
    tone = floor * minimum(level / low, 1) + (1 - floor) * ramp(level, low, high)
    luma = clip(paint * tone + _SHEEN * _FLARE * maximum(level - 1, 0))
    chroma = (luma + HUE_FLARE) * (1 - darker) * (1 - lighter)
    blue = hue.blue + _SHADE_BLUE * ramp(level, 1, low)
    return lerp(luma * (1 - darker), 1, lighter), chroma * blue, chroma * hue.red
