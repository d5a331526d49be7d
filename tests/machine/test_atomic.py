"""Outputs appear completely or not at all, however the program ends."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import textwrap
import threading
import time
from pathlib import Path

import pytest

from scenivid.errors import Cancelled, OutputError
from scenivid.machine import atomic
from scenivid.machine.signals import cancellable

ENDED = """
    import os, signal, sys
    from pathlib import Path
    from scenivid.machine import atomic
    from scenivid.errors import Cancelled
    from scenivid.machine.signals import cancellable

    try:
        with cancellable():
            atomic.create_temp_file(Path({folder!r}) / "out.mp4")
            atomic.create_temp_folder(Path({folder!r}) / "frames")
            signal.raise_signal(signal.{name})
            print("not reached")
    except Cancelled as stop:
        sys.exit(stop.status)
"""


@pytest.mark.parametrize(
    ("name", "status"), [("SIGTERM", 143), ("SIGBREAK", 149) if os.name == "nt" else ("SIGHUP", 129)]
)
def test_a_signal_leaves_nothing_behind(tmp_path: Path, name: str, status: int) -> None:
    program = textwrap.dedent(ENDED).format(folder=str(tmp_path), name=name)
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=False)
    assert (done.returncode, done.stdout, done.stderr) == (status, "", "")
    assert list(tmp_path.iterdir()) == []


def test_only_the_first_signal_is_raised_and_the_old_handling_comes_back() -> None:
    before = signal.getsignal(signal.SIGTERM)
    tidied = False
    with pytest.raises(Cancelled), cancellable():
        try:
            signal.raise_signal(signal.SIGTERM)
        finally:
            signal.raise_signal(signal.SIGTERM)
            tidied = True
    assert tidied and signal.getsignal(signal.SIGTERM) == before


def test_an_ignored_signal_stays_ignored() -> None:
    before = signal.signal(signal.SIGTERM, signal.SIG_IGN)
    try:
        with cancellable():
            signal.raise_signal(signal.SIGTERM)
    finally:
        signal.signal(signal.SIGTERM, before)


def test_in_another_thread_signals_are_left_alone() -> None:
    seen: list[object] = []

    def work() -> None:
        with cancellable():
            seen.append(signal.getsignal(signal.SIGTERM))

    thread = threading.Thread(target=work)
    thread.start()
    thread.join()
    assert seen == [signal.getsignal(signal.SIGTERM)]


def test_only_leftovers_of_killed_runs_are_found(tmp_path: Path) -> None:
    old = tmp_path / ".out.mp4.0badcafe.part"
    old.touch()
    (tmp_path / "notes.part").touch()
    day = 24 * 3600
    os.utime(old, (time.time() - 2 * day,) * 2)
    mine = atomic.create_temp_file(tmp_path / "out.mp4")
    os.utime(mine, (time.time() - 2 * day,) * 2)
    (tmp_path / ".young.mp4.0badcafe.part").touch()
    assert atomic.find_leftovers(tmp_path, day) == [old]
    atomic.discard(mine)


def test_only_a_complete_file_replaces_the_existing_one(tmp_path: Path) -> None:
    path = tmp_path / "new" / "x.bin"
    with atomic.atomic_write(path) as part:
        part.write_bytes(b"first")
    with pytest.raises(ValueError, match="on the way"), atomic.atomic_write(path) as part:
        part.write_bytes(b"half")
        raise ValueError("on the way")
    assert path.read_bytes() == b"first" and [entry.name for entry in path.parent.iterdir()] == ["x.bin"]
    with atomic.atomic_write(path) as part:
        part.write_bytes(b"second")
    assert path.read_bytes() == b"second"
    with pytest.raises(OutputError, match="folder with this name"), atomic.atomic_write(tmp_path / "new"):
        pass


def test_a_path_too_long_for_windows_is_named(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """There, such a file is "not found"."""
    output = tmp_path / "out.mp4"
    for longest, says in ((32_767, "No such file"), (len(str(output)) + 20, "too long for Windows")):
        monkeypatch.setattr(atomic, "_MAX_PATH", longest)
        with pytest.raises(OutputError, match=says), atomic.output_errors(output):
            (tmp_path / "nowhere" / "out.mp4").touch()


def test_a_failed_json_write_raises_os_error_and_leaves_no_temporary_file(tmp_path: Path) -> None:
    taken = tmp_path / "record.json"
    taken.mkdir()
    with pytest.raises(OSError, match=taken.stem):
        atomic.write_json(taken, {})
    assert list(tmp_path.iterdir()) == [taken]
