"""The motion of the camera, read from the places that most of a frame has taken."""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.imaging.planes import Plane
from scenivid.keyframes.rendering.correspondences import Mask

_APART = 6
"""Distance, in pixels, between the places that are asked."""
_FEWEST = 50
"""Places that tell a motion."""
_AGREE = 1.0
"""Distance, in pixels, up to which a place moves with the camera."""
_SHARES = 0.45, 0.2
"""Share of places that must agree: for a plane seen from another side, and for one that is only turned and
enlarged."""


def camera_offsets(shift: Plane, some: Mask) -> Plane | None:
    """Where all places would lie if only the camera had moved, [2, h, w]; None if that can't be told.

    Args:
        shift: where places lie.
        some: the places that are asked.
    """
    row, column = np.nonzero(some[::_APART, ::_APART])
    if len(row) < _FEWEST:
        return None
    here = _APART * np.stack([column, row], axis=1).astype(np.float32)
    there = here + shift[:, ::_APART, ::_APART][:, row, column].T
    move, agree = cv2.findHomography(here, there, cv2.RANSAC, _AGREE, maxIters=300)
    if move is None or agree.mean() < _SHARES[0]:
        turned, agree = cv2.estimateAffinePartial2D(here, there, ransacReprojThreshold=_AGREE)
        if turned is None or agree.mean() < _SHARES[1]:
            return None
        move = np.vstack([turned, [0, 0, 1]])
    rows, columns = np.indices(some.shape, np.float32)
    at = cv2.perspectiveTransform(np.dstack([columns, rows]), move)
    return np.stack([at[..., 0] - columns, at[..., 1] - rows])
