"""A joint bilateral filter (Kopf et al. 2007) that moves the borders of masks onto an image's edges."""

from __future__ import annotations

import numpy as np

from scenivid.imaging.jit.kernels import kernel
from scenivid.imaging.planes import Plane

_RADIUS = 2
"""Samples to each side of a pixel."""
_FALLOFF = 0.5
"""A sample that is n steps away has the weight 1 / (1 + this · n²)."""
_SAME_COLOUR = 0.07
"""Distance in RGB at which a sample's weight falls to a quarter. It is well above sensor noise."""


def joint_bilateral(masks: Plane, colours: Plane, image: Plane, step: int) -> Plane:
    """Give each pixel of `image` the mean of the nearby mask values whose `colours` resemble its own.

    Args:
        masks: [n, h, w].
        colours: the RGB image that the masks describe, [3, h, w]. It may be `image` itself.
        image: RGB in 0..1, [3, h, w].
        step: pixels between two of the 5×5 samples.
    """
    assert colours.shape == image.shape == (3, *masks.shape[1:])
    masks, colours, image = (np.ascontiguousarray(part, np.float32) for part in (masks, colours, image))
    return _joint_bilateral(masks, colours, image, step)


@kernel
def _joint_bilateral(masks: Plane, colours: Plane, image: Plane, step: int) -> Plane:
    count, height, width = masks.shape
    out = np.zeros_like(masks)
    weights = np.empty(width, np.float32)
    totals = np.empty(width, np.float32)
    for y in range(height):
        totals[:] = 0.0
        for down in range(-_RADIUS, _RADIUS + 1):
            row = y + down * step
            if row < 0 or row >= height:
                continue
            for across in range(-_RADIUS, _RADIUS + 1):
                nearness = np.float32(1.0 / (1.0 + _FALLOFF * (down * down + across * across)))
                # Unsigned indices aren't checked for wrapping around, so the loops are vectorized.
                here = np.uintp(max(-across * step, 0))
                there = np.uintp(max(across * step, 0))
                length = np.uintp(max(width - abs(across) * step, 0))
                for x in range(length):
                    red = image[0, y, here + x] - colours[0, row, there + x]
                    green = image[1, y, here + x] - colours[1, row, there + x]
                    blue = image[2, y, here + x] - colours[2, row, there + x]
                    distance = _SAME_COLOUR * _SAME_COLOUR + red * red + green * green + blue * blue
                    weights[x] = nearness / (distance * distance)
                for x in range(length):
                    totals[here + x] += weights[x]
                for index in range(count):
                    for x in range(length):
                        out[index, y, here + x] += weights[x] * masks[index, row, there + x]
        for index in range(count):
            for column in range(width):
                out[index, y, column] /= totals[column]
    return out
