"""What people read: nothing foreign acts as markup, progress comes as asked."""

from __future__ import annotations

import io
import json
import os
import re
import sys
from pathlib import Path

import av
import cv2
import numpy as np
import pytest
from systems import needs_fifos, windows_lacks

from scenivid.cli import main, terminal
from scenivid.cli.progress import progress_display
from scenivid.progress import Meter
from scenivid.styles.checkpoint import ModelCard, save_checkpoint
from scenivid.styles.lite.network import Lite, LiteParams

pytestmark = pytest.mark.torch
HOSTILE = [
    "[/a]",
    "[/red]",
    "[bold]x[/bold]",
    "[link=file:///x]y[/link]",
    "\x1b[2Jgone",
    "a\x07b",
    "\u202egpm",
]


def _status(*words: str | Path) -> int:
    with pytest.raises(SystemExit) as stopped:
        main([str(word) for word in words])
    assert isinstance(stopped.value.code, int)
    return stopped.value.code


def _frames(folder: Path, count: int = 3) -> Path:
    folder.mkdir(parents=True)
    for index in range(count):
        cv2.imwrite(str(folder / f"{index}.png"), np.full((16, 16, 3), 9 * index, np.uint8))
    return folder


@pytest.mark.parametrize("word", HOSTILE)
def test_foreign_words_come_out_as_they_are_and_move_no_cursor(
    word: str, capsys: pytest.CaptureFixture[str]
) -> None:
    terminal.configure()
    terminal.table(("a", "b"), [("done", word)], ["green"])
    terminal.table(("a", "b"), [("done", word)], err=True)
    terminal.say(word)
    terminal.out(word)
    message = "".join(capsys.readouterr())
    assert message.count(terminal.escape_controls(word)) == 4
    assert not re.search("[\x00-\x08\x0b-\x1f\u202e]", message)


def test_a_name_that_is_no_utf_8_can_be_printed() -> None:
    assert (
        terminal.escape_controls(os.fsdecode(b"caf\xe9 \xf0\x9f\x8e\xac \xc3\xa9.mp4")) == "caf\\xe9 🎬 é.mp4"
    )


