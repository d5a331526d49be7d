"""Compares scenivid's deflickering with published methods, for the benchmark's section `methods`.

Each clip is stylized, given four kinds of artificial flicker, and deflickered by each method. A synthetic
clip is added, in which a disc crosses the first clip's first frame; the areas that it reveals show ghosting.
"""

from __future__ import annotations

import shutil
import sys
import tempfile
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from statistics import fmean

import numpy as np
import torch
from benchmarks.results import Figures
from PIL import Image

import scenivid
from deflickering.artefacts import FLICKERS
from deflickering.baselines import METHODS
from deflickering.synthetic import SyntheticClip, Trajectory
from scenivid.evaluation.lockstep import Window, open_lockstep
from scenivid.evaluation.warping import (
    Frames,
    PairFlow,
    pair_flow,
    to_flow,
    warp_error,
)
from scenivid.motion.estimators import open_estimator

LONG_GAP = 8
OURS = "`scenivid deflicker`"
BASELINE = "no deflickering"
_TRAIL = 6
"""Frames for which a disoccluded pixel counts as new."""


@dataclass(frozen=True, eq=False)
class PreparedClip:
    """A source clip, its stylized frames and its optical flow."""

    source: Frames
    stylized: Frames
    """Stylized without deflickering."""
    backward: list[PairFlow]
    """From each frame but the first to the one before."""
    near: list[PairFlow]
    far: list[PairFlow]
    """From each frame to the next, and to the eighth after it."""
    disoccluded: list[np.ndarray] | None
    """For each frame of the synthetic clip, the pixels that were disoccluded recently."""


def compare(clips: Sequence[Path], count: int, long_side: int, style: str) -> Figures:
    """Measure all methods on the first `count` frames of each clip."""
    metrics: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
    with tempfile.TemporaryDirectory(prefix="scenivid-") as work:
        sources = [_read(path, count, long_side) for path in clips]
        size = sources[0].shape[2] // 4 * 2, sources[0].shape[3] // 4 * 2
        disc = Trajectory((size[1] / 40, 0.3), (-size[1] * 0.45, -8))
        photo = torch.from_numpy(sources[0][:1])
        scene = SyntheticClip(photo, size, count, Trajectory((0.5, 0.0), shake_px=0.5), disc, noise=0.004)
        sources.append(torch.cat([scene.frame(t) for t in range(count)]).numpy())
        for name, source in zip([*(path.stem for path in clips), "disc"], sources, strict=True):
            clip = _prepare(source, style, scene if name == "disc" else None)
            for kind, add_flicker in FLICKERS.items():
                print(f"{name}, {kind}", file=sys.stderr)
                flickering = add_flicker(source, clip.stylized, np.random.default_rng(1))
                for method, frames in _run_methods(clip, flickering, Path(work)).items():
                    _measure(metrics[method], kind, clip, flickering, frames)
    columns = [*map(str.capitalize, FLICKERS), f"{LONG_GAP} frames", "Detail", "Error", "Ghosting"]
    return {method: {name: [fmean(values[name])] for name in columns} for method, values in metrics.items()}


def _read(path: Path, frames: int, long_side: int) -> Frames:
    with open_lockstep([path], Window(max_frames=frames, long_side=long_side)) as reader:
        values = np.concatenate([frame_set.frames for frame_set in reader])
    return np.ascontiguousarray(values[:, :, : values.shape[2] // 2 * 2, : values.shape[3] // 2 * 2])


def _prepare(source: Frames, style: str, scene: SyntheticClip | None) -> PreparedClip:
    settings = scenivid.StylizeSettings(style=style, consistency=0.0, device="cpu")
    images = (np.rint(np.moveaxis(frame, 0, 2) * 255).astype(np.uint8) for frame in source)
    stylized = np.stack([np.moveaxis(pixels, 2, 0) for pixels, _ in scenivid.frames(images, settings)])
    estimator = open_estimator("dis", "cpu")
    assert estimator is not None

    def flow(i: np.ndarray, j: np.ndarray) -> np.ndarray:
        return estimator(torch.from_numpy(i), torch.from_numpy(j)).numpy()

    def pair(i: int, j: int) -> PairFlow:
        first, second = source[i : i + 1], source[j : j + 1]
        return pair_flow(to_flow(flow(first, second)), to_flow(flow(second, first)))

    backward = [pair(t, t - 1) for t in range(1, len(source))]
    far = [pair(t, t + LONG_GAP) for t in range(len(source) - LONG_GAP)]
    recent = None
    if scene is not None:
        recent = [
            np.any([scene.occluded(t, max(0, t - k))[0, 0].numpy() for k in range(1, _TRAIL + 1)], axis=0)
            for t in range(len(source))
        ]
    near = [pair(t, t + 1) for t in range(len(source) - 1)]
    return PreparedClip(
        source, np.float32(1 / 255) * stylized.astype(np.float32), backward, near, far, recent
    )


def _run_methods(clip: PreparedClip, flickering: Frames, work: Path) -> dict[str, Frames]:
    """Return the result of each method."""
    done = {BASELINE: flickering}
    for name, method in METHODS.items():
        done[name] = np.clip(np.stack(list(method(clip.source, flickering, clip.backward))), 0, 1)
    for name, frames in (("source", clip.source), ("stylized", flickering)):
        _save_frames(work / name, frames)
    paths = work / "source", work / "stylized", work / "out"
    settings = scenivid.StylizeSettings(device="cpu", overwrite=True, serial=True)
    scenivid.deflicker_video(*paths, settings, checked=False)
    return done | {OURS: _read(paths[2], len(flickering), max(flickering.shape))}


def _save_frames(folder: Path, frames: Frames) -> None:
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    for index, frame in enumerate(frames):
        pixels = np.rint(np.moveaxis(frame, 0, 2).clip(0, 1) * 255).astype(np.uint8)
        Image.fromarray(pixels).save(folder / f"{index:05d}.png", compress_level=1)


def _measure(
    values: dict[str, list[float]], kind: str, clip: PreparedClip, flickering: Frames, frames: Frames
) -> None:
    """Append a result's metrics. Its warping errors are relative to those of the flickering input."""

    def error(frames: Frames, gap: int, motion: list[PairFlow]) -> float:
        pairs = zip(frames[:-gap, None], frames[gap:, None], motion, strict=True)
        return fmean(float(warp_error(i, j, pair)[0]) for i, j, pair in pairs)

    values[kind.capitalize()].append(error(frames, 1, clip.near) / error(flickering, 1, clip.near))
    values[f"{LONG_GAP} frames"].append(
        error(frames, LONG_GAP, clip.far) / error(flickering, LONG_GAP, clip.far)
    )
    late = slice(_TRAIL, None)
    values["Detail"].append(_mean_gradient(frames[late]) / _mean_gradient(clip.stylized[late]))
    values["Error"].append(255 * float(np.abs(frames[late] - clip.stylized[late]).mean()))
    if clip.disoccluded is not None:
        errors = [
            np.abs(a - b).mean(0)[new]
            for a, b, new in zip(frames, clip.stylized, clip.disoccluded, strict=True)
        ]
        values["Ghosting"].append(255 * float(np.concatenate(errors[late]).mean()))


def _mean_gradient(frames: Frames) -> float:
    return float(np.abs(np.diff(frames, axis=3)).mean() + np.abs(np.diff(frames, axis=2)).mean())
