"""Samples the share of the processor time during which Python's interpreter lock is held. Linux only.

A timer interrupts whichever thread is using the processor. Its handler is compiled, since a handler in Python
would itself need the lock.
"""

from __future__ import annotations

import ctypes
import signal
from collections.abc import Iterator
from contextlib import contextmanager

import numba

_INTERVAL_SECONDS = 0.001
_SEMAPHORE_BYTES = 32


class LockShare:
    """Counts samples in two semaphores, which a signal handler may increment."""

    def __init__(self) -> None:
        self._libc = ctypes.CDLL(None)
        self._counts = [ctypes.create_string_buffer(_SEMAPHORE_BYTES) for _ in range(2)]
        for count in self._counts:
            self._libc.sem_init(count, 0, 0)
        free, held = (ctypes.addressof(count) for count in self._counts)
        holds_lock = ctypes.cast(ctypes.pythonapi.PyGILState_Check, ctypes.CFUNCTYPE(ctypes.c_int))
        increment = ctypes.cast(self._libc.sem_post, ctypes.CFUNCTYPE(ctypes.c_int, ctypes.c_size_t))

        @numba.cfunc("void(intc)")
        def sample(_: int) -> None:
            increment(held if holds_lock() else free)

        self._handler = sample

    @contextmanager
    def sampling(self) -> Iterator[None]:
        self._libc.signal(signal.SIGPROF, self._handler.ctypes)
        signal.setitimer(signal.ITIMER_PROF, _INTERVAL_SECONDS, _INTERVAL_SECONDS)
        try:
            yield
        finally:
            signal.setitimer(signal.ITIMER_PROF, 0)
            signal.signal(signal.SIGPROF, signal.SIG_IGN)

    @property
    def share(self) -> float:
        free, held = (self._read(count) for count in self._counts)
        return held / (free + held)

    def _read(self, count: ctypes.Array[ctypes.c_char]) -> int:
        value = ctypes.c_int()
        self._libc.sem_getvalue(count, ctypes.byref(value))
        return value.value
