"""What the queue of jobs and the page's short tasks share: threads that each run one child at a time."""

from __future__ import annotations

import threading
from collections.abc import Sequence

from scenivid.ui.work.child import Process, Spawn


class ChildRunner:
    """Starts and ends the threads, and stops their children."""

    def __init__(self, begin: Spawn, threads: Sequence[threading.Thread]) -> None:
        """`begin` starts a child."""
        self._begin, self._threads = begin, threads
        self._changed = threading.Condition()
        self._children: dict[str, Process] = {}
        self._stop_requested: set[str] = set()
        self._closing = False

    def start(self) -> None:
        """Begin to work."""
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
