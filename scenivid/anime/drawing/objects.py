"""Paints the things of `--object …:colour=`. As with skin and hair, their shadows and details stay."""

from __future__ import annotations

from dataclasses import dataclass

from scenivid.anime.drawing.colours import Hue, Reduced, to_luma
from scenivid.anime.drawing.layers import find_layers
from scenivid.anime.drawing.paints import Tone
from scenivid.anime.drawing.surfaces import Surfaces
from scenivid.imaging.fields import Field, image_mean, join, shrink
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


@dataclass(frozen=True, eq=False)
class ObjectPaint:
    """The paint of one thing."""

    matte: Field
    """Of any size."""
    colour: Field
    """RGB of the lit tone; one pixel."""


def paint_object(
    flat: Field, tone: Tone, image: Reduced, surfaces: Surfaces, paint: ObjectPaint, amount: float
) -> Tone:
    """Lay a paint over `tone` by `amount`, up to the drawing's lines. `flat` is the luma before `relight`."""
    cover = find_layers(image, join(paint.matte, 0 * paint.matte, 0 * paint.matte)).cel
    usual = image_mean(cover * surfaces.lit) / image_mean(cover)
    brightness = ramp(image_mean(image.luma), *_VISIBLE)
    lit = Tone.from_rgb(paint.colour * brightness)
    base, hue = _mix_hue(shrink(flat), tone.hue, surfaces.lit, usual, amount * cover, lit.hue)
    return Tone(_mix_luma(flat, tone.luma, base, amount * cover, lit.luma), hue)


@pointwise
def _mix_hue(flat: Field, hue: Hue, lit: Field, usual: Field, cover: Field, paint: Hue) -> tuple[Field, Hue]:
    """The luma that becomes the lit tone, and the painted hue."""
    whole = to_luma(usual) + _FLARE
    base = whole * clip((to_luma(lit) + _FLARE) / whole, *_SAME_PAINT)
    blue = paint.blue + _SHADE_BLUE * ramp((flat + _FLARE) / base, 1, _SHADOW[0])
    return base, Hue(lerp(hue.blue, blue, cover), lerp(hue.red, paint.red, cover))


@pointwise
def _mix_luma(flat: Field, luma: Field, base: Field, cover: Field, paint: Field) -> Field:
    level = (flat + _FLARE) / base
    low, high = _SHADOW
    floor = 1 - _MERGED * (1 - low)
    tone = floor * minimum(level / low, 1) + (1 - floor) * ramp(level, low, high)
    return lerp(luma, clip(paint * tone + _SHEEN * _FLARE * maximum(level - 1, 0)), cover)
