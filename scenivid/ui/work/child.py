"""Child processes of the server: `python -m scenivid.ui.work.child LOCK COMMAND JSON`.

The commands are those of `tasks`. A child terminates as on SIGTERM when its stdin closes. That is how the
server stops it, and how it notices that the server has died. A child first waits for LOCK, so that it never
overlaps with the child of an earlier server.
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
from typing import IO, Any, Protocol

from scenivid.machine import atomic, locks
from scenivid.machine.child_environment import child_environment
from scenivid.machine.signals import cancellable, exit_immediately

_EXIT_TIMEOUT_S = 2.0
"""Seconds after which a terminated child exits without waiting for threads, which may be compiling."""
KILL_TIMEOUT_S = 10.0
"""Seconds that a child gets to stop before it is killed."""
_NICENESS = 5
"""Niceness of children, so that the server stays responsive while they work."""


class ChildCommand(Protocol):
    """A job or a task that runs in another process."""

    error: str | None
    """The last error that it reported."""

    def follow(self, progress: Callable[[dict[str, Any]], None]) -> int:
        """Wait until it ends and return its exit status; `progress` receives each progress event."""

    def stop(self) -> None:
        """Ask it to stop, so that `follow` returns soon. Its finished work is kept for resuming."""


class Child:
    """A `ChildCommand` with its own process. Its stdout goes to `result`; stderr is appended to `log`."""

    def __init__(self, arguments: Sequence[str], result: Path, log: Path, lock: Path) -> None:
        with result.open("wb") as output:
            self._process = start_process("scenivid.ui.work.child", [str(lock), *arguments], output)
        self._log = log
        self.error: str | None = None

    def follow(self, progress: Callable[[dict[str, Any]], None]) -> int:
        with self._process:
            _, self.error = read_events(self._process, self._log, progress)
            return self._process.wait()

    def stop(self) -> None:
        close_input(self._process)
        start_timer(KILL_TIMEOUT_S, self._process.kill)


def close_input(process: subprocess.Popen[bytes] | None) -> None:
    """Ask a process from `start_process` to end."""
    if process is not None and process.stdin is not None:
        with contextlib.suppress(OSError):
            process.stdin.close()


def start_process(module: str, arguments: Sequence[str], stdout: IO[bytes] | int) -> subprocess.Popen[bytes]:
    """Run a module of this package, with pipes for stdin and stderr."""
    return subprocess.Popen(
        [sys.executable, "-m", module, *arguments],
        stdin=subprocess.PIPE,
        stdout=stdout,
        stderr=subprocess.PIPE,
        env=child_environment(),
        start_new_session=True,  # Ctrl-C is for the server, which then stops its children
        creationflags=getattr(subprocess, "CREATE_NEW_PROCESS_GROUP", 0),  # the same on Windows
    )


def read_events(
    process: subprocess.Popen[bytes], log: Path, progress: Callable[[dict[str, Any]], None]
) -> tuple[int | None, str | None]:
    """Append stderr to `log` until a command ends.

    Returns:
        The status in a warm worker's `exit` event, or None if the process has ended; and the last error.
    """
    assert process.stderr is not None
    error = None
    with log.open("ab", buffering=0) as file:
        for line in filter(bytes.strip, process.stderr):
            try:
                values = json.loads(line)
            except ValueError:
                values = None
            if not isinstance(values, dict):
                values = {"event": "error", "text": line.decode(errors="replace").strip()}
            event = values.pop("event", None)
            if event == "exit":
                return values["status"], error
            file.write(line)
            if event == "progress":
                progress(values)
            elif event == "error":
                error = str(values.get("text"))
    return None, error


def start_timer(seconds: float, action: Callable[[], None]) -> threading.Timer:
    """Start a timer that doesn't keep the server from exiting."""
    timer = threading.Timer(seconds, action)
    timer.daemon = True
    timer.start()
    return timer


Spawn = Callable[[Sequence[str], Path, Path, Path], ChildCommand]
"""Starts a child, given its arguments, its stdout file, its log file and its lock file."""


class ChildRunner:
    """Base of the job queue and the background tasks: threads that each run one child at a time."""

    def __init__(self, spawn: Spawn, threads: Sequence[threading.Thread]) -> None:
        self._spawn, self._threads = spawn, threads
        self._changed = threading.Condition()
        self._children: dict[str, ChildCommand] = {}
        self._stop_requested: set[str] = set()
        self._closing = False

    def start(self) -> None:
        for thread in self._threads:
            thread.start()

    def close(self) -> None:
        """Stop all children, and wait for the threads."""
        with self._changed:
            self._closing = True
            for child in self._children.values():
                child.stop()
            self._changed.notify_all()
        for thread in self._threads:
            if thread.is_alive():
                thread.join()

    def _request_stop(self, name: str) -> None:
        self._stop_requested.add(name)
        if child := self._children.get(name):
            child.stop()


def main(arguments: Sequence[str]) -> None:
    """Run a child; the arguments are the path of its lock file, the command, and the command's arguments."""
    threading.Thread(target=_terminate_at_eof, args=(detach_stdin(),), daemon=True).start()
    lower_priority()
    run_command(arguments[0], arguments[1:], threading.Event())


def run_command(lock: str | None, arguments: Sequence[str], interrupt: threading.Event) -> None:
    """Run a command in this process, which exits if it fails. `interrupt` is as in `tasks.run`."""
    command, values = arguments
    with locks.hold(Path(lock), wait=True) if lock else contextlib.nullcontext():
        from scenivid.ui.work import tasks

        with cancellable():
            tasks.run(command, json.loads(values), interrupt)


def detach_stdin() -> int:
    """Move stdin to a new file descriptor, which is returned, and put the null device in its place.

    On Windows, querying the type of a pipe blocks while another thread reads it, and libraries with their own
    C runtime query stdin when they load.
    """
    pipe, null = os.dup(0), os.open(os.devnull, os.O_RDONLY)
    os.dup2(null, 0)
    os.close(null)
    return pipe


def _terminate_at_eof(pipe: int) -> None:
    """Wait until `pipe` is closed, then terminate."""
    with contextlib.suppress(OSError):
        while os.read(pipe, 4096):
            pass
    terminate_main_thread()


def terminate_main_thread() -> None:
    """Raise SIGTERM in the main thread, and exit if that doesn't end the process soon."""
    start_timer(_EXIT_TIMEOUT_S, _exit_now)
    if hasattr(signal, "pthread_kill"):
        signal.pthread_kill(threading.main_thread().ident or 0, signal.SIGTERM)  # interrupts a blocking call
    else:  # Windows, where os.kill would end the process before it could clean up
        signal.raise_signal(signal.SIGTERM)


def _exit_now() -> None:
    atomic.discard_all()
    exit_immediately(128 + signal.SIGTERM)


def lower_priority() -> None:
    if sys.platform == "win32":
        import psutil

        psutil.Process().nice(psutil.BELOW_NORMAL_PRIORITY_CLASS)
    elif hasattr(os, "nice"):
        os.nice(_NICENESS)


if __name__ == "__main__":
    main(sys.argv[1:])
