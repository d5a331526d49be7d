"""Plots CPU time against frame size as SVG."""

from __future__ import annotations

from scenivid.engine.bench.measure import BenchReport
from scenivid.reports import Axis, Point, svg_chart


def plot(report: BenchReport) -> str:
    """Return an SVG document that plots CPU milliseconds per frame against megapixels, on log-log axes."""
    curves: dict[str, list[Point]] = {
        "whole run": [(run.pixels / 1e6, run.ms_per_frame) for run in report.runs],
        "FFmpeg alone": [(run.pixels / 1e6, run.ffmpeg_ms_per_frame) for run in report.runs],
    }
    for timing in report.timings:
        width, height = map(int, timing.size.split("x"))
        curves.setdefault(timing.name, []).append((width * height / 1e6, timing.ms_per_frame))
    sizes = Axis(
        "size, by pixels", logarithmic=True, names={run.pixels / 1e6: run.size for run in report.runs}
    )
    times = Axis("CPU time per frame, ms", logarithmic=True)
    return svg_chart("CPU time per frame", curves, (sizes, times), (640, 400)) + "\n"
