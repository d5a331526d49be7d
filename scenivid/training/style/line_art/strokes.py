"""Vectorizes a pencil sketch into strokes, and draws strokes with a pen. Lengths are in pixels."""

from __future__ import annotations

import math
from collections.abc import Iterable
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.jit.kernels import helper, kernel, lerp
from scenivid.training.style.filters import Array, blur

_START = 0.04
"""Height of a ridge at which a stroke may start."""
_CONTINUE = 0.012
"""Height at which it continues. This hysteresis closes contours."""
_MAX_GAP = 5
_LOOK_AHEAD = 4
_TURN = 0.1
"""Step between the candidate directions, in radians."""
_TURNS = 7
"""Their number on each side."""
_TURN_COST = 0.35
"""The fraction of its score that a turn loses per squared radian."""
_MIN_LENGTH = 6
_MAX_LENGTH = 1500
_CLAIMED_WIDTH = 3
"""Width of the band around a stroke in which others end, so that no contour is drawn twice."""
_SMOOTHING = 2.4
_SUPERSAMPLING = 4
_FRACTION_BITS = 4


def trace_strokes(ridges: Array) -> list[Array]:
    """Follow the ridges of a map, [H, W], highest first. A stroke is [n, 2] of (x, y), one pixel apart."""
    xx, xy, yy = (cv2.Sobel(blur(ridges, 1), -1, order, 2 - order) for order in (2, 1, 0))
    along = 0.5 * np.arctan2(2 * xy, xx - yy)
    peaks = np.argwhere((ridges > _START) & (ridges >= cv2.dilate(ridges, np.ones((3, 3)))))
    claimed, strokes = np.zeros_like(ridges), []
    for y, x in peaks[np.argsort(-ridges[tuple(peaks.T)], kind="stable")]:
        if claimed[y, x]:
            continue
        halves = []
        for turn in (0.0, math.pi):
            halves.append(_follow(ridges, claimed, float(x), float(y), float(along[y, x]) + turn))
            _claim(claimed, halves[-1][_MIN_LENGTH:])  # a closed contour is followed only once
        stroke = np.concatenate([halves[0][:0:-1], halves[1]])
        if len(stroke) >= _MIN_LENGTH:
            _claim(claimed, stroke)
            strokes.append(smooth_along(stroke, _SMOOTHING))
    return strokes


def smooth_along(values: NDArray[Any], sigma: float) -> Array:
    """Blur the coordinates of a stroke, [n, 2], or one value for each of its points, [n]."""
    columns = values.reshape(len(values), -1)
    smooth = cv2.GaussianBlur(columns, (1, 0), 0, sigmaY=sigma, borderType=cv2.BORDER_REPLICATE)
    return np.asarray(smooth, np.float32).reshape(values.shape)


def normals(stroke: Array) -> Array:
    """Unit vectors across a stroke, [n, 2]."""
    x, y = np.gradient(stroke, axis=0).T
    return np.asarray(np.stack([-y, x], 1) / (np.hypot(x, y)[:, None] + 1e-6), np.float32)


def draw_strokes(strokes: Iterable[tuple[Array, Array]], size: tuple[int, ...]) -> Array:
    """Draw strokes, each with its width at every point, as antialiased coverage of that height and width."""
    canvas = np.zeros([_SUPERSAMPLING * side for side in size], np.uint8)
    for stroke, widths in strokes:
        # A filled polygon includes its outline, which is one sample wide.
        radii = (widths - 1 / _SUPERSAMPLING) / 2
        side = radii[:, None] * normals(stroke)
        for start, end in np.flatnonzero(np.diff(radii > 0, prepend=False, append=False)).reshape(-1, 2):
            outline = np.concatenate([(stroke + side)[start:end], (stroke - side)[start:end][::-1]])
            fixed = np.rint(((outline + 0.5) * _SUPERSAMPLING - 0.5) * 2**_FRACTION_BITS).astype(np.int32)
            cv2.fillPoly(canvas, [fixed], 255, shift=_FRACTION_BITS)
    return np.asarray(cv2.resize(canvas, size[::-1], interpolation=cv2.INTER_AREA) / 255, np.float32)


def _claim(claimed: Array, stroke: Array) -> None:
    if len(stroke):
        cv2.polylines(claimed, [np.rint(stroke).astype(np.int32)], False, 1, _CLAIMED_WIDTH)


@kernel
def _follow(ridges: Array, claimed: Array, x: float, y: float, angle: float) -> Array:
    """Walk along a ridge until it fades, leaves the image, closes, or has joined a claimed stroke."""
    points, length, overlap = np.empty((_MAX_LENGTH, 2), np.float32), 1, 0
    for index in range(_MAX_LENGTH):
        points[index, 0], points[index, 1] = x, y
        overlap += int(overlap > 0 or _sample(claimed, x, y) > 0.5)
        if overlap or _sample(ridges, x, y) > _CONTINUE:
            length = index + 1
        closed = False
        for earlier in range(index - _MIN_LENGTH):
            closed |= abs(points[earlier, 0] - x) + abs(points[earlier, 1] - y) < 1.2
        if closed or overlap >= _CLAIMED_WIDTH or index - length >= _MAX_GAP:
            break
        best, heading = 0.0, angle
        for step in range(-_TURNS, _TURNS + 1):
            turn, score = step * _TURN, 0.0
            dx, dy = math.cos(heading + turn), math.sin(heading + turn)
            for distance in range(1, _LOOK_AHEAD + 1):
                score += _sample(ridges, x + distance * dx, y + distance * dy) / distance
            score *= 1.0 - _TURN_COST * turn * turn
            if score > best:
                best, angle = score, heading + turn
        x, y = x + math.cos(angle), y + math.sin(angle)
    return points[:length]


@helper
def _sample(image: Array, x: float, y: float) -> float:
    """Interpolate bilinearly; 0 outside the image."""
    if not (0 <= x < image.shape[1] - 1 and 0 <= y < len(image) - 1):
        return 0.0
    left, top = int(x), int(y)
    upper = lerp(image[top, left], image[top, left + 1], x - left)
    return float(lerp(upper, lerp(image[top + 1, left], image[top + 1, left + 1], x - left), y - top))
