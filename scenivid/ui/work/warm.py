"""The server's side of warm workers: child processes that keep their models loaded between commands.

A worker ends with any command that fails or crashes, so that the next one starts from a clean process.
"""

from __future__ import annotations

import contextlib
import json
import os
import subprocess
import threading
from collections.abc import Callable, Hashable, Mapping, Sequence
from pathlib import Path
from typing import Any

from scenivid.ui.work.child import (
    KILL_TIMEOUT_S,
    Child,
    ChildCommand,
    close_input,
    read_events,
    start_process,
    start_timer,
)

_INTERRUPTIBLE = ("moving", "warm-up", "following")
"""Commands that stop at their next frame. Any other is stopped by ending its process."""
_IDLE_S = 600.0
"""Seconds without a command after which a worker ends, to free its memory."""
_SETTLE_S = 0.5
"""Seconds for which a warm-up waits for newer options."""


class WarmWorker:
    """A `Spawn` that runs one command at a time in a resident process, and all others in new ones."""

    def __init__(self, *kinds: str) -> None:
        """`kinds` are the commands that the resident process takes. It is started when it is first needed."""
        self._kinds = kinds
        self._lock = threading.RLock()
        self._turn = threading.Lock()
        """Held while a command runs in the process."""
        self._process: subprocess.Popen[bytes] | None = None
        self._latest: _WarmCommand | None = None
        """The command that runs, or that waits for a stopping one to end."""
        self._running: _WarmCommand | None = None
        self._timer: threading.Timer | None = None
        self._warmed: Hashable = None
        self._closed = False

    def __call__(self, arguments: Sequence[str], result: Path, log: Path, lock: Path) -> ChildCommand:
        with self._lock:
            if arguments[0] not in self._kinds or self.is_busy:
                return Child(arguments, result, log, lock)
            if self._latest is not None:
                self._latest.stop()
            self._latest = _WarmCommand(self, arguments, result, log, lock)
            return self._latest

    @property
    def is_busy(self) -> bool:
        """Whether it runs a command that somebody is waiting for."""
        latest = self._latest
        return latest is not None and not latest.is_stopped and latest.kind != "warm-up"

    def warm_up(self, key: Hashable, values: Mapping[str, Any]) -> None:
        """Run the task of that name and wait for it, unless the worker is in use or has run it for `key`."""
        with self._lock:
            if self._latest is not None or key == self._warmed:
                return
            arguments = ["warm-up", json.dumps(values, default=os.fspath)]
            command = self._latest = _WarmCommand(self, arguments, Path(os.devnull), Path(os.devnull), None)
        if command.follow(lambda progress: None) == 0:  # an error recurs in the job, which reports it
            self._warmed = key

    def run(self, command: _WarmCommand, progress: Callable[[dict[str, Any]], None]) -> int:
        """Implements `ChildCommand.follow`."""
        with self._turn:
            status = None
            try:
                with self._lock:
                    if self._closed or command.is_stopped:
                        return (status := 1)
                    if self._process is None or self._process.poll() is not None:
                        self._discard_process()
                        self._process = start_process("scenivid.ui.work.resident", [], subprocess.DEVNULL)
                    process = self._process
                    self._running = command
                    self._schedule_kill(None)
                    self._send(command.message)
                status, command.error = read_events(process, command.log, progress)
                return process.wait() if status is None else status
            finally:
                with self._lock:
                    if status is None or (self._running and command.ends_process):
                        self._discard_process()
                    self._running = None
                    self._latest = None if self._latest is command else self._latest
                    self._schedule_kill(_IDLE_S)

    def stop(self, command: _WarmCommand) -> None:
        """Implements `ChildCommand.stop`."""
        with self._lock:
            command.is_stopped = True
            if self._running is not command:
                return
            if command.ends_process:
                close_input(self._process)
            else:
                self._send("stop")
            if command.kind != "warm-up":  # which only loads what the next command needs too
                self._schedule_kill(KILL_TIMEOUT_S)

    def close(self) -> None:
        """End the process. Commands other than a warm-up must have ended."""
        with self._lock:
            self._closed = True
            close_input(self._process)
            self._schedule_kill(KILL_TIMEOUT_S)
        with self._turn, self._lock:
            self._discard_process()
            self._schedule_kill(None)

    def _send(self, message: object) -> None:
        assert self._process is not None and self._process.stdin is not None
        with contextlib.suppress(OSError, ValueError):  # it has died, which its reader notices
            self._process.stdin.write(f"{json.dumps(message)}\n".encode())
            self._process.stdin.flush()

    def _schedule_kill(self, seconds: float | None) -> None:
        """Replace the time after which the process is killed; None is never."""
        if self._timer is not None:
            self._timer.cancel()
        self._timer = start_timer(seconds, self._expire) if seconds and self._process else None

    def _expire(self) -> None:
        with self._lock:
            if self._process is None or threading.current_thread() is not self._timer:
                return
            self._process.kill()
            if self._running is None:
                self._discard_process()

    def _discard_process(self) -> None:
        if self._process is not None:
            close_input(self._process)
            with self._process:
                self._process.kill()
        self._process = self._warmed = None


class _WarmCommand:
    """A `ChildCommand` of a `WarmWorker`. It begins when it is followed."""

    def __init__(
        self, worker: WarmWorker, arguments: Sequence[str], result: Path, log: Path, lock: Path | None
    ) -> None:
        self._worker = worker
        self.kind = arguments[0]
        self.message = {"arguments": list(arguments), "result": str(result), "lock": lock and str(lock)}
        self.log = log
        self.is_stopped = False
        self.error: str | None = None

    @property
    def ends_process(self) -> bool:
        return self.is_stopped and self.kind not in _INTERRUPTIBLE

    def follow(self, progress: Callable[[dict[str, Any]], None]) -> int:
        return self._worker.run(self, progress)

    def stop(self) -> None:
        self._worker.stop(self)


class WarmWorkers:
    """One worker each for jobs, video previews and following objects, so that none waits for another."""

    def __init__(self) -> None:
        self.jobs = WarmWorker("stylize")
        self.previews = WarmWorker("moving", "views")
        self._objects = WarmWorker("following")
        self._timer: threading.Timer | None = None
        self._turn = threading.Lock()

    def spawn_task(self, arguments: Sequence[str], result: Path, log: Path, lock: Path) -> ChildCommand:
        """The `Spawn` of the background tasks."""
        worker = self._objects if arguments[0] == "following" else self.previews
        return worker(arguments, result, log, lock)

    def prepare(self, key: Hashable, job: Mapping[str, Any], preview: Mapping[str, Any] | None) -> None:
        """Warm up those for jobs and previews in the background, in turn. A later call replaces this one."""

        def warm_up() -> None:
            with self._turn:
                for worker, values in (self.jobs, job), (self.previews, preview):
                    is_current = threading.current_thread() is self._timer
                    if values and is_current and not (self.jobs.is_busy or self.previews.is_busy):
                        worker.warm_up(key, values)

        self._timer = start_timer(_SETTLE_S, warm_up)

    def close(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self.jobs.close()
        self.previews.close()
        self._objects.close()
