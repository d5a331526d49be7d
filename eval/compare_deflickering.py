"""What others do against flicker beside `steady`: python eval/compare_deflickering.py CLIP …

The clips' frames are painted in a style, spoilt on purpose in four ways, and steadied by each method. A clip
is added that is rendered from the first frame of all: a disc crosses it, and what it uncovers shows ghosts.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from statistics import fmean

import numpy as np
import torch
from suite.artefacts import FLICKERS
from suite.baselines import METHODS
from suite.clips import save_frames
from suite.synthetic import Path2D, Scene

import scenivid
from scenivid.evaluation.lockstep import Window, open_lockstep
from scenivid.evaluation.warping import (
    Frames,
    PairFlow,
    pair_flow,
    to_flow,
    warp_error,
)
from scenivid.imaging.colour import RGB_MATRIX
from scenivid.motion.estimators import open_estimator
from scenivid.motion.planes import MotionAnalyser
from scenivid.stages.deflicker.planes import PlaneDeflicker
from scenivid.stages.deflicker.tensors import DEFAULT_CONSISTENCY
from scenivid.stages.frame import rgb_to_planes

APART = 8
OURS = "`scenivid steady`"
NOTHING = "no deflickering"
_TRAIL = 6
"""Frames for which an uncovered place counts as new."""


@dataclass(frozen=True, eq=False)
class Clip:
    """Frames and what is known of their motion."""

    source: Frames
    painted: Frames
    """In a style, frame by frame."""
    back: list[PairFlow]
    """From each frame but the first to the one before."""
    near: list[PairFlow]
    far: list[PairFlow]
    """To the frame after, and to the eighth after."""
    new: list[np.ndarray] | None
    """What was uncovered of late, for each frame of a rendered clip."""


def main() -> int:
    """Measure, print the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("clips", type=Path, nargs="+")
    parser.add_argument("--frames", type=int, default=24)
    parser.add_argument("--long-side", type=int, default=480)
    parser.add_argument("--style", default="aozora")
    chosen = parser.parse_args()
    print(compare(chosen.clips, chosen.frames, chosen.long_side, chosen.style))
    return 0


def compare(clips: Sequence[Path], count: int, long_side: int, style: str) -> str:
    """The Markdown table of all methods, on the first `count` frames of each clip."""
    figures: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
    with tempfile.TemporaryDirectory(prefix="scenivid-") as work:
        sources = [_read(path, count, long_side) for path in clips]
        size = sources[0].shape[2] // 4 * 2, sources[0].shape[3] // 4 * 2
        walker = Path2D((size[1] / 40, 0.3), (-size[1] * 0.45, -8))
        picture = torch.from_numpy(sources[0][:1])
        scene = Scene(picture, size, count, Path2D((0.5, 0.0), tremor=0.5), walker, noise=0.004)
        sources.append(torch.cat([scene.frame(t) for t in range(count)]).numpy())
        for name, source in zip([*(path.stem for path in clips), "disc"], sources, strict=True):
            clip = _known(source, style, scene if name == "disc" else None)
            for kind, spoil in FLICKERS.items():
                print(f"{name}, {kind}", file=sys.stderr)
                spoilt = spoil(source, clip.painted, np.random.default_rng(1))
                for method, frames, seconds in _steadied(clip, spoilt, Path(work)):
                    _measure(figures[method], kind, clip, spoilt, frames, seconds)
    return _table(figures)


