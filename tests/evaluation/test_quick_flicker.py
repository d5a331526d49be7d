"""`eval flicker --quick` measures a sample as a full run would, and neither depends on the cores."""

import json
from dataclasses import replace

import numpy as np
import pytest
from edits import pan, room
from PIL import Image

import scenivid
from scenivid.cli import main
from scenivid.evaluation import flicker
from scenivid.evaluation.drift import DriftMeter

FULL = scenivid.FlickerSettings(device="cpu", perceptual=False)
FRAMES = 20
CUT = 15


@pytest.fixture(scope="module")
def videos(tmp_path_factory):
    """A video of two shots, and an image sequence of it with noise and with a patch in frame 6."""
    folder = tmp_path_factory.mktemp("videos")
    source = np.array(pan(room(1), CUT) + pan(255 - room(2), FRAMES - CUT))[:, :48, :64]
    noisy = np.uint8(np.random.default_rng(0).normal(source, 2).clip(0, 255))
    noisy[6, 2:12, 2:12] = 255, 0, 255
    for name, frames in ("source", source), ("noisy", noisy):
        (folder / name).mkdir()
        for number, frame in enumerate(frames):
            Image.fromarray(frame).save(folder / name / f"{number}.png")
    scenivid.stylize(folder / "source", folder / "source.mkv", style="none", codec="ffv1")
    return str(folder / "source.mkv"), str(folder / "noisy")


def test_a_sample_has_the_values_and_the_keys_of_a_full_run(videos, monkeypatch):
    monkeypatch.setattr(flicker, "_QUICK_PAIRS", (4, 4))
    full, quick = (
        scenivid.evaluate_flicker(*videos, None, replace(FULL, quick=one)) for one in (False, True)
    )
    assert (full.pairs, full.cuts) == (FRAMES - 2, (CUT,))
    assert (quick.pairs, quick.frames) == (4, FRAMES)
    assert quick.curves.keys() == {"e_warp", "popping", "lag"}
    for name, curves in quick.curves.items():
        both = zip(curves["output"], full.curves[name]["output"], strict=True)
        assert [one == other for one, other in both if one is not None] == [True] * 4
    assert quick.to_dict().keys() == full.to_dict().keys()
    assert quick.value("ssim") is None


def test_the_number_of_cores_does_not_show(videos, monkeypatch):
    reports = []
    for cores in 1, 4:
        monkeypatch.setattr(flicker, "available_cores", lambda cores=cores: cores)
        reports.append(replace(scenivid.evaluate_flicker(*videos, None, FULL), seconds=0))
    assert reports[0] == reports[1]


@pytest.mark.parametrize("frames", [2, 33, 34, 100, 385, 1800])
def test_the_pairs_cover_the_video_and_every_phase_of_a_cycle(frames):
    indices = flicker.spread_pairs(frames, 32)
    starts = np.array([index for index in sorted(indices) if index + 1 in indices])
    assert indices <= set(range(frames))
    assert len(starts) >= min(32, frames - 1)
    assert np.diff([0, *starts, frames]).max() <= 2 * np.ceil(frames / 32)
    assert len(set(starts % 4)) == min(4, frames - 1)


def test_the_command_begins_with_the_verdict_and_has_no_empty_column(videos, capsys, tmp_path):
    with pytest.raises(SystemExit, match="0"):
        main(["eval", "flicker", *videos, "--quick", "--json", "--device=cpu", f"--report={tmp_path}"])
    printed = capsys.readouterr()
    verdict, reason, *rest = (one for one in printed.err.splitlines() if not one.startswith("measuring"))
    assert verdict.endswith(json.loads(printed.out)["verdict"])
    assert "flickers (most at the top left, at 0.2" in verdict
    assert "as much as the source explains" in reason
    assert " per-frame" not in "".join(rest)
    assert f"{json.loads(printed.out)['pairs']} of {FRAMES - 1} pairs" in "".join(rest)


@pytest.mark.parametrize("flickers", [False, True])
def test_only_a_flickering_result_gets_advice(videos, flickers, capsys):
    with pytest.raises(SystemExit, match="0"):
        main(["eval", "flicker", videos[0], videos[flickers], "--quick", "--device=cpu"])
    assert ("--report" in capsys.readouterr().out) == flickers


def test_only_a_long_full_run_mentions_the_option(videos, monkeypatch, caplog):
    monkeypatch.setattr(flicker, "_LONG_RUN_PIXELS", 2 * 48 * 64)
    for frames in 2, 3:
        with caplog.at_level("INFO", "scenivid"):
            scenivid.evaluate_flicker(*videos, None, replace(FULL, max_frames=frames))
        assert ("--quick" in caplog.text) == (frames == 3)


@pytest.mark.parametrize("length", [200, 300, 9000])
def test_the_samples_of_a_long_video_favour_neither_end(length):
    chosen = np.array(sorted(DriftMeter(2, 30, None).choose_frames(length)))
    assert 0 <= chosen[0] <= length / 10 and chosen[-1] < length
    assert chosen[0] == pytest.approx(length - chosen[-1], abs=8)
    assert length < 300 or chosen[0] > 0
