"""A lock with two priorities, so that the main preview is rendered before thumbnails."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager


class PriorityLock:
    """A thread of low priority gets the lock only while no other kind waits for it."""

    def __init__(self) -> None:
        self._changed = threading.Condition()
        self._is_held = False
        self.waiting = 0
        """The number of waiting threads of normal priority."""

    @contextmanager
    def hold(self, low_priority: bool = False) -> Iterator[None]:
        with self._changed:
            if low_priority:
                self._changed.wait_for(lambda: not self._is_held and not self.waiting)
            else:
                self.waiting += 1
                self._changed.wait_for(lambda: not self._is_held)
                self.waiting -= 1
            self._is_held = True
        try:
            yield
        finally:
            with self._changed:
                self._is_held = False
                self._changed.notify_all()
