"""Training samples: heads drawn evenly across tones, under random light and camera faults."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from pathlib import Path

import cv2
import numpy as np

from person_colours.heads import LabelledHead, relight
from scenivid.imaging.colour import LUMA
from scenivid.imaging.geometry import Array, View, warp_affine
from scenivid.perception.faces.colours import CROP_PX, CROP_UNITS

MARGIN = 4 / 3  # the side of a stored crop divided by the model's, which leaves room to zoom and turn
_BALANCE = 0.75  # 1 draws all tones equally often, which would repeat the few darkest heads too much
_PHOTOGRAPH_WEIGHT = 2.0  # relative to a synthetic head

# Standard deviations.
_SHIFT = 0.035  # of the crop's side
_ZOOM = 0.1  # in natural logarithms, like the next two
_CONTRAST = 0.15
_SATURATION = 0.2
_ROLL = 0.17  # radians
_TEMPERATURE = 0.35  # stops of red, and as many of blue in the other direction
_TINT = 0.1  # stops of green
_SIDE_LIGHT = 0.4  # stops between the centre and an edge

_STOPS = (-2.5, 0.8)  # the range of exposures
_COLOURED_LAMP = 0.1  # the probability of a cast that is `_LAMP_FACTOR` times as strong
_LAMP_FACTOR = 2.5
_HAZE = 0.3  # the probability of raised blacks, up to `_BLACK_LEVEL`
_BLACK_LEVEL = 0.1
_SMALL_FACE = 0.4  # the probability of a lower resolution, down to `_SMALLEST_PX`
_SMALLEST_PX = 24
_NOISE = 0.012  # the largest standard deviation


class HeadSamples:
    """Keeps a crop of each head in memory, and makes samples from them."""

    def __init__(self, heads: Sequence[LabelledHead], data: Path) -> None:
        self.heads = heads
        self._crops = [head.crop(data, round(CROP_PX * MARGIN), CROP_UNITS * MARGIN) for head in heads]
        counts = Counter(head.tone for head in heads)
        weights = np.array([counts[head.tone] ** -_BALANCE for head in heads])
        weights[[not head.is_synthetic for head in heads]] *= _PHOTOGRAPH_WEIGHT
        self._probabilities = weights / weights.sum()

    def choose(self, count: int, rng: np.random.Generator) -> list[int]:
        """Indices of heads, balanced by tone."""
        return rng.choice(len(self.heads), count, p=self._probabilities).tolist()

    def film(self, index: int, rng: np.random.Generator) -> Array:
        """One head as `film` shows it."""
        return film(self._crops[index], CROP_PX, rng)


def film(crop: Array, pixels: int, rng: np.random.Generator) -> Array:
    """A crop with `MARGIN` as a random camera would show it in random light, RGB in 0..1."""
    return _light(_grade(_frame(crop, pixels, rng), rng), rng)


def _frame(crop: Array, pixels: int, rng: np.random.Generator) -> Array:
    centre = (len(crop) - 1) / 2 + rng.normal(0, _SHIFT * pixels, 2)
    side = pixels * rng.lognormal(0, _ZOOM)
    view = View.square(centre, side, pixels, rng.normal(0, _ROLL), mirror=rng.random() < 0.5)
    image = warp_affine(crop, view.matrix, view.size)
    if rng.random() < _SMALL_FACE:
        reduced = int(rng.integers(_SMALLEST_PX, pixels))
        image = cv2.resize(cv2.resize(image, (reduced, reduced), interpolation=cv2.INTER_AREA), view.size)
    return image


def _grade(image: Array, rng: np.random.Generator) -> Array:
    image = image.clip(0, 1) ** rng.lognormal(0, _CONTRAST)
    grey = (image @ LUMA)[..., None]
    image = grey + rng.lognormal(0, _SATURATION) * (image - grey)
    black = rng.uniform(0, _BLACK_LEVEL) * (rng.random() < _HAZE)
    return np.asarray(black + (1 - black) * image, np.float32)


def _light(image: Array, rng: np.random.Generator) -> Array:
    warmth, green = rng.normal(0, (_TEMPERATURE, _TINT))
    cast = np.array([warmth, green, -warmth]) * (_LAMP_FACTOR if rng.random() < _COLOURED_LAMP else 1)
    ramp = np.linspace(-1, 1, len(image))
    across, down = rng.normal(0, _SIDE_LIGHT, 2)
    stops = rng.uniform(*_STOPS) + cast + (across * ramp + down * ramp[:, None])[..., None]
    noise = rng.uniform(0, _NOISE) * rng.standard_normal(image.shape, np.float32)
    return relight(image + noise, 2**stops)
