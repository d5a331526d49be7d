"""Colours of the sky and of its light for each time of day, and their variations."""

from __future__ import annotations

from dataclasses import dataclass, fields, replace

import numpy as np

from scenivid.imaging.planes import Plane
from scenivid.imaging.pointwise import Range
from scenivid.imaging.ramps import smoothstep

MOON_HEIGHT = 0.72
"""Height of the moon and its glow, in heights of the visible sky."""
Colour = tuple[float, float, float]


@dataclass(frozen=True)
class _Tint:
    """How the palette varies from shot to shot. Colours are changes of RGB."""

    turquoise: Colour = (-0.02, 0.09, -0.09)
    """The change of pure blue at a hue of -1."""
    violet: Colour = (0.06, -0.12, 0.0)
    """The same at a hue of 1."""
    on_red: float = 0.5
    """Share of those changes that pure red gets."""
    cream: Colour = (0.17, 0.045, -0.07)
    """The change at a warmth of 1."""
    cream_from: Range = (0.7, 0.9)
    """The blue channel of the colours that get it; a sunset is warm already."""
    cream_in_air: tuple[float, ...] = (1, 0.9, 0.5, 0.15, 0, 0, 0)
    """Its share in each stop of the ramp."""
    cream_in_cloud: tuple[float, ...] = (0.3, 0.3, 0.3, 0.4, 0.5)


_TINT = _Tint()


@dataclass(frozen=True, eq=False)
class SkyPalette:
    """The colours of one time of day, RGB in 0..1. A ramp has evenly spaced stops, [n, 3]."""

    air: Plane
    """Ramp from the horizon to high above it."""
    cloud: Plane
    """Ramp from deep shade to full light."""
    sun: Plane
    """Glow around the sun or the moon, [3]."""
    sun_height: Plane
    """The sun's elevation, as a multiple of the visible sky's height."""
    stars: Plane
    """The brightness of the stars, 0..1."""
    light: Plane
    """Gain of the lit parts of the ground, [3]."""
    shade: Plane
    """Gain of the shaded parts, [3]."""
    skin: Plane
    """Gain of skin, [3]: the same for every skin tone, in light and shade."""

    def tinted(self, hue: float, warmth: float) -> SkyPalette:
        """The palette of one particular day.

        Args:
            hue: from -1, which turns blue towards turquoise and red towards amber, to 1 for the opposite.
            warmth: 0..1, how creamy the horizon and the lit side of clouds are.
        """

        towards = _values(*(_TINT.turquoise if hue < 0 else _TINT.violet))

        def shift(ramp: Plane, shares: tuple[float, ...]) -> Plane:
            red, _, blue = ramp.T[..., None]
            turned = ramp + abs(hue) * towards * np.where(blue > red, blue - red, _TINT.on_red * (red - blue))
            cream = warmth * _values(*shares)[:, None] * smoothstep(blue, *_TINT.cream_from)
            return np.asarray(np.clip(turned + cream * _values(*_TINT.cream), 0, 1), np.float32)

        return replace(
            self, air=shift(self.air, _TINT.cream_in_air), cloud=shift(self.cloud, _TINT.cream_in_cloud)
        )


def _ramp(colours: str) -> Plane:
    return np.array([list(bytes.fromhex(colour)) for colour in colours.split()], np.float32) / np.float32(255)


def _values(*values: float) -> Plane:
    return np.array(values, np.float32)


