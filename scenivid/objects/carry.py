"""Fits mattes to the edges of a frame, and carries them along the optical flow to the frames nearby."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from itertools import pairwise
from typing import cast

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.errors import InputError
from scenivid.imaging.joint_bilateral import joint_bilateral
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.resampling import resize, resize_linear
from scenivid.imaging.windows import find_window
from scenivid.motion.consistency import working_size
from scenivid.motion.dis import Dis, Effort
from scenivid.motion.masks import find_mismatch, refill
from scenivid.motion.sampler import displace
from scenivid.objects.sam import Image

_FLOW_SIDE = 448
_FIT_STEPS = (3, 1)
"""Pixels between the samples of each pass. The first spans a cell of the model's logits."""
_REACH = 12
"""The farthest that fitting or refilling moves a border, in pixels."""
_EDGE = (0.3, 0.7)
"""The range of a fitted matte that is stretched to 0..1."""
_CERTAIN = 2.0
"""The logit at which a matte is 1. Small ones are soft, so that the image's edges decide there."""
_LEAST_TRUST = 0.05
"""The weight of a carried matte where the flow explains nothing."""


@dataclass(frozen=True, eq=False)
class Carried:
    """A sample's matte in another frame. Both planes are [h, w]."""

    matte: Plane
    trust: Plane
    """1 where the frame shows what the sample has shown."""


class Footage:
    """Consecutive frames of one shot, in either direction. Indices count from the first of them."""

    def __init__(
        self, read: Callable[[Sequence[int]], list[Image]], size: tuple[int, int], frames: range
    ) -> None:
        """`read` returns frames of the source at `size`, and raises `InputError` if all are damaged."""
        self.size, self.last = size, len(frames) - 1
        self._read, self._frames = read, frames
        self._images: dict[int, Image] = {}
        self._small = small = working_size(*self.size, _FLOW_SIDE)
        self._estimator = Dis(Effort.SPARSE)
        self._greys: dict[int, Grey] = {}
        self._flows: dict[tuple[int, int], NDArray[np.float16]] = {}
        """Half precision, since every flow of these frames is kept."""
        self._scale = np.divide(self.size, small, dtype=np.float32)[::-1]

    def prefetch(self, indices: Sequence[int]) -> None:
        """Read only these frames, which may be all that is needed."""
        with suppress(InputError):  # they are damaged, and others will replace them
            images = self._read([self._frames[index] for index in indices])
            self._images.update(zip(indices, images, strict=True))

    def image(self, index: int) -> Image:
        """The first frame that hasn't been prefetched makes it read all."""
        if index not in self._images:
            self._images.update(enumerate(self._read(self._frames)))
        return self._images[index]

    def carry(self, matte: Plane, source: int, target: int) -> Carried:
        """Carry the matte of one frame to another."""
        *_, flow = self._chain_flows(source, target)
        return self._warp(matte, source, target, flow)

    def carry_through(self, matte: Plane, source: int, target: int) -> list[Carried]:
        """The same for each frame between the two, from `source` on."""
        step = 1 if target > source else -1
        frames = range(source + step, target, step)
        flows = zip(frames, self._chain_flows(source, target), strict=False)
        return [self._warp(matte, source, frame, flow) for frame, flow in flows]

    def _chain_flows(self, source: int, target: int) -> Iterator[Plane]:
        """The flow back to `source` from each later frame. Warping only once keeps a matte sharp."""
        step = 1 if target > source else -1
        total = None
        for before, now in pairwise(range(source, target + step, step)):
            flow = self._estimate_flow(now, before)
            total = flow if total is None else flow + displace(total, flow)
            yield total

    def _estimate_flow(self, one: int, other: int) -> Plane:
        if (one, other) not in self._flows:
            flow = self._estimator.between(self._read_grey(one), self._read_grey(other))
            self._flows[one, other] = flow.astype(np.float16)
        return self._flows[one, other].astype(np.float32)

    def _read_grey(self, index: int) -> Grey:
        if index not in self._greys:
            grey = cv.cvtColor(self.image(index), cv2.COLOR_RGB2GRAY)
            self._greys[index] = cast(Grey, resize(grey, self._small))
        return self._greys[index]

    def _warp(self, matte: Plane, source: int, target: int, flow: Plane) -> Carried:
        flow = resize_linear(cv.multiply(flow, (*self._scale.tolist(), 0, 0)), self.size)
        matte = displace(matte, flow)
        trust = np.ones_like(matte)
        if (matte > 0).any():
            window = find_window(matte > 0, _REACH)
            expected = _to_planes(displace(self.image(source), flow)[window])
            image = _to_planes(self.image(target)[window])
            mismatch = find_mismatch(image, expected)
            matte[window] += mismatch * (refill(matte[window][None], expected, image)[0] - matte[window])
            trust[window] = 1 - mismatch
        return Carried(matte, trust)


def read_logits(logits: Plane, size: tuple[int, ...]) -> Plane:
    """The model's answer as a soft matte of this height and width."""
    return np.asarray(smoothstep(resize_linear(logits, size), -_CERTAIN, _CERTAIN))


def read_opacity(matte: Grey) -> Plane:
    """A stored matte in 0..1."""
    return np.asarray(np.divide(matte, 255, dtype=np.float32))


def blend(earlier: Carried, later: Carried, share: float) -> Plane:
    """Join the mattes of two samples in a frame that lies `share` of the way from one to the other."""
    weight = share * (later.trust + _LEAST_TRUST)
    weight /= weight + (1 - share) * (earlier.trust + _LEAST_TRUST)
    return np.asarray(earlier.matte + weight * (later.matte - earlier.matte))


def fit_matte(matte: Plane, image: Image) -> Grey:
    """Move a soft matte's border onto the edges of its frame, and return its opacity in 0..255."""
    fitted = np.zeros(matte.shape, np.uint8)
    if (matte > _EDGE[0]).any():
        window = find_window(matte > _EDGE[0], _REACH)
        colours, part = _to_planes(image[window]), matte[window][None]
        for step in _FIT_STEPS:
            part = joint_bilateral(part, colours, colours, step)
        fitted[window] = cv.convertScaleAbs(smoothstep(part[0], *_EDGE), alpha=255)
    return fitted


def _to_planes(image: Image) -> Plane:
    return np.multiply(np.moveaxis(image, 2, 0), np.float32(1 / 255), order="C")
