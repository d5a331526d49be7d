"""Hair as locks: pointed tips, a shadow tone, a highlight band and a few lines.

A triangular wave runs across the filmed strands, one period to a lock. It lengthens the hair along the
strands, which makes the tips, and it serrates the borders of the shadow and the highlight.
"""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.stages.composite.people.geometry import Array, blur_within, blurred, distance, ramps
from scenivid.stages.composite.people.strokes import neighbours, smooth_along, structure, tangents
from scenivid.stages.plane_tools import cv

_LOCK = 0.4
"""The width of a lock in head units."""


def hair_fields(
    hair: Array, beard: Array, person: Array, brightness: Array, x: Array, y: Array, unit: float
) -> Array:
    """The fields of one head, [5, h, w]: the shapes of hair and of facial hair, shadow, highlight and lines.

    The shapes are signed distances in head units.

    Args:
        hair, beard, person: probabilities.
        brightness: of the source, logarithmic.
        x, y: head coordinates of the pixels.
        unit: pixels per unit of head coordinates.
    """
    either = hair + beard
    inside = ramps(either, 0.5, 0.9) + 1e-4
    brightness = blur_within(brightness, inside, 0.6)
    depth = _signed_distance(person, unit)
    # Where the source shows no strands, hair falls from the crown along the meridians of the skull.
    meridians = x / np.sqrt(ramps(y, -2.4, -0.2) + 0.03)
    energy, cosine, sine = structure(brightness, inside, 0.25 * unit)
    coherence = np.sqrt(cosine * cosine + sine * sine) / (energy + 1e-3)
    curly = blurred(ramps(coherence, 0.3, 0.15) * ramps(energy, 0.004, 0.012), 0.3 * unit)
    scale, *guess = structure(meridians, 1.0, 1.0)
    prior = (0.0008 + 0.12 * energy) / (scale + 1e-9)
    strands = tangents(cosine + prior * guess[0], sine + prior * guess[1])

    period = max(_LOCK * unit, 6.0)
    detail = _band(brightness, period) * inside
    wave = detail / (blurred(abs(detail), period) + 0.004) + 0.7 * np.cos(
        meridians * (2 * np.pi * unit / period)
    )
    for _ in range(2):
        wave = _band(smooth_along(wave, strands, 1.5 * period), period)
        wave /= blurred(abs(wave), 0.4 * period) + 0.02
    wave = smooth_along(wave, strands, 0.8 * period)
    # The phase of a sinusoid is a triangular wave whatever its amplitude: 1 in the middle of a lock.
    across = cv.subtract(*neighbours(wave, (strands[1], -strands[0]), 0.5))
    locks = np.arctan2(wave * (2 * np.pi / period), abs(across) + 1e-3) * np.float32(2 / np.pi)

    shapes, endings = [], []
    for part, length, smoothing in ((hair, 0.46, 0.075), (1.25 * beard, 0.13, 0.045)):
        shape = _smooth(_signed_distance(part, unit), smoothing * unit + 0.3)
        # Tips form where strands run into the border. Short hair has short ones, and the crown has none.
        ending = blurred(
            abs(cv.subtract(*neighbours(blurred(shape, 0.1 * unit), strands, 0.2 * unit))) / 0.4, 0.06 * unit
        )
        ending *= ramps(blurred(part, 0.35 * unit), 0.12, 0.4) * (1 - 0.6 * curly)
        ending *= 1 - 0.8 * ramps(y, -0.6, -1.3) * ramps(depth, 0.4, 0.15)
        shapes.append(shape + length * ending * (0.5 * locks + 0.08))
        endings.append(ending * ramps(shape, 0.7, 0.0))

    light = smooth_along(blur_within(brightness, inside, 0.12 * unit), strands, 0.5 * unit)
    low, middle, high = np.percentile(light[either >= min(0.6, either.max())], (10, 36, 90))
    light = ((light - middle) / (high - low + 0.12)).astype(np.float32).clip(-1, 1)
    shadow = -light - 0.17 * locks - 0.04

    # The highlight is a ring around the skull, in dashes along the locks.
    ring = np.hypot(0.62 * x, y + 0.15) - (0.15 - y)[hair >= min(0.5, hair.max())].clip(0.9, 2.4).max() * 0.62
    width = (
        0.13 * ramps(y, -0.3, -0.7) * ramps(light, -0.2, 0.15) * (1 - curly) * ramps(shapes[0], 0.04, 0.16)
    )
    shine = (width * (0.55 + 0.95 * locks) - abs(ring - 0.04 * locks) - 0.012).clip(-0.2) * 5

    # A line begins between two tips, or in the shadow, and tapers away into the lit hair.
    strength = np.minimum(2 * (endings[0] + endings[1]) + ramps(light, 0.5, -0.1), 1.0)
    lines = (-locks - 0.5) * (2.1 + 1.0 * strength) * ramps(abs(wave), 0.3, 1.0)
    return np.array([*shapes, shadow, shine, lines.clip(0)], np.float32)


def _signed_distance(probability: Array, unit: float) -> Array:
    """To the border of a region, in head units from -0.7 to 0.7; exact to a fraction of a pixel near it."""
    inside = probability > 0.45
    within, without = (cv.distanceTransform(one.view(np.uint8), cv2.DIST_L2, 5) for one in (inside, ~inside))
    rough = (within - without - np.copysign(np.float32(0.5), within - without)).clip(-unit, unit)
    near = distance(probability - 0.45).clip(rough - 0.5, rough + 0.5)
    return np.asarray((near / unit).clip(-0.7, 0.7))


def _smooth(shape: Array, sigma: float) -> Array:
    """Round a signed distance's outline without thinning it or bending it at the frame's edge."""
    margin = min(round(3 * sigma), min(shape.shape) - 1)
    once = blurred(np.pad(shape, margin, "reflect", reflect_type="odd"), sigma)
    return np.asarray((1.6 * once - 0.6 * blurred(once, sigma))[margin:-margin, margin:-margin])


def _band(image: Array, period: float) -> Array:
    """A band-pass filter around this wavelength."""
    return np.asarray(blurred(image, 0.17 * period) - blurred(image, 0.32 * period))
