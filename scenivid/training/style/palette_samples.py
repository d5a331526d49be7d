"""The colours on which `palette_fit` evaluates its losses. Images are sRGB in [0, 1], [3, h, w]."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import cycle
from typing import Any

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor

from scenivid.training.style.colour_statistics import (
    colourfulness,
    generic_colours,
    oklch_to_rgb,
    sample_oklab,
)
from scenivid.training.style.filters import Array

_POOL = 4096
"""Pixels that are kept of each image."""
_BATCH = 2048
"""Pixels of all drawings and generic images in a batch."""
_SKIN_BATCH = 768
_DRIFT_BATCH = 512
"""Pixels of the drawings whose drift is tested, and as many of the generic images."""
_GENERIC_IMAGES = 32
"""They outnumber the drawings, or a few vivid photographs would take up the whole palette."""
_PALE_SATURATION = 0.4
_PALE_GAMMA = 0.6
"""These two turn generic colours into those of a drawn room or street."""
_DAYLIGHT = 0.58
"""Mean Oklab lightness of a drawing in ordinary daylight."""
_BRIGHTNESS_RANGE = 0.12
"""How much further from the drawings' mean lightness than the nearest example another may be."""
_MIN_BRIGHTNESS = 0.88
"""Fraction of the drawings' mean lightness to which darker examples or targets are brightened."""
_MAX_GAIN = 8.0
"""Largest factor on the values of a dark example. More would amplify the colours of its noise."""
_GAIN_EXPONENT = 1.4
"""sRGB values are roughly this power of Oklab lightness."""
_CLOUD_GREYS = 0.75, 1.0
"""In sRGB."""
_DRIFT_AXES = np.array([[1.0, 1.0, 1.0], [0.4, 0.0, -0.4], *(0.15 * np.eye(3))])
"""The drift of `scene`, as measured on eight clips: mainly in brightness, and then between warm and cool."""
_DRIFT_STEP = 0.05
"""The change in sRGB from which `scenivid eval flicker` counts drift."""


@dataclass(frozen=True)
class _ColourRange:
    """The Oklab colours in which `scene` draws a material."""

    lightness: tuple[float, float]
    chroma: tuple[float, float]
    hue_deg: tuple[float, float]

    def sample(self, count: int, random: np.random.Generator) -> Array:
        """Return random colours as an image, [3, 1, count]."""
        ranges = self.lightness, self.chroma, np.radians(self.hue_deg)
        return oklch_to_rgb(*(random.uniform(low, high, (1, count)) for low, high in ranges))


_SKIN = _ColourRange(lightness=(0.22, 0.9), chroma=(0.035, 0.1), hue_deg=(25, 62))
_SKY = _ColourRange(lightness=(0.55, 0.8), chroma=(0.1, 0.16), hue_deg=(235, 260))
_FOLIAGE = _ColourRange(lightness=(0.25, 0.8), chroma=(0.03, 0.13), hue_deg=(90, 145))


@dataclass(frozen=True, eq=False)
class ColourBatch:
    """The sRGB colours of one step."""

    inputs: Tensor
    """Those of the drawings, and then those of generic images, [images, n, 3]."""
    targets: Tensor | None
    """A teacher's results for the former, [drawings, n, 3]."""
    examples: Tensor
    """[images · n, 3], in random order."""
    skin: Tensor
    """[k, 3]."""
    drifting: Tensor
    """Inputs, and colours at the edge of skin, where drawings drift most, [m, 3]."""
    changes: Tensor
    """A random drift of each of them, [m, 3]."""


