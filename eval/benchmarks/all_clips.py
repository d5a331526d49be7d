"""The figures of `scenivid eval flicker` for `scene` and `anime`, on whole clips."""

from __future__ import annotations

import multiprocessing
import os
import shutil
from collections.abc import Collection, Iterator, Mapping
from concurrent.futures import Executor, ProcessPoolExecutor, as_completed
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any
from unittest.mock import patch

import scenivid
from benchmarks.clips import CHOSEN, Clips
from benchmarks.results import (
    EVERY_FRAME,
    PER_FRAME,
    REAL_SKY,
    SCENE_EVERY_FRAME,
    SCENE_PER_FRAME,
    SOURCE,
    STYLES,
    VERDICTS,
    Row,
    column_name,
)
from scenivid.evaluation.accumulator import MetricAccumulator, MetricNetworks
from scenivid.evaluation.drift import DriftMeter
from scenivid.evaluation.lockstep import Window, dis_flow, open_lockstep
from scenivid.evaluation.summary import verdict_rows
from scenivid.evaluation.verdict import find_instabilities
from scenivid.machine.cores import allocate_threads, available_cores, use_threads
from scenivid.motion.dis import Dis

_MAX_WORKERS = 4
"""Each needs the memory of a whole run."""
_WITHOUT_INBETWEENS = {"style": "anime", "quality": "best", "inference_size": 540}
_VARIANTS: dict[str, dict[str, Any]] = {
    **{style: {"style": style} for style in STYLES},
    EVERY_FRAME: _WITHOUT_INBETWEENS,
    PER_FRAME: _WITHOUT_INBETWEENS | {"consistency": 0},
    SCENE_EVERY_FRAME: _WITHOUT_INBETWEENS | {"style": "scene"},
    SCENE_PER_FRAME: _WITHOUT_INBETWEENS | {"style": "scene", "consistency": 0},
    REAL_SKY: {"style": "anime", "sky": "keep"},
}


def clip_rows(clips: Clips, frames: int | None, done: Collection[str]) -> Iterator[tuple[str, Row]]:
    """Render and measure each clip that isn't `done`, one on each core.

    Raises:
        ExceptionGroup: some clips failed. All others have been yielded.
    """
    sources = {name: clips.original(name, frames) for name in CHOSEN if name not in done}
    # With the small clips last, the workers finish at about the same time.
    names = sorted(sources, key=lambda name: -_count_pixels(sources[name]))
    errors = []
    with open_workers() as workers:
        jobs = {workers.submit(measure_clip, name, sources[name], clips.kept): name for name in names}
        for job in as_completed(jobs):
            if error := job.exception():
                error.add_note(f"clip: {jobs[job]}")
                errors.append(error)
            else:
                yield jobs[job], job.result()
    if errors:
        raise BaseExceptionGroup("some clips failed", errors)


@contextmanager
def open_workers() -> Iterator[Executor]:
    """Single-threaded processes, which end with the block even if they are busy."""
    others = set(multiprocessing.active_children())
    pool = ProcessPoolExecutor(min(available_cores(), _MAX_WORKERS), multiprocessing.get_context("spawn"))
    with patch.dict(os.environ, OMP_NUM_THREADS="1"), pool:
        try:
            yield pool
        finally:
            for worker in set(multiprocessing.active_children()) - others:
                worker.kill()


def measure_clip(name: str, source: Path, folder: Path) -> Row:
    """Render a clip losslessly in each variant, into a subfolder for each, and measure it."""
    (folder / SOURCE).mkdir(parents=True, exist_ok=True)
    with suppress(shutil.SameFileError):
        shutil.copyfile(source, folder / SOURCE / f"{name}.mp4")
    renders: dict[str, Path] = {}
    has_sky = False
    for variant, options in _VARIANTS.items():
        if variant == REAL_SKY and not has_sky:
            renders[variant] = renders["anime"]
            continue
        result = folder / variant / f"{name}.mkv"
        result.parent.mkdir(exist_ok=True)
        report = scenivid.stylize(source, result, codec="ffv1", overwrite=True, **options)
        has_sky |= "sky" in report.effects
        renders[variant] = Path(report.output)
    return measure_renders(source, renders)


def measure_renders(source: Path, renders: Mapping[str, Path]) -> Row:
    """Run the meters of `eval flicker` on every pair of frames, with one optical flow for all renders.

    Shares range from 0 to 1, each verdict is 0 or 1, and a figure that can't be measured is omitted.
    """
    flow = dis_flow(Dis())
    videos = SOURCE, *renders
    metrics = MetricAccumulator(videos, flow, MetricNetworks(), quick=True)
    threads = allocate_threads(stateless=False)
    with open_lockstep([source, *renders.values()], Window()) as reader, use_threads(threads):
        drift = DriftMeter(len(videos), reader.rate_hz, flow)
        for moment in metrics.pair_up(drift.watch(reader)):
            metrics.add(metrics.measure(moment))
    errors = {video: sum(filter(None, curve)) for video, curve in metrics.curves["e_warp"].items()}
    popping = {video: tally.mean for video, tally in zip(videos, metrics.meter.popping, strict=True)}
    row: Row = {"frames": [metrics.frames]}
    for variant in renders:
        figures = {one.key: one.values[variant] for one in verdict_rows(videos, metrics.stability, drift)}
        if figures["flicker"] is None:
            raise scenivid.DataError(f"{source} has no shot of three frames: use a longer clip")
        found = find_instabilities(figures) or ("stable",)
        figures |= {verdict: verdict in found for verdict in VERDICTS}
        for key, values in ("e_warp_over_source", errors), ("popping_over_source", popping):
            figures[key] = values[variant] / values[SOURCE] if values[SOURCE] else None
        row |= {column_name(variant, key): [value] for key, value in figures.items() if value is not None}
    return row


def _count_pixels(clip: Path) -> int:
    info = scenivid.probe(clip)
    return info.width * info.height * (info.frames or 0)
