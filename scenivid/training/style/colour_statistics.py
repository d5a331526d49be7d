"""Samples and summarizes the colours of images, which are sRGB in [0, 1], [3, h, w]."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.oklab import rgb_to_oklab, to_gamut
from scenivid.imaging.ramps import smoothstep
from scenivid.training.style.filters import Array

_MONOCHROME = 0.006, 0.012
"""Distance of the examples' colours from one hue, in Oklab, below which they count as monochrome or sepia."""


def sample_oklab(images: Sequence[Array]) -> Array:
    """Oklab of equally many pixels from each image, [3, n]."""
    flat = [image.reshape(3, -1) for image in images]
    chosen = [pixels[:, np.linspace(0, pixels.shape[1] - 1, 2003).astype(int)] for pixels in flat]
    return np.asarray(rgb_to_oklab(np.hstack(chosen)[:, None])[:, 0], np.float32)


def generic_colours(random: np.random.Generator) -> Array:
    """Random colours typical of footage: mostly dull, and mostly those of skin, earth, foliage or sky."""
    shape = 32, 32
    hue = random.choice([55, 55, 125, 250, 0], shape) + random.normal(0, 18, shape)
    hue = np.radians(np.where(random.random(shape) < 0.2, random.uniform(0, 360, shape), hue))
    light, chroma = 0.08 + 0.92 * random.beta(1.9, 1.7, shape), random.exponential(0.045, shape)
    return oklch_to_rgb(light, chroma, hue)


def oklch_to_rgb(light: NDArray[np.float64], chroma: NDArray[np.float64], hue: NDArray[np.float64]) -> Array:
    """Build an image from planes of Oklab lightness, chroma and hue in radians."""
    lab = np.stack([light, chroma * np.cos(hue), chroma * np.sin(hue)]).astype(np.float32)
    return np.asarray(to_gamut(lab).clip(0, 1), np.float32)


def tint(lab: Array, light: Array) -> Array:
    """The mean Oklab a and b of the pixels `lab` at each lightness in `light`."""
    bands = np.stack([band.mean(1) for band in np.array_split(lab[:, lab[0].argsort()], 12, 1)], 1)
    return np.stack([np.interp(light, bands[0], channel) for channel in bands[1:]]).astype(np.float32)


def colourfulness(lab: Array) -> float:
    """0 if the pixels `lab` are monochrome or sepia, and 1 if they have several hues."""
    return float(smoothstep(np.array(_colour_spread(lab)), *_MONOCHROME))


def _colour_spread(lab: Array) -> float:
    """Return the RMS Oklab distance of colours from their mean hue; near 0 for monochrome or sepia."""
    colour = lab[1] + 1j * lab[2]
    rotated = colour * np.exp(-1j * np.angle(colour.mean()))
    return float(np.sqrt(np.square(np.abs(rotated - rotated.real.clip(0))).mean()))
