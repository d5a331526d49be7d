"""What the fourth editions make of light and colour: a smooth function of a pixel, in Oklab."""

from __future__ import annotations

import math
from dataclasses import dataclass, fields, replace
from typing import Any

import numpy as np

from scenivid.errors import ConfigError
from scenivid.imaging.oklab import linear_to_srgb, off_hue, oklab_to_linear, pull_into_gamut, rgb_to_oklab
from scenivid.imaging.ramps import smoothstep
from scenivid.styles.colour_lut import Array, bake_lut
from scenivid.styles.legacy.redraw.look import quantize_tones

# Hue in Oklab and half-width, in degrees.
_GREEN = (128, 30)
_AZURE = (248, 34)
_SKIN = (50, 44)

_GREY = 0.010
"""Chroma up to which a pixel is grey."""
_COLOURED = 0.100
"""Chroma from which it has a colour. A value near `_GREY` amplifies a codec's colour noise into blotches."""
_GENTLE = 2.2
"""Exponent with which lightness that a look adds rises from black."""
_SATURATED = 0.8
"""How far lightened colours keep their saturation, 0..1."""
_MOST = 1.8
"""The largest factor by which their chroma grows for that."""
_VIVID = 0.10, 0.20
"""Chroma of strong colours: made lighter they would turn pale, tinted they would change their hue."""


@dataclass(frozen=True)
class ColourLook:
    """Light and colours of a look. Everything at 0, or 1 for gains, leaves a picture as it is."""

    shade: float = 0.0
    """Lightness added to the shade, most of it at 0.38. Black stays black, and rises smoothly."""
    middle: float = 0.0
    """Lightness added to light tones, most of it at 0.7."""
    white: float = 1.0
    """Lightness of white."""
    chroma: float = 1.0
    """Gain of chroma for what isn't grey."""
    greens: float = 0.0
    """Added to that gain for greens."""
    skies: float = 0.0
    """Added to it for blues."""
    skin: float = 0.7
    """How far the colours of skin, sand and wood keep their chroma, 0..1."""
    limit: float = 1.0
    """Chroma that nothing comes above; from 0.6 of it on colours are held back."""
    cooler: float = 0.0
    """Degrees by which greens turn towards blue."""
    together: float = 0.0
    """Share of their own colour that shades lose, 0..1: they go together, and a codec's blots fade."""
    shadow: tuple[float, float] = (0.0, 0.0)
    """(a, b) added to what is grey in the shade."""
    light: tuple[float, float] = (0.0, 0.0)
    """(a, b) added in the light."""
    axis: float = 70.0
    """A hue in degrees; colours along its axis and across it have gains of their own: a palette of fewer
    colours, that go together."""
    along: float = 1.0
    across: float = 1.0
    tones: float = 0.0
    """Tones between black and white; 0 leaves them as they are."""
    parted: float = 0.0
    """How far light is drawn to its tones, 0..1."""
    steep: float = 5.0
    """How narrow the borders between tones are."""

    def __post_init__(self) -> None:
        for name in ("shadow", "light"):
            object.__setattr__(self, name, tuple(float(value) for value in getattr(self, name)))
        numbers = np.concatenate([np.ravel(getattr(self, field.name)) for field in fields(self)])
        if not np.isfinite(numbers).all() or self.limit <= 0 or self.steep <= 0 or self.tones < 0:
            raise ConfigError("look: limit and steep must be above 0, tones at least 0")

    def attenuate(self, strength: float) -> ColourLook:
        """The same look with less change: 1 is the look itself, 0 leaves a picture as it is."""

        changed: dict[str, Any] = {}
        for field in fields(self):
            full = getattr(self, field.name)
            if isinstance(full, tuple):
                changed[field.name] = tuple(strength * value for value in full)
            elif field.name not in _KINDS:
                changed[field.name] = field.default + strength * (full - field.default)
        return replace(self, **changed)


_KINDS = ("skin", "axis", "tones", "steep")
"""What says which change is made, not how much of it."""


def colour_table(look: ColourLook) -> Array:
    """sRGB of the look for every colour: [blue, green, red, 3], `colour_lut.NODES` of each from 0 to 1."""
    return bake_lut(lambda rgb: coloured(rgb, look))


