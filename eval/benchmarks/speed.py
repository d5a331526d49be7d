"""Time and peak memory of whole runs."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from functools import cache
from pathlib import Path

from programs import START_FRAMES, Cost, Program, ffmpeg, measure_cost, timed_stylize

from benchmarks.clips import TIMED, Clips
from benchmarks.results import BEFORE, SOURCE, STYLES, Row


def timing_rows(
    clips: Clips, frames: int, before: Path | None, done: Collection[str]
) -> Iterator[tuple[str, Row]]:
    """Time each style that isn't `done`, and directly after it that of the checkout `before`.

    The clips are joined, so that a program starts less often, and the noise of its start-up matters less.
    """
    whole = clips.join_timed(frames, clips.kept / SOURCE / "timed.mp4")
    short = clips.join_timed(START_FRAMES // len(TIMED), clips.work / "start.mp4")

    def measure(program: Program, result: Path) -> Cost:
        _warm_up(program, short)
        return measure_cost(program, whole, short, frames * len(TIMED), result)

    baseline = measure(ffmpeg(), clips.work / "out.mp4")
    for style in STYLES:
        if style in done:
            continue
        now = measure(timed_stylize(style), clips.kept / style / whole.name)
        row = _tabulate(now, baseline)
        if before:
            old = measure(timed_stylize(style, before), clips.kept / BEFORE / f"timed-{style}.mp4")
            row[f"fps / {BEFORE}"] = [old.wall_s / now.wall_s]
            row[f"CPU / {BEFORE}"] = [now.cpu_s / old.cpu_s]
            row[f"MB / {BEFORE}"] = [now.peak_mb / old.peak_mb]
        yield style, row


def _tabulate(cost: Cost, baseline: Cost) -> Row:
    return {
        "fps": [1 / cost.wall_s],
        "CPU, ms": [1000 * cost.cpu_s],
        "× FFmpeg": [cost.cpu_s / baseline.cpu_s],
        "Start-up, s": [cost.start_s],
        "MB": [cost.peak_mb],
    }


@cache
def _warm_up(program: Program, clip: Path) -> None:
    """Fill the caches of bytecode, kernels and models."""
    program.used(clip)