_BY_HOUR = {
    "day": SkyPalette(
        air=_ramp("d2eef6 8fd6f6 55b4f0 3493e6 2274d8 1a5cc4 174bae"),
        cloud=_ramp("6490d2 84aee4 aecdf2 dfe9f7 fffcf2"),
        sun=_values(0.42, 0.42, 0.3),
        sun_height=_values(1.25),
        stars=_values(0),
        light=_values(1.03, 1.015, 0.98),
        shade=_values(0.88, 0.96, 1.06),
        skin=_values(1, 1, 1),
    ),
    "dusk": SkyPalette(
        air=_ramp("ffd58a ffa878 e2849a 9670b4 5258a4 2f4088 1f2c6a"),
        cloud=_ramp("54488e 7e60a4 c87aa0 ffa888 ffdfa8"),
        sun=_values(0.95, 0.62, 0.22),
        sun_height=_values(0.05),
        stars=_values(0),
        light=_values(1.02, 0.74, 0.6),
        shade=_values(0.54, 0.45, 0.7),
        skin=_values(0.92, 0.76, 0.7),
    ),
    "night": SkyPalette(
        air=_ramp("5a92c4 3064b0 1c4296 142e7a 0e205e 0a1648 081036"),
        cloud=_ramp("121f54 182e6c 284888 466eb0 86a8dc"),
        sun=_values(0.1, 0.17, 0.24),
        sun_height=_values(MOON_HEIGHT),
        stars=_values(1),
        light=_values(0.33, 0.44, 0.66),
        shade=_values(0.18, 0.27, 0.52),
        skin=_values(0.5, 0.53, 0.7),
    ),
    "dawn": SkyPalette(
        air=_ramp("ffe9c6 ffd0c0 eebcd2 bdb2e4 8ea6e2 6c92d6 5078c2"),
        cloud=_ramp("8880bc a696cc dcb0cc ffd0c6 fff2dc"),
        sun=_values(0.8, 0.62, 0.34),
        sun_height=_values(0.03),
        stars=_values(0),
        light=_values(1.03, 0.93, 0.92),
        shade=_values(0.82, 0.8, 0.98),
        skin=_values(0.99, 0.94, 0.93),
    ),
    "golden hour": SkyPalette(
        air=_ramp("ffcf80 fad8a4 b4cccc 74b0d4 5094cc 3c78bc 2e60a8"),
        cloud=_ramp("747cb0 9c94b8 dcb4a4 ffd49c fff4cc"),
        sun=_values(0.95, 0.74, 0.3),
        sun_height=_values(0.22),
        stars=_values(0),
        light=_values(1.08, 0.96, 0.78),
        shade=_values(0.8, 0.78, 0.92),
        skin=_values(1.02, 0.94, 0.86),
    ),
    "blue hour": SkyPalette(
        air=_ramp("d49cb4 7c94d4 447ed2 2c62be 1e48a0 163480 102462"),
        cloud=_ramp("1a2c70 24408c 3c5ca8 7880bc d8a8b4"),
        sun=_values(0.5, 0.2, 0.08),
        sun_height=_values(-0.05),
        stars=_values(0.35),
        light=_values(0.62, 0.68, 0.9),
        shade=_values(0.4, 0.5, 0.8),
        skin=_values(0.72, 0.72, 0.84),
    ),
    "overcast": SkyPalette(
        air=_ramp("e4eef2 c4dcee 9cc6ea 7cb0e2 689ed8 5a8ecc 5080c0"),
        cloud=_ramp("70829e 8e9fba b6c3d6 dce2ea fbfaf4"),
        sun=_values(0.3, 0.3, 0.24),
        sun_height=_values(0.9),
        stars=_values(0),
        light=_values(1, 1, 1),
        shade=_values(0.92, 0.97, 1.04),
        skin=_values(1, 1, 1),
    ),
}
HOURS = tuple(_BY_HOUR)
"""The times of day, and a grey day. `--sky` can ask for the first three."""
PALETTES = tuple(_BY_HOUR.values())
_STACKED = [np.stack([getattr(one, part.name) for one in PALETTES]) for part in fields(SkyPalette)]


def palette_at(weights: Plane) -> SkyPalette:
    """A blend of the palettes of `HOURS`; the weights add up to 1."""
    return SkyPalette(*(np.einsum("h,h...->...", weights, part) for part in _STACKED))


def sample_ramp(ramp: Plane, position: Plane) -> Plane:
    """Colours of a ramp at positions in 0..1, [...] to [..., 3]."""
    stops = np.linspace(0, 1, len(ramp))
    return np.stack([np.interp(position, stops, part) for part in ramp.T], axis=-1).astype(np.float32)
