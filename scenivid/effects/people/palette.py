"""The paints of a face, derived from the colours that the style gave its skin."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property

import numpy as np

from scenivid.effects.people.geometry import Array, mix
from scenivid.effects.people.matte import SkinMatte
from scenivid.imaging.colour import LUMA
from scenivid.imaging.filters import ramp

SKIN_SHADOW, SKIN_INK = (0.85, 0.76, 0.78), (0.4, 0.25, 0.25)
"""Factors of the skin's RGB. Cel painters mix its shadow and its lines redder."""


@dataclass(frozen=True, eq=False)
class FacePalette:
    """The colours of one face, RGB in 0..1."""

    skin: Array
    exposure: float
    """Brightness of the brightest things near the face, 0..1."""
    saturation: float
    """1, or less where the source has no colour or the style removes it."""

    def of(self, relative: Array) -> Array:
        """Convert a colour that is relative to the skin's to RGB."""
        return np.asarray((self.skin * relative).clip(0, 1))

    @cached_property
    def shade(self) -> Array:
        """Skin in shadow."""
        return np.asarray(self.skin * saturate(np.array(SKIN_SHADOW), self.saturation))

    @cached_property
    def line(self) -> Array:
        """Lines on the skin."""
        return np.asarray(self.skin * SKIN_INK * (0.5 + 0.4 * ramp(self.skin @ LUMA, 0.3, 0.7)))

    @cached_property
    def ink(self) -> Array:
        """Lashes and pupils."""
        return np.asarray(self.skin * np.array([0.17, 0.12, 0.15]))

    @cached_property
    def white(self) -> Array:
        """White in this light: dim in a dark room, and tinted by a coloured lamp."""
        peak = float(self.skin.max()) + 1e-3
        level = min(max(1.12 * peak + 0.05, self.exposure), 1.75 * peak + 0.04, 0.6 + 0.42 * peak, 0.99)
        tint = 0.08 + 0.5 * ramp(1 - np.sort(self.skin)[1] / peak, 0.45, 0.8) + 0.15 * ramp(level, 0.8, 0.4)
        return np.asarray(level * (1 + tint * (self.skin / peak - 1)))

    @cached_property
    def highlight(self) -> Array:
        """The reflections in the eyes."""
        return np.asarray(np.minimum(self.white * 1.15, 1))


def measure_palette(styled: Array, matte: SkinMatte) -> FacePalette:
    """The paints for a face, from the stylized frame on its head grid, RGB."""
    weights = matte.lit[::2, ::2, None] + 1e-6
    skin = (styled[::2, ::2] * weights).sum((0, 1)) / weights.sum()
    saturation = ramp(np.percentile(np.ptp(styled[::4, ::4], axis=2), 90) / (skin.max() + 0.01), 0.04, 0.16)
    return FacePalette(skin, float(np.percentile(styled[::4, ::4].max(2), 98)), saturation)


def saturate(colour: Array, gain: float) -> Array:
    """A colour with the same luma and `gain` times its chroma."""
    return np.asarray(mix(colour @ LUMA, colour, gain).clip(0, 1))
