"""The order of the stages, and their steps on many cores."""

from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from types import SimpleNamespace

import cv2
import numpy as np
import pytest

from scenivid.cli.bench.measure import BenchReport, StageTiming
from scenivid.engine.build import Request, build
from scenivid.engine.settings import StylizeSettings
from scenivid.pixels import Clip
from scenivid.stages.pipeline import Stopwatch, check_order
from scenivid.stages.shots import SegmentLengths

SIZE = (64, 96)
RATE_HZ = 24


def _build(**options):
    info = SimpleNamespace(rate_hz=RATE_HZ, path=Path("-"), color=SimpleNamespace(hdr=False))
    reader = SimpleNamespace(info=info, seconds=None, watcher=None)
    settings = StylizeSettings(inference_size="full", **options)
    return build(Request(settings, SIZE, reader=reader, segment_lengths=SegmentLengths(7)))


@pytest.mark.parametrize("options", [{}, {"interpolate": 2}])
def test_no_two_stages_can_be_swapped(options):
    stages = _build(guard="on", glow=0.5, **options).stages
    for index in range(len(stages) - 1):
        with pytest.raises(AssertionError, match="must come after"):
            check_order([*stages[:index], stages[index + 1], stages[index], *stages[index + 2 :]])


@pytest.mark.parametrize("options", [{}, {"interpolate": 3}, {"twos": True}])
def test_each_schedule_gives_the_same_frames_on_many_cores(options, monkeypatch):
    scene = cv2.resize(np.random.default_rng(0).integers(0, 256, (8, 14, 3), np.uint8), (112, SIZE[0]))
    views = [scene[:, number // 2 :][:, : SIZE[1]].transpose(2, 0, 1) for number in range(11)]
    clips = [Clip(view[None].copy(), (Fraction(number, RATE_HZ),)) for number, view in enumerate(views)]
    results = []
    for cores in (1, 16):
        monkeypatch.setattr("scenivid.engine.build.available_cores", lambda cores=cores: cores)
        chain = _build(**options)
        with chain.running(chain.parts(clips), Stopwatch()) as frames:
            results.append([frame.result.array for frame in frames])
    assert chain.stages[0].workers > 1 and len(results[1]) == len(clips)
    assert np.array_equal(*results)


def test_bench_names_the_stage_that_limits_the_machine():
    timings = [StageTiming("analyse", "8x8", 20, 10), StageTiming("stylize", "8x8", 80, 5)]
    report = BenchReport({"cores": 16}, [], timings, [SimpleNamespace(size="8x8")], None, [])
    assert "analyse limits the speed: 10.0 of 16 cores" in report.describe_limit()
    assert (
        "stylize limits the speed most, with 80 %" in replace(report, machine={"cores": 2}).describe_limit()
    )
