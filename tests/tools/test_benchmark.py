"""The benchmark measures, and writes its tables into the page without touching the prose."""

import sys

import benchmark
import pytest
from benchmarks import flicker, speed
from benchmarks.clips import SAMPLE, excerpt

import scenivid


def test_only_the_marked_paragraph_of_the_page_is_replaced():
    page = benchmark.PAGE.read_text(encoding="utf-8")
    for name in benchmark.SECTIONS:
        page = benchmark.replaced(page, name, benchmark.table([["", name], ["a", r"\1"]]))
    assert page.count(r"| a | \1 |") == len(benchmark.SECTIONS)
    assert page.count("\n\n") == benchmark.PAGE.read_text(encoding="utf-8").count("\n\n")
    with pytest.raises(SystemExit, match="marker"):
        benchmark.replaced("no marker\n", "speed", "")


def test_start_up_is_subtracted_and_slow_programs_get_fewer_frames(tmp_path, monkeypatch):
    counts = []

    def run(words):
        counts.append(len(list(scenivid.frames(words[1], scenivid.StylizeSettings("none")))))
        return type("Used", (), {"wall_s": 3 + counts[-1] / 4, "peak_mb": 100})

    monkeypatch.setattr(speed, "measure_command", run)
    words = (sys.executable, "{source}")
    programs = [speed.Program("fast", words), speed.Program("slow", words, pixels=2 * 64 * 36)]
    _, *rows = speed.speed_rows(tmp_path, programs, {(64, 36): 6})
    assert rows == [["fast", "4.0", "100"], ["slow", "4.0", "100"]] and counts == [2, 6, 1, 3]


def test_the_flicker_table_agrees_with_eval_flicker(tmp_path):
    clip = excerpt(SAMPLE, tmp_path / "clip.mp4", (128, 72), 8, crf=0)
    _, (_, cell, _) = flicker.style_rows(tmp_path, {"sample": clip}, ["cel"])
    steady, alone = (float(word.strip("()")) for word in cell.split())
    how = scenivid.FlickerSettings(device="cpu", perceptual=False)
    report = scenivid.evaluate_flicker(clip, tmp_path / "result.mkv", None, how)  # the frame-by-frame result
    assert 0 < steady < alone == pytest.approx(report.value("e_warp_over_source"), abs=0.02)
