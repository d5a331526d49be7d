"""The formulas of `tensors.deflicker` for luma and chroma planes on a CPU, with OpenCV.

Nothing here is compiled at run time, and every large operation releases the GIL.
"""

from __future__ import annotations

import numpy as np

from scenivid.imaging.filters import blend, mean3
from scenivid.imaging.planes import Plane, Planes, State, check_finite, cv, planes_from_state, planes_to_state
from scenivid.imaging.resampling import block_means, block_products, resize_linear
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.sampler import FlowSampler
from scenivid.stages.deflicker.tensors import BLOCK, MIN_DETAIL, sharpening_gain
from scenivid.stages.deflicker.weights import HistoryWeights, Mix, Warper


class PlaneDeflicker:
    """Deflickers consecutive frames, whose chroma may have half or full size. Not thread-safe.

    If a source frame is identical to the previous one, so is the result.
    """

    def __init__(self, height: int, width: int, consistency: float) -> None:
        """`consistency` is as in `tensors.deflicker`."""
        self._size, self._blocks = (height, width), (-(-height // BLOCK), -(-width // BLOCK))
        self._consistency = consistency
        self._warper = Warper()
        self._weights = HistoryWeights(height, width, consistency, self._warper)
        self._block_sampler = FlowSampler(self._blocks, cubic=False)
        self._mean: Planes | None = None
        self._output: Planes | None = None
        self._contrast = np.full((*self._blocks, 4), MIN_DETAIL, np.float32)

    def step(self, source: Planes, styled: Planes, motion: PlaneMotion | None, cut: bool) -> Planes:
        """Deflicker `styled` in place, and return it. Both frames are kept, so don't modify them afterwards.

        Args:
            source: the frame before stylization.
            motion: flow of any size to the previous frame; None starts a new history, as a `cut` does.

        Raises:
            InputError: the stylized frame isn't finite; the state is unchanged.
        """
        check_finite(styled)
        if self._consistency <= 0:
            return styled
        mean, output = self._mean, self._output
        if cut or motion is None or mean is None or output is None or _shapes(mean) != _shapes(styled):
            self._weights.begin(source)
            self._mean = Planes(*(plane.copy() for plane in styled.arrays))
            self._contrast = np.full_like(self._contrast, MIN_DETAIL)
        elif (mix := self._weights.step(source, motion)) is None:
            for plane, out in zip(output.arrays, styled.arrays, strict=True):
                np.copyto(out, plane)
        else:
            self._mean = self._blend(self._warper.advance(mean, mix.gain), styled, mix)
        self._output = styled
        return styled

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

    def _blend(self, mean: Planes, styled: Planes, mix: Mix) -> Planes:
        """Blend the frame into the warped mean, which is returned, and write the output into `styled`."""
        keep = resize_linear(mix.keep, self._size)
        blend(styled.luma, mean.luma, keep, mean.luma)
        for now, out in zip(styled.chroma, mean.chroma, strict=True):
            blend(now, out, keep if out.shape == keep.shape else mix.keep, out)
        np.copyto(styled.chroma, mean.chroma)
        if styled.line is not None and mean.line is not None:
            np.clip(blend(styled.line, mean.line, keep, mean.line), 0, 1, out=styled.line)
        if mix.flow is not None:
            self._block_sampler.point(mix.flow)
            self._contrast = self._block_sampler.fetch(self._contrast)
        self._contrast = _sharpen(mean.luma, styled.luma, self._contrast, mix.keep_blocks)
        return mean


def _sharpen(mean: Plane, styled: Plane, contrast: Plane, keep: Plane) -> Plane:
    """Overwrite `styled` with `mean`, sharpened to match it. Returns the new regression sums, [h, w, 4]."""
    bands, targets = _bands(mean), _bands(styled)
    pairs = zip(bands, targets, strict=True)
    sums = [block_products(factor, band) for band, target in pairs for factor in (target, band)]
    regression = blend(mean3(np.dstack(sums)), contrast, keep[..., None])
    gain = sharpening_gain(regression[..., ::2], regression[..., 1::2])
    np.copyto(styled, mean)
    for index, (band, scratch) in enumerate(zip(bands, targets, strict=True)):
        cv.accumulateProduct(
            band, resize_linear(np.ascontiguousarray(gain[..., index]), mean.shape, scratch), styled
        )
    np.clip(styled, 0, 1, out=styled)
    return regression


def _bands(plane: Plane) -> tuple[Plane, Plane]:
    """Split the detail within blocks into what a 3×3 box blur keeps, and the rest."""
    fine = resize_linear(block_means(plane), plane.shape)
    cv.subtract(plane, fine, dst=fine)
    soft = mean3(fine)
    return soft, cv.subtract(fine, soft, dst=fine)


def _shapes(planes: Planes) -> list[tuple[int, ...]]:
    return [plane.shape for plane in planes.arrays]
