"""The sky's pose, from Analyse's flow refined at corners in the real sky and in the distant scenery.

`PlaneMotion.camera` can't take its place: it follows whatever fills the frame, such as a person, whereas the
sky is at infinity.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import cache
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.effects.sky.pose import FLAT, CameraPose, Points, image_points
from scenivid.imaging.filters import wide_blur
from scenivid.imaging.jit.kernels import clamp
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.pointwise import Range
from scenivid.imaging.ramps import smoothstep
from scenivid.motion.frame_motion import PlaneMotion

Misfit = Callable[[Points], Points]
"""A change of pan, tilt, roll, zoom and `wide` to the corners' unexplained motion in pixels, [2, n]."""
SIDE = 640
"""Long side of the image in which corners are tracked, in pixels."""


@dataclass(frozen=True)
class _Corners:
    """Which corners are tracked."""

    cell_px: int = 32
    """Side of the grid cells. Each holds one corner, so that a person can't outvote the scenery."""
    block_px: int = 7
    """Side of the neighbourhood that makes a corner."""
    weakest: float = 2e-4
    """Its smallest eigenvalue; sensor noise and compression in a plain sky stay below this."""
    round_trip_px: float = 0.5
    """How far from its start a corner may end when it is tracked forwards and back."""
    refill_interval: int = 6
    """Frames between searches for new corners."""
    refill_below: float = 0.8
    """Share of surviving corners below which the search comes at once."""
    fewest: int = 5
    """Corners needed for a fit; with fewer, the camera coasts to a stop."""


@dataclass(frozen=True)
class _Votes:
    """The weight of a corner, which grows with its likely distance. A corner in the sky gets 1 more."""

    anywhere: float = 0.02
    at_horizon: float = 0.1
    horizon_band: float = 0.1
    """Distance from the horizon, in canvas units, that halves that weight."""
    beside_sky: float = 0.2
    beside_reach: float = 1 / 50
    """As a fraction of the long side."""
    beside_share: Range = (0.0, 0.3)
    """Share of sky within that reach."""
    within_reach: float = 1 / 120
    within_share: Range = (0.9, 0.99)
    """The same for a corner in the sky."""
    middle: float = 0.5
    """A factor for the middle column, where people stand. It grows by 1 towards the edges."""
    skyline_px: float = 0.6
    """Difference from the skyline's median motion that quarters the weight."""
    skyline_deviations: float = 3
    """Multiple of the skyline's own median deviation that is added to it."""
    total: int = 60
    """The sum of all weights at most, since the errors of many corners aren't independent."""


@dataclass(frozen=True)
class _Fit:
    """The robust fit of a step. Motion is in pixels per frame."""

    tolerance_px: float = 0.3
    """Distance from the camera's motion at which a corner counts a quarter."""
    rounds: tuple[float, ...] = (4, 1.5, 1)
    """Multiples of that tolerance in the rounds of reweighting."""
    prior: tuple[float, ...] = (1e-3, 1e-3, 1e3, 1e3)
    """Weights that pull pan, tilt, roll and zoom towards no change. Cameras seldom roll or zoom."""
    pairs: int = 32
    """Hypotheses of RANSAC."""
    pair_prior: tuple[float, ...] = (1e-3, 1e-3, 1e2, 1e2)
    """The prior of a hypothesis, which has only two corners against it."""
    lens_error: float = 0.05
    """Share of the motion that RANSAC also tolerates, as the focal length may still be wrong."""
    still_px: float = 0.015
    """Motion below which the camera stands still, so that noise doesn't add up on a tripod."""
    coasting: float = 0.8
    """Share of the velocity that is left after a frame without corners."""
    stray_rate: float = 0.2
    """Share of each frame in `Tracking.strays`."""


@dataclass(frozen=True)
class _Travel:
    """When the camera counts as travelling. A zoom, unlike travel, magnifies near and far things alike."""

    parallax_px: float = 0.035
    """Unexplained motion of the near ground, per frame."""
    motion_share: float = 0.01
    """Share of the camera's own motion that is added to it, for the errors of a fast pan."""
    ground_from: float = 0.04
    """Canvas units below the horizon at which the near ground begins."""
    ground_quantile: float = 0.3
    """The quantile of its corners that is measured. It is low, so that passers-by don't count."""
    fewest: int = 10
    """With fewer corners on the ground, all corners are measured, at `overall_quantile`."""
    overall_quantile: float = 0.4


