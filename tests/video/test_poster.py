"""Thumbnails and sheets show a frame that shows something."""

from __future__ import annotations

from fractions import Fraction
from pathlib import Path

import cv2
import make_clips
import numpy as np
import pytest
from odd_clips import encoded

from scenivid.video.poster import poster_time


def test_the_first_frame_is_taken_if_it_shows_something(tmp_path: Path) -> None:
    scene = ("-f", "lavfi", "-i", "testsrc2=s=112x64:r=25:d=0.4")
    assert poster_time(encoded(tmp_path / "in.mp4", scene=scene)) == 0


@pytest.mark.parametrize("suffix", [".mp4", ".ts"])
@pytest.mark.parametrize("begins", ["black", "white"])
def test_blank_beginnings_are_passed_over(tmp_path: Path, begins: str, suffix: str) -> None:
    scene = ("-f", "lavfi", "-i", f"testsrc2=s=112x64:r=25:d=2,fade=in:st=0.5:d=0.5:color={begins}")
    assert Fraction(3, 4) < poster_time(encoded(tmp_path / f"in{suffix}", scene=scene)) <= 1


def test_a_folder_of_frames_has_one_too_and_a_blank_video_its_first(tmp_path: Path) -> None:
    image = cv2.resize(np.random.default_rng(0).integers(0, 255, (9, 16, 3), np.uint8), (160, 90))
    for number in range(10):
        cv2.imwrite(str(tmp_path / f"{number}.png"), image * (number > 5))
    assert poster_time(tmp_path) == Fraction(6, 24)
    assert poster_time(tmp_path / "1.png") == 0
    assert poster_time(make_clips.one_frame(tmp_path / "one.mp4").path) == 0
