"""Baselines for the benchmark (peak FLOP/s, memory bandwidth, FFmpeg alone), and its synthetic clips."""

from __future__ import annotations

import importlib.util
import os
import subprocess
import sys
import tempfile
import time
import timeit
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
_PAN_PX = 3
"""Pixels per frame by which a synthetic clip pans at 540p; proportional at other sizes."""
_MATRIX_SIDE = 1024
_COPY_BYTES = 64 << 20
"""Size of the copy that measures memory bandwidth: more than the caches of most processors hold."""


@dataclass(frozen=True)
class Baseline:
    """One measurement of the hardware, such as its memory bandwidth."""

    name: str
    value: float
    unit: str


@dataclass(frozen=True)
class ResourceUsage:
    """The CPU time (summed over all threads), wall time and peak memory of a process."""

    cpu_s: float
    wall_s: float
    peak_mb: float


def make_clip(path: Path, height: int, width: int, frames: int) -> Path:
    """Write a grainy synthetic pan to an .mp4 file: H.264, 8-bit 4:2:0, BT.709. The sides must be even."""
    step = max(1, round(_PAN_PX * height / 540))
    scene = _random_scene(height, width + step * frames)
    grain = np.random.default_rng(1).normal(0, 2, (height, width, 1)).astype(np.float32)
    with av.open(str(path), "w") as file:
        options = {"preset": "veryfast", "crf": "18", "x264-params": "cpu-independent=1"}  # reproducible
        stream = file.add_stream("libx264", rate=_RATE_HZ, options=options)
        assert isinstance(stream, VideoStream)
        context = stream.codec_context
        context.width, context.height, context.pix_fmt = width, height, "yuv420p"
        context.colorspace = context.color_primaries = context.color_trc = context.color_range = 1
        for index in range(frames):
            view = scene[:, step * index : step * index + width] + np.roll(grain, 7 * index, (0, 1))
            rgb = np.ascontiguousarray(view.clip(0, 255).astype(np.uint8))
            frame = av.VideoFrame.from_ndarray(rgb, "rgb24").reformat(format="yuv420p", dst_colorspace=1)
            frame.colorspace = frame.color_range = 1
            frame.pts, frame.time_base = index, Fraction(1, _RATE_HZ)
            file.mux(stream.encode(frame))
        file.mux(stream.encode())
    return path


def _random_scene(height: int, width: int) -> npt.NDArray[np.float32]:
    """Return an image of blobs of several sizes with some sharp edges: [H, W, 3], in 0..255."""
    random = np.random.default_rng(0)
    scene = np.zeros((height, width, 3), np.float32)
    for size, amplitude in ((height // 3, 90.0), (height // 12, 50.0), (height // 60, 25.0)):
        coarse = random.random((height // max(size, 1) + 2, width // max(size, 1) + 2, 3))
        blobs = cv2.resize(coarse.astype(np.float32), (width, height), interpolation=cv2.INTER_CUBIC)
        scene += amplitude * blobs
    scene += 60 * (cv2.GaussianBlur(scene[..., 1], (0, 0), height / 90) > 85)[..., None]
    return scene


def measure_machine(quick: bool) -> list[Baseline]:
    """Measure the CPU's matrix multiplication rate (fp32, and bf16 with torch) and its memory bandwidth."""

    def best_cpu_s(function: Callable[[], object]) -> float:
        function()  # warm-up
        times = timeit.repeat(function, timer=time.process_time, repeat=2 if quick else 5, number=1)
        return max(min(times), 1e-9)

    left, right = np.random.default_rng(0).random((2, _MATRIX_SIDE, _MATRIX_SIDE), np.float32)
    seconds = {"fp32": best_cpu_s(lambda: left @ right)}
    if importlib.util.find_spec("torch"):
        from torch import from_numpy

        left_bf16, right_bf16 = from_numpy(left).bfloat16(), from_numpy(right).bfloat16()
        seconds["bf16"] = best_cpu_s(lambda: left_bf16 @ right_bf16)
    gflop = 2 * _MATRIX_SIDE**3 / 1e9
    rates = [Baseline(f"matrix multiplication {name}", gflop / seconds[name], "GFLOP/s") for name in seconds]
    source, target = np.ones(_COPY_BYTES, np.uint8), np.empty(_COPY_BYTES, np.uint8)
    bandwidth = 2 * _COPY_BYTES / best_cpu_s(lambda: np.copyto(target, source)) / 1e9
    return [*rates, Baseline("memory copy", bandwidth, "GB/s")]


def time_ffmpeg(source: Path) -> float:
    """Return the CPU seconds that it takes just to decode a video and encode it with our x264 settings."""
    started = time.process_time()
    with av.open(str(source)) as reader, av.open(os.devnull, "w", format="null") as writer:
        track = reader.streams.video[0]
        decoder = track.codec_context
        stream = writer.add_stream("libx264", rate=25, options={"preset": "veryfast", "crf": "17"})
        assert isinstance(stream, VideoStream)
        encoder = stream.codec_context
        encoder.width, encoder.height, encoder.pix_fmt = decoder.width, decoder.height, "yuv420p"
        decoder.thread_type = encoder.thread_type = "AUTO"
        for frame in reader.decode(track):
            frame.pict_type = PictureType.NONE
            writer.mux(stream.encode(frame))
        writer.mux(stream.encode())
    return time.process_time() - started


def measure_command(
    command: list[str], environment: Mapping[str, str] | None = None, folder: Path | None = None
) -> ResourceUsage:
    """Run a command in a subprocess, and measure its CPU time, wall time and peak memory.

    Raises:
        RuntimeError: the command failed; the message holds the end of its output.
    """
    with tempfile.TemporaryDirectory(prefix="scenivid-") as scratch:
        report, log = Path(scratch) / "usage", Path(scratch) / "log"
        monitored = [sys.executable, str(Path(__file__).with_name("monitor.py")), str(report), *command]
        started = time.perf_counter()
        with log.open("wb") as file:
            status = subprocess.call(
                monitored, stdin=subprocess.DEVNULL, stdout=file, stderr=file, env=environment, cwd=folder
            )
        wall_s = time.perf_counter() - started
        if status:
            raise RuntimeError(f"{command[0]} failed: {log.read_text(errors='replace')[-500:]}")
        cpu_s, peak_bytes = map(float, report.read_text().split())
    return ResourceUsage(cpu_s, wall_s, peak_bytes / 2**20)
