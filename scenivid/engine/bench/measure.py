"""Stages one by one, and whole runs in processes of their own, at several sizes."""

from __future__ import annotations

import sys
import tempfile
import time
from collections.abc import Callable, Mapping
from contextlib import ExitStack
from dataclasses import asdict, dataclass, field, replace
from importlib.metadata import version
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING, Any

import av

from scenivid.engine.bench.baselines import (
    Baseline,
    ResourceUsage,
    make_clip,
    measure_command,
    measure_machine,
    time_ffmpeg,
)
from scenivid.engine.build import Request, build, select_device
from scenivid.engine.settings import StylizeSettings
from scenivid.machine import cores
from scenivid.machine.processor import processor
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.pipeline import CURRENT_NAMES, FORMER_NAMES, Stopwatch
from scenivid.styles.zoo import find
from scenivid.video.container import open_container, video_stream
from scenivid.video.info import VideoInfo
from scenivid.video.open import open_video, probe
from scenivid.video.writing.writer import WriterSettings, open_writer

if TYPE_CHECKING:
    import torch

SIZES = ((360, 640), (540, 960), (1080, 1920), (2160, 3840))
"""Height and width in pixels."""
_QUICK = 1
"""How many of `SIZES`, from the smallest, a quick bench measures."""
_WARM = 2
"""Frames at the start that aren't counted: caches and allocators are still cold."""
_MINUTE = 60 * 30
"""Frames in a minute of footage at 30 frames a second, the usual rate of phones."""


@dataclass(frozen=True)
class StageTiming:
    """One stage at one size, run alone."""

    stage: str
    """`name` as earlier releases had it."""
    size: str
    """WIDTHxHEIGHT."""
    ms_per_frame: float
    """Processor time, summed over all threads."""

    @property
    def name(self) -> str:
        """The stage's name."""
        return CURRENT_NAMES.get(self.stage, self.stage)


@dataclass(frozen=True)
class RunTiming:
    """A whole run, a process of its own: from the file to the file."""

    size: str
    pixels: int
    ms_per_frame: float
    """Processor time, summed over all threads, without the time it takes to start."""
    frames_per_s: float
    """Wall-clock rate, without the time it takes to start; other load on the machine lowers it."""
    cores_busy: float
    start_s: float
    """Processor time until the first frame is done."""
    peak_mb: float
    ffmpeg_ms_per_frame: float
    """What FFmpeg alone takes to decode and encode the same video."""

    @property
    def ratio_to_ffmpeg(self) -> float:
        """Cost relative to FFmpeg alone."""
        return self.ms_per_frame / max(self.ffmpeg_ms_per_frame, 1e-9)

    @property
    def minute_s(self) -> float:
        """Wall-clock seconds for a minute of footage at 30 frames a second."""
        return _MINUTE / self.frames_per_s


@dataclass(frozen=True)
class BenchReport:
    """Everything that was measured."""

    machine: dict[str, Any]
    yardsticks: list[Baseline]
    timings: list[StageTiming]
    runs: list[RunTiming]
    peak_share: float | None
    """Speed of a lite network relative to matrix multiplication in the same precision."""
    runs_fp32: list[RunTiming] = field(default_factory=list)
    """`runs` repeated in float32, if they used less: what a processor without bf16 can expect."""

    def reference_run(self) -> RunTiming:
        """The run at 1920x1080, or the first where that wasn't measured."""
        return next((one for one in self.runs if one.size == "1920x1080"), self.runs[0])

    def plane_copies(self, timing: StageTiming) -> float:
        """A stage's time, as a multiple of what copying one float32 plane of its size takes here."""
        width, height = map(int, timing.size.split("x"))
        speed = next(stick.value for stick in self.yardsticks if stick.unit == "GB/s")
        return timing.ms_per_frame / (1000 * 2 * 4 * width * height / (speed * 1e9))

    def as_json(self) -> dict[str, Any]:
        """Plain values."""
        timings = [{**asdict(one), "plane_copies": self.plane_copies(one)} for one in self.timings]
        return {
            **asdict(self),
            "timings": timings,
            "runs": [_plain(one) for one in self.runs],
            "runs_fp32": [_plain(one) for one in self.runs_fp32],
        }


def bench(
    settings: StylizeSettings,
    quick: bool,
    told: Callable[[str], None] = lambda text: None,
    repeats: int = 1,
    clip: Path | None = None,
) -> BenchReport:
    """Measure on this machine.

    Args:
        settings: style, device, precision, engine and so on; outputs are H.264.
        quick: few frames, small sizes only.
        told: called with what is being measured.
        repeats: of stages and whole runs; the least of each counts.
        clip: a video whose beginning is measured as well.

    Raises:
        InputError: `clip` can't be read.
    """
    sizes = SIZES[:_QUICK] if quick else SIZES
    frames = 6 if quick else 24
    device = select_device(settings.device)
    told("yardsticks")
    sticks = measure_machine(quick)
    timings: list[StageTiming] = []
    runs: list[RunTiming] = []
    runs_fp32: list[RunTiming] = []
    settled: Mapping[str, Any] = {}
    with tempfile.TemporaryDirectory(prefix="scenivid-") as scratch:
        folder = Path(scratch)
        clips = [
            (make_clip(folder / f"{rows}.mp4", rows, columns, frames), frames) for rows, columns in sizes
        ]
        if clip is not None:
            clips.append(_beginning(clip, folder / "own.mkv", frames))
        for measured, count in clips:
            info = probe(measured)
            told(f"{info.width}x{info.height}")
            rounds = [_stages(measured, settings, device) for _ in range(repeats)]
            settled = rounds[0][1]
            timings += [min(same, key=_cost) for same in zip(*(stages for stages, _ in rounds), strict=True)]
            runs.append(min((_time_run(info, settings, count) for _ in range(repeats)), key=_cost))
            if settled.get("precision") in ("bf16", "fp16"):
                told(f"{info.width}x{info.height} in float32")
                exact = replace(settings, precision="fp32")
                runs_fp32.append(min((_time_run(info, exact, count) for _ in range(repeats)), key=_cost))
    here = processor()
    about = {
        "processor": here.name,
        "instructions": here.instructions,
        "cores": cores.available_cores(),
        "device": str(device),
        "torch": version("torch") if find_spec("torch") else "none",
        "engine": settled.get("engine", "none"),
        "precision": settled.get("precision", "none"),
        "style": settings.style,
        "frames": frames,
    }
    return BenchReport(about, sticks, timings, runs, _share(settings, sticks, timings), runs_fp32)


