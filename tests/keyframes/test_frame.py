"""Exporting frames to paint: the frame at a time, with its metadata, and suggested frames."""

from __future__ import annotations

import json
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
import pytest
from PIL import Image
from small_runs import read

from scenivid.cli import main
from scenivid.engine import StylizeSettings
from scenivid.errors import ConfigError, InputError, OutputError
from scenivid.keyframes.frame import (
    SOURCE_KEY,
    TIME_KEY,
    frame_file_name,
    read_frame,
    save_frame,
    time_in_name,
)
from scenivid.keyframes.scan import scan_video
from scenivid.keyframes.suggest import suggest

SETTINGS = StylizeSettings()


def scenes(folder: Path) -> Path:
    """Frames of three scenes: the second is long, the third much like the first."""
    folder.mkdir()
    number = 0
    for seed, length, tint in ((1, 10, (0.2, 0.4, 1)), (2, 20, (1, 0.8, 0.1)), (3, 8, (0.2, 0.4, 1))):
        blobs = np.random.default_rng(seed).integers(0, 255, (24, 40, 3)) * np.array(tint)
        wide = cv2.resize(blobs.astype(np.uint8), (240, 120), interpolation=cv2.INTER_NEAREST)
        for step in range(length):
            cv2.imwrite(str(folder / f"{number:03d}.png"), wide[:, step : step + 192])
            number += 1
    return folder


@pytest.mark.torch
def test_the_frame_at_a_time_is_exported_with_its_metadata(clip: Path, tmp_path: Path) -> None:
    frames, times = read(clip)
    path, frame = save_frame(clip, Fraction(1, 10), tmp_path / "frame.png", SETTINGS)
    number = next(number for number, time in enumerate(times) if time >= Fraction(1, 10))
    with Image.open(path) as image:
        assert np.array_equal(np.asarray(image), frames[number].permute(1, 2, 0).numpy())
        assert (
            Fraction(image.info[TIME_KEY]) == times[number] == frame.time
            and image.info[SOURCE_KEY] == "in.mkv"
        )


def test_a_frame_is_exported_at_the_inference_size(tmp_path: Path) -> None:
    video = scenes(tmp_path / "film")
    assert read_frame(video, Fraction(0), StylizeSettings(inference_size=64)).image.shape == (64, 102, 3)
    assert read_frame(video, Fraction(0), StylizeSettings(inference_size="full")).image.shape == (120, 192, 3)


def test_the_time_in_a_name_survives_added_text() -> None:
    name = frame_file_name(Path("a 2.500s film.mp4"), Fraction(5005, 1000))
    assert name == "a 2.500s film-5.005s.png" and time_in_name(name) == Fraction("5.005")
    assert (
        time_in_name(f"{name[:-4]}_00001_.webp") == Fraction("5.005") and time_in_name("painted.png") is None
    )


def test_existing_files_and_invalid_requests_are_refused(clip: Path, tmp_path: Path) -> None:
    (tmp_path / "there.png").write_text("mine")
    with pytest.raises(OutputError, match="already exists"):
        save_frame(clip, Fraction(0), tmp_path / "there.png", SETTINGS)
    with pytest.raises(ConfigError, match="lossless PNG"):
        save_frame(clip, Fraction(0), tmp_path / "frame.jpg", SETTINGS)
    with pytest.raises(InputError, match="no frame in the requested range"):
        save_frame(clip, Fraction(9), tmp_path / "late.png", SETTINGS)
    with pytest.raises(ConfigError, match="needs a folder"):
        suggest(clip, 2, tmp_path / "there.png", SETTINGS)
    with pytest.raises(ConfigError, match="a pipe"):
        scan_video(Path("-"), SETTINGS)
    assert {path.name for path in tmp_path.iterdir()} == {"in.mkv", "there.png"}


def test_suggested_frames_are_of_different_scenes(tmp_path: Path) -> None:
    suggestion = suggest(scenes(tmp_path / "film"), 2, tmp_path / "out", SETTINGS)
    assert suggestion.shot_count == 3 and len(suggestion.files) == 2 and 1 in suggestion.shots
    assert {path.name for path in suggestion.files} == {
        frame_file_name(tmp_path / "film", time) for time in suggestion.times
    }
    single = suggest(tmp_path / "film", 1, tmp_path / "one", SETTINGS)
    assert single.shots == (1,) and single.shown < suggestion.shown <= 1


def test_the_command_names_its_files(
    clip: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    for arguments, status in ((["--at", "0.1"], 0), (["--suggest", "1", "--json"], 0), ([], 2)):
        with pytest.raises(SystemExit) as stopped:
            main(["frame", "in.mkv", *arguments])
        assert stopped.value.code == status
    first, second = capsys.readouterr().out.splitlines()
    assert (tmp_path / first).is_file() and time_in_name(first) >= Fraction(1, 10)
    assert (tmp_path / json.loads(second)["frames"][0]["file"]).parent.name == "in-frames"
