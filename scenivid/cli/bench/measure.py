"""Times each stage on its own, and complete runs in separate processes, at several resolutions."""

from __future__ import annotations

import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Mapping
from contextlib import ExitStack
from dataclasses import asdict, dataclass, replace
from importlib.metadata import version
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar

import av

from scenivid.cli.bench.baselines import (
    Baseline,
    ResourceUsage,
    make_clip,
    measure_command,
    measure_machine,
    time_ffmpeg,
)
from scenivid.engine.analysis.store import forget_source
from scenivid.engine.build import Request, build, select_device
from scenivid.engine.settings import StylizeSettings
from scenivid.machine import cores
from scenivid.machine.nvidia import nvidia_gpus
from scenivid.machine.processor import processor
from scenivid.pixels import Clip, StoredClip
from scenivid.reports import Axis, Point, svg_chart
from scenivid.stages.pipeline import Stopwatch
from scenivid.styles.zoo import find
from scenivid.video.container import open_container, video_stream
from scenivid.video.info import VideoInfo
from scenivid.video.open import open_video, probe
from scenivid.video.writing.writer import WriterSettings, open_writer

if TYPE_CHECKING:
    import torch

SIZES = ((360, 640), (540, 960), (1080, 1920), (2160, 3840))
"""Height and width of the benchmark's clips; a quick benchmark uses only the first."""
_WARM_UP_BATCHES = 2
"""Batches that pass through the stages before timing starts, to warm up caches and allocators."""


@dataclass(frozen=True)
class StageTiming:
    """The CPU time, summed over all threads, of one stage run on its own at one size, such as "960x540"."""

    stage: str
    size: str
    ms_per_frame: float
    serial_ms_per_frame: float = 0.0
    """The time of its slowest step for each of its threads. No number of cores delivers frames faster."""


@dataclass(frozen=True)
class RunTiming:
    """The cost of a complete `scenivid stylize` command, run in a separate process."""

    size: str
    pixels: int
    ms_per_frame: float
    """CPU time, summed over all threads, excluding startup."""
    frames_per_s: float
    """Wall-clock rate, excluding startup; other load on the machine lowers it."""
    cores_busy: float
    start_s: float
    """CPU time until the first frame is done."""
    peak_mb: float
    ffmpeg_ms_per_frame: float
    """CPU time that FFmpeg alone needs to decode and encode the same video."""

    @property
    def ratio_to_ffmpeg(self) -> float:
        return self.ms_per_frame / max(self.ffmpeg_ms_per_frame, 1e-9)

    @property
    def minute_s(self) -> float:
        """Wall-clock seconds for a minute of footage at 30 frames per second, the usual rate of phones."""
        return 60 * 30 / self.frames_per_s

    def as_json(self) -> dict[str, Any]:
        return {**asdict(self), "ratio_to_ffmpeg": self.ratio_to_ffmpeg, "minute_s": self.minute_s}


@dataclass(frozen=True)
class BenchReport:
    """The results of `bench`. Its fields are the keys of the JSON output."""

    machine: dict[str, Any]
    yardsticks: list[Baseline]
    timings: list[StageTiming]
    runs: list[RunTiming]
    peak_share: float | None
    """The model's FLOP/s at 960x540 as a fraction of the fastest matrix multiplication; None if unknown."""
    runs_fp32: list[RunTiming]
    """`runs` repeated in fp32 if they used 16 bits, which shows what a processor without bf16 can expect."""

    def reference_run(self) -> RunTiming:
        """Return the run at 1920x1080, or the first one if that size wasn't measured."""
        return next((run for run in self.runs if run.size == "1920x1080"), self.runs[0])

    def describe_limit(self) -> str:
        """Say which stage limits the speed of the reference run on this machine."""
        size = self.reference_run().size
        timings = {timing.stage: timing for timing in self.timings if timing.size == size}.values()
        total_ms = max(sum(timing.ms_per_frame for timing in timings), 1e-9)
        available = self.machine["cores"]
        slowest = max(timings, key=lambda timing: timing.serial_ms_per_frame)
        if slowest.serial_ms_per_frame * available > total_ms:
            usable = total_ms / slowest.serial_ms_per_frame
            return (
                f"the stage {slowest.stage} limits the speed: {usable:.1f} of {available} cores can be busy"
            )
        costliest = max(timings, key=lambda timing: timing.ms_per_frame)
        percent = 100 * costliest.ms_per_frame / total_ms
        return (
            f"all cores can be busy; the stage {costliest.stage} limits the speed most, with {percent:.0f} %"
        )

    def plane_copies(self, timing: StageTiming) -> float:
        """Return a stage's time as a multiple of the time to copy one float32 plane of the same size."""
        width, height = map(int, timing.size.split("x"))
        bandwidth = next(baseline.value for baseline in self.yardsticks if baseline.unit == "GB/s")
        return timing.ms_per_frame / (1000 * 2 * 4 * width * height / (bandwidth * 1e9))

    def as_json(self) -> dict[str, Any]:
        return asdict(self) | {
            "limit": self.describe_limit(),
            "timings": [
                {**asdict(stage), "plane_copies": self.plane_copies(stage)} for stage in self.timings
            ],
            "runs": [run.as_json() for run in self.runs],
            "runs_fp32": [run.as_json() for run in self.runs_fp32],
        }


