"""What people bring by mistake: one clear line, before minutes are spent on it."""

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
from scenivid.keyframes import prepare as painted_film
from scenivid.keyframes.frame import frame_file_name, read_frame
from scenivid.pixels import Bitmap

LOOK = StylizeSettings(device="cpu")


@pytest.fixture
def followed(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> list[Bitmap]:
    """The paintings that would be followed."""
    paintings = list[Bitmap]()

    def keep(film, painted, file_for, tell):
        paintings.extend(one.example.painting for one in painted)
        return [], 0

    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path / "home"))
    monkeypatch.setattr(painted_film, "followed", keep)
    monkeypatch.setattr(painted_film, "least_certain", lambda files: None)
    monkeypatch.setattr(painted_film, "save_index", lambda *arguments: None)
    return paintings


def painted(film: Path, number: int, path: Path) -> Path:
    """A frame of a film, painted."""
    return save(repainted(read_frame(film, Fraction(number, 24), LOOK).picture), path)


def test_a_folder_without_pictures_or_with_a_broken_one_is_told(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    film, folder = panned(tmp_path / "film", 1, frames=2), tmp_path / "painted"
    folder.mkdir()
    broken = b"\x89PNG and no more"
    for name, content, says in (
        (None, b"", "contains no images: add PNG, JPEG or WebP files"),
        ("notes.txt", b"sky: more blue", "contains no images"),
        ("a.png", broken, "a.png can't be read as an image"),
    ):
        if name:
            (folder / name).write_bytes(content)
        with pytest.raises(SystemExit) as stopped:
            main(["stylize", str(film), str(tmp_path / "out"), "--painted", str(folder)])
        assert stopped.value.code == 1 and says in capsys.readouterr().err
        assert not (tmp_path / "out").exists()


def test_of_one_frame_the_painting_counts_that_was_saved_last(
    tmp_path: Path, followed: list[Bitmap], caplog: pytest.LogCaptureFixture
) -> None:
    film, folder = panned(tmp_path / "film", 1), tmp_path / "painted"
    old = painted(film, 3, folder / "a.png")
    new = save(np.asarray(255 - cv2.imread(str(old))[..., ::-1]), folder / "b.png")
    (folder / "b.png~").write_bytes(old.read_bytes())
    os.utime(old, (1, 1))
    painted_film.keyframe_settings(film, folder, LOOK)
    (painting,) = followed
    assert np.array_equal(painting, cv2.imread(str(new))[..., ::-1])
    assert f"{old} is skipped: {new} shows the same frame and was saved later" in caplog.text
    assert "skipped files that aren't images: b.png~" in caplog.text


def test_twelve_keys_of_one_shot_are_all_used(tmp_path: Path, followed: list[Bitmap]) -> None:
    film, folder = panned(tmp_path / "film", 5, frames=14), tmp_path / "painted"
    for number in range(12):
        painted(film, number, folder / frame_file_name(film, Fraction(number, 24)))
    painted_film.keyframe_settings(film, folder, LOOK)
    assert len(followed) == 12


def test_of_twenty_shots_with_one_key_the_others_are_spoken_of(
    tmp_path: Path, followed: list[Bitmap], caplog: pytest.LogCaptureFixture
) -> None:
    film = panned(tmp_path / "film", *range(1, 21), frames=2)
    key = painted(film, 10, tmp_path / "painted.png")
    with caplog.at_level(logging.INFO, "scenivid"):
        painted_film.keyframe_settings(film, key, LOOK)
    assert "1 of 20 shots have a keyframe; the other 19 will be drawn in the same manner" in caplog.text
    assert "unlike any keyframe: painting a frame there would help" in caplog.text


def test_jpeg_and_webp_of_other_sizes_and_a_time_that_the_film_lacks(
    tmp_path: Path, followed: list[Bitmap], caplog: pytest.LogCaptureFixture
) -> None:
    film, folder = panned(tmp_path / "film", 1), tmp_path / "painted"
    for number, name, size in (
        (1, "a.jpg", (390, 260)),
        (4, "b.webp", (150, 100)),
        (7, frame_file_name(film, Fraction(99)), (192, 128)),
    ):
        picture = repainted(read_frame(film, Fraction(number, 24), LOOK).picture)
        save(cv2.resize(picture, size, interpolation=cv2.INTER_CUBIC), folder / name)
    with caplog.at_level(logging.INFO, "scenivid"):
        painted_film.keyframe_settings(film, folder, LOOK)
    assert len(followed) == 3
    for time in ("0:00.042 (frame 1)", "0:00.167 (frame 4)", "0:00.292 (frame 7)"):
        assert f"is painted over {time}, according to its content" in caplog.text
