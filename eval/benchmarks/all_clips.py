"""The cost and the flicker of the default style and of `anime` on every clip."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from programs import START_FRAMES, Cost, ffmpeg, measure_cost, stylize, timed_stylize
from shot_flicker import measure_videos

from benchmarks.clips import Clips
from benchmarks.results import BEFORE, HEADLINE_STYLES, PER_FRAME, SOURCE, Figures, Row, flatten
from scenivid import Window, probe

_SIDE = 1080
"""The shorter side of every clip, in pixels."""
_MEASURED = Window(long_side=960)


def clip_rows(
    clips: Clips, frames: int, before: Path | None, done: Collection[str]
) -> Iterator[tuple[str, Row]]:
    """Measure each clip that isn't `done`, and also with the `anime` of the checkout `before`."""
    programs = {style: timed_stylize(style) for style in HEADLINE_STYLES}
    if before:
        programs[BEFORE] = timed_stylize("anime", before)
    warm_sizes = set()
    for name in (name for name in clips.everything if name not in done):
        whole = clips.extended(name, _SIDE, frames, clips.kept / SOURCE)
        short = clips.extended(name, _SIDE, START_FRAMES, clips.work / "short")
        info = probe(short)
        if (size := (info.width, info.height)) not in warm_sizes:
            for program in programs.values():
                program.used(short)  # models are compiled and cached for each size
            warm_sizes.add(size)
        renders = {variant: clips.kept / variant / whole.name for variant in programs}
        baseline = measure_cost(ffmpeg(), whole, short, frames, clips.work / "ffmpeg.mp4")
        costs = {one: measure_cost(programs[one], whole, short, frames, renders[one]) for one in programs}
        flicker = _measure_flicker(whole, renders, _render_per_frame(whole, clips.work))
        yield name, flatten(flicker | _tabulate_costs(costs, baseline))


def _tabulate_costs(costs: Mapping[str, Cost], baseline: Cost) -> Figures:
    figures = {
        "fps": {variant: [1 / cost.wall_s] for variant, cost in costs.items()},
        "× FFmpeg": {variant: [cost.cpu_s / baseline.cpu_s] for variant, cost in costs.items()},
        "Memory, MB": {variant: [cost.peak_mb] for variant, cost in costs.items()},
    }
    if BEFORE in costs:
        figures["CPU, now / before"] = {BEFORE: [costs["anime"].cpu_s / costs[BEFORE].cpu_s]}
    return figures


def _measure_flicker(source: Path, renders: Mapping[str, Path], per_frame: Mapping[str, Path]) -> Figures:
    """Measure the renders with and without deflickering, all along one optical flow."""
    videos = {(variant, ""): path for variant, path in {SOURCE: source, **renders}.items()}
    videos |= {(style, PER_FRAME): path for style, path in per_frame.items()}
    figures: Figures = {}
    for (variant, suffix), one in zip(videos, measure_videos(list(videos.values()), _MEASURED), strict=True):
        values = {f"Popping{suffix}, %": 100 * one.popping.mean}
        if variant != SOURCE:  # the other metrics are relative to the source
            values[f"Worst popping{suffix}, %"] = 100 * one.popping.peak
            values[f"E_warp / source{suffix}"] = one.e_warp_over_source
            values[f"Lag{suffix}, %"] = 100 * one.lag.mean
        for quantity, value in values.items():
            figures.setdefault(quantity, {})[variant] = [value]
    return figures


def _render_per_frame(source: Path, folder: Path) -> dict[str, Path]:
    """Render each style without deflickering. These runs aren't timed, so they may overlap."""

    def render(style: str) -> Path:
        result = folder / f"{style}-per-frame.mp4"
        stylize(style, "standard", options=["--consistency", "0"]).used(source, result)
        return result

    with ThreadPoolExecutor() as pool:
        return dict(zip(HEADLINE_STYLES, pool.map(render, HEADLINE_STYLES), strict=True))
