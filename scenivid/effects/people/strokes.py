"""The direction of strands and folds, and filters that follow it (Kang et al. 2007)."""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.effects.people.geometry import Array
from scenivid.imaging.filters import fast_blur
from scenivid.imaging.planes import cv
from scenivid.motion.sampler import ALONG_FLOW

Direction = tuple[Array, Array]
"""The x and y of a unit vector at each pixel. Its sign is arbitrary."""


def structure(image: Array, weight: Array | float, sigma: float) -> tuple[Array, Array, Array]:
    """The structure tensor: the gradients' energy, and the cosine and sine terms of twice their angle."""
    dx, dy = (cv.Scharr(image, -1, *order, scale=1 / 32) for order in ((1, 0), (0, 1)))
    xx, yy = dx * dx, dy * dy
    # Strong edges count only by their square root, or they would overrule the strands beside them.
    weight = weight / np.sqrt(xx + yy + 1e-4)
    energy, cosine, sine = (fast_blur(one * weight, sigma) for one in (xx + yy, xx - yy, 2 * dx * dy))
    return energy, cosine, sine


def tangents(cosine: Array, sine: Array) -> Direction:
    """The direction at right angles to the gradients, from the terms of `structure`."""
    half = 0.5 * cosine / (np.sqrt(cosine * cosine + sine * sine) + 1e-9)
    return np.sqrt(np.maximum(0.5 - half, 0)), np.copysign(np.sqrt(np.maximum(0.5 + half, 0)), -sine)


def neighbours(image: Array, direction: Direction, reach: Array | float) -> tuple[Array, Array]:
    """The image `reach` pixels ahead of and behind each pixel."""
    u, v = direction[0] * reach, direction[1] * reach
    ahead, behind = (
        cv.remap(image, *shift, ALONG_FLOW, borderMode=cv2.BORDER_REPLICATE) for shift in ((u, v), (-u, -v))
    )
    return ahead, behind


def smooth_along(image: Array, direction: Direction, length: float) -> Array:
    """Line integral convolution over about `length` pixels to either side, in steps that double."""
    count = max(round(np.log2(max(length, 1))), 1)
    for level in range(count):
        image = cv.addWeighted(
            cv.add(*neighbours(image, direction, length / 2 ** (count - level))), 0.3, image, 0.4, 0
        )
    return image


def valleys(image: Array, direction: Direction, reach: float) -> Array:
    """How much darker each pixel is than both of its sides. A step between two tones counts little."""
    one, other = neighbours(image, (direction[1], -direction[0]), reach)
    return np.asarray(0.85 * np.minimum(one, other) + 0.15 * np.maximum(one, other) - image)
