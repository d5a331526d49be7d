"""Gives flat colours the light of anime: warm light, clear colours, and blue shade in place of black."""

from __future__ import annotations

from dataclasses import dataclass

from scenivid.anime.drawing.colours import Hue, to_lightness
from scenivid.anime.drawing.exposure import Light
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
_SHADE = Tint(blue=0.07, red=-0.03)
"""The darker parts of the background."""
_GREEN_SHADE = Tint(blue=0.09, red=-0.075)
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
_SATURATION = ByLayer(plain=0.15, background=1.1, cel=0.7, skin=0.0, hair=0.0)
"""Relative gain of saturation. Vivid colours gain less."""
_GREY_SATURATION = ByLayer(plain=1.0, background=0.4, cel=0.4)
"""The share of that gain which greys and pale cels get, or a faint cast would tint them."""
_WARM_SATURATION = ByLayer(plain=0.3, background=0.4, cel=0.3)
"""The share of that gain which warm colours get, since they may be skin that no matte has found."""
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
_NEUTRAL = 0.04
_GREYISH = 0.1
_VIVID = 0.35
"""Saturations at which a colour is half of each."""


def relight(
    luma: Field, hue: Hue, shadow: Field, layers: Layers, light: Light, amount: float
) -> tuple[Field, Hue]:
    """Light full-size luma and half-size hue by `amount`.

    `shadow` is the lightness that shadows have taken.
    """
    people = _find_people(hue, layers)
    window = FieldWindow.around(people, 1).for_double(luma)
    luma = window.paste(_restore_people(*window.crop((luma, people)), light.levels.weaken(amount)), luma)
    small = shrink(luma)
    lights = dilate(shrink(small), _FEATURE)
    surroundings = erode(lights, _FEATURE)
    lift, ambient, hue = _design(
        small, coarse_blur(lights, _FEATURE / 2), surroundings, hue, shadow, layers, light, amount
    )
    return _brighten(luma, lift, ambient), hue


@pointwise
def _find_people(hue: Hue, layers: Layers) -> Field:
    return maximum(hue.warmth * _SPARED.at(layers), layers.skin + layers.hair)


@pointwise
def _restore_people(luma: Field, share: Field, levels: Levels) -> Field:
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
    amount: float,
) -> tuple[Field, Field, Hue]:
    """The lift of the midtones, the luma that is added, and the new hue.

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

    foliage = ramp(hue.blue, *_YELLOWISH)
    warm_cel = maximum(warmth * layers.cel, layers.skin)
    is_black = greyness * ramp(warmth, *_BROWN) * (1 - layers.skin)
    tints = (
        (_SHADOW, shadow * (1 - warm_cel)),
        (WARM_SHADOW, shadow * warm_cel),
        (_SHADE, shade * (1 - warmth) * (1 - foliage)),
        (_GREEN_SHADE, shade * (1 - warmth) * foliage),
        (_WARM_SHADE, shade * warmth * (1 + greyness) / 2),
        (_SUNLIGHT, sun * ramp(hue.blue, *_YELLOWISH)),
        (_SKYLIGHT, (scenery - shade) * falloff(saturation / _NEUTRAL)),
        (_SKYLIGHT, layers.background * whites * ramp(lights - luma, *_FEATURE_CONTRAST)),
        (_BLACK, ambient * lerp(is_black, _BLUER_BLACK, layers.background)),
        (_SKIN_BLACK, ambient * layers.skin),
        (_BLACK_HAIR, layers.hair * greyness * (1 - warmth) * ramp(luma, *_DARK_HAIR)),
        (_COMPLEXION, layers.skin * greyness * ramp(hue.red, *_REDDISH) * (1 - ramp(luma, *_DARK))),
    )
    clearer = _SATURATION.at(layers) * lerp(1, _WARM_SATURATION.at(layers), warmth)
    is_neutral = maximum(greyness, layers.cel * ramp(luma, *_PALE))
    clearer = clearer * lerp(1, _GREY_SATURATION.at(layers), is_neutral) * falloff(saturation / _VIVID)
    clearer = clearer - _WHITER * greyness * square(1 - ramp(luma, *_BELOW_WHITE)) * (1 - warmth) * (
        1 - layers.cel
    )
    gain = 1 + amount * (clearer + _RICHER_SHADOW * shadow - _PALER_SKIN * on_skin * (1 - greyness))
    gain = maximum(gain * _limit(Hue(gain * hue.blue, gain * hue.red), layers), minimum(gain, 1))
    tinting = amount * light.colour * lerp(falloff(square(saturation / _VIVID)), 1, layers.skin)
    blue = gain * hue.blue + tinting * sum(tint.blue * weight for tint, weight in tints)
    red = gain * hue.red + tinting * sum(tint.red * weight for tint, weight in tints)
    return amount * lift, amount * ambient, Hue(blue, red)


def _limit(hue: Hue, layers: Layers) -> Field:
    """The factor that keeps a hue below its limit. It is close to 1 for all but the extremes."""
    magnitude = sqrt(square(hue.blue) + square(hue.red) + 1e-8)
    greenness = ramp(-(hue.blue + hue.red) / (2**0.5 * magnitude), *_GREENISH)
    return sqrt(
        sqrt(falloff(square(magnitude / lerp(_LIMIT.at(layers), _GREEN_LIMIT.at(layers), greenness))))
    )


@pointwise
def _brighten(luma: Field, lift: Field, ambient: Field) -> Field:
    return luma + lift * square(luma) * (1 - luma) * (_CURVE - luma) / (luma + _TOE) + ambient
