"""Tracks the background as a stiff mesh: a homography, plus a smooth field for parallax.

A *grid* holds, for each of a frame's `grid_nodes`, its position in another image, [rows, columns, 2].
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import lru_cache
from itertools import pairwise
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.filters import gaussian_blur, square_kernel
from scenivid.imaging.jit.kernels import clamp, kernel
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.keyframe_rendering.cels.mesh import (
    Points,
    Size,
    Texture,
    grid_nodes,
    sample,
    sample_inside,
    to_xy,
    view_through,
)
from scenivid.keyframes.cels.footage import Footage
from scenivid.keyframes.cels.matching import (
    match_exposure,
    measure_mismatch,
    register,
    squared_length,
)
from scenivid.keyframes.step_cache import Arrays
from scenivid.motion.camera import fit_homography
from scenivid.motion.dis import Effort
from scenivid.motion.sampler import displace
from scenivid.pixels import Bitmap

STILL_PX = 10.0
"""The `measure_travel` beyond which a mismatch may be parallax."""
_TRIPOD_PX = (0.4, 1.2)
"""A ramp of it, below which the camera stands still."""
_KNOT_SPACING = 4
"""Nodes between the knots of the parallax's cubic B-spline. Finer detail would bend straight lines."""
_BENDING = 0.5
"""Weight of the spline's curvature, compared with 1 for a node with reliable flow."""
_FLATNESS = 0.002
"""Weight of the spline's size. Where nothing is observed, the homography alone applies."""
_INERTIA = 0.02
"""Weight of each node's previous shape in a background without texture. It fades as the mean weight exceeds
it."""
_MIN_EVIDENCE = 1.0
"""Total weight below which the background stands still."""
_NOISE_WEIGHT = 0.12
"""Weight that compression noise gives to a plain wall, which is subtracted."""
_OUTLIER_PX = (4.0, 1.5, 1.0, 0.7)
"""For each iteration of the robust fit, the error at which a node's weight falls to a quarter."""
_HOMOGRAPHY_ITERATIONS = 2
"""The first iterations have no spline, which would bend towards a person whom the matte has missed."""
_SUBJECT_MARGIN_PX = 8
"""Distance from a subject within which it drags the flow along."""
_CHAINED_WEIGHT = 0.25
"""Weight of the position from the previous frame, compared with that from registration."""
_INVERSION_STEPS = 2
"""Fixed-point iterations that reverse the small motion between adjacent frames."""
_MATCH_LEVELS = 10.0
"""Mismatch, in 8-bit levels, at which a registered pixel's weight falls to a half."""


@dataclass(frozen=True, eq=False)
class View:
    """How one frame sees the background of an anchor frame."""

    grid: Points
    expected: Bitmap
    """The anchor frame, warped onto this one and given its exposure."""
    gain: float
    """The ratio of this frame's brightness to the anchor's."""
    valid: Plane
    """1 where both frames show background, and else 0."""


class BackgroundTracker:
    """Tracks the background of one frame, the anchor, through its shot."""

    def __init__(self, footage: Footage, anchor: int) -> None:
        self._footage = footage
        self._number = anchor
        self._anchor = Texture.of_frame(footage.image(anchor), footage.size)
        self._clear = find_background(footage, anchor)

    def track(self, grids: dict[int, Points], frames: Sequence[int]) -> None:
        """Add the grids of adjacent frames, given that of the first.

        The last one is registered with the anchor, and that correction of the drift is spread over them all.
        """
        footage = self._footage
        for previous, number in pairwise(frames):
            moved, chained = step_camera(footage, number, previous)
            grids[number] = sample_grid(grids[previous], moved, footage.size)
        last = grids[frames[-1]], chained, frames[-1]
        (registered,) = footage.cache.get(("drift", self._number, *last), lambda: [self._register(*last)])
        correction = registered - grids[frames[-1]]
        for index, number in enumerate(frames[1:], 1):
            grids[number] = grids[number] + np.float32(index / (len(frames) - 1)) * correction

    def view(self, grid: Points, number: int) -> View:
        pixels = view_through(grid, self._anchor, self._footage.size)
        valid = sample_inside(self._clear, pixels) * find_background(self._footage, number)
        expected = sample(self._anchor.image, pixels)
        return View(grid, *match_exposure(expected, self._footage.image(number), valid > 0.5), valid)

    def _register(self, grid: Points, chained: Plane, number: int) -> Points:
        footage, nodes = self._footage, grid_nodes(self._footage.size)
        image, view = footage.image(number), self.view(grid, number)
        residual = register(image, view.expected, Effort.ROUGH)
        mismatch = measure_mismatch(image, displace(view.expected, residual))
        weight = footage.confidence(number) * view.valid / (1 + np.square(mismatch / _MATCH_LEVELS))
        shift, registered = _gather(residual, weight)
        total = registered + _CHAINED_WEIGHT * chained + 1e-6
        targets = sample_grid(grid, nodes + shift * (registered / total)[..., None], footage.size)
        return _fit(nodes, targets, total, grid, _OUTLIER_PX[1:3], 0)[0]


