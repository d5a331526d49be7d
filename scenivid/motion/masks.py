"""Finds where the optical flow has failed to carry coarse masks, as behind a moving arm, and refills them."""

from __future__ import annotations

import numpy as np

from scenivid.imaging.filters import gaussian_blur
from scenivid.imaging.joint_bilateral import joint_bilateral
from scenivid.imaging.planes import Plane
from scenivid.imaging.ramps import ramp

_MISMATCH = (0.03, 0.11)
"""Differences in RGB from the warped frame: up to the first is noise, and from the second, other content."""
MISMATCH_BLUR = 0.8
"""Standard deviation in pixels, which averages away noise and aliasing."""
_REFILL_STEP = 3
"""Pixels between the samples from which other content is refilled. Twice this is their reach."""


def find_mismatch(image: Plane, expected: Plane, blur: float = MISMATCH_BLUR) -> Plane:
    """1 where a small frame shows other content than expected, [h, w]. Both are RGB, [3, h, w]."""
    errors = [abs(gaussian_blur(plane, blur) if blur else plane) for plane in image - expected]
    return ramp(np.asarray(np.maximum.reduce(errors)), *_MISMATCH)


def refill(masks: Plane, expected: Plane, image: Plane) -> Plane:
    """For each pixel of `image`, the warped masks of nearby pixels that had its colour in `expected`."""
    return joint_bilateral(masks, expected, image, _REFILL_STEP)
