"""Lets several threads composite consecutive frames, while the steps that have a state still run in order."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager

from scenivid.machine.slots import lend_slot


class Turn:
    """One frame's place in the sequence. A turn must be ended, or the following frames wait forever."""

    def __init__(self, previous: Turn | None = None) -> None:
        self._previous = previous
        self._passed: set[str] = set()
        self._ended = False
        self._changed = threading.Condition()

    @contextmanager
    def in_order(self, step: str) -> Iterator[None]:
        """Run a block once all earlier frames have left their block of that name, or have ended."""
        self._wait_for(step)
        yield
        with self._changed:
            self._passed.add(step)
            self._changed.notify_all()

    def wait_for_earlier_frames(self) -> None:
        """Block until all earlier frames have ended."""
        self._wait_for(None)

    def end(self) -> None:
        """Wait for the earlier frames, and then release the later ones from every step."""
        self.wait_for_earlier_frames()
        with self._changed:
            self._ended, self._previous = True, None
            self._changed.notify_all()

    def _wait_for(self, step: str | None) -> None:
        previous = self._previous
        if previous is not None and not previous._has_passed(step):
            with lend_slot(), previous._changed:
                previous._changed.wait_for(lambda: previous._has_passed(step))

    def _has_passed(self, step: str | None) -> bool:
        return self._ended or step in self._passed
