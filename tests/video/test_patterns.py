"""`frames/%04d.png` and `frames/*.png`, as people type them for ffmpeg, on both sides."""

from __future__ import annotations

import os
from pathlib import Path

import cv2
import numpy as np
import pytest

from scenivid.engine import StylizeSettings, stylize
from scenivid.errors import InputError, OutputError
from scenivid.video.digests import stat_digest
from scenivid.video.open import open_video, probe

SETTINGS = StylizeSettings(style="none", device="cpu")


@pytest.fixture
def frames(tmp_path: Path) -> Path:
    """Three numbered frames, an image that is none of them, and an older sequence."""
    folder = tmp_path / "frames"
    folder.mkdir()
    for value, name in enumerate(["0001.png", "0002.png", "0010.png", "poster.png", "7.png", "b01.jpg"]):
        cv2.imwrite(str(folder / name), np.full((16, 24, 3), 20 * value, np.uint8))
    return folder


@pytest.mark.parametrize(
    ("pattern", "names"),
    [
        ("%04d.png", ["0001.png", "0002.png", "0010.png"]),
        ("%d.png", ["0001.png", "0002.png", "7.png", "0010.png"]),
        ("000*.png", ["0001.png", "0002.png"]),
        ("*.png", ["0001.png", "0002.png", "7.png", "0010.png", "poster.png"]),
        ("b%02d.jpg", ["b01.jpg"]),
        ("00?0.png", ["0010.png"]),
    ],
)
def test_a_pattern_names_frames_in_their_order(frames: Path, pattern: str, names: list[str]) -> None:
    assert list(probe(frames / pattern).names) == names
    with open_video(frames / pattern) as reader:
        assert sum(map(len, reader.clips(2))) == len(names)


def test_a_file_that_is_called_like_a_pattern_is_itself(frames: Path) -> None:
    (frames / "0001.png").rename(frames / "a%04d.png")
    assert probe(frames / "a%04d.png").frames == 1


def test_numbered_outputs_become_a_folder_of_frames_of_that_kind(frames: Path, tmp_path: Path) -> None:
    report = stylize(frames / "%04d.png", tmp_path / "out" / "shot_%03d.jpg", SETTINGS)
    assert report.frames == 3
    assert sorted(path.name for path in (tmp_path / "out").iterdir()) == [
        "shot_001.jpg", "shot_002.jpg", "shot_003.jpg",
    ]  # fmt: skip
    assert abs(int(cv2.imread(str(tmp_path / "out" / "shot_002.jpg"))[8, 8, 0]) - 20) < 3


def test_no_frame_is_ever_replaced_by_its_result(frames: Path) -> None:
    before = {path.name: path.read_bytes() for path in frames.iterdir()}
    settings = StylizeSettings(style="none", device="cpu", overwrite=True)
    for output in (frames, frames / "%04d.png", frames / "0002.png"):
        with pytest.raises(OutputError, match="is the input itself"):
            stylize(frames / "%04d.png", output, settings)
    assert {path.name: path.read_bytes() for path in frames.iterdir()} == before
    for _ in range(2):  # beside the frames, where ffmpeg's users have it
        stylize(frames / "%04d.png", frames / "out.mp4", settings)


def test_the_state_of_a_pattern_is_that_of_its_frames(frames: Path) -> None:
    before = stat_digest(frames / "%04d.png")
    os.utime(frames / "poster.png", (1, 1))
    assert stat_digest(frames / "%04d.png") == before
    os.utime(frames / "0002.png", (1, 1))
    assert stat_digest(frames / "%04d.png") != before


def test_a_pattern_without_frames_says_what_was_looked_for(frames: Path) -> None:
    with pytest.raises(InputError, match=r"x%04d\.png: no file matches"):
        open_video(frames / "x%04d.png")
    with pytest.raises(InputError, match="no such file"):
        open_video(frames / "missing" / "%04d.png")
