"""Gives flat colours the light of anime: warm light, clear colours, and blue shade in place of black."""

from __future__ import annotations

from dataclasses import dataclass

from scenivid.anime.drawing.colours import HUE_FLARE, TO_BLUE, Hue, to_lightness
from scenivid.anime.drawing.exposure import Light
from scenivid.anime.drawing.figures import NO_FIGURES, FigureCurve, FigureLight
from scenivid.anime.drawing.layers import ByLayer, Layers
from scenivid.anime.drawing.tone import Levels
from scenivid.imaging.fields import Field, coarse_blur, dilate, erode, shrink
from scenivid.imaging.pointwise import clip, falloff, lerp, maximum, minimum, pointwise, sqrt, square
from scenivid.imaging.ramps import ramp, smoothstep
from scenivid.imaging.windows import FieldWindow


@dataclass(frozen=True)
class Tint:
    """A change of hue. Negative blue is yellow, and negative red is cyan."""

    blue: float
    red: float


# The colours of light and shade.
_SHADOW = Tint(blue=0.08, red=0.0)
"""A flat shadow, for each unit of lightness that it takes away."""
WARM_SHADOW = Tint(blue=0.005, red=0.05)
"""The same on skin and other warm colours of a cel, which blue would make grey."""
_ON_GREY = 0.45
"""The share of a shadow's tint that a grey cel gets, which would otherwise look dyed. White gets all."""
_WHITE_SHADE = Tint(blue=0.02, red=-0.005)
"""The hue of the shade on white clothes. It replaces the filmed one, which grass and skin have stained.
It is faint, because light grey clothes can be taken for white ones."""
_SHADE = Tint(blue=0.07, red=-0.03)
"""The darker parts of the background."""
_GREEN_SHADE = Tint(blue=0.1, red=-0.08)
"""The same on foliage, which turns teal; `_SHADE` would make olive grey."""
_WARM_SHADE = Tint(blue=0.065, red=-0.004)
"""The same on warm colours, which turn violet; `_SHADE` would make wood olive."""
_SUNLIGHT = Tint(blue=-0.024, red=0.014)
"""The brighter parts of the background, unless they are blue."""
_SKYLIGHT = Tint(blue=0.042, red=-0.018)
"""Greys of the background and the shade of its whites, since anime has few neutral ones."""
_BLACK = Tint(blue=0.45, red=-0.09)
_BLUER_BLACK = 2.6
"""Black, for each unit of luma that it gains, and the factor on that in the background."""
_SKIN_BLACK = Tint(blue=-0.6, red=0.9)
"""The same on skin, whose deep shade would otherwise turn grey."""
_COMPLEXION = Tint(blue=-0.034, red=0.014)
"""Skin that dull light has made grey. Dark skin would turn olive."""
_DIM_SKIN = Tint(blue=-0.06, red=0.07)
"""Greyish skin in a full key light, which brings out its brown."""
_BLACK_HAIR = Tint(blue=0.018, red=0.007)
"""Black hair, whose lit tone would otherwise be a muddy grey."""

