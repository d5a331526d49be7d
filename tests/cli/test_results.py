"""A command's findings go to stdout."""

import json
import os
import subprocess
import sys

import pytest
from small_runs import make_clip

from scenivid.batch import jobs
from scenivid.cli import main
from scenivid.engine.session import Session
from scenivid.notes import Note

FLICKER = "eval flicker in/a.mkv in/a.mkv --quick"
BATCH = "batch in out --style none"
FINDINGS = {FLICKER: ("stable", "E_warp", "omit --quick"), BATCH: ("remarks", "1 source: 1 done")}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    (tmp_path / "in").mkdir()
    make_clip(tmp_path / "in" / "a.mkv")
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def run(capfd):
    def run(command):
        with pytest.raises(SystemExit) as stopped:
            main(command.split())
        assert stopped.value.code == 0
        return capfd.readouterr()

    return run


def run_process(command, stdout, stderr):
    words = [sys.executable, "-m", "scenivid", *command.split()]
    return subprocess.run(words, stdout=stdout, stderr=stderr, text=True, check=False)


@pytest.mark.parametrize("command", FINDINGS)
def test_only_stdout_gets_the_findings(run, command):
    out, err = run(command)
    assert all(finding in out for finding in FINDINGS[command])
    assert not any(finding in err for finding in FINDINGS[command])


@pytest.mark.parametrize("command", FINDINGS)
def test_json_is_alone_on_stdout(run, command):
    out, err = run(f"{command} --json")
    assert json.loads(out) and all(finding in err for finding in FINDINGS[command])


def test_json_progress_and_quiet_keep_stdout_empty(run):
    out, err = run(f"{BATCH} --progress json")
    assert not out and json.loads(err.splitlines()[-1])["event"] == "done"
    assert run(f"{BATCH} --quiet") == ("", "")


@pytest.mark.parametrize(
    "command", ["stylize in/a.mkv out.mkv", "batch in out", "batch in out --progress json"]
)
def test_quiet_hides_only_the_harmless_notes(run, monkeypatch, command):
    notes = [f"Faces stay, because {Note.NO_FACE_MODELS}", f"HLG {Note.TONE_MAPPED}", "a note of a new kind"]
    monkeypatch.setattr(Session, "notes", notes)
    out, err = run(f"{command} --style none --quiet")
    assert not out and [note in err for note in notes] == [True, False, True] and err.count("\n") == 2
    if command == "batch in out":
        monkeypatch.setattr(jobs, "_has_face_models", lambda: False)
        assert "face" in run(f"{command} --style none --quiet").err


def test_a_closed_pipe_has_its_own_exit_status():
    reader, writer = os.pipe()
    os.close(reader)
    with os.fdopen(writer, "wb") as pipe:
        assert run_process(BATCH, pipe, subprocess.DEVNULL).returncode == 141


def test_the_log_file_gets_a_copy(run, tmp_path):
    out, err = run(f"{BATCH} --log-file log.txt")
    assert "1 source: 1 done" in out and "1 source" not in err and "remarks" not in err
    assert "1 source: 1 done" in (tmp_path / "log.txt").read_text()
