"""Warping error: how much a frame differs from another one after warping it by the optical flow.

Lai et al. 2018, "Learning Blind Video Temporal Consistency": the constants are those of the published
`evaluate_WarpError.py` and `utils.py`. The flow is always that of the *input* video. Published numbers are
not comparable (flow network, JPEG round trip): measure every baseline here, on the same clips.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Literal

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.jit.kernels import clamp, helper, kernel, lerp
from scenivid.imaging.planes import Grey, Plane
from scenivid.motion.sampler import ends_inside
from scenivid.pixels import Bitmap

Frames = NDArray[np.float32]
"""RGB in [0, 1], [N, 3, H, W]."""
Flow = NDArray[np.float32]
"""(u, v) in pixels, [H, W, 2], such that first[y, x] ≈ second[y+v, x+u]."""
Norm = Literal["squared", "absolute"]
"""'squared' follows Lai et al. 2018, and 'absolute' follows Lei et al. 2020 (Deep Video Prior)."""


@dataclass(frozen=True, eq=False)
class PairFlow:
    """The flow from the first frame of a pair to the second, with its occlusion mask."""

    flow: Flow
    visible: NDArray[np.bool_]
    """The pixels that are measured, [H, W]: those neither occluded nor at a motion boundary."""

    def mean_error(self, maps: NDArray[np.float32]) -> NDArray[np.float64]:
        """Average warping error maps, [N, H, W], over the visible pixels, [N]; 0 if none is visible."""
        return np.array([cv2.mean(one, self.visible.view(np.uint8))[0] for one in maps])


def pair_flow(forward: Flow, backward: Flow) -> PairFlow:
    """Return the forward flow f with the mask of valid pixels that Lai et al. 2018 use for E_warp.

    A pixel is occluded if |w+f|² > 0.01(|w|²+|f|²)+0.5, where w is `backward` warped by f. It is at a motion
    boundary if |∇u|²+|∇v|² > 0.01|f|²+0.002 (forward differences, 0 in the last row and column).
    """
    assert forward.shape == backward.shape
    visible = np.empty(forward.shape[:2], np.uint8)
    _find_visible(_floats(forward), _floats(np.moveaxis(backward, 2, 0)), visible)
    return PairFlow(forward, visible.view(bool))


def error_maps(first: Frames, second: Frames, pair: PairFlow, norm: Norm = "squared") -> NDArray[np.float32]:
    """Return the warping error of N pairs at each pixel, averaged over channels and masked, [N, H, W]."""
    assert first.shape == second.shape and first.shape[2:] == pair.visible.shape == pair.flow.shape[:2]
    maps = np.zeros((len(first), *pair.visible.shape), np.float32)
    visible = np.ascontiguousarray(pair.visible, np.uint8)
    for fixed, moving, out in zip(first, second, maps, strict=True):
        _measure_errors(
            _floats(fixed), _floats(moving), _floats(pair.flow), visible, int(norm == "squared"), out
        )
    return maps


def warp_error(first: Frames, second: Frames, pair: PairFlow, norm: Norm = "squared") -> NDArray[np.float64]:
    """Return the mean warping error of each of N pairs, [N]."""
    return pair.mean_error(error_maps(first, second, pair, norm))


def to_flow(flow: Any) -> Flow:
    """Convert an estimator's result, an array or a CPU tensor, [1, 2, H, W], to `Flow`."""
    return np.ascontiguousarray(np.moveaxis(np.asarray(flow, np.float32)[0], 0, 2))


def resize_flow(flow: Flow, size: tuple[int, ...]) -> Flow:
    """Return a flow at another height and width, in its new pixels."""
    if flow.shape[:2] == size:
        return flow
    scales = np.divide(size, flow.shape[:2])[::-1]
    return np.asarray(cv2.transform(cv2.resize(flow, size[::-1]), np.diag(scales)), np.float32)


def stays_inside(flow: Flow) -> NDArray[np.bool_]:
    """The pixels whose flow ends within the frame, [H, W]."""
    return np.asarray(ends_inside(np.moveaxis(flow, 2, 0)), bool)


def to_bitmap(frame: Frames) -> Bitmap:
    """Convert one frame, [3, H, W], to uint8, [H, W, 3]."""
    return np.asarray(cv2.merge([cv2.convertScaleAbs(plane, alpha=255) for plane in frame]), np.uint8)


def _floats(array: NDArray[Any]) -> Plane:
    return np.ascontiguousarray(array, np.float32)


@kernel
def _find_visible(forward: Plane, backward: Plane, visible: Grey) -> None:
    """The mask of `pair_flow`. `forward` is [H, W, 2], and `backward` is [2, H, W]."""
    height, width = visible.shape
    for y in range(height):
        below = min(y + 1, height - 1)
        for x in range(width):
            right = min(x + 1, width - 1)
            row, down = _locate(y, forward[y, x, 1], height)
            column, across = _locate(x, forward[y, x, 0], width)
            speed = back_speed = mismatch = gradient = 0.0
            for axis in range(2):
                there = forward[y, x, axis]
                back = _sample(backward, axis, row, down, column, across)
                speed += there**2
                back_speed += back**2
                mismatch += (there + back) ** 2
                gradient += (forward[y, right, axis] - there) ** 2 + (forward[below, x, axis] - there) ** 2
            visible[y, x] = mismatch <= 0.01 * (speed + back_speed) + 0.5 and gradient <= 0.01 * speed + 0.002


@kernel
def _measure_errors(
    fixed: Plane, moving: Plane, flow: Plane, visible: Grey, squared: int, out: Plane
) -> None:
    channels, height, width = fixed.shape
    weight = np.float32(1 / channels)
    for y in range(height):
        for x in range(width):
            if visible[y, x]:
                row, down = _locate(y, flow[y, x, 1], height)
                column, across = _locate(x, flow[y, x, 0], width)
                total = 0.0
                for channel in range(channels):
                    error = abs(_sample(moving, channel, row, down, column, across) - fixed[channel, y, x])
                    total += error * error if squared else error
                out[y, x] = weight * total


@helper
def _locate(index: int, offset: float, length: int) -> tuple[int, Any]:
    """The pixel at or before a position, clamped to the frame, and the weight of the next one."""
    position = clamp(np.float32(index) + offset, 0.0, np.float32(length - 1))
    pixel = max(0, min(int(position), length - 1))  # also for NaN
    return pixel, position - np.float32(pixel)


@helper
def _sample(planes: Plane, channel: int, row: int, down: float, column: int, across: float) -> Any:
    # Unsigned indices need no check for negative ones.
    top, bottom = np.uintp(row), np.uintp(min(row + 1, planes.shape[1] - 1))
    left, right = np.uintp(column), np.uintp(min(column + 1, planes.shape[2] - 1))
    upper = lerp(planes[channel, top, left], planes[channel, top, right], across)
    lower = lerp(planes[channel, bottom, left], planes[channel, bottom, right], across)
    return lerp(upper, lower, down)
