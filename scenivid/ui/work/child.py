"""What runs apart from the server, one process each: `python -m scenivid.ui.work.child COMMAND …`.

`stylize …` is the command line's own, word for word. The others make what the page shows of a job. All end as
after SIGTERM when their standard input does: so they are told to stop, and so they learn that whoever started
them is gone, however it went. A child waits for the one before it on the same thing, so that a server that
starts again at once finds nothing held.
"""

from __future__ import annotations

import contextlib
import json
import os
import signal
import subprocess
import sys
import threading
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, Protocol

from scenivid.machine import locks
from scenivid.machine.signals import cancellable

_KILL_TIMEOUT_S = 10.0
"""Seconds that a child gets to stop before it is killed."""
_NICENESS = 5
"""Niceness of children, so that the page stays quick while they work."""
_log_lock = threading.Lock()


class Process(Protocol):
    """A child, seen from the server."""

    @property
    def error(self) -> str | None:
        """The last error that it reported."""

    def follow(self, progress: Callable[[dict[str, Any]], None]) -> int:
        """Wait until it ends; its exit status. `progress` gets each progress line."""

    def stop(self) -> None:
        """Tell it to end; `follow` returns soon. What it has finished stays, to go on with."""


Spawn = Callable[[Sequence[str], Path, Path, Path], Process]
"""Starts a child: its arguments, the files of its output and its log, and its lock."""


class Child:
    """The server's side of one process."""

    def __init__(self, arguments: Sequence[str], result: Path, log: Path, lock: Path) -> None:
        """Start it.

        Args:
            result: gets its standard output.
            log: gets what it says on the way, appended.
            lock: held while it runs.
        """
        package = str(Path(__file__).resolve().parents[3])
        paths = [package, *filter(None, [os.environ.get("PYTHONPATH")])]
        with result.open("wb") as output:
            self._process = subprocess.Popen(
                [sys.executable, "-m", "scenivid.ui.work.child", str(lock), *arguments],
                stdin=subprocess.PIPE,
                stdout=output,
                stderr=subprocess.PIPE,
                env=os.environ | {"PYTHONPATH": os.pathsep.join(paths)},
                start_new_session=True,  # Ctrl-C is for the server, which then stops its children
                creationflags=getattr(subprocess, "CREATE_NEW_PROCESS_GROUP", 0),  # the same on Windows
            )
        self._log = log
        self.error: str | None = None
        """The last error that it reported."""

    def follow(self, progress: Callable[[dict[str, Any]], None]) -> int:
        """Wait until it ends; its exit status.

        Args:
            progress: gets each progress line.
        """
        assert self._process.stderr is not None
        with self._process.stderr as stream, self._log.open("ab") as log:
            for line in stream:
                log.write(line)
                log.flush()
                self._heard(line, progress)
        status = self._process.wait()
        self._close_input()
        return status

    def stop(self) -> None:
        """Tell it to end; `follow` returns soon. What it has finished stays, to go on with."""
        self._close_input()
        timer = threading.Timer(_KILL_TIMEOUT_S, self._process.kill)
        timer.daemon = True
        timer.start()

    def _heard(self, line: bytes, progress: Callable[[dict[str, Any]], None]) -> None:
        try:
            values = json.loads(line)
        except ValueError:
            values = None
        if not isinstance(values, dict):
            text = line.decode(errors="replace").strip()
            self.error = text or self.error
        elif values.get("event") == "progress":
            progress({name: value for name, value in values.items() if name != "event"})
        elif values.get("event") == "error":
            self.error = str(values.get("text"))

    def _close_input(self) -> None:
        with contextlib.suppress(OSError):
            if self._process.stdin is not None:
                self._process.stdin.close()


def send_event(event: str, **values: Any) -> None:
    """One line for the server."""
    with _log_lock:
        sys.stderr.write(json.dumps({"event": event, **values}) + "\n")
        sys.stderr.flush()


def main(arguments: Sequence[str]) -> None:
    """Do what the arguments say: the lock's path, then the command."""
    threading.Thread(target=_terminate_at_eof, args=(_detach_stdin(),), daemon=True).start()
    _lower_priority()
    lock, command, *rest = arguments
    with locks.hold(Path(lock), wait=True):
        if command == "stylize":
            from scenivid.cli import main as scenivid
            from scenivid.ui.work.latest_frame import writing_frames

            sys.argv = ["scenivid", command, *rest]
            with writing_frames(Path(lock).parent):
                scenivid()
        else:
            from scenivid.ui.work import tasks

            with cancellable():
                tasks.run(command, json.loads(rest[0]), send_event)


def _detach_stdin() -> int:
    """The standard input by another number; nothing comes in its place.

    On Windows, whoever asks for the type of a pipe waits while somebody reads it, and libraries with a
    C runtime of their own ask for that of the standard input as they load.
    """
    pipe, nothing = os.dup(0), os.open(os.devnull, os.O_RDONLY)
    os.dup2(nothing, 0)
    os.close(nothing)
    return pipe


def _terminate_at_eof(pipe: int) -> None:
    """Wait until nobody can write to `pipe` any more; then end as after SIGTERM."""
    with contextlib.suppress(OSError):
        while os.read(pipe, 4096):
            pass
    if hasattr(signal, "pthread_kill"):
        signal.pthread_kill(threading.main_thread().ident or 0, signal.SIGTERM)  # wakes it if it waits
    else:  # Windows, where os.kill would end the process before it could tidy up
        signal.raise_signal(signal.SIGTERM)


def _lower_priority() -> None:
    if sys.platform == "win32":
        import psutil

        psutil.Process().nice(psutil.BELOW_NORMAL_PRIORITY_CLASS)
    elif hasattr(os, "nice"):
        os.nice(_NICENESS)


if __name__ == "__main__":
    main(sys.argv[1:])
