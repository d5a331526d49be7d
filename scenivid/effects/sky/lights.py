"""Keeps lamps, sparks and fireworks in a dark sky. They glow, so they are added to the new sky."""

from __future__ import annotations

import numpy as np

from scenivid.effects.scene import Scene
from scenivid.imaging.colour import luma_of
from scenivid.imaging.filters import blend, masked_mean, smoothstep, square, wide_blur
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.resampling import resize

_DARK_GROUND = 0.26, 0.18
"""Mean luma of the ground from which lights are kept, and at which they are kept in full."""
_DARK_SKY = 0.28, 0.2
"""The same for the mean red of the sky. Sunsets are redder, and their bright spots are clouds."""
_BRIGHT = 0.33, 0.48
"""The same for how much brighter than the sky around it a light is."""


def add_lights(scene: Scene, sky: Plane, midtone: float) -> None:
    """Add the lights in the source's sky to the result.

    Args:
        sky: the probability of sky, at the size of `Scene.small`.
        midtone: the mean luma of the source's ground.
    """
    small, source, result, side = scene.small, scene.source, scene.result, max(sky.shape)
    red = float(np.average(small[::4, ::4, 0], weights=sky[::4, ::4] + 1e-6))
    amount = smoothstep(midtone, *_DARK_GROUND) * smoothstep(red, *_DARK_SKY)
    if not amount:
        return
    behind = masked_mean(small, smoothstep(sky, 0.6, 0.9) + 1e-6, side / 25)
    lift = np.maximum(luma_of(small - behind), small.max(axis=2) - behind.max(axis=2))
    weight = smoothstep(sky, 0.1, 0.35)
    # The edge of a lit face or wall is bright too, but the segmenter is sure that its middle is no sky.
    lights = smoothstep(lift, *_BRIGHT) * weight * smoothstep(cv.erode(sky, square(side / 200)), 0.03, 0.15)
    if not lights.any():
        return
    near = amount * weight * wide_blur(cv.dilate(lights, square(side / 100)), side / 150)
    near, dark = (resize(plane, source.size) for plane in (near, luma_of(behind)))
    glow = near * np.clip((source.luma - dark) / (1.05 - dark), 0, 1)
    result.luma[:] += (1 - result.luma) * glow
    for plane, filmed in zip(result.chroma, source.chroma, strict=True):
        plane[:] = blend(plane, filmed, np.minimum(1.5 * glow, 1))
