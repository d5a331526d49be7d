"""An edge-aware mean, which fits a coarse map to the shapes of an image."""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.imaging.jit.kernels import kernel
from scenivid.imaging.planes import Plane, cv

_GRADIENT = 0.008
"""Difference between neighbouring pixels, summed over RGB, that still counts as flat."""


def region_mean(values: Plane, rgb: Plane, reach: float, edge: float) -> Plane:
    """Average [h, w] within the flat areas of an image, so that each shape is judged as a whole.

    This is the recursive domain transform of Gastal and Oliveira (2011), normalized so that the pixels at a
    shape's border count no more than the others.

    Args:
        reach, edge: the distance in pixels, and the sum of colour steps, that cut a pixel's weight to 1 / e.
    """

    def links(shift: tuple[int, int]) -> Plane:
        down, right = shift
        shifted = cv.copyMakeBorder(rgb, down, 0, right, 0, cv2.BORDER_REPLICATE)[: len(rgb), : rgb.shape[1]]
        steps = cv.transform(cv.absdiff(rgb, shifted), np.ones((1, 3), np.float32))
        return np.asarray(np.exp(-np.maximum(steps - _GRADIENT, 0) / edge - 1 / reach), np.float32)

    across, down = cv.transpose(links((0, 1))), links((1, 0))
    # Each pass leaves streaks, which the shorter reach of the later ones evens out.
    for link in (across, down, across, 0.9 * down, 0.8 * across, 0.5 * down):
        values = _column_mean(cv.transpose(values), np.asarray(link, np.float32))
    return values


@kernel
def _column_mean(values: Plane, links: Plane) -> Plane:
    """Weighted means along columns; `links[y]` is the weight that passes between rows y - 1 and y."""
    sums, weights = values.copy(), np.ones_like(values)
    for plane in (sums, weights):
        for y in range(1, len(plane)):
            for x in range(plane.shape[1]):
                plane[y, x] += links[y, x] * plane[y - 1, x]
        for y in range(len(plane) - 1, 0, -1):
            for x in range(plane.shape[1]):
                plane[y - 1, x] += links[y, x] * (plane[y, x] - links[y, x] * plane[y - 1, x])
    return sums / weights