_CORNERS = _Corners()
_VOTES = _Votes()
_FIT = _Fit()
_TRAVEL = _Travel()
_ZOOM = 3
"""The index of zoom in a step, after pan, tilt and roll."""
_LENS = 4
"""The index of the change of `CameraPose.wide`, which is the last."""
_LEVERS = (1, 1, 0.5, 0.5)
"""How far a unit of pan, tilt, roll and zoom moves the frame's edge, in long sides."""
_FIXED = 1e14
"""Weight of a prior that holds a parameter in place."""
_WIDE_LIMITS = (4e-4, 5.0)
"""Of `CameraPose.wide`: from a practically flat view to a 96 degree lens."""
_ZOOM_LIMITS = (-2.0, 3.0)
"""Of `CameraPose.zoom`: from a seventh to 20 times."""
_LUCAS_KANADE = {
    "winSize": (16, 16),
    "flags": cv2.OPTFLOW_USE_INITIAL_FLOW,
    "criteria": (cv2.TERM_CRITERIA_COUNT | cv2.TERM_CRITERIA_EPS, 15, 0.01),
}


@dataclass(frozen=True, eq=False)
class Tracking:
    """What the tracker remembers from one frame to the next."""

    pose: CameraPose
    grey: Grey
    corners: Plane
    """Pixel coordinates (x, y), [n, 2]."""
    strays: Plane
    """Running mean of each corner's motion that the camera doesn't explain, in pixels per frame, [n, 2]."""
    velocity: Points
    """The last change of pan, tilt, roll and zoom, [4]."""
    evidence: float = 0.02
    """Weight of the present estimate of `CameraPose.wide`; negative once it is final."""
    age: int = 0
    """Frames since the shot began."""
    drift: float | None = None
    """How far the filmed clouds have moved to the right in this frame, in canvas units; None if unknown."""


def start_tracking(grey: Grey, horizon: float, valid: Grey) -> Tracking:
    """Begin at a frame whose horizon is at that y; `valid` has the size of `grey`, and 0 in bars."""
    none = np.zeros((0, 2), np.float32)
    return _refill(Tracking(CameraPose(horizon=horizon), grey, none, none, np.zeros(4)), valid)


def track(before: Tracking, grey: Grey, sky: Plane, valid: Grey, motion: PlaneMotion | None) -> Tracking:
    """Follow the camera to the next frame.

    Args:
        sky: probability of sky in this frame, [h, w] of any size.
    """
    moved, found = _track_corners(before, grey, valid, motion)
    now = replace(
        before, grey=grey, corners=moved[found], strays=before.strays[found], age=before.age + 1, drift=None
    )
    if found.sum() < _CORNERS.fewest:
        velocity = _FIT.coasting * before.velocity
        return _refill(replace(now, pose=_apply_step(before.pose, velocity), velocity=velocity), valid)
    was, are = (image_points(pixels[found].T.astype(float), grey.shape) for pixels in (before.corners, moved))
    within = _share_of_sky(now, sky, _VOTES.within_reach)
    weights = _distance_weights(now, sky, within)
    if motion is not None:
        weights *= _skyline_weights(before.corners[found] - now.corners, sky, motion, grey.shape)
    now = _fit_pose(now, was, are, weights)
    in_clouds = within > _VOTES.within_share[0]
    if in_clouds.sum() >= _CORNERS.fewest:
        drifts = (are - now.pose.project(before.pose.rays(was)))[0, in_clouds] * np.exp(-now.pose.zoom)
        now = replace(now, drift=float(np.median(drifts)))
    is_due = now.age % _CORNERS.refill_interval == 0 or found.mean() < _CORNERS.refill_below
    return _refill(now, valid) if is_due else now


def _track_corners(
    before: Tracking, grey: Grey, valid: Grey, motion: PlaneMotion | None
) -> tuple[Plane, NDArray[np.bool_]]:
    """Pyramidal Lucas-Kanade with a forward-backward check."""
    if not len(before.corners):
        return before.corners, np.zeros(0, bool)
    height, width = grey.shape
    pose = before.pose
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
    moved, there, _ = cv.calcOpticalFlowPyrLK(expected, grey, start, guess, maxLevel=3, **_LUCAS_KANADE)
    back, here, _ = cv.calcOpticalFlowPyrLK(grey, expected, moved, start.copy(), maxLevel=1, **_LUCAS_KANADE)
    inside = _sample(valid, moved, grey.shape) > 0
    returns = np.hypot(*(back - start).T) < _CORNERS.round_trip_px
    return moved, (there & here).ravel().astype(bool) & inside & returns


