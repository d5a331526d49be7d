"""Hair as locks: pointed tips, a shadow tone, a highlight band and a few lines.

A triangular wave runs across the filmed strands, one period to a lock. It lengthens the hair along the
strands, which makes the tips, and it serrates the borders of the shadow and the highlight. Where the strands
have no common direction, round curls take the place of the locks.
"""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.effects.people.geometry import Array, distance
from scenivid.effects.people.paints import mix
from scenivid.effects.people.strokes import neighbours, smooth_along, structure, tangents
from scenivid.imaging.filters import blur_within, fast_blur, ramp, ramps
from scenivid.imaging.planes import cv

_LOCK, _CURL = 0.4, 0.58
"""The width of a lock and of a curl, in head units."""


def hair_fields(parts: Array, brightness: Array, x: Array, y: Array, unit: float) -> Array:
    """The fields of one head, [5, h, w]: the shapes of hair and of facial hair, shadow, highlight and lines.

    The shapes are signed distances in head units.

    Args:
        parts: the probabilities of hair, facial hair, a hat and any part of a person, [4, h, w].
        brightness: of the source, logarithmic.
        x, y: head coordinates of the pixels.
        unit: pixels per unit of head coordinates.
    """
    hair, beard, hat, person = parts
    either, uncovered = hair + beard, ramps(fast_blur(hat, 0.25 * unit), 0.3, 0.1)
    inside = ramps(either, 0.5, 0.9) + 1e-4
    brightness = blur_within(brightness, inside, 0.6)
    depth = _signed_distance(person, unit)
    # Where the source shows no strands, hair falls from the crown along the meridians of the skull.
    meridians = x / np.sqrt(ramps(y, -2.4, -0.2) + 0.03)
    # Shading and the silhouette are no strands, so only fine detail from well inside the hair counts.
    core = inside * ramps(fast_blur(inside, 0.05 * unit + 0.5), 0.75, 0.95) + 1e-4
    fine = brightness - blur_within(brightness, inside, 0.05 * unit + 0.8)
    energy, cosine, sine = structure(fine, core, 0.25 * unit)
    coherence = np.sqrt(cosine * cosine + sine * sine) / (energy + 1e-3)
    curly = blur_within(ramps(coherence, 0.42, 0.18) * ramps(energy, 0.011, 0.024), core, 0.9 * unit + 1)
    curly = ramps(curly, 0.45, 0.6) * ramp(unit, 10, 16)
    radius, below = _curls(x, y)
    scale, *guess = structure(meridians, 1.0, 1.0)
    prior = (0.0015 + 0.2 * energy) / (scale + 1e-9)
    strands = tangents(cosine + prior * guess[0], sine + prior * guess[1])

    period = max(_LOCK * unit, 6.0)
    detail = _band(brightness, period) * inside
    wave = detail / (fast_blur(abs(detail), period) + 0.004) + 0.7 * np.cos(
        meridians * (2 * np.pi * unit / period)
    )
    for _ in range(2):
        wave = _band(smooth_along(wave, strands, 1.5 * period), period)
        wave /= fast_blur(abs(wave), 0.4 * period) + 0.02
    wave = smooth_along(wave, strands, 0.8 * period)
    # The phase of a sinusoid is a triangular wave whatever its amplitude: 1 in the middle of a lock.
    across = cv.subtract(*neighbours(wave, (strands[1], -strands[0]), 0.5))
    locks = np.arctan2(wave * (2 * np.pi / period), abs(across) + 1e-3) * np.float32(2 / np.pi)

    # Concave flanks make a sharper tip than straight ones.
    tips = 0.5 * locks + 0.22 * locks * locks - 0.03
    # Where locks fork, the wave vanishes and its phase would make specks.
    amplitude = np.hypot(wave, across * (period / (2 * np.pi)))
    tips *= ramps(fast_blur(cv.erode(amplitude, np.ones((3, 3), np.uint8)), 0.15 * period), 0.35, 0.95)
    shapes, endings = [], []
    for part, length, smoothing in ((hair, 0.5, 0.075), (beard, 0.12, 0.035)):
        shape = _smooth(_signed_distance(part, unit), smoothing * unit + 0.3)
        # Tips form where strands run into the border. They are short on short hair, hairline and crown.
        ending = fast_blur(
            abs(cv.subtract(*neighbours(fast_blur(shape, 0.1 * unit), strands, 0.2 * unit))) / 0.4,
            0.06 * unit,
        )
        ending = ramps(ending, 0.08, 0.65) * ramps(fast_blur(part, 0.35 * unit), 0.12, 0.4) * (1 - curly)
        ending *= uncovered
        ending *= 1 - ramps(y, -0.75, -1.25) * (0.55 + 0.3 * ramps(depth, 0.4, 0.15))
        shapes.append(shape + length * (ending * tips + curly * (0.42 - radius) * 0.8))
        endings.append(ending * ramps(shape, 0.7, 0.0))

    light = smooth_along(blur_within(brightness, inside, 0.12 * unit), strands, 0.5 * unit)
    low, middle, high = np.percentile(light[either >= min(0.6, either.max())], (10, 36, 90))
    light = ((light - middle) / (high - low + 0.12)).astype(np.float32).clip(-1, 1)
    shadow = -light - 0.04 + mix(-0.17 * locks, 0.5 * radius * (0.4 + below) - 0.08, curly)

    # The highlight is a ring around the skull, in dashes along the locks.
    ring = np.hypot(0.62 * x, y + 0.15) - (0.15 - y)[hair >= min(0.5, hair.max())].clip(0.9, 2.4).max() * 0.62
    width = 0.13 * ramps(y, -0.3, -0.7) * ramps(light, -0.2, 0.15) * ramps(shapes[0], 0.04, 0.16)
    width *= uncovered
    dashes = width * (0.55 + 0.95 * locks) - abs(ring - 0.04 * locks)
    crescents = 0.4 * width * ramps(below, -0.2, -0.9) * ramps(abs(ring), 0.45, 0.2) - _CURL * abs(
        radius - 0.25
    )
    shine = (mix(dashes, crescents, curly) - 0.012).clip(-0.2) * 5

    # A line begins between two tips, or in the shadow, and tapers away into the lit hair.
    strength = np.minimum(2 * (endings[0] + endings[1]) + ramps(light, 0.5, -0.1), 1.0)
    lines = (-locks - 0.5) * (2.1 + 1.0 * strength) * ramps(abs(wave), 0.3, 1.0)
    lines = mix(lines, 1.75 * ramps(below, -0.6, 0.8) * ramps(abs(radius - 0.36), 0.12, 0.0), curly)
    return np.array([*shapes, shadow, shine, lines.clip(0)], np.float32)


