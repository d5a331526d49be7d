"""Fractal value noise, from which clouds get their shapes. It doesn't depend on the resolution."""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.resampling import resize


@dataclass(frozen=True)
class Noise:
    """One kind of texture."""

    height: float
    """Of its largest features, in the units of `NoiseField.extent`."""
    width: float
    octaves: int
    decay: float = 0.5
    """Amplitude of each octave relative to the previous one; more is rougher."""
    gain: float = 1.0
    """About its standard deviation."""


@dataclass(frozen=True)
class NoiseField:
    """Draws new noise over one area at each call."""

    rng: np.random.Generator
    size: tuple[int, int]
    """The area's height and width in pixels."""
    extent: tuple[float, float]
    """The same in any unit."""

    def __call__(self, noise: Noise) -> Plane:
        rows = int(self.extent[0] / noise.height) + 2
        columns = int(self.extent[1] / noise.width) + 2
        total: Plane = self.rng.standard_normal((rows, columns), np.float32)
        for octave in range(1, noise.octaves):
            total = cv.resize(total, None, fx=2, fy=2, interpolation=cv2.INTER_CUBIC)
            total += self.rng.standard_normal(total.shape, np.float32) * np.float32(noise.decay**octave)
        if total.shape[0] > self.size[0] and total.shape[1] > self.size[1]:
            total = resize(total, self.size)
        else:
            total = cv.resize(total, self.size[::-1], interpolation=cv2.INTER_CUBIC)
        total *= noise.gain
        return total
