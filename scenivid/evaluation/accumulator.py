"""Accumulates the flicker and fidelity metrics of two or three (V) videos, one frame at a time.

The first video is the source and the last is the output. With three, the second is the per-frame result.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.evaluation.fidelity import Values, fine_energy, gradient_products, psnr, sharpness, ssim_luma
from scenivid.evaluation.lockstep import FrameSet
from scenivid.evaluation.popping import PoppingMeter
from scenivid.evaluation.warping import Flow, Frames, error_maps, pair_flow, warp_error

Embeddings = NDArray[np.float32]
"""Unit vectors, [V, D]."""
FlowFunction = Callable[[FrameSet, FrameSet], Flow]
"""Returns the source's flow from one frame to another."""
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
class _EmbeddedFrames(FrameSet):
    embeddings: Mapping[str, Embeddings]
    """By 'clip' and 'dino', for the networks that are available."""


class MetricAccumulator:
    """Collects each video's flicker metrics per pair of frames, and sums its fidelity metrics over frames."""

    def __init__(self, videos: tuple[str, ...], flow: FlowFunction, networks: MetricNetworks) -> None:
        """`videos` are the names 'source', optionally 'per_frame', and 'output'."""
        self.videos, self.networks, self.has_per_frame = videos, networks, "per_frame" in videos
        self.frames = 0
        self.curves = {metric: {video: list[float | None]() for video in videos} for metric in _PAIR_METRICS}
        """Metric → video → one value for each pair of neighbouring frames; None if it wasn't measured."""
        self.visible: list[float] = []
        """The fraction of pixels that count in e_warp, for each pair within a shot."""
        self.sharpness, self.energy, self.gradients, self.ssim = np.zeros((4, len(videos)))
        """Sums of `sharpness`, `fine_energy`, `gradient_products` and SSIM to the source, each [V]."""
        self.psnr = self.lpips = self.colour_shift = 0.0
        """Sums of PSNR, LPIPS and the difference of mean colours, of the output to the per-frame result."""
        self.heat = np.zeros(_HEAT_GRID)
        """Sum of the warping error maps of the second video."""
        self.meter = PoppingMeter(len(videos))
        self._flow, self._recent = flow, deque[_EmbeddedFrames](maxlen=_LONG_GAP)
        self._shot_start: _EmbeddedFrames | None = None

    def add(self, frame_set: FrameSet, cut: bool) -> None:
        """Measure the next frame of each video. If `cut`, a shot begins and no pair spans the cut."""
        frames, encoders = frame_set.frames, {"clip": self.networks.clip, "dino": self.networks.dino}
        self._add_fidelity(frames)
        embeddings = {name: encode(frames) for name, encode in encoders.items() if encode}
        current = _EmbeddedFrames(frame_set.index, frame_set.original, frames, embeddings)
        if self._shot_start is not None:
            values = {} if cut else self._measure_pair(self._shot_start, self._recent[-1], current)
            for metric, curves in self.curves.items():
                row: Sequence[float | None] = (
                    values[metric].tolist() if metric in values else [None] * len(curves)
                )
                for curve, value in zip(curves.values(), row, strict=True):
                    curve.append(value)
        if self._shot_start is None or cut:
            self._shot_start = current
            self._recent.clear()
        self._recent.append(current)

    def _add_fidelity(self, frames: Frames) -> None:
        self.frames += 1
        self.sharpness += sharpness(frames)
        self.energy += fine_energy(frames)
        self.gradients += gradient_products(frames)
        self.ssim[0] += 1
        self.ssim[1:] += ssim_luma(frames[:1], frames[1:])
        if self.has_per_frame:
            reference, output = frames[1:2], frames[-1:]
            self.psnr += float(psnr(output, reference)[0])
            self.colour_shift += float(np.abs(output.mean((2, 3)) - reference.mean((2, 3))).mean())
            if self.networks.lpips:
                self.lpips += float(self.networks.lpips(output, reference)[0])

    def _measure_pair(
        self, first: _EmbeddedFrames, previous: _EmbeddedFrames, current: _EmbeddedFrames
    ) -> dict[str, NDArray[Any]]:
        """Return the flicker metrics of two consecutive frames, one per video; `first` begins their shot."""
        flow, before, now = self._flow, previous.frames, current.frames
        forward, backward = flow(previous, current), flow(current, previous)
        pair = pair_flow(forward, backward)
        maps = error_maps(before, now, pair)
        self.visible.append(float(pair.visible.mean()))
        self.heat += cv2.resize(maps[1], _HEAT_GRID[::-1], interpolation=cv2.INTER_AREA)
        values: dict[str, NDArray[Any]] = {"e_warp": pair.mean_error(maps)}
        values |= self.meter.add(current.index, before, now, pair)
        values["change"] = np.abs(now - before).mean((1, 2, 3))
        if len(self._recent) == _LONG_GAP:
            oldest = self._recent[0]
            pair = pair_flow(flow(oldest, current), flow(current, oldest))
            values["e_warp_8"] = warp_error(oldest.frames, now, pair)
        values["near"] = values["far"] = warp_error(now, before, pair_flow(backward, forward), "absolute")
        if first is not previous:
            pair = pair_flow(flow(current, first), flow(first, current))
            values["far"] = warp_error(now, first.frames, pair, "absolute")
        motion = np.stack([farneback(*images) for images in zip(before, now, strict=True)])
        values["tof"] = np.sqrt(np.square(motion - motion[:1]).sum(3)).mean((1, 2))
        if self.networks.lpips:
            values["lpips"] = self.networks.lpips(before, now)
        for name, vectors in current.embeddings.items():
            values[name] = consistency(vectors, previous.embeddings[name], first.embeddings[name])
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
        planes = [cv2.convertScaleAbs(plane, alpha=255) for plane in image.clip(0, 1)]
        greys.append(cv2.cvtColor(cv2.merge(planes), cv2.COLOR_RGB2GRAY))
    flow = np.zeros((*first.shape[1:], 2), np.float32)
    return np.asarray(cv2.calcOpticalFlowFarneback(greys[0], greys[1], flow, 0.5, 3, 15, 3, 5, 1.2, 0))
