"""Unusual and mistaken keyframes are handled, or reported before tracking begins."""

from __future__ import annotations

import logging
import os
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
import pytest
from paintings import panned, repainted, save

from scenivid.cli import main
from scenivid.engine import StylizeSettings
from scenivid.keyframes import prepare
from scenivid.keyframes.frame import frame_file_name, read_frame
from scenivid.pixels import Bitmap

SETTINGS = StylizeSettings(device="cpu")


@pytest.fixture
def tracked(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> list[Bitmap]:
    """The paintings that would be tracked."""
    paintings = list[Bitmap]()

    def keep(sampler, keyframes, *others):
        paintings.extend(keyframe.example.painting for keyframe in keyframes)
        return {}

    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path / "home"))
    monkeypatch.setattr(prepare, "propagate_keyframes", keep)
    monkeypatch.setattr(prepare, "find_least_certain", lambda *arguments: None)
    monkeypatch.setattr(prepare, "save_index", lambda *arguments: None)
    return paintings


def paint_frame(video: Path, number: int, path: Path) -> Path:
    """Paint a frame of a video, and save it."""
    return save(repainted(read_frame(video, Fraction(number, 24), SETTINGS).image), path)


def test_an_empty_folder_or_a_broken_image_is_an_error(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    video, folder = panned(tmp_path / "film", 1, frames=2), tmp_path / "painted"
    folder.mkdir()
    broken = b"\x89PNG and no more"
    for name, content, message in (
        (None, b"", "contains no images: add PNG, JPEG or WebP files"),
        ("notes.txt", b"sky: more blue", "contains no images"),
        ("a.png", broken, "a.png can't be read as an image"),
    ):
        if name:
            (folder / name).write_bytes(content)
        with pytest.raises(SystemExit) as stopped:
            main(["stylize", str(video), str(tmp_path / "out"), "--painted", str(folder)])
        assert stopped.value.code == 1 and message in capsys.readouterr().err
        assert not (tmp_path / "out").exists()


def test_the_newest_painting_of_a_frame_is_used(
    tmp_path: Path, tracked: list[Bitmap], caplog: pytest.LogCaptureFixture
) -> None:
    video, folder = panned(tmp_path / "film", 1), tmp_path / "painted"
    old = paint_frame(video, 3, folder / "a.png")
    new = save(np.asarray(255 - cv2.imread(str(old))[..., ::-1]), folder / "b.png")
    (folder / "b.png~").write_bytes(old.read_bytes())
    os.utime(old, (1, 1))
    prepare.keyframe_settings(video, folder, SETTINGS)
    (painting,) = tracked
    assert np.array_equal(painting, cv2.imread(str(new))[..., ::-1])
    assert f"{old} is skipped: {new} shows the same frame and was saved later" in caplog.text
    assert "skipped files that aren't images: b.png~" in caplog.text


def test_twelve_keys_of_one_shot_are_all_used(tmp_path: Path, tracked: list[Bitmap]) -> None:
    video, folder = panned(tmp_path / "film", 5, frames=14), tmp_path / "painted"
    for number in range(12):
        paint_frame(video, number, folder / frame_file_name(video, Fraction(number, 24)))
    prepare.keyframe_settings(video, folder, SETTINGS)
    assert len(tracked) == 12


def test_shots_without_a_keyframe_are_reported(
    tmp_path: Path, tracked: list[Bitmap], caplog: pytest.LogCaptureFixture
) -> None:
    video = panned(tmp_path / "film", *range(1, 21), frames=2)
    key = paint_frame(video, 10, tmp_path / "painted.png")
    with caplog.at_level(logging.INFO, "scenivid"):
        prepare.keyframe_settings(video, key, SETTINGS)
    assert "1 of 20 shots have a keyframe; the other 19 will be synthesized in the same style" in caplog.text
    assert "unlike any keyframe: painting a frame there would help" in caplog.text


def test_jpeg_and_webp_of_other_sizes_and_a_time_beyond_the_end_are_located(
    tmp_path: Path, tracked: list[Bitmap], caplog: pytest.LogCaptureFixture
) -> None:
    video, folder = panned(tmp_path / "film", 1), tmp_path / "painted"
    for number, name, size in (
        (1, "a.jpg", (390, 260)),
        (4, "b.webp", (150, 100)),
        (7, frame_file_name(video, Fraction(99)), (192, 128)),
    ):
        image = repainted(read_frame(video, Fraction(number, 24), SETTINGS).image)
        save(cv2.resize(image, size, interpolation=cv2.INTER_CUBIC), folder / name)
    with caplog.at_level(logging.INFO, "scenivid"):
        prepare.keyframe_settings(video, folder, SETTINGS)
    assert len(tracked) == 3
    for time in ("0:00.042 (frame 1)", "0:00.167 (frame 4)", "0:00.292 (frame 7)"):
        assert f"is painted over {time}, according to its content" in caplog.text


def test_a_shot_without_a_keyframe_is_compared_with_several_keyframes(
    tmp_path: Path, tracked: list[Bitmap], caplog: pytest.LogCaptureFixture
) -> None:
    video, folder = panned(tmp_path / "video", 1, 2, frames=4), tmp_path / "painted"
    for number in (0, 3):
        paint_frame(video, number, folder / frame_file_name(video, Fraction(number, 24)))
    with caplog.at_level(logging.INFO, "scenivid"):
        prepare.keyframe_settings(video, folder, SETTINGS)
    assert len(tracked) == 2 and "1 of 2 shots have a keyframe" in caplog.text