def coloured(rgb: Array, look: ColourLook) -> Array:
    """A picture in the light and the colours of a look; both float32 sRGB in [0, 1], [3, h, w]."""
    lab = rgb_to_oklab(rgb)
    light, a, b = lab
    chroma = np.sqrt(a * a + b * b + 1e-9)
    across, up = a / chroma, b / chroma
    rich, vivid = smoothstep(chroma, _GREY, _COLOURED), smoothstep(chroma, *_VIVID)

    # Greys have no hue.
    green, azure, warm = (rich * np.exp(off_hue(across, up, *hue)) for hue in (_GREEN, _AZURE, _SKIN))
    skin = warm * (1 - smoothstep(chroma, 0.13, 0.19))

    # Lifted or stepped, skin would lose its features.
    lit = light + look.shade * _hump(light, 0.38) * (1 - 0.85 * vivid) * (1 - 0.5 * skin)
    lit = lit + look.middle * _hump(light, 0.7) * (1 - 0.8 * vivid) * (1 - 0.5 * azure) * (1 - 0.5 * skin)
    lit = (lit * (1 - (1 - look.white) * smoothstep(light, 0.6, 1.0))).clip(0, 1)
    if look.tones:  # neither black nor the brightest light: there a step would be seen most
        share = (
            look.parted * smoothstep(light, 0.2, 0.45) * (1 - smoothstep(lit, 0.84, 0.95)) * (1 - 0.8 * vivid)
        )
        share = share * (1 - 0.8 * skin)
        lit = lit + share * (quantize_tones(lit, look.tones, look.steep) - lit)

    more = (look.chroma - 1) * (1 - look.skin * skin) + look.greens * green
    more = more + look.skies * azure * smoothstep(light, 0.3, 0.65)
    # Near black there is hardly a colour, and what little there is in greys is a codec's.
    gain = 1 + more * smoothstep(light, 0.08, 0.35) * smoothstep(chroma, 0.0, _COLOURED)
    gain = gain * (lit / light.clip(1e-3)).clip(1, _MOST) ** (_SATURATED * (1 - 0.5 * skin))
    raised, knee = chroma * gain, 0.6 * look.limit
    raised = np.minimum(raised, knee + (look.limit - knee) * np.tanh((raised - knee) / (look.limit - knee)))
    turn = math.radians(look.cooler) * green * (1 - smoothstep(light, 0.6, 0.9))
    a, b = raised * (across - up * turn), raised * (up + across * turn)

    angle = math.radians(look.axis)
    share = smoothstep(light, 0.08, 0.30) * (1 - vivid) * (1 - 0.6 * skin)
    first = (a * math.cos(angle) + b * math.sin(angle)) * (1 + (look.along - 1) * share)
    second = (b * math.cos(angle) - a * math.sin(angle)) * (1 + (look.across - 1) * share)
    a = first * math.cos(angle) - second * math.sin(angle)
    b = first * math.sin(angle) + second * math.cos(angle)

    shady = smoothstep(light, 0.10, 0.30) * (1 - smoothstep(lit, 0.35, 0.80)) * (1 - vivid)
    a, b = ((1 - look.together * shady * (1 - 0.7 * skin)) * one for one in (a, b))
    dark = shady * (1 - smoothstep(chroma, 0.0, 0.14)) * (1 - 0.8 * warm)
    bright = smoothstep(lit, 0.55, 0.90) * (1 - azure) * (0.25 + 0.75 * rich) * (1 - 0.8 * skin)
    a = a + dark * look.shadow[0] + bright * look.light[0]
    b = b + dark * look.shadow[1] + bright * look.light[1]
    lit = lit.clip(0, 1)[None]
    linear = oklab_to_linear(np.concatenate([lit, a[None], b[None]]))
    # What no screen shows is drawn towards the colour it was: towards grey alone, yellow would turn pink.
    inside = 0.8 * oklab_to_linear(lab).clip(0, 1) + 0.2 * lit * lit * lit
    return np.asarray(linear_to_srgb(pull_into_gamut(linear, inside)), np.float32)


def _hump(light: Array, peak: float) -> Array:
    """1 at its peak, 0 at black and at white; it rises from black without a slope."""
    fall = _GENTLE * (1 - peak) / peak
    return np.asarray((light / peak) ** _GENTLE * ((1 - light).clip(0, 1) / (1 - peak)) ** fall)
