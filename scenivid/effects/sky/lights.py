"""Keeps lamps, sparks and fireworks in a dark sky. They glow, so they are added to the new sky."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.effects.scene import Scene
from scenivid.effects.sky.daylight import SAMPLES, value_of
from scenivid.imaging.colour import luma_of
from scenivid.imaging.fields import Field
from scenivid.imaging.filters import masked_mean, square_kernel, wide_blur
from scenivid.imaging.placement import evaluate, mix, update
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.pointwise import Range, clip, lerp, minimum, pointwise
from scenivid.imaging.ramps import smoothstep


@dataclass(frozen=True)
class _Lights:
    """What counts as a light. Lengths are fractions of the long side."""

    dark_ground: Range = (0.26, 0.18)
    """Mean luma of the ground from which lights are kept, and at which they are kept in full."""
    dark_sky: Range = (0.28, 0.2)
    """The same for the mean red of the sky. Sunsets are redder, and their bright spots are clouds."""
    contrast: Range = (0.33, 0.48)
    """The same for how much brighter than the sky around it a light is."""
    sky_reach: float = 1 / 25
    """Radius of that sky."""
    sure: Range = (0.6, 0.9)
    """Its probability."""
    possible: Range = (0.1, 0.35)
    """The probability at the light itself, which the segmenter doubts."""
    possible_nearby: Range = (0.03, 0.15)
    """The lowest one within `nearby`. The edge of a lit wall is bright too, but its middle is ruled out."""
    nearby: float = 1 / 200


@dataclass(frozen=True)
class _Halo:
    """How much of the source is kept around a light. Lengths are fractions of the long side."""

    radius: float = 1 / 100
    feather: float = 1 / 150
    white: float = 1.05
    """The source's luma that would become white. It is above 1, so that no sky reaches it."""
    colour_gain: float = 1.5
    """Colour comes in faster than brightness, so that sparks stay vivid on blue."""


_LIGHTS = _Lights()
_HALO = _Halo()


@dataclass(frozen=True, eq=False)
class Lights:
    """The lights in a frame's sky, at the size of `Scene.small`."""

    weight: Plane
    """1 where the source is kept."""
    sky_luma: Plane
    """That of the sky behind them."""


def find_lights(scene: Scene, sky: Plane, midtone: float) -> Lights | None:
    """Find the lights in the source's sky; None if it has none.

    Args:
        sky: the probability of sky, at the size of `Scene.small`.
        midtone: the mean luma of the source's ground.
    """
    side = max(sky.shape)
    red = float(np.average(scene.small[SAMPLES][..., 0], weights=sky[SAMPLES] + 1e-6))
    amount = smoothstep(midtone, *_LIGHTS.dark_ground) * smoothstep(red, *_LIGHTS.dark_sky)
    if not amount:
        return None
    behind = masked_mean(scene.small, smoothstep(sky, *_LIGHTS.sure) + 1e-6, side * _LIGHTS.sky_reach)
    contrast = np.maximum(luma_of(scene.small - behind), value_of(scene.small) - value_of(behind))
    possible = smoothstep(sky, *_LIGHTS.possible)
    lights = smoothstep(contrast, *_LIGHTS.contrast) * possible
    lights *= smoothstep(cv.erode(sky, square_kernel(side * _LIGHTS.nearby)), *_LIGHTS.possible_nearby)
    if not lights.any():
        return None
    halo = wide_blur(cv.dilate(lights, square_kernel(side * _HALO.radius)), side * _HALO.feather)
    return Lights(amount * possible * halo, luma_of(behind))


def add_lights(scene: Scene, lights: Lights) -> None:
    """Add what the source has beyond its sky's luma, in the screen blend mode."""
    glow = evaluate(_glow, scene.source.luma, lights.sky_luma, lights.weight)
    update(mix, scene.result.luma, 1.0, glow)
    for plane, filmed in zip(scene.result.chroma, scene.source.chroma, strict=True):
        update(_colour_light, plane, filmed, glow)


@pointwise
def _glow(luma: Field, sky_luma: Field, weight: Field) -> Field:
    return weight * clip((luma - sky_luma) / (_HALO.white - sky_luma))


@pointwise
def _colour_light(chroma: Field, filmed: Field, glow: Field) -> Field:
    return lerp(chroma, filmed, minimum(_HALO.colour_gain * glow, 1.0))
