"""`eval flicker` says when a result doesn't follow its source, and omits figures without support."""

from fractions import Fraction
from html import unescape

import av
import cv2
import numpy as np
import pytest
from edits import room

from scenivid import FlickerSettings, SyncFault, evaluate_flicker
from scenivid.evaluation import flicker
from scenivid.evaluation.lockstep import FrameSet
from scenivid.evaluation.report import write_report
from scenivid.evaluation.sync import SyncChecker
from scenivid.evaluation.verdict import advise, list_findings

FRAMES = 30
TIMES = np.arange(FRAMES)
SCENE = room(1)
SOURCE = np.array([SCENE[:48, 2 * time : 2 * time + 64] for time in TIMES])
STYLED = 255 - SOURCE[..., ::-1] // 48 * 48
STILL = SOURCE[0 * TIMES]
FADE = np.clip(1.5 - TIMES / 12, 0, 1).reshape(-1, 1, 1, 1)
NOISE = np.random.default_rng(0).normal(size=SOURCE.shape)


def find_fault(source, output):
    frames = np.float32(np.stack([source, output], 1).transpose(0, 1, 4, 2, 3) / 255)
    checker = SyncChecker()
    list(checker.watch(FrameSet(index, pair, index / 12) for index, pair in enumerate(frames)))
    return checker.find_fault(FRAMES)


def measure(folder, source, output):
    for name, frames in ("source", source), ("output", output):
        (folder / name).mkdir()
        for index, frame in enumerate(frames):
            cv2.imwrite(str(folder / name / f"{index}.png"), frame)
    return measure_files(folder / "source", folder / "output")


def measure_files(source, output):
    return evaluate_flicker(source, output, None, FlickerSettings(device="cpu", quick=True))


@pytest.mark.parametrize(("offset", "hold"), [(1, 1), (3, 1), (-2, 1), (14, 1), (3, 2)])
def test_an_offset_is_found_to_the_frame(offset, hold):
    output = STYLED[np.clip(TIMES // hold * hold - offset, 0, FRAMES - 1)]
    assert find_fault(SOURCE, output) == SyncFault("out_of_step", 0, FRAMES - 1, offset)


@pytest.mark.parametrize(("first", "last"), [(0, FRAMES - 1), (8, 22)])
@pytest.mark.parametrize("kind", ["frozen", "blank"])
def test_a_frozen_or_blank_part_is_found_despite_codec_noise(kind, first, last):
    output = STYLED.copy()
    output[first : last + 1] = STYLED[first] if kind == "frozen" else (0, 135, 0)
    assert find_fault(SOURCE, output + NOISE / 2) == SyncFault(kind, first, last)


@pytest.mark.parametrize(
    ("source", "output"),
    [
        pytest.param(SOURCE, STYLED + 20 * NOISE, id="flickering"),
        pytest.param(SOURCE, STYLED[TIMES // 2 * 2], id="twos"),
        pytest.param(SOURCE, STYLED[TIMES // 4 * 4], id="fours"),
        pytest.param(SOURCE, STYLED[np.maximum(TIMES - 1 - TIMES // 10, 0)], id="displaced in a slowing pan"),
        pytest.param(STILL + 2 * NOISE, STILL, id="static"),
        pytest.param(STILL * FADE, STILL * FADE, id="static fade"),
        pytest.param(SOURCE * FADE, 255 * (SOURCE * FADE > 128), id="clipped fade"),
        pytest.param(0 * SOURCE, 0 * SOURCE, id="black"),
    ],
)
def test_a_result_that_follows_its_source_has_no_fault(source, output):
    assert find_fault(source, output) is None


def test_a_sample_finds_an_offset_and_every_verdict_begins_with_it(tmp_path, monkeypatch):
    monkeypatch.setattr(flicker, "_QUICK_PAIRS", (2, 2))
    report = measure(tmp_path, SOURCE[3:15], STYLED[:12])
    verdict = "The result is out of step with the source: it runs 3 frames late."
    assert list_findings(report)[0] == report.verdict == verdict
    assert advise(report) is None
    assert report.to_dict()["fault"] == {"kind": "out_of_step", "first": 0, "last": 11, "offset": 3}
    page = write_report(report, tmp_path).read_text("utf-8")
    assert page.index(verdict) < page.index(f"source: {report.value('popping', 'source'):.3%}")


@pytest.mark.parametrize("order", [1, -1])
def test_videos_of_two_sizes_are_measured_at_the_smaller(tmp_path, order):
    videos = SOURCE[:3], SOURCE[:3].repeat(2, 1).repeat(2, 2)
    report = measure(tmp_path, *videos[::order])
    assert report.value("sharpness_ratio") == pytest.approx(1)
    assert "measured at 64×48" in report.warnings[0]


def test_an_anamorphic_source_matches_its_result_with_square_pixels(tmp_path):
    for name, size, aspect in ("source", (64, 64), 2), ("output", (96, 48), 1):
        with av.open(tmp_path / f"{name}.mp4", "w") as file:
            stream = file.add_stream("libx264", rate=24)
            stream.codec_context.width, stream.codec_context.height = size
            stream.codec_context.sample_aspect_ratio = Fraction(aspect)
            for frame in (*map(av.VideoFrame.from_ndarray, SOURCE[:2]), None):
                file.mux(stream.encode(frame))
    report = measure_files(tmp_path / "source.mp4", tmp_path / "output.mp4")
    assert (report.width, report.height) == (64, 48)


@pytest.mark.parametrize(("side", "lag"), [(0, 0), (5, None), (16, 1)])
def test_lag_is_shown_only_if_enough_pixels_change(tmp_path, side, lag):
    output = np.array([SCENE // 2] * 2)
    source = output.copy()
    source[1, 20 : 20 + side, 20 : 20 + side] = 255
    report = measure(tmp_path, source, output)
    assert report.to_dict()["lag"] == pytest.approx(lag, abs=0.05)
    page = unescape(write_report(report, tmp_path).read_text("utf-8"))
    assert all(line in page for line in list_findings(report))
    for text in "<td>lag, %", "<h3>Lag":
        assert (text in page) == bool(lag)
