"""Estimates the camera's motion between a frame and a keyframe from their correspondences, by RANSAC."""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.imaging.planes import Plane
from scenivid.keyframes.rendering.correspondences import Mask

_STRIDE_PX = 6
_MIN_SAMPLES = 50
_INLIER_PX = 1.0
"""Reprojection error up to which a sample moves with the camera."""
_MIN_HOMOGRAPHY_INLIERS, _MIN_SIMILARITY_INLIERS = 0.45, 0.2
"""Fraction of inliers that a homography needs, and that the fallback, a similarity transform, needs."""


def camera_offsets(offset: Plane, mask: Mask) -> Plane | None:
    """Fit the camera's motion to the pixel offsets from a frame to a keyframe, [2, h, w], within `mask`.

    Returns:
        The offsets that the camera's motion alone would cause, [2, h, w]; None if no model fits.
    """
    row, column = np.nonzero(mask[::_STRIDE_PX, ::_STRIDE_PX])
    if len(row) < _MIN_SAMPLES:
        return None
    points = _STRIDE_PX * np.stack([column, row], axis=1).astype(np.float32)
    targets = points + offset[:, ::_STRIDE_PX, ::_STRIDE_PX][:, row, column].T
    homography, inliers = cv2.findHomography(points, targets, cv2.RANSAC, _INLIER_PX, maxIters=300)
    if homography is None or inliers.mean() < _MIN_HOMOGRAPHY_INLIERS:
        similarity, inliers = cv2.estimateAffinePartial2D(points, targets, ransacReprojThreshold=_INLIER_PX)
        if similarity is None or inliers.mean() < _MIN_SIMILARITY_INLIERS:
            return None
        homography = np.vstack([similarity, [0, 0, 1]])
    rows, columns = np.indices(mask.shape, np.float32)
    projected = cv2.perspectiveTransform(np.dstack([columns, rows]), homography)
    return np.stack([projected[..., 0] - columns, projected[..., 1] - rows])