# Tone and saturation.
_LIFT = ByLayer(plain=0.0, background=0.0, cel=0.22, skin=0.0)
"""Lift of the midtones in daylight, so that cels stand out."""
_WHITES_LIFT = ByLayer(plain=0.0, background=0.0, cel=0.3, skin=0.0)
"""Further lift of pale clothes and fur, which are filmed grey and painted white. Their shadows get none."""
_SKIN_LIFT = 0.22
"""Lift of light skin that has no paint of its own, since the flat colour removes its highlights."""
_SPARED = ByLayer(plain=0.85, background=0.0, cel=0.3)
"""Share of the levels that is undone on warm colours, since they may be skin that no matte has found."""
_DEEP_BLUE = (0.1, 0.26)
"""Blue hue over which they are undone on cels. Navy has little luma, so they would raise it like black, and
double each change of its light."""
_SATURATION = ByLayer(plain=0.15, background=1.1, cel=0.7, skin=0.0, hair=0.0)
"""Relative gain of saturation. Vivid colours gain less."""
_GREY_SATURATION = ByLayer(plain=1.0, background=0.4, cel=0.4)
"""The share of that gain which greys and pale cels get, or a faint cast would tint them."""
_WARM_SATURATION = ByLayer(plain=0.3, background=0.4, cel=0.3)
"""The share of that gain which warm colours get, since they may be skin that no matte has found."""
_BLUE_CAST = 0.52
"""The share of its hue that a light, bluish grey of a cel keeps. The colour grade has amplified that cast,
since it can't tell a shirt from the sky. Other greys of a cel merely gain no saturation."""
_RICHER_KEY = 0.25
"""Relative gain of saturation in a full key light, which would otherwise make colours chalky."""
_WHITER = 1.25
"""Relative loss of saturation of cool whites, such as snow and fog, which the colour grade tints cyan."""
_LIMIT = ByLayer(plain=0.45, background=0.38, cel=0.8)
_GREEN_LIMIT = ByLayer(plain=0.28, background=0.23, cel=0.4)
"""The magnitude beyond which a hue gains little, and the same for green and cyan, which would look
fluorescent. A filmed colour is never limited."""
_PALER_SKIN = 0.33
"""Relative loss of saturation for each unit of the lift of skin, which would otherwise look tanned."""
_RICHER_SHADOW = 0.35
"""Relative gain of saturation for each unit of lightness that a shadow takes away."""
_AMBIENT = ByLayer(plain=0.08, background=0.03, cel=0.06, skin=0.035, hair=0.035)
"""Luma that black gains, so that lines show on it. At night, only the background gains it."""
_CURVE = 1.4
"""Gain of a lift at black. It falls towards white, where it would bleach pale patterns."""
_TOE = 0.09
"""Luma below which a lift fades, so that eyes and black hair stay dark."""

# What counts as what.
_SUNLIT = (-0.45, 0.35)
_SHADED = (0.15, -0.8)
"""Lightness, relative to the key's, over which the background becomes light, and shade."""
_BELOW_WHITE = (0.92, 0.45)
"""Luma over which light and shade begin to act, so that whites stay white and keep their detail."""
_MIDTONES = (0.15, 0.5)
"""Luma over which `_LIFT` begins, so that black clothes and hair stay black."""
_UNSHADED = (0.15, 0.0)
"""The lightness taken by a shadow over which `_WHITES_LIFT` begins."""
_PALE = (0.48, 0.72)
"""Luma over which a grey becomes a white in shade."""
_LIGHT_SKIN = (0.42, 0.66)
"""Luma over which `_SKIN_LIFT` begins. Dark skin has narrow highlights, and needs none."""
_SHADOW_TO_LUMA = 0.6
"""Relative change of a midtone's luma with its lightness. It gives a shadow the lift of its paint."""
_DARK = (0.36, 0.0)
"""Luma over which a colour becomes black."""
_ABOVE_BLACK = (0.04, 0.1)
"""Luma over which `_DIM_SKIN` begins."""
_DARK_HAIR = (0.5, 0.3)
"""Luma over which `_BLACK_HAIR` begins. Grey and blond hair keep their hue."""
_FEATURE = 11
_FEATURE_CONTRAST = (0.05, 0.3)
"""The greatest width of an eye or a letter, in quarter-resolution pixels, and how much darker than its
surroundings it is. Such features stay black."""
_BROWN = (0.8, 0.2)
"""Warmth at which a black is brown, and may be skin, and at which it is neutral."""
_REDDISH = (0.0, 0.02)
"""Red hue over which a colour in the skin's matte is skin, rather than an eye or a tooth."""
_YELLOWISH = (0.0, -0.02)
"""Blue hue over which `_SUNLIGHT` begins."""
_GREENISH = (0.1, 0.6)
"""Cosine of the angle to green over which `_GREEN_LIMIT` begins."""
_GREY_CEL = (0.15, 0.075)
"""Chroma, as |Cb| + |Cr| without that cast, over which a cel becomes grey."""
_JUDGED_LUMA = 0.35
_JUDGED_FLARE = 0.08
"""A darker cel is judged by the chroma that it would have at this luma, so navy stays navy in the shade.
The flare is added to both lumas, so that noise in black is no colour."""
_NAVY = (0.65, 0.4)
_NAVY_SATURATION = 0.3
"""Luma over which a blue cel becomes navy, and the share of `_SATURATION` that it then gets. The colour grade
has saturated it already, and both gains would turn it bright blue in a little more light."""
_BLUISH = (0.015, 0.06)
_PINKISH = (0.035, 0.0)
_GRADED = (0.1, 0.3)
"""Blue hue, red hue and luma over which `_BLUE_CAST` begins. The grade leaves black nearly alone."""
_TEAL = (0.025, 0.06)
"""`Hue.teal` over which a colour gets no blue, which would turn a green table into sky."""
_LEAFY = (0.08, 0.02)
"""The same over which a green may be foliage, rather than paint."""
_WHITE_PAINT = (0.86, 0.94)
"""Luma over which the paint of a grey cel becomes white."""
_NEUTRAL = 0.04
_GREYISH = 0.1
_VIVID = 0.35
"""Saturations at which a colour is half of each."""


