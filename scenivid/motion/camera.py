"""Camera motion: the homography that most of the image follows, above all near its edges."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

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
    # x' (1 + g·x + h·y) = a·x + b·y + c, and y' alike
    point, zeros = np.vstack([here, np.ones_like(here[:1])]), np.zeros((3, here.shape[1]))
    terms = np.stack(
        [np.vstack([point, zeros, -there[0] * here]), np.vstack([zeros, point, -there[1] * here])]
    )
    # Each sample's share of the normal equations, with their right-hand side as a last column, [8, 9, n]
    shares = np.einsum("kin,kjn->ijn", terms * size[:, None] ** 2, np.hstack([terms, there[:, None]]))
    for reach in _REACHES_PX:
        weight = trust / (1 + (_residuals(view, here, there, size) / reach) ** 2)
        # Not BLAS, whose last bits depend on how many threads it has.
        equations = np.einsum("ijn,n->ij", shares, weight)
        system = equations[:, :-1]
        target = equations[:, -1]
        damping = _LEAST * (1 + np.trace(system))  # where nothing is known, stay
        found = np.linalg.solve(system + damping * np.eye(8), target + damping * view.reshape(-1)[:8])
        view = np.append(found, 1).reshape(3, 3)
    residuals = np.sort(_residuals(view, here, there, size) * (likeness[rows, columns] > 0.5))
    return Camera(view, float(residuals[int(0.98 * residuals.size)]))


def in_pixels(view: Homography, height: int, width: int) -> Homography:
    """The homography for the pixel coordinates of a frame, as OpenCV's warps take it."""
    size = np.array([[width, 0, -0.5], [0, height, -0.5], [0, 0, 1]])
    return np.asarray(size @ view @ np.linalg.inv(size))


def _residuals(view: Homography, here: Homography, there: Homography, size: Homography) -> Homography:
    """The distance in pixels between where the flow and where the homography takes each point, [n]."""
    taken = view[:, :2] @ here + view[:, 2:]
    residuals: Homography = np.sqrt((((taken[:2] / taken[2] - there) * size) ** 2).sum(axis=0))
    return residuals
