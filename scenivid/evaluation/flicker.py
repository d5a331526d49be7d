"""Flicker of a whole video, measured on files, frame by frame in bounded memory.

Definitions and sources stand at each metric; the flow is always that of the source video.
"""

from __future__ import annotations

import logging
import time
from collections import deque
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
from scenivid.evaluation.accumulator import APART, FlowBetween, MetricNetworks, Shown, Tally
from scenivid.evaluation.lockstep import Window, open_lockstep
from scenivid.evaluation.results import FlickerReport
from scenivid.evaluation.summary_rows import summarise
from scenivid.evaluation.warping import Flow, Frames, to_flow
from scenivid.machine.devices import is_cpu, resolve_device
from scenivid.machine.lazy import torch
from scenivid.motion.dis import Dis
from scenivid.motion.estimators import open_estimator
from scenivid.stages.analyse.cuts import CutDetector

_log = logging.getLogger(__name__)


_SMALLEST = 32  # pixels; DIS and SSIM need no less


@dataclass(frozen=True)
class FlickerSettings:
    """How flicker is measured."""

    flow: str = "dis"
    """'dis', 'raft-small', 'raft-large' or 'auto'."""
    flow_weights: Path | None = None
    device: str = "auto"
    start: Fraction | None = None
    """Where the source begins, in seconds, as given to stylize; the others are read from their beginning."""
    duration: Fraction | None = None
    max_frames: int | None = None
    long_side: int | None = None
    """Shrink larger frames to this before measuring; None measures every pixel."""
    perceptual: bool = True
    """LPIPS, CLIP and DINO where their weights are available."""
    download: bool = True
    """Fetch published weights that are not cached yet."""


def evaluate_flicker(
    source: Path | str,
    styled: Path | str,
    per_frame: Path | str | None = None,
    settings: FlickerSettings | None = None,
    progress: Callable[[int, int | None], None] | None = None,
    exact: Callable[[int, int], Any] | None = None,
) -> FlickerReport:
    """Measure the flicker of `styled`, made from `source`; `per_frame` is the result without coherence.

    Each is a video file or a folder of frames.

    Args:
        progress: gets frames done and frames expected.
        exact: true flow from frame i to frame j of the source, a tensor or an array, [1, 2, H, W] in pixels,
            where it is known (a rendered clip); used in place of `settings.flow`.

    Raises:
        InputError: a video can't be read.
        DataError: the videos differ in size or number of frames, or are too small or short to measure.
        ConfigError: no such flow or device.
        CheckpointError: the flow's weights can't be had.
    """
    settings = settings or FlickerSettings()
    began = time.perf_counter()
    device = "cpu" if is_cpu(settings.device) else resolve_device(settings.device)
    source, styled = Path(source), Path(styled)
    per_frame = None if per_frame is None else Path(per_frame)
    videos = [source, styled] if per_frame is None else [source, per_frame, styled]
    names = ("source", "output") if per_frame is None else ("source", "per_frame", "output")
    window = Window(settings.start, settings.duration, settings.max_frames, settings.long_side)
    tally, detector = Tally(names), CutDetector()
    last: Shown | None = None
    shot: deque[Shown] = deque(maxlen=APART)
    with open_lockstep(videos, window) as together:
        height, width = together.size
        if min(height, width) < _SMALLEST:
            raise DataError(
                f"frames of {width}×{height} are too small to measure: at least {_SMALLEST}×{_SMALLEST} is "
                "needed"
            )
        name, flow = ("exact", _exactly(exact)) if exact else _estimated(settings, device)
        networks = _load_networks(settings, device)
        for moment in together:
            frames = moment.frames
            cut = detector.cuts(moment.original)[0]
            tally.add_frame(frames, networks)
            embedded = {name: see(frames) for name, see in networks.seeing.items()}
            if last is None or cut:
                shot.clear()
                now = Shown(frames, embedded, moment.index)
            else:
                now = Shown(frames, embedded, moment.index, opening=last.first)
                long_before = shot[0] if len(shot) == APART else None
                tally.add_pair(last, now, flow, networks, long_before)
            if last is not None and cut:
                tally.add_gap()
            last = now
            shot.append(now)
            if progress is not None:
                progress(moment.index + 1, together.expected)
    if tally.frames < 2:
        raise DataError(f"{styled} has only one frame: measuring flicker needs at least two")
    return summarise(
        tally,
        networks,
        paths=(source, styled, per_frame),
        size=(height, width),
        flow=name,
        window=window,
        seconds=time.perf_counter() - began,
    )


def _load_networks(settings: FlickerSettings, device: torch.device | str) -> MetricNetworks:
    """Those that are wanted and can be had here."""
    if not settings.perceptual:
        return MetricNetworks()
    if find_spec("torch") is None:
        _log.info('not measured: LPIPS, CLIP, DINO; for these, pip install "scenivid[eval]"')
        return MetricNetworks()
    from scenivid.evaluation.networks import load_networks

    return load_networks(torch.device(device), settings.download)


def _estimated(settings: FlickerSettings, device: torch.device | str) -> tuple[str, FlowBetween]:
    estimator = open_estimator(settings.flow, device, settings.flow_weights)
    if estimator is None:
        raise ConfigError("measuring flicker needs optical flow: choose dis, raft-small, raft-large or auto")
    if isinstance(estimator, Dis):
        return estimator.name, lambda one, other: estimator.between(_grey(one.frames), _grey(other.frames))

    def between(one: Shown, other: Shown) -> Flow:
        pair = (torch.from_numpy(shown.frames[:1]).to(device) for shown in (one, other))
        return to_flow(estimator(*pair).cpu())

    return estimator.name, between


def _grey(frames: Frames) -> NDArray[np.uint8]:
    """8-bit luma of the source."""
    red, green, blue = frames[0]
    return np.asarray(cv2.convertScaleAbs(0.299 * red + 0.587 * green + 0.114 * blue, alpha=255), np.uint8)


def _exactly(exact: Callable[[int, int], Any]) -> FlowBetween:
    return lambda one, other: to_flow(exact(one.index, other.index))
