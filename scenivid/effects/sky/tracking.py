"""The sky's pose, from Analyse's flow refined at corners in the real sky and in the distant scenery.

`PlaneMotion.camera` can't take its place: it follows whatever fills the frame, such as a person, whereas the
sky is at infinity.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.effects.sky.pose import FLAT, Points, Pose, image_points
from scenivid.imaging.filters import smoothstep, wide_blur
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.motion.frame_motion import PlaneMotion

Misfit = Callable[[Points], Points]
"""A change of pan, tilt, roll, zoom and `Pose.wide` to the corners' unexplained motion in pixels, [2, n]."""
SIDE = 640
"""Long side of the image in which corners are tracked, in pixels."""
_CELL = 32
"""Side of the grid cells, in pixels. Each holds one corner, so that a person can't outvote the scenery."""
_CORNER = 2e-4
"""Smallest eigenvalue of a usable corner; sensor noise and compression in a plain sky stay below it."""
_REFILL = 6
"""Frames between searches for new corners."""
_FEWEST = 5
"""Corners needed for a fit; with fewer, the camera coasts to a stop."""
_TOLERANCE_PX = 0.3
"""Distance from the camera's motion at which a corner counts a quarter."""
_STILL_PX = 0.015
"""Motion below which the camera is taken to stand still, so that noise doesn't add up on a tripod."""
_PARALLAX_PX = 0.035
"""Unexplained motion of the ground, per frame, from which the camera counts as travelling."""
_FIXED = 1e14
"""Weight of a prior that holds a parameter in place."""
_WIDE = 4e-4, 5.0
"""Range of `Pose.wide`: from a practically flat view to a 96 degree lens."""
_WINDOW = {"winSize": (16, 16), "flags": cv2.OPTFLOW_USE_INITIAL_FLOW, "criteria": (3, 15, 0.01)}


@dataclass(frozen=True, eq=False)
class Tracking:
    """What the tracker remembers from one frame to the next."""

    pose: Pose
    grey: Grey
    corners: Plane
    """Pixel coordinates (x, y), [n, 2]."""
    strays: Plane
    """Running mean of each corner's motion that the camera doesn't explain, in pixels per frame, [n, 2]."""
    velocity: Points
    """The last change of pan, tilt, roll and zoom, [4]."""
    evidence: float = 0.02
    """Weight of the present estimate of `Pose.wide`; negative once it is final."""
    age: int = 0
    """Frames since the shot began."""


def start_tracking(grey: Grey, horizon: float, valid: Grey) -> Tracking:
    """Begin at a frame whose horizon is at that y; `valid` has the size of `grey`, and 0 in bars."""
    none = np.zeros((0, 2), np.float32)
    return _refill(Tracking(Pose(horizon=horizon), grey, none, none, np.zeros(4)), valid)


def track(before: Tracking, grey: Grey, sky: Plane, valid: Grey, motion: PlaneMotion | None) -> Tracking:
    """Follow the camera to the next frame.

    Args:
        sky: probability of sky in this frame, [h, w] of any size.
    """
    moved, found = _track_corners(before, grey, valid, motion)
    now = replace(before, grey=grey, corners=moved[found], strays=before.strays[found], age=before.age + 1)
    if found.sum() < _FEWEST:
        velocity = 0.8 * before.velocity
        return _refill(replace(now, pose=_apply_step(before.pose, velocity), velocity=velocity), valid)
    was, are = (image_points(pixels[found].T.astype(float), grey.shape) for pixels in (before.corners, moved))
    weights = _distance_weights(now, sky)
    if motion is not None:
        weights *= _skyline_weights(before.corners[found] - now.corners, sky, motion, grey.shape)
    now = _fit_pose(now, was, are, weights)
    return _refill(now, valid) if now.age % _REFILL == 0 or found.mean() < 0.8 else now


def _track_corners(
    before: Tracking, grey: Grey, valid: Grey, motion: PlaneMotion | None
) -> tuple[Plane, NDArray[np.bool_]]:
    """Pyramidal Lucas-Kanade with a forward-backward check."""
    if not len(before.corners):
        return before.corners, np.zeros(0, bool)
    (height, width), pose = grey.shape, before.pose
    frame = np.array([[0, width, width, 0, width / 2], [0, 0, height, height, height / 2]])
    points = image_points(frame, grey.shape)
    ahead = (_apply_step(pose, before.velocity).project(pose.rays(points)) - points) * max(grey.shape)
    # Expect the last motion again. Its distortion is applied to the image, because roll, zoom and perspective
    # bias a window whose texture is off its centre, as on the skyline.
    quads = (np.ascontiguousarray(one[:, :4].T, np.float32) for one in (frame, frame + ahead - ahead[:, 4:]))
    onward = cv.getPerspectiveTransform(*quads)
    expected = cv.warpPerspective(before.grey, onward, (width, height), borderMode=cv2.BORDER_REPLICATE)
    start = cv.perspectiveTransform(before.corners[None], onward)[0]
    guess = start + ahead[:, 4].astype(np.float32)
    if motion is not None:
        scale = np.divide(grey.shape[::-1], motion.flow.shape[1::-1], dtype=np.float32)
        guess = before.corners - _sample(motion.flow, guess, grey.shape) * scale
    moved, there, _ = cv.calcOpticalFlowPyrLK(expected, grey, start, guess, maxLevel=3, **_WINDOW)
    back, here, _ = cv.calcOpticalFlowPyrLK(grey, expected, moved, start.copy(), maxLevel=1, **_WINDOW)
    inside = _sample(valid, moved, grey.shape) > 0
    return moved, (there & here).ravel().astype(bool) & inside & (np.hypot(*(back - start).T) < 0.5)


