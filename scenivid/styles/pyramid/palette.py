"""The colour grade of the built-in styles: a tone curve and curves over hue, in Oklab.

A LUT cannot tell dark skin from a shadow, or black-and-white footage from a grey street. So the tone curve,
which applies to every colour, is gentle, and greys are never tinted. A style gets its character from the hues
that skin doesn't have: it brightens, saturates and rotates greens and blues, and makes cool shade cooler.
"""

from __future__ import annotations

from dataclasses import dataclass, fields, replace
from typing import Any

import numpy as np

from scenivid.errors import ConfigError
from scenivid.imaging.oklab import oklab_to_rgb, rgb_to_oklab
from scenivid.imaging.ramps import smoothstep
from scenivid.styles.colour_lut import NODES, Array

Curve = tuple[float, ...]
HUES = 0, 45, 85, 105, 125, 150, 195, 235, 265, 305
"""Oklab hues, in degrees, at which the curves are sampled: rose, skin, sand, yellow, grass, green, cyan,
sky, blue, purple. Skin of every tone lies between the first and the third."""
_NEUTRAL = 1 / (NODES - 1), 3 / (NODES - 1)
"""Difference between the largest and smallest sRGB channel at which the hue curves start to apply, and apply
fully. The LUT interpolates a grey from nodes one step off the diagonal, so these must stay ungraded too."""
_VIVID = 0.1, 0.19
"""Chroma range over which colours are increasingly left alone: signs, flowers and clothes keep their hue."""
_LIFTED_AT = 0.1, 0.3, 0.52, 0.62, 0.88
"""Lightness of black, of shadows, of the two ends of the midtones, and of highlights. Black and highlights
are not lifted, so fades start smoothly and bright scenes keep their detail."""
_WHITE = 0.84, 1.0
"""Lightness range over which the hue curves fade out: a white shirt in daylight must not turn blue."""


@dataclass(frozen=True)
class Palette:
    """A colour grade that leaves greys neutral. All curves but `curve` have one value for each of `HUES`."""

    curve: Curve = (0.0, 1.0)
    """Output lightness at equal steps of input lightness from black to white."""
    lift_shade: Curve = (0.0,) * len(HUES)
    lift_light: Curve = (0.0,) * len(HUES)
    """Lightness added in shadows and in midtones."""
    cool: Curve = (0.0,) * len(HUES)
    """Blue (negative Oklab b) added in shadows."""
    gain: Curve = (1.0,) * len(HUES)
    """Chroma multiplier for pale colours."""
    limit: Curve = (1.0,) * len(HUES)
    """Chroma at which the gain saturates, which evens out a surface's colour and its compression noise."""
    turn_shade: Curve = (0.0,) * len(HUES)
    turn_light: Curve = (0.0,) * len(HUES)
    """Hue rotation in degrees, in shadows and in highlights."""
    strength: float = 1.0
    """Fraction of the change that is applied, 0..1."""

    def __post_init__(self) -> None:
        check_curves(self)

    def attenuate(self, strength: float) -> Palette:
        return replace(self, strength=self.strength * strength)

    def __call__(self, rgb: Array) -> Array:
        lab = rgb_to_oklab(rgb)
        light, chroma, hue = lab[0], np.hypot(lab[1], lab[2]), np.degrees(np.arctan2(lab[2], lab[1]))
        spread, vivid = np.ptp(rgb, axis=0), smoothstep(chroma, *_VIVID)
        below_white = 1 - 0.7 * smoothstep(light, *_WHITE)
        coloured = np.interp(spread, _NEUTRAL, (0, 1)) * smoothstep(light, 0.1, 0.3) * below_white

        def by_hue(curve: Curve) -> Array:
            samples = [np.interp(hue + offset, HUES, curve, period=360) for offset in (-6, 0, 6)]
            return np.asarray(np.mean(samples, 0), np.float32)

        lightness = np.interp(light, np.linspace(0, 1, len(self.curve)), self.curve)
        lift = by_hue(self.lift_shade) * np.interp(light, _LIFTED_AT, (0, 1, 0, 0, 0))
        lift += by_hue(self.lift_light) * np.interp(light, _LIFTED_AT, (0, 0, 1, 1, 0))
        # The lift grows slowly with chroma; a steep onset would turn chroma noise into blotches of light.
        lightness += lift * coloured * np.tanh(chroma / 0.04)
        limit = by_hue(self.limit)
        # Dark colours gain less, since a saturated dark blue would read as daylight.
        gain = by_hue(self.gain) ** smoothstep(lightness, 0.05, 0.62)
        boosted = limit * np.tanh(chroma * gain / limit)
        boosted += vivid * (chroma - boosted).clip(0)
        highlight = smoothstep(lightness, 0.35, 0.75)
        rotation = (1 - highlight) * by_hue(self.turn_shade) + highlight * by_hue(self.turn_light)
        angle = np.radians(hue + rotation * (1 - vivid))
        cool = by_hue(self.cool) * (1 - highlight) * (1 - vivid)
        target = np.stack([boosted * np.cos(angle), boosted * np.sin(angle) - cool])
        colour = lab[1:] + coloured * (target - lab[1:])
        change = oklab_to_rgb(np.stack([lightness, *colour]).astype(np.float32)) - rgb
        # Each channel approaches its bound smoothly. Pulling towards grey instead would bleach yellow.
        headroom = np.where(change > 0, 1 - rgb, rgb).clip(1e-6)
        graded = rgb + self.strength * headroom * np.tanh(change / headroom)
        return np.asarray(graded.clip(0, 1), np.float32)


def check_curves(grade: Any) -> None:
    """Validate the fields of a frozen grade, and convert its curves to tuples as long as their defaults."""
    for field in fields(grade):
        if isinstance(field.default, tuple):
            values, count = tuple(map(float, getattr(grade, field.name))), len(field.default)
            fits = len(values) >= count if field.name == "curve" else len(values) == count
            if not fits or not np.isfinite(values).all():
                needed = f"at least {count}" if field.name == "curve" else count
                raise ConfigError(f"colour grade: {field.name} needs {needed} finite numbers, got {values}")
            object.__setattr__(grade, field.name, values)
    if min(grade.limit) <= 0 or not 0 <= grade.strength <= 1:
        raise ConfigError("colour grade: limit must be above 0, and strength between 0 and 1")
