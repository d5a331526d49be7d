"""Tells a thing's own colours, with their shades, from those of its small parts, such as a watch or a badge.

The colours are learned in the frame of the selection. Each other frame is compared with them on its own,
after its light has been estimated, so no result depends on where a run begins.

Colours are RGB in 0..1, with the channels first. A distance of 1 is the limit of a colour's shades.
"""

from __future__ import annotations

import math
from dataclasses import dataclass
from typing import Any

import numpy as np

from scenivid.imaging.colour import RGB_MATRIX, conversions
from scenivid.imaging.fields import Field
from scenivid.imaging.geometry import lerp
from scenivid.imaging.planes import Plane
from scenivid.imaging.pointwise import log, maximum, minimum, pointwise, sqrt, square
from scenivid.imaging.ramps import ramp

_TURN = np.array([[1, 0, 0], [0, -0.8, 0.6], [0, 0.6, 0.8]])
_AXES = (_TURN @ conversions(RGB_MATRIX)[0]).astype(np.float32)
"""From RGB to luma, and to chroma from blue to orange and from green to magenta."""
_TINT_BY_AXIS = (1.2, 0.65)
"""Sun, sky and lamps differ along the first axis of that chroma, so a shade may differ more there."""
_FLARE = 0.06
"""Added to levels before they are divided, so that the noise of black doesn't count."""
_LIGHTEST = 2.2
"""The level of a colour's lightest shade, which is its luma divided by the colour's."""
_DARKEST = (0.46, 0.25)
"""That of the darkest one. On white cloth, a shadow in the sun has 0.5, and a black strap 0.35."""
_DARK = (0.45, 0.25)
_VIVID = (0.16, 0.25)
"""The luma and the chroma over which the second level applies. Shades then reach black, or keep their hue."""
_SATURATIONS = (0.6, 1.5)
"""The saturation of its palest and richest shade, divided by its own."""
_HIGHLIGHT = 0.5
"""The saturation of a highlight, in the same unit. What is whiter is a badge or a letter."""
_TINT = 0.025
_TINT_OF_WHITE = 0.035
_TINT_OF_VIVID = 0.12
"""The chroma by which a shade may differ besides: at least, and for each unit of luma and of chroma."""

_SMALL_PART = 0.2
_SMALL_PARTS = 0.3
"""The largest share of a thing that one other colour has, and that all of them have together."""
_CLEARLY_OTHER = 1.2
"""The distance from which a pixel counts towards these."""
_MOST_COLOURS = 4
_SAMPLES = 2000
_CANDIDATES = 64
"""The pixels that stand for a thing, and those of them from which a colour is chosen."""
_MODE_WIDTH = 0.5
"""The distance within which pixels vote for it."""
_LIGHT_STEPS = 6
"""Iterations of the estimate of the light."""


