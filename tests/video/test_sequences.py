"""Several image sequences in one folder are never mixed into one video."""

import logging
import re
from pathlib import Path

import numpy as np
import pytest
from PIL import Image

import scenivid
from scenivid.batch.jobs import find_jobs, run_jobs
from scenivid.engine.prestylized.deflicker import deflicker_video
from scenivid.errors import InputError
from scenivid.video.patterns import match_pattern
from scenivid.video.sequences import select_sequence

PLAIN = scenivid.StylizeSettings(style="none")


def _names(*forms, count=8):
    return [form.format(number) for number in range(1, count + 1) for form in forms]


def _folder(path, names):
    path.mkdir(parents=True)
    for name in names:
        Image.fromarray(np.zeros((16, 16, 3), np.uint8)).save(path / name)
    return path


@pytest.mark.parametrize(
    "forms",
    [
        ("{:04}.png", "{:04}_edges.png"),
        ("ComfyUI_{:05}_.png", "ComfyUI_temp_abcde_{:05}_.png"),
        ("frame{}.png", "mask{}.png", "preview{}.jpg"),
        ("{:03}.png", "{:03}.jpg"),
        ("cam1_{:03}.png", "cam2_{:03}.png"),
        ("{:05}-0.png", "{:05}-1.png"),
        ("{:05}-4242.png", "{:05}-4242-1.png"),
    ],
)
def test_several_sequences_are_refused_with_a_pattern_for_each(forms):
    names = _names(*forms)
    with pytest.raises(InputError, match=f"holds {len(forms)} image sequences") as refused:
        select_sequence(Path("frames"), names)
    patterns = re.findall(r"(\S+) \(8 images\)", str(refused.value))
    assert [match_pattern(Path(pattern), names) for pattern in patterns] == [_names(form) for form in forms]


@pytest.mark.parametrize(
    "names",
    [
        ["1.png", "2.jpg", "3.png", "4.jpg"],
        ["cat.png", "dog.png", "a1.png", "a2.png", "bird.png"],
        ["00000-871.png", "00001-15.png", "00002-9934.png", "00003-15.png"],
        ["20260714_235958.jpg", "20260714_235959.jpg", "20260715_000000.jpg", "20260715_000001.jpg"],
        [f"{second:02}_{frame:02}.png" for second in range(10) for frame in range(24)],
        ["0001.png", "0002.png", "0003_fixed.png", "0004.png"],
    ],
)
def test_one_sequence_stays_whole_however_it_is_named(names):
    assert select_sequence(Path("frames"), names) == names


def test_stray_images_are_omitted_with_a_note(tmp_path):
    folder = _folder(tmp_path / "in", [*_names("{:04}.png", count=4), "grid.png", "0002 copy.png"])
    report = scenivid.stylize(folder, tmp_path / "out.mp4", PLAIN)
    assert (report.frames, report.frames_lost) == (4, 0)
    assert any("0002 copy.png, grid.png" in note for note in report.notes)


def test_stylize_steady_and_batch_name_both_sequences(tmp_path, caplog):
    mixed = _folder(tmp_path / "in" / "shot", _names("{:04}.png", "{:04}_edges.png", count=3))
    both = r"%04d\.png \(3 images\), %04d_edges\.png \(3 images\)"
    with pytest.raises(InputError, match=both):
        scenivid.stylize(mixed, tmp_path / "out.mp4", PLAIN)
    assert scenivid.stylize(mixed / "%04d.png", tmp_path / "one.mp4", PLAIN).frames == 3
    with pytest.raises(InputError, match=both):
        deflicker_video(tmp_path / "one.mp4", mixed, tmp_path / "out.mp4")
    assert deflicker_video(tmp_path / "one.mp4", mixed / "%04d.png", tmp_path / "out.mp4").frames == 3
    (result,) = run_jobs(find_jobs(tmp_path / "in", tmp_path / "frames", PLAIN, "frames"))
    assert result.status == "failed" and re.search(both, result.message)
    with caplog.at_level(logging.INFO, "scenivid"):
        assert len(find_jobs(tmp_path / "in", tmp_path / "each", PLAIN)) == 6
    assert re.search(both, caplog.text)
