"""Ends a command within seconds of Ctrl-C or SIGTERM, even if the main thread hangs in native code."""

from __future__ import annotations

import os
import signal
import socket
import sys
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import NoReturn

from scenivid.cli.terminal import format_stop_message
from scenivid.errors import Cancelled
from scenivid.machine.signals import CANCEL_SIGNALS, INTERRUPTED, exit_immediately

GRACE_S = dict.fromkeys(("stylize", "deflicker", "batch", "live"), 1.7) | {"ui": 3.5}
"""Seconds that a command gets to close what is open. The web UI also waits for its requests and its jobs."""
NOTHING_LEFT = "nothing was left half-written"
_hints: list[Callable[[Sequence[str]], str]] = [lambda notes: NOTHING_LEFT]
"""A stack of `resume_hint` callbacks; the last one applies."""


@contextmanager
def resume_hint(hint: Callable[[Sequence[str]], str]) -> Iterator[None]:
    """If the run is stopped inside this block, append the text of `hint` to the final message.

    `hint` gets the notes of the exception. While the main thread hangs, another one calls it without any.
    """
    _hints.append(hint)
    try:
        yield
    except KeyboardInterrupt as stop:
        raise Cancelled(f"stopped; {hint(getattr(stop, '__notes__', ()))}", INTERRUPTED) from stop
    except Cancelled as stop:
        raise Cancelled(f"{stop}; {hint(getattr(stop, '__notes__', ()))}", stop.status) from stop
    finally:
        _hints.pop()


@contextmanager
def stop_watchdog(grace_s: float) -> Iterator[None]:
    """After the first signal to stop, give the process `grace_s` seconds to end by itself.

    Python handles signals only between bytecode instructions, so a model that takes a minute per frame, or
    never returns, would delay them; a watchdog thread notices them at once and removes unfinished outputs.
    Use this once, in a program's main thread.
    """
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    receiver, sender = socket.socketpair()
    sender.setblocking(False)
    previous_fd = signal.set_wakeup_fd(sender.fileno(), warn_on_full_buffer=False)
    if hasattr(os, "register_at_fork"):  # a child's signals must not wake our watchdog
        os.register_at_fork(after_in_child=lambda: signal.set_wakeup_fd(-1))
    threading.Thread(target=_watchdog, args=(receiver, grace_s), name="scenivid-stop", daemon=True).start()
    try:
        yield
    finally:
        signal.set_wakeup_fd(previous_fd)
        sender.close()


def _watchdog(receiver: socket.socket, grace_s: float) -> None:
    number = 0
    while number not in (signal.SIGINT, *CANCEL_SIGNALS):
        received = receiver.recv(1)
        if not received:  # the command has ended
            return
        number = received[0]
    threading.Event().wait(grace_s)
    with suppress(OSError, ValueError):  # not through logging: the main thread may hold its locks
        sys.stderr.write(format_stop_message(f"stopped; {_hints[-1](())}"))
    exit_now(128 + number)


def exit_now(status: int) -> NoReturn:
    """Kill child processes, delete unfinished outputs and exit, skipping Python's slow shutdown."""
    from scenivid.machine import atomic

    processes = sys.modules.get("multiprocessing.process")  # an import could wait for the main thread
    for child in processes.active_children() if processes else ():
        child.kill()
    atomic.discard_all()
    for stream in (sys.stdout, sys.stderr):
        with suppress(OSError, ValueError):  # the reader may have closed the pipe
            stream.flush()
    exit_immediately(status)
