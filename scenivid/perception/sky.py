"""The built-in sky segmenter, run by OpenVINO. weights/sky_segmenter.md is its model card."""

from __future__ import annotations

import math
from pathlib import Path

import cv2
import numpy as np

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
_MIN_CERTAINTY = 0.7
"""Fraction of the predicted sky that must be certain. False skies are patchy and have low confidence."""


class SkySegmenter:
    """Finds the sky in an image. Deterministic, float32, one thread per call; calls may be concurrent.

    Args:
        weights: a file written by `scenivid train segmenter`; by default the built-in one.

    Raises:
        DependencyError: OpenVINO isn't installed or doesn't load.
        CheckpointError: the weights are missing or damaged.
    """

    def __init__(self, weights: Path = WEIGHTS) -> None:
        self._network = Segmenter(weights, "Sky detection")

    def __call__(self, rgb: Image) -> Image:
        """The probability of sky, float32 [h', w'] in 0..1, covering the whole image.

        Args:
            rgb: float32 sRGB in 0..1, [h, w, 3], of any size. (h', w') is `network_size(h, w)`.
        """
        height, width = network_size(*rgb.shape[:2])
        shrinks = rgb.shape[0] >= height and rgb.shape[1] >= width
        interpolation = cv2.INTER_AREA if shrinks else cv2.INTER_LINEAR
        small = cv2.resize(rgb, (width, height), interpolation=interpolation)
        probability: Image = self._network(np.asarray(small, np.float32))[0]
        return probability


def has_sky(probability: Image) -> bool:
    """Whether an image surely has sky, given the result of `SkySegmenter`. In doubt, the answer is no."""
    certain = np.count_nonzero(probability > _CONFIDENT)
    predicted = np.count_nonzero(probability > 0.5)
    return bool(certain >= _MIN_AREA * probability.size and certain >= _MIN_CERTAINTY * predicted)


def network_size(height: int, width: int) -> tuple[int, int]:
    """The height and width at which an image is segmented: 192×352 for 16:9, 224×320 for 3:2."""
    scale = math.sqrt(_AREA / (height * width))
    rows, columns = (min(max(round(side * scale / STRIDE), 4) * STRIDE, _LONGEST) for side in (height, width))
    return rows, columns
