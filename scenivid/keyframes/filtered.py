"""Tells a keyframe that was recoloured, posterized or filtered from one that was redrawn.

Each threshold lies above the highest value of the redrawn figures in 21 clips from video models.
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.imaging.filters import gaussian_blur
from scenivid.imaging.planes import Plane, cv
from scenivid.keyframe_rendering.correspondences import Mask
from scenivid.keyframe_rendering.flow import to_grey
from scenivid.pixels import Bitmap


@dataclass(frozen=True)
class _Scale:
    """How the directions of edges are compared. Lengths are standard deviations, in pixels."""

    image_sigma: float
    tensor_sigma: float
    min_agreement: float


_AREAS = _Scale(image_sigma=1.5, tensor_sigma=0.0, min_agreement=0.75)
"""For the borders of flat colours, whatever their grain."""
_LINES = _Scale(image_sigma=0.7, tensor_sigma=1.5, min_agreement=0.85)
"""For added lines, whose two sides lie beside the filmed edge."""
_HALF_EDGE = 48.0
"""Sobel response (6 levels per pixel) at which an edge has half its full weight."""
_DETAIL_SIGMAS = (0.7, 2.0)
"""The band of a painting that is predicted, in pixels. Redrawn figures share coarser shapes too."""
_CONTRAST_SIGMA = 3.0
"""Standard deviation, in pixels, of the surroundings by which a sketch filter divides."""
_FLARE = 4
"""Levels that are added before that division, so that noise in black doesn't count."""
_MIN_PREDICTED = 0.75
"""Share of that band's variance."""


def is_filtered(frame: Bitmap, painting: Bitmap, mask: Mask) -> bool:
    """Return whether a painting has only its frame's shapes within a mask, which must not be empty.

    Both images are RGB, with a longer side of up to about 512 pixels.
    """
    return (
        any(_compare_edges(frame, painting, mask, scale) > scale.min_agreement for scale in (_AREAS, _LINES))
        or _predict_detail(frame, painting, mask) > _MIN_PREDICTED
    )


def _compare_edges(frame: Bitmap, painting: Bitmap, mask: Mask, scale: _Scale) -> float:
    """The mean cosine of twice the angle between the painted edges and the frame's level lines.

    A mapping of tones keeps level lines, but may turn a faint gradient into an edge, or erase an edge. So
    only the painting's contrast is a weight.
    """
    filmed, painted = (_structure_tensor(image, scale)[mask].T for image in (frame, painting))
    directions = filmed[:2] / (np.hypot(*filmed[:2]) + 1)
    edges = painted[:2] / (painted[2] + _HALF_EDGE**2)
    return float((directions * edges).sum() / (np.hypot(*edges).sum() + 1))


def _predict_detail(frame: Bitmap, painting: Bitmap, mask: Mask) -> float:
    """R² of the painted detail as a sum of sketch, edge and emboss filters, which change level lines."""
    luma = to_grey(frame).astype(np.float32)
    contrast = (luma + _FLARE) / (gaussian_blur(luma, _CONTRAST_SIGMA) + _FLARE)
    dx, dy = _differentiate(luma)
    slope = np.hypot(dx, dy)
    filters = np.dstack(
        [luma, contrast, np.minimum(contrast, 1), dx, dy, slope, slope / (slope + _HALF_EDGE)]
    )
    fine, coarse = _DETAIL_SIGMAS
    inputs, detail = (
        (gaussian_blur(image, fine) - gaussian_blur(image, coarse))[mask].astype(np.float64)
        for image in (filters, painting.astype(np.float32))
    )
    predicted = inputs @ np.linalg.lstsq(inputs, detail, rcond=None)[0]
    return float(np.square(predicted).sum() / (np.square(detail).sum() + 1))


def _structure_tensor(image: Bitmap, scale: _Scale) -> Plane:
    """The squared gradient as a vector of twice its angle, and its energy, [h, w, 3]."""
    dx, dy = _differentiate(gaussian_blur(image.astype(np.float32), scale.image_sigma))
    mean = np.full((1, 3), 1 / 3)
    xx, yy, xy = (cv.transform(product, mean) for product in (dx * dx, dy * dy, dx * dy))
    return gaussian_blur(cv.merge([xx - yy, 2 * xy, xx + yy]), scale.tensor_sigma)


def _differentiate(image: Plane) -> tuple[Plane, Plane]:
    return cv.Sobel(image, cv2.CV_32F, 1, 0), cv.Sobel(image, cv2.CV_32F, 0, 1)
