"""Mirrors the new sky in water."""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.effects.canvas import Canvas
from scenivid.imaging.colour import luma_of
from scenivid.imaging.filters import blend, gaussian_blur, masked_mean, smoothstep, wide_blur
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.resampling import resize

_AREA = 0.01, 0.03
"""Fractions of the frame below which a region of water is left alone, and from which it counts in full."""
_CERTAINTY = 0.82, 0.88
"""The same for its mean probability."""
_REFLECTANCE = 0.42, 0.52
"""The same for its brightness relative to the sky. Darker water mirrors little, and shade can pass for it."""
_DEPTHS = 0.0, 0.11, 0.01
"""The water's own colour as Y, Cb and Cr, which shows where it doesn't mirror."""
_RIPPLE = 0.25
"""How far a difference of 1 in luma from its surroundings displaces a reflection, in heights of the frame."""


def certain_water(probability: Plane) -> Plane | None:
    """Keep the regions of water that are large, and certain as a whole; None if there are none."""
    count, regions, boxes, _ = cv.connectedComponentsWithStats((probability > 0.3).view(np.uint8))
    areas = np.maximum(boxes[:, 4], 1)
    certainty = np.bincount(regions.ravel(), probability.ravel(), count) / areas
    weights = smoothstep(certainty, *_CERTAINTY) * smoothstep(areas / regions.size, *_AREA)
    return np.asarray(probability * weights[regions], np.float32) if weights.any() else None


def sky_above_water(sky: Plane, water: Plane) -> Plane:
    """Remove the regions of sky that begin below the far shore; they are surf or reflections."""
    amounts = np.cumsum(water.sum(axis=1))
    shore = np.searchsorted(amounts, 0.1 * amounts[-1])
    _, regions, boxes, _ = cv.connectedComponentsWithStats((sky > 0.1).view(np.uint8))
    return np.asarray(sky * ((boxes[:, 1] < shore)[regions] | (regions == 0)), np.float32)


def reflect(
    result: Canvas, source: Canvas, small: Plane, sky: Canvas, probabilities: tuple[Plane, Plane]
) -> None:
    """Mirror `sky`, which covers the upper rows, in the water.

    Args:
        small: the source as RGB at the size of the probabilities.
        probabilities: of sky and of water.
    """
    (above, water), height = probabilities, result.size[0]
    # The mirror lies at the far shore, which is close to the horizon.
    axis = height * (1 - float(np.maximum.accumulate(smoothstep(water.mean(1), 0.02, 0.2)).mean()))
    top, step = int(axis) // 2 * 2, result.step
    if height - top < 4:
        return
    # The ripples are the source's fine detail, and so is whatever stands in the water or is mirrored in it.
    luma, light, weight = source.luma[top:], luma_of(small), _water_matte(small, water)
    mean = wide_blur(light * weight, len(water) / 25) / (wide_blur(weight, len(water) / 25) + 1e-4)
    brightest = np.quantile(light[water >= 0.7 * water.max()], 0.85)
    weight *= smoothstep(mean / (brightest + 0.01), 0.12, 0.5)  # water mirrors less at the viewer's feet
    mean, cover = (resize(plane, result.size)[top:] for plane in (mean, weight))
    cover = cover * smoothstep((luma + 0.03) / (mean + 0.03), 0.5, 0.8)
    luma = np.maximum(luma, 0.7 * mean)  # or reflections would bend around dark things
    ripples = gaussian_blur(luma, height / 1000 + 0.3) - wide_blur(luma, height / 120)
    reflectance = float(brightest / (light[above >= above.max() / 2].mean() + 0.01))
    gain = np.float32(0.35 + 0.5 * min(reflectance, 1))
    cover *= smoothstep(reflectance, *_REFLECTANCE)
    # Below a high horizon, the reflection is stretched, because nothing is painted above the frame.
    depth = (np.arange(top, height, dtype=np.float32) + 1 - axis) * min(1.0, axis / (height - axis + 1))
    down = (axis - depth)[:, None] + _RIPPLE * height * ripples
    across = np.arange(result.size[1], dtype=np.float32) + 0.6 * _RIPPLE * height * ripples
    for plane, painted, size, own in zip(
        (result.luma, *result.chroma), (sky.luma, *sky.chroma), (1, step, step), _DEPTHS, strict=True
    ):
        part = plane[top // size :]
        x, y = (resize(np.asarray(place, np.float32), part.shape) / size for place in (across, down))
        mirrored = cv.remap(painted, x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REFLECT)
        # Only luma is dimmed in full, or a sunset would turn khaki.
        mirrored = mirrored * gain + ripples if plane is result.luma else mirrored * (0.5 + gain / 2)
        part[:] = blend(part, mirrored + (1 - gain) * own, cover, 0.9)


def _water_matte(small: Plane, water: Plane) -> Plane:
    """Refine the segmenter's coarse water: near its border, a pixel must have the local colour of water."""
    peak, side = float(water.max()), max(water.shape)
    sure = smoothstep(water, 0.9 * peak, 0.97 * peak)
    colour = masked_mean(small, sure, side / 50)
    distance = cv.transform(cv.absdiff(small, colour), np.ones((1, 3), np.float32))
    inside = cv.blur(cv.erode(sure, None, iterations=2), (5, 5))
    # Far from the border, glints and the reflections of real clouds are water too.
    alike = smoothstep(distance / (masked_mean(distance, sure, side / 40) + 0.03) - 4 * inside, 2.2, 1.1)
    # Stones and banks can be as light as the water, but they are warmer.
    warmth = cv.transform(small - colour, np.array([[1, 0, -1]], np.float32))
    alike *= np.maximum(smoothstep(warmth, 0.07, 0.03), sure)
    # The edges of dark things are left to `reflect`, which finds them at full resolution.
    alike = np.where(luma_of(small - colour) < 0, cv.dilate(alike, None), alike)
    near = smoothstep(wide_blur(water, side / 120), 0.25 * peak, 0.55 * peak)
    return np.asarray(alike * near * smoothstep(peak, 0.4, 0.85), np.float32)