_Timing = TypeVar("_Timing", StageTiming, RunTiming)


def bench(
    settings: StylizeSettings, quick: bool, announce: Callable[[str], None], repeats: int, clip: Path | None
) -> BenchReport:
    """Measure the speed of each stage, and the speed and memory of complete runs, at several frame sizes.

    Args:
        settings: the style, device, precision, engine and so on; outputs are always H.264.
        quick: measure only a few frames at the smallest size.
        announce: called with the name of each measurement before it starts.
        repeats: how often stages and runs are measured; the fastest time counts.
        clip: a video whose beginning is measured as well.

    Raises:
        InputError: `clip` can't be read.
    """
    sizes, frames = (SIZES[:1], 6) if quick else (SIZES, 24)
    device = select_device(settings.device)
    announce("baselines")
    baselines = measure_machine(quick)
    timings: list[StageTiming] = []
    runs: list[RunTiming] = []
    runs_fp32: list[RunTiming] = []
    resolved: Mapping[str, Any] = {}
    with tempfile.TemporaryDirectory(prefix="scenivid-") as scratch:
        clips = [(make_clip(Path(scratch, f"{size[0]}.mp4"), *size, frames), frames) for size in sizes]
        if clip is not None:
            clips.append(_copy_first_frames(clip, Path(scratch, "own.mkv"), frames))
        for path, count in clips:
            info = probe(path)
            announce(f"{info.width}x{info.height}")
            trials = [_time_stages(path, settings, device) for _ in range(repeats)]
            resolved = trials[0][1]
            timings += map(_fastest, zip(*(stages for stages, _ in trials), strict=True))
            runs.append(_fastest(_time_run(info, settings, count) for _ in range(repeats)))
            if resolved.get("precision") in ("bf16", "fp16"):
                announce(f"{info.width}x{info.height} in float32")
                fp32 = replace(settings, precision="fp32")
                runs_fp32.append(_fastest(_time_run(info, fp32, count) for _ in range(repeats)))
    machine = describe_machine(device) | {
        "engine": resolved.get("engine", "none"),
        "precision": resolved.get("precision", "none"),
        "style": settings.style,
        "frames": frames,
    }
    peak_fraction = _fraction_of_peak(settings.style, settings.model, baselines, timings)
    return BenchReport(machine, baselines, timings, runs, peak_fraction, runs_fp32)


def describe_machine(device: torch.device | str) -> dict[str, Any]:
    """Describe the processor and, for a CUDA device, the GPU and its libraries."""
    cpu = processor()
    machine = {
        "processor": cpu.name,
        "instructions": cpu.instructions,
        "cores": cores.available_cores(),
        "device": str(device),
        "torch": version("torch") if find_spec("torch") else "none",
    }
    return machine | (_describe_gpu(device) if str(device).startswith("cuda") else {})


def plot(report: BenchReport) -> str:
    """Return an SVG document that plots CPU milliseconds per frame against megapixels, on log-log axes."""
    curves: dict[str, list[Point]] = {
        "whole run": [(run.pixels / 1e6, run.ms_per_frame) for run in report.runs],
        "FFmpeg alone": [(run.pixels / 1e6, run.ffmpeg_ms_per_frame) for run in report.runs],
    }
    for timing in report.timings:
        width, height = map(int, timing.size.split("x"))
        curves.setdefault(timing.stage, []).append((width * height / 1e6, timing.ms_per_frame))
    sizes = Axis(
        "size, by pixels", logarithmic=True, names={run.pixels / 1e6: run.size for run in report.runs}
    )
    times = Axis("CPU time per frame, ms", logarithmic=True)
    return svg_chart("CPU time per frame", curves, (sizes, times), (640, 400)) + "\n"


def _describe_gpu(device: torch.device | str) -> dict[str, str]:
    import torch

    major, minor = torch.cuda.get_device_capability(device)
    free, total = torch.cuda.mem_get_info(device)
    cudnn = torch.backends.cudnn.version()  # type: ignore[no-untyped-call]
    runtime = f"ROCm {torch.version.hip}" if torch.version.hip else f"CUDA {torch.version.cuda}"
    driver = f", driver for CUDA {gpus.cuda[0]}.{gpus.cuda[1]}" if (gpus := nvidia_gpus()) else ""
    return {
        "card": f"{torch.cuda.get_device_name(device)}, compute capability {major}.{minor}",
        "memory": f"{total / 2**30:.1f} GiB, of which {free / 2**30:.1f} are free",
        "libraries": f"{runtime}, cuDNN {cudnn}{driver}",
    }


def _fastest(trials: Iterable[_Timing]) -> _Timing:
    return min(trials, key=lambda trial: trial.ms_per_frame)


