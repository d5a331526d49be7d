"""The frames, features and flows around the place that tracking has reached. All things share them."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence
from contextlib import suppress
from functools import lru_cache
from itertools import pairwise
from typing import Any, cast

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.errors import InputError
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.resampling import resize
from scenivid.motion.consistency import working_size
from scenivid.motion.dis import Dis, Effort
from scenivid.motion.sampler import displace
from scenivid.objects.carry import Carried, warp_matte
from scenivid.objects.grid import Grid, list_frames
from scenivid.objects.sam import Features, Image, Sam

_FLOW_SIDE = 448
_COARSE_FLOW_SIDE = 224
"""For a long step, whose flow only has to tell which thing is which."""
_KEPT_FEATURES = 16
"""Frames whose features are kept, apart from those of one stretch: its guides, and the samples after it."""

_Pair = tuple[int, int, int]
"""Two frames, and the longer side of the flow between them."""


class Footage:
    """Frames count from the source's first. They are read a long step at a time. It isn't thread-safe."""

    def __init__(
        self, read: Callable[[Sequence[int]], list[Image]], size: tuple[int, int], grid: Grid
    ) -> None:
        """`read` returns frames of the source at `size`, and raises `InputError` if all are damaged."""
        self.size, self.grid = size, grid
        self.small_size = working_size(*size, _FLOW_SIDE)
        """That of the flow. Mattes have it until they are fitted, since the model's are coarser still."""
        self._read = read
        self._estimator = Dis(Effort.SPARSE)
        self._passed: Collection[int] = ()
        self._filled: Collection[int] = ()
        self._ends: Collection[int] = ()
        self._images: dict[int, Image] = {}
        self._small: dict[int, Image] = {}
        self._greys: dict[tuple[int, int], Grey] = {}
        self._flows: dict[_Pair, NDArray[np.float16]] = {}
        """Half precision, since every flow of a stretch is kept."""
        self._chains: dict[_Pair, Plane] = {}
        self.encode = lru_cache(_KEPT_FEATURES + grid.stretch // grid.least)(self._encode)
        """Returns a model's features of a frame."""

    def expect(self, passed: Collection[int], filled: Collection[int], ends: Collection[int]) -> None:
        """Say which frames are worth reading along with another.

        Args:
            passed: all that tracking may touch.
            filled: those that get a matte if a thing is there.
            ends: those at which a stretch begins or ends.
        """
        self._passed, self._filled, self._ends = passed, filled, ends

    def move_to(self, frame: int) -> None:
        """Forget what the stretches from this frame on, and the long steps to them, don't need."""

        def is_near(one: int) -> bool:
            return abs(one - frame) <= self.grid.long + self.grid.reach

        self._images = {
            one: image
            for one, image in self._images.items()
            if is_near(one) and (one >= frame or self.grid.is_coarse(one))
        }
        self._flows = {
            (one, other, side): flow
            for (one, other, side), flow in self._flows.items()
            if is_near(one) and (min(one, other) >= frame or side == _COARSE_FLOW_SIDE)
        }
        self._small, self._greys, self._chains = {}, {}, {}

    def clear(self) -> None:
        """Free all memory, which includes the GPU's."""
        self._images, self._small, self._greys, self._flows, self._chains = {}, {}, {}, {}, {}
        self.expect((), (), ())
        self.encode.cache_clear()

    def peek(self, frame: int) -> Image:
        """A frame whose neighbours may not be needed."""
        if frame not in self._images:
            with suppress(InputError):  # they are damaged, and others will replace them
                self._load(frame, filter(self._is_searched, self._list_block(frame)))
        return self.image(frame)

    def image(self, frame: int) -> Image:
        if frame not in self._images:
            block = self._list_block(frame)
            self._load(frame, filter(self._is_expected, block) if self._is_expected(frame) else block)
        return self._images[frame]

    def small(self, frame: int) -> Image:
        """A frame at `small_size`."""
        if frame not in self._small:
            image: Any = self.peek(frame) if self._is_searched(frame) else self.image(frame)
            self._small[frame] = cast(Image, resize(image, self.small_size))
        return self._small[frame]

    def carry(self, matte: Plane, source: int, target: int) -> Carried:
        """Carry a small matte from one frame to another. Beyond a usual step, that is only approximate."""
        if abs(target - source) > self.grid.usual:
            flow = self._chain_flows(self.grid.list_coarse(source, target), _COARSE_FLOW_SIDE)
        else:
            flow = self._chain_flows(list_frames(source, target), _FLOW_SIDE)
        return warp_matte(matte, flow, self.small(source), self.small(target))

    def _encode(self, model: Sam, frame: int) -> Features:
        return model.encode(self.peek(frame))

    def _list_block(self, frame: int) -> list[int]:
        """The frames of the long step that ends at or after this one."""
        first = (frame - 1) // self.grid.long * self.grid.long
        return [one for one in range(first, first + self.grid.long + 1) if one in self._passed]

    def _is_searched(self, frame: int) -> bool:
        return frame in self._ends or frame % self.grid.stretch == 0

    def _is_expected(self, frame: int) -> bool:
        return frame in self._filled or frame in self._ends or self.grid.is_coarse(frame)

    def _load(self, frame: int, others: Iterable[int]) -> None:
        frames = sorted({frame, *others} - self._images.keys())
        self._images.update(zip(frames, self._read(frames), strict=True))

    def _chain_flows(self, frames: Sequence[int], side: int) -> Plane:
        """The flow from the last frame back to the first. Warping only once keeps a matte sharp."""
        total = None
        for before, now in pairwise(frames):
            if (key := (frames[0], now, side)) not in self._chains:
                flow = self._estimate_flow(now, before, side)
                self._chains[key] = flow if total is None else flow + displace(total, flow)
            total = self._chains[key]
        assert total is not None
        return total

    def _estimate_flow(self, one: int, other: int, side: int) -> Plane:
        if (one, other, side) not in self._flows:
            flow = self._estimator.between(self._read_grey(one, side), self._read_grey(other, side))
            self._flows[one, other, side] = flow.astype(np.float16)
        return self._flows[one, other, side].astype(np.float32)

    def _read_grey(self, frame: int, side: int) -> Grey:
        if (frame, side) not in self._greys:
            grey = cv.cvtColor(self.image(frame), cv2.COLOR_RGB2GRAY)
            self._greys[frame, side] = cast(Grey, resize(grey, working_size(*self.size, side)))
        return self._greys[frame, side]
