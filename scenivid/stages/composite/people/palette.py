"""A character's paints in the light of one frame."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property

import numpy as np
from numpy.typing import ArrayLike

from scenivid.stages.composite.filters import LUMA
from scenivid.stages.composite.people.face import CHEEKS, UNIT
from scenivid.stages.composite.people.geometry import Array, ramp
from scenivid.stages.composite.people.regions import YS, Head


@dataclass(frozen=True, eq=False)
class Palette:
    """All colours are RGB in 0..1."""

    skin: Array
    """Lit skin, as the style and the layers before this one have coloured it."""
    hair: Array
    """The hair's main tone, likewise."""
    hairline: float
    """How clearly the hair differs from the skin, 0..1; 0 on a bald head."""
    exposure: float
    """Brightness of the brightest things near the face, 0..1."""
    saturation: float
    """1, or less where the style removes colour."""
    side_light: float
    """-1 if the light comes from the image's left, 1 if from its right, 0 if from the front."""

    def of(self, relative: Array) -> Array:
        """The colour that stands to the skin as `relative` says."""
        return np.asarray((self.skin * relative).clip(0, 1))

    @cached_property
    def shade(self) -> Array:
        """Skin in shadow, a little redder, as cel painters mix it."""
        depth = 1 + 0.5 * ramp(abs(self.side_light), 0.4, 1) + 0.45 * ramp(self.skin @ LUMA, 0.6, 0.3)
        return np.asarray(self.skin * np.array([0.87, 0.78, 0.8]) ** depth)

    @cached_property
    def line(self) -> Array:
        """Lines on the skin."""
        return np.asarray(
            self.skin * np.array([0.43, 0.29, 0.29]) * (0.7 + 0.3 * ramp(self.skin @ LUMA, 0.3, 0.7))
        )

    @cached_property
    def ink(self) -> Array:
        """Lashes and pupils."""
        return np.asarray(self.skin * np.array([0.17, 0.12, 0.15]))

    @cached_property
    def white(self) -> Array:
        """White in this light: dim in a dark room, and tinted by a coloured lamp."""
        peak = float(self.skin.max()) + 1e-3
        level = min(max(1.12 * peak + 0.05, self.exposure), 1.75 * peak + 0.04, 0.99)
        tint = 0.08 + 0.5 * ramp(1 - np.sort(self.skin)[1] / peak, 0.45, 0.8) + 0.15 * ramp(level, 0.8, 0.4)
        return np.asarray(level * (1 + tint * (self.skin / peak - 1)))


def read_palette(head: Head, result: Array, hair: Array) -> Palette:
    """The paints that one frame suggests.

    Args:
        result: the stylized frame on the head grid.
        hair: the probability of hair there.
    """
    source, styled = head.source[::4, ::4], result[::4, ::4]
    chroma = [float(np.ptp(image, axis=2).mean()) + 0.004 for image in (styled, source)]
    saturation = ramp(chroma[0] / chroma[1], 0.15, 0.6)
    skin = _in_style(head.skin, head.skin_colour(result), 1.04 + 0.1 * ramp(head.skin @ LUMA, 0.45, 0.65))
    weight = (hair * head.person * head.own)[::4, ::4] * (YS[::4, ::4] < 1)
    where = weight > 0.6
    if where.sum() < 20:
        colour, hairline = skin, 0.0
    else:
        filmed = np.percentile(source[where], 55, axis=0)
        colour = _in_style(filmed, np.percentile(styled[where], 55, axis=0), 1.25)
        crown = where & (YS[::4, ::4] < -1)
        difference = np.median(head.relative[::4, ::4][crown if crown.any() else where], axis=0)
        grain = np.median(head.texture[::4, ::4][where])
        volume = where.sum() * (4 / UNIT) ** 2  # a scalp covers little
        hairline = max(
            ramp(np.linalg.norm(difference / (0.5, 0.17, 0.17)) + 25 * grain, 0.9, 1.5),
            ramp(volume, 2.2, 3.2),
        )
    left, right = (np.median(head.at(head.brightness, head.face.mesh[cheek])) for cheek in CHEEKS)
    exposure = float(np.percentile(styled.max(2), 97))
    return Palette(skin, colour, hairline, exposure, saturation, float(np.clip(1.8 * (right - left), -1, 1)))


def _in_style(filmed: Array, styled: Array, brightest: float) -> Array:
    """A filmed colour under the style's grade and light, but at most `brightest` times as bright."""
    filmed, styled = filmed + 0.005, styled + 0.005
    gain = float(styled @ LUMA / (filmed @ LUMA))
    # What darkens is the scene's light, such as a night sky's, and is followed in full.
    hue = mix(filmed * gain, styled, 0.35 + 0.65 * ramp(gain, 1.0, 0.8))
    colour = hue * min(brightest / gain, 1)
    return np.asarray(colour / max(colour.max(), 1), float)


def mix(one: ArrayLike, other: ArrayLike, share: float) -> Array:
    """Linear interpolation from `one` to `other`."""
    return np.asarray(np.add(one, share * np.subtract(other, one)))


def saturated(colour: Array, gain: float) -> Array:
    """A colour with the same luma and `gain` times its chroma."""
    return np.asarray(mix(colour @ LUMA, colour, gain).clip(0, 1))
