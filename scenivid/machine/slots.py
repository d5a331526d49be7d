"""Limits the number of threads that compute at once."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager

_held = threading.local()


@contextmanager
def hold_slot(slots: threading.Semaphore | None) -> Iterator[None]:
    """Compute within the limit; None has no limit."""
    if slots is None:
        yield
        return
    with slots:
        _held.slots = slots
        try:
            yield
        finally:
            _held.slots = None


@contextmanager
def lend_slot() -> Iterator[None]:
    """Give up this thread's slot while it waits for another thread, which may need one."""
    if (slots := getattr(_held, "slots", None)) is None:
        yield
        return
    slots.release()
    try:
        yield
    finally:
        slots.acquire()
