"""Accumulates the flicker and fidelity metrics of two or three (V) videos.

The first video is the source and the last is the output. With three, the second is the per-frame result.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Container, Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.evaluation.fidelity import (
    Values,
    fine_energy,
    gradient_products,
    mean_distance,
    psnr,
    sharpness,
    ssim_luma,
)
from scenivid.evaluation.lockstep import FlowFunction, FrameSet
from scenivid.evaluation.popping import PoppingMeter
from scenivid.evaluation.stability import CellChanges, StabilityMeter, compare_cells
from scenivid.evaluation.warping import Flow, Frames, error_maps, pair_flow, warp_error
from scenivid.imaging.filters import to_uint8

Embeddings = NDArray[np.float32]
"""Unit vectors, [V, D]."""
_HEAT_GRID = (18, 32)
"""Rows and columns of the heat map of the warping error."""
_LONG_GAP = 8
"""Distance, in frames, of the pairs in e_warp_8. It reveals slow drift, which adjacent frames hide."""
_PAIR_METRICS = (
    "e_warp",
    "e_warp_8",
    "near",
    "far",
    "tof",
    "change",
    "lpips",
    "clip",
    "dino",
    "popping",
    "lag",
)
"""e_warp_8 is e_warp of (t, t−8). near and far are the L1 warping errors of (t, t−1) and of (t, the shot's
first frame). change and lpips compare neighbours without warping."""


@dataclass(frozen=True)
class MetricNetworks:
    """The networks of the perceptual metrics; each is None if its weights or its package are missing."""

    lpips: Callable[[Frames, Frames], Values] | None = None
    clip: Callable[[Frames], Embeddings] | None = None
    dino: Callable[[Frames], Embeddings] | None = None


@dataclass(frozen=True, eq=False)
class _EmbeddedFrames:
    frame_set: FrameSet
    embeddings: Mapping[str, Embeddings]
    """By 'clip' and 'dino', for the networks that are available."""


@dataclass(frozen=True, eq=False)
class Moment:
    """The frame of each video at one index, with the earlier frames of its shot that it is compared with."""

    current: FrameSet
    previous: FrameSet | None
    """None at the start of a shot."""
    earlier: FrameSet | None
    """The frame before `previous`, if the shot has one."""
    oldest: FrameSet | None
    """`_LONG_GAP` frames earlier, if the shot is that old."""
    first: FrameSet
    perceptual: Mapping[str, Any]
    """The metrics of the networks, which run in order and use all cores themselves."""


@dataclass(frozen=True, eq=False)
class Measurement:
    """The metrics of one `Moment`."""

    index: int
    time_s: float
    values: Mapping[str, Any]
    """By the names in `_PAIR_METRICS` and in `MetricAccumulator.sums`."""
    meter: PoppingMeter
    cells: CellChanges | None


class MetricAccumulator:
    """Collects each video's flicker metrics per pair of frames, and sums its fidelity metrics over frames.

    Each result of `pair_up` goes through `measure`, in any thread, and then to `add`, in order.
    """

    def __init__(
        self, videos: tuple[str, ...], flow: FlowFunction, networks: MetricNetworks, quick: bool = False
    ) -> None:
        """`videos` are the names 'source', optionally 'per_frame', and 'output'."""
        self.videos, self.networks, self.has_per_frame = videos, networks, "per_frame" in videos
        self.quick = quick
        """Whether only the main metrics are measured."""
        self.times_s: dict[int, float] = {}
        """The time of each measured frame, by its index."""
        self.changed_pixels: dict[int, int] = {}
        """The number of pixels on which each measured frame's lag rests, by its index."""
        self.cuts: list[int] = []
        self.pairs = 0
        self.curves = {metric: {video: list[float | None]() for video in videos} for metric in _PAIR_METRICS}
        """Metric → video → one value for each pair of neighbouring frames; None if it wasn't measured."""
        self.sums: dict[str, Any] = {
            **{name: np.zeros(len(videos)) for name in ("sharpness", "energy", "gradients", "ssim")},
            **dict.fromkeys(("psnr", "lpips_to_per_frame", "colour_shift", "visible"), 0.0),
            "heat": np.zeros(_HEAT_GRID),
        }
        """Sums of the fidelity metrics over frames. Over pairs, 'visible' sums the share of pixels that count
        in e_warp, and 'heat' the warping error maps of the second video."""
        self.meter = PoppingMeter(len(videos))
        self.stability = StabilityMeter(len(videos))
        self._flow = flow

    @property
    def frames(self) -> int:
        """The number of frames that were measured."""
        return len(self.times_s)

    def pair_up(
        self, frame_sets: Iterable[FrameSet], chosen: Container[int] | None = None
    ) -> Iterator[Moment]:
        """Join each frame with earlier ones. No pair spans a cut, or a gap between the frames' indices.

        Args:
            chosen: the frames to measure, if not all. Any others serve only as `Moment.earlier`.
        """
        encoders = {"clip": self.networks.clip, "dino": self.networks.dino}
        recent = deque[FrameSet](maxlen=2 if self.quick else _LONG_GAP)
        previous = None
        for frame_set in frame_sets:
            embeddings = {name: encode(frame_set.frames) for name, encode in encoders.items() if encode}
            current = _EmbeddedFrames(frame_set, embeddings)
            follows = bool(recent) and recent[-1].index == frame_set.index - 1
            if not follows or recent[-1].shot != frame_set.shot:
                if follows:
                    self.cuts.append(frame_set.index)
                first, previous = current, None
                recent.clear()
            if is_chosen := chosen is None or frame_set.index in chosen:
                yield Moment(
                    current=frame_set,
                    previous=recent[-1] if previous else None,
                    earlier=recent[-2] if len(recent) > 1 else None,
                    oldest=recent[0] if len(recent) == _LONG_GAP else None,
                    first=first.frame_set,
                    perceptual=self._run_networks(current, previous, first),
                )
            previous = current if is_chosen else None
            recent.append(frame_set)

    def measure(self, moment: Moment) -> Measurement:
        """Compute the metrics of a moment. Calls may be concurrent."""
        meter, cells = self.meter.branch(), None
        values = {**moment.perceptual, **self._measure_fidelity(moment.current.frames)}
        if moment.previous is not None:
            forward = self._flow(moment.previous, moment.current)
            values |= self._measure_pair(moment.previous, moment, forward, meter)
            if moment.earlier is not None:
                cells = compare_cells(moment.earlier, moment.previous, moment.current, forward)
        return Measurement(moment.current.index, moment.current.time_s, values, meter, cells)

    def add(self, measurement: Measurement) -> None:
        """Include the next measurement."""
        self.times_s[measurement.index] = measurement.time_s
        self.changed_pixels[measurement.index] = measurement.meter.lag[-1].tested
        self.pairs += "e_warp" in measurement.values
        self.meter.merge(measurement.meter)
        if measurement.cells is not None:
            self.stability.add(measurement.cells)
        self.extend_curves(measurement.index + 1)
        for name, values in measurement.values.items():
            if name in self.sums:
                self.sums[name] += values
            else:
                for curve, value in zip(self.curves[name].values(), values.tolist(), strict=True):
                    curve[-1] = value

    def extend_curves(self, frames: int) -> None:
        """Pad the curves to the pairs of this many frames."""
        for curves in self.curves.values():
            for curve in curves.values():
                curve.extend([None] * (frames - 1 - len(curve)))

    def _run_networks(
        self, current: _EmbeddedFrames, previous: _EmbeddedFrames | None, first: _EmbeddedFrames
    ) -> dict[str, Any]:
        values: dict[str, Any] = {}
        lpips, frames = self.networks.lpips, current.frame_set.frames
        if lpips and self.has_per_frame:
            values["lpips_to_per_frame"] = float(lpips(frames[-1:], frames[1:2])[0])
        if previous is not None:
            if lpips:
                values["lpips"] = lpips(previous.frame_set.frames, frames)
            for name, vectors in current.embeddings.items():
                values[name] = consistency(vectors, previous.embeddings[name], first.embeddings[name])
        return values

    def _measure_fidelity(self, frames: Frames) -> dict[str, Any]:
        values: dict[str, Any] = {"sharpness": sharpness(frames)}
        if self.quick:
            return values
        values["energy"] = fine_energy(frames)
        values["gradients"] = gradient_products(frames)
        values["ssim"] = np.append(1, ssim_luma(frames[:1], frames[1:]))
        if self.has_per_frame:
            reference, output = frames[1:2], frames[-1:]
            values["psnr"] = float(psnr(output, reference)[0])
            values["colour_shift"] = float(np.abs(output.mean((2, 3)) - reference.mean((2, 3))).mean())
        return values

    def _measure_pair(
        self, previous: FrameSet, moment: Moment, forward: Flow, meter: PoppingMeter
    ) -> dict[str, Any]:
        flow, current = self._flow, moment.current
        before, now = previous.frames, current.frames
        backward = flow(current, previous)
        pair = pair_flow(forward, backward)
        maps = error_maps(before, now, pair)
        values: dict[str, Any] = {
            "e_warp": pair.mean_error(maps),
            "visible": int(np.count_nonzero(pair.visible)) / pair.visible.size,
            "heat": cv2.resize(maps[1], _HEAT_GRID[::-1], interpolation=cv2.INTER_AREA),
            **meter.add(current.index, before, now, pair),
        }
        if self.quick:
            return values
        values["change"] = np.array(list(map(mean_distance, now, before)))
        if oldest := moment.oldest:
            pair = pair_flow(flow(oldest, current), flow(current, oldest))
            values["e_warp_8"] = warp_error(oldest.frames, now, pair)
        values["near"] = values["far"] = warp_error(now, before, pair_flow(backward, forward), "absolute")
        if (first := moment.first) is not previous:
            pair = pair_flow(flow(current, first), flow(first, current))
            values["far"] = warp_error(now, first.frames, pair, "absolute")
        filmed, *stylized = map(farneback, before, now)
        values["tof"] = np.array([0, *(_mean_length(one - filmed) for one in stylized)])
        return values


def consistency(current: Embeddings, previous: Embeddings, first: Embeddings) -> NDArray[np.float32]:
    """Return ½(cos(current, previous) + cos(current, first)), with negative cosines as 0 (VBench), [V]."""
    total = (current * previous).sum(1).clip(min=0) + (current * first).sum(1).clip(min=0)
    return np.asarray(total / 2, np.float32)


def farneback(first: Frames, second: Frames) -> Flow:
    """Return the flow that defines tOF, between two RGB images in [0, 1], [3, H, W].

    The parameters and the 8-bit grey are those of Chu et al. 2020 (TecoGAN).
    """
    greys = []
    for image in (first, second):
        planes = [to_uint8(plane) for plane in image]
        greys.append(cv2.cvtColor(cv2.merge(planes), cv2.COLOR_RGB2GRAY))
    flow = np.zeros((*first.shape[1:], 2), np.float32)
    return np.asarray(cv2.calcOpticalFlowFarneback(greys[0], greys[1], flow, 0.5, 3, 15, 3, 5, 1.2, 0))


def _mean_length(flow: Flow) -> float:
    return float(np.sqrt(np.square(flow[..., 0]) + np.square(flow[..., 1])).mean())
