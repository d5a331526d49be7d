"""Calm water: finding it, and mirroring the new sky in it."""

from __future__ import annotations

from collections.abc import Callable

import cv2
import numpy as np

from scenivid.effects.canvas import Canvas
from scenivid.imaging.colour import luma_of
from scenivid.imaging.filters import blend, gaussian_blur, smoothstep, wide_blur
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.resampling import resize

_LEAST_AREA = 0.03
"""The fraction of the frame below which water is left alone."""
_RIPPLE = 0.25
"""How far a difference of 1 in luma from its surroundings displaces a reflection, in heights of the frame."""


def find_water(rgb: Plane, sky: Plane, segment: Callable[[Plane], Plane]) -> Plane:
    """The probability of water that mirrors the sky, [h, w]; zero in case of doubt.

    Upside down, such water looks like a sky. So does snow, but a reflection is darker than the sky, and has
    its hue.
    """
    water = resize(segment(np.ascontiguousarray(rgb[::-1]))[::-1], sky.shape) * (1 - sky)
    above, below = sky > 0.8, water > 0.8
    if above.any() and below.mean() > _LEAST_AREA and below.sum() > 0.6 * (water > 0.3).sum():
        mirrored, direct = rgb[below].mean(0), rgb[above].mean(0)
        hues = mirrored / (mirrored.sum() + 0.05) - direct / (direct.sum() + 0.05)
        is_lower = np.nonzero(below)[0].min() > np.quantile(np.nonzero(above)[0], 0.9)
        if is_lower and mirrored.sum() < 0.85 * direct.sum() and np.abs(hues).sum() < 0.18:
            return np.asarray(water, np.float32)
    return np.zeros_like(sky)


def reflect(
    result: Canvas, source: Canvas, small: Plane, sky: Canvas, probabilities: tuple[Plane, Plane]
) -> None:
    """Mirror `sky`, which covers the upper rows, in the water.

    Args:
        small: the source as RGB at the size of the probabilities.
        probabilities: of sky and of water.
    """
    (above, water), height = probabilities, result.size[0]
    counts = [smoothstep(plane.mean(1), 0.02, 0.2) for plane in probabilities]
    # The mirror lies halfway between the bottom of the sky and the top of the water.
    bottom = np.maximum.accumulate(counts[0][::-1]).sum()
    axis = (bottom + len(water) - np.maximum.accumulate(counts[1]).sum()) / 2 * height / len(water)
    top, step = int(axis) // 2 * 2, result.step
    if height - top < 4:
        return
    # The ripples are the source's fine detail, and so is whatever stands in the water or is mirrored in it.
    luma, light, weight = source.luma[top:], luma_of(small), smoothstep(water, 0.3, 0.8)
    mean = wide_blur(light * weight, len(water) / 25) / (wide_blur(weight, len(water) / 25) + 1e-4)
    mean, cover = (resize(plane, result.size)[top:] for plane in (mean, weight))
    ripples = gaussian_blur(luma, height / 1000 + 0.3) - wide_blur(luma, height / 120)
    cover = cover * smoothstep((luma + 0.03) / (mean + 0.03), 0.5, 0.8)
    reflectance = np.average(light, weights=weight) / (light[above >= above.max() / 2].mean() + 0.01)
    gain = np.float32(0.35 + 0.55 * min(reflectance, 1))
    down = (2 * axis - 1 - np.arange(top, height, dtype=np.float32))[:, None] + _RIPPLE * height * ripples
    across = np.arange(result.size[1], dtype=np.float32) + 0.6 * _RIPPLE * height * ripples
    for plane, painted, size in zip(
        (result.luma, *result.chroma), (sky.luma, *sky.chroma), (1, step, step), strict=True
    ):
        part = plane[top // size :]
        x, y = (resize(np.asarray(place, np.float32), part.shape) / size for place in (across, down))
        mirrored = cv.remap(painted, x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REFLECT) * gain
        part[:] = blend(part, mirrored + ripples if plane is result.luma else mirrored, cover, 0.85)
