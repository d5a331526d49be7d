"""Paints the stars and the moon. All values are artwork, and lengths are in canvas units unless stated."""

from __future__ import annotations

import math
from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.effects.sky.layout import SkyLayout
from scenivid.effects.sky.palettes import MOON_HEIGHT
from scenivid.effects.sky.view import SkyView
from scenivid.imaging.jit.kernels import lerp
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.pointwise import Range
from scenivid.imaging.ramps import smoothstep


@dataclass(frozen=True)
class _Stars:
    """Each star has a random rank, 0..1, whose powers give its size and its brightness."""

    count: int = 14000
    """In a square unit, at the density of the Milky Way."""
    radius: Range = (0.0003, 0.0011)
    radius_power: int = 40
    brightness: Range = (0.16, 1.0)
    brightness_power: int = 5
    dimmer_below_px: float = 0.6
    """The radius of a star that fills one texel."""
    haze: float = 0.5
    """Height below which they fade, in heights of the visible sky."""


@dataclass(frozen=True)
class _MilkyWay:
    """A wavy band of denser stars."""

    height: float = 0.7
    """In heights of the visible sky."""
    amplitude: float = 0.3
    wavelength: int = 3
    half_width: float = 0.06
    elsewhere: float = 0.25
    """The relative density of stars outside it."""


@dataclass(frozen=True)
class _Twinkle:
    """Two waves of unrelated frequencies, whose phase varies quickly over the sky. Angles are in radians."""

    depth: float = 0.4
    speed: float = 2.3
    """Per second."""
    second_speed: float = 0.9
    second_phase: float = 1.7
    """A multiple of the first wave's."""
    phase_down: float = 40
    """Per canvas unit."""
    ripple: float = 9
    """Amplitude of a ripple in the phase, which hides its stripes."""
    ripple_across: float = 31
    ripple_down: float = 17


@dataclass(frozen=True)
class _Moon:
    """A crescent, with earthshine on the rest of its disc."""

    radius: float = 0.019
    shadow_offset: tuple[float, float] = (-0.36, -0.22)
    """In radii, as is the next."""
    shadow_radius: float = 15 / 16
    earthshine: int = 14
    """In 8-bit levels."""


_STARS = _Stars()
_MILKY_WAY = _MilkyWay()
_TWINKLE = _Twinkle()
_MOON = _Moon()
_BLUR_PX = 0.5
"""Keeps stars from flickering as they move across pixels."""
STAR_GAIN = 1.3
"""Makes up for the brightness that the blur takes."""
_MARGIN_PX = 8
"""More than the radius of any star."""
_FRACTION_BITS = 4
"""Of the moon's coordinates."""


def paint_stars(
    layout: SkyLayout, window: tuple[int, int, int, int], density: float, turn: int
) -> list[Grey]:
    """The brightness of the stars, and that of the moon, which `STAR_GAIN` multiplies.

    Args:
        window: left, top, right and bottom in texels, of which a canvas unit has `density`.
        turn: as in `CameraPose`.
    """
    left, top, right, bottom = window
    stars, moon = np.zeros((2, bottom - top, right - left), np.uint8)
    for column in range(math.floor(left / density - 1), math.ceil(right / density + 1)):
        place = (column + turn // 2) % turn - turn // 2
        for row in range(max(0, math.floor(-bottom / density)), math.ceil(-top / density)):
            x, up, radius, brightness = _scatter(layout, place, row, turn)
            across = np.floor((x + column) * density) - left
            down = np.floor(-up * density) - top
            _draw_stars(stars, across, down, radius * density, brightness)
        if place == 0:
            centre = np.array([column + layout.sun_x, -MOON_HEIGHT * layout.height]) * density - (left, top)
            _draw_moon(moon, centre, _MOON.radius * density)
    return [cv.GaussianBlur(plane, (0, 0), _BLUR_PX) for plane in (stars, moon)]


def twinkle(view: SkyView, time_s: float) -> Plane:
    """The factor on the stars' brightness, on the view's grid."""
    ripple = np.sin(_TWINKLE.ripple_across * view.across + _TWINKLE.ripple_down * view.down)
    phase = _TWINKLE.ripple * ripple + _TWINKLE.phase_down * view.down
    first = np.sin(phase + _TWINKLE.speed * time_s)
    second = np.sin(_TWINKLE.second_phase * phase - _TWINKLE.second_speed * time_s)
    return np.asarray(1 + _TWINKLE.depth * first * second, np.float32)


def _scatter(layout: SkyLayout, column: int, row: int, turn: int) -> Plane:
    """The x within a square unit, and the height, radius and brightness of its stars, [4, n]."""
    x, up, rank, chance = np.random.default_rng([layout.seed, column % 2**32, row]).random((4, _STARS.count))
    up += row
    waves = max(1, turn // _MILKY_WAY.wavelength)
    wave = _MILKY_WAY.amplitude * np.sin((x + column) * math.tau * waves / turn)
    from_band = (up - _MILKY_WAY.height * layout.height - wave) / _MILKY_WAY.half_width
    shown = chance < lerp(_MILKY_WAY.elsewhere, 1, np.exp(-(from_band**2)))
    radius = lerp(*_STARS.radius, rank**_STARS.radius_power)
    brightness = lerp(*_STARS.brightness, rank**_STARS.brightness_power)
    brightness *= smoothstep(up, 0, _STARS.haze * layout.height)
    return np.stack([x, up, radius, brightness])[:, shown]


def _draw_stars(image: Grey, across: Plane, down: Plane, radii: Plane, brightness: Plane) -> None:
    height, width = image.shape
    levels = 255 * brightness * np.minimum(1, radii / _STARS.dimmer_below_px)
    inside = (across > -_MARGIN_PX) & (across < width + _MARGIN_PX)
    inside &= (down > -_MARGIN_PX) & (down < height + _MARGIN_PX)
    for x, y, radius, level in np.stack([across, down, radii, levels], 1)[inside].astype(int).tolist():
        cv.circle(image, (x, y), radius, level, cv2.FILLED)


def _draw_moon(image: Grey, centre: Plane, radius: float) -> None:
    scale = 2**_FRACTION_BITS

    def disc(plane: Grey, level: int, offset: tuple[float, float] = (0, 0), size: float = 1) -> None:
        place = (
            (np.round(centre * scale) + np.round(np.multiply(offset, radius * scale))).astype(int).tolist()
        )
        cv.circle(plane, place, int(size * radius * scale), level, cv2.FILLED, cv2.LINE_AA, _FRACTION_BITS)

    crescent = np.zeros_like(image)
    disc(crescent, 255)
    disc(crescent, 0, _MOON.shadow_offset, _MOON.shadow_radius)
    disc(image, _MOON.earthshine)
    np.maximum(image, crescent, out=image)
