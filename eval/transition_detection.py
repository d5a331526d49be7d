"""Counts false and missed gradual transitions.

    python eval/transition_detection.py CLIP... [--joins 108] [--seed 0]

Each clip must be a single shot, in which any handover is false. Random pairs of them are then joined with
18 transitions of FFmpeg's `xfade`, which last from a quarter of a second to two seconds.
"""

from __future__ import annotations

import argparse
from collections.abc import Sequence
from fractions import Fraction
from pathlib import Path

import av
import av.filter
import numpy as np
from numpy.typing import NDArray

from scenivid.motion.handover import Handover
from scenivid.stages.analyse.cuts import CutDetector
from scenivid.stages.analyse.transitions import TransitionDetector

Image = NDArray[np.uint8]
_LENGTHS = (6, 12, 24, 36, 48)
"""Of the transitions, in frames."""
RATE = 24
TRANSITIONS = (
    *("fade", "dissolve", "fadeblack", "fadewhite", "fadegrays", "hblur"),
    *("wipeleft", "wipedown", "wipetl", "smoothright", "diagtl", "hlslice", "radial"),
    *("circleopen", "circlecrop", "vertclose", "slideleft", "slideup"),
)


def xfade(first: Sequence[Image], second: Sequence[Image], transition: str, frames: int) -> list[Image]:
    """Join RGB frames with FFmpeg's filter. The last `frames` of the first clip overlap the second."""
    graph = av.filter.Graph()
    height, width = first[0].shape[:2]
    buffer = f"video_size={width}x{height}:pix_fmt=yuv444p:time_base=1/{RATE}:frame_rate={RATE}"
    inputs = [graph.add("buffer", buffer) for _ in range(2)]
    offset_s = (len(first) - frames) / RATE
    join = graph.add("xfade", f"transition={transition}:duration={frames / RATE}:offset={offset_s}")
    for index, source in enumerate(inputs):
        source.link_to(join, 0, index)
    join.link_to(graph.add("buffersink"))
    graph.configure()
    for source, clip in zip(inputs, (first, second), strict=True):
        for number, rgb in enumerate(clip):
            frame = av.VideoFrame.from_ndarray(np.ascontiguousarray(rgb), "rgb24").reformat(format="yuv444p")
            frame.pts, frame.time_base = number, Fraction(1, RATE)
            source.push(frame)
        source.push(None)
    joined = (graph.vpull() for _ in range(len(first) + len(second) - frames))
    return [np.asarray(frame.to_ndarray(format="rgb24"), np.uint8) for frame in joined]


def follow(frames: Sequence[Image], rate: float = RATE) -> tuple[list[Handover], list[int]]:
    """Each frame's handover, and the numbers of the frames after the first that begin a shot."""
    cuts, detector, handovers, begins = CutDetector(), TransitionDetector(), [], []
    for number, rgb in enumerate(frames):
        frame = np.ascontiguousarray(rgb[..., ::-1])
        cut = cuts.is_cut(frame)
        detector = detector.after(frame, number / rate, cut)
        handovers.append(detector.handover)
        if number and (cut or detector.handover.settled_s == number / rate):
            begins.append(number)
    return handovers, begins


def read_clip(path: Path) -> tuple[list[Image], float]:
    """Small frames, and their rate."""
    with av.open(str(path)) as file:
        frames = (one.reformat(256, 144, "rgb24", interpolation="AREA") for one in file.decode(video=0))
        images = [np.asarray(one.to_ndarray(), np.uint8) for one in frames]
        return images, float(file.streams.video[0].average_rate or RATE)


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("clips", nargs="+", type=Path)
    parser.add_argument("--joins", type=int, default=108)
    parser.add_argument("--seed", type=int, default=0)
    arguments = parser.parse_args()
    shots, false = [], []
    for path in arguments.clips:
        frames, rate = read_clip(path)
        if set(follow(frames, rate)[0]) != {Handover()}:
            false.append(str(path))
        if len(frames) >= 3 * rate:
            shots.append([frames[int(number * rate / RATE)] for number in range(3 * RATE)])
    print(f"false handovers: {len(false)} of {len(arguments.clips)} clips", *false)

    rng, missed, delays = np.random.default_rng(arguments.seed), [], []
    for index in range(arguments.joins):
        transition, length = TRANSITIONS[index % len(TRANSITIONS)], int(rng.choice(_LENGTHS))
        first, second = (shots[one] for one in rng.choice(len(shots), 2, replace=False))
        end = RATE + length
        handovers, begins = follow(xfade(first[:end], second[: length + RATE], transition, length))
        if begins:
            delays.append((begins[-1] - end) / RATE)
        if not (end in begins or any(one.content for one in handovers[end - 1 : end + RATE // 4])):
            missed.append(f"{transition}:{length}")
    print(f"handed over at their end: {arguments.joins - len(missed)} of {arguments.joins}; missed:", *missed)
    print(f"median time from the end to the new shot: {np.median(delays):.2f} s")


if __name__ == "__main__":
    main()
