"""What the machine can do at best, measured in the same run, and the clips that are measured with."""

from __future__ import annotations

import importlib.util
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path

import av
import cv2
import numpy as np
import numpy.typing as npt
from av.video.frame import PictureType
from av.video.stream import VideoStream

_RATE_HZ = 25
"""Frames a second of the generated clips."""
_STEP_PX = 3
"""Pixels by which the picture pans in each frame at 540 rows; in proportion at other sizes."""


def make_clip(path: Path, height: int, width: int, frames: int) -> Path:
    """Write an H.264 video, 4:2:0, 8 bits, BT.709.

    Args:
        path: ends in .mp4.
        height, width: even.
    """
    step = max(1, round(_STEP_PX * height / 540))
    scene = _scene(height, width + step * frames)
    grain = np.random.default_rng(1).normal(0, 2, (height, width, 1)).astype(np.float32)
    with av.open(str(path), "w") as file:
        stream = file.add_stream("libx264", rate=_RATE_HZ, options={"preset": "veryfast", "crf": "18"})
        assert isinstance(stream, VideoStream)
        context = stream.codec_context
        context.width, context.height, context.pix_fmt = width, height, "yuv420p"
        context = stream.codec_context
        context.colorspace = context.color_primaries = context.color_trc = context.color_range = 1
        for index in range(frames):
            view = scene[:, step * index : step * index + width] + np.roll(grain, 7 * index, (0, 1))
            picture = np.ascontiguousarray(view.clip(0, 255).astype(np.uint8))
            frame = av.VideoFrame.from_ndarray(picture, "rgb24").reformat(format="yuv420p", dst_colorspace=1)
            frame.colorspace = frame.color_range = 1
            frame.pts, frame.time_base = index, Fraction(1, _RATE_HZ)
            file.mux(stream.encode(frame))
        file.mux(stream.encode())
    return path


def _scene(height: int, width: int) -> npt.NDArray[np.float32]:
    """Blobs of several sizes with some sharp edges, [H, W, 3], 0..255."""
    random = np.random.default_rng(0)
    scene = np.zeros((height, width, 3), np.float32)
    for size, share in ((height // 3, 90.0), (height // 12, 50.0), (height // 60, 25.0)):
        coarse = random.random((height // max(size, 1) + 2, width // max(size, 1) + 2, 3))
        blobs = cv2.resize(coarse.astype(np.float32), (width, height), interpolation=cv2.INTER_CUBIC)
        scene += share * blobs
    scene += 60 * (cv2.GaussianBlur(scene[..., 1], (0, 0), height / 90) > 85)[..., None]
    return scene


_WATCHED = Path(__file__).with_name("watched.py")
_MATRIX_SIDE = 1024
"""Rows and columns of the matrices that are multiplied."""
_COPIED = 64 << 20
"""Bytes copied to measure the speed of memory: more than the caches of most processors hold."""


@dataclass(frozen=True)
class Baseline:
    """One figure of the machine."""

    name: str
    value: float
    unit: str


@dataclass(frozen=True)
class ResourceUsage:
    """What a program took."""

    cpu_s: float
    """Processor time, summed over all threads."""
    wall_s: float
    peak_mb: float


def measure_machine(quick: bool) -> list[Baseline]:
    """Arithmetic and memory."""
    first, second = np.random.default_rng(0).random((2, _MATRIX_SIDE, _MATRIX_SIDE), np.float32)
    rates = {"fp32": _multiplied(lambda: first @ second, quick)}
    if importlib.util.find_spec("torch"):
        from torch import from_numpy

        one, other = from_numpy(first).bfloat16(), from_numpy(second).bfloat16()
        rates["bf16"] = _multiplied(lambda: one @ other, quick)
    sticks = [Baseline(f"matrix multiplication {name}", rate, "GFLOP/s") for name, rate in rates.items()]
    block = np.ones(_COPIED, np.uint8)
    target = np.empty_like(block)
    sticks.append(
        Baseline("memory copy", 2 * _COPIED / least(lambda: np.copyto(target, block), quick) / 1e9, "GB/s")
    )
    return sticks


def _multiplied(work: Callable[[], object], quick: bool) -> float:
    """GFLOP/s of a multiplication of two square matrices."""
    return 2 * _MATRIX_SIDE**3 / least(work, quick) / 1e9


def time_ffmpeg(source: Path) -> float:
    """Seconds of processor time to decode a video and encode it with our x264 settings, and nothing else."""
    began = time.process_time()
    with av.open(str(source)) as read, av.open(os.devnull, "w", format="null") as written:
        track = read.streams.video[0]
        codec = track.codec_context
        codec.thread_type = "AUTO"
        stream = written.add_stream("libx264", rate=25, options={"preset": "veryfast", "crf": "17"})
        assert isinstance(stream, VideoStream)
        context = stream.codec_context
        context.width, context.height, context.pix_fmt = codec.width, codec.height, "yuv420p"
        context.thread_type = "AUTO"
        for frame in read.decode(track):
            frame.pict_type = PictureType.NONE
            written.mux(stream.encode(frame))
        written.mux(stream.encode())
    return time.process_time() - began


def measure_command(
    words: list[str], environment: Mapping[str, str] | None = None, folder: Path | None = None
) -> ResourceUsage:
    """Run a program to its end.

    Args:
        environment: its variables; None for this process's.
        folder: where it runs; None for here.

    Raises:
        RuntimeError: it failed; with what it said.
    """
    with tempfile.TemporaryDirectory(prefix="scenivid-") as scratch:
        used, said = Path(scratch) / "used", Path(scratch) / "said"
        began = time.perf_counter()
        with said.open("wb") as pipe:
            status = subprocess.call(
                [sys.executable, str(_WATCHED), str(used), *words],
                stdin=subprocess.DEVNULL,
                stdout=pipe,
                stderr=pipe,
                env=environment,
                cwd=folder,
            )
        wall = time.perf_counter() - began
        if status:
            text = said.read_text(errors="replace")
            raise RuntimeError(f"{words[0]} failed: {text[-500:]}")
        cpu, peak = map(float, used.read_text().split())
    return ResourceUsage(cpu, wall, peak / 2**20)


def least(work: Callable[[], object], quick: bool) -> float:
    """Processor time of `work` in seconds: the least of several runs after a warm-up."""
    work()
    times = []
    for _ in range(2 if quick else 5):
        began = time.process_time()
        work()
        times.append(time.process_time() - began)
    return max(min(times), 1e-9)
