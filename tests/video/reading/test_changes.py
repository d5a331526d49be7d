"""Sources that change while they are read: the result is less than the whole, and says so."""

from __future__ import annotations

import shutil
import sys
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
import odd_clips
import pytest
from systems import windows_lacks

from scenivid.errors import InputError
from scenivid.video.open import open_video
from scenivid.video.reading import damage
from scenivid.video.reading.reader import VideoReader
from scenivid.video.reading.settings import ReadSettings


def recording(path: Path) -> tuple[Path, bytes]:
    """The first half of a recording that goes on, and the second half."""
    odd_clips.encoded(path, *odd_clips.H264, "-live", "1", "-cluster_time_limit", "200")
    whole = path.read_bytes()
    half = whole.index(b"\x1f\x43\xb6\x75", len(whole) // 2)  # a cluster begins
    path.write_bytes(whole[:half])
    return path, whole[half:]


def read_while(reader: VideoReader, change: object) -> int:
    """Read all frames, and change the source after the first."""
    frames = 0
    with reader:
        for clip in reader.clips(1):
            if not frames:
                assert callable(change)
                change()
            frames += len(clip)
    return frames


def test_a_recording_that_goes_on_is_reported_to_have_grown(tmp_path: Path) -> None:
    path, rest = recording(tmp_path / "a.mkv")

    def grow() -> None:
        with path.open("ab") as file:
            file.write(rest)

    reader = open_video(path)
    frames = read_while(reader, grow)
    assert 0 < frames < 30 and reader.frames_lost == 30 - frames
    assert any(f"grew while it was being read: {30 - frames} more frames" in note for note in reader.notes)

    path, rest = recording(tmp_path / "a.mkv")
    with pytest.raises(InputError, match="grew while it was being read"):
        read_while(open_video(path, how=ReadSettings(strict=True)), grow)

    path, rest = recording(tmp_path / "a.mkv")
    trimmed = open_video(path, duration=Fraction(1, 5), how=ReadSettings(strict=True))
    assert read_while(trimmed, grow) == 5 and not trimmed.notes


@pytest.mark.skipif(not sys.platform.startswith("linux"), reason="needs Linux, which tells who writes a file")
def test_a_recorder_that_writes_seldom_is_waited_for(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    path, rest = recording(tmp_path / "a.mkv")
    with path.open("ab") as recorder:

        def write(seconds: float) -> None:
            recorder.write(rest)
            recorder.flush()

        monkeypatch.setattr(damage.time, "sleep", write)
        reader = open_video(path)
        frames = read_while(reader, lambda: None)
    assert frames + reader.frames_lost == 30 > frames


@windows_lacks("way to replace an open file")
def test_a_file_that_is_replaced_is_reported_to_be(tmp_path: Path) -> None:
    path, other = tmp_path / "a.mp4", tmp_path / "b.mp4"
    odd_clips.encoded(path, *odd_clips.H264)
    shutil.copy(path, other)
    reader = open_video(path)
    assert read_while(reader, lambda: other.replace(path)) == 30
    assert any("was replaced while it was being read" in note for note in reader.notes)


def test_frames_that_a_renderer_adds_meanwhile_are_counted(tmp_path: Path) -> None:
    def render(*numbers: int) -> None:
        for number in numbers:
            cv2.imwrite(str(tmp_path / f"{number:04d}.png"), np.full((8, 8, 3), number, np.uint8))

    render(*range(1, 31))  # more than are read ahead
    reader = open_video(tmp_path)
    assert read_while(reader, lambda: render(31, 32)) == 30
    assert reader.frames_lost == 2 and "2 frames were added" in reader.notes[0]
