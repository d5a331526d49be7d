"""The built-in sky segmenter, run by OpenVINO. weights/sky_segmenter.md is its model card."""

from __future__ import annotations

import math
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np

from scenivid.imaging.planes import cv
from scenivid.perception.recall import Array, recall
from scenivid.perception.segmenter import Image, Segmenter
from scenivid.perception.segmenter_network import STRIDE

WEIGHTS = Path(__file__).parents[1] / "weights" / "sky_segmenter.safetensors"
_AREA = 352 * 192
"""Pixels that the network sees, whatever the aspect ratio."""
_LONGEST = 512
"""Longest side of the network's input; more extreme aspect ratios are squeezed."""
_OPEN_SKY = 0.95
"""Probability from which an image shows open sky. Most false skies in validation stay below 0.9."""
_CONFIDENT = 0.9
"""Probability from which a pixel is certain sky."""
_MIN_AREA = 0.01
"""The fraction of such pixels that is worth painting."""
_MIN_CERTAINTY = 0.6
"""Fraction of the predicted sky that must be certain, or it would be painted in patches."""


class SkyDetection(NamedTuple):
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

    def __call__(self, rgb: Image) -> SkyDetection:
        """Segment the whole image; the maps have the size `network_size(h, w)`.

        Args:
            rgb: float32 sRGB in 0..1, [h, w, 3], of any size.
        """
        height, width = network_size(*rgb.shape[:2])
        shrinks = rgb.shape[0] >= height and rgb.shape[1] >= width
        interpolation = cv2.INTER_AREA if shrinks else cv2.INTER_LINEAR
        small = np.asarray(cv2.resize(rgb, (width, height), interpolation=interpolation), np.float32)
        log_odds, open_sky = recall(self._network.identity, small, lambda: self._predict(small))
        # Enlarging the log-odds keeps borders sharper than enlarging the probabilities.
        sky, water = (
            1 / (1 + np.exp(cv.resize(one.astype(np.float32), (width, height)))) for one in log_odds
        )
        is_whole = np.mean(sky > _CONFIDENT) >= max(_MIN_AREA, _MIN_CERTAINTY * float(np.mean(sky > 0.5)))
        return SkyDetection(sky, bool(open_sky > _OPEN_SKY and is_whole), water)

    def _predict(self, rgb: Image) -> list[Array]:
        """The log-odds against sky and against water, in float16, and the probability of open sky."""
        classes, open_sky = self._network.predict(rgb)
        return [np.log(1 / classes[1:].clip(1e-6, 1 - 1e-6) - 1).astype(np.float16), np.array(open_sky)]


def network_size(height: int, width: int) -> tuple[int, int]:
    """The height and width at which an image is segmented: 192×352 for 16:9, 224×320 for 3:2."""
    scale = math.sqrt(_AREA / (height * width))
    rows, columns = (min(max(round(side * scale / STRIDE), 4) * STRIDE, _LONGEST) for side in (height, width))
    return rows, columns
