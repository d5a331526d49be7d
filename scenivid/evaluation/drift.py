"""Drift: pixels that look different about a second later, although the source doesn't.

The source's flow is chained over a few samples a second. docs/metrics.md has the definition.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import reduce
from itertools import product
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.evaluation.blank_areas import backdrop_flow, camera_flow, find_blank
from scenivid.evaluation.hotspots import Mask, local_share, update_hotspot
from scenivid.evaluation.lockstep import FlowFunction, FrameSet
from scenivid.evaluation.popping import LocalRange, Tally
from scenivid.evaluation.stability import WHITE_LEVEL, change_without_exposure, contrast_gains
from scenivid.evaluation.warping import Flow, resize_flow, stays_inside
from scenivid.imaging.planes import Grey, cv
from scenivid.motion.sampler import displace
from scenivid.pixels import Bitmap

_SHORT_SIDE = 270
_SAMPLE_RATE_HZ = 8
"""Chaining more flows takes longer, and adds up more of their errors."""
_CHAIN_SPACING = 3
"""Samples from the start of one chain to that of the next, and the steps of the shortest chain."""
_QUICK_SAMPLES = 48
"""A quick run reads at most this many samples, or about six seconds."""
_GRAIN_SIGMA = 0.8
_SOURCE_WINDOW = (7, 7)
_SAME_LEVELS = 6
"""Mean difference in that window below which the source is unchanged."""
_CHANGED_LEVELS = 12
"""Levels outside its neighbourhood's range from which a result has changed, at the source's contrast."""
_NEIGHBOURHOOD = 5
_MIN_GAIN = 0.5
"""In a result of less contrast, codec noise would count as drift."""
_MIN_TESTED_SHARE = 0.02
"""If less of a frame is unchanged, it matches by chance."""


@dataclass(frozen=True, eq=False)
class _Sample:
    """The frames of V videos at the size at which they are compared."""

    source: FrameSet
    """Only the source, for the flow estimator."""
    images: Sequence[Bitmap]
    gains: Sequence[float]
    full_size: tuple[int, ...]

    @property
    def size(self) -> tuple[int, ...]:
        return self.images[0].shape[:2]

    @classmethod
    def from_frames(cls, frames: FrameSet) -> _Sample:
        scale = min(1, _SHORT_SIDE / min(frames.reduced[0].shape[:2]))
        images = [cv.resize(one, None, fx=scale, fy=scale) for one in frames.reduced]
        source = replace(frames, frames=np.array([cv2.split(images[0])], np.float32) / np.float32(255))
        smooth = [cv.GaussianBlur(one, (0, 0), _GRAIN_SIGMA) for one in images]
        return cls(source, smooth, contrast_gains(frames), frames.frames.shape[2:])


@dataclass(eq=False)
class _Chain:
    start: _Sample
    flow: Flow
    """From `start` to the latest sample."""
    backdrops: Sequence[Flow]
    """The same for what each video shows in the source's blank areas."""
    steps: int = 0


