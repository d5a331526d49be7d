"""Reads the exposure and the time of day of footage. Colours are RGB in 0..1."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.imaging.colour import luma_of
from scenivid.imaging.planes import Plane

SAMPLES = np.s_[::4, ::4]
"""The pixels of `Scene.small` that suffice for statistics."""
SKY_FROM = 0.8
"""Probability from which a sample is pure sky."""
_GROUND_UP_TO = 0.2
"""Probability up to which it is pure ground."""


@dataclass(frozen=True)
class _Quantiles:
    """The quantile of the samples that stands for each measure."""

    highlights: float = 0.98
    """Of the whole frame, without glints."""
    lit_ground: float = 0.9
    """It is lower, to leave out lamps."""
    clear_sky: float = 0.7
    """For brightness and blueness, without dark clouds."""
    warm_sky: float = 0.8
    """For warmth and rosiness, which only the sun's side has."""
    glow: float = 0.97
    """For the warmth of a narrow band on the horizon."""


@dataclass(frozen=True)
class _SkyLevels:
    """Limits between the times of day. Brightness is the largest channel."""

    night: float = 0.34
    """Brightness below which it is night."""
    night_if_sunlit: float = 0.22
    """The same over sunlit ground, where a clear sky can be deep blue."""
    twilight: float = 0.42
    """Brightness below which the sun may be down."""
    bright: float = 0.6
    """Brightness that separates dawn and the golden hour from dusk."""
    white: float = 0.86
    """Brightness from which a colourless sky is overexposed rather than overcast."""
    warm: float = 0.13
    """Red minus blue of a low sun."""
    glow: float = 0.2
    """The same for a narrow band."""
    glow_if_dim: float = 0.12
    rosy: float = 0.06
    """Red minus green of dawn or dusk."""
    red: float = 0.2
    """Red minus green from which a warm sky is no longer golden."""
    blue_hour: float = 0.08
    """Blue minus red of a clear twilight."""
    blue: float = 0.085
    """Blue minus red of a clear day."""
    blue_if_dim: float = 0.2
    """The same over dim ground, where rain clouds look blue."""


@dataclass(frozen=True)
class _GroundLevels:
    """Limits of the lit ground's luma."""

    sunlit: float = 0.6
    dim: float = 0.45
    dark_at_twilight: float = 0.4
    dark: float = 0.3
    """Darker ground rules out a clear day, however bright the sky is."""


_QUANTILES = _Quantiles()
_SKY = _SkyLevels()
_GROUND = _GroundLevels()


def value_of(rgb: Plane) -> Plane:
    """The largest channel, [..., 3] to [...]. NumPy's `max` is slow along so short an axis."""
    return np.asarray(np.maximum(np.maximum(rgb[..., 0], rgb[..., 1]), rgb[..., 2]))


def read_highlights(rgb: Plane) -> float:
    """The brightness of an image's highlights."""
    return float(np.quantile(value_of(rgb[SAMPLES]), _QUANTILES.highlights))


def read_midtone(rgb: Plane, sky: Plane) -> float:
    """The mean luma of the ground, given the probability of sky; that of the sky if there is no ground."""
    ground = 1.001 - sky[SAMPLES]
    return float((luma_of(rgb[SAMPLES]) * ground).sum() / ground.sum())


def read_sky(rgb: Plane, sky: Plane) -> tuple[str, float] | None:
    """The time of day and the lit ground's luma, given the probability of sky; None if none is certain."""
    samples = rgb[SAMPLES]
    colours = samples[sky[SAMPLES] > SKY_FROM]
    if not len(colours):
        return None
    ground = samples[sky[SAMPLES] < _GROUND_UP_TO]
    if len(ground):
        highlights = float(np.quantile(luma_of(ground[None]), _QUANTILES.lit_ground))
    else:
        highlights = read_highlights(rgb)
    return hour_of(colours, highlights), highlights


def hour_of(colours: Plane, highlights: float = 0.0) -> str:
    """The one of `palettes.HOURS` that the colours of a real sky suggest.

    Args:
        colours: RGB, [n, 3].
        highlights: brightness of the brightest things on the ground; sunlit ones rule out twilight.
    """
    red, green, blue = colours.T
    brightness = np.quantile(value_of(colours), _QUANTILES.clear_sky)
    if brightness < (_SKY.night if highlights < _GROUND.sunlit else _SKY.night_if_sunlit):
        return "night"
    rosiness = np.quantile(red - green, _QUANTILES.warm_sky)
    if np.quantile(red - blue, _QUANTILES.warm_sky) > _SKY.warm:
        return "golden hour" if brightness > _SKY.bright and rosiness < _SKY.red else "dusk"
    if rosiness > _SKY.rosy:
        return "dawn" if brightness > _SKY.bright else "dusk"
    is_dim = highlights < _GROUND.dim
    if np.quantile(red - blue, _QUANTILES.glow) > (_SKY.glow_if_dim if is_dim else _SKY.glow):
        return "dusk" if is_dim else "golden hour"
    blueness = np.quantile(blue - red, _QUANTILES.clear_sky)
    is_twilight = brightness < _SKY.twilight
    if highlights < (_GROUND.dark_at_twilight if is_twilight else _GROUND.dark):
        if blueness > _SKY.blue_hour:
            return "blue hour"
        return "dusk" if is_twilight else "overcast"
    is_grey = blueness < (_SKY.blue_if_dim if is_dim else _SKY.blue)
    return "overcast" if is_grey and brightness < _SKY.white else "day"