def step_camera(footage: Footage, number: int, neighbour: int) -> Arrays:
    """Return `fit_flow` of the background, from a frame to an adjacent one."""
    if neighbour > number:
        grid, weights = step_camera(footage, neighbour, number)
        nodes = inverse = grid_nodes(footage.size)
        for _ in range(_INVERSION_STEPS):
            inverse = inverse + nodes - sample_grid(grid, inverse, footage.size)
        return inverse, weights

    def fit() -> Arrays:
        flow, weight = footage.checked_flow(number, neighbour)
        return fit_flow(flow, weight * find_background(footage, number))

    return footage.cache.get(("camera", number, neighbour), fit)


def follow_camera(footage: Footage, number: int, last: int) -> Points:
    """Return the grid from one frame to another, along the steps between them."""
    grid = grid_nodes(footage.size)
    step = 1 if last > number else -1
    for frame in range(number, last, step):
        grid = sample_grid(step_camera(footage, frame, frame + step)[0], grid, footage.size)
    return grid


def find_background(footage: Footage, number: int) -> Plane:
    """Return 1 where a frame shows neither a subject nor a black bar, and else 0."""
    covered = ((footage.subjects(number) > 0.3) | footage.bars).view(np.uint8)
    return np.asarray(1 - cv.dilate(covered, square_kernel(_SUBJECT_MARGIN_PX)), np.float32)


def fit_flow(flow: Points, weight: Plane) -> tuple[Points, Plane]:
    """Fit a stiff mesh to a flow, [h, w, 2]; return its grid, and the weight that each node kept."""
    nodes = grid_nodes((flow.shape[0], flow.shape[1]))
    shift, weights = _gather(flow, weight)
    return _fit(nodes, nodes + shift, weights, nodes, _OUTLIER_PX, _HOMOGRAPHY_ITERATIONS)


def sample_grid(grid: Points, points: Points, size: Size) -> Points:
    """Interpolate a grid at positions in its frame, [..., 2]; beyond the frame, extrapolate it linearly."""
    result = np.array(points * (to_xy(grid.shape) - 1) / to_xy(size), np.float32, order="C")
    _look_up(np.ascontiguousarray(grid, np.float32), result.reshape(-1, 2))
    return result


def measure_travel(grid: Points, size: Size) -> float:
    """Return how far a grid moves most of its nodes at most, in pixels."""
    return float(np.sqrt(np.percentile(squared_length(grid - grid_nodes(size)), 90)))


def hold_still(grid: Points, size: Size) -> Points:
    """Remove motion that is only noise, so that a plate on a tripod is neither resampled nor trembles."""
    nodes = grid_nodes(size)
    return np.asarray(nodes + ramp(measure_travel(grid, size), *_TRIPOD_PX) * (grid - nodes))


def measure_magnification(grid: Points, size: Size) -> Plane:
    """Return the factor by which the frame enlarges the image, in the direction of most, at each node."""
    spacing = np.array(size) / (np.array(grid.shape[:2]) - 1)
    jacobian = np.stack([np.gradient(grid, spacing[axis], axis=axis) for axis in (0, 1)], axis=-1)
    return np.asarray(1 / np.linalg.svd(jacobian, compute_uv=False)[..., 1].clip(1e-3), np.float32)


@kernel
def _look_up(grid: Points, points: Points) -> None:
    """Replace columns and rows of a grid, [n, 2], by its values there."""
    for point in points:
        column = clamp(int(point[0]), 0, grid.shape[1] - 2)
        row = clamp(int(point[1]), 0, grid.shape[0] - 2)
        across = point[0] - column
        down = point[1] - row
        for axis in range(2):
            top = (1 - across) * grid[row, column, axis] + across * grid[row, column + 1, axis]
            bottom = (1 - across) * grid[row + 1, column, axis] + across * grid[row + 1, column + 1, axis]
            point[axis] = top + down * (bottom - top)


