"""Without standard streams, or with a full disk behind them, a video is rendered all the same."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest
from small_runs import make_clip
from systems import windows_lacks

from scenivid.errors import InputError
from scenivid.video.open import open_video

closes_streams = windows_lacks("shell that closes a stream")


@closes_streams
@pytest.mark.parametrize("closed", ["2>&-", "<&- >&- 2>&-", "2>/dev/full"])
def test_a_video_is_rendered_without_standard_streams(tmp_path: Path, closed: str) -> None:
    make_clip(tmp_path / "in.mkv")
    if "full" in closed and not Path("/dev/full").exists():
        pytest.skip("no /dev/full here")
    line = f"'{sys.executable}' -m scenivid stylize in.mkv out.mkv --style none --log-file log.txt {closed}"
    assert subprocess.run(["bash", "-c", line], cwd=tmp_path, check=False).returncode == 0
    assert (tmp_path / "out.mkv").stat().st_size and "11 frames" in (tmp_path / "log.txt").read_text()


@closes_streams
def test_writing_to_a_missing_stdout_is_an_error(tmp_path: Path) -> None:
    make_clip(tmp_path / "in.mkv")
    line = f"'{sys.executable}' -m scenivid stylize in.mkv - --style none >&-"
    done = subprocess.run(["bash", "-c", line], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 1 and "standard output is not available" in done.stderr


def stream_clip(folder: Path, stdout) -> tuple[int, str]:
    words = ["-m", "scenivid", "stylize", make_clip(folder / "in.mkv"), "-", "--style", "none", "--quiet"]
    done = subprocess.run([sys.executable, *words], stdout=stdout, stderr=subprocess.PIPE, text=True)
    return done.returncode, done.stderr


def test_a_video_can_be_streamed_into_the_null_device(tmp_path: Path) -> None:
    assert stream_clip(tmp_path, subprocess.DEVNULL) == (0, "")


def test_a_stream_ends_quietly_when_its_reader_has_gone(tmp_path: Path) -> None:
    reader, writer = os.pipe()
    os.close(reader)
    with os.fdopen(writer, "wb") as pipe:
        assert stream_clip(tmp_path, pipe) == (141, "")


def test_the_null_device_is_no_source() -> None:
    with pytest.raises(InputError, match="delivered no streamable video"):
        open_video(os.devnull)


def test_an_ascii_locale_takes_any_name(tmp_path: Path) -> None:
    make_clip(tmp_path / "in.mkv")
    ascii_only = {"LC_ALL": "C", "PYTHONUTF8": "0", "PYTHONCOERCECLOCALE": "0"}
    words = [
        sys.executable,
        "-m",
        "scenivid",
        "stylize",
        "in.mkv",
        "größer.mkv",
        "--style",
        "none",
        "--resume",
    ]
    done = subprocess.run(
        words, cwd=tmp_path, env={**os.environ, **ascii_only}, capture_output=True, check=False
    )
    assert done.returncode == 0 and (tmp_path / "größer.mkv").exists()
