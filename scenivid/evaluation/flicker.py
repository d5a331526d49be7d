"""Measures the flicker of a stylized video, frame by frame and in bounded memory.

docs/metrics.md defines the metrics. The optical flow is always that of the source video.
"""

from __future__ import annotations

import logging
import time
from collections.abc import Callable
from dataclasses import dataclass
from fractions import Fraction
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.errors import ConfigError, DataError
from scenivid.evaluation.accumulator import FlowFunction, MetricAccumulator, MetricNetworks
from scenivid.evaluation.lockstep import FrameSet, Window, open_lockstep
from scenivid.evaluation.results import FlickerReport
from scenivid.evaluation.summary import summarise
from scenivid.evaluation.warping import Flow, to_flow
from scenivid.imaging.colour import LUMA_601
from scenivid.machine.devices import is_cpu, resolve_device
from scenivid.machine.lazy import torch
from scenivid.motion.dis import Dis
from scenivid.motion.estimators import open_estimator
from scenivid.stages.analyse.cuts import CutDetector

_log = logging.getLogger(__name__)
_MIN_SIDE = 32
"""The smallest side, in pixels, that DIS and SSIM accept."""


@dataclass(frozen=True)
class FlickerSettings:
    """The options of `evaluate_flicker`."""

    flow: str = "dis"
    """The optical flow estimator: 'dis', 'raft-small', 'raft-large' or 'auto'."""
    flow_weights: Path | None = None
    device: str = "auto"
    start: Fraction | None = None
    """Where the source begins, in seconds, as given to stylize; the others are read from their beginning."""
    duration: Fraction | None = None
    max_frames: int | None = None
    long_side: int | None = None
    """Larger frames are downscaled to this longer side before measuring; None measures every pixel."""
    perceptual: bool = True
    """Whether to measure LPIPS, CLIP and DINO, if their weights are available."""
    download: bool = True
    """Whether to download published weights that are not cached yet."""


def evaluate_flicker(
    source: Path | str,
    styled: Path | str,
    per_frame: Path | str | None = None,
    settings: FlickerSettings | None = None,
    progress: Callable[[int, int | None], None] | None = None,
    exact: Callable[[int, int], Any] | None = None,
) -> FlickerReport:
    """Measure the flicker of `styled`, which was stylized from `source`. Each is a video or image sequence.

    Args:
        per_frame: the same style without deflickering, as a baseline.
        progress: receives the number of frames done, and the total if it is known.
        exact: returns the ground-truth flow from frame i to frame j of the source, as a tensor or an array,
            [1, 2, H, W] in pixels. It replaces `settings.flow`, for rendered clips.

    Raises:
        InputError: a video can't be read.
        DataError: the videos differ in size or number of frames, or are too small or short to measure.
        ConfigError: the flow estimator or the device is unknown.
        CheckpointError: the flow estimator's weights are not available.
    """
    settings, started = settings or FlickerSettings(), time.perf_counter()
    device = "cpu" if is_cpu(settings.device) else resolve_device(settings.device)
    given = {"source": source, "per_frame": per_frame, "output": styled}
    paths = {name: Path(path) for name, path in given.items() if path is not None}
    window = Window(settings.start, settings.duration, settings.max_frames, settings.long_side)
    with open_lockstep(list(paths.values()), window) as reader:
        height, width = reader.size
        if min(height, width) < _MIN_SIDE:
            raise DataError(
                f"frames of {width}×{height} are too small to measure: at least {_MIN_SIDE}×{_MIN_SIDE} is "
                "needed"
            )
        flow_name, flow = _open_flow(settings, device, exact)
        metrics = MetricAccumulator(tuple(paths), flow, _load_networks(settings, device))
        detector = CutDetector()
        for frame_set in reader:
            metrics.add(frame_set, detector.cuts(frame_set.original)[0])
            if progress is not None:
                progress(frame_set.index + 1, reader.expected)
    if metrics.frames < 2:
        raise DataError(f"{paths['output']} has only one frame: measuring flicker needs at least two")
    return summarise(metrics, paths, reader.size, flow_name, window, time.perf_counter() - started)


def _load_networks(settings: FlickerSettings, device: torch.device | str) -> MetricNetworks:
    if not settings.perceptual:
        return MetricNetworks()
    if find_spec("torch") is None:
        _log.info('not measured: LPIPS, CLIP, DINO; for these, pip install "scenivid[eval]"')
        return MetricNetworks()
    from scenivid.evaluation.networks import load_networks

    return load_networks(torch.device(device), settings.download)


def _open_flow(
    settings: FlickerSettings, device: torch.device | str, exact: Callable[[int, int], Any] | None
) -> tuple[str, FlowFunction]:
    """Return the name of the flow estimator for the report, and the function that runs it."""
    if exact:
        return "exact", lambda first, second: to_flow(exact(first.index, second.index))
    estimator = open_estimator(settings.flow, device, settings.flow_weights, download=settings.download)
    if estimator is None:
        raise ConfigError("measuring flicker needs optical flow: choose dis, raft-small, raft-large or auto")
    if isinstance(estimator, Dis):
        return estimator.name, lambda first, second: estimator.between(
            _source_luma(first), _source_luma(second)
        )

    def estimate(first: FrameSet, second: FrameSet) -> Flow:
        pair = (torch.from_numpy(frame_set.frames[:1]).to(device) for frame_set in (first, second))
        return to_flow(estimator(*pair).cpu())

    return estimator.name, estimate


def _source_luma(frame_set: FrameSet) -> NDArray[np.uint8]:
    red, green, blue = (weight * plane for weight, plane in zip(LUMA_601, frame_set.frames[0], strict=True))
    return np.asarray(cv2.convertScaleAbs(red + green + blue, alpha=255), np.uint8)
