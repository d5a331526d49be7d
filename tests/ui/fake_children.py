"""A service with fake child processes."""

from __future__ import annotations

import json
import threading
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import pytest

from scenivid.ui.service import UiService
from scenivid.ui.sources import Sources
from scenivid.ui.stills import StillRenderer
from scenivid.ui.storage import Storage
from scenivid.ui.work.background import BackgroundTasks
from scenivid.ui.work.jobs import JobStore
from scenivid.ui.work.queue import Queue
from scenivid.ui.work.render import resolve_job

WAIT_S = 60
"""Until a thread must have done what takes it no time: a machine may be busy."""


class FakeChildren:
    """Stands in for children: each waits until the test lets it go, then writes its result or fails."""

    def __init__(self) -> None:
        self.begun: list[list[str]] = []
        """Arguments of each child, in order."""
        self.go = threading.Event()
        self.go.set()
        self.error: str | None = None
        """If set, children fail with it."""
        self.changed = threading.Condition()
        self.ticks = 0

    def __call__(self, arguments: Sequence[str], result: Path, log: Path, lock: Path) -> FakeChild:
        with self.changed:
            self.begun.append(list(arguments))
            self.changed.notify_all()
        return FakeChild(self, list(arguments))

    @property
    def values(self) -> list[dict[str, Any]]:
        """What each child was asked for."""
        return [json.loads(values) for _, values in self.begun]

    def settings(self, index: int = -1):
        """The settings with which a job's child would render."""
        return resolve_job(self.values[index])

    def tick(self) -> None:
        """Have every child that runs report its progress once more."""
        with self.changed:
            self.ticks += 1

    def wait_for(self, count: int) -> None:
        """Until so many children have begun."""
        with self.changed:
            assert self.changed.wait_for(lambda: len(self.begun) >= count, WAIT_S)


class FakeChild:
    """One of them."""

    def __init__(self, play: FakeChildren, arguments: list[str]) -> None:
        self._play, self._arguments = play, arguments
        self._stopped = threading.Event()
        self.error: str | None = None

    def follow(self, progress: Callable[[dict[str, Any]], None]) -> int:
        progress({"done": 1, "total": 2, "eta_seconds": 3.0})
        reported = self._play.ticks
        while not self._play.go.wait(0.01):
            if reported != self._play.ticks:
                reported = self._play.ticks
                progress({"done": 1, "total": 2, "eta_seconds": 2.0})
            if self._stopped.is_set():
                return 143
        if self._play.error:
            self.error = self._play.error
            return 1
        if self._arguments[0] == "stylize":
            values = json.loads(self._arguments[1])
            Path(values["output"]).write_bytes(b"made of " + Path(values["source"]).read_bytes()[:4])
        return 0

    def stop(self) -> None:
        self._stopped.set()


def make_service(folder: Path, children: FakeChildren, at_once: int = 1) -> UiService:
    """A service that doesn't work yet."""
    storage = Storage(folder / "home")
    named = folder / "named"
    named.mkdir(exist_ok=True)
    sources, queue = (
        Sources(storage, (named.resolve(),)),
        Queue(JobStore(storage), at_once, "cpu", spawn=children),
    )
    return UiService(storage, sources, queue, BackgroundTasks(children), StillRenderer("cpu"), "cpu")


def wait_until(true: Callable[[], bool]) -> None:
    """Until a thread has done something; fails after a while."""
    done = threading.Event()
    for _ in range(WAIT_S * 100):
        if true():
            return
        done.wait(0.01)
    pytest.fail("it never came to be")
