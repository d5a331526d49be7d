"""`eval flicker` gives the right verdict on results whose truth is known, whatever their timing and size."""

import tracemalloc
from fractions import Fraction
from html import unescape

import av
import cv2
import numpy as np
import pytest
from edits import room
from flicker_controls import judge_controls

from scenivid import DataError, FlickerSettings, SyncFault, evaluate_flicker
from scenivid.evaluation import drift, flicker
from scenivid.evaluation.lockstep import FrameSet
from scenivid.evaluation.report import write_report

SCENE = room(1)
PAN = [SCENE[:48, 2 * time : 2 * time + 64] for time in range(30)]


def write(path, frames, rate_hz=12):
    with av.open(path, "w") as file:
        stream = file.add_stream("ffv1", rate_hz, pix_fmt="bgr0")
        stream.codec_context.height, stream.codec_context.width = frames[0].shape[:2]
        for frame in (*map(av.VideoFrame.from_ndarray, frames), None):
            file.mux(stream.encode(frame))
    return path


def measure(folder, source, result, rate_hz=12, quick=True, **options):
    paths = write(folder / "in.mkv", source), write(folder / "out.mkv", result, rate_hz)
    return evaluate_flicker(
        *paths, settings=FlickerSettings(device="cpu", perceptual=False, quick=quick, **options)
    )


def test_stable_and_plainly_unstable_controls_get_the_right_verdict():
    scene = cv2.resize(SCENE, (200, 120), interpolation=cv2.INTER_CUBIC)
    frames = [scene[:, 4 * time : 4 * time + 160] for time in range(10)]
    plain = [one for one in judge_controls("room", frames, 8) if one.strength == "plain"]
    assert {one.truth for one in plain} == {"stable", "flickers", "drifts", "lags"}
    assert [one for one in plain if not one.is_right] == []


@pytest.mark.parametrize(("quick", "first"), [(True, 2), (False, 0)])
def test_a_wall_that_slowly_turns_red_drifts_and_is_located(tmp_path, monkeypatch, quick, first):
    monkeypatch.setattr(flicker, "_QUICK_PAIRS", (4, 4))
    monkeypatch.setattr(drift, "_QUICK_SAMPLES", 7)
    source = np.array([PAN[0]] * 16)
    result = source.copy()
    result[:, 32:, 44:] = np.linspace((20, 150, 150), (200, 30, 30), 16)[:, None, None]
    report = measure(tmp_path, source, result, quick=quick)
    assert (
        str(report)
        == report.to_dict()["verdict"]
        == f"The result drifts (most at the bottom right, at {1 + first / 12:.2f} s)."
    )
    assert report.value("drift") == pytest.approx(16 * 20 / (48 * 64), rel=0.2)
    page = unescape(write_report(report, tmp_path).read_text("utf-8"))
    assert report.verdict in page and "Worst drift" in page and f"from frame {first} to {first + 12}" in page


def test_a_new_grade_after_a_cut_is_no_drift(tmp_path):
    source = np.array([PAN[0]] * 8 + [255 - room(2)[:48, :64]] * 8)
    source[:, :8] = 100
    assert measure(tmp_path, source, [*source[:8], *source[8:] // 2]).value("drift") == 0


def fast_edit(cut):
    """Two pans with a grey band, 96 frames at 48 fps. Sparse samples change as much as at the cut."""
    scenes = room(1, size=(48, 400)), 255 - room(2, size=(48, 400))
    source = np.array([scenes[time >= cut][:, time : time + 64] for time in range(96)])
    source[:, :8] = 100
    return source


@pytest.mark.parametrize("quick", [False, True])
@pytest.mark.parametrize(("cut", "step"), [(43, 1), (48, 1), (45, 2)], ids=["between", "on", "half the rate"])
def test_a_cut_among_the_samples_of_a_pan_is_no_drift(tmp_path, monkeypatch, quick, cut, step):
    monkeypatch.setattr(flicker, "_QUICK_PAIRS", (1, 1))
    monkeypatch.setattr(flicker, "_SYNC_FRAMES", 2)
    source = write(tmp_path / "in.mkv", frames := fast_edit(cut), 48)

    def measure_drift(regraded):
        result = [*frames[:regraded], *frames[regraded:] - 25][::step]
        path = write(tmp_path / f"{regraded}.mkv", result, 48 // step)
        return evaluate_flicker(source, path, device="cpu", perceptual=False, quick=quick).value("drift")

    of_copy = measure_drift(len(frames))
    assert measure_drift(cut) == pytest.approx(of_copy, abs=0.001)
    assert measure_drift(cut + 24) > of_copy + 0.1


def test_the_memory_of_drift_does_not_grow_with_the_length():
    frames = np.float32(np.moveaxis([PAN[0]] * 2, 3, 1) / 255)
    meter = drift.DriftMeter(2, 8, lambda *_: np.zeros((48, 64, 2), np.float32))
    tracemalloc.start()
    try:
        watched = meter.watch(FrameSet(index, frames, index / 8) for index in range(90))
        used = [tracemalloc.get_traced_memory()[0] for _ in watched]
    finally:
        tracemalloc.stop()
    assert max(used[60:]) < 1.2 * max(used[:30])


@pytest.mark.parametrize(
    ("result", "rate_hz", "note"),
    [
        (PAN[:-2], 12, "28 were matched"),
        (PAN[::2], 6, "15 were matched by time"),
        (np.repeat(PAN, 2, 0), 24, "30 were matched by time"),
        ([cv2.resize(frame, (64, 46)) for frame in PAN], 12, "stretched"),
    ],
)
def test_what_deflicker_accepts_is_measured_with_a_note(tmp_path, result, rate_hz, note):
    report = measure(tmp_path, PAN, result, rate_hz)
    assert report.verdict == "The result is stable."
    assert note in report.warnings[0]


def test_the_last_frame_of_an_excerpt_is_not_matched_with_the_end_of_the_result(tmp_path):
    report = measure(tmp_path, PAN, PAN[::2], 6, duration=Fraction(13, 10))
    assert (report.frames, report.value("flicker")) == (8, pytest.approx(1))


@pytest.mark.parametrize("duration", [None, Fraction(23, 10)])
def test_frames_that_were_lost_on_the_way_are_out_of_step(tmp_path, duration):
    assert measure(tmp_path, PAN, PAN[:14] + PAN[16:], duration=duration).fault == SyncFault(
        "out_of_step", 14, 27, -2
    )


def test_another_shape_is_refused(tmp_path):
    with pytest.raises(DataError, match="aspect ratios differ"):
        measure(tmp_path, PAN, [frame[:, :48] for frame in PAN])
