"""Writes the files of painted keyframes whose tracking results are known."""

import numpy as np

from scenivid.keyframe_rendering.coverage import Keyframes
from scenivid.keyframe_rendering.storage import save_index, save_interval
from scenivid.keyframes.synthesis import ExamplePair, KeyframeSynthesizer


def save_tracking(folder, *intervals):
    """Write intervals, each a source frame, its painting and the tracked frames; return their index."""
    files = [folder / f"interval{number}.npz" for number in range(len(intervals))]
    for file, (source, painting, frames) in zip(files, intervals, strict=True):
        images = map(np.ascontiguousarray, (source, painting))
        synthesizer = KeyframeSynthesizer([ExamplePair(*images, np.ones(source.shape[:2], bool))])
        save_interval(synthesizer.exemplars, frames, file, synthesizer.model)
    save_index(files, Keyframes((), None), min(source.shape[:2]), index := folder / "index.npz")
    return index
