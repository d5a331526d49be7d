"""Keyframes are located in a video, reported, tracked once and cached."""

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
from scenivid.keyframes import cache, prepare
from scenivid.keyframes.files import read_rgb
from scenivid.keyframes.frame import format_time, frame_file_name, read_frame, save_frame
from scenivid.keyframes.locate import locate_frame
from scenivid.keyframes.prepare import keyframe_settings
from scenivid.keyframes.scan import scan_video
from scenivid.keyframes.search import FrameSearch
from scenivid.pixels import Bitmap

SETTINGS = StylizeSettings(device="cpu", engine="torch")


@pytest.fixture
def video(tmp_path: Path) -> Path:
    """Two shots of eight frames, at 24 frames per second."""
    return panned(tmp_path / "film", 1, 2)


def frame(video: Path, number: int) -> Bitmap:
    return read_frame(video, Fraction(number, 24), SETTINGS).image


def test_each_image_is_located_by_metadata_name_or_content(video: Path, tmp_path: Path) -> None:
    scan = scan_video(video, SETTINGS)
    exported, _ = save_frame(video, Fraction(3, 24), tmp_path / "told.png", SETTINGS)
    named = save(repainted(frame(video, 11)), tmp_path / f"new {frame_file_name(video, Fraction(11, 24))}")
    bare = save(repainted(frame(video, 13)), tmp_path / "painted.png")
    wrong = save(repainted(frame(video, 13)), tmp_path / frame_file_name(video, Fraction(2, 24)))
    for path, number, method in (
        (exported, 3, "its metadata"),
        (named, 11, "the time in its name"),
        (bare, 13, "its content"),
        (wrong, 13, "its content"),
    ):
        match = locate_frame(path, read_rgb(path), FrameSearch(video, scan, SETTINGS))
        assert (match.frame.time, match.method) == (Fraction(number, 24), method)


def test_an_image_that_matches_no_frame_is_an_error(video: Path, tmp_path: Path) -> None:
    tall = repainted(frame(video, 1))[:, 60:130]
    for message, image in (("matches no frame of", repainted(scene(7))), ("another aspect ratio", tall)):
        path = save(image, tmp_path / "painted.png")
        with pytest.raises(DataError, match=message):
            keyframe_settings(video, path, SETTINGS)
    path, _ = save_frame(video, Fraction(0), tmp_path / "as-it-was.png", SETTINGS)
    with pytest.raises(DataError, match="none of the images is painted"):
        keyframe_settings(video, path, SETTINGS)


def test_a_video_is_tracked_once_and_rendered_identically_again(
    video: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path / "home"))
    image = save(repainted(frame(video, 2)), tmp_path / "mine" / "a.png")
    arguments = ["--painted", str(image.parent), "--device", "cpu", "--quiet"]
    for name in ("one", "two"):
        if name == "two":  # the cache makes a scan unnecessary
            monkeypatch.setattr(prepare, "scan_video", None)
        with pytest.raises(SystemExit) as stopped:
            main(["stylize", str(video), str(tmp_path / name), *arguments])
        assert stopped.value.code == 0
    first, second = (sorted((tmp_path / name).iterdir()) for name in ("one", "two"))
    assert len(first) == 16 and [p.read_bytes() for p in first] == [p.read_bytes() for p in second]
    result, expected = read_rgb(first[6]), repainted(frame(video, 6))
    assert (
        np.abs(result - expected.astype(float)).mean()
        < 0.2 * np.abs(frame(video, 6) - expected.astype(float)).mean()
    )
    with caplog.at_level(logging.INFO, "scenivid"):
        keyframe_settings(video, image.parent, SETTINGS)
    assert (
        f"is painted over {format_time(Fraction(2, 24))} (frame 2), according to its content" in caplog.text
    )
    assert "1 of 2 shots have a keyframe; the other one will be synthesized" in caplog.text


def test_the_cache_keeps_the_most_recently_used_entries(
    video: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path / "home"))
    monkeypatch.setattr(cache, "_MAX_CACHE_BYTES", 0)
    files = []
    for number in (2, 3):
        image = save(repainted(frame(video, number)), tmp_path / f"{number}.png")
        files.append(keyframe_settings(video, image, SETTINGS).carried)
    assert not files[0].exists() and files[1].is_file()


def test_keyframes_of_anamorphic_video_are_accepted_in_either_aspect_ratio(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path / "home"))
    video = tmp_path / "wide.mp4"
    with av.open(str(video), "w") as file:
        stream = file.add_stream("libx264", rate=24, options={"crf": "10"}, width=96, height=128)
        stream.codec_context.sample_aspect_ratio = Fraction(2)
        for step in range(4):
            pixels = cv2.resize(scene(1)[:128, 4 * step : 4 * step + 192], (96, 128))
            file.mux(stream.encode(av.VideoFrame.from_ndarray(np.ascontiguousarray(pixels), "rgb24")))
        file.mux(stream.encode())
    wide = repainted(frame(video, 1))
    assert wide.shape == (128, 192, 3)
    for image in (wide, cv2.resize(wide, (96, 128))):
        settings = keyframe_settings(video, save(image, tmp_path / "painted.png"), SETTINGS)
        (result, _), *_ = scenivid.frames(video, settings)
        assert result.shape == (128, 96, 3)
        expected = cv2.resize(repainted(frame(video, 0)), (96, 128)).astype(float)
        assert np.abs(result - expected).mean() < 8
