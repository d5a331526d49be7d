"""`steady` for planes on a CPU: the same formulas, chroma as it comes, in OpenCV's loops.

    motion = MotionPlanes(height, width, "dis")
    steadied = SteadyPlanes(height, width, consistency)
    for source, styled, cut in frames:
        frame = steadied.step(source, styled, motion.step(source, cut), cut)

Each stage keeps its own memory and may run in its own thread. Nothing here is compiled at run time, and every
large step releases the interpreter's lock.
"""

from __future__ import annotations

import numpy as np

from scenivid.imaging.filters import blend, mean3
from scenivid.imaging.planes import (
    Plane,
    PlaneMotion,
    Planes,
    State,
    check_finite,
    cv,
    planes_from_state,
    planes_to_state,
)
from scenivid.imaging.resampling import block_means, block_products, resize_linear
from scenivid.motion.sampler import FlowSampler
from scenivid.stages.deflicker.tensors import AREA, FAINT, MOST_GAIN
from scenivid.stages.deflicker.warper import Warper
from scenivid.stages.deflicker.weights import HistoryWeights, Mix


class PlaneDeflicker:
    """Steadies one frame after another; luma and line at full size, chroma at half or full.

    One thread at a time. A frame whose source is the same as the one before gets the same result.
    """

    def __init__(self, height: int, width: int, consistency: float) -> None:
        """Args:
        height, width: of the frames, any.
        consistency: 0 returns each frame itself, 1 follows the past as long as the source allows.
        """
        self._size, self._areas = (height, width), (-(-height // AREA), -(-width // AREA))
        self._consistency = consistency
        self._warper = Warper()
        self._weights = HistoryWeights(height, width, consistency, self._warper)
        self._area_maps = FlowSampler(self._areas, cubic=False)
        self._mean: Planes | None = None
        self._output: Planes | None = None
        self._contrast = np.full((*self._areas, 4), FAINT, np.float32)

    def step(self, source: Planes, styled: Planes, motion: PlaneMotion | None, cut: bool) -> Planes:
        """Steady one frame.

        Args:
            source: the frame before stylisation, without line; kept, so don't change it afterwards.
            styled: its stylised planes, which the result overwrites; kept as well.
            motion: from `MotionPlanes.step`, or from elsewhere at any size; None if nothing is known of the
                past.
            cut: whether a shot begins: the past is then forgotten.

        Returns:
            The planes of `styled`, steadied.

        Raises:
            InputError: the stylised frame isn't finite; the memory is as before.
        """
        check_finite(styled)
        if self._consistency <= 0:
            return styled
        mean, output = self._mean, self._output
        if cut or motion is None or mean is None or output is None or _shapes(mean) != _shapes(styled):
            self._weights.begin(source)
            self._mean = Planes(*(plane.copy() for plane in styled.arrays))
            self._contrast = np.full_like(self._contrast, FAINT)
        elif (mix := self._weights.step(source, motion)) is None:
            for plane, out in zip(output.arrays, styled.arrays, strict=True):
                np.copyto(out, plane)
        else:
            self._mean = self._blended(self._warper.advanced(mean, mix.gain), styled, mix)
        self._output = styled
        return styled

    def state(self) -> State:
        """The state, as named arrays that aren't copied; empty before the first frame."""
        if self._mean is None or self._output is None:
            return {}
        own = (
            planes_to_state(self._mean)
            | planes_to_state(self._output, "output ")
            | {"contrast": self._contrast}
        )
        return {**self._weights.state(), **own}

    def restore(self, state: State) -> None:
        """Continue from a copy of what `state` returned."""
        self._weights.restore(state)
        self._mean, self._output = planes_from_state(state), planes_from_state(state, "output ")
        self._contrast = np.array(state.get("contrast", self._contrast), np.float32)

    def _blended(self, mean: Planes, styled: Planes, mix: Mix) -> Planes:
        """Blend the frame into the warped mean, and overwrite `styled` with the result."""
        share = resize_linear(mix.keep, self._size)
        blend(styled.luma, mean.luma, share, mean.luma)
        for now, out in zip(styled.chroma, mean.chroma, strict=True):
            blend(now, out, share if out.shape == share.shape else mix.keep, out)
        np.copyto(styled.chroma, mean.chroma)
        if styled.line is not None and mean.line is not None:
            np.clip(blend(styled.line, mean.line, share, mean.line), 0, 1, out=styled.line)
        if mix.flow is not None:
            self._area_maps.point(mix.flow)
            self._contrast = self._area_maps.fetch(self._contrast)
        self._contrast = _sharpen(mean.luma, styled.luma, self._contrast, mix.keep_areas)
        return mean


def _sharpen(mean: Plane, styled: Plane, contrast: Plane, keep: Plane) -> Plane:
    """Write `mean` into `styled` with the detail of the latter; returns the new contrast, [h, w, 4]."""
    bands, wanted = _bands(mean), _bands(styled)
    sums = [
        block_products(other, band) for band, aim in zip(bands, wanted, strict=True) for other in (aim, band)
    ]
    found = blend(mean3(np.dstack(sums)), contrast, keep[..., None])
    gain = np.clip((found[..., ::2] + FAINT) / (found[..., 1::2] + FAINT) - 1, 0, MOST_GAIN)
    np.copyto(styled, mean)
    for index, (band, work) in enumerate(zip(bands, wanted, strict=True)):
        cv.accumulateProduct(
            band, resize_linear(np.ascontiguousarray(gain[..., index]), mean.shape, work), styled
        )
    np.clip(styled, 0, 1, out=styled)
    return found


def _bands(plane: Plane) -> tuple[Plane, Plane]:
    """The soft and the fine detail within areas."""
    fine = resize_linear(block_means(plane), plane.shape)
    cv.subtract(plane, fine, dst=fine)
    soft = mean3(fine)
    return soft, cv.subtract(fine, soft, dst=fine)


def _shapes(planes: Planes) -> list[tuple[int, ...]]:
    return [plane.shape for plane in planes.arrays]
