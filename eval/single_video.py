"""Measure `scenivid deflicker` of a single video beside FFmpeg's `deflicker` filter.

    python eval/single_video.py CLIP...

Known flicker is added to the first 60 frames of each clip, at 144p. What remains of it is measured in the
steps between frames of the result's difference from the clean clip. The table gives the range over all clips
and strengths.
"""

from __future__ import annotations

import argparse
import tempfile
from collections import defaultdict
from collections.abc import Iterator
from contextlib import closing
from fractions import Fraction
from itertools import islice
from pathlib import Path
from typing import Any

import av
import cv2
import numpy as np
from numpy.typing import NDArray

import scenivid

Frames = NDArray[np.float32]
"""RGB in levels of 255, [T, H, W, 3]."""
_FRAMES = 60
_SHORT_SIDE = 144
_STRENGTHS = (0.03, 0.1)
"""The standard deviation of the pumping's gain, and the amplitude of the bands."""
_BAND_RADIANS = 20
"""The phase of the bands across the frame. It advances by one radian in each frame."""
_STEADY_PUMPING = 0.1
_WINDOW = np.s_[:, 8:56, -56:-8]
_LOGO = np.s_[:, -32:-8, 8:56]
_LOGO_COLOUR = (220, 190, 60)
_DARK_GAIN = 2 ** (-2 / 2.2)
"""Two stops, in values with a gamma of 2.2."""


def read(path: Path) -> Frames:
    with closing(scenivid.frames(path, style="none", size=f"{_SHORT_SIDE}p")) as frames:
        return np.array([frame.pixels for frame in islice(frames, _FRAMES)], np.float32)


def quantize(video: NDArray[np.floating[Any]]) -> Frames:
    return np.asarray(np.rint(video).clip(0, 255), np.float32)


def run_scenivid(video: Frames) -> Frames:
    with tempfile.TemporaryDirectory() as folder:
        for number, frame in enumerate(video):
            cv2.imwrite(f"{folder}/{number:04}.png", frame[..., ::-1].astype(np.uint8))
        results = scenivid.frames(folder, style="none", painted_film=Path(folder), device="cpu")
        return np.array([frame.pixels for frame in results], np.float32)


def run_ffmpeg(video: Frames) -> Frames:
    """The filter with its default options, as PyAV's FFmpeg has it."""
    graph = av.filter.Graph()
    height, width = video.shape[1:3]
    source = graph.add_buffer(width=width, height=height, format="rgb24", time_base=Fraction(1, 24))
    full_range = graph.add("format", "yuvj444p")  # the filter scales the stored values
    graph.link_nodes(source, full_range, graph.add("deflicker"), graph.add("buffersink")).configure()
    for number, pixels in enumerate(video):
        frame = av.VideoFrame.from_ndarray(pixels.astype(np.uint8), "rgb24")
        frame.pts = number
        graph.vpush(frame)
    graph.vpush(None)
    return np.array([graph.vpull().to_ndarray(format="rgb24") for _ in video], np.float32)


def steps(video: Frames, axes: tuple[int, ...]) -> float:
    """The mean step between frames, after averaging over these axes."""
    return float(np.abs(np.diff(video.mean(axes), axis=0)).mean())


def measure(clean: Frames, method: str) -> Iterator[tuple[str, float]]:
    """Yield the name of a row and a value for it."""
    run = _METHODS[method]
    times = np.arange(len(clean))[:, None, None, None]
    noise = np.random.default_rng(0).normal(size=times.shape)
    bands = np.sin(np.linspace(0, _BAND_RADIANS, clean.shape[1])[:, None, None] + times)
    for strength in _STRENGTHS:
        for name, flicker, axes in ("Pumping", noise, (1, 2, 3)), ("Bands", bands, (2, 3)):
            video = quantize(clean * (1 + strength * flicker))
            remaining = steps(run(video) - clean, axes) / steps(video - clean, axes)
            yield f"{name}: steps that remain, in %", 100 * remaining

    video = quantize(clean * (1 + _STEADY_PUMPING * noise))
    video[_WINDOW] = clean[_WINDOW]
    video[_LOGO] = _LOGO_COLOUR
    result = run(video)
    for name, area in ("window", _WINDOW), ("logo", _LOGO):
        added = steps(result[area], (1, 2, 3)) - steps(video[area], (1, 2, 3))
        yield f"A steady {name} amid pumping: steps added, in levels", added

    middle = len(clean) // 2
    result = run(quantize(clean * np.where(times == middle, _DARK_GAIN, 1)))
    yield "A frame that is two stops too dark: error, in levels", abs((result - clean)[middle].mean())
    yield "No flicker: change, in levels", np.abs(run(clean) - clean).mean()


_METHODS = {"`scenivid deflicker`": run_scenivid, "FFmpeg's `deflicker`": run_ffmpeg}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("clips", type=Path, nargs="+")
    rows = defaultdict[str, dict[str, list[float]]](lambda: defaultdict(list))
    for clean in map(read, parser.parse_args().clips):
        for method in _METHODS:
            for name, value in measure(clean, method):
                rows[name][method].append(value)
    print(f"| | {' | '.join(_METHODS)} |\n|---|--:|--:|")
    for name, values in rows.items():
        print(f"| {name} | {' | '.join(f'{min(one):.1f} to {max(one):.1f}' for one in values.values())} |")


if __name__ == "__main__":
    main()
