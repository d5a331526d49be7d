"""Flicker and fidelity: the figures that don't depend on the machine's speed."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import Path
from statistics import fmean
from typing import Any

import numpy as np
from shot_flicker import measure_videos

import scenivid
from benchmarks.clips import SCENES, Clips
from benchmarks.results import Row
from scenivid.evaluation.fidelity import sharpness
from scenivid.evaluation.lockstep import Window, open_lockstep

STYLES = "scene", "aozora", "ink", "anime", "cel", "gouache", "manga", "watercolor", "retro"
_HEIGHT = 360


def style_rows(clips: Clips, frames: int, styles: Sequence[str] = STYLES) -> Iterator[tuple[str, Row]]:
    """E_warp divided by the source's, popping and lag, with and without deflickering, and sharpness."""
    measured = {}
    sharp = []
    for name in SCENES:
        clip, videos = clips.scaled(name, _HEIGHT, frames), []
        for style in styles:
            videos.append(_render(clip, style, style=style))
            videos.append(_render(clip, f"{style}-alone", style=style, consistency=0))
        measured[name] = measure_videos([clip, *videos])[1:]  # one flow serves all styles
        with open_lockstep(videos, Window()) as together:
            means = np.mean([sharpness(moment.frames) for moment in together], 0)
        sharp.append(means[::2] / means[1::2])
    for index, style in enumerate(styles):
        pairs = {name: results[2 * index : 2 * index + 2] for name, results in measured.items()}
        row = {name: [one.e_warp_over_source for one in pair] for name, pair in pairs.items()}
        variants = list(zip(*pairs.values(), strict=True))
        row["Popping, %"] = [100 * fmean(one.popping.mean for one in scenes) for scenes in variants]
        row["Worst popping, %"] = [100 * max(one.popping.peak for one in scenes) for scenes in variants]
        row["Lag, %"] = [100 * fmean(one.lag.mean for one in scenes) for scenes in variants]
        yield f"`{style}`", row | {"Sharpness": [fmean(ratios[index] for ratios in sharp)]}


def interpolation_rows(clips: Clips, frames: int) -> Iterator[tuple[str, Row]]:
    """How `--interpolate auto` compares with inference on every frame."""
    from benchmarks import interpolation  # only this section needs PyTorch

    for name in "sample", *SCENES:
        decoded = scenivid.frames(clips.scaled(name, _HEIGHT, frames), scenivid.StylizeSettings("none"))
        yield name, interpolation.row(np.stack([pixels for pixels, _ in decoded]), "aozora")


def _render(clip: Path, name: str, **options: Any) -> Path:
    settings = scenivid.StylizeSettings(codec="ffv1", overwrite=True, **options)
    return scenivid.stylize(clip, clip.with_name(f"{name}.mkv"), settings).output
