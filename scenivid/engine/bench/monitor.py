"""Runs a program and records its cost: `python watched.py FILE PROGRAM ARGUMENT…`.

FILE gets the seconds of processor time and the peak memory in bytes. A child's peak starts at the memory of
its parent: hence this small parent, which imports next to nothing.
"""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

_LOOK_EVERY_S = 0.01
"""Seconds between two readings of a running child: a shorter peak of memory is missed."""


def main(report: str, words: list[str]) -> int:
    """Run the command `words`, write its cost to `report`, and return its exit status."""
    child = subprocess.Popen(words)
    if hasattr(os, "wait4"):
        _, status, usage = os.wait4(child.pid, 0)
        child.returncode = os.waitstatus_to_exitcode(status)
        seconds = usage.ru_utime + usage.ru_stime
        peak = usage.ru_maxrss * (1 if sys.platform == "darwin" else 1024)  # man getrusage: bytes there
    else:
        seconds, peak = _sampled(child)
    Path(report).write_text(f"{seconds} {peak}")
    return child.returncode


def _sampled(child: subprocess.Popen[bytes]) -> tuple[float, int]:
    """Seconds and bytes of a process that can only be asked while it runs: up to the last look."""
    import psutil

    seconds, peak = 0.0, 0
    process = psutil.Process(child.pid)
    while child.poll() is None:
        try:
            seconds, memory = sum(process.cpu_times()[:4]), process.memory_info()
        except psutil.Error:  # it has just ended
            continue
        peak = max(peak, getattr(memory, "peak_wset", memory.rss))
        try:
            child.wait(_LOOK_EVERY_S)
        except subprocess.TimeoutExpired:
            continue
    return seconds, peak


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], sys.argv[2:]))
