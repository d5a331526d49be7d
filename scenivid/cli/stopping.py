"""Ends a run within two seconds of Ctrl-C or SIGTERM, even if the main thread hangs in native code, and says
what is kept of it.
"""

from __future__ import annotations

import os
import signal
import socket
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import NoReturn

from scenivid.cli.terminal import format_stop_message
from scenivid.errors import Cancelled
from scenivid.machine.signals import INTERRUPTED, exit_immediately

_GRACE_S = 1.7
"""Seconds that `finally` and `with` get to close what is open."""
NOTHING_LEFT = "nothing was left half-written"
_hints: list[Callable[[], str]] = [lambda: NOTHING_LEFT]
"""The last one says what a stop keeps now."""


@contextmanager
def resume_hint(kept: Callable[[], str]) -> Iterator[None]:
    """If a run is stopped inside `with`, the last word ends with what `kept` says: how to go on, say.

    Args:
        kept: may be called from another thread, while the main one hangs.
    """
    _hints.append(kept)
    try:
        yield
    except (KeyboardInterrupt, Cancelled) as stop:
        word, status = (str(stop), stop.status) if isinstance(stop, Cancelled) else ("stopped", INTERRUPTED)
        raise Cancelled(f"{word}; {kept()}", status) from stop
    finally:
        _hints.pop()


@contextmanager
def stop_watchdog() -> Iterator[None]:
    """After the first Ctrl-C, SIGTERM or SIGHUP, give the process just under two seconds to end by itself.

    Python handles signals between two of its own instructions, so a network that takes a minute a frame, or
    never returns, would delay one; a thread notices it at once. Unfinished outputs are then removed. For a
    program's main thread, once: the thread lives as long as the process.
    """
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    receiver, sender = socket.socketpair()
    sender.setblocking(False)
    before = signal.set_wakeup_fd(sender.fileno(), warn_on_full_buffer=False)
    if hasattr(os, "register_at_fork"):  # a child's signals are its own
        os.register_at_fork(after_in_child=lambda: signal.set_wakeup_fd(-1))
    threading.Thread(target=_watch, args=(receiver, sender), name="scenivid-stop", daemon=True).start()
    try:
        yield
    finally:
        signal.set_wakeup_fd(before)
        sender.close()


def _watch(receiver: socket.socket, _: socket.socket) -> None:
    number = 0
    while number not in (signal.SIGINT, signal.SIGTERM, getattr(signal, "SIGHUP", None)):  # none on Windows
        received = receiver.recv(1)
        if not received:  # the command has ended
            return
        number = received[0]
    threading.Event().wait(_GRACE_S)
    with suppress(OSError, ValueError):  # not through logging: the main thread may hold its locks
        sys.stderr.write(format_stop_message(f"stopped; {_hints[-1]()}"))
    exit_now(128 + number)


def exit_now(status: int) -> NoReturn:
    """End the process at once: an orderly shutdown may take seconds."""
    from scenivid.machine import atomic

    processes = sys.modules.get("multiprocessing.process")  # an import could wait for the main thread
    for child in processes.active_children() if processes else ():
        child.kill()
    atomic.discard_all()
    for stream in (sys.stdout, sys.stderr):
        with suppress(OSError, ValueError):  # nobody may be listening any more
            stream.flush()
    exit_immediately(status)
