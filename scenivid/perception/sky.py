"""The built-in sky segmenter, run by OpenVINO. weights/sky_segmenter.md is its model card."""

from __future__ import annotations

import math
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np

from scenivid.imaging.filters import smoothstep, square
from scenivid.imaging.planes import cv
from scenivid.perception.people_parser import BACKGROUND, people_parser
from scenivid.perception.segmenter import Image, Segmenter
from scenivid.perception.segmenter_network import STRIDE

WEIGHTS = Path(__file__).parents[1] / "weights" / "sky_segmenter.safetensors"
_AREA = 352 * 192
"""Pixels that the network sees, whatever the aspect ratio."""
_LONGEST = 512
"""Longest side of the network's input; more extreme aspect ratios are squeezed."""
_CONFIDENT = 0.9
"""Probability from which a pixel counts as certain sky."""
_MIN_AREA = 0.015
"""Fraction of the image that must be certain sky."""
_MIN_ISLAND = 0.0005
"""Fraction of the image from which a separate patch of sky is checked for being part of a person."""
_MAX_HOLE = 0.2
"""Fraction of the image up to which a doubtful region within the sky is filled."""
_MIN_CERTAINTY = 0.6
"""Fraction of the predicted sky that must be certain. False skies are patchy and have low confidence."""


class Detection(NamedTuple):
    """The sky and the water of an image. The maps are float32 probabilities of any size, [h, w]."""

    sky: Image
    sure: bool
    """Whether the image surely has sky."""
    water: Image | None = None


class SkySegmenter:
    """Finds sky and water in an image. Deterministic, float32, one thread per call; calls may be concurrent.

    Args:
        weights: a segmenter of ground, sky and water; by default the built-in one.

    Raises:
        DependencyError: OpenVINO isn't installed or doesn't load.
        CheckpointError: the weights are missing or damaged.
    """

    def __init__(self, weights: Path = WEIGHTS) -> None:
        self._network = Segmenter(weights, "Sky detection")

    def __call__(self, rgb: Image) -> Detection:
        """Segment the whole image; the maps have the size `network_size(h, w)`.

        Args:
            rgb: float32 sRGB in 0..1, [h, w, 3], of any size.
        """
        height, width = network_size(*rgb.shape[:2])
        shrinks = rgb.shape[0] >= height and rgb.shape[1] >= width
        interpolation = cv2.INTER_AREA if shrinks else cv2.INTER_LINEAR
        small = np.asarray(cv2.resize(rgb, (width, height), interpolation=interpolation), np.float32)
        # Enlarging the log-odds keeps borders sharper than enlarging the probabilities.
        coarse = self._network(small)[1:].clip(1e-6, 1 - 1e-6)
        sky, water = (1 / (1 + np.exp(cv.resize(np.log(1 / one - 1), (width, height)))) for one in coarse)
        sky = _fill_holes(sky, small)
        if (sure := has_sky(sky)) and _has_island(sky):
            # A white shirt can pass for a gap in which the sky shows.
            person = 1 - people_parser()(cv.resize(small, (256, 256)))[BACKGROUND]
            sky *= 1 - cv.resize(cv.erode(np.clip(4 * person - 1.8, 0, 1), None), (width, height))
        return Detection(sky, sure, water)


def _fill_holes(probability: Image, rgb: Image) -> Image:
    """Fill the holes in a sky that are clouds: they hold little certain ground, and have a soft outline."""
    doubtful = (probability < 0.8).view(np.uint8)
    count, holes = cv.connectedComponents(doubtful)
    rim = cv.erode(doubtful, None) < doubtful
    hard = cv.morphologyEx(rgb, cv2.MORPH_GRADIENT, square(2))[rim].max(axis=1) > 0.17
    area, ground, length, sharp = (
        np.bincount(labels, minlength=count)
        for labels in (holes.ravel(), holes[probability < 0.04], holes[rim], holes[rim][hard])
    )
    weights = smoothstep(ground / (area + 1), 0.35, 0.2) * smoothstep(sharp / (length + 1), 0.8, 0.65)
    weights *= area < _MAX_HOLE * holes.size
    return np.asarray(probability + (1 - probability) * weights[holes] * doubtful, np.float32)


def _has_island(probability: Image) -> bool:
    """Whether a sizeable region that may be sky doesn't reach the top of the image."""
    regions = cv.morphologyEx((probability > 0.1).view(np.uint8), cv2.MORPH_OPEN, square(1))
    _, top, _, _, area = cv.connectedComponentsWithStats(regions)[2][1:].T
    return bool(((top > 0) & (area > _MIN_ISLAND * probability.size)).any())


def has_sky(probability: Image) -> bool:
    """Whether an image surely has sky, given the probability of it. In doubt, the answer is no."""
    certain = np.count_nonzero(probability > _CONFIDENT)
    predicted = np.count_nonzero(probability > 0.5)
    return bool(certain >= _MIN_AREA * probability.size and certain >= _MIN_CERTAINTY * predicted)


def network_size(height: int, width: int) -> tuple[int, int]:
    """The height and width at which an image is segmented: 192×352 for 16:9, 224×320 for 3:2."""
    scale = math.sqrt(_AREA / (height * width))
    rows, columns = (min(max(round(side * scale / STRIDE), 4) * STRIDE, _LONGEST) for side in (height, width))
    return rows, columns
