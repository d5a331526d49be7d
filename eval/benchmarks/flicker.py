"""Flicker of the built-in styles with and without deflickering, and the quality of frame interpolation."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import pairwise
from pathlib import Path
from statistics import fmean

import numpy as np
import torch

import scenivid
from benchmarks import interpolation
from scenivid.evaluation.fidelity import sharpness
from scenivid.evaluation.lockstep import Window, open_lockstep
from scenivid.evaluation.warping import Frames, PairFlow, pair_flow, to_flow, warp_error
from scenivid.motion.dis import Dis

STYLES = ("aozora", "cel", "gouache", "anime")


def style_rows(work: Path, clips: Mapping[str, Path], styles: Sequence[str] = STYLES) -> Iterator[list[str]]:
    """The heading, then for each style E_warp divided by the source's, and the sharpness that remains.

    The figures are those of `scenivid eval flicker`, but the flow of a clip is estimated once for all styles.
    """
    yield ["Style", *clips, "Sharpness"]
    motion = {clip: _motion(_read(clip)) for clip in clips.values()}
    for style in styles:
        cells, sharp = [], []
        for clip in clips.values():
            default = scenivid.StylizeSettings(style, codec="ffv1", overwrite=True)
            results = []
            for settings in (default, replace(default, consistency=0)):
                scenivid.stylize(clip, work / "result.mkv", settings)
                results.append(_read(work / "result.mkv"))
            source, deflickered, per_frame = (
                _e_warp(frames, motion[clip]) for frames in (_read(clip), *results)
            )
            cells.append(f"{deflickered / source:.2f} ({per_frame / source:.2f})")
            sharp.append(sharpness(results[0]).mean() / sharpness(results[1]).mean())
        yield [f"`{style}`", *cells, f"{fmean(sharp):.2f}"]


def interpolation_rows(clips: Mapping[str, Path]) -> Iterator[list[str]]:
    """The heading, then for each clip how `--interpolate auto` compares with inference on every frame."""
    yield list(interpolation.HEADINGS)
    for name, clip in clips.items():
        frames = [pixels for pixels, _ in scenivid.frames(clip, scenivid.StylizeSettings("none"))]
        yield list(interpolation.row(name, np.stack(frames), STYLES[0]))


def _read(path: Path) -> Frames:
    with open_lockstep([path], Window()) as reader:
        return np.concatenate([frame_set.frames for frame_set in reader])


def _motion(source: Frames) -> list[PairFlow]:
    flow, frames = Dis(), torch.from_numpy(source)[:, None]
    return [
        pair_flow(to_flow(flow(first, second)), to_flow(flow(second, first)))
        for first, second in pairwise(frames)
    ]


def _e_warp(frames: Frames, motion: Sequence[PairFlow]) -> float:
    pairs = zip(frames[:-1, None], frames[1:, None], motion, strict=True)
    return fmean(float(warp_error(first, second, pair)[0]) for first, second, pair in pairs)
