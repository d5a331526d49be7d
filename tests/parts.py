"""The whole suite, as `make test` runs it: a process for each folder, three at a time.

What native libraries leave behind doesn't reach the next. torch is loaded once, as all are forked from there.
"""

from __future__ import annotations

import gc
import os
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

TESTS = Path(__file__).resolve().parent
FIRST = ["training", "ui", "project", "video", "engine", "stages", "web", "effects"]
"""What takes longest begins first."""
AT_ONCE = 3
"""On two cores: each is to use one, and some wait for what they started."""
WARM_UP = [
    ("yuv.mp4", "--inference-size", "360"),
    ("rgb/", "--style", "watercolor", "--sky", "day", "--inference-size", "360", "--quality", "best"),
    ("full.mp4", "--quality", "best", "--guard", "on"),
]
"""An output and options for each of some runs that use most kernels."""


def parts() -> list[list[str]]:
    """Folders, and the files beside them."""
    folders = {path.relative_to(TESTS).parts[0] for path in TESTS.glob("*/**/test_*.py")}
    ordered = [*FIRST, *sorted(folders.difference(FIRST))]
    found = [[str(TESTS / name)] for name in ordered]
    found.insert(len(FIRST), [str(path) for path in TESTS.glob("test_*.py")])
    return found


def compile_kernels() -> None:
    """Fill the cache of kernels, so that no test times out or sees the message about it."""
    clip = TESTS.parent / "examples" / "clip.mp4"
    with tempfile.TemporaryDirectory() as scratch, ThreadPoolExecutor(2) as pool:

        def stylize(run: tuple[str, ...]) -> None:
            command = [
                sys.executable,
                "-m",
                "scenivid",
                "stylize",
                str(clip),
                f"{scratch}/{run[0]}",
                *run[1:],
            ]
            subprocess.run([*command, "--duration", "0.12", "--quiet"], check=True)

        list(pool.map(stylize, WARM_UP))


def main() -> int:
    """0 if all pass."""
    compile_kernels()
    if sys.platform == "linux":  # elsewhere a fork may fail after such libraries were loaded
        import torchvision  # noqa: F401

        gc.freeze()  # or each process would copy all objects as it looks through them
    waiting, running, status = parts(), 0, 0
    while waiting or running:
        if waiting and running < AT_ONCE:
            part = waiting.pop(0)
            if not os.fork():
                return pytest.main(part)
            running += 1
        else:
            _, ended = os.wait()
            running -= 1
            status = status or os.waitstatus_to_exitcode(ended)
    return status


if __name__ == "__main__":
    sys.exit(main())
