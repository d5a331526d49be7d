"""Measures the host's processor time for each frame of a default run on the simulated CUDA device.

    python eval/cuda_host.py CLIP [--checkouts FOLDER...]

Each step runs alone, after a warm-up. The time inside PyTorch is left out, since it simulates the device.
The matte follows DIS in place of RAFT. People and effects are timed in a run whose other stages use the CPU.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
import time
from collections import deque
from collections.abc import Iterator
from contextlib import contextmanager
from fractions import Fraction
from importlib import import_module
from itertools import pairwise
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import pytest

from scenivid import StylizeSettings, open_video
from scenivid.engine.build import Request, build
from scenivid.imaging.resampling import resize
from scenivid.machine.cores import frame_memory
from scenivid.motion.consistency import working_size
from scenivid.motion.dis import Dis
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.pixels import Clip
from scenivid.stages.pipeline import Stopwatch
from scenivid.video.colour_tags import output_tags
from scenivid.video.writing.encoding.codecs import CODECS
from scenivid.video.writing.encoding.encoders import Encoding
from scenivid.video.writing.encoding.frames import FrameConverter, stored_layout

_ROOT = Path(__file__).resolve().parents[1]
_BATCH = 8
_FLOW_SIDE = 384
_VIDEO_SIDE = 540


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("clip", type=Path, help="a few seconds, as all frames are kept in memory")
    parser.add_argument("--checkouts", type=Path, nargs="+", default=[_ROOT])
    parser.add_argument("--worker", action="store_true", help=argparse.SUPPRESS)
    args = parser.parse_args()
    if args.worker:
        cv2.setNumThreads(1)
        with frame_memory():
            _measure(args.clip)
        return
    for checkout in args.checkouts:
        print(checkout, flush=True)
        variables = {"PYTHONPATH": f"{checkout}{os.pathsep}{_ROOT / 'tests'}", "OMP_NUM_THREADS": "1"}
        subprocess.run(
            [sys.executable, __file__, args.clip, "--worker"], env=os.environ | variables, check=True
        )


def _measure(path: Path) -> None:
    with open_video(path, "decord") as reader:
        clips = list(reader.clips(_BATCH))
    frames = [clip.part(index, index + 1) for clip in clips for index in range(len(clip))]
    motions = [None, *_estimate_motion(frames)]
    encoding = Encoding(CODECS["h264"], "libx264", "yuv420p", {}, np.uint8)
    tags = output_tags(reader.info.color, encoding.pix_fmt)
    converter = FrameConverter(encoding, tags)
    cuda = _timed_device()

    @contextmanager
    def timed(step: str) -> Iterator[None]:
        before_s = _processor_seconds() - cuda.seconds
        yield
        print(f"  {step}: {1000 * (_processor_seconds() - cuda.seconds - before_s) / len(frames):.1f} ms")

    with cuda.use():
        settings = StylizeSettings(flow="dis", batch=_BATCH)
        size = reader.info.height, reader.info.width
        chain: Any = build(Request(settings, size, cuda.device, output_layout=stored_layout(encoding, tags)))
        with chain.running(chain.parts(frames[:2]), Stopwatch()) as results:
            result = next(results).result.part(0, 1)
        with timed("decoding, with decord's start-up"):
            _decode(path, None)
        with timed("that start-up, with the first frame"):
            _decode(path, 1 / reader.info.rate_hz)
        with timed("cuts and bars"):
            list(chain.parts(clips))
        with timed("matte"):
            for frame, motion in zip(frames, motions, strict=True):
                chain.stages_by_name["matte"].step(frame, False, motion)
        with timed("frames for the encoder"):
            for _ in frames:
                list(converter.clip_frames(result))
        _measure_effects(frames, cuda)


def _measure_effects(frames: list[Clip], cuda: Any) -> None:
    """Time the stages that both backends share. As on CUDA, every frame is drawn."""
    settings = StylizeSettings(quality="best", inference_size=_VIDEO_SIDE, serial=True)
    for part in frames[:2], frames:  # the first run warms up
        chain: Any = build(Request(settings, frames[0].array.shape[2:]))
        chain.stages_by_name["composite"].device = str(cuda.device)  # 1.7.0 ignores it
        stopwatch = Stopwatch(lambda: time.process_time() - cuda.seconds)
        with chain.running(chain.parts(part), stopwatch) as results:
            deque(results, maxlen=0)
    for stage in "persons", "composite":
        print(f"  {stage}: {1000 * stopwatch.seconds().get(stage, 0) / len(frames):.1f} ms")


def _processor_seconds() -> float:
    """The time of this process, and of its subprocesses that have ended."""
    return sum(os.times()[:4])


def _decode(path: Path, duration: Fraction | None) -> None:
    with open_video(path, "decord", duration=duration) as reader:
        for _ in reader.clips(_BATCH):
            pass


def _estimate_motion(frames: list[Clip]) -> Iterator[PlaneMotion]:
    height, width = frames[0].array.shape[2:]
    size = working_size(height, width, _FLOW_SIDE)
    greens: list[Any] = [resize(frame.array[0, 1], size) for frame in frames]
    estimator = Dis()
    for previous, current in pairwise(greens):
        yield PlaneMotion(estimator.between(current, previous), np.ones(size, np.float32))


def _timed_device() -> Any:
    simulation: Any = import_module("simulated_cuda").SimulatedCuda  # only workers have it on their path

    class TimedCuda(simulation):  # type: ignore[misc]
        seconds = 0.0

        def __torch_function__(self, *args: Any, **kwargs: Any) -> Any:
            return self._timed(super().__torch_function__, *args, **kwargs)

        def synchronize(self, clock: Any) -> None:
            self._timed(super().synchronize, clock)  # it copies the downloads

        def _timed(self, function: Any, *args: Any, **kwargs: Any) -> Any:
            began_s = time.thread_time() - self.seconds
            result = function(*args, **kwargs)
            self.seconds = time.thread_time() - began_s
            return result

    return TimedCuda(pytest.MonkeyPatch())


if __name__ == "__main__":
    main()
