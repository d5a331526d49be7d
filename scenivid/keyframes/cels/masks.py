"""Morphology of boolean masks. Lengths are in pixels of the planning size."""

from __future__ import annotations

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.planes import Plane, cv
from scenivid.keyframe_rendering.correspondences import Mask

MIN_AREA_PX = 150
"""Area of the smallest figure."""


def measure_depth(mask: Mask) -> Plane:
    """Return each pixel's distance from the nearest one outside the mask. The image's border isn't one."""
    return np.asarray(cv.distanceTransform(np.ascontiguousarray(mask).view(np.uint8), cv2.DIST_L2, 3))


def find_nearest(mask: Mask) -> NDArray[np.int32]:
    """Return the index of each pixel's nearest one in a mask, whose pixels are counted row by row."""
    outside = (~mask).view(np.uint8)
    _, labels = cv.distanceTransformWithLabels(outside, cv2.DIST_L2, 3, labelType=cv2.DIST_LABEL_PIXEL)
    return np.asarray(labels - 1)


def find_centre(mask: Mask | Plane) -> Plane:
    """Return the mean column and row of a mask, or of weights, which must not be empty."""
    return np.asarray(np.tensordot(np.indices(mask.shape)[::-1], mask) / mask.sum(), np.float32)


def grow(mask: Mask, radius: float) -> Mask:
    """Dilate a mask by a disc, or erode it if the radius is negative."""
    return measure_depth(mask) > -radius if radius <= 0 else measure_depth(~mask) <= radius


def split_areas(mask: Mask, min_area: float = 0) -> list[Mask]:
    """Return a mask for each connected area of at least this many pixels."""
    _, labels, stats, _ = cv.connectedComponentsWithStats(np.ascontiguousarray(mask).view(np.uint8))
    return [labels == label for label in np.flatnonzero(stats[:, cv2.CC_STAT_AREA] >= min_area) if label]


def remove_specks(mask: Mask, min_area: float = MIN_AREA_PX) -> Mask:
    """Remove the connected areas that have fewer pixels."""
    _, labels, stats, _ = cv.connectedComponentsWithStats(np.ascontiguousarray(mask).view(np.uint8))
    return np.asarray(mask & (stats[:, cv2.CC_STAT_AREA] >= min_area)[labels])


def keep_touching(mask: Mask, other: Mask) -> Mask:
    """Keep the connected areas of a mask that overlap another mask."""
    labels = cv.connectedComponents(np.ascontiguousarray(mask).view(np.uint8))[1]
    return np.asarray(mask & np.isin(labels, np.unique(labels[mask & other])))
