"""The formulas of `tensors.deflicker` for luma and chroma planes on a CPU."""

from __future__ import annotations

import numpy as np

from scenivid.imaging.filters import blend, blend_planes, mean3
from scenivid.imaging.planes import Plane, Planes, State, check_finite, planes_from_state, planes_to_state
from scenivid.imaging.resampling import add_resized, block_means, resize
from scenivid.imaging.rows import mean3_row, resized_row, resizer
from scenivid.jit.kernels import clamp, kernel
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.stages.deflicker.tensors import BLOCK, MIN_DETAIL, sharpening_gain
from scenivid.stages.deflicker.weights import HistoryWeights


class PlaneDeflicker:
    """Deflickers consecutive frames, whose chroma may have half or full size. Not thread-safe.

    If a source frame is identical to the previous one, so is the result.
    """

    def __init__(self, height: int, width: int, consistency: float) -> None:
        """`consistency` is as in `tensors.deflicker`."""
        blocks = -(-height // BLOCK), -(-width // BLOCK)
        self._consistency = consistency
        self._weights = HistoryWeights(height, width, consistency)
        self._mean: Planes | None = None
        self._output: Planes | None = None
        self._contrast = np.full((*blocks, 4), MIN_DETAIL, np.float32)

    def step(
        self, source: Planes, styled: Planes, motion: PlaneMotion | None, cut: bool, sensitive: bool = False
    ) -> Planes:
        """Return the deflickered frame. It and both inputs are kept, so don't modify them afterwards.

        Args:
            source: the frame before stylization.
            motion: flow of any size to the previous frame; None starts a new history, as a `cut` does.
            sensitive: as in `tensors.deflicker`.

        Raises:
            InputError: the stylized frame isn't finite; the state is unchanged.
        """
        check_finite(styled)
        if self._consistency <= 0:
            return styled
        mean, output = self._mean, self._output
        if cut or motion is None or mean is None or output is None or _shapes(mean) != _shapes(styled):
            self._weights.begin(source)
            self._mean, self._contrast = styled, np.full_like(self._contrast, MIN_DETAIL)
            output = styled
        elif (mix := self._weights.step(source, motion, sensitive)) is not None:
            self._mean = mean = blend_planes(styled, mix.relight(mix.warper.advance(mean)), mix.keep)
            contrast = mix.warper.linear(self._contrast)
            luma, self._contrast = _sharpen(mean.luma, styled.luma, contrast, mix.keep_blocks)
            output = Planes(luma, mean.chroma, None if mean.line is None else mean.line.clip(0, 1))
        self._output = output
        return output

    def state(self) -> State:
        """The state, as named arrays that aren't copied; empty before the first frame."""
        if self._mean is None or self._output is None:
            return {}
        planes = planes_to_state(self._mean) | planes_to_state(self._output, "output ")
        return {**self._weights.state(), **planes, "contrast": self._contrast}

    def restore(self, state: State) -> None:
        """Continue from a copy of what `state` returned."""
        self._weights.restore(state)
        self._mean, self._output = planes_from_state(state), planes_from_state(state, "output ")
        self._contrast = np.array(state.get("contrast", self._contrast), np.float32)


def _sharpen(mean: Plane, styled: Plane, contrast: Plane, keep: Plane) -> tuple[Plane, Plane]:
    """Return `mean`, sharpened to match `styled`, and the new regression sums, [h, w, 4]."""
    detail, target = (add_resized(plane, -block_means(plane)) for plane in (mean, styled))
    sums = [resize(plane, keep.shape) for plane in _regression_sums(detail, target, len(keep))]
    regression = blend(mean3(np.dstack(sums)), contrast, keep[..., None])
    gains = sharpening_gain(regression[..., ::2], regression[..., 1::2])
    return _amplify(mean, detail, np.ascontiguousarray(gains.transpose(2, 0, 1))), regression


@kernel
def _regression_sums(detail: Plane, target: Plane, blocks: int) -> Plane:
    """As `tensors._regression_sums` for both bands, but only down each row of blocks, [4, blocks, w]."""
    height, width = detail.shape
    sums, soft = np.zeros((4, blocks, width), np.float32), np.empty((2, width), np.float32)
    padded, weight = np.empty(width + 2, np.float32), np.float32(blocks / height)
    for y in range(height):
        mean3_row(detail, y, padded, soft[0])
        mean3_row(target, y, padded, soft[1])
        block = y * blocks // height
        for x in range(width):
            sums[0, block, x] += weight * soft[0, x] * soft[1, x]
            sums[1, block, x] += weight * soft[0, x] * soft[0, x]
        for x in range(width):
            fine = detail[y, x] - soft[0, x]
            sums[2, block, x] += weight * fine * (target[y, x] - soft[1, x])
            sums[3, block, x] += weight * fine * fine
    return sums


@kernel
def _amplify(mean: Plane, detail: Plane, gains: Plane) -> Plane:
    """m + κ₁ m₁ + κ₂ m₂, where m₁ is what a 3×3 box blur keeps of the detail, and m₂ is the rest."""
    height, width = mean.shape
    out, resized = np.empty((height, width), np.float32), resizer(gains, height, width)
    padded, soft = np.empty(width + 2, np.float32), np.empty(width, np.float32)
    for y in range(height):
        mean3_row(detail, y, padded, soft)
        gain = resized_row(resized, y)
        for x in range(width):
            out[y, x] = clamp(
                mean[y, x] + gain[0, x] * soft[x] + gain[1, x] * (detail[y, x] - soft[x]), 0.0, 1.0
            )
    return out


def _shapes(planes: Planes) -> list[tuple[int, ...]]:
    return [plane.shape for plane in planes.arrays]
