"""Motion of a figure that was painted on a transparent layer: the background must not drag its outline."""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.imaging.planes import Plane, cv
from scenivid.keyframes.rendering.correspondences import sampled, unlike
from scenivid.keyframes.rendering.flow import fill_flat_areas
from scenivid.pixels import Bitmap

_LARGE = 0.02
"""Share of the frame from which connected paint is a figure rather than a stroke."""
_OUTLINE, _NEAR = 15, 41
"""Widths in pixels of the band around the outline in which flow is unreliable, and of what is compared."""
_DETAIL = 100
"""Detailed pixels inside a figure that are needed to tell its motion."""
_WORSE = 1.0
"""Difference of values by which the figure's own motion may match worse and still be preferred."""


def figures(alpha: Bitmap) -> Bitmap:
    """255 on the large connected areas of a layer's alpha, else 0."""
    _, labels, boxes, _ = cv.connectedComponentsWithStats((alpha > 127).view(np.uint8))
    large = boxes[:, 4] > _LARGE * alpha.size
    large[0] = False
    return np.asarray(large.take(labels).view(np.uint8) * 255, np.uint8)


def with_figure(way: Plane, picture: Bitmap, reference: Bitmap, figure: Bitmap, sure: Plane) -> Plane:
    """Flow to a reference that follows a figure's interior wherever that explains the figure as well.

    Args:
        figure: `figures` in the reference.
        sure: `textured` of the frame.
    """
    inner = sure * (sampled(cv2.erode(figure, np.ones((_OUTLINE, _OUTLINE), np.uint8)), way) > 127)
    if (inner > 0.8).sum() < _DETAIL:
        return way
    own, errors, near = fill_flat_areas(way, inner), [], np.zeros(sure.shape, np.bool_)
    for one in (way, own):
        covered = sampled(figure, one) / np.float32(255)
        error = unlike(picture, np.asarray(sampled(reference, one), np.uint8), 1) * covered
        share = cv2.blur(covered, (_NEAR, _NEAR))
        errors.append(cv2.blur(error, (_NEAR, _NEAR)) / (share + np.float32(0.01)))
        near |= share > 1e-4
    return np.asarray(np.where(near & (errors[1] < errors[0] + _WORSE), own, way))
