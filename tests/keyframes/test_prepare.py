"""A film is painted like its painted frames: each found in it, followed once, and said before it begins."""

from __future__ import annotations

import logging
from fractions import Fraction
from pathlib import Path

import av
import cv2
import numpy as np
import pytest
from paintings import panned, repainted, save, scene

import scenivid
from scenivid.cli import main
from scenivid.engine import StylizeSettings
from scenivid.errors import DataError
from scenivid.keyframes import cache
from scenivid.keyframes import prepare as painted_film
from scenivid.keyframes.frame import frame_file_name, read_frame, save_frame
from scenivid.keyframes.locate import locate_frame
from scenivid.keyframes.prepare import format_time, keyframe_settings
from scenivid.keyframes.scan import scan_video
from scenivid.pixels import Bitmap
from scenivid.training.learn.pairs import read_rgb

LOOK = StylizeSettings(device="cpu", engine="torch")


@pytest.fixture
def film(tmp_path: Path) -> Path:
    """Two shots of eight frames, 24 a second."""
    return panned(tmp_path / "film", 1, 2)


def frame(film: Path, number: int) -> Bitmap:
    return read_frame(film, Fraction(number, 24), LOOK).picture


def test_each_picture_finds_its_moment(film: Path, tmp_path: Path) -> None:
    seen = scan_video(film, LOOK)
    told, _ = save_frame(film, Fraction(3, 24), tmp_path / "told.png", LOOK)
    named = save(repainted(frame(film, 11)), tmp_path / f"new {frame_file_name(film, Fraction(11, 24))}")
    bare = save(repainted(frame(film, 13)), tmp_path / "painted.png")
    wrong = save(repainted(frame(film, 13)), tmp_path / frame_file_name(film, Fraction(2, 24)))
    for path, number, by in (
        (told, 3, "text"),
        (named, 11, "name"),
        (bare, 13, "content"),
        (wrong, 13, "content"),
    ):
        moment = locate_frame(path, read_rgb(path), film, seen, LOOK)
        assert (moment.seen.time, moment.by) == (Fraction(number, 24), by)


def test_what_shows_no_moment_is_one_clear_line(film: Path, tmp_path: Path) -> None:
    seen = scan_video(film, LOOK)
    tall = repainted(frame(film, 1))[:, 60:130]
    for says, picture in (("matches no frame of", repainted(scene(7))), ("another aspect ratio", tall)):
        path = save(picture, tmp_path / "painted.png")
        with pytest.raises(DataError, match=says):
            locate_frame(path, picture, film, seen, LOOK)
    path, _ = save_frame(film, Fraction(0), tmp_path / "as-it-was.png", LOOK)
    with pytest.raises(DataError, match="none of the images is painted"):
        keyframe_settings(film, path, LOOK)


def test_a_film_is_followed_once_and_made_again_alike(
    film: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path / "home"))
    picture = save(repainted(frame(film, 2)), tmp_path / "mine" / "a.png")
    words = ["--painted", str(picture.parent), "--minutes", "0.08", "--device", "cpu", "--quiet"]
    for name in ("one", "two"):
        if name == "two":  # the places are known
            monkeypatch.setattr(painted_film, "scan_video", None)
        with pytest.raises(SystemExit) as stopped:
            main(["stylize", str(film), str(tmp_path / name), *words])
        assert stopped.value.code == 0
    first, second = (sorted((tmp_path / name).iterdir()) for name in ("one", "two"))
    assert len(first) == 16 and [one.read_bytes() for one in first] == [one.read_bytes() for one in second]
    made, aim = read_rgb(first[6]), repainted(frame(film, 6))
    assert np.abs(made - aim.astype(float)).mean() < 0.2 * np.abs(frame(film, 6) - aim.astype(float)).mean()
    with caplog.at_level(logging.INFO, "scenivid"):
        keyframe_settings(film, picture.parent, LOOK)
    assert (
        f"is painted over {format_time(Fraction(2, 24))} (frame 2), according to its content" in caplog.text
    )
    assert "1 of 2 shots have a keyframe; the other one will be drawn" in caplog.text


def test_the_cache_keeps_the_films_that_were_used_last(
    film: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path / "home"))
    monkeypatch.setattr(cache, "_KEPT_BYTES", 0)
    files = []
    for number in (2, 3):
        picture = save(repainted(frame(film, number)), tmp_path / f"{number}.png")
        files.append(keyframe_settings(film, picture, LOOK).carried)
    assert not files[0].exists() and files[1].is_file()


def test_painted_frames_of_squeezed_footage_have_square_pixels_and_either_shape_returns(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path / "home"))
    film = tmp_path / "wide.mp4"
    with av.open(str(film), "w") as file:
        stream = file.add_stream("libx264", rate=24, options={"crf": "10"})
        stream.width, stream.height, stream.pix_fmt = 96, 128, "yuv420p"
        stream.sample_aspect_ratio = Fraction(2)
        for step in range(4):
            pixels = cv2.resize(scene(1)[:128, 4 * step : 4 * step + 192], (96, 128))
            file.mux(stream.encode(av.VideoFrame.from_ndarray(np.ascontiguousarray(pixels), "rgb24")))
        file.mux(stream.encode())
    wide = repainted(frame(film, 1))
    assert wide.shape == (128, 192, 3)
    for picture in (wide, cv2.resize(wide, (96, 128))):
        settings = keyframe_settings(film, save(picture, tmp_path / "painted.png"), LOOK)
        (made, _), *_ = scenivid.frames(film, settings)
        assert made.shape == (128, 96, 3)
        aim = cv2.resize(repainted(frame(film, 0)), (96, 128)).astype(float)
        assert np.abs(made - aim).mean() < 8
