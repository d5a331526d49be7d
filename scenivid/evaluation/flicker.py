"""Measures the flicker of a stylized video, on all cores and in bounded memory.

docs/metrics.md defines the metrics. The optical flow is always that of the source video.
"""

from __future__ import annotations

import logging
import time
from collections.abc import Callable, Iterable
from contextlib import closing
from dataclasses import dataclass, fields, replace
from fractions import Fraction
from importlib.util import find_spec
from math import ceil, prod
from pathlib import Path
from typing import Any

import numpy as np

from scenivid.engine.keywords import check_keywords, convert_times, keywords_in_errors
from scenivid.errors import ConfigError, DataError
from scenivid.evaluation.accumulator import MetricAccumulator, MetricNetworks
from scenivid.evaluation.drift import DriftMeter
from scenivid.evaluation.lockstep import (
    FlowFunction,
    FrameSet,
    LockstepReader,
    Window,
    dis_flow,
    open_lockstep,
)
from scenivid.evaluation.report import write_report
from scenivid.evaluation.results import FlickerReport
from scenivid.evaluation.summary import summarise
from scenivid.evaluation.sync import SyncChecker
from scenivid.evaluation.warping import Flow, to_flow
from scenivid.machine.arguments import convert_flag_fields, convert_path_fields
from scenivid.machine.cores import Threads, available_cores, use_threads
from scenivid.machine.devices import is_cpu, resolve_device
from scenivid.machine.lazy import torch
from scenivid.motion.dis import Dis
from scenivid.motion.estimators import open_estimator
from scenivid.options import Option
from scenivid.stages.pipeline import parallel_map
from scenivid.video.frame_clock import FrameClock

_log = logging.getLogger(__name__)
_MIN_SIDE = 32
"""The smallest side, in pixels, that DIS and SSIM accept."""
_PIXELS_AT_ONCE = 16 * 1920 * 1080
"""Limits the frames that are measured at the same time, and so the memory, on a machine with many cores."""
_QUICK_PIXELS = 6 * 1920 * 1080
"""A quick run measures as many pairs as have this many pixels: 24 at 540p."""
_QUICK_PAIRS = 16, 96
"""The fewest and the most pairs that it measures."""
_SYNC_FRAMES = 32
"""Consecutive frames that it also reads at one and at two thirds of the video, to find an offset in time."""
_LONG_RUN_PIXELS = 20 * _QUICK_PIXELS
"""From this many pixels in all frames, a full run takes minutes."""
_GOLDEN_RATIO = (1 + 5**0.5) / 2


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
    quick: bool = False
    """Measure only the verdict's figures, E_warp, popping, lag and sharpness, on a sample of the frames."""
    tone_map: str = "auto"
    """The curve from HDR to SDR, as given to stylize."""
    order: str = "auto"
    """The order of an image sequence, as given to stylize."""
    end: Fraction | None = None
    """In place of `duration`, as given to stylize."""

    def __post_init__(self) -> None:
        convert_times(self)
        convert_flag_fields(self, FlickerSettings)
        convert_path_fields(self, FlickerSettings)
        for name in "max_frames", "long_side":
            if (value := getattr(self, name)) is not None:
                object.__setattr__(self, name, Option("Measurement", "integer").check(name, value))


def evaluate_flicker(
    source: Path | str,
    styled: Path | str,
    per_frame: Path | str | None = None,
    settings: FlickerSettings | None = None,
    progress: Callable[[int, int | None], None] | None = None,
    exact: Callable[[int, int], Any] | None = None,
    *,
    report: Path | str | None = None,
    **options: Any,
) -> FlickerReport:
    """Measure the flicker of `styled`, which was stylized from `source`. Each is a video or image sequence.

    Videos of different sizes are measured at the smallest, and frames are matched as in `deflicker_video`.

    Args:
        per_frame: the same style without deflickering, as a baseline.
        progress: receives the number of frames done, and the total if it is known.
        exact: returns the ground-truth flow from frame i to frame j of the source, as a tensor or an array,
            [1, 2, H, W] in pixels. It replaces `settings.flow`, for rendered clips.
        report: a folder into which to write the HTML report.
        **options: fields of `FlickerSettings`, such as `quick=True`; they override `settings`.

    Raises:
        InputError: a video can't be read.
        DataError: the videos differ much in shape or length, or are too small or short to measure.
        ConfigError: the flow estimator or the device is unknown, or `quick` is given a pipe.
        CheckpointError: the flow estimator's weights are not available.
        OutputError: the report can't be written.
    """
    settings = settings or FlickerSettings()
    check_keywords(options, [item.name for item in fields(settings)], "FlickerSettings")
    with keywords_in_errors():
        result = measure_flicker(source, styled, per_frame, replace(settings, **options), progress, exact)
    if report is not None:
        write_report(result, Path(report))
    return result