def _read(path: Path, frames: int, long_side: int) -> Frames:
    with open_lockstep([path], Window(max_frames=frames, long_side=long_side)) as together:
        found = np.concatenate([moment.frames for moment in together])
    return np.ascontiguousarray(found[:, :, : found.shape[2] // 2 * 2, : found.shape[3] // 2 * 2])


def _known(source: Frames, style: str, scene: Scene | None) -> Clip:
    settings = scenivid.StylizeSettings(style=style, consistency=0.0, device="cpu")
    pictures = (np.rint(np.moveaxis(frame, 0, 2) * 255).astype(np.uint8) for frame in source)
    painted = np.stack([np.moveaxis(pixels, 2, 0) for pixels, _ in scenivid.frames(pictures, settings)])
    estimator = open_estimator("dis", "cpu")
    assert estimator is not None

    def flow(one: np.ndarray, other: np.ndarray) -> np.ndarray:
        return estimator(torch.from_numpy(one), torch.from_numpy(other)).numpy()

    def pair(one: int, other: int) -> PairFlow:
        first, second = source[one : one + 1], source[other : other + 1]
        return pair_flow(to_flow(flow(first, second)), to_flow(flow(second, first)))

    back = [pair(t, t - 1) for t in range(1, len(source))]
    far = [pair(t, t + APART) for t in range(len(source) - APART)]
    new = None
    if scene is not None:
        new = [
            np.any([scene.hidden(t, max(0, t - k))[0, 0].numpy() for k in range(1, _TRAIL + 1)], axis=0)
            for t in range(len(source))
        ]
    near = [pair(t, t + 1) for t in range(len(source) - 1)]
    return Clip(source, np.float32(1 / 255) * painted.astype(np.float32), back, near, far, new)


def _steadied(clip: Clip, spoilt: Frames, work: Path) -> list[tuple[str, Frames, float]]:
    """Each method's frames, and its seconds of processor time, the search for motion left out."""
    done = [(NOTHING, spoilt, 0.0)]
    for name, method in METHODS.items():
        began = time.process_time()
        frames = np.stack(list(method(clip.source, spoilt, clip.back)))
        done.append((name, np.clip(frames, 0, 1), time.process_time() - began))
    for name, frames in (("source", clip.source), ("painted", spoilt)):
        save_frames(work / name, (torch.from_numpy(frame)[None] for frame in frames))
    films = work / "source", work / "painted", work / "out"
    settings = scenivid.StylizeSettings(device="cpu", overwrite=True, serial=True)
    scenivid.steady_film(*films, settings, checked=False)
    done.append((OURS, _read(films[2], len(spoilt), max(spoilt.shape)), _own_seconds(clip, spoilt)))
    return done


def _own_seconds(clip: Clip, spoilt: Frames) -> float:
    """What the engine's steadying alone takes."""
    size = spoilt.shape[2], spoilt.shape[3]
    motion, steady, seconds = MotionAnalyser(*size), PlaneDeflicker(*size, DEFAULT_CONSISTENCY), 0.0
    for source, painted in zip(clip.source, spoilt, strict=True):
        planes = rgb_to_planes(source, RGB_MATRIX), rgb_to_planes(painted, RGB_MATRIX)
        moved = motion.step(planes[0])
        began = time.process_time()
        steady.step(*planes, moved, cut=False)
        seconds += time.process_time() - began
    return seconds


def _measure(
    found: dict[str, list[float]], kind: str, clip: Clip, spoilt: Frames, frames: Frames, seconds: float
) -> None:
    """Add a result's figures, all but the last three relative to the spoilt frames'."""

    def error(frames: Frames, apart: int, motion: list[PairFlow]) -> float:
        pairs = zip(frames[:-apart, None], frames[apart:, None], motion, strict=True)
        return fmean(float(warp_error(one, other, pair)[0]) for one, other, pair in pairs)

    found[kind].append(error(frames, 1, clip.near) / error(spoilt, 1, clip.near))
    found["far"].append(error(frames, APART, clip.far) / error(spoilt, APART, clip.far))
    late = slice(_TRAIL, None)
    found["detail"].append(_steepness(frames[late]) / _steepness(clip.painted[late]))
    found["off"].append(255 * float(np.abs(frames[late] - clip.painted[late]).mean()))
    if clip.new is not None:
        off = [np.abs(a - b).mean(0)[new] for a, b, new in zip(frames, clip.painted, clip.new, strict=True)]
        found["ghost"].append(255 * float(np.concatenate(off[late]).mean()))
    found["ms"].append(1000 * seconds / len(frames))


def _steepness(frames: Frames) -> float:
    return float(np.abs(np.diff(frames, axis=3)).mean() + np.abs(np.diff(frames, axis=2)).mean())


def _table(figures: dict[str, dict[str, list[float]]]) -> str:
    shown: dict[str, Callable[[float], str]] = {
        **dict.fromkeys([*FLICKERS, "far", "detail"], "{:.2f}".format),
        **dict.fromkeys(["off", "ghost"], "{:.1f}".format),
        "ms": "{:.0f}".format,
    }
    names = [*map(str.capitalize, FLICKERS), f"{APART} frames", "Detail", "Error", "Ghosting", "ms"]
    lines = [f"| | {' | '.join(names)} |", "|---|" + "--:|" * len(names)]
    for method, found in figures.items():
        cells = [form(fmean(found[name])) for name, form in shown.items()]
        lines.append(f"| {method} | {' | '.join(cells)} |")
    return "\n".join(lines)


if __name__ == "__main__":
    sys.exit(main())
