"""Optical flow for tracking, regularized where it is unreliable: in flat areas and around painted figures.

Flows are (u, v) in pixels, [2, h, w]. `confidence` is always the frame's `texture_confidence`.
"""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.imaging.filters import box_blur
from scenivid.imaging.planes import Plane, cv
from scenivid.keyframe_rendering.correspondences import Mask, warp
from scenivid.motion.dis import Dis
from scenivid.pixels import Bitmap

FILL_SIGMA = 12.0
"""Standard deviation, in pixels, of the neighbourhood from which unreliable flow is filled in."""
_GLOBAL_WEIGHT = 1e-3
"""Weight of the whole frame's mean, compared with that neighbourhood."""
_FLAT_GRADIENT = 1.0
"""Luma gradient, in 8-bit levels per pixel, at which the confidence is one half."""
_TEXTURE_SIGMA = 4.0
"""Standard deviation, in pixels, of the blur of the squared gradients."""
_BORDER_FRACTION = 0.03
"""Width of the left and right strips in which camera motion is detected, as a fraction of the frame."""
_MOVING_PX = 0.5
"""Distance from which a textured pixel counts as moving."""
_MOVING_FRACTION = 0.05
"""Fraction of such pixels in both strips from which the camera moves."""
_MIN_FIGURE_FRACTION = 0.02
"""Fraction of the frame from which connected paint is a figure rather than a stroke."""
_OUTLINE_PX = 15
"""Width of the band of unreliable flow around a figure's outline."""
_ERROR_WINDOW_PX = 41
"""Width of the window that compares flows."""
_MIN_FIGURE_PIXELS = 100
"""Textured pixels inside a figure that are needed to estimate its motion."""
_FIGURE_TOLERANCE = 1.0
"""Error, in 8-bit levels, by which the figure's own motion may match worse and still be preferred."""


def to_grey(image: Bitmap) -> Bitmap:
    """Convert RGB, [h, w, 3], to 8-bit luma, [h, w]."""
    return np.asarray(cv2.cvtColor(image, cv2.COLOR_RGB2GRAY), np.uint8)


def estimate_flow(dis: Dis, first: Bitmap, second: Bitmap) -> Plane:
    """Estimate the flow from one RGB image to another."""
    return np.stack(cv2.split(dis.between(to_grey(first), to_grey(second))))


def local_error(first: Bitmap, second: Bitmap, side: int = 7) -> Plane:
    """Return the mean absolute difference of two RGB images in a square around each pixel, 0 to 255."""
    error = cv.transform(cv2.absdiff(first, second), np.full((1, 3), 1 / 3, np.float32))
    return box_blur(error.astype(np.float32), (side, side))


def texture_confidence(image: Bitmap) -> Plane:
    """Return how observable motion is around each pixel, from 0 in flat areas to 1 in textured ones."""
    luma = cv2.GaussianBlur(to_grey(image).astype(np.float32), (0, 0), 1.0)
    dx, dy = (cv2.Sobel(luma, -1, *axis, scale=1 / 8) for axis in ((1, 0), (0, 1)))
    energy = cv2.GaussianBlur(np.square(dx) + np.square(dy), (0, 0), _TEXTURE_SIGMA)
    return np.asarray(energy / (energy + np.float32(_FLAT_GRADIENT**2)))


def fill_flat_areas(flow: Plane, confidence: Plane) -> Plane:
    """Replace the flow in flat areas by that of their surroundings, so that strokes don't swim there."""
    mean = local_mean(flow, np.square(np.square(confidence)))  # edges count more than noise
    return np.asarray(mean + confidence * (flow - mean))