def _distance_weights(now: Tracking, sky: Plane, share_within: Plane) -> Points:
    """How likely each corner is to be far away: it lies in the sky, or next to it and near the horizon."""
    size = now.grey.shape
    pose = now.pose
    beside = smoothstep(_share_of_sky(now, sky, _VOTES.beside_reach), *_VOTES.beside_share)
    within = smoothstep(share_within, *_VOTES.within_share)
    points = image_points(now.corners.T.astype(float), size)
    (_, below_horizon), _ = pose.on_canvas(points)
    low = 1 / (1 + (below_horizon / _VOTES.horizon_band) ** 2)
    outer = _VOTES.middle + np.abs(2 * now.corners[:, 0] / size[1] - 1)
    weights = _VOTES.anywhere + _VOTES.at_horizon * low + beside * (_VOTES.beside_sky + low) + within
    return np.asarray(weights * outer)


def _share_of_sky(now: Tracking, sky: Plane, reach: float) -> Plane:
    """Around each corner, within a fraction of the long side."""
    return _sample(wide_blur(sky, max(sky.shape) * reach), now.corners, now.grey.shape)


def _skyline_weights(flows: Plane, sky: Plane, motion: PlaneMotion, size: tuple[int, ...]) -> Points:
    """How well each corner moves with most of the skyline. A passing sign has better corners than the sea."""
    is_sky = sky > 0.5
    columns = np.flatnonzero(is_sky.any(axis=0))
    if not len(columns):
        return np.ones(len(flows))
    skyline = np.stack([columns, len(sky) - is_sky[::-1, columns].argmax(axis=0)], axis=1)
    along = _sample(motion.flow, skyline, sky.shape) * np.divide(size[::-1], motion.flow.shape[1::-1])
    typical = np.median(along, axis=0)
    tolerance = _VOTES.skyline_px + _VOTES.skyline_deviations * np.median(np.hypot(*(along - typical).T))
    return np.asarray(1e-3 + (1 + ((flows - typical) ** 2).sum(axis=1) / tolerance**2) ** -2)


def _fit_pose(now: Tracking, was: Points, are: Points, weights: Points) -> Tracking:
    """Fit the change of pose by consensus, then by iteratively reweighted least squares."""
    pose = now.pose
    unit = max(now.grey.shape)

    @cache
    def with_lens(change: float) -> tuple[CameraPose, Points]:
        start = replace(pose, wide=max(pose.wide + change, min(_WIDE_LIMITS)))
        return start, start.rays(was)

    def misfit(step: Points) -> Points:
        start, rays = with_lens(float(step[_LENS]))
        return np.asarray((are - _apply_step(start, step).project(rays)) * unit)

    weights = weights / (1 + (now.strays**2).sum(axis=1) / _FIT.tolerance_px**2)
    weights *= min(len(weights), _VOTES.total) / weights.sum()
    slopes = _jacobian(misfit)
    step = np.append(_consensus(misfit(np.zeros(5)), slopes, weights), 0.0)
    prior = np.array([*_FIT.prior, now.evidence if now.evidence > 0 else _FIXED])
    step, evidence = _refine(misfit, step, weights, prior, slopes)
    strays = ((1 - _FIT.stray_rate) * now.strays + _FIT.stray_rate * misfit(step).T).astype(np.float32)
    if _is_travelling(pose, was, strays, np.abs(step[:_LENS]).max() * unit):
        # That changes neither the size of the sky nor what is known of the lens.
        prior[_ZOOM:] = _FIXED
        step[_ZOOM:] = 0
        step, _ = _refine(misfit, step, weights, prior, slopes)
        evidence = now.evidence
    if np.abs(step[:_LENS] * _LEVERS).max() * unit < _FIT.still_px:
        return replace(now, strays=strays, velocity=np.zeros(4))
    pose = _apply_step(pose, step)
    if now.evidence > 0:
        pose = replace(pose, wide=float(np.clip(pose.wide + step[_LENS], *_WIDE_LIMITS)))
    else:
        evidence = now.evidence
    if max(abs(pose.pan), abs(pose.tilt)) + np.exp(-pose.zoom) / 2 > FLAT:
        evidence = -1.0  # beyond the flat part of the canvas, another focal length would move the clouds
    return replace(now, pose=pose, strays=strays, velocity=step[:_LENS], evidence=evidence)


def _is_travelling(pose: CameraPose, points: Points, strays: Plane, motion_px: float) -> bool:
    (_, below_horizon), _ = pose.on_canvas(points)
    speeds = np.hypot(*strays.T)
    on_ground = speeds[below_horizon > _TRAVEL.ground_from]
    if len(on_ground) >= _TRAVEL.fewest:
        parallax = np.quantile(on_ground, _TRAVEL.ground_quantile)
    else:
        parallax = np.quantile(speeds, _TRAVEL.overall_quantile)
    return bool(parallax > _TRAVEL.parallax_px + _TRAVEL.motion_share * motion_px)


