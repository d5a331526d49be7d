"""Gives flat colours the light of anime: clear midtones, warm light, and blue shade in place of black."""

from __future__ import annotations

from dataclasses import dataclass

from scenivid.imaging.drawing.colours import Hue, to_lightness
from scenivid.imaging.drawing.exposure import Light
from scenivid.imaging.drawing.layers import ByLayer, Layers
from scenivid.imaging.fields import (
    Field,
    close,
    shrink,
)
from scenivid.imaging.pointwise import (
    falloff,
    maximum,
    mix,
    pointwise,
    rise,
    smooth_rise,
    square,
)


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
_SHADE = Tint(blue=0.075, red=-0.042)
"""The darker parts of the background."""
_WARM_SHADE = Tint(blue=0.065, red=-0.004)
"""The same on warm colours, which turn violet; `_SHADE` would make wood olive."""
_SUNLIGHT = Tint(blue=-0.008, red=0.008)
"""The brighter parts of the background, unless they are blue."""
_SKYLIGHT = Tint(blue=0.032, red=-0.026)
"""Greys of the background, since anime has few neutral ones."""
_BLACK = Tint(blue=0.45, red=-0.09)
"""Black, for each unit of luma that it gains."""
_COMPLEXION = Tint(blue=-0.036, red=0.016)
"""Skin that dull light has made grey."""

# Tone and saturation.
_LIFT = ByLayer(plain=0.0, background=0.06, cel=0.2, skin=0.03, hair=0.1)
"""Lift of the midtones in daylight, so that cels stand out."""
_DULL_LIFT = ByLayer(plain=0.6, background=0.6, cel=0.4, skin=0.0, hair=0.1)
"""Further lift in a dull scene."""
_SUN_LIFT = 0.28
"""Further lift of the brighter parts of the background."""
_WHITES_LIFT = 0.5
"""Further lift of pale clothes and fur, which are filmed grey and painted white."""
_PALE_SKIN = 0.45
"""The share of it that pale skin gets, whose highlights the flat paint removes."""
_FILL_LIGHT = 0.48
"""Lift of skin in a shot that is known to be badly lit: about as much as its surroundings get."""
_SPARED = ByLayer(plain=0.85, background=0.3, cel=0.3)
"""Share of `_DULL_LIFT` that warm colours lose, since they may be skin that no matte has found."""
_SATURATION = ByLayer(plain=0.15, background=0.3, cel=0.3, skin=0.04)
"""Relative gain of saturation. Warm and vivid colours gain less."""
_WARM_SATURATION = 0.2
_RICHER_SHADOW = 0.35
"""Relative gain of saturation for each unit of lightness that a shadow takes away."""
_AMBIENT = ByLayer(plain=0.08, background=0.075, cel=0.085, skin=0.08, hair=0.075)
"""Luma that black gains in daylight, so that lines show on it."""
_CURVE = 1.4
"""Gain of a lift at black. It falls towards white, where it would bleach pale patterns."""
_TOE = 0.09
"""Luma below which a lift fades, so that eyes and black hair stay dark."""

# What counts as what.
_DULL = (0.66, 0.26)
"""`Light.key` at which a scene is not dull, and fully so."""
_BAD_LIGHT = (1.15, 1.4)
"""`Light.gain` over which `_FILL_LIGHT` begins."""
_DIM_LAMPS = 2.0
"""The gain that `Light.cooling` counts for in that, since warm lamps make skin look darker."""
_SUNLIT = (-0.45, 0.35)
_SHADED = (0.15, -0.8)
"""Lightness, relative to the key's, over which the background becomes light, and shade."""
_BELOW_WHITE = (0.92, 0.45)
"""Luma over which light and shade begin to act, so that whites stay white and keep their detail."""
_PALE = (0.48, 0.72)
"""Luma over which a grey becomes a white in shade."""
_DARK = (0.36, 0.0)
"""Luma over which a colour becomes black."""
_FEATURE = 21
"""Half-resolution pixels. Narrower things, such as eyes and letters, are only as black as what is around."""
_BROWN = (0.8, 0.2)
"""Warmth at which a black is brown, and may be skin, and at which it is neutral."""
_REDDISH = (0.0, 0.02)
"""Red hue over which a colour in the skin's matte is skin, rather than an eye or a tooth."""
_YELLOWISH = (0.0, -0.02)
"""Blue hue over which `_SUNLIGHT` begins."""
_NEUTRAL = 0.04
_GREYISH = 0.1
_VIVID = 0.3
"""Saturations at which a colour is half of each."""


