"""Mirrors the new sky in water. The reflection is added to the drawing, whose lines and shapes stay."""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.effects.canvas import Canvas
from scenivid.imaging.colour import luma_of
from scenivid.imaging.filters import masked_mean, smoothstep, wide_blur
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.regions import region_mean
from scenivid.imaging.resampling import add_resized, resize

_AREA = 0.02
"""Fraction of the frame below which water is left alone."""
_CERTAINTY = 0.72, 0.8
"""Share of all possible water that must be certain before it mirrors at all, and before it does in full."""
_REFLECTANCE = 0.35, 0.52
"""The same for its brightness relative to the sky. Darker water mirrors little, and shade can pass for it."""
_DEPTHS = np.array([0.0, 0.08, 0.01], np.float32)
"""The water's own colour as Y, Cb and Cr, which shows where it doesn't mirror."""
_RIPPLE = 0.3
"""How far a difference of 1 in luma from its surroundings displaces a reflection, in heights of the frame."""


def whole_water(probability: Plane, rgb: Plane) -> Plane | None:
    """All the water of an image, 0..1, or None. A border in open water makes both of its sides doubtful."""
    if np.mean(probability > 0.8) < _AREA:
        return None
    spread = region_mean(probability, cv.medianBlur(rgb, 5), max(probability.shape) / 8, 0.12)
    certainty = smoothstep(np.sum(spread > 0.7) / (np.sum(spread > 0.2) + 1), *_CERTAINTY)
    return certainty * smoothstep(spread, 0.3, 0.75) if certainty else None


def reflect(result: Canvas, small: Plane, sky: Canvas, above: Plane, water: Plane) -> None:
    """Mirror `sky`, which covers the upper rows, in the water.

    Args:
        small: the source as RGB, [h, w, 3].
        above, water: the probability of sky and the result of `whole_water`, [h, w].
    """
    (height, width), light, shape = water.shape, luma_of(small), water / water.max()
    # The mirror lies at the far shore, which is close to the horizon.
    axis = height * (1 - float(np.maximum.accumulate(smoothstep(shape.mean(1), 0.02, 0.2)).mean()))
    brightest = float(np.quantile(light[shape > 0.7], 0.85)) + 0.01
    reflectance = brightest / (float(light[above >= above.max() / 2].mean()) + 0.01)
    # Water mirrors less at the viewer's feet, and nothing where it shows a dark bank or a boat.
    cover = water * smoothstep(light / brightest, 0.2, 0.65) * smoothstep(reflectance, *_REFLECTANCE)
    ripples = _RIPPLE * height * cv.blur(light - wide_blur(light, height / 80), (5, 1)).clip(-0.06, 0.06)
    # Below a high horizon, the reflection is stretched, because nothing is painted above the frame.
    depth = (np.arange(height, dtype=np.float32) + 1 - axis) * min(1.0, axis / (height - axis + 1))
    places = np.arange(width, dtype=np.float32) + ripples, (axis - depth)[:, None] + ripples
    painted = _planes(sky, (max(1, round(height * sky.size[0] / result.size[0])), width))
    mirrored = cv.remap(cv.blur(painted, (1, 3)), *places, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REFLECT)
    # Only luma is dimmed in full, or a sunset would turn khaki.
    gain = 0.35 + 0.5 * min(reflectance, 1)
    dimming = np.column_stack([np.diag([gain, 0.5 + gain / 2, 0.5 + gain / 2]), (1 - gain) * _DEPTHS])
    own = masked_mean(_planes(result, water.shape), cover * cover, max(water.shape) / 100)
    changes = cv.split(cv.transform(mirrored, dimming) - own)
    for plane, change in zip((result.luma, *result.chroma), changes, strict=True):
        add_resized(plane, 0.8 * cover * change, out=plane)


def _planes(canvas: Canvas, size: tuple[int, ...]) -> Plane:
    return np.asarray(cv.merge([resize(plane, size) for plane in (canvas.luma, *canvas.chroma)]))
