"""Files that change while they are read: recordings that go on, downloads, exports that are done again."""

from __future__ import annotations

import os
import signal
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from scenivid.errors import InputError
from scenivid.video.reading.diagnostics import ReadDiagnostics

try:
    import fcntl
except ImportError:  # Windows
    fcntl = None  # type: ignore[assignment]

_PATIENCE = 5.0
"""Seconds within which a running recorder must have written again: most write every second or two."""


@dataclass(frozen=True)
class FileState:
    """What changes when a file does."""

    size: int
    changed_ns: int
    number: int
    """Inode of the file: differs if another file has taken its name."""

    @classmethod
    def of(cls, path: Path) -> FileState | None:
        """The state of the file at `path`; None if it is gone."""
        try:
            about = path.stat()
        except OSError:
            return None
        return cls(about.st_size, about.st_mtime_ns, about.st_ino)


def report_changes(
    path: Path,
    before: FileState | None,
    frames: int | None,
    count: Callable[[], int],
    findings: ReadDiagnostics,
) -> None:
    """Report to `findings` if a file has changed since it was opened.

    Args:
        path: the file.
        before: its state then.
        frames: how many it held then; None where it wasn't read to its end: what came since is no loss.
        count: counts the frames that it holds now.

    Raises:
        InputError: it has changed, and losses are errors.
    """
    now = FileState.of(path)
    if now == before and frames is not None and _is_written(path):  # in larger pieces than were waited for
        end = time.monotonic() + _PATIENCE
        while now == before and time.monotonic() < end:
            time.sleep(0.05)
            now = FileState.of(path)
    if now is None or before is None or now == before:
        return
    if now.number != before.number or now.size <= before.size:
        done = "replaced" if now.number != before.number else "changed"
        findings.loss(
            f"the file was {done} while it was being read, so the result may mix both versions: run again"
        )
    elif frames is not None:
        try:
            more = count() - frames
        except InputError:  # it is being written
            more = 1
        if more > 0:
            held = "1 more frame is" if more == 1 else f"{more} more frames are"
            findings.loss(f"the file grew while it was being read: {held} in it now; run again", more)


def _is_written(path: Path) -> bool:
    """Whether a program has the file open for writing, where the system can tell.

    Linux refuses a lease for reading then (fcntl(2), F_SETLEASE).
    """
    if not hasattr(fcntl, "F_SETLEASE"):
        return False
    try:
        file = os.open(path, os.O_RDONLY)
    except OSError:
        return False
    try:
        fcntl.fcntl(file, fcntl.F_SETSIG, signal.SIGURG)  # ignored; the usual one would end this program
        fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_RDLCK)
        fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_UNLCK)
    except BlockingIOError:
        return True
    except OSError:  # somebody else's file, or a disk without leases
        return False
    finally:
        os.close(file)
    return False
