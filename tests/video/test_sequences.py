"""Several image sequences in one folder are never mixed into one video."""

import logging
import re
from datetime import datetime, timedelta
from pathlib import Path

import numpy as np
import pytest
from PIL import Image

import scenivid
from scenivid.batch.jobs import find_jobs, run_jobs
from scenivid.engine.prestylized.deflicker import deflicker_video
from scenivid.errors import InputError
from scenivid.video.patterns import match_pattern
from scenivid.video.reading.images.stills import frame_paths, missing_numbers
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


SPELLINGS = [
    "%Y-%m-%d_%H-%M-%S.jpg",
    "IMG_%Y%m%d_%H%M%S.jpg",
    "%Y%m%d%H%M%S.jpg",
    "cam2_%Y_%m_%d_%H_%M_%S.jpg",
    "%Y-%m-%dT%H%M%SZ.png",
    "PXL_%Y%m%d_%H%M%S%f.jpg",
    "snap-%Y-%m-%d-%Hh%Mm%Ss123.png",
    "Screenshot %Y-%m-%d at %I.%M.%S %p.png",
    "%d.%m.%Y %H.%M.%S.jpg",
    "%m-%d-%Y_%H-%M-%S.jpg",
    "%d-%b-%Y_%H%M%S.jpg",
    "%y-%m-%d_%H-%M-%S.jpg",
]


def _dated(spelling, interval_s, count=12, delay_s=0):
    """Names that run past midnight at the end of a month."""
    first = datetime(2026, 4, 30, 23, 58) + timedelta(seconds=delay_s)
    return [(first + timedelta(seconds=interval_s * index)).strftime(spelling) for index in range(count)]


@pytest.mark.parametrize(
    ("spelling", "interval_s"),
    [
        *((spelling, interval_s) for spelling in SPELLINGS for interval_s in (30, 6 * 3600)),
        ("%Y-%m-%d_%H-%M-%S.%f.jpg", 0.5),
        ("%Y%m%d_%H%M.jpg", 1800),
        ("%d-%m-%Y.jpg", 86400),
        ("%H-%M-%S.jpg", 10),
    ],
)
def test_dated_frames_are_one_sequence_in_the_order_of_time(tmp_path, spelling, interval_s):
    names = _dated(spelling, interval_s)
    folder = _folder(tmp_path / "in", names)
    assert [path.name for path in frame_paths(folder)] == select_sequence(folder, names) == names
    assert [job.source for job in find_jobs(folder, tmp_path / "out", PLAIN)] == [folder]


def test_the_seconds_of_a_time_are_no_frame_numbers():
    assert not missing_numbers(_dated("%Y%m%d%H%M%S.jpg", 1, count=100))
    assert missing_numbers([f"20260501_{number:04}.jpg" for number in (1, 2, 4)]).endswith(": 3")


@pytest.mark.parametrize("delay_s", [0, 7])
@pytest.mark.parametrize("spelling", ["cam{}_%Y-%m-%d_%H-%M-%S.jpg", "%Y%m%d_%H%M%S_{}.jpg"])
def test_cameras_with_dated_frames_are_told_apart(tmp_path, spelling, delay_s):
    first, second = _dated(spelling.format(1), 30), _dated(spelling.format(2), 30, delay_s=delay_s)
    folder = _folder(tmp_path / "in", first + second)
    with pytest.raises(InputError, match=r"holds 2 image sequences.* for 12 of the 24 images") as refused:
        scenivid.stylize(folder, tmp_path / "out.mp4", PLAIN)
    one, both = map(Path, re.findall('"(.*?)"', str(refused.value)))
    assert [path.name for path in frame_paths(one)] == first and len(frame_paths(both)) == 24
    assert len(find_jobs(folder, tmp_path / "out", PLAIN)) == 24


def test_a_suggested_pattern_selects_all_of_its_sequence():
    names = ["a1.png", "a2.jpg", "a3.png", "b1.png", "b2.png"]
    with pytest.raises(InputError, match="for 3 of the 5 images") as refused:
        select_sequence(Path("frames"), names)
    assert match_pattern(Path(str(refused.value).split('"')[1]), names) == names[:3]


def test_photos_at_irregular_times_stay_separate_in_a_batch(tmp_path):
    names = [f"IMG_20260714_{time}.jpg" for time in ("101112", "101530", "131002", "174533", "174540")]
    assert len(find_jobs(_folder(tmp_path / "in", names), tmp_path / "out", PLAIN)) == 5


def test_a_batch_that_began_with_separate_dated_photos_continues_so(tmp_path):
    folder = _folder(tmp_path / "in", _dated(SPELLINGS[0], 70, count=3))
    list(run_jobs(find_jobs(folder, tmp_path / "out", PLAIN, "pictures")))
    results = run_jobs(find_jobs(folder, tmp_path / "out", PLAIN))
    assert [result.status for result in results] == ["skipped"] * 3