def _gather(flow: Points, weight: Plane) -> tuple[Points, Plane]:
    """The weighted mean of a flow around each node, and the mean weight there."""
    size = weight.shape[0], weight.shape[1]
    weight = np.maximum(weight - _NOISE_WEIGHT, 0, dtype=np.float32)
    planes = cv.merge([flow[..., 0] * weight, flow[..., 1] * weight, weight])
    coarse = cv.resize(planes, None, fx=0.25, fy=0.25, interpolation=cv2.INTER_AREA)
    sums = sample(gaussian_blur(coarse, 1.2), Texture.of_frame(coarse, size).locate(grid_nodes(size)))
    return sums[..., :2] / (sums[..., 2:] + 1e-6), sums[..., 2]


def _fit(
    nodes: Points,
    targets: Points,
    weights: NDArray[Any],
    prior: Points,
    outliers_px: tuple[float, ...],
    rigid: int,
) -> tuple[Points, Plane]:
    """Fit by iteratively reweighted least squares; the first `rigid` iterations fit only the homography."""
    points, goals, rest = (np.asarray(one, np.float64).reshape(-1, 2) for one in (nodes, targets, prior))
    kept = observed = weights.astype(np.float64).ravel()
    for iteration, outlier_px in enumerate(outliers_px):
        # A little texture says where the background has moved, but not how it has turned or stretched.
        shift = kept @ (goals - rest) * kept.sum() / (kept.sum() ** 2 + _MIN_EVIDENCE**2)
        inertia = _INERTIA / (1 + (kept.mean() / _INERTIA) ** 2)
        total = kept + inertia
        blended = (kept[:, None] * goals + inertia * (rest + shift)) / total[:, None]
        fitted = _fit_homography(points, blended, total)
        if iteration >= rigid:
            fitted += _fit_spline((goals - fitted).reshape(nodes.shape), kept.reshape(weights.shape)).reshape(
                -1, 2
            )
        kept = observed / np.square(1 + squared_length(fitted - goals) / outlier_px**2)
    return fitted.reshape(nodes.shape).astype(np.float32), kept.reshape(weights.shape).astype(np.float32)


def _fit_homography(
    points: NDArray[np.float64], goals: NDArray[np.float64], weights: NDArray[np.float64]
) -> NDArray[np.float64]:
    """Map the points by their weighted least-squares homography."""
    scale = points.max()
    centre = goals.mean(0)
    source = (points - points.mean(0)) / scale
    matrix = fit_homography(source.T, (goals - centre).T / scale, weights)
    projected = source @ matrix[:, :2].T + matrix[:, 2]
    return np.asarray(projected[:, :2] / projected[:, 2:].clip(0.2) * scale + centre)


def _fit_spline(offsets: NDArray[np.float64], weights: NDArray[np.float64]) -> NDArray[np.float64]:
    """Approximate offsets at the nodes, [rows, columns, 2], by a smooth field.

    The normal equations are summed along one axis at a time, which keeps every matrix product small.
    """
    down, across, penalty = _spline(weights.shape[0], weights.shape[1])
    tall, wide = down.shape[1], across.shape[1]
    row_pairs, column_pairs = (
        (one[:, :, None] * one[:, None]).reshape(len(one), -1) for one in (down, across)
    )
    normal = (row_pairs.T @ weights @ column_pairs).reshape(tall, tall, wide, wide).swapaxes(1, 2)
    sums = down.T @ (weights * np.moveaxis(offsets, 2, 0)) @ across
    _, coefficients = cv.solve(
        normal.reshape(penalty.shape) + penalty, sums.reshape(2, -1).T.copy(), flags=cv2.DECOMP_CHOLESKY
    )
    return np.asarray(np.moveaxis(down @ coefficients.T.reshape(2, tall, wide) @ across.T, 0, 2))


@lru_cache(4)
def _spline(rows: int, columns: int) -> tuple[NDArray[np.float64], ...]:
    """The values of the B-splines down and across the nodes, and the penalty of their coefficients."""

    def basis(count: int) -> NDArray[np.float64]:
        spans = max(1, round((count - 1) / _KNOT_SPACING))
        distance = np.abs(np.linspace(0, spans, count)[:, None] - np.arange(-1, spans + 2))
        return np.asarray(((2 - distance).clip(0) ** 3 - 4 * (1 - distance).clip(0) ** 3) / 6)

    down, across = basis(rows), basis(columns)
    tall, wide = np.eye(down.shape[1]), np.eye(across.shape[1])
    curvatures = [np.kron(np.diff(tall, n, axis=0), np.diff(wide, 2 - n, axis=0)) for n in range(3)]
    penalty = _BENDING * sum(one.T @ one for one in curvatures) + _FLATNESS * np.kron(tall, wide)
    return down, across, penalty
