"""Farnebäck's flow with fixed settings: the one that the tOF metric is defined on."""

from __future__ import annotations

from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray


def farneback(first: NDArray[Any], second: NDArray[Any]) -> NDArray[np.float32]:
    """Flow from `first` to `second`, parameters (0.5, 3, 15, 3, 5, 1.2, 0) as in Chu et al. 2020 (TecoGAN).

    Args:
        first, second: RGB float in [0, 1], [N, 3, H, W]; the grey is 8-bit, as published.

    Returns:
        (u, v) in pixels, [N, H, W, 2].
    """
    fields = []
    for one, two in zip(map(_grey, first), map(_grey, second), strict=True):
        room = np.zeros((*one.shape, 2), np.float32)
        fields.append(cv2.calcOpticalFlowFarneback(one, two, room, 0.5, 3, 15, 3, 5, 1.2, 0))
    return np.asarray(fields, np.float32)


def _grey(image: NDArray[Any]) -> NDArray[np.uint8]:
    planes = [cv2.convertScaleAbs(plane, alpha=255) for plane in image.clip(0, 1)]
    return np.asarray(cv2.cvtColor(cv2.merge(planes), cv2.COLOR_RGB2GRAY), np.uint8)
