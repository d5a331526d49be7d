"""OpenCV's dense inverse search flow (Kroeger et al. 2016): the estimator that runs on the CPU."""

from __future__ import annotations

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from enum import Enum
from typing import TYPE_CHECKING, Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.filters import box_blur, gaussian_blur
from scenivid.imaging.planes import Grey
from scenivid.imaging.ramps import ramp
from scenivid.machine import cores
from scenivid.machine.lazy import torch
from scenivid.motion.sampler import displace
from scenivid.pixels import luma, to_pixels

if TYPE_CHECKING:
    from torch import Tensor

Field = NDArray[np.float32]
"""Optical flow: (u, v) in pixels, [H, W, 2]."""
FINE_SIDE = 720
"""Long side, in pixels, at which `Effort.FINE` searches."""
_SMALLEST = 32
"""Least side in pixels: below it DIS has no pyramid level left to search on."""
_GRAIN_SIGMA = 1.0
"""Blur of the frames that judge a flow. Without it, any warp would gain by averaging their grain."""
_GAIN_WINDOW = (21, 21)
_REAL_GAIN = (1.3, 2.0)
"""A window, and the factor by which a flow must reduce the squared error in it to count at all, and fully."""
_MOST_GRAIN = 9.0
"""The largest squared error that can be grain. More is left where real motion uncovers something."""
_ROUNDING = 0.01
"""The squared error that rounding to 8 bits leaves after that blur."""


class Effort(Enum):
    """How thoroughly DIS searches."""

    MEDIUM = "medium"
    """OpenCV's preset 'medium', for measuring: end-point error 0.22 px on Middlebury RubberWhale."""
    BRISK = "brisk"
    """Half the gradient steps and stronger refinement, in 0.86 of the time: for motion compensation."""
    SPARSE = "sparse"
    """Fewer patches and steps: nearly as accurate as `BRISK`, in less than half of the time."""
    SHARP = "sharp"
    """`SPARSE` down to single pixels, for drawings. Beside moving edges, it is about as exact as `FINE`."""
    FINE = "fine"
    """`BRISK` on frames of `FINE_SIDE` pixels: for textures, whose lines show the smallest error."""
    ROUGH = "rough"
    """OpenCV's preset 'fast': error 0.44 px in a fifth of the time."""

    @property
    def check(self) -> Effort:
        """The effort for the flow in the opposite direction, which only checks this one."""
        return Effort.SPARSE if self is Effort.SHARP else Effort.ROUGH


class Dis:
    """The DIS optical flow estimator, for arrays and tensors. Calls may be concurrent."""

    name = "dis"
    long_side = 384

    def __init__(self, effort: Effort = Effort.MEDIUM) -> None:
        self._effort = effort
        self._idle: list[Any] = []
        """OpenCV's estimators that are not in use. Each has buffers, so concurrent calls need their own."""

    def __call__(self, first: Tensor, second: Tensor) -> Tensor:
        """Flow from `first` to `second`, [N, 3, H, W] in [0, 1]: [N, 2, H, W] float32, same device."""
        pairs = zip(_grey(first), _grey(second), strict=True)
        return _in_parallel([(self._effort, one, other) for one, other in pairs]).to(first.device)

    def both(self, now: Tensor, before: Tensor) -> tuple[Tensor, Tensor]:
        """Flow from `now` to `before`, and a rough one back, which is enough to check it."""
        pairs = list(zip(_grey(now), _grey(before), strict=True))
        effort = Effort.BRISK if self._effort is Effort.MEDIUM else self._effort
        there = [(effort, one, other) for one, other in pairs]
        back = [(effort.check, other, one) for one, other in pairs]
        fields = _in_parallel(there + back).to(now.device)
        return fields[: len(pairs)], fields[len(pairs) :]

    def between(self, first: Grey, second: Grey) -> Field:
        """Flow from `first` to `second`, 8-bit greys [H, W]; returns [H, W, 2]."""
        height, width = first.shape
        try:
            search = self._idle.pop()
        except IndexError:
            search = _create(self._effort)
        settings = search.getFinestScale(), search.getPatchSize()
        flow: Field = search.calc(_pad_to_minimum(first), _pad_to_minimum(second), None)
        if (search.getFinestScale(), search.getPatchSize()) == settings:  # a tiny image changes them for good
            self._idle.append(search)
        flow = np.ascontiguousarray(flow[:height, :width])
        return _hold_still(flow, first, second) if self._effort is Effort.SHARP else flow


def _hold_still(flow: Field, first: Grey, second: Grey) -> Field:
    """Fade out a flow where it explains little more than no motion does. The finest level follows grain."""
    now, before = (gaussian_blur(one.astype(np.float32), _GRAIN_SIGMA) for one in (first, second))
    warped = displace(before, flow)
    still, moved = (box_blur(np.square(now - one), _GAIN_WINDOW) + _ROUNDING for one in (before, warped))
    share = ramp(still / np.minimum(moved, _MOST_GRAIN), *_REAL_GAIN)
    return np.asarray(flow * cv2.merge([share, share]))  # broadcasting over so short an axis is slow


def _create(effort: Effort) -> Any:
    preset = cv2.DISOPTICAL_FLOW_PRESET_FAST if effort is Effort.ROUGH else cv2.DISOPTICAL_FLOW_PRESET_MEDIUM
    search = cv2.DISOpticalFlow.create(preset)
    if effort in (Effort.BRISK, Effort.FINE):
        search.setGradientDescentIterations(12)
        search.setVariationalRefinementDelta(10.0)
    if effort in (Effort.SPARSE, Effort.SHARP):
        search.setPatchStride(5)
        search.setGradientDescentIterations(6)
        search.setVariationalRefinementIterations(2)
        search.setVariationalRefinementDelta(10.0)
    if effort is Effort.SHARP:
        search.setFinestScale(0)
    return search


def _in_parallel(searches: Sequence[tuple[Effort, Grey, Grey]]) -> Tensor:
    """Estimate N flows, [N, 2, H, W], on all cores; a single thread would hold up a fast GPU."""
    with ThreadPoolExecutor(min(len(searches), cores.available_cores())) as pool:
        fields = list(pool.map(lambda search: Dis(search[0]).between(*search[1:]), searches))
    return torch.from_numpy(np.stack(fields)).permute(0, 3, 1, 2).contiguous()


def _grey(image: Tensor) -> Grey:
    """8-bit luma of each frame, [N, H, W]."""
    grey: Grey = to_pixels(luma(image.float())[:, 0]).cpu().numpy()
    return grey


def _pad_to_minimum(grey: Grey) -> Grey:
    """Repeat the border where a side is too small to search."""
    below, beside = (max(0, _SMALLEST - side) for side in grey.shape)
    if not (below or beside):
        return np.ascontiguousarray(grey)
    return np.ascontiguousarray(np.pad(grey, ((0, below), (0, beside)), mode="edge"))