def relight(
    luma: Field, hue: Hue, shadow: Field, layers: Layers, light: Light, amount: float
) -> tuple[Field, Hue]:
    """Light full-size luma and half-size hue by `amount`.

    `shadow` is the lightness that shadows have taken.
    """
    small = shrink(luma)
    lift, ambient, hue = _design(small, close(small, _FEATURE), hue, shadow, layers, light, amount)
    return _brighten(luma, lift, ambient), hue


@pointwise
def _design(
    luma: Field,
    surroundings: Field,
    hue: Hue,
    shadow: Field,
    layers: Layers,
    light: Light,
    amount: float,
) -> tuple[Field, Field, Hue]:
    """The lift of the midtones, the luma that is added, and the new hue."""
    warmth = hue.warmth
    saturation = hue.saturation
    greyness = falloff(saturation / _GREYISH)
    scenery = layers.background * rise(luma, _BELOW_WHITE) * light.daylight
    relative = to_lightness(luma) - to_lightness(light.key)
    sun = scenery * smooth_rise(relative, _SUNLIT)
    shade = scenery * smooth_rise(relative, _SHADED)

    dullness = rise(light.key, _DULL) * (1 - _SPARED.at(layers) * warmth)
    whites = mix(layers.cel * greyness, _PALE_SKIN, layers.skin) * rise(luma, _PALE)
    lift = (
        light.daylight * (_LIFT.at(layers) + _WHITES_LIFT * whites + _DULL_LIFT.at(layers) * dullness)
        + _SUN_LIFT * sun
    )
    lift = lift + _FILL_LIGHT * layers.skin * rise(light.gain + _DIM_LAMPS * light.cooling, _BAD_LIGHT) * (
        1 - rise(luma, _PALE)
    )
    ambient = light.daylight * _AMBIENT.at(layers) * square(rise(surroundings, _DARK))

    warm_cel = maximum(warmth * layers.cel, layers.skin)
    tints = (
        (_SHADOW, shadow * (1 - warm_cel)),
        (WARM_SHADOW, shadow * warm_cel),
        (_SHADE, shade * (1 - warmth)),
        (_WARM_SHADE, shade * warmth * (1 + greyness) / 2),
        (_SUNLIGHT, sun * rise(hue.blue, _YELLOWISH)),
        (_SKYLIGHT, (scenery - shade) * falloff(saturation / _NEUTRAL)),
        (_BLACK, ambient * greyness * (1 - layers.skin) * rise(warmth, _BROWN)),
        (_COMPLEXION, layers.skin * greyness * rise(hue.red, _REDDISH)),
    )
    clearer = _SATURATION.at(layers) * mix(1, _WARM_SATURATION, warmth) * falloff(saturation / _VIVID)
    gain = 1 + amount * (clearer + _RICHER_SHADOW * shadow)
    blue = gain * hue.blue + amount * light.colour * sum(tint.blue * weight for tint, weight in tints)
    red = gain * hue.red + amount * light.colour * sum(tint.red * weight for tint, weight in tints)
    return amount * lift, amount * ambient, Hue(blue, red)


@pointwise
def _brighten(luma: Field, lift: Field, ambient: Field) -> Field:
    return luma + lift * square(luma) * (1 - luma) * (_CURVE - luma) / (luma + _TOE) + ambient
