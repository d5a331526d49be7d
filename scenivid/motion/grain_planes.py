"""`motion.grain` for planes on a CPU: the same formulas, in OpenCV's loops."""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.imaging.filters import box_blur, mean3
from scenivid.imaging.planes import Plane, cv, half_size
from scenivid.imaging.pointwise import rise
from scenivid.imaging.resampling import resize, resize_linear
from scenivid.motion import grain


def assume_motion(
    now: Plane, before: Plane, moved: Plane, flow: Plane, round_trip: Plane
) -> tuple[Plane, Plane | None]:
    """As `motion.grain.assume_motion`; None where nothing is assumed.

    Args:
        now, before: RGB, [3, h, w].
        moved: `before`, moved along the flow.
        flow: [2, h, w].
        round_trip: [h, w].
    """
    passed = _cells(round_trip)
    lost = 1 - rise(np.minimum(_wide(passed), mean3(passed)), grain.RELIABLE)
    if _wide(lost).max() <= grain.EXTENT[0]:
        return flow, None
    cells = [_cells(plane) for plane in now]

    def difference(other: Plane) -> Plane:
        red, green, blue = (np.abs(mean3(a - _cells(b))) for a, b in zip(cells, other, strict=True))
        return np.asarray((red + green + blue) / 3, np.float32)

    noise = _wide(np.minimum(difference(moved), grain.MOST_NOISE[2])) + grain.LEAST_NOISE
    weight = np.square(1 - lost) + grain.LEAST_WEIGHT
    pan = [round(float((_cells(part) * weight).sum() / weight.sum())) for part in flow]
    change, limit = difference(before) / noise, grain.FIT_LIMIT
    if any(pan):
        panned = difference(_shifted(before, pan)) / noise
        even = lost * (np.minimum(change, panned) < limit)
        if (np.minimum(panned, limit) * even).sum() < grain.PAN_GAIN * (
            np.minimum(change, limit) * even
        ).sum():
            change = panned
        else:
            pan = [0, 0]
    fits = np.clip(limit + 1 - change, 0, 1, dtype=np.float32)
    fits = lost * np.minimum(fits, mean3(fits))
    fits *= rise(_wide(fits), grain.EXTENT)
    if not fits.any():
        return flow, None
    assumed = resize_linear(fits, round_trip.shape)
    for lines, step in zip((assumed.T, assumed), pan, strict=True):  # what the pan brings in has no past
        lines[slice(-step, None) if step > 0 else slice(0, -step)] = 0
    result = np.array(pan, np.float32)[:, None, None] - flow
    result *= assumed
    result += flow
    return result, assumed


def drift_check(drift: Plane, assumed: Plane) -> Plane:
    """As `motion.grain.drift_check`, [h, w]; `assumed` may have any size."""
    assumed, trust = resize(assumed, drift.shape), np.ones_like(drift)
    left, top, width, height = cv.boundingRect(cv.compare(assumed, 0, cv2.CMP_GT))
    if width and height:  # only the box around the surfaces, which are small in most footage
        step = grain.CELL
        box = tuple(
            slice(start // step * step, -(-(start + side) // step) * step)
            for start, side in ((top, height), (left, width))
        )
        trust[box] -= _drifted(drift[box], assumed[box])
    return trust


def _drifted(drift: Plane, assumed: Plane) -> Plane:
    quarter = resize(drift, half_size(*drift.shape))
    errors = [drift, mean3(drift), mean3(quarter), mean3(resize(quarter, half_size(*quarter.shape)))]
    weight = resize(assumed, errors[-1].shape)
    total = _wide(weight) + 1e-3
    worst = np.zeros_like(weight)
    for level in (3, 2, 1, 0):
        error = np.abs(errors[level])
        noise = _wide(np.minimum(resize(error, weight.shape), grain.MOST_NOISE[level]) * weight) / total
        error *= resize(np.reciprocal(noise + grain.LEAST_NOISE, dtype=np.float32), error.shape)
        error -= grain.DRIFT_LIMITS[level]
        worst = cv.max(resize(worst, error.shape), error, dst=error)
    cv.threshold(worst, grain.DRIFT_RAMP, 0, cv2.THRESH_TRUNC, dst=worst)
    return np.asarray(cv.multiply(worst, assumed, scale=1 / grain.DRIFT_RAMP), np.float32)


def _cells(plane: Plane) -> Plane:
    return resize(plane, tuple(-(-side // grain.CELL) for side in plane.shape))


def _wide(cells: Plane) -> Plane:
    return box_blur(cells, (grain.WINDOW, grain.WINDOW))


def _shifted(image: Plane, pan: list[int]) -> Plane:
    """out[:, y, x] = image[:, y + v, x + u], the border repeated."""
    (u, v), (_, height, width) = pan, image.shape
    padded = np.pad(image, ((0, 0), (max(-v, 0), max(v, 0)), (max(-u, 0), max(u, 0))), mode="edge")
    return padded[:, max(v, 0) :, max(u, 0) :][:, :height, :width]