def static_background(flow: Plane, confidence: Plane) -> Mask:
    """Find the plain wall or sky behind a subject, which must not move with it; empty if the camera moves.

    It is the flat area connected to the upper corners. The camera counts as fixed unless texture moves at
    both sides of the frame.
    """
    (height, width), side = confidence.shape, max(1, round(_BORDER_FRACTION * confidence.shape[1]))
    strips = np.s_[..., :side], np.s_[..., -side:]
    moving = [((np.abs(flow[s]).max(axis=0) > _MOVING_PX) & (confidence[s] > 0.5)).mean() for s in strips]
    if min(moving) > _MOVING_FRACTION:
        return np.zeros((height, width), np.bool_)
    count, labels = cv.connectedComponents((confidence < 0.5).view(np.uint8), connectivity=4)
    is_background = np.zeros(count, np.bool_)
    is_background[labels[: height // 4 + 1, [0, -1]]] = True
    is_background[0] = False
    return np.asarray(is_background.take(labels))


def pin_background(flow: Plane, confidence: Plane) -> Plane:
    """Fade the flow to zero on a plain wall or sky behind the subject, unless the camera moves."""
    gain = np.where(static_background(flow, confidence), np.maximum(4 * confidence - 1, 0), np.float32(1))
    return np.asarray(flow * gain)


def local_mean(flow: Plane, weight: Plane | Mask) -> Plane:
    """Return the weighted Gaussian mean of a flow, or its global mean where no weight is near.

    It is computed at half the resolution, since it varies slowly.
    """
    weights, size = weight.astype(np.float32), weight.shape[::-1]
    half = max(1, size[0] // 2), max(1, size[1] // 2)
    total, *sums = (cv2.resize(p, half, interpolation=cv2.INTER_AREA) for p in (weights, *(flow * weights)))
    norm = cv2.GaussianBlur(total, (0, 0), FILL_SIGMA / 2) + np.float32(_GLOBAL_WEIGHT)
    means = []
    for plane in sums:
        prior = np.float32(_GLOBAL_WEIGHT) * (plane.mean() / (total.mean() + np.float32(1e-6)))
        means.append(cv2.resize((cv2.GaussianBlur(plane, (0, 0), FILL_SIGMA / 2) + prior) / norm, size))
    return np.stack(means)


def figure_mask(alpha: Bitmap) -> Bitmap:
    """Return 255 on the figures of a transparent keyframe, which are its large opaque areas, and else 0."""
    _, labels, stats, _ = cv.connectedComponentsWithStats((alpha > 127).view(np.uint8))
    is_large = stats[:, cv2.CC_STAT_AREA] > _MIN_FIGURE_FRACTION * alpha.size
    is_large[0] = False
    return np.asarray(is_large.take(labels).view(np.uint8) * 255, np.uint8)


def follow_figure(flow: Plane, image: Bitmap, reference: Bitmap, figure: Bitmap, confidence: Plane) -> Plane:
    """Extend the flow inside a figure (a large opaque area of a transparent keyframe) over its outline.

    Args:
        flow: from `image` to `reference`. At the outline, the background may have dragged it.
            It is kept where it matches the figure better.
        figure: the `figure_mask` in `reference`.
    """
    kernel = np.ones((_OUTLINE_PX, _OUTLINE_PX), np.uint8)
    interior = confidence * (warp(cv2.erode(figure, kernel), flow) > 127)
    if (interior > 0.8).sum() < _MIN_FIGURE_PIXELS:
        return flow
    extended, errors, near = fill_flat_areas(flow, interior), [], np.zeros(confidence.shape, np.bool_)
    window = _ERROR_WINDOW_PX, _ERROR_WINDOW_PX
    for candidate in (flow, extended):
        covered = warp(figure, candidate) / np.float32(255)
        error = local_error(image, warp(reference, candidate), 1) * covered
        coverage = cv2.blur(covered, window)
        errors.append(cv2.blur(error, window) / (coverage + np.float32(0.01)))
        near |= coverage > 1e-4
    return np.asarray(np.where(near & (errors[1] < errors[0] + _FIGURE_TOLERANCE), extended, flow))
