"""The colour grade of model version 5: a tone curve, curves over the hue, and split toning, all in Oklab.

Interrupted runs of that version resume with it, so its output must not change. New styles use `palette`.

Chroma rises ever more slowly, so a surface's colours come closer together, and a codec's blots with them.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np

from scenivid.imaging.oklab import linear_to_srgb, oklab_to_linear, pull_into_gamut, rgb_to_oklab
from scenivid.imaging.ramps import smoothstep
from scenivid.styles.colour_lut import Array
from scenivid.styles.pyramid.palette import Curve, check_curves

HUES = 20, 55, 90, 120, 155, 205, 255, 315
"""Degrees at which curves over the hue are given: red, skin, straw, grass, green, cyan, sky, purple."""
_TINTED_AT = 0.135, 0.28, 0.58, 0.78, 0.93, 1.0
"""Lightness of black, of the four tints, and of white."""
_VIVID = 0.09, 0.19
"""Chroma from which on colours keep more of their own hue and light, and keep most of it."""


@dataclass(frozen=True)
class Grade:
    """Light and colours of a look."""

    curve: Curve = (0.0, 1.0)
    """What equal steps of lightness from black to white become."""
    gain: Curve = (1.0,) * len(HUES)
    """Of the chroma of pale colours, at each of `HUES`."""
    limit: Curve = (1.0,) * len(HUES)
    """Chroma that this gain leads towards."""
    turn_shade: Curve = (0.0,) * len(HUES)
    turn_light: Curve = (0.0,) * len(HUES)
    """Degrees by which each hue turns, in the shade and in the light."""
    tint_a: Curve = (0.0,) * 4
    tint_b: Curve = (0.0,) * 4
    """Added to greys: deep shade, middle tones, light, highlights."""
    strength: float = 1.0
    """Share of all that, 0..1."""

    def __post_init__(self) -> None:
        check_curves(self)

    def attenuate(self, strength: float) -> Grade:
        """The same grade with less change: 1 is the grade itself, 0 leaves a picture as it is."""
        return replace(self, strength=self.strength * strength)

    def __call__(self, rgb: Array) -> Array:
        """A picture, graded; both sRGB in [0, 1], [3, h, w]."""
        lab = rgb_to_oklab(rgb)
        light, chroma, hue = lab[0], np.hypot(lab[1], lab[2]), np.degrees(np.arctan2(lab[2], lab[1]))
        vivid, seen = smoothstep(chroma, *_VIVID), smoothstep(light, 0.1, 0.35)

        def by_hue(curve: Curve) -> Array:
            near = [np.interp(hue + aside, HUES, curve, period=360) for aside in (-12, 0, 12)]
            return np.asarray(np.mean(near, 0), np.float32)

        lift = np.interp(light, np.linspace(0, 1, len(self.curve)), self.curve) - light
        lit = light + lift * (
            1 - 0.55 * smoothstep(chroma, 0.03, 0.24)
        )  # lighter, strong colours would be pale
        limit = by_hue(self.limit)
        raised = limit * np.tanh(chroma * by_hue(self.gain) * np.sqrt(lit / light) / limit)
        raised += vivid * (0.95 * chroma - raised).clip(0)
        sunny = smoothstep(lit, 0.4, 0.85)
        turn = (1 - sunny) * by_hue(self.turn_shade) + sunny * by_hue(self.turn_light)
        angle = np.radians(hue + turn * (1 - 0.6 * vivid))
        grey = np.exp(-chroma / 0.06)
        a, b = (
            own + seen * (raised * part - own) + grey * np.interp(light, _TINTED_AT, (0, *tint, 0))
            for own, part, tint in (
                (lab[1], np.cos(angle), self.tint_a),
                (lab[2], np.sin(angle), self.tint_b),
            )
        )
        graded = (lab + self.strength * (np.stack([lit, a, b]) - lab)).astype(np.float32)
        # What no screen shows is drawn towards the colour it was: towards grey alone, yellow would turn pink.
        inside = 0.6 * oklab_to_linear(lab).clip(0, 1) + 0.4 * graded[:1].clip(0, 1) ** 3
        return np.asarray(linear_to_srgb(pull_into_gamut(oklab_to_linear(graded), inside)), np.float32)
