"""What frames between key frames are like beside the same frames painted.

    python eval/key_frames.py eval/suites/coherence.toml --data DATA --style aozora

Prints a row for each of the suite's clips. Both columns of the changes are ranges over the frames' distances
from the last key frame: were they wider with key frames than without, one would see them pulse.
"""

from __future__ import annotations

import argparse
import tempfile
from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import pairwise
from pathlib import Path
from statistics import fmean
from typing import Literal

import numpy as np
import torch
from numpy.typing import NDArray
from suite.clips import prepare
from suite.spec import StyleSpec, load_suite
from torch import Tensor

import scenivid
from scenivid.evaluation.fidelity import fine_energy, psnr
from scenivid.evaluation.warping import pair_flow, to_flow, warp_error
from scenivid.motion.dis import Dis, Effort
from scenivid.styles.interface import StylizerWrapper
from scenivid.styles.zoo import load_style
from scenivid.video.reading.images.stills import read_image

Frames = NDArray[np.uint8]
"""[T, H, W, 3]."""
HEADINGS = "Clip", "Inferred", "PSNR (mean, min)", "Change without", "Change with", "Fine contrast"


class Watched(StylizerWrapper):
    """A style that notes which frames it has painted."""

    def __init__(self, style: str, frames: Frames) -> None:
        super().__init__(load_style(style, torch.device("cpu")))
        self._frames, self._read, self.stateless = frames, 0, False
        self.painted: list[int] = []

    def source(self) -> Iterator[NDArray[np.uint8]]:
        """The frames; without threads, the last one read is the one that is painted."""
        for number, frame in enumerate(self._frames):
            self._read = number
            yield frame

    def translate(
        self, image: Tensor, cuts: Sequence[bool], state: object, tile: int | None
    ) -> tuple[Tensor, object]:
        """As the style does it."""
        self.painted.append(self._read)
        return self.stylizer.translate(image, cuts, state, tile)


def run(frames: Frames, style: str, key_frames: int | Literal["auto"]) -> tuple[Frames, list[int]]:
    """The result, and the numbers of the frames that were painted."""
    settings = scenivid.StylizeSettings(key_frames=key_frames, device="cpu", serial=True)
    watched = Watched(style, frames)
    made = [frame.pixels for frame in scenivid.frames(watched.source(), settings, stylizer=watched)]
    return np.stack(made), watched.painted


def row(name: str, frames: Frames, style: str) -> Sequence[str]:
    """The figures of a clip."""
    (whole, _), (drawn, keys) = run(frames, style, 1), run(frames, style, "auto")
    behind = [t - max(key for key in keys if key <= t) for t in range(len(frames))]
    source, one, other = (np.moveaxis(clip, 3, 1).astype(np.float32) / 255 for clip in (frames, whole, drawn))
    flow, images = Dis(Effort.MEDIUM), torch.from_numpy(source)[:, None]
    motion = [
        pair_flow(to_flow(flow(now, after)), to_flow(flow(after, now))) for now, after in pairwise(images)
    ]
    between = [t for t in range(len(frames)) if behind[t]]
    likeness = psnr(one, other)[between or slice(None)]
    spans = []
    for clip in (one, other):
        places = defaultdict(list)
        for place, (now, after), pair in zip(behind[1:], pairwise(clip[:, None]), motion, strict=True):
            places[place].append(255 * float(warp_error(now, after, pair)[0]) ** 0.5)
        spans.append([fmean(errors) for errors in places.values()])
    ratio = np.sqrt(fine_energy(other) / np.maximum(fine_energy(one), 1e-12))
    contrast = [fmean(ratio[[t for t in range(len(frames)) if behind[t] == place]]) for place in set(behind)]
    return (
        name,
        f"{len(keys)} of {len(frames)}",
        f"{likeness.mean():.1f}, {likeness.min():.1f} dB" if between else "–",
        *(f"{min(span):.2f}-{max(span):.2f}" for span in spans),
        f"{min(contrast):.2f}-{max(contrast):.2f}",
    )


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("suite", type=Path)
    parser.add_argument("--data", type=Path, required=True, help="folder that the suite's paths start from")
    parser.add_argument("--style", default="aozora")
    chosen = parser.parse_args()
    suite = load_suite(chosen.suite)
    print("| " + " | ".join(HEADINGS) + " |\n|---" + "|--:" * (len(HEADINGS) - 1) + "|")
    for clip in suite.clips:
        with tempfile.TemporaryDirectory() as work:
            folder = prepare(clip, StyleSpec(chosen.style), suite, chosen.data, Path(work)).folder
            frames = np.stack([read_image(path) for path in sorted(folder.iterdir())])
        print("| " + " | ".join(row(clip.name, frames, chosen.style)) + " |", flush=True)


if __name__ == "__main__":
    main()
