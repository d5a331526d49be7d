"""`bench` measures every stage at every size, complete runs, and hardware baselines."""

from __future__ import annotations

import json
import sys
import time
from pathlib import Path

import psutil
import pytest
import torch

from scenivid.cli import _run, main
from scenivid.cli.bench import baselines, measure
from scenivid.cli.bench.baselines import ResourceUsage, make_clip, measure_command, time_ffmpeg
from scenivid.engine.settings import StylizeSettings
from scenivid.video.open import open_video, probe


def run_here(words: list[str]) -> ResourceUsage:
    """`measure_command` in this process, since a dozen subprocesses would dominate the time of the test."""
    began, wall = time.process_time(), time.perf_counter()
    assert words[:3] == [sys.executable, "-m", "scenivid"] and _run(words[3:], debug=True) == 0
    memory = psutil.Process().memory_info().rss / 2**20
    return ResourceUsage(time.process_time() - began, time.perf_counter() - wall, memory)


@pytest.mark.slow
def test_everything_is_measured_at_every_size(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    monkeypatch.setattr(measure, "SIZES", ((64, 96), (2160, 3840)))  # --quick leaves the large ones
    monkeypatch.setattr(baselines, "_MATRIX_SIDE", 64)  # processors without bf16 take seconds for larger ones
    monkeypatch.setattr(measure, "measure_command", run_here)
    own = make_clip(tmp_path / "own.mp4", 72, 120, 9)
    with pytest.raises(SystemExit) as stopped:
        main(["bench", "--quick", "--style", "aozora", "--device", "cpu", "--precision", "bf16", "--json",
              "--plot", str(tmp_path / "curve.svg"), "--repeats", "1", "--clip", str(own)])  # fmt: skip
    printed = json.loads(capsys.readouterr().out.splitlines()[-1])
    assert stopped.value.code == 0
    assert printed["machine"]["device"] == "cpu" and printed["machine"]["cores"] >= 1
    found = {(timing["stage"], timing["size"]) for timing in printed["timings"] if timing["ms_per_frame"] > 0}
    stages = ("decode", "analyse", "stylize", "deflicker", "finish", "encode")
    assert {(stage, size) for stage in stages for size in ("96x64", "120x72")} <= found
    assert [one["size"] for one in printed["runs"]] == ["96x64", "120x72"]
    assert [one["size"] for one in printed["runs_fp32"]] == ["96x64", "120x72"]
    assert all(one["ms_per_frame"] > 0 and one["peak_mb"] > 100 for one in printed["runs"])
    assert all(one["minute_s"] * one["frames_per_s"] == pytest.approx(1800) for one in printed["runs"])
    assert all(timing["plane_copies"] > 0 for timing in printed["timings"])
    drawn = (tmp_path / "curve.svg").read_text()
    assert drawn.startswith("<svg") and drawn.count("<polyline") == 2 + len(stages)
    assert {baseline["unit"] for baseline in printed["yardsticks"]} == {"GFLOP/s", "GB/s"}


def test_clips_to_measure_with_are_the_same_every_time(tmp_path: Path) -> None:
    images = []
    for name in ("one.mp4", "other.mp4"):
        with open_video(make_clip(tmp_path / name, 64, 96, 4)) as reader:
            images.append(torch.cat([clip.pixels for clip in reader.clips(2)]))
    assert torch.equal(*images) and images[0].shape == (4, 3, 64, 96)
    assert (images[0][1:].float() - images[0][:-1].float()).abs().mean() > 1
    assert time_ffmpeg(tmp_path / "one.mp4") > 0


def test_a_slow_start_makes_no_run_endlessly_fast(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    used = iter(
        [ResourceUsage(1, 1, 100), ResourceUsage(3, 9, 100), ResourceUsage(5, 6, 100)]
    )  # warming up, one frame, all eleven
    monkeypatch.setattr(measure, "measure_command", lambda words: next(used))
    info = probe(make_clip(tmp_path / "in.mp4", 64, 96, 11))
    whole = measure._time_run(info, StylizeSettings("aozora"), 11)
    assert (whole.ms_per_frame, whole.frames_per_s) == (200, pytest.approx(10 / 6))


def test_a_program_that_fails_says_why() -> None:
    with pytest.raises(RuntimeError, match="failed"):
        measure_command(["python", "-c", "raise SystemExit('broken')"])


def test_a_commands_peak_memory_excludes_that_of_its_caller() -> None:
    ours = b"x" * (150 << 20)
    used = measure_command([sys.executable, "-c", "sum(range(10**6))"])
    assert len(ours) >> 20 == 150 and 0 < used.peak_mb < 100 and used.cpu_s > 0
