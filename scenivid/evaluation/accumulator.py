"""Running sums over a video: what one frame and one pair of frames add to each metric."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.evaluation.fidelity import (
    Gradients,
    Values,
    fine_energy,
    gradients,
    psnr,
    sharpness,
    ssim_luma,
)
from scenivid.evaluation.warping import Flow, Frames, masked_error, pair_flow, warp_error
from scenivid.motion.farneback import farneback

HEAT_GRID = (18, 32)
"""Rows and columns of the map of where it flickers."""
APART = 8
"""Distance, in frames, of the pairs in e_warp_8: it shows slow boiling and drift, which neighbours hide."""
PAIR_METRICS = ("e_warp", "e_warp_8", "near", "far", "tof", "change", "lpips", "clip", "dino")
"""e_warp_8: as e_warp, of (t, t−8); near, far: L1 error of (t, t−1) and (t, first); change, lpips: between
neighbours."""


Vectors = NDArray[np.float32]
"""Vectors of unit length, [V, D]."""


@dataclass(frozen=True)
class MetricNetworks:
    """The networks that judge frames; None where weights or a package are missing."""

    lpips: Callable[[Frames, Frames], Values] | None = None
    clip: Callable[[Frames], Vectors] | None = None
    dino: Callable[[Frames], Vectors] | None = None

    @property
    def seeing(self) -> dict[str, Callable[[Frames], Vectors]]:
        """The networks that embed single frames, by name."""
        return {name: see for name, see in (("clip", self.clip), ("dino", self.dino)) if see is not None}


@dataclass(frozen=True, eq=False)
class Shown:
    """One instant of every video, and what its successors compare it with."""

    frames: Frames
    """[V, 3, H, W]; the first is the source, the last the output."""
    embedded: Mapping[str, Vectors]
    """The frames' embeddings by 'clip' and 'dino', as far as these are there."""
    index: int
    """Frame number."""
    opening: Shown | None = None
    """The first instant of the shot; None where this is it."""

    @property
    def first(self) -> Shown:
        """The first instant of the shot."""
        return self.opening or self


FlowBetween = Callable[[Shown, Shown], Flow]
"""Flow of the source from one instant to another."""


@dataclass
class Tally:
    """Grows by one number a pair and metric; everything else is a sum."""

    names: tuple[str, ...]
    """'source', maybe 'per_frame', 'output'."""
    curves: dict[str, dict[str, list[float | None]]] = field(init=False)
    frames: int = 0
    visible: list[float] = field(default_factory=list)
    sharpness: Values = field(init=False)
    """Σ over frames of each video's mean absolute gradient, [V]."""
    energy: Values = field(init=False)
    """Σ over frames of each video's high-frequency energy, [V]."""
    gradients: dict[str, Gradients] = field(init=False)
    ssim: Values = field(init=False)
    """Σ SSIM of luma to the source, [V]."""
    psnr: float = 0.0
    """Σ PSNR of the output to the per-frame result."""
    lpips: float = 0.0
    """Σ LPIPS of the output to the per-frame result."""
    colour: float = 0.0
    """Σ mean |difference of mean colour| between the output and the per-frame result."""
    heat: NDArray[np.float64] = field(init=False)

    def __post_init__(self) -> None:
        self.curves = {metric: {name: [] for name in self.names} for metric in PAIR_METRICS}
        self.sharpness, self.energy, self.ssim = (np.zeros(len(self.names)) for _ in range(3))
        self.gradients = {name: Gradients() for name in self.names}
        self.heat = np.zeros(HEAT_GRID)

    def add_frame(self, frames: Frames, networks: MetricNetworks) -> None:
        """The guards, which look at one instant: [V, 3, H, W]."""
        self.frames += 1
        source = frames[:1]
        self.sharpness += sharpness(frames)
        self.energy += fine_energy(frames)
        self.ssim[0] += 1
        self.ssim[1:] += ssim_luma(source, frames[1:])
        for name, sums in zip(self.names, gradients(frames), strict=True):
            self.gradients[name] += sums
        if "per_frame" in self.names:
            reference, output = frames[1:2], frames[-1:]
            self.psnr += float(psnr(output, reference)[0])
            self.colour += float(np.abs(output.mean((2, 3)) - reference.mean((2, 3))).mean())
            if networks.lpips:
                self.lpips += float(networks.lpips(output, reference)[0])

    def add_pair(
        self,
        before: Shown,
        now: Shown,
        flow: FlowBetween,
        networks: MetricNetworks,
        long_before: Shown | None = None,
    ) -> None:
        """What two neighbours of one shot show, and the frame `APART` frames before, where there is one."""
        onward, back = flow(before, now), flow(now, before)
        lai, near = pair_flow(onward, back), pair_flow(back, onward)
        self.visible.append(lai.share)
        error = masked_error(before.frames, now.frames, lai)
        self._extend("e_warp", error.mean)
        self.heat += cv2.resize(error.map[1], HEAT_GRID[::-1], interpolation=cv2.INTER_AREA)

        apart = None
        if long_before is not None:
            onward, back = flow(long_before, now), flow(now, long_before)
            apart = warp_error(long_before.frames, now.frames, pair_flow(onward, back))
        self._extend("e_warp_8", apart)

        l1 = warp_error(now.frames, before.frames, near, norm="absolute")
        self._extend("near", l1)
        if now.first is not before:
            far = pair_flow(flow(now, now.first), flow(now.first, now))
            l1 = warp_error(now.frames, now.first.frames, far, norm="absolute")
        self._extend("far", l1)

        motion = farneback(before.frames, now.frames)
        self._extend("tof", np.sqrt(np.square(motion - motion[:1]).sum(3)).mean((1, 2)))
        self._extend("change", np.abs(now.frames - before.frames).mean((1, 2, 3)))
        self._extend("lpips", networks.lpips(before.frames, now.frames) if networks.lpips else None)
        for metric in ("clip", "dino"):
            there = metric in now.embedded
            vectors = [shown.embedded[metric] for shown in (now, before, now.first) if there]
            self._extend(metric, consistency(*vectors) if there else None)

    def add_gap(self) -> None:
        """Record a cut, across which neighbours aren't compared."""
        for metric in PAIR_METRICS:
            self._extend(metric, None)

    def _extend(self, metric: str, values: NDArray[Any] | None) -> None:
        plain: Sequence[float | None] = [None] * len(self.names) if values is None else values.tolist()
        for name, value in zip(self.names, plain, strict=True):
            self.curves[metric][name].append(value)


def consistency(now: Vectors, before: Vectors, first: Vectors) -> Vectors:
    """½(cos(now, before) + cos(now, first)) of unit vectors, negative cosines as 0 (VBench); [V]."""
    both = (now * before).sum(1).clip(min=0) + (now * first).sum(1).clip(min=0)
    return np.asarray(both / 2, np.float32)
