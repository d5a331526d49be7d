"""Finds edges that are fixed to the screen while the camera moves, for `--twos`.

The matte of the overlays knows letters and logos by their look. A game's crosshair, gauges and panels can
look like anything, so only their motion reveals them.
"""

from __future__ import annotations

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.filters import box_blur, sobel_magnitude
from scenivid.imaging.planes import Plane, cv
from scenivid.motion.camera import Homography, in_pixels

Mask = NDArray[np.uint8]
_LEAST_PX = 0.2
"""Camera motion, in pixels, below which nothing visibly moves with it."""
_EDGE = 0.25
"""Sobel response of an edge that counts, for luma in [0, 1]: a step of 16 of 255."""
_SAME = 0.5
"""Share of its strength by which a fixed edge may change: the background behind it moves."""
_WINDOW = (19, 19)
"""Window in which fixed edges are counted. Around things that move, single edges coincide by chance."""
_MAJORITY = 0.5
"""The share that they must have of the strength of all edges that the camera doesn't explain."""
_FEWEST = 0.04
"""The mean strength that they must have."""
_UNEXPLAINED = 0.03
"""Difference of luma from which a pixel isn't what the camera's motion brings there."""
_MARGIN_PX = 2
"""How far the lines that a style draws around an overlay reach."""


def find_fixed_edges(now: Plane, before: Plane, view: Homography) -> Mask | None:
    """Where `before` must stay in place when the camera's motion moves it onto `now`.

    That is on overlays, and where the motion would put their copies.

    Args:
        now, before: luma in [0, 1], [H, W].
        view: the camera's motion, from `now` to `before`.

    Returns:
        255 there and 0 elsewhere, with soft edges, [H, W]; None if there is no overlay.
    """
    height, width = now.shape
    matrix = in_pixels(view, height, width)
    corners = np.array([[[0, 0], [width, 0], [0, height], [width, height]]], np.float64)
    reach = np.abs(cv2.perspectiveTransform(corners, matrix) - corners).max(axis=(0, 1))
    if not _LEAST_PX < reach.max() < max(height, width):
        return None
    how = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
    moved = cv.warpPerspective(before, matrix, (width, height), flags=how, borderMode=cv2.BORDER_REPLICATE)
    difference = now - moved
    strength = sobel_magnitude(now)
    if_still = sobel_magnitude(now - before)
    if_moved = sobel_magnitude(difference)
    odd = (strength > _EDGE) & (if_moved > 0.2 * strength)
    fixed = odd & (if_still < _SAME * strength) & (2 * if_still < if_moved)
    votes, voters = (box_blur(strength * part, _WINDOW) for part in (fixed, odd))
    fixed &= votes > np.maximum(_MAJORITY * voters, _FEWEST)
    if not fixed.any():
        return None
    across, down = (int(side) + 1 for side in reach)
    wrong = _grown(fixed, across, down) & (np.abs(difference) > _UNEXPLAINED)
    mask = _grown(wrong | fixed, _MARGIN_PX, _MARGIN_PX)
    return np.asarray(cv2.blur(mask.astype(np.uint8) * np.uint8(255), (3, 3)), np.uint8)


def _grown(mask: NDArray[np.bool_], across: int, down: int) -> NDArray[np.bool_]:
    kernel = np.ones((2 * down + 1, 2 * across + 1), np.uint8)
    return np.asarray(cv2.dilate(mask.view(np.uint8), kernel) > 0)
