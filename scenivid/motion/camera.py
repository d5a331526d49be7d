"""Camera motion: the homography that most of the image follows, above all near its edges."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.jit.kernels import kernel
from scenivid.imaging.planes import Plane

Homography = NDArray[np.float64]
"""A [3, 3] matrix in normalized coordinates: (0, 0) is the upper left corner, (1, 1) the lower right."""
_STEP = 8
"""Pixels between the samples of the flow to which the camera is fitted."""
_REACHES_PX = np.geomspace(8, 0.25, 12)
"""Distance from the camera's motion, in pixels, at which a sample's weight is a quarter, for each round of
the fit."""
_MIDDLE = 0.25
"""Weight of the image's middle relative to its edges: people, who move by themselves, stand in the
middle."""
_LEAST = 1e-6
"""Weight of "no motion" in the fit, relative to the samples: keeps it solvable where nothing is known."""
_SOLVABLE = 1e-9
"""The same as an absolute weight, for a fit without a prior."""


@dataclass(frozen=True, eq=False)
class Camera:
    """The camera's motion since an earlier frame."""

    view: Homography
    """Maps positions in the frame to positions in the earlier one."""
    others_px: float
    """Distance that things have moved by themselves, in pixels: its 98th percentile over the frame."""


def fit_camera(flow: Plane, likeness: Plane) -> Camera:
    """The camera motion behind a flow, by iteratively reweighted least squares: outliers count less and less.

    Args:
        flow: where each pixel lies in the earlier frame, (u, v) in pixels, [2, h, w].
        likeness: how well that explains the frame, 0..1, [h, w].
    """
    size = np.array(flow.shape[:0:-1], np.float64)[:, None]
    rows, columns = (
        part.reshape(-1)
        for part in np.mgrid[tuple(slice(_STEP // 2, side, _STEP) for side in flow.shape[1:])]
    )
    moved = flow[:, rows, columns].astype(np.float64)
    here = (np.stack([columns, rows]) + 0.5) / size
    there = here + moved / size
    trust = likeness[rows, columns] * (_MIDDLE + (1 - _MIDDLE) * np.abs(2 * here - 1).max(axis=0) ** 2)
    view = np.eye(3)
    view[:2, 2] = np.median(moved, axis=1) / size[:, 0]
    for reach in _REACHES_PX:
        weight = trust / (1 + (_residuals(view, here, there, size) / reach) ** 2)
        view = fit_homography(here, there, weight * size**2, view)
    residuals = np.sort(_residuals(view, here, there, size) * (likeness[rows, columns] > 0.5))
    return Camera(view, float(residuals[int(0.98 * residuals.size)]))


def fit_homography(
    points: NDArray[np.float64],
    targets: NDArray[np.float64],
    weights: NDArray[np.float64],
    prior: Homography | None = None,
) -> Homography:
    """The weighted least-squares homography between points of about unit size (direct linear transform).

    Args:
        points, targets: [2, n].
        weights: [n], or [2, n] for the errors along each axis.
        prior: applies as far as the points leave the result open.
    """
    equations = np.zeros((8, 9))
    arrays = (np.ascontiguousarray(one) for one in (points, targets, weights * np.ones((2, 1))))
    _sum_equations(equations, *arrays)
    system, goal = equations[:, :-1], equations[:, -1]
    damping = _SOLVABLE if prior is None else _LEAST * (1 + np.trace(system))
    rest = np.eye(3) if prior is None else prior
    found = np.linalg.solve(system + damping * np.eye(8), goal + damping * rest.ravel()[:8])
    return np.append(found, 1).reshape(3, 3)


def in_pixels(view: Homography, height: int, width: int) -> Homography:
    """The homography for the pixel coordinates of a frame, as OpenCV's warps take it."""
    size = np.array([[width, 0, -0.5], [0, height, -0.5], [0, 0, 1]])
    return np.asarray(size @ view @ np.linalg.inv(size))


def _residuals(view: Homography, here: Homography, there: Homography, size: Homography) -> Homography:
    """The distance in pixels between where the flow and where the homography takes each point, [n]."""
    taken = view[:, :2] @ here + view[:, 2:]
    residuals: Homography = np.sqrt((((taken[:2] / taken[2] - there) * size) ** 2).sum(axis=0))
    return residuals


@kernel
def _sum_equations(
    equations: NDArray[np.float64],
    points: NDArray[np.float64],
    targets: NDArray[np.float64],
    weights: NDArray[np.float64],
) -> None:
    """Sum the normal equations and their right-hand side. With BLAS, the last bits depend on its threads."""
    for axis in range(2):
        # x' (1 + g·x + h·y) = a·x + b·y + c, and y' alike
        terms = np.zeros(9, np.float64)
        for index in range(points.shape[1]):
            terms[3 * axis + 2] = 1.0
            terms[8] = targets[axis, index]
            for along in range(2):
                terms[3 * axis + along] = points[along, index]
                terms[6 + along] = -terms[8] * points[along, index]
            for row in range(8):
                weighted = weights[axis, index] * terms[row]
                for column in range(9):
                    equations[row, column] += weighted * terms[column]