def _time_stages(
    path: Path, settings: StylizeSettings, device: torch.device | str
) -> tuple[list[StageTiming], Mapping[str, Any]]:
    """Time the stages one after the other on the same frames; also return the resolved settings."""
    watch = Stopwatch(time.process_time)
    with (
        open_video(path) as reader,
        tempfile.TemporaryDirectory(prefix="scenivid-") as scratch,
        ExitStack() as stack,
    ):
        info, writer_settings = reader.info, WriterSettings(overwrite=True, device=str(device))
        writer = stack.enter_context(open_writer(Path(scratch) / "out.mp4", info, writer_settings))
        stored = writer.stored if reader.stores and str(device) == "cpu" else None
        request = Request(settings, (info.height, info.width), device, writer.depth)
        chain = build(replace(request, stored=stored, reader=reader))
        with watch.stage("decode"):
            clips: list[Clip | StoredClip] = list(
                reader.clips(chain.batch) if stored is None else reader.stored_clips(chain.batch)
            )
        serial = replace(chain, serial=True)
        with cores.use_threads(chain.threads):
            with serial.running(chain.parts(clips[:_WARM_UP_BATCHES]), Stopwatch()) as batches:
                list(batches)
            with serial.running(chain.parts(clips), watch) as batches:
                results = [batch.result for batch in batches]
        with watch.stage("encode"):
            for result in results:
                writer.write(result)
            stack.close()  # this flushes the encoder
    size, frames = f"{info.width}x{info.height}", sum(map(len, clips))
    # FFmpeg and the inference engine have threads of their own.
    threads = dict.fromkeys(("decode", "encode"), cores.available_cores()) | {"stylize": chain.threads.each}
    timings = [
        StageTiming(
            stage,
            size,
            1000 * seconds / frames,
            1000 * watch.per_worker(stage) / threads.get(stage, 1) / frames,
        )
        for stage, seconds in watch.seconds().items()
    ]
    return timings, chain.resolved


def _copy_first_frames(path: Path, copy: Path, frames: int) -> tuple[Path, int]:
    """Copy the first packets of the video stream without re-encoding; return the copy and their number."""
    with open_container(path) as source, av.open(str(copy), "w") as target:
        stream = video_stream(source, path)
        track = target.add_stream_from_template(stream)
        count = 0
        for packet in source.demux(stream):
            if packet.dts is None or count == frames:
                break
            packet.stream = track
            target.mux(packet)
            count += 1
    return copy, count


def _time_run(info: VideoInfo, settings: StylizeSettings, frames: int) -> RunTiming:
    """Measure the time per frame and peak memory of `scenivid stylize`, with its startup time subtracted."""
    output = info.path.with_name("whole.mp4")
    command = [sys.executable, "-m", "scenivid", "stylize", str(info.path), str(output)]
    command += ["--overwrite", "--quiet", "--style", settings.style, "--device", settings.device]
    command += ["--precision", settings.precision, "--engine", settings.engine]
    command += ["--inference-size", str(settings.inference_size), "--consistency", str(settings.consistency)]
    one_frame = [*command, "--duration", f"{float(0.9 / info.rate_hz):.4f}"]

    def measure_first_render(words: list[str]) -> ResourceUsage:
        forget_source(info.path)
        return measure_command(words)

    measure_command(one_frame)  # fills the caches of a first use, which must not count
    startup, total = map(measure_first_render, (one_frame, command))
    # Other load may make the startup look longer than the complete run; then nothing is subtracted.
    cpu_s = total.cpu_s - (startup.cpu_s if startup.cpu_s < total.cpu_s else 0)
    wall_s = total.wall_s - (startup.wall_s if startup.wall_s < total.wall_s else 0)
    count = max(frames - 1, 1)
    return RunTiming(
        size=f"{info.width}x{info.height}",
        pixels=info.width * info.height,
        ms_per_frame=1000 * cpu_s / count,
        frames_per_s=count / wall_s,
        cores_busy=cpu_s / wall_s,
        start_s=startup.cpu_s,
        peak_mb=total.peak_mb,
        ffmpeg_ms_per_frame=1000 * time_ffmpeg(info.path) / frames,
    )


def _fraction_of_peak(
    style: str, model: str, baselines: list[Baseline], timings: list[StageTiming]
) -> float | None:
    """Return the model's FLOP/s at 960x540 divided by the machine's measured peak; None if unknown."""
    ms = next((t.ms_per_frame for t in timings if t.stage == "stylize" and t.size == "960x540"), 0)
    if not ms or model == "none" or Path(model).suffix == ".onnx" or find_spec("torch") is None:
        return None
    import torch
    from torch.utils.flop_counter import FlopCounterMode

    from scenivid.styles.checkpoint import load_checkpoint

    network, card = load_checkpoint(find(style))
    if card.architecture not in ("pyramid", "abstraction", "lite", "redraw"):
        return None
    with torch.inference_mode(), FlopCounterMode(display=False) as counter:
        network.eval()(torch.rand(1, 3, 544, 960))
    peak_gflops = max(baseline.value for baseline in baselines if baseline.unit == "GFLOP/s")
    return float(counter.get_total_flops() / (ms / 1000) / (peak_gflops * 1e9))