@dataclass(frozen=True, eq=False)
class OwnColours:
    """The colours of a thing, in the light of one frame."""

    colours: Plane
    """[K, 3], the most frequent first."""

    @classmethod
    def learn(cls, rgb: Plane, weight: Plane) -> OwnColours:
        """Choose the fewest colours that explain most of an image, [3, h, w], whose pixels have weights."""
        pixels, weights = _sample(rgb, weight)
        colours: list[Plane] = []
        rest = weights
        while len(colours) < _MOST_COLOURS and rest.sum() > _SMALL_PART * weights.sum():
            candidates = _sample(pixels, rest, _CANDIDATES)[0].T
            distances = cls(candidates).measure_distances(pixels)
            # The colour that has the most shades might lie halfway between a white shirt and its strap.
            commonest = np.argmax(_weigh_likeness(distances / _MODE_WIDTH) @ rest)
            shades = rest * (distances[commonest] < 1)
            if shades.sum() < _SMALL_PART * weights.sum() and rest.sum() < _SMALL_PARTS * weights.sum():
                break
            colours.append(_average(pixels, shades))
            rest = weights * (cls(np.array(colours)).measure_distances(pixels).min(0) > _CLEARLY_OTHER)
        return cls(np.array(colours))

    def relight(self, rgb: Plane, weight: Plane) -> OwnColours:
        """Multiply each channel by the gain with which the colours fit the thing in another image best."""
        pixels, weights = _sample(rgb, weight)
        levels = self.colours + _FLARE
        for _ in range(_LIGHT_STEPS):
            # These weights never vanish, so any change of light is followed, but small parts hardly count.
            likeness = _weigh_likeness(OwnColours(levels - _FLARE).measure_distances(pixels))
            shares = weights * likeness**2 / likeness.sum(0)
            errors = np.log(pixels + _FLARE) - np.log(levels)[..., None]
            # The blue of a yellow says little about the light.
            trust = shares[:, None] * np.square(levels)[..., None]
            gain = np.exp(np.average(errors, (0, 2), trust))
            levels = (gain * levels).clip(_FLARE, 1 + _FLARE)
        return OwnColours(levels - _FLARE)

    def measure_distances(self, rgb: Plane) -> Plane:
        """The distance of each pixel from each colour, [K, ...]."""
        planes: Any = np.einsum("ac,c...->a...", _AXES, rgb).reshape(3, 1, -1, rgb.shape[-1])
        colours = [(*one, math.log(_find_darkest(*one))) for one in (self.colours @ _AXES.T).tolist()]
        distances = [_measure_distance(*planes, *one) for one in colours]
        return np.reshape(np.array(distances), (-1, *rgb.shape[1:]))


def _find_darkest(luma: float, *chroma: float) -> float:
    """The level of a colour's darkest shade."""
    is_deep = max(ramp(luma, *_DARK), ramp(math.hypot(*chroma), *_VIVID))
    return float(lerp(*_DARKEST, is_deep))


@pointwise
def _measure_distance(
    luma: Field,
    orange: Field,
    magenta: Field,
    own_luma: float,
    own_orange: float,
    own_magenta: float,
    log_darkest: float,
) -> Field:
    level = (luma + _FLARE) / (own_luma + _FLARE)
    darker, lighter = log(level) / log_darkest, log(level) / math.log(_LIGHTEST)

    # Chroma falls with the light in a shadow, and again towards the white of a highlight.
    in_highlight = maximum(_SATURATIONS[0] * (1 - luma) / (1 + _FLARE - own_luma), _HIGHLIGHT)
    palest = minimum(_SATURATIONS[0] * level, in_highlight)
    richest = _SATURATIONS[1] * maximum(level, sqrt(level))  # a fold reflects its own colour
    vividness = own_orange * own_orange + own_magenta * own_magenta + 1e-9
    saturation = minimum(maximum((orange * own_orange + magenta * own_magenta) / vividness, palest), richest)

    warmer = (orange - saturation * own_orange) / _TINT_BY_AXIS[0]
    pinker = (magenta - saturation * own_magenta) / _TINT_BY_AXIS[1]
    tolerance = _TINT + _TINT_OF_WHITE * luma + _TINT_OF_VIVID * sqrt(vividness * square(saturation))
    return maximum(maximum(darker, lighter), sqrt(square(warmer) + square(pinker)) / tolerance)


def _weigh_likeness(distances: Plane) -> Plane:
    return np.asarray(1 / np.square(1 + np.square(distances)))


def _sample(rgb: Plane, weight: Plane, count: int = _SAMPLES) -> tuple[Plane, Plane]:
    """Pixels at even steps among those that have a weight, [3, N], and their weights."""
    places = np.flatnonzero(weight)
    places = places[np.linspace(0, len(places) - 1, min(count, len(places))).astype(np.intp)]
    return rgb.reshape(3, -1)[:, places], weight.ravel()[places]


def _average(pixels: Plane, weights: Plane) -> Plane:
    """The geometric mean, which `relight` leaves as it is."""
    return np.asarray(np.exp(np.log(pixels + _FLARE) @ weights / weights.sum()) - _FLARE)
