"""Moves the edge of a modelled shape onto the filmed one. Planes lie on a head grid, in its pixels."""

from __future__ import annotations

from functools import cached_property

import cv2
import numpy as np

from scenivid.imaging.filters import gaussian_blur
from scenivid.imaging.geometry import Array
from scenivid.imaging.planes import cv
from scenivid.imaging.windows import find_window
from scenivid.perception.faces.head import FINE, Head

_FAINT = 1.2
"""A slope that doesn't move an edge, in log colour for each head unit."""
_ALONG = 0.13
"""The blur that keeps an edge smooth, in head units."""
_HUE_GAIN = np.array([1, 2, 2], np.float32)
"""Of `Head.relative`. A hand and a cheek may differ only slightly in hue."""


class FilmedEdges:
    """The slopes of a head's colours, for each head unit."""

    def __init__(self, head: Head) -> None:
        self._head = head

    def attract(self, distance: Array, reach: float) -> Array:
        """A signed distance whose zero lies on the strongest edge within `reach` pixels, if there is one."""
        window, near, squares = self._measure_across(distance, reach)
        weights = near * ((squares / _FAINT**2) ** 2 + 1)
        moved = distance.copy()
        moved[window] -= self._average(distance[window], weights)
        return moved

    def rate(self, distance: Array, reach: float) -> Array:
        """The mean slope across the zero of a signed distance, within `reach` pixels of it."""
        window, near, squares = self._measure_across(distance, reach)
        slopes = np.zeros_like(distance)
        slopes[window] = self._average(np.sqrt(squares), near)
        return slopes

    @cached_property
    def _tensor(self) -> Array:
        """The structure tensor: the sums of xx, xy and yy over the channels, [3, h, w]."""
        x, y = _differentiate(gaussian_blur(self._head.relative * (_HUE_GAIN * self._head.grid.unit), FINE))
        return np.array([cv.transform(product, np.ones((1, 3))) for product in (x * x, x * y, y * y)])

    def _measure_across(self, distance: Array, reach: float) -> tuple[tuple[slice, ...], Array, Array]:
        """A window around the zero, each pixel's weight in it, and the squared slope across the contours."""
        near = 1 - (distance / np.float32(reach)) ** 2
        is_near = near > 0
        is_near[0, 0] |= not is_near.any()
        window = find_window(is_near, round(2 * _ALONG * self._head.grid.unit))
        x, y = _differentiate(distance[window])
        xx, xy, yy = self._tensor[:, *window]
        squares = (xx * x * x + 2 * xy * x * y + yy * y * y) / (x * x + y * y + np.float32(0.1))
        return window, near[window].clip(0), squares.clip(0)

    def _average(self, values: Array, weights: Array) -> Array:
        total, moment = (
            gaussian_blur(one, _ALONG * self._head.grid.unit) for one in (weights, weights * values)
        )
        return np.asarray(moment / (total + np.float32(1e-3)))


def _differentiate(image: Array) -> list[Array]:
    return [cv.Sobel(image, cv2.CV_32F, *order, scale=1 / 8) for order in ((1, 0), (0, 1))]