class DriftMeter:
    """Measures the drift of V videos, of which the first is the source. It keeps at most five samples."""

    def __init__(self, videos: int, rate_hz: float, flow: FlowFunction) -> None:
        self.tallies = [Tally() for _ in range(videos)]
        self.worst_time_s = 0.0
        """The time of the later frame of the last video's hotspot."""
        self.stride = max(1, round(rate_hz / _SAMPLE_RATE_HZ))
        """Frames from one sample to the next."""
        self._flow = flow
        self._steps = max(_CHAIN_SPACING, round(rate_hz / self.stride))

    def choose_frames(self, length: int) -> set[int]:
        """The frames for a quick run: all samples of a short video, or else evenly spread chains.

        Each chain lies in the middle of an equal part. At the ends of an edit, it would overweight fades and
        end cards.
        """
        samples = range(0, length, self.stride)
        if len(samples) <= _QUICK_SAMPLES:
            return set(samples)
        span = self._steps + 1
        count = _QUICK_SAMPLES // span
        starts = ((2 * part + 1) * len(samples) // (2 * count) - span // 2 for part in range(count))
        return {index for start in starts for index in samples[start : start + span]}

    def watch(self, frame_sets: Iterable[FrameSet], chosen: set[int] | None = None) -> Iterator[FrameSet]:
        """Measure the samples among the frames, or only the `chosen` ones, and pass all frames on."""
        chains = deque[_Chain]()
        latest = None
        for frames in frame_sets:
            if frames.index % self.stride == 0 and (chosen is None or frames.index in chosen):
                sample = _Sample.from_frames(frames)
                if latest and self._continues(latest.source, frames):
                    self._extend(chains, latest, sample)
                else:
                    self._end_shot(chains, latest)
                if not chains or chains[-1].steps == _CHAIN_SPACING:
                    flow, *backdrops = np.zeros((1 + len(self.tallies), *sample.size, 2), np.float32)
                    chains.append(_Chain(sample, flow, backdrops))
                latest = sample
            yield frames
        self._end_shot(chains, latest)

    def _continues(self, earlier: FrameSet, later: FrameSet) -> bool:
        return earlier.index + self.stride == later.index and earlier.shot == later.shot

    def _extend(self, chains: deque[_Chain], latest: _Sample, sample: _Sample) -> None:
        if chains[0].steps == self._steps:
            self._compare(chains.popleft(), latest)
        step = resize_flow(self._flow(latest.source, sample.source), sample.size)
        # A camera can't be fitted to a whole chain, since much of a pan has left the frame by its end.
        source, seconds = latest.images[0], sample.source.time_s - latest.source.time_s
        camera = camera_flow(step, source)
        pairs = zip(latest.images, sample.images, strict=True)
        steps = [step, *(backdrop_flow(camera, source, first, last, seconds) for first, last in pairs)]
        for chain in chains:
            for flow, one in zip((chain.flow, *chain.backdrops), steps, strict=True):
                flow[:] += displace(one, flow)
            chain.steps += 1

    def _end_shot(self, chains: deque[_Chain], latest: _Sample | None) -> None:
        """Measure the longest chain, which covers the end of the shot, and drop the others."""
        if latest and chains[0].steps >= _CHAIN_SPACING:
            self._compare(chains[0], latest)
        chains.clear()

    def _compare(self, chain: _Chain, end: _Sample) -> None:
        start = chain.start
        warped = [displace(image, chain.flow) for image in end.images]
        tested = _is_same(start.images[0], warped[0]) & stays_inside(chain.flow)
        tested &= _has_same_exposure(start.images[0], warped[0])
        if tested.mean() < _MIN_TESTED_SHARE:
            return
        # The chain wanders on a flat wall, and is dragged along by what passes it, or by rolling bands.
        change = change_without_exposure(start.images[0].astype(np.float32), end.images[0].astype(np.float32))
        may_be_still = _is_small(np.abs(change))
        is_blank = find_blank(start.images[0])
        for video, tally in enumerate(self.tallies):
            first, last = start.images[video], end.images[video]
            limit = _CHANGED_LEVELS * max(_MIN_GAIN, min(start.gains[video], end.gains[video]))
            is_still = may_be_still & (_distance(first, last) <= limit)
            found = tested & ~is_still & (_distance(first, warped[video]) > limit)
            if found.any():
                backdrop = chain.backdrops[video]
                may_follow = is_blank | _is_same(start.images[0], displace(end.images[0], backdrop))
                follows = (_distance(first, displace(last, backdrop)) <= limit) | ~stays_inside(backdrop)
                found &= ~(may_follow & follows)
            tally.add(found, tested)
            shown = (start.images[0], warped[0]), (first, warped[video])
            worst = update_hotspot(tally.worst, end.source.index, local_share(found), found, shown)
            if worst and worst is not tally.worst:
                tally.worst = replace(
                    worst.rescale(end.size, end.full_size), gap=end.source.index - start.source.index
                )
                if tally is self.tallies[-1]:
                    self.worst_time_s = end.source.time_s


def _has_same_exposure(first: Bitmap, second: Bitmap) -> Mask:
    """Of the frame, and of each line along its longer side. Otherwise, a pixel is the same only by chance."""
    before, after = (image.max(2).astype(np.float32) for image in (first, second))
    is_unclipped = np.maximum(before, after) < WHITE_LEVEL
    # The median change is too large if most pixels exceed the limit in one direction.
    signs = [is_unclipped & (sign * (after - before) > _SAME_LEVELS) for sign in (1, -1)]
    is_same = np.ones(before.shape, bool)
    for axes, exceeds in product([(0, 1), int(before.shape[1] >= before.shape[0])], signs):
        is_same &= 2 * exceeds.sum(axes, keepdims=True) <= is_unclipped.sum(axes, keepdims=True)
    return is_same


def _is_same(first: Bitmap, second: Bitmap) -> Mask:
    return _is_small(cv2.absdiff(first, second))


def _is_small(differences: NDArray[Any]) -> Mask:
    difference = reduce(np.maximum, cv2.split(differences))
    return np.asarray(cv2.boxFilter(difference, cv2.CV_32F, _SOURCE_WINDOW) < _SAME_LEVELS)


def _distance(first: Bitmap, second: Bitmap) -> Grey:
    one, other = (LocalRange.from_image(image, _NEIGHBOURHOOD) for image in (first, second))
    return np.maximum(one.distance_to(other), other.distance_to(one))
