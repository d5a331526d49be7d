"""A batch classifies files by their content, and reports each file that it skips."""

from __future__ import annotations

import logging
import shutil
import wave
from pathlib import Path

import cv2
import numpy as np
import pytest
from fake_jobs import frames, video
from systems import needs_links

from scenivid.batch.jobs import JobRunner, find_jobs, prepare_output_folder, run_jobs
from scenivid.batch.sources import SkippedPath
from scenivid.engine import StylizeSettings
from scenivid.errors import InputError, OutputError
from scenivid.machine import locks

SETTINGS = StylizeSettings(style="none", device="cpu")


def outputs(source: Path, passed_over: list[SkippedPath] | None = None) -> list[str]:
    out = source.parent / "out"
    return [
        job.output.relative_to(out).as_posix()
        for job in find_jobs(source, out, SETTINGS, passed_over=passed_over)
    ]


def test_recordings_are_known_whatever_cameras_and_players_call_them(tmp_path: Path) -> None:
    source = tmp_path / "in"
    source.mkdir()
    for name, kind in (
        ("MOV001.MOD", "mpg"),
        ("a.divx", "avi"),
        ("b.qt", "mov"),
        ("c.insv", "mp4"),
        ("d", "mkv"),
    ):
        video(tmp_path / f"plain.{kind}")
        shutil.copy(tmp_path / f"plain.{kind}", source / name)
    cv2.imwrite(str(tmp_path / "e.jpg"), np.full((20, 30, 3), 90, np.uint8))
    shutil.copy(tmp_path / "e.jpg", source / "e.jfif")
    shutil.copy(tmp_path / "e.jpg", source / "f.photo")
    jobs = find_jobs(source, tmp_path / "out", SETTINGS)
    assert {job.source.name: job.output.name for job in jobs} == {
        "MOV001.MOD": "MOV001.mp4", "a.divx": "a.mp4", "b.qt": "b.mp4", "c.insv": "c.mp4", "d": "d.mp4",
        "e.jfif": "e.jfif", "f.photo": "f.png",
    }  # fmt: skip
    assert {result.status for result in run_jobs(jobs)} == {"done"}


def test_skipped_files_are_listed_with_the_reason(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    source = tmp_path / "in"
    video(source / "GX010001.MP4")
    with wave.open(str(source / "song.wav"), "wb") as song:
        song.setparams((1, 2, 8000, 0, "NONE", ""))
        song.writeframes(bytes(8000))
    video(tmp_path / "small.mp4")
    shutil.copy(tmp_path / "small.mp4", source / "GL010001.LRV")
    (source / "app.ts").write_text("export const answer = 42;\n")
    (source / "data.bin").write_bytes(bytes(range(256)) * 20)
    (source / "photo.nef").write_bytes(b"II*\0" + bytes(5000))
    (source / "notes.txt").write_text("words")
    (source / "Thumbs.db").write_bytes(b"\xd0\xcf\x11\xe0" + bytes(500))
    passed_over: list[SkippedPath] = []
    with caplog.at_level(logging.INFO, "scenivid"):
        assert outputs(source, passed_over) == ["GX010001.MP4"]
    assert {one.path.name: one.why for one in passed_over} == {
        "GL010001.LRV": "a camera's low-resolution proxy file",
        "app.ts": "text",
        "data.bin": "neither a video nor an image",
        "notes.txt": "text",
        "photo.nef": "a camera raw file: convert it first",
        "song.wav": "audio only",
    }
    assert "skipped (text): app.ts, notes.txt" in caplog.text


def test_a_damaged_recording_with_an_unusual_name_fails_rather_than_being_skipped(tmp_path: Path) -> None:
    video(tmp_path / "a.mp4")
    (tmp_path / "in").mkdir()
    (tmp_path / "in" / "a.f4v").write_bytes((tmp_path / "a.mp4").read_bytes()[:600])
    (result,) = run_jobs(find_jobs(tmp_path / "in", tmp_path / "out", SETTINGS))
    assert result.status == "failed" and "a.f4v" in result.message


@needs_links
def test_links_to_folders_are_followed_once_and_never_in_a_circle(tmp_path: Path) -> None:
    video(tmp_path / "elsewhere" / "a.mp4")
    video(tmp_path / "in" / "real" / "b.mp4")
    for name, target in (("album", "elsewhere"), ("again", "in/real"), ("up", "."), ("back", "in")):
        (tmp_path / "in" / name).symlink_to(tmp_path / target)
    passed_over: list[SkippedPath] = []
    assert outputs(tmp_path / "in", passed_over) == ["real/b.mp4", "album/a.mp4"]
    assert sorted(one.path.name for one in passed_over) == ["again", "back", "up"]


def test_a_folder_without_sources_names_what_was_skipped(tmp_path: Path) -> None:
    (tmp_path / "in").mkdir()
    (tmp_path / "in" / "notes.txt").write_text("words")
    with pytest.raises(InputError, match=r"contains no videos.*notes\.txt"):
        find_jobs(tmp_path / "in", tmp_path / "out", SETTINGS)


def test_an_unwritable_output_folder_gives_the_same_message_as_a_single_run(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    frames(tmp_path / "in", "1.png")
    (job,) = find_jobs(tmp_path / "in", tmp_path / "out", SETTINGS)

    def refuse(*_: object, **__: object) -> None:
        raise PermissionError(13, "Permission denied")

    monkeypatch.setattr(Path, "mkdir", refuse)
    says = f"{tmp_path / 'out'} can't be written: no permission to write in this folder"
    with pytest.raises(OutputError) as caught:
        prepare_output_folder(tmp_path / "out")
    assert str(caught.value) == says
    monkeypatch.setattr(locks, "hold", refuse)
    result = JobRunner(lambda *_: pytest.fail("nothing may run")).run(0, job)
    assert result is not None and result.message == says


def test_a_thousand_albums_get_one_line(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    for index in range(9):
        album = tmp_path / "in" / f"album{index}"
        album.mkdir(parents=True)
        for name in ("cat.png", "dog.png"):
            cv2.imwrite(str(album / name), np.full((8, 8, 3), 90, np.uint8))
    with caplog.at_level(logging.INFO, "scenivid"):
        assert len(outputs(tmp_path / "in")) == 18
    (line,) = caplog.messages
    assert line.endswith(
        "and 4 more: 18 images are processed separately because their names are not numbered consecutively"
        " (--as frames treats them as an image sequence)"
    )
