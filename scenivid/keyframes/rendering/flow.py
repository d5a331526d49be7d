"""Motion on even surfaces, where it can't be seen: that of their surroundings."""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.imaging.planes import Plane, cv
from scenivid.keyframes.rendering.correspondences import Mask
from scenivid.pixels import Bitmap

_EVEN = 1.0
"""Slope of light on a surface that is nearly even, in values of 255 a pixel."""
_SEEN = 4.0
"""Standard deviation, in pixels, of the blur over such slopes."""
SURROUNDINGS = 12.0
"""The same over what surroundings say of a place whose motion can't be seen."""
_FAR = 1e-3
"""Weight of the whole picture among them."""
_SIDE = 0.03
"""Width of the strips at the left and right in which the camera's motion is looked for, as a share of the
frame."""
_MOVES = 0.5, 0.05
"""Distance in pixels from which detail moves, and the share of both strips that must do so for the camera
to."""


def texture_confidence(picture: Bitmap) -> Plane:
    """How surely motion can be seen around each pixel, 0 to 1: not at all on an even surface."""
    light = cv2.GaussianBlur(cv2.cvtColor(picture, cv2.COLOR_RGB2GRAY).astype(np.float32), (0, 0), 1.0)
    steep = np.square(cv2.Sobel(light, -1, 1, 0, scale=1 / 8)) + np.square(
        cv2.Sobel(light, -1, 0, 1, scale=1 / 8)
    )
    steep = cv2.GaussianBlur(steep, (0, 0), _SEEN)
    return np.asarray(steep / (steep + np.float32(_EVEN**2)))


def fill_flat_areas(way: Plane, sure: Plane) -> Plane:
    """Motion that follows its surroundings where it can't be seen, so that strokes don't swim there."""
    around = mean_around(way, np.square(np.square(sure)))  # edges tell more than noise
    return np.asarray(around + sure * (way - around))


def backdrop(way: Plane, sure: Plane) -> Mask:
    """The plain wall or sky behind a subject, if the camera is fixed; it doesn't move with the subject.

    That is the even area connected to the upper corners. The camera counts as fixed unless detail moves at
    both sides of the frame.
    """
    (height, width), side = sure.shape, max(1, round(_SIDE * sure.shape[1]))
    strips = np.s_[..., :side], np.s_[..., -side:]
    moving = [((np.abs(way[strip]).max(axis=0) > _MOVES[0]) & (sure[strip] > 0.5)).mean() for strip in strips]
    if min(moving) > _MOVES[1]:
        return np.zeros((height, width), np.bool_)
    count, labels = cv.connectedComponents((sure < 0.5).view(np.uint8), connectivity=4)
    behind = np.zeros(count, np.bool_)
    behind[labels[: height // 4 + 1, [0, -1]]] = True
    behind[0] = False
    return np.asarray(behind.take(labels))


def settled(way: Plane, sure: Plane) -> Plane:
    """Motion that fades to none on the `backdrop`."""
    return np.asarray(way * np.where(backdrop(way, sure), np.maximum(4 * sure - 1, 0), np.float32(1)))


def mean_around(shift: Plane, weight: Plane | Mask) -> Plane:
    """Weighted mean of distances around each place; of all where nothing around tells.

    Found at half the size, as it changes slowly.
    """
    share, size = weight.astype(np.float32), weight.shape[::-1]
    half = max(1, size[0] // 2), max(1, size[1] // 2)
    total, *sums = (
        cv2.resize(part, half, interpolation=cv2.INTER_AREA) for part in (share, *(shift * share))
    )
    near = cv2.GaussianBlur(total, (0, 0), SURROUNDINGS / 2) + np.float32(_FAR)
    made = []
    for part in sums:
        everywhere = part.mean() / (total.mean() + np.float32(1e-6))
        mean = (cv2.GaussianBlur(part, (0, 0), SURROUNDINGS / 2) + np.float32(_FAR) * everywhere) / near
        made.append(cv2.resize(mean, size))
    return np.stack(made)
