"""Registers and compares RGB images at the planning size."""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.imaging.filters import gaussian_blur
from scenivid.imaging.planes import Plane, cv
from scenivid.keyframe_rendering.cels.mesh import Points
from scenivid.keyframe_rendering.correspondences import Mask
from scenivid.keyframe_rendering.flow import to_grey
from scenivid.keyframe_rendering.redraw import outside_range
from scenivid.motion.dis import Dis, Effort
from scenivid.pixels import Bitmap

_HALF_CONFIDENCE = 1.2
"""Luma gradient, in 8-bit levels per pixel, at which motion counts as half observable."""
_FLARE = 4
"""Levels that are added before brightness is divided, so that noise in black doesn't count."""
_LIGHT_SIGMA = 10.0
"""Differences of brightness that are smoother than this, in pixels, count as lighting."""
_MAX_LIGHT = 14
"""And only up to this many 8-bit levels."""
_MATCH_LEVELS = 14.0
"""Mismatch, in 8-bit levels, at which a pixel counts as half wrong."""


def register(first: Bitmap, second: Bitmap, effort: Effort = Effort.BRISK) -> Points:
    """Estimate the flow from one RGB image to another. A stiff fit averages away the errors of `ROUGH`."""
    return Dis(effort).between(to_grey(first), to_grey(second))


def squared_length(vectors: Points) -> Plane:
    return np.asarray(np.square(vectors[..., 0]) + np.square(vectors[..., 1]))


def measure_texture(image: Bitmap) -> Plane:
    """Return how observable motion is at each pixel of an RGB image, from 0 in flat areas to 1 on edges."""
    luma = gaussian_blur(to_grey(image).astype(np.float32), 0.8)
    dx, dy = (cv2.Sobel(luma, -1, *axis, scale=1 / 8) for axis in ((1, 0), (0, 1)))
    energy = cv2.blur(dx * dx + dy * dy, (5, 5))
    return np.asarray(energy / (energy + np.float32(_HALF_CONFIDENCE**2)), np.float32)


def measure_difference(first: Bitmap, second: Bitmap) -> Bitmap:
    """Return how many 8-bit levels two RGB images differ by, forgiving a shift of one pixel, [h, w]."""
    red, green, blue = cv.split(cv.max(outside_range(first, second), outside_range(second, first)))
    return np.asarray(cv.max(cv.max(red, green), blue))


def match_exposure(image: Bitmap, target: Bitmap, mask: Mask) -> tuple[Bitmap, float]:
    """Scale an RGB image to another's typical brightness within a mask; also return the factor."""
    ours, theirs = (to_grey(one)[::4, ::4][mask[::4, ::4]] + np.float32(_FLARE) for one in (image, target))
    gain = float(np.median(theirs / ours)) if len(ours) else 1.0
    return cv.addWeighted(image, gain, image, 0, _FLARE * (gain - 1)), gain


def measure_mismatch(image: Bitmap, expected: Bitmap) -> Plane:
    """Like `measure_difference`, but smoothed, and also forgiving a slight change of lighting."""
    height, width = image.shape[:2]
    coarse = max(1, width // 4), max(1, height // 4)
    first, second = (cv.resize(rgb, coarse).astype(np.float32) for rgb in (image, expected))
    light = gaussian_blur((first - second).clip(-_MAX_LIGHT, _MAX_LIGHT), _LIGHT_SIGMA / 4)
    relit = cv.addWeighted(expected, 1, cv.resize((light + 128.5).astype(np.uint8), (width, height)), 1, -128)
    return np.asarray(cv.blur(measure_difference(image, relit).astype(np.float32), (5, 5)))


def measure_match(image: Bitmap, expected: Bitmap) -> Plane:
    """Convert `measure_mismatch` to a weight, from 0 for different content to 1 for the same."""
    return np.asarray(1 / (1 + np.square(measure_mismatch(image, expected) / np.float32(_MATCH_LEVELS))))