def _curls(x: Array, y: Array) -> tuple[Array, Array]:
    """Each pixel's distance to the middle of its curl, in curl widths, and from -1 above it to 1 below it."""
    # The curls lie on a hexagonal lattice, which the sines distort.
    u = x / _CURL + 0.22 * np.sin(5.1 * y + 2.3 * x)
    v = y / _CURL + 0.22 * np.sin(4.3 * x - 1.9 * y)
    offsets = [
        (across - np.rint(across), (down - np.rint(down)) * 1.73)
        for across, down in ((u, v / 1.73), (u + 0.5, v / 1.73 + 0.5))
    ]
    first, second = (np.hypot(*offset) for offset in offsets)
    dx, dy = np.where(first < second, *offsets)
    radius, tilt = np.minimum(first, second), 0.9 * np.sin(3.7 * x + 2.9 * y)
    return radius, (dy * np.cos(tilt) + dx * np.sin(tilt)) / (radius + 0.02)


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
    once = fast_blur(np.pad(shape, margin, "reflect", reflect_type="odd"), sigma)
    return np.asarray((1.6 * once - 0.6 * fast_blur(once, sigma))[margin:-margin, margin:-margin])


def _band(image: Array, period: float) -> Array:
    """A band-pass filter around this wavelength."""
    return np.asarray(fast_blur(image, 0.17 * period) - fast_blur(image, 0.32 * period))
