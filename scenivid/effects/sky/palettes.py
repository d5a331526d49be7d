"""Colours of the sky and of its light for each time of day, and the hour and mood that footage shows."""

from __future__ import annotations

from dataclasses import dataclass, fields, replace

import numpy as np

from scenivid.imaging.colour import luma_of
from scenivid.imaging.filters import smoothstep
from scenivid.imaging.planes import Plane

MOON_HEIGHT = 0.72
"""Height of the moon and its glow, in heights of the visible sky."""
HOURS = ("day", "dusk", "night", "dawn", "golden hour", "blue hour", "overcast")
"""The times of day, and a grey day. `--sky` can ask for the first three."""
_VIVID = 1.5
"""How much more colourful the painted air is than the real one."""
_AIR = np.array([0.9, 0.8, 0.66, 0.58, 0.55, 0.55, 0.55], np.float32)[:, None]
"""Share of a pale source's colour in each stop of the air. The zenith keeps some blue behind the clouds."""
_CLOUD = np.array([0.6, 0.5, 0.35, 0.15, 0], np.float32)[:, None]
"""How far each stop of the clouds follows the air, which lights their shade."""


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

        def shift(ramp: Plane, light: Plane) -> Plane:
            blueness = ramp[:, 2:] - ramp[:, :1]
            towards = _values(-0.02, 0.09, -0.09) if hue < 0 else _values(0.06, -0.12, 0.0)
            turned = ramp + abs(hue) * towards * np.where(blueness > 0, blueness, -0.5 * blueness)
            cream = warmth * light[:, None] * smoothstep(ramp[:, 2:], 0.7, 0.9) * _values(0.17, 0.045, -0.07)
            return np.asarray(np.clip(turned + cream, 0, 1), np.float32)

        air, cloud = _values(1, 0.9, 0.5, 0.15, 0, 0, 0), _values(0.3, 0.3, 0.3, 0.4, 0.5)
        return replace(self, air=shift(self.air, air), cloud=shift(self.cloud, cloud))


def _ramp(colours: str) -> Plane:
    return np.array([list(bytes.fromhex(colour)) for colour in colours.split()], np.float32) / np.float32(255)


def _values(*values: float) -> Plane:
    return np.array(values, np.float32)


PALETTES = (
    SkyPalette(
        air=_ramp("d2eef6 8fd6f6 55b4f0 3493e6 2274d8 1a5cc4 174bae"),
        cloud=_ramp("6490d2 84aee4 aecdf2 dfe9f7 fffcf2"),
        sun=_values(0.42, 0.42, 0.3),
        sun_height=_values(1.25),
        stars=_values(0),
        light=_values(1.03, 1.015, 0.98),
        shade=_values(0.88, 0.96, 1.06),
        skin=_values(1, 1, 1),
    ),
    SkyPalette(
        air=_ramp("ffd58a ffa878 e2849a 9670b4 5258a4 2f4088 1f2c6a"),
        cloud=_ramp("54488e 7e60a4 c87aa0 ffa888 ffdfa8"),
        sun=_values(0.95, 0.62, 0.22),
        sun_height=_values(0.05),
        stars=_values(0),
        light=_values(1.02, 0.74, 0.6),
        shade=_values(0.54, 0.45, 0.7),
        skin=_values(0.92, 0.76, 0.7),
    ),
    SkyPalette(
        air=_ramp("5a92c4 3064b0 1c4296 142e7a 0e205e 0a1648 081036"),
        cloud=_ramp("121f54 182e6c 284888 466eb0 86a8dc"),
        sun=_values(0.1, 0.17, 0.24),
        sun_height=_values(MOON_HEIGHT),
        stars=_values(1),
        light=_values(0.33, 0.44, 0.66),
        shade=_values(0.18, 0.27, 0.52),
        skin=_values(0.5, 0.53, 0.7),
    ),
    SkyPalette(
        air=_ramp("ffe9c6 ffd0c0 eebcd2 bdb2e4 8ea6e2 6c92d6 5078c2"),
        cloud=_ramp("8880bc a696cc dcb0cc ffd0c6 fff2dc"),
        sun=_values(0.8, 0.62, 0.34),
        sun_height=_values(0.03),
        stars=_values(0),
        light=_values(1.03, 0.93, 0.92),
        shade=_values(0.82, 0.8, 0.98),
        skin=_values(0.99, 0.94, 0.93),
    ),
    SkyPalette(
        air=_ramp("ffcf80 fad8a4 b4cccc 74b0d4 5094cc 3c78bc 2e60a8"),
        cloud=_ramp("747cb0 9c94b8 dcb4a4 ffd49c fff4cc"),
        sun=_values(0.95, 0.74, 0.3),
        sun_height=_values(0.22),
        stars=_values(0),
        light=_values(1.08, 0.96, 0.78),
        shade=_values(0.8, 0.78, 0.92),
        skin=_values(1.02, 0.94, 0.86),
    ),
    SkyPalette(
        air=_ramp("d49cb4 7c94d4 447ed2 2c62be 1e48a0 163480 102462"),
        cloud=_ramp("1a2c70 24408c 3c5ca8 7880bc d8a8b4"),
        sun=_values(0.5, 0.2, 0.08),
        sun_height=_values(-0.05),
        stars=_values(0.35),
        light=_values(0.62, 0.68, 0.9),
        shade=_values(0.4, 0.5, 0.8),
        skin=_values(0.72, 0.72, 0.84),
    ),
    SkyPalette(
        air=_ramp("e4eef2 c4dcee 9cc6ea 7cb0e2 689ed8 5a8ecc 5080c0"),
        cloud=_ramp("70829e 8e9fba b6c3d6 dce2ea fbfaf4"),
        sun=_values(0.3, 0.3, 0.24),
        sun_height=_values(0.9),
        stars=_values(0),
        light=_values(1, 1, 1),
        shade=_values(0.92, 0.97, 1.04),
        skin=_values(1, 1, 1),
    ),
)


