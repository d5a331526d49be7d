"""Runs a program and records its resource usage: `python monitor.py FILE PROGRAM ARGUMENT…`.

The CPU time in seconds and the peak memory in bytes are written to FILE. A child's peak memory starts at that
of its parent, hence this small parent, which imports almost nothing.
"""

from __future__ import annotations

import os
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

_POLL_S = 0.01
"""Seconds between two samples of a running child; a shorter peak of memory is missed."""


def main(report: str, command: list[str]) -> int:
    """Run `command`, write its CPU seconds and peak bytes to the file `report`; return its exit status."""
    child = subprocess.Popen(command)
    if hasattr(os, "wait4"):
        _, status, usage = os.wait4(child.pid, 0)
        child.returncode = os.waitstatus_to_exitcode(status)
        seconds = usage.ru_utime + usage.ru_stime
        peak = usage.ru_maxrss * (1 if sys.platform == "darwin" else 1024)  # getrusage(2): bytes on macOS
    else:
        seconds, peak = _sample_usage(child)
    Path(report).write_text(f"{seconds} {peak}")
    return child.returncode


def _sample_usage(child: subprocess.Popen[bytes]) -> tuple[float, int]:
    """Poll a process until it exits, and return its CPU seconds and peak bytes as of the last sample."""
    import psutil

    seconds, peak = 0.0, 0
    process = psutil.Process(child.pid)
    while child.poll() is None:
        with suppress(psutil.Error, subprocess.TimeoutExpired):  # it has just exited, or is still running
            seconds, memory = sum(process.cpu_times()[:4]), process.memory_info()
            peak = max(peak, getattr(memory, "peak_wset", memory.rss))
            child.wait(_POLL_S)
    return seconds, peak


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], sys.argv[2:]))
