"""Time and peak memory of whole programs, and the size of the files that scenivid writes."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import replace
from functools import cache
from pathlib import Path

from programs import START_FRAMES, Cost, Program, ffmpeg, measure_cost, timed_stylize

import scenivid
from benchmarks.clips import CAMERA_CRF, TIMED, Clips, convert_to_hlg
from benchmarks.results import BEFORE, DEFAULT, HEADLINE_STYLES, SOURCE, Row
from scenivid.options import DEFAULT_STYLE

_FFMPEG = "FFmpeg alone"
_OPTIONS = (
    "",
    "--quality best",
    "--quality draft",
    "--style anime",
    "--style anime --quality draft",
    "--style aozora",
    "--style ink",
    "--style manga",
    "--style watercolor",
    "--style retro",
)


def timing_rows(
    clips: Clips, frames: int, before: Path | None, done: Collection[str]
) -> Iterator[tuple[str, Row]]:
    """Time each headline style that isn't `done`, and directly after it that of the checkout `before`.

    The clips are joined, so that a program starts less often, and the noise of its start-up matters less.
    """
    whole = clips.join_timed(frames, clips.kept / SOURCE / "timed.mp4")
    short = clips.join_timed(START_FRAMES // len(TIMED), clips.work / "start.mp4")

    def measure(program: Program, result: Path) -> Cost:
        _warm_up(program, short)
        return measure_cost(program, whole, short, frames * len(TIMED), result)

    baseline = measure(ffmpeg(), clips.work / "out.mp4")
    for style, label in HEADLINE_STYLES.items():
        if label in done:
            continue
        now = measure(timed_stylize(style), clips.kept / style / whole.name)
        row = _tabulate(now, baseline)
        if before:
            old = measure(timed_stylize(style, before), clips.kept / BEFORE / f"timed-{style}.mp4")
            row[f"fps / {BEFORE}"] = [old.wall_s / now.wall_s]
            row[f"CPU / {BEFORE}"] = [now.cpu_s / old.cpu_s]
            row[f"MB / {BEFORE}"] = [now.peak_mb / old.peak_mb]
        yield label, row


def style_rows(clips: Clips, frames: int) -> Iterator[tuple[str, Row]]:
    """The quality levels and the styles, on the clip that was filmed at 1080p."""
    baseline = _cost(ffmpeg(), clips, "crowd", 1080, frames)
    yield _FFMPEG, _tabulate(baseline, baseline)
    for options in _OPTIONS:
        cost = _cost(options, clips, "crowd", 1080, frames)
        yield f"`{options}`" if options else DEFAULT, _tabulate(cost, baseline)
    cost = _cost("", clips, "crowd", 1080, frames, hlg=True)
    yield f"{DEFAULT}, from 10-bit HLG", _tabulate(cost, baseline)


def resolution_rows(clips: Clips, frames: int) -> Iterator[tuple[str, Row]]:
    """Frame rate and memory at 540p and, for a quarter of the frames, at 2160p."""

    def cells(program: Program | str, height: int, count: int) -> Row:
        cost = _cost(program, clips, "sample", height, count)
        return {f"{height}p, fps": [1 / cost.wall_s], f"{height}p, MB": [cost.peak_mb]}

    fewer = START_FRAMES + (frames - START_FRAMES) // 4
    programs: dict[str, Program | str] = {_FFMPEG: ffmpeg(), DEFAULT: "", "`--style anime`": "--style anime"}
    for label, program in programs.items():
        yield label, cells(program, 540, frames) | cells(program, 2160, fewer)


def size_rows(clips: Clips, frames: int) -> Iterator[tuple[str, Row]]:
    """File sizes with other encoder settings, divided by the size with the default ones."""
    usual = scenivid.StylizeSettings(style="none", overwrite=True)
    stylized, output = clips.work / "stylized.mkv", clips.work / "encoded.mp4"
    lossless = scenivid.StylizeSettings(codec="ffv1", overwrite=True)
    scenivid.stylize(clips.scaled("crowd", 540, frames), stylized, lossless)
    variants = {
        "default (H.264, CRF 17)": usual,
        "`--crf 23`": replace(usual, crf=23),
        "`--codec hevc`": replace(usual, codec="hevc"),
        "`--codec av1`": replace(usual, codec="av1"),
    }
    sizes = [scenivid.stylize(stylized, output, one).output.stat().st_size for one in variants.values()]
    yield "Relative size", {label: [size / sizes[0]] for label, size in zip(variants, sizes, strict=True)}


def _tabulate(cost: Cost, baseline: Cost) -> Row:
    return {
        "fps": [1 / cost.wall_s],
        "CPU, ms": [1000 * cost.cpu_s],
        "× FFmpeg": [cost.cpu_s / baseline.cpu_s],
        "Start-up, s": [cost.start_s],
        "MB": [cost.peak_mb],
    }


def _cost(
    program: Program | str, clips: Clips, name: str, height: int, frames: int, hlg: bool = False
) -> Cost:
    """Measure a program, or `stylize` with these options."""
    whole, short = (clips.scaled(name, height, count, CAMERA_CRF) for count in (frames, START_FRAMES))
    if hlg:
        whole, short = convert_to_hlg(whole), convert_to_hlg(short)
    if isinstance(program, str):
        program = timed_stylize(DEFAULT_STYLE, options=program.split())  # the last of an option counts
        _warm_up(program, short)
    return measure_cost(program, whole, short, frames, clips.work / "out.mp4")


@cache
def _warm_up(program: Program, clip: Path) -> None:
    """Fill the caches of bytecode, kernels and models, once for all rounds."""
    program.used(clip)