def _refine(
    misfit: Misfit, step: Points, weights: Points, prior: Points, slopes: Points
) -> tuple[Points, float]:
    """Gauss-Newton with a tightening robust loss; `prior` pulls each parameter's change towards 0.

    Returns:
        The step, [5], and the precision of its last parameter.
    """
    nudge = np.array([0, 0, 0, 0, 1e-2])  # the lens matters only once there is a step
    slopes = np.concatenate([slopes, [(misfit(step) - misfit(step + nudge)) / nudge[_LENS]]])
    for tolerance in np.multiply(_FIT.rounds, _FIT.tolerance_px):
        residual = misfit(step)
        weighted = slopes * weights / (1 + (residual**2).sum(axis=0) / tolerance**2) ** 2
        system = np.einsum("ikn,jkn->ij", weighted, slopes) + np.diag(prior)
        step = step + np.linalg.solve(system, np.einsum("ikn,kn->i", weighted, residual) - prior * step)
    return step, float(1 / np.linalg.inv(system)[_LENS, _LENS])


def _jacobian(misfit: Misfit) -> Points:
    """How each corner's predicted position changes with pan, tilt, roll and zoom, [4, 2, n]."""
    here = misfit(np.zeros(5))
    return np.stack([(here - misfit(nudge)) / 1e-5 for nudge in 1e-5 * np.eye(5)[:_LENS]])


def _consensus(motion: Points, slopes: Points, weights: Points) -> Points:
    """The step, [4], that most weight agrees with, among those that pairs of corners suggest (RANSAC)."""
    pairs = np.random.default_rng(0).choice(len(weights), (_FIT.pairs, 2), p=weights / weights.sum())
    terms = slopes[:, :, pairs].transpose(2, 1, 3, 0).reshape(-1, 4, 4)
    wanted = motion[:, pairs].transpose(1, 0, 2).reshape(-1, 4)
    normal = np.einsum("pki,pkj->pij", terms, terms) + np.diag(_FIT.pair_prior)
    steps = np.linalg.solve(normal, np.einsum("pki,pk->pi", terms, wanted)[..., None])[..., 0]
    errors = ((motion - np.einsum("pi,ikn->pkn", steps, slopes)) ** 2).sum(axis=1)
    tolerance = _FIT.tolerance_px + _FIT.lens_error * np.median(np.hypot(*motion))
    return np.asarray(steps[np.argmax((weights / (1 + errors / tolerance**2)).sum(axis=1))])


def _apply_step(pose: CameraPose, step: Points) -> CameraPose:
    pan, tilt, roll, zoom = (np.array([pose.pan, pose.tilt, pose.roll, pose.zoom]) + step[:_LENS]).tolist()
    return replace(pose, pan=pan, tilt=tilt, roll=roll, zoom=clamp(zoom, *_ZOOM_LIMITS))


def _refill(now: Tracking, valid: Grey) -> Tracking:
    """Keep the oldest corner of each grid cell, and add the strongest one to each empty cell."""
    height, width = now.grey.shape
    cell = _CORNERS.cell_px
    rows = -(-height // cell)
    columns = -(-width // cell)
    strength = np.zeros((rows * cell, columns * cell), np.float32)
    strength[:height, :width] = cv.cornerMinEigenVal(now.grey, _CORNERS.block_px) * (valid > 0)
    cells = strength.reshape(rows, cell, columns, cell).transpose(0, 2, 1, 3).reshape(rows * columns, -1)
    cell_x, cell_y = (now.corners // cell).astype(int).T
    taken, kept = np.unique(cell_y * columns + cell_x, return_index=True)
    empty = np.setdiff1d(np.flatnonzero(cells.max(axis=1) > _CORNERS.weakest), taken)
    y, x = np.divmod(cells[empty].argmax(axis=1), cell)
    new = np.stack([empty % columns * cell + x, empty // columns * cell + y], axis=1).astype(np.float32)
    kept.sort()
    corners = np.vstack([now.corners[kept], new])
    strays = np.vstack([now.strays[kept], np.zeros_like(new)])
    return replace(now, corners=corners, strays=strays)


def _sample(image: NDArray[Any], pixels: Plane, size: tuple[int, ...]) -> NDArray[Any]:
    """Values of an image of any size at pixel coordinates of an image of `size`; the border is repeated."""
    height, width = image.shape[:2]
    x, y = np.nan_to_num((pixels + 0.5) * (width / size[1], height / size[0])).T
    return np.asarray(image[np.clip(y, 0, height - 1).astype(int), np.clip(x, 0, width - 1).astype(int)])