def palette_at(weights: Plane) -> SkyPalette:
    """A blend of the palettes of `HOURS`; the weights add up to 1."""
    return SkyPalette(
        *(
            np.einsum("h,h...->...", weights, np.stack([getattr(one, part.name) for one in PALETTES]))
            for part in fields(SkyPalette)
        )
    )


def sample_ramp(ramp: Plane, position: Plane) -> Plane:
    """Colours of a ramp at positions in 0..1, [...] to [..., 3]."""
    stops = np.linspace(0, 1, len(ramp))
    return np.stack([np.interp(position, stops, part) for part in ramp.T], axis=-1).astype(np.float32)


def hour_of(colours: Plane, highlights: float = 0.0) -> str:
    """The one of `HOURS` that the colours of a real sky suggest.

    Args:
        colours: RGB, [n, 3].
        highlights: brightness of the brightest things on the ground; sunlit ones rule out twilight.
    """
    red, green, blue = colours.T
    brightness, blueness = (float(np.quantile(part, 0.7)) for part in (colours.max(axis=1), blue - red))
    warmth, rosiness = (float(np.quantile(red - other, 0.8)) for other in (blue, green))
    if brightness < (0.34 if highlights < 0.6 else 0.22):
        return "night"
    if warmth > 0.13:
        return "golden hour" if brightness > 0.6 and rosiness < 0.2 else "dusk"
    if rosiness > 0.06:
        return "dawn" if brightness > 0.6 else "dusk"
    is_dim = highlights < 0.45
    if np.quantile(red - blue, 0.97) > (0.12 if is_dim else 0.2):  # a narrow glow on the horizon
        return "dusk" if is_dim else "golden hour"
    if highlights < (0.4 if brightness < 0.42 else 0.3):
        return "blue hour" if blueness > 0.08 else "dusk" if brightness < 0.42 else "overcast"
    return "overcast" if blueness < (0.2 if is_dim else 0.085) and brightness < 0.86 else "day"


def read_mood(colours: Plane, rgb: Plane) -> Plane:
    """The sky's lower RGB, its upper RGB and the image's chroma, [7]. `colours`, [n, 3], run downwards."""
    third = -(-len(colours) // 3)
    upper = colours[:third]
    blueness = upper[:, 2] - upper[:, 0]
    clear = upper[blueness >= np.median(blueness)].mean(0)
    return np.array([*colours[-third:].mean(0), *clear, np.quantile(np.ptp(rgb, axis=2), 0.95)], np.float32)


def match_mood(palette: SkyPalette, mood: Plane | None) -> SkyPalette:
    """Move a palette towards the colours that `read_mood` found; the paler those are, the farther."""
    if mood is None:
        return palette
    real = mood[:6].reshape(2, 3)
    # The palette sets the exposure, because a camera exposes for the ground.
    real = real * (0.97 * palette.air[:3].max() / max(float(real.max()), 0.02))
    pallor = smoothstep(np.ptp(real, axis=1).max() / max(float(real.max()), 0.02), 0.5, 0.22)
    warmth = smoothstep(np.mean(real[:, 0] - real[:, 2]), 0, 0.06) * pallor  # blue would turn a warm sky grey
    target = sample_ramp(_saturate(real, _VIVID), np.linspace(0, 1.6, len(_AIR), dtype=np.float32))
    shift = (0.2 + 0.8 * pallor) * _AIR ** (1 - warmth / 2) * (target - palette.air)
    air = palette.air + shift
    # A mix of two colours is duller than either, so it gets the brighter one's value.
    air *= (np.maximum(air, pallor * np.minimum(target, 1)).max(1) / air.max(1))[:, None]
    palette = replace(palette, air=air, cloud=palette.cloud + _CLOUD * (1 + warmth / 2) * shift[1:4].mean(0))
    saturation, parts = smoothstep(mood[6], 0.015, 0.09), ("air", "cloud", "sun", "light", "shade", "skin")
    palette = replace(palette, **{name: _saturate(getattr(palette, name), saturation) for name in parts})
    return replace(palette, air=palette.air.clip(0, 1), cloud=palette.cloud.clip(0, 1))


def _saturate(rgb: Plane, factor: float | Plane) -> Plane:
    grey = luma_of(rgb.reshape(1, -1, 3)).reshape(*rgb.shape[:-1], 1)
    return np.asarray(grey + factor * (rgb - grey), np.float32)
