"""The motion of areas where the source is blank, such as a sky. Their optical flow is noise."""

from __future__ import annotations

from typing import Any

import cv2
import numpy as np

from scenivid.evaluation.hotspots import Mask
from scenivid.evaluation.warping import Flow, resize_flow
from scenivid.imaging.filters import box_blur, gaussian_blur
from scenivid.imaging.planes import Grey, Plane
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize
from scenivid.motion.camera import fit_camera, in_pixels
from scenivid.motion.dis import Dis, Effort
from scenivid.motion.sampler import ends_inside
from scenivid.pixels import Bitmap

_CELL = 2
"""Side of the cells to which a camera is fitted, in pixels."""
_DETAIL_WINDOW = (7, 7)
_BLANK_LEVELS = (1.5, 4.0)
"""Deviation of a cell from that window's mean, over which the cell ceases to be blank."""
_SKYLINE_CELLS = 8.0
"""Sigma of the distance from a blank area within which detail counts most."""
_LEAST_WEIGHT = 0.01
_SAMPLE_STEP = 3
_MIN_SAMPLES = 12
"""One in so many cells of a painted backdrop is a sample of its motion, and a fit needs this many."""
_INLIER_PX = 1.5
_CORNERS = (1.0, 4.0)
"""Mean square of the gradient in its weakest direction, over which the flow becomes reliable."""
_CAMERA_ERROR = 0.1
"""Share of the camera's motion by which a fit to the land may be wrong in the sky."""
_WIND_PER_S = 0.05
"""Share of the frame's shorter side that clouds may pass by themselves, if the camera moves as fast."""


def camera_flow(flow: Flow, source: Bitmap) -> Flow:
    """Return the camera's share of the flow from an image. The skyline, which is far away, counts most."""
    detail = _find_detail(source)
    near_blank = np.square(gaussian_blur(1 - detail, _SKYLINE_CELLS))
    cell_flow = np.moveaxis(resize_flow(flow, detail.shape), 2, 0)
    # Along a straight edge, such as the horizon, the flow is as unknown as in the sky.
    corners = cv2.cornerMinEigenVal(_grey(source).astype(np.float32), _DETAIL_WINDOW[0])
    is_known = ramp(resize(np.asarray(corners, np.float32), detail.shape), *_CORNERS) * ends_inside(cell_flow)
    view = fit_camera(cell_flow, np.asarray(is_known * (near_blank + _LEAST_WEIGHT), np.float32)).view
    return _to_flow(in_pixels(view, *flow.shape[:2]), flow.shape)


def backdrop_flow(camera: Flow, source: Bitmap, first: Bitmap, last: Bitmap, seconds: float) -> Flow:
    """Refine the camera's flow for what a result shows in the blank areas of its source.

    That moves as one plane of unknown depth, so by any part of the camera's motion, give or take a little.

    Args:
        first, last: the result at both ends of the flow, which are `seconds` apart. `source` is of the first.
    """
    is_painted = _find_detail(first) * (1 - _find_detail(source)) > 0.5
    cells = np.argwhere(is_painted)[::_SAMPLE_STEP]
    if len(cells) < _MIN_SAMPLES:
        return camera
    rows, columns = _CELL * cells.T
    points = np.stack([columns, rows], 1).astype(np.float32)
    flow = Dis(Effort.SPARSE).between(_grey(first), _grey(last))
    view: Any = cv2.findHomography(points, points + flow[rows, columns], cv2.RANSAC, _INLIER_PX)[0]
    if view is None:
        return camera
    backdrop, squares = _to_flow(view, camera.shape), _dot(camera, camera)
    nearest = camera * np.clip(_dot(backdrop, camera) / (squares + 1e-6), 0, 1)
    longest = float(np.sqrt(squares.max()))
    limit = max(_CAMERA_ERROR * longest, min(longest, _WIND_PER_S * seconds * min(camera.shape[:2])))
    return np.asarray(nearest + (backdrop - nearest).clip(-limit, limit))


def find_blank(image: Bitmap) -> Mask:
    """The pixels that have no detail around them."""
    return np.asarray(resize(_find_detail(image), image.shape[:2]) < 0.5)


def _dot(first: Flow, second: Flow) -> Plane:
    return np.asarray(first[..., :1] * second[..., :1] + first[..., 1:] * second[..., 1:])


def _grey(image: Bitmap) -> Grey:
    return np.asarray(cv2.cvtColor(image, cv2.COLOR_RGB2GRAY), np.uint8)


def _find_detail(image: Bitmap) -> Plane:
    """1 for the cells that have detail, and 0 for the blank ones."""
    grey = _grey(image).astype(np.float32)
    cells = grey.shape[0] // _CELL, grey.shape[1] // _CELL
    return ramp(resize(np.abs(grey - box_blur(grey, _DETAIL_WINDOW)), cells), *_BLANK_LEVELS)


def _to_flow(view: Any, shape: tuple[int, ...]) -> Flow:
    """The flow of a homography in pixels."""
    points = np.dstack(list(np.indices(shape[:2], np.float32)[::-1]))
    return np.asarray(cv2.perspectiveTransform(points, view) - points)