def _beyond(whole: float, start: float) -> float:
    """What a run takes beside starting; all of it where other work made starting take longer."""
    return whole - start if whole > start else whole


def _plain(run: RunTiming) -> dict[str, Any]:
    return {**asdict(run), "ratio_to_ffmpeg": run.ratio_to_ffmpeg, "minute_s": run.minute_s}


def _cost(measured: StageTiming | RunTiming) -> float:
    return measured.ms_per_frame


def _stages(
    clip: Path, settings: StylizeSettings, device: torch.device | str
) -> tuple[list[StageTiming], Mapping[str, Any]]:
    """Each stage alone, over the same frames; and what was settled for them."""
    watch = Stopwatch(time.process_time)
    with ExitStack() as opened:
        reader = opened.enter_context(open_video(clip))
        info, size = reader.info, (reader.info.height, reader.info.width)
        scratch = opened.enter_context(tempfile.TemporaryDirectory(prefix="scenivid-"))
        wanted = WriterSettings(overwrite=True, device=str(device))
        writing = opened.enter_context(ExitStack())
        writer = writing.enter_context(open_writer(Path(scratch) / "out.mp4", info, wanted))
        stored = writer.stored if reader.stores and str(device) == "cpu" else None
        chain = build(Request(settings, size, device, writer.depth, stored=stored))
        with watch.stage("decode"):
            source: list[Clip | StoredClip] = list(
                reader.clips(chain.batch) if stored is None else reader.stored_clips(chain.batch)
            )
        serial = replace(chain, serial=True)
        with cores.use_threads(chain.threads):
            with serial.running(chain.parts(source[:_WARM]), Stopwatch()) as parts:
                list(parts)
            with serial.running(chain.parts(source), watch) as parts:
                done = [part.result for part in parts]
        with watch.stage("encode"):
            for one in done:
                writer.write(one)
            writing.close()  # the encoder gives its last frames now
        frames = sum(len(one) for one in source)
    name = f"{size[1]}x{size[0]}"
    timings = [
        StageTiming(FORMER_NAMES.get(stage, stage), name, 1000 * spent / frames)
        for stage, spent in watch.seconds().items()
    ]
    return timings, chain.resolved


def _beginning(clip: Path, copy: Path, frames: int) -> tuple[Path, int]:
    """Copy the picture's first packets as they are; returns the copy and their number."""
    with open_container(clip) as source, av.open(str(copy), "w") as target:
        stream = video_stream(source, clip)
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
    """The program itself, once for one frame and once for all."""
    clip, one = info.path, ["--duration", f"{float(0.9 / info.rate_hz):.4f}"]
    words = [sys.executable, "-m", "scenivid", "stylize", str(clip), str(clip.with_name("whole.mp4"))]
    words += ["--overwrite", "--quiet", "--style", settings.style, "--device", settings.device]
    words += ["--precision", settings.precision, "--engine", settings.engine]
    words += ["--paint", str(settings.paint), "--consistency", str(settings.consistency)]
    measure_command([*words, *one])  # what is measured and kept at first use isn't counted
    start, whole = measure_command([*words, *one]), measure_command(words)
    alone = time_ffmpeg(clip)
    more = ResourceUsage(
        _beyond(whole.cpu_s, start.cpu_s), _beyond(whole.wall_s, start.wall_s), whole.peak_mb
    )
    count = max(frames - 1, 1)
    return RunTiming(
        f"{info.width}x{info.height}",
        info.width * info.height,
        1000 * more.cpu_s / count,
        count / more.wall_s,
        more.cpu_s / more.wall_s,
        start.cpu_s,
        whole.peak_mb,
        1000 * alone / frames,
    )


def _share(settings: StylizeSettings, sticks: list[Baseline], timings: list[StageTiming]) -> float | None:
    """How near an embedded style's network comes to the speed of matrix multiplication at 960x540."""
    spent = [one.ms_per_frame for one in timings if one.name == "stylize" and one.size == "960x540"]
    if not spent or not spent[0] or settings.model == "none" or Path(settings.model).suffix == ".onnx":
        return None
    if find_spec("torch") is None:
        return None
    import torch
    from torch.utils.flop_counter import FlopCounterMode

    from scenivid.styles.checkpoint import load_checkpoint

    network, card = load_checkpoint(find(settings.style))
    if card.architecture not in ("pyramid", "abstraction", "lite", "redraw"):
        return None
    with torch.inference_mode(), FlopCounterMode(display=False) as counter:
        network.eval()(torch.rand(1, 3, 544, 960))
    flops = counter.get_total_flops()
    best = max(stick.value for stick in sticks if stick.unit == "GFLOP/s")
    return float(flops / (spent[0] / 1000) / (best * 1e9))