def _distance_weights(now: Tracking, sky: Plane) -> Points:
    """How likely each corner is to be far away: it lies in the sky, or next to it and near the horizon."""
    size, pose = now.grey.shape, now.pose
    beside = smoothstep(_sample(wide_blur(sky, max(sky.shape) / 50), now.corners, size), 0.0, 0.3)
    within = smoothstep(_sample(wide_blur(sky, max(sky.shape) / 120), now.corners, size), 0.9, 0.99)
    points = image_points(now.corners.T.astype(float), size)
    low = 1 / (1 + (pose.on_canvas(points)[0][1] / 0.1) ** 2)
    outer = 0.5 + np.abs(2 * now.corners[:, 0] / size[1] - 1)  # people stand in the middle
    return np.asarray((0.02 + 0.1 * low + beside * (0.2 + low) + within) * outer)


def _skyline_weights(flows: Plane, sky: Plane, motion: PlaneMotion, size: tuple[int, ...]) -> Points:
    """How well each corner moves with most of the skyline. A passing sign has better corners than the sea."""
    is_sky = sky > 0.5
    columns = np.flatnonzero(is_sky.any(axis=0))
    if not len(columns):
        return np.ones(len(flows))
    skyline = np.stack([columns, len(sky) - is_sky[::-1, columns].argmax(axis=0)], axis=1)
    along = _sample(motion.flow, skyline, sky.shape) * np.divide(size[::-1], motion.flow.shape[1::-1])
    typical = np.median(along, axis=0)
    tolerance = 2 * _TOLERANCE_PX + 3 * np.median(np.hypot(*(along - typical).T))
    return np.asarray(1e-3 + (1 + ((flows - typical) ** 2).sum(axis=1) / tolerance**2) ** -2)


def _fit_pose(now: Tracking, was: Points, are: Points, weights: Points) -> Tracking:
    """Fit the change of pose by consensus, then by iteratively reweighted least squares."""
    pose, unit = now.pose, max(now.grey.shape)

    def misfit(step: Points) -> Points:
        start = replace(pose, wide=max(pose.wide + float(step[4]), _WIDE[0]))
        return np.asarray((are - _apply_step(start, step).project(start.rays(was))) * unit)

    weights = weights / (1 + (now.strays**2).sum(axis=1) / _TOLERANCE_PX**2)
    weights *= min(len(weights), 60) / weights.sum()
    slopes = _jacobian(misfit)
    step = np.append(_consensus(misfit(np.zeros(5)), slopes, weights), 0.0)
    prior = np.array([1e-3, 1e-3, 1e3, 1e3, now.evidence if now.evidence > 0 else _FIXED])
    step, evidence = _refine(misfit, step, weights, prior, slopes)
    strays = (0.8 * now.strays + 0.2 * misfit(step).T).astype(np.float32)
    # A zoom magnifies near and far things alike. If the near ground disagrees, the camera is travelling,
    # which changes neither the size of the sky nor what is known of the lens.
    ground = pose.on_canvas(was)[0][1] > 0.04
    speeds = np.hypot(*strays.T)
    parallax = np.quantile(speeds[ground], 0.3) if ground.sum() >= 2 * _FEWEST else np.quantile(speeds, 0.4)
    if parallax > _PARALLAX_PX + 0.01 * np.abs(step[:4]).max() * unit:
        prior[3:] = _FIXED
        step, evidence = _refine(misfit, step * (1, 1, 1, 0, 0), weights, prior, slopes)[0], now.evidence
    if np.abs(step[:4] * (1, 1, 0.5, 0.5)).max() * unit < _STILL_PX:
        return replace(now, strays=strays, velocity=np.zeros(4))
    pose = _apply_step(pose, step)
    if now.evidence > 0:
        pose = replace(pose, wide=float(np.clip(pose.wide + step[4], *_WIDE)))
    else:
        evidence = now.evidence
    if max(abs(pose.pan), abs(pose.tilt)) + np.exp(-pose.zoom) / 2 > FLAT:
        evidence = -1.0  # beyond the flat part of the canvas, another focal length would move the clouds
    return replace(now, pose=pose, strays=strays, velocity=step[:4], evidence=evidence)


