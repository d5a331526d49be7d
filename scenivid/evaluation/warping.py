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
        return np.asarray(maps.sum((1, 2), dtype=np.float64) / max(1, int(self.visible.sum())))


def warp_backward(image: NDArray[np.float32], flow: Flow) -> NDArray[np.float32]:
    """Sample out[y, x] = image[y+v, x+u] bilinearly, clamped to the frame, as Lai et al. 2018 do.

    The image is [C, H, W], with C at most 4. Integer flow gives exact copies, so a static video has an error
    of exactly zero.
    """
    _, height, width = image.shape
    x = flow[..., 0] + np.arange(width, dtype=np.float32)
    y = flow[..., 1] + np.arange(height, dtype=np.float32)[:, None]
    warped = cv2.remap(cv2.merge([*image]), x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
    return np.asarray(cv2.split(warped), np.float32)


def pair_flow(forward: Flow, backward: Flow) -> PairFlow:
    """Return the forward flow f with the mask of valid pixels that Lai et al. 2018 use for E_warp.

    A pixel is occluded if |w+f|² > 0.01(|w|²+|f|²)+0.5, where w is `backward` warped by f. It is at a motion
    boundary if |∇u|²+|∇v|² > 0.01|f|²+0.002 (forward differences, 0 in the last row and column).
    """
    warped = np.moveaxis(warp_backward(np.moveaxis(backward, 2, 0), forward), 0, 2)
    magnitude = _squared_norm(forward)
    occluded = _squared_norm(warped + forward) > 0.01 * (_squared_norm(warped) + magnitude) + 0.5
    gradient = np.zeros_like(magnitude)
    gradient[:, :-1] += _squared_norm(forward[:, 1:] - forward[:, :-1])
    gradient[:-1] += _squared_norm(forward[1:] - forward[:-1])
    return PairFlow(forward, ~(occluded | (gradient > 0.01 * magnitude + 0.002)))


def error_maps(first: Frames, second: Frames, pair: PairFlow, norm: Norm = "squared") -> NDArray[np.float32]:
    """Return the warping error of N pairs at each pixel, averaged over channels and masked, [N, H, W]."""
    maps = np.empty((len(first), *pair.visible.shape), np.float32)
    for target, moving, out in zip(first, second, maps, strict=True):
        difference = warp_backward(moving, pair.flow) - target
        error = np.square(difference, out=difference) if norm == "squared" else np.abs(difference)
        np.multiply(error.mean(0), pair.visible, out=out)
    return maps


def warp_error(first: Frames, second: Frames, pair: PairFlow, norm: Norm = "squared") -> NDArray[np.float64]:
    """Return the mean warping error of each of N pairs, [N]."""
    return pair.mean_error(error_maps(first, second, pair, norm))


def to_flow(flow: Any) -> Flow:
    """Convert an estimator's result, an array or a CPU tensor, [1, 2, H, W], to `Flow`."""
    return np.ascontiguousarray(np.moveaxis(np.asarray(flow, np.float32)[0], 0, 2))


def _squared_norm(flow: Flow) -> NDArray[np.float32]:
    return np.asarray(np.square(flow).sum(2))
