"""Turns requests to stop into an exception in the main thread, so that `with` and `finally` clean up."""

from __future__ import annotations

import contextlib
import ctypes
import os
import signal
import sys
import threading
import time
from collections.abc import Iterator
from types import FrameType
from typing import NoReturn

from scenivid.errors import Cancelled

INTERRUPTED = 130
"""Exit status after Ctrl-C, which Python raises as KeyboardInterrupt by itself."""
# Only Windows has SIGBREAK, and it lacks SIGHUP.
KEYBOARD_SIGNALS = tuple(one for one in signal.Signals if one.name in ("SIGINT", "SIGBREAK"))
CANCEL_SIGNALS = tuple(one for one in signal.Signals if one.name in ("SIGTERM", "SIGHUP", "SIGBREAK"))


def ignore_keyboard_signals() -> None:
    """For a child process: Ctrl-C and Ctrl-Break reach every process, but the parent decides."""
    for number in KEYBOARD_SIGNALS:
        signal.signal(number, signal.SIG_IGN)


@contextlib.contextmanager
def cancellable() -> Iterator[None]:
    """Inside `with`, the first SIGTERM, SIGHUP or Ctrl-Break raises Cancelled; later ones are ignored.

    A signal that is ignored already (SIGHUP under `nohup`) stays ignored. Outside the main thread, where
    signals can't be handled, it does nothing.
    """
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    raised = False

    def cancel(number: int, _: FrameType | None) -> None:
        nonlocal raised
        if not raised:
            raised = True
            raise Cancelled(f"stopped by {signal.Signals(number).name}", status=128 + number)

    previous = {}
    try:
        for number in CANCEL_SIGNALS:
            if signal.getsignal(number) is not signal.SIG_IGN:
                previous[number] = signal.signal(number, cancel)
        yield
    finally:
        for number, handler in previous.items():
            signal.signal(number, handler if handler is not None else signal.SIG_DFL)


def exit_immediately(status: int) -> NoReturn:
    """Exit without clean-up, from any thread. For 130, 143 and 129, die of SIGINT, SIGTERM and SIGHUP.

    A shell aborts a loop only if a program died of Ctrl-C, not if it exited with 130; `$?` is the same.
    """
    number = status - 128
    # On Windows a process can't die of a signal, and the kernel ignores these for PID 1 of a container.
    if (
        sys.platform != "win32"
        and number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
        and os.getpid() != 1
    ):
        ctypes.pythonapi.PyOS_setsig(number, None)  # signal.signal is for the main thread
        signal.pthread_sigmask(signal.SIG_UNBLOCK, {number})
        os.kill(os.getpid(), number)
        time.sleep(1)  # wait for the signal
    os._exit(status)