def _refine(
    misfit: Misfit, step: Points, weights: Points, prior: Points, slopes: Points
) -> tuple[Points, float]:
    """Gauss-Newton with a tightening robust loss; `prior` pulls each parameter's change towards 0.

    Returns:
        The step, [5], and the precision of its last parameter.
    """
    nudge = np.array([0, 0, 0, 0, 1e-2])  # the lens matters only once there is a step
    slopes = np.concatenate([slopes, [(misfit(step) - misfit(step + nudge)) / nudge[4]]])
    for tolerance in (4 * _TOLERANCE_PX, 1.5 * _TOLERANCE_PX, _TOLERANCE_PX):
        residual = misfit(step)
        weighted = slopes * weights / (1 + (residual**2).sum(axis=0) / tolerance**2) ** 2
        system = np.einsum("ikn,jkn->ij", weighted, slopes) + np.diag(prior)
        step = step + np.linalg.solve(system, np.einsum("ikn,kn->i", weighted, residual) - prior * step)
    return step, float(1 / np.linalg.inv(system)[4, 4])


def _jacobian(misfit: Misfit) -> Points:
    """How each corner's predicted position changes with pan, tilt, roll and zoom, [4, 2, n]."""
    here = misfit(np.zeros(5))
    return np.stack([(here - misfit(nudge)) / 1e-5 for nudge in 1e-5 * np.eye(5)[:4]])


def _consensus(motion: Points, slopes: Points, weights: Points) -> Points:
    """The step, [4], that most weight agrees with, among those that pairs of corners suggest (RANSAC)."""
    pairs = np.random.default_rng(0).choice(len(weights), (32, 2), p=weights / weights.sum())
    terms = slopes[:, :, pairs].transpose(2, 1, 3, 0).reshape(-1, 4, 4)
    wanted = motion[:, pairs].transpose(1, 0, 2).reshape(-1, 4)
    normal = np.einsum("pki,pkj->pij", terms, terms) + np.diag([1e-3, 1e-3, 1e2, 1e2])
    steps = np.linalg.solve(normal, np.einsum("pki,pk->pi", terms, wanted)[..., None])[..., 0]
    errors = ((motion - np.einsum("pi,ikn->pkn", steps, slopes)) ** 2).sum(axis=1)
    tolerance = _TOLERANCE_PX + 0.05 * np.median(np.hypot(*motion))  # the focal length may still be wrong
    return np.asarray(steps[np.argmax((weights / (1 + errors / tolerance**2)).sum(axis=1))])


def _apply_step(pose: Pose, step: Points) -> Pose:
    pan, tilt, roll, zoom = (np.array([pose.pan, pose.tilt, pose.roll, pose.zoom]) + step[:4]).tolist()
    return replace(pose, pan=pan, tilt=tilt, roll=roll, zoom=min(max(zoom, -2.0), 3.0))


def _refill(now: Tracking, valid: Grey) -> Tracking:
    """Keep the oldest corner of each grid cell, and add the strongest one to each empty cell."""
    height, width = now.grey.shape
    rows, columns = -(-height // _CELL), -(-width // _CELL)
    strength = np.zeros((rows * _CELL, columns * _CELL), np.float32)
    strength[:height, :width] = cv.cornerMinEigenVal(now.grey, 7) * (valid > 0)
    cells = strength.reshape(rows, _CELL, columns, _CELL).transpose(0, 2, 1, 3).reshape(rows * columns, -1)
    cell_x, cell_y = (now.corners // _CELL).astype(int).T
    taken, kept = np.unique(cell_y * columns + cell_x, return_index=True)
    empty = np.setdiff1d(np.flatnonzero(cells.max(axis=1) > _CORNER), taken)
    y, x = np.divmod(cells[empty].argmax(axis=1), _CELL)
    new = np.stack([empty % columns * _CELL + x, empty // columns * _CELL + y], axis=1).astype(np.float32)
    kept.sort()
    corners, strays = np.vstack([now.corners[kept], new]), np.vstack([now.strays[kept], np.zeros_like(new)])
    return replace(now, corners=corners, strays=strays)


def _sample(image: NDArray[Any], pixels: Plane, size: tuple[int, ...]) -> NDArray[Any]:
    """Values of an image of any size at pixel coordinates of an image of `size`; the border is repeated."""
    height, width = image.shape[:2]
    x, y = np.nan_to_num((pixels + 0.5) * (width / size[1], height / size[0])).T
    return np.asarray(image[np.clip(y, 0, height - 1).astype(int), np.clip(x, 0, width - 1).astype(int)])
