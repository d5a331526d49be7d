"""Flicker of the built-in styles with and without deflickering, and the quality of frame interpolation."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from statistics import fmean

import key_frames
import numpy as np

import scenivid

STYLES = ("aozora", "cel", "gouache", "anime")


def style_rows(work: Path, clips: Mapping[str, Path], styles: Sequence[str] = STYLES) -> Iterator[list[str]]:
    """The heading, then for each style E_warp divided by the source's, and the sharpness that remains."""
    yield ["Style", *clips, "Sharpness"]
    how = scenivid.FlickerSettings(device="cpu", perceptual=False)
    steady, alone = work / "steady.mkv", work / "per-frame.mkv"
    for style in styles:
        cells, sharpness = [], []
        for clip in clips.values():
            scenivid.stylize(clip, steady, scenivid.StylizeSettings(style, codec="ffv1", overwrite=True))
            per_frame = scenivid.StylizeSettings(style, consistency=0, codec="ffv1", overwrite=True)
            scenivid.stylize(clip, alone, per_frame)
            report = scenivid.evaluate_flicker(clip, steady, alone, how)
            ratios = (report.value("e_warp_over_source", column) for column in ("output", "per_frame"))
            cells.append("{:.2f} ({:.2f})".format(*ratios))
            ratio = report.value("sharpness_ratio")
            assert ratio is not None, "no clip of the benchmark is blank"
            sharpness.append(ratio)
        yield [f"`{style}`", *cells, f"{fmean(sharpness):.2f}"]


def interpolation_rows(clips: Mapping[str, Path]) -> Iterator[list[str]]:
    """The heading, then for each clip how `--key-frames auto` compares with inference on every frame."""
    yield list(key_frames.HEADINGS)
    for name, clip in clips.items():
        frames = [pixels for pixels, _ in scenivid.frames(clip, scenivid.StylizeSettings("none"))]
        yield list(key_frames.row(name, np.stack(frames), STYLES[0]))
