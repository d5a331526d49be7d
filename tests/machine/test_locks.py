"""Locks are exclusive, are released however their holder ends, and leave no lock file."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import filelock
import pytest

from scenivid.machine import locks

COUNTING = """
import sys
from pathlib import Path
from scenivid.machine import locks

place = Path(sys.argv[1])
for _ in range(100):
    with locks.hold(place / "lock", wait=True) as mine:
        assert mine
        number = int((place / "number").read_text())
        (place / "number").write_text(str(number + 1))
"""


def test_processes_that_wait_for_one_lock_never_hold_it_together(tmp_path: Path) -> None:
    (tmp_path / "number").write_text("0")
    children = [subprocess.Popen([sys.executable, "-c", COUNTING, str(tmp_path)]) for _ in range(3)]
    assert [child.wait() for child in children] == [0, 0, 0]
    assert (tmp_path / "number").read_text() == "300"
    assert [path.name for path in tmp_path.iterdir()] == ["number"]


def test_a_non_blocking_attempt_fails_at_once_and_leaves_the_lock_alone(tmp_path: Path) -> None:
    path = tmp_path / "new" / "lock"
    with locks.hold(path) as first:
        with locks.hold(path) as second:
            assert (first, second) == (True, False)
        with locks.hold(path) as third:
            assert not third
    with locks.hold(path) as fourth:
        assert fourth
    assert not path.exists()


def test_every_process_proceeds_on_a_file_system_without_locks(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def none_here(self: object) -> None:
        raise OSError(locks.errno.ENOLCK, "No locks available")

    monkeypatch.setattr(filelock.FileLock, "_acquire", none_here)
    with locks.hold(tmp_path / "lock") as mine:
        assert mine


def test_a_lock_file_that_went_stale_is_opened_again(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """What NFS says of a file that another machine has removed: somebody may hold the next one."""
    acquire, stale = filelock.FileLock._acquire, [True]

    def first_stale(self: filelock.FileLock) -> None:
        if stale:
            stale.pop()
            raise OSError(locks.errno.ESTALE, "Stale file handle")
        acquire(self)

    with locks.hold(tmp_path / "lock") as first:
        monkeypatch.setattr(filelock.FileLock, "_acquire", first_stale)
        with locks.hold(tmp_path / "lock") as second:
            assert first and not second
    stale += [True] * 100
    with pytest.raises(OSError, match="Stale"), locks.hold(tmp_path / "lock"):
        pass


def test_a_lock_that_cant_be_created_is_an_error(tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    with pytest.raises(OSError), locks.hold(tmp_path / "file" / "lock"):
        pass
