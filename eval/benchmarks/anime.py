"""What `anime` costs on every clip, at start-up and in a long run, also compared with another checkout."""

from __future__ import annotations

import re
import shutil
import tempfile
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from functools import cache
from pathlib import Path

from programs import HERE, START_FRAMES, Cost, Program, ffmpeg, stylize

from benchmarks.clips import CAMERA_CRF, RATE_HZ, Clips
from benchmarks.results import COMPARED, EFFECTS, Row
from scenivid.engine.bench.baselines import ResourceUsage
from scenivid.video.open import probe
from scenivid.weights.wheel import FACES

_SIDE = 1080
"""The shorter side of every clip, in pixels."""
_REPEATS = 1, 10, 30
"""Lengths of the runs that measure memory, in clips. The last two show whether it levels off."""
_LOG = "{result}.log"
_FOLDERS = ("now", "before")
"""For the renders of this checkout and of the other one."""
_START_CLIPS = {"crowd": "many faces", "magician": "a face", "highway": "a sky"}


def clip_rows(
    clips: Clips, frames: int, before: Path | None, done: Collection[str]
) -> Iterator[tuple[str, Row]]:
    """The cost of a frame of each clip that isn't `done`, and which effects this checkout drew in it."""
    programs = _programs(before, ["--verbose", "--log-file", _LOG])
    draft = stylize("anime", "draft", HERE, ["--verbose", "--log-file", _LOG])
    warm_sizes = set()
    for name in (name for name in clips.everything if name not in done):
        whole = clips.extended(name, _SIDE, frames, clips.kept / "source")
        short = clips.extended(name, _SIDE, START_FRAMES, clips.work / "short")
        info = probe(short)
        if (size := (info.width, info.height)) not in warm_sizes:
            for program in (*programs, draft):
                program.used(short)  # models are compiled and cached for each size
            warm_sizes.add(size)
        baseline = _frame_cost(ffmpeg(), whole, short, frames, clips.work / "ffmpeg.mp4")
        results = [clips.kept / folder / whole.name for folder in _FOLDERS]
        used = [
            _frame_cost(one, whole, short, frames, to) for one, to in zip(programs, results, strict=False)
        ]
        (applied,) = re.findall("effects applied:.*", _read_log(results[0]))
        row = {effect: [float(effect in applied)] for effect in EFFECTS}
        row["fps"] = [1 / used[0].wall_s]
        row["× FFmpeg"] = [used[0].cpu_s / baseline.cpu_s]
        row["Draft"] = [
            _frame_cost(draft, whole, short, frames, clips.work / "draft.mp4").cpu_s / used[0].cpu_s
        ]
        row |= _compare("CPU", "ms", [1000 * one.cpu_s for one in used])
        yield name, row | _compare("Memory", "MB", [one.peak_mb for one in used])


def start_rows(
    clips: Clips, frames: int, before: Path | None, done: Collection[str]
) -> Iterator[tuple[str, Row]]:
    """Whole runs: of one frame with warm caches, and of a few frames with empty ones."""
    one_frame = _programs(before, ["--duration", str(1 / RATE_HZ)])
    for name, content in _START_CLIPS.items():
        if (label := f"one frame with {content}") not in done:
            clip = clips.scaled(name, _SIDE, frames, CAMERA_CRF)
            for program in one_frame:
                _warm_up(program, clip)
            yield label, _whole_runs(one_frame, clip)
    with tempfile.TemporaryDirectory(dir=clips.work) as work:
        cold = [
            _with_empty_caches(one, Path(work, to))
            for one, to in zip(_programs(before), _FOLDERS, strict=False)
        ]
        yield "first run", _whole_runs(cold, clips.scaled("highway", _SIDE, frames, CAMERA_CRF))


def memory_rows(clips: Clips, frames: int) -> Iterator[tuple[str, Row]]:
    """Peak memory for a clip with a sky, and for that clip repeated."""
    (program,) = _programs(None)
    _warm_up(program, clips.scaled("highway", _SIDE, START_FRAMES, CAMERA_CRF))
    short = clips.scaled("highway", _SIDE, frames, CAMERA_CRF)
    peaks = {}
    for repeats in _REPEATS:
        loop = "-y", "-stream_loop", str(repeats - 1), "-i", "{source}", "-c", "copy", "{result}"
        Program((ffmpeg().words[0], *loop)).used(short, long := clips.work / "long.mp4")
        peaks[probe(long).frames] = program.used(long).peak_mb
    for count, peak in peaks.items():
        yield f"{count} frames", {"MB": [peak], "Ratio": [peak / peaks[frames]]}


def _programs(before: Path | None, options: Sequence[str] = ()) -> list[Program]:
    return [stylize("anime", "standard", tree, options) for tree in (HERE, before) if tree]


@cache
def _warm_up(program: Program, clip: Path) -> None:
    program.used(clip)


def _frame_cost(program: Program, whole: Path, short: Path, frames: int, result: Path) -> Cost:
    """Measure a program, and leave its render of `whole` in `result`."""
    result.parent.mkdir(exist_ok=True)
    start, used = (_run_compiled(program, clip, result) for clip in (short, whole))
    return Cost.between(start, used, frames)


def _run_compiled(program: Program, clip: Path, result: Path) -> ResourceUsage:
    """Run a program, and again if it had to compile kernels."""
    for _ in range(2):
        Path(_LOG.format(result=result)).write_bytes(b"")
        used = program.used(clip, result)
        if "Compiling kernels" not in _read_log(result):
            return used
    raise RuntimeError(
        f"{program.tree} compiles kernels in every run: set NUMBA_CACHE_DIR to a writable folder"
    )


def _read_log(result: Path) -> str:
    return Path(_LOG.format(result=result)).read_text(encoding="utf-8")


def _with_empty_caches(program: Program, home: Path) -> Program:
    shutil.copytree(FACES.folder, home / "weights" / FACES.folder.name)  # their download isn't timed
    return replace(program, variables=(("NUMBA_CACHE_DIR", str(home)), ("SCENIVID_HOME", str(home))))


def _whole_runs(programs: Sequence[Program], clip: Path) -> Row:
    used = [program.used(clip) for program in programs]
    return _compare("CPU", "s", [one.cpu_s for one in used]) | _compare(
        "Time", "s", [one.wall_s for one in used]
    )


def _compare(quantity: str, unit: str, values: Sequence[float]) -> Row:
    """This checkout's value and, if there is another, its ratio to that."""
    now, *others = values
    return {f"{quantity}, {unit}": [now]} | {f"{quantity}{COMPARED}": [now / before] for before in others}