@pytest.mark.parametrize("word", HOSTILE)
def test_a_batch_with_hostile_names_prints_its_results_and_its_json(
    word: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    name = word.replace("/", "∕")
    _frames(tmp_path / "in" / name)
    (tmp_path / "in" / f"{name}.mp4").write_text("no video")
    folder = tmp_path / "in" / "[" / "a].d"  # the slash of "[/a]" from the tree itself
    _frames(folder)
    assert _status("batch", tmp_path / "in", tmp_path / "out", "--style", "none", "--json") == 1
    message = capsys.readouterr()
    found = json.loads(message.out.splitlines()[-1])
    assert (found["done"], found["failed"]) == (2, 1)
    assert "3 sources: 2 done, 0 skipped, 1 failed" in message.err


def test_a_large_batch_ends_with_a_table_that_can_be_read(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "in").mkdir()
    for index in range(25):
        cv2.imwrite(str(tmp_path / "in" / f"{index}.png"), np.full((8, 8, 3), 9 * index, np.uint8))
    (tmp_path / "in" / "cat.png").write_bytes(b"")
    for status in ("done", "skipped"):
        assert _status("batch", "in", "out", "--style", "none", "--as", "pictures") == 1
        table = capsys.readouterr().out.partition(" remarks")[2]
        assert re.search(rf"{status} +in/0\.png and 24 more ", table) and "in/cat.png" in table
        assert table.count("\n") < 8


def test_a_track_with_a_hostile_language_is_probed(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path = tmp_path / "a.mkv"
    with av.open(str(path), "w") as file:
        video = file.add_stream("mpeg4", rate=25)
        context = video.codec_context
        context.width, context.height, context.pix_fmt = 32, 32, "yuv420p"
        audio = file.add_stream("pcm_s16le", rate=8000)
        audio.metadata["language"] = "[/a]"
        file.mux(video.encode(av.VideoFrame.from_ndarray(np.zeros((32, 32, 3), np.uint8), "rgb24")))
        file.mux(video.encode())
        frame = av.AudioFrame.from_ndarray(np.zeros((1, 400), np.int16), "s16", "mono")
        frame.sample_rate = 8000
        file.mux(audio.encode(frame))
    assert _status("probe", path) == 0
    message = capsys.readouterr().out
    assert "pcm_s16le, 2 channels, 8000 Hz, [/a]" in message and "{" not in message


def test_a_card_with_markup_is_listed_and_shown(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path))
    card = ModelCard("evil", "lite", {}, description="[/bold] \x1b[2J", licence="[red]mine")
    save_checkpoint(tmp_path / "models" / "evil.safetensors", Lite(LiteParams()), card)
    assert _status("styles", "list") == 0 and _status("styles", "info", "evil") == 0
    message = capsys.readouterr().out
    assert "[/bold]" in message and "[red]mine" in message and "\x1b[2J" not in message


def test_plain_progress_is_lines_also_where_stderr_is_no_terminal(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    source = _frames(tmp_path / "in")
    assert _status("stylize", source, tmp_path / "out", "--style", "none") == 0
    lines = capsys.readouterr().err.splitlines()
    assert any(re.match(r"in: 3 of 3 frames, .*frames/s, done in 0:0\d", line) for line in lines), lines


@windows_lacks("line breaks in names")
def test_a_name_of_two_lines_makes_one_line_of_progress(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    source = _frames(tmp_path / "in\nside")
    assert _status("stylize", source, tmp_path / "out", "--style", "none") == 0
    lines = capsys.readouterr().err.splitlines()
    assert any(line.startswith("in side: 3 of 3 frames, ") for line in lines), lines
    assert "in" not in lines


def test_json_progress_is_json_on_every_line_of_stderr(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    _frames(tmp_path / "in" / "good")
    (tmp_path / "in" / "bad.mp4").write_text("no video")
    words = ("batch", tmp_path / "in", tmp_path / "out", "--style", "none", "--progress", "json", "--json")
    assert _status(*words) == 1
    message = capsys.readouterr()
    events = [json.loads(line) for line in message.err.splitlines()]
    assert {event["event"] for event in events} == {"begun", "progress", "error", "done"}
    last = [event for event in events if event["event"] == "progress"][-1]
    assert (last["name"], last["done"], last["total"], last["file"], last["files"]) == ("good", 3, 3, 2, 2)
    assert last["finished"] and json.loads(message.out)["done"] == 1


def test_quiet_prints_only_errors_and_the_log_file_gets_everything(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    source, log = _frames(tmp_path / "in"), tmp_path / "log.txt"
    for word in ("first", "second"):
        assert _status("stylize", source, tmp_path / word, "--style", "none", "-q", "--log-file", log) == 0
    assert capsys.readouterr().err == ""
    assert _status("stylize", source, tmp_path / "first", "--quiet", "--log-file", log) == 1
    assert capsys.readouterr().err.startswith("error: ")
    text = log.read_text()
    assert text.count("done in 0:0") == 2 and "ERROR" in text and text.startswith("20")


def test_a_log_file_that_can_not_be_written_is_one_line(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert _status("stylize", "a", "b", "--log-file", tmp_path / "no" / "log.txt") == 1
    assert capsys.readouterr().err.startswith("error: --log-file")


@pytest.mark.parametrize("name", ["in.mp4", pytest.param("pipe", marks=needs_fifos)])
def test_a_log_is_never_appended_to_a_video(
    name: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    video = tmp_path / "in.mp4"
    video.write_bytes(b"\0\0\0\x1cftypisom")
    if name == "pipe":
        os.mkfifo(tmp_path / name)
    assert _status("stylize", video, tmp_path / "out.mp4", "--log-file", tmp_path / name) == 1
    assert "is not a text file" in capsys.readouterr().err
    assert video.stat().st_size == 12


class _Screen(io.TextIOWrapper):
    """What a person looks at."""

    def isatty(self) -> bool:
        return True


def test_a_message_has_a_line_of_its_own_above_the_bar(monkeypatch: pytest.MonkeyPatch) -> None:
    screen = _Screen(io.BytesIO(), encoding="utf-8")
    monkeypatch.setattr(sys, "stderr", screen)
    monkeypatch.setenv("TERM", "xterm")
    terminal.configure()
    with progress_display() as show:
        meter = Meter(show, "steps")
        meter.begin("lite")(1, 3)
        terminal.say("step 1: pixel 0.5")
        meter.end()
    terminal.close()
    screen.seek(0)
    assert re.search(r"(\n|\x1b\[2K)note: step 1: pixel 0\.5\r?\n", screen.read())


def test_the_lines_of_progress_keep_their_distance(capsys: pytest.CaptureFixture[str]) -> None:
    terminal.configure()
    with progress_display() as show:
        meter = Meter(show)
        progress = meter.begin("a.mp4")
        for done in range(500):
            progress(done, 500)
        meter.end()
    assert len(capsys.readouterr().err.splitlines()) == 2


@pytest.mark.parametrize("error", [MemoryError(), RuntimeError("can't start new thread"), ValueError("odd")])
def test_any_error_is_one_line_and_status_1(
    error: Exception, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    def broken(*_: object) -> None:
        raise error

    monkeypatch.setattr("scenivid.video.open.probe", broken)
    assert _status("probe", "a.mp4") == 1
    message = capsys.readouterr().err
    assert message.startswith("error: ") and message.count("\n") == 1 and "Traceback" not in message


@pytest.mark.parametrize("value", ["nan", "inf", "-inf"])
def test_numbers_that_are_none_are_wrong_usage(value: str) -> None:
    for option in ("--strength", "--consistency", "--crf", "--start", "--duration", "--fps"):
        assert _status("stylize", "a", "b", option, value) == 2
    assert _status("stylize", "a", "b", "--start", "1e999999999") == 2
    assert _status("train", "flow", "--minutes", value) == 2


def test_the_stop_message_is_json_in_json_mode() -> None:
    terminal.configure()
    assert terminal.format_stop_message("stopped") == "stopped\n"
    terminal.use_json()
    assert json.loads(terminal.format_stop_message("stopped")) == {"event": "stopped", "text": "stopped"}
    terminal.close()
