"""Seamless tiles that textures repeat over the frame, generated from fixed seeds.

All are band-limited, so that they keep their contrast when they are shifted by a fraction of a pixel.
"""

from __future__ import annotations

from functools import lru_cache

import numpy as np

from scenivid.imaging.filters import to_uint8
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.ramps import smoothstep

SIDE = 768
"""Side of the noise tiles, in pixels."""
_LEVELS = 32
"""8-bit levels per standard deviation in the noise tiles, whose mean is 128."""


@lru_cache(2)
def tooth(scale: float) -> Grey:
    """The height of cold-pressed paper, [SIDE, SIDE]; `scale` is the size of its grain."""
    return _stored(_noise(1, (0.8, 0.8), (1.5 * scale, 1.0), (3 * scale, 0.35)))


def stains(scale: float) -> Grey:
    """How a wash dries, [SIDE, SIDE, 3]: the density of its pigment, and the x and y of its edges' wobble."""
    density = _noise(2, (6 * scale, 0.22), (16 * scale, 0.5), (45 * scale, 1.0)) * 0.8
    # A backrun: water pushes the pigment outwards, into a dark, frilled rim around a pale patch.
    water = _noise(3, (1.6 * scale, 0.035), (4 * scale, 0.07), (12 * scale, 0.2), (34 * scale, 1.0)) - 0.6
    rim = smoothstep(water, -0.05, 0.02) * (3.2 * np.exp(-np.maximum(water, 0) / 0.14) - 1.5)
    density += rim * smoothstep(_noise(4, (40 * scale, 1.0)), -0.8, 0.6)
    wobble = (_noise(seed, (2.5 * scale, 0.3), (6 * scale, 0.8), (16 * scale, 1.0)) for seed in (5, 6))
    return _stored(cv.merge([density, *wobble]))


def dots(period: int, cover: float, shift: tuple[float, float]) -> Grey:
    """One cell of a halftone screen at 45 degrees, [period, period]; 0 is ink and 255 is paper.

    Args:
        cover: the share of the area that is ink, up to 0.5.
        shift: the position of the cell's corner in the screen, x and y in pixels.
    """
    fine = max(2, 60 // period)  # supersampling keeps the cover the same at every shift
    x, y = (np.cos(2 * np.pi / period * ((np.arange(fine * period) + 0.5) / fine + part)) for part in shift)
    height = np.outer(y, x)
    paper = np.clip((height - np.quantile(height, cover)) * 12 + 0.5, 0, 1).astype(np.float32)
    # Harmonics of the screen would alias when a player scales the video down.
    square = np.fft.fftfreq(len(x), 1 / fine)[:, None] ** 2 + np.fft.rfftfreq(len(x), 1 / fine) ** 2
    blur = 0.25 + 0.05 * period
    paper = np.fft.irfft2(np.fft.rfft2(paper) * np.exp(-2 * (np.pi * blur) ** 2 * square), paper.shape)
    return np.asarray(
        np.rint(255 * paper.reshape(period, fine, period, fine).mean((1, 3)).clip(0, 1)), np.uint8
    )


@lru_cache(2)
def hatching(spacing: float) -> Grey:
    """Pen strokes as a threshold map: 0 in the middle of a stroke, 255 halfway between two strokes.

    Args:
        spacing: the horizontal distance between strokes, in pixels.
    """
    count, rng = min(48, max(8, round(SIDE / spacing))), np.random.default_rng(7)
    side = round(count * spacing)
    y, x = np.mgrid[:side, :side].astype(np.float32) / side
    across = (x + y) * count
    line = np.floor(across).astype(np.intp) % count
    # Each line is a row of strokes that swell and taper, and that stray a little from the ruler.
    strokes = rng.integers(count // 12 + 1, count // 6 + 2, count)[line]
    phases = rng.random((3, count), np.float32)[:, line]
    pressure = np.abs(np.sin(np.pi * (strokes * y + phases[0]))) ** 0.6
    stray = 0.1 * np.sin(2 * np.pi * (3 * y + phases[1])) + 0.16 * (phases[2] - 0.5)
    distance = np.minimum(2 * np.abs(across % 1 - 0.5 - stray), 1)
    threshold = 1 - (1 - distance) * (0.55 + 0.45 * pressure)
    return to_uint8(threshold.astype(np.float32))


@lru_cache(2)
def noise_tile(scale: float, with_stains: bool) -> Plane:
    """`tooth`, and `stains` or zeros, in standard deviations, padded by wrapping, [n, n, 4]."""
    levels = np.dstack(
        [tooth(scale), stains(scale) if with_stains else np.full((SIDE, SIDE, 3), 128, np.uint8)]
    )
    return np.asarray((np.pad(levels, ((0, 1), (0, 1), (0, 0)), "wrap") - np.float32(128)) / _LEVELS)


def _noise(seed: int, *octaves: tuple[float, float]) -> Plane:
    """Periodic Gaussian noise of unit variance; each octave is a blur in pixels and an amplitude."""
    white = np.random.default_rng(seed).standard_normal((SIDE, SIDE), np.float32)
    square = (np.fft.fftfreq(SIDE)[:, None] ** 2 + np.fft.rfftfreq(SIDE) ** 2).astype(np.float32)
    power = sum((gain * blur) ** 2 * np.exp(-((2 * np.pi * blur) ** 2) * square) for blur, gain in octaves)
    noise = np.fft.irfft2(np.fft.rfft2(white) * np.sqrt(power))
    return np.asarray((noise - noise.mean()) / noise.std(), np.float32)


def _stored(noise: Plane) -> Grey:
    return to_uint8(noise, _LEVELS, 128)