def relight(
    luma: Field,
    hue: Hue,
    shadow: Field,
    layers: Layers,
    light: Light,
    amount: float,
    figures: FigureLight = NO_FIGURES,
) -> tuple[Field, Hue]:
    """Light full-size luma and half-size hue by `amount`.

    `shadow` is the lightness that shadows have taken.
    """
    spared = _find_spared(hue, layers)
    window = FieldWindow.around(spared, 1).for_double(luma)
    luma = window.paste(_undo_levels(*window.crop((luma, spared)), light.levels.weaken(amount)), luma)
    small = shrink(luma)
    lights = dilate(shrink(small), _FEATURE)
    surroundings = erode(lights, _FEATURE)
    lift, ambient, curve, hue = _design(
        small, coarse_blur(lights, _FEATURE / 2), surroundings, hue, shadow, layers, light, figures, amount
    )
    return _brighten(luma, lift, ambient, curve), hue


@pointwise
def _find_spared(hue: Hue, layers: Layers) -> Field:
    navy = layers.cel * ramp(hue.blue, *_DEEP_BLUE)
    return maximum(maximum(hue.warmth * _SPARED.at(layers), navy), layers.skin + layers.hair)


@pointwise
def _undo_levels(luma: Field, share: Field, levels: Levels) -> Field:
    return lerp(luma, levels.undo(luma), share)


