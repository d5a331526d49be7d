"""The subprocess that lets decord's process run only while it answers a command.

decord's threads decode ahead without a limit, and only suspending their process stops them. The main process
doesn't do that itself: if it were killed, decord would stay suspended for ever, and its other threads can
hold the GIL while decord fills the memory.

Run as a script, with the path of `decord_child` as its argument. It passes on each command and its answer,
and kills decord's process when its own input ends.
"""

from __future__ import annotations

import json
import signal
import subprocess
import sys
from contextlib import suppress

import psutil

_IGNORED_SIGNALS = ("SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT", "SIGBREAK")
"""They are sent to whole process groups, and a suspended process can't act on them."""


def _supervise(script: str) -> None:
    child = subprocess.Popen([sys.executable, "-P", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    assert child.stdin is not None and child.stdout is not None
    decord: psutil.Process | None = None
    try:
        for command in sys.stdin.buffer:
            child.stdin.write(command)
            child.stdin.flush()
            if decord is not None:
                decord.resume()
            if not (answer := child.stdout.readline()):
                return
            # In a virtual environment on Windows, `child` is only a launcher.
            decord = decord or psutil.Process(json.loads(answer)["pid"])
            decord.suspend()
            sys.stdout.buffer.write(answer)
            sys.stdout.buffer.flush()
    finally:
        with suppress(psutil.NoSuchProcess):
            (decord or child).kill()
        child.wait()


if __name__ == "__main__":
    for name in _IGNORED_SIGNALS:
        if hasattr(signal, name):
            signal.signal(getattr(signal, name), signal.SIG_IGN)
    with suppress(OSError, psutil.Error):  # the process on either side has ended
        _supervise(sys.argv[1])