class ColourSampler:
    """Draws batches. Most inputs are generic colours, so that a LUT also suits other footage."""

    def __init__(
        self,
        drawings: Sequence[Array],
        examples: Sequence[Array],
        targets: Sequence[Array] | None,
        random: np.random.Generator,
    ) -> None:
        self._random = random
        kinds = cycle([_landscape_colours, _pale_colours, generic_colours, _pale_colours])
        generic = [next(kinds)(random) for _ in range(_GENERIC_IMAGES)]
        positions = random.random(_POOL)
        self._inputs = _pick_pixels([*drawings, *generic], positions)
        light = _MIN_BRIGHTNESS * _mean_lightness([*drawings, *generic])
        matched = _match_brightness(examples, max(light, _DAYLIGHT))
        self._examples = _pick_pixels(matched, positions).reshape(-1, 3)
        self.example_oklab = sample_oklab(matched)
        self.colourfulness = colourfulness(self.example_oklab)
        self._targets = None
        if targets is not None:
            light = _MIN_BRIGHTNESS * _mean_lightness(drawings)
            self._targets = _pick_pixels(_brighten(targets, light), positions)

    def sample(self) -> ColourBatch:
        random = self._random
        chosen = random.integers(_POOL, size=_BATCH // len(self._inputs))
        inputs = self._inputs[:, chosen]
        pixels = inputs.reshape(-1, 3)
        skin = _SKIN.sample(_SKIN_BATCH, random)[:, 0].T
        greys = random.choice(pixels, len(skin)).mean(1, keepdims=True)
        skin_edges = skin + random.random(greys.shape) * (greys - skin)
        groups = np.split(inputs, [-_GENERIC_IMAGES])
        tested = [random.choice(group.reshape(-1, 3), _DRIFT_BATCH) for group in groups]
        drifting = np.concatenate([*tested, skin_edges])
        changes = random.normal(size=(len(drifting), len(_DRIFT_AXES))) @ _DRIFT_AXES
        return ColourBatch(
            inputs=_to_tensor(inputs),
            targets=None if self._targets is None else _to_tensor(self._targets[:, chosen]),
            examples=_to_tensor(random.choice(self._examples, len(pixels))),
            skin=_to_tensor(skin),
            drifting=_to_tensor(drifting),
            changes=_to_tensor(_DRIFT_STEP * changes / np.abs(changes).max(1, keepdims=True)),
        )


def _match_brightness(examples: Sequence[Array], light: float) -> list[Array]:
    """Choose the examples whose mean lightness is nearest to `light`, and brighten them to it."""
    distances = np.array([abs(_mean_lightness([image]) - light) for image in examples])
    chosen = np.flatnonzero(distances <= distances.min() + _BRIGHTNESS_RANGE).tolist()
    return _brighten([examples[index] for index in chosen], light)


def _brighten(images: Sequence[Array], light: float) -> list[Array]:
    """Raise the images' mean lightness towards `light`. No channel clips, which would bleach a colour."""
    gain = float(np.clip((light / max(_mean_lightness(images), 1e-3)) ** _GAIN_EXPONENT, 1, _MAX_GAIN))
    return [image / image.max(0).clip(1 / gain) for image in images]


def _mean_lightness(images: Sequence[Array]) -> float:
    return float(sample_oklab(images)[0].mean())


def _landscape_colours(random: np.random.Generator) -> Array:
    """Foliage under a partly cloudy sky. Much of its contrast is in hue, which a palette easily removes."""
    count = _POOL // 2
    sky = _SKY.sample(count, random)
    sky += random.random(count) * (random.uniform(*_CLOUD_GREYS, count) - sky)
    return np.hstack([sky, _FOLIAGE.sample(count, random)])


def _pale_colours(random: np.random.Generator) -> Array:
    image = generic_colours(random)
    grey = image.mean(0)
    return np.asarray((grey + _PALE_SATURATION * (image - grey)) ** _PALE_GAMMA, np.float32)


def _pick_pixels(images: Sequence[Array], positions: NDArray[np.float64]) -> Array:
    """Return the pixels at fractions of each flattened image, [images, n, 3]."""
    return np.stack([image.reshape(3, -1).T[(positions * image[0].size).astype(int)] for image in images])


def _to_tensor(array: NDArray[Any]) -> Tensor:
    return torch.from_numpy(np.ascontiguousarray(array, np.float32))
