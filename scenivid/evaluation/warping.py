"""Warping error: how much a frame differs from the next one once the camera's motion is undone.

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


@dataclass(frozen=True, eq=False)
class PairFlow:
    """How `second` is brought onto `first`, and where that can be trusted."""

    flow: Flow
    """Flow first → second; serves any number of videos."""
    visible: NDArray[np.bool_]
    """Mask of what counts, [H, W]: neither occluded nor at a motion boundary."""

    @property
    def share(self) -> float:
        """Share of pixels that count, 0..1."""
        return float(self.visible.mean())


def warp_backward(image: NDArray[np.float32], flow: Flow) -> NDArray[np.float32]:
    """Bilinear out[y, x] = image[y+v, x+u] with the taps clamped to the frame, as published (Resample2d).

    Whole-pixel flow gives exact copies, so a static video has an error of exactly zero.

    Args:
        image: [C, H, W], C at most 4.
        flow: see `Flow`.
    """
    _, height, width = image.shape
    x = flow[..., 0] + np.arange(width, dtype=np.float32)
    y = flow[..., 1] + np.arange(height, dtype=np.float32)[:, None]
    found = cv2.remap(cv2.merge([*image]), x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
    return np.asarray(cv2.split(found), np.float32)


def pair_flow(forward: Flow, backward: Flow) -> PairFlow:
    """The published mask. Occluded: |w+f|² > 0.01(|w|²+|f|²)+0.5 with w = backward fetched along forward;
    motion boundary: |∇u|²+|∇v|² > 0.01|f|²+0.002 (forward differences, 0 in the last row and column).

    Args:
        forward: flow first → second.
        backward: flow second → first.
    """
    back = np.moveaxis(warp_backward(np.moveaxis(backward, 2, 0), forward), 0, 2)
    length = _squared(forward)
    occluded = _squared(back + forward) > 0.01 * (_squared(back) + length) + 0.5
    steep = np.zeros_like(length)
    steep[:, :-1] += _squared(forward[:, 1:] - forward[:, :-1])
    steep[:-1] += _squared(forward[1:] - forward[:-1])
    return PairFlow(forward, ~(occluded | (steep > 0.01 * length + 0.002)))


@dataclass(frozen=True, eq=False)
class MaskedError:
    """Warping error of N pairs."""

    map: NDArray[np.float32]
    """Mean over channels at each pixel, 0 where hidden, [N, H, W]."""
    mean: NDArray[np.float64]
    """Mean over visible pixels and channels, [N]."""


def masked_error(
    first: Frames, second: Frames, pair: PairFlow, norm: Literal["squared", "absolute"] = "squared"
) -> MaskedError:
    """(fetch(second) − first)², or its absolute value, where visible.

    Args:
        norm: 'squared' is Lai et al. 2018, 'absolute' is Lei et al. 2020 (Deep Video Prior).

    A pair without any visible pixel counts as 0, as published.
    """
    maps = np.empty((len(first), *pair.visible.shape), np.float32)
    for one, other, out in zip(first, second, maps, strict=True):
        difference = warp_backward(other, pair.flow) - one
        error = np.square(difference, out=difference) if norm == "squared" else np.abs(difference)
        np.multiply(error.mean(0), pair.visible, out=out)
    return MaskedError(maps, maps.sum((1, 2), dtype=np.float64) / max(1, int(pair.visible.sum())))


def warp_error(
    first: Frames, second: Frames, pair: PairFlow, norm: Literal["squared", "absolute"] = "squared"
) -> NDArray[np.float64]:
    """`masked_error(…).mean`: one number a pair, [N]."""
    return masked_error(first, second, pair, norm).mean


def to_flow(flow: Any) -> Flow:
    """What estimators give, an array or a tensor on the CPU, [1, 2, H, W], as `Flow`."""
    return np.ascontiguousarray(np.moveaxis(np.asarray(flow, np.float32)[0], 0, 2))


def _squared(flow: Flow) -> NDArray[np.float32]:
    squared: NDArray[np.float32] = np.square(flow).sum(2)
    return squared