@pointwise
def _design(
    luma: Field,
    lights: Field,
    surroundings: Field,
    hue: Hue,
    shadow: Field,
    layers: Layers,
    light: Light,
    figures: FigureLight,
    amount: float,
) -> tuple[Field, Field, FigureCurve, Hue]:
    """The lift of the midtones, the luma that is added, the curve of the figures, and the new hue.

    `lights` is the greatest luma nearby, and `surroundings` is the luma without narrow, dark features.
    """
    warmth = hue.warmth
    saturation = hue.saturation
    greyness = falloff(saturation / _GREYISH)
    scenery = layers.background * ramp(luma, *_BELOW_WHITE) * maximum(light.daylight, clip(luma / _TOE))
    relative = to_lightness(luma) - to_lightness(maximum(light.key, _DARK[0]))  # all of a night is shade
    sun = scenery * smoothstep(relative, *_SUNLIT)
    shade = scenery * smoothstep(relative, *_SHADED)

    whites = greyness * ramp(luma, *_PALE)
    lit_whites = whites * ramp(shadow, *_UNSHADED)
    by_day = _LIFT.at(layers) * ramp(luma, *_MIDTONES) + _WHITES_LIFT.at(layers) * lit_whites
    paint = luma * (1 + _SHADOW_TO_LUMA * shadow)
    on_skin = layers.skin * _SKIN_LIFT * ramp(paint, *_LIGHT_SKIN)
    lift = light.daylight * (by_day + on_skin)
    feature = ramp(surroundings - luma, *_FEATURE_CONTRAST) * (1 - layers.hair)
    ambient = (
        maximum(light.daylight, scenery) * _AMBIENT.at(layers) * square(ramp(luma, *_DARK)) * (1 - feature)
    )

    curve = FigureCurve.design(luma, paint, hue, layers, figures, light, amount)
    key = curve.find_lit(luma)

    teal = ramp(hue.teal, *_TEAL)
    bluish = ramp(hue.blue, *_BLUISH) * ramp(hue.red, *_PINKISH)
    cast = lerp(1, _BLUE_CAST, bluish * ramp(luma, *_GRADED))
    exposure = maximum((_JUDGED_LUMA + _JUDGED_FLARE) / (clip(luma) + _JUDGED_FLARE), 1)
    chroma = exposure * saturation * (luma + HUE_FLARE)
    is_grey = smoothstep(cast * chroma + hue.teal, *_GREY_CEL)
    grey_cel = (layers.cel - layers.skin - layers.hair) * is_grey
    shadow_tint = shadow * lerp(1, _ON_GREY, grey_cel * (1 - ramp(paint, *_WHITE_PAINT)))
    foliage = ramp(hue.blue, *_YELLOWISH)
    warm_cel = maximum(warmth * layers.cel, layers.skin)
    is_black = greyness * ramp(warmth, *_BROWN) * (1 - layers.skin)
    tints = (
        (_SHADOW, shadow_tint * (1 - warm_cel)),
        (WARM_SHADOW, shadow_tint * warm_cel),
        (_SHADE, shade * (1 - warmth) * (1 - foliage) * (1 - teal)),
        (_GREEN_SHADE, shade * (1 - warmth) * foliage * ramp(hue.teal, *_LEAFY)),
        (_WARM_SHADE, shade * warmth * (1 + greyness) / 2),
        (_SUNLIGHT, sun * ramp(hue.blue, *_YELLOWISH)),
        (_SKYLIGHT, (scenery - shade) * (1 - teal) * falloff(saturation / _NEUTRAL)),
        (_SKYLIGHT, layers.background * whites * ramp(lights - luma, *_FEATURE_CONTRAST)),
        (_BLACK, ambient * lerp(is_black, _BLUER_BLACK, layers.background)),
        (_SKIN_BLACK, ambient * layers.skin),
        (_DIM_SKIN, key * curve.skin * greyness * ramp(luma, *_ABOVE_BLACK)),
        (_BLACK_HAIR, layers.hair * greyness * (1 - warmth) * ramp(luma, *_DARK_HAIR)),
        (_COMPLEXION, layers.skin * greyness * ramp(hue.red, *_REDDISH) * (1 - ramp(luma, *_DARK))),
    )
    clearer = _SATURATION.at(layers) * lerp(1, _WARM_SATURATION.at(layers), warmth)
    clearer = clearer * lerp(1, _NAVY_SATURATION, layers.cel * bluish * ramp(luma, *_NAVY))
    is_neutral = maximum(greyness, layers.cel * ramp(luma, *_PALE))
    clearer = clearer * lerp(1, _GREY_SATURATION.at(layers), is_neutral) * falloff(saturation / _VIVID)
    clearer = clearer - _WHITER * greyness * square(1 - ramp(luma, *_BELOW_WHITE)) * (1 - warmth) * (
        1 - layers.cel
    )
    richer = clearer + _RICHER_SHADOW * shadow + _RICHER_KEY * key - _PALER_SKIN * on_skin * (1 - greyness)
    gain = 1 + amount * lerp(richer, cast - 1, grey_cel)
    gain = maximum(gain * _limit(Hue(gain * hue.blue, gain * hue.red), layers), minimum(gain, 1))
    gain = lerp(gain, minimum(gain, _fit_blue(_lift(luma, amount * lift), hue)), amount * layers.cel * bluish)
    tinting = amount * light.colour * lerp(falloff(square(saturation / _VIVID)), 1, layers.skin)
    blue = gain * hue.blue + tinting * sum(tint.blue * weight for tint, weight in tints)
    red = gain * hue.red + tinting * sum(tint.red * weight for tint, weight in tints)
    cool = curve.find_shade(luma)
    blue = lerp(blue, light.colour * _WHITE_SHADE.blue, cool)
    red = lerp(red, light.colour * _WHITE_SHADE.red, cool)
    return amount * lift, amount * ambient, curve, Hue(blue, red)


def _limit(hue: Hue, layers: Layers) -> Field:
    """The factor that keeps a hue below its limit. It is close to 1 for all but the extremes."""
    magnitude = sqrt(square(hue.blue) + square(hue.red) + 1e-8)
    greenness = ramp(-(hue.blue + hue.red) / (2**0.5 * magnitude), *_GREENISH)
    return sqrt(
        sqrt(falloff(square(magnitude / lerp(_LIMIT.at(layers), _GREEN_LIMIT.at(layers), greenness))))
    )


def _fit_blue(luma: Field, hue: Hue) -> Field:
    """The greatest factor on a hue that doesn't clip the blue channel, which would turn light blue cyan."""
    return clip(1 - luma) / (TO_BLUE * maximum(hue.blue, 1e-4) * (luma + HUE_FLARE))


def _lift(luma: Field, lift: Field) -> Field:
    return luma + lift * square(luma) * (1 - luma) * (_CURVE - luma) / (luma + _TOE)


@pointwise
def _brighten(luma: Field, lift: Field, ambient: Field, curve: FigureCurve) -> Field:
    return curve.open_shade(maximum(_lift(luma, lift), curve.add_key_light(luma, ambient))) + ambient
