"""Compares frame interpolation (`--interpolate auto`) with running the model on every frame.

The columns of change and contrast are ranges over the frames' distances from the last inferred frame. A range
that is wider with interpolation than without would be visible as pulsing.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import pairwise
from statistics import fmean
from typing import Literal

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor

import scenivid
from benchmarks.results import Row
from scenivid.evaluation.fidelity import fine_energy, psnr
from scenivid.evaluation.warping import pair_flow, to_flow, warp_error
from scenivid.motion.dis import Dis, Effort
from scenivid.styles.interface import StylizerWrapper
from scenivid.styles.zoo import load_style

Frames = NDArray[np.uint8]
"""RGB, [T, H, W, 3]."""


class RecordingStylizer(StylizerWrapper):
    """A style that records the numbers of the frames that it stylizes."""

    def __init__(self, style: str, frames: Frames) -> None:
        super().__init__(load_style(style, torch.device("cpu")))
        self._frames, self._current, self.stateless = frames, 0, False
        self.inferred: list[int] = []

    def source(self) -> Iterator[NDArray[np.uint8]]:
        """Yield the frames. In a serial run, the last one that was read is the one that is stylized."""
        for number, frame in enumerate(self._frames):
            self._current = number
            yield frame

    def translate(
        self, image: Tensor, cuts: Sequence[bool], state: object, tile: int | None
    ) -> tuple[Tensor, object]:
        """Record the frame's number, and run the wrapped style."""
        self.inferred.append(self._current)
        return self.stylizer.translate(image, cuts, state, tile)


def run(frames: Frames, style: str, key_frames: int | Literal["auto"]) -> tuple[Frames, list[int]]:
    """Stylize a clip; return the result and the numbers of the frames that the model ran on."""
    settings = scenivid.StylizeSettings(key_frames=key_frames, device="cpu", serial=True)
    recorder = RecordingStylizer(style, frames)
    result = [frame.pixels for frame in scenivid.frames(recorder.source(), settings, stylizer=recorder)]
    return np.stack(result), recorder.inferred


def row(frames: Frames, style: str) -> Row:
    """Measure a clip; it has no PSNR if no frame was interpolated."""
    (full, _), (sparse, keys) = run(frames, style, 1), run(frames, style, "auto")
    ages = [t - max(key for key in keys if key <= t) for t in range(len(frames))]
    source, reference, result = (
        np.moveaxis(c, 3, 1).astype(np.float32) / 255 for c in (frames, full, sparse)
    )
    flow, images = Dis(Effort.MEDIUM), torch.from_numpy(source)[:, None]
    motion = [pair_flow(to_flow(flow(a, b)), to_flow(flow(b, a))) for a, b in pairwise(images)]
    interpolated = [t for t in range(len(frames)) if ages[t]]
    decibels = psnr(reference, result)[interpolated]
    changes = []
    for clip in (reference, result):
        by_age = defaultdict(list)
        for age, (first, second), pair in zip(ages[1:], pairwise(clip[:, None]), motion, strict=True):
            by_age[age].append(255 * float(warp_error(first, second, pair)[0]) ** 0.5)
        changes.append([fmean(errors) for errors in by_age.values()])
    ratio = np.sqrt(fine_energy(result) / np.maximum(fine_energy(reference), 1e-12))
    contrast = [fmean(ratio[[t for t in range(len(frames)) if ages[t] == age]]) for age in set(ages)]
    cells: Row = {"Inferred": [len(keys), len(frames)]}
    ranges = {"Change without": changes[0], "Change with": changes[1], "Fine contrast": contrast}
    cells |= {name: [min(values), max(values)] for name, values in ranges.items()}
    return cells | ({"PSNR (mean, min)": [decibels.mean(), decibels.min()]} if interpolated else {})