def measure_flicker(
    source: Path | str,
    styled: Path | str,
    per_frame: Path | str | None,
    settings: FlickerSettings,
    progress: Callable[[int, int | None], None] | None = None,
    exact: Callable[[int, int], Any] | None = None,
) -> FlickerReport:
    """As `evaluate_flicker`, but its errors name the flags of the command line."""
    started = time.perf_counter()
    device = "cpu" if is_cpu(settings.device) else resolve_device(settings.device)
    given = {"source": source, "per_frame": per_frame, "output": styled}
    paths = {name: Path(path) for name, path in given.items() if path is not None}
    window = Window(**{item.name: getattr(settings, item.name) for item in fields(Window)})
    start, duration = FrameClock(Path(source), window.reading).span(
        window.start, window.duration, settings.end
    )
    window = replace(window, start=start, duration=duration)
    with open_lockstep(list(paths.values()), window) as reader:
        height, width = reader.size
        if min(height, width) < _MIN_SIDE:
            raise DataError(
                f"frames of {width}×{height} are too small to measure: at least {_MIN_SIDE}×{_MIN_SIDE} is "
                "needed"
            )
        flow_name, flow = _open_flow(settings, device, exact)
        sync = SyncChecker()
        drift = DriftMeter(len(paths), reader.rate_hz, flow)
        frame_sets, chosen = _choose_frames(reader, sync, drift, settings.quick)
        total = len(chosen) if chosen else reader.length or reader.expected
        metrics = MetricAccumulator(tuple(paths), flow, _load_networks(settings, device), settings.quick)
        cores = available_cores()
        # A network uses all cores by itself, and a caller's function need not be thread-safe.
        workers = min(cores, ceil(_PIXELS_AT_ONCE / (height * width))) if flow_name == Dis.name else 1
        moments = metrics.pair_up(frame_sets, chosen)
        serial = (metrics.measure(moment) for moment in moments)
        measurements = parallel_map(metrics.measure, moments, workers) if workers > 1 else serial
        with use_threads(Threads(workers, cores, 1)), closing(measurements):
            for measurement in measurements:
                metrics.add(measurement)
                if progress is not None:
                    progress(metrics.frames, total)
        metrics.extend_curves(reader.length or 0)
    if metrics.frames < 2:
        raise DataError(f"{paths['output']} has only one frame: measuring flicker needs at least two")
    return summarise(metrics, drift, paths, reader, sync, flow_name, window, time.perf_counter() - started)


def spread_pairs(frames: int, count: int) -> set[int]:
    """The indices of the frames of `count` consecutive pairs, one from each of as many equal parts.

    Their places within the parts vary, or they could all meet the same phase of a codec or of `--twos`.
    """
    if frames <= count + 1:
        return set(range(frames))
    parts = np.array_split(np.arange(frames - 1), count)
    starts = [int(part[int(len(part) * (number * _GOLDEN_RATIO % 1))]) for number, part in enumerate(parts)]
    return {*starts, *(start + 1 for start in starts)}


def _choose_frames(
    reader: LockstepReader, sync: SyncChecker, drift: DriftMeter, quick: bool
) -> tuple[Iterable[FrameSet], set[int] | None]:
    """The arguments of `MetricAccumulator.pair_up`. `sync` and `drift` see the frames as they are read."""
    pixels = prod(reader.size)
    if not quick:
        if pixels * (reader.length or 0) > _LONG_RUN_PIXELS:
            _log.info("measuring all %d frames; --quick gives the main figures much sooner", reader.length)
        return drift.watch(sync.watch(reader)), None
    if reader.length is None:
        raise ConfigError("--quick needs files, whose length is known: save the pipe first, or omit --quick")
    indices = spread_pairs(reader.length, int(np.clip(_QUICK_PIXELS // pixels, *_QUICK_PAIRS)))
    with_earlier = indices | {index - 1 for index in indices if index}
    thirds = (1, 2, 3) if reader.surplus else (1, 2)  # lost frames show at the end
    starts = (max(0, third * reader.length // 3 - _SYNC_FRAMES // 2) for third in thirds)
    runs = (range(start, min(start + _SYNC_FRAMES, reader.length)) for start in starts)
    samples = drift.choose_frames(reader.length)
    selected = reader.select(with_earlier.union(samples, *runs))
    frame_sets = drift.watch(sync.watch(selected), samples)
    return (one for one in frame_sets if one.index in with_earlier), indices


def _load_networks(settings: FlickerSettings, device: torch.device | str) -> MetricNetworks:
    if settings.quick or not settings.perceptual or find_spec("torch") is None:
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
        return estimator.name, dis_flow(estimator)

    def estimate(first: FrameSet, second: FrameSet) -> Flow:
        pair = (torch.from_numpy(frame_set.frames[:1]).to(device) for frame_set in (first, second))
        return to_flow(estimator(*pair).cpu())

    return estimator.name, estimate
