"""Fetches the face models, and compiles kernels so that no test times out or sees the message about it.

As a script, it needs only the base installation, so CI runs it while the rest is being installed.
"""

import os
import shutil
import subprocess
import sys
import tempfile
from contextlib import chdir, suppress
from pathlib import Path

from scenivid import cli
from scenivid.machine.compiled_cache import kernel_cache

ROOT = Path(__file__).resolve().parents[1]
KERNELS = ROOT / "build" / "kernels"
"""The tests' cache of kernels. Without it, each test that sets SCENIVID_HOME would compile them again."""
RUNS = [
    "yuv.mp4 --style aozora --inference-size 90",
    "rgb/ --style watercolor --sky day --inference-size 90 --quality best",
    "default.mp4",
    "full.mp4 --style ink --quality best --guard on",
    "scene.mp4 --style scene",
    "flow.mp4 --painted key.png@0 --propagation flow",
    "cels.mp4 --painted key.png@0 --propagation cels",
]
"""An output and options for each of some runs that use most kernels."""


def warm_up():
    """Run this script. If it fails, the tests still run, and report the cause."""
    print("Fetching the face models and compiling kernels, unless they are cached", flush=True)
    subprocess.run([sys.executable, __file__])


def main():
    os.environ["NUMBA_CACHE_DIR"] = str(Path(os.environ.get("NUMBA_CACHE_DIR") or KERNELS).resolve())
    _adopt_kernels()
    if _run("weights", "fetch", "faces"):
        print("The face models can't be downloaded, so the tests that need them are skipped")
    with tempfile.TemporaryDirectory() as scratch, chdir(scratch):
        shutil.copy(ROOT / "examples" / "demo.mp4", ".")
        stylize("demo.mp4 in.mp4 --style none --size 180p --start 1.2 --duration 0.12")
        _run("frame", "in.mp4", "frame.png", "--at", "0")
        stylize("frame.png key.png --style cel")
        for number, run in enumerate(RUNS, 1):
            stylize(f"in.mp4 {run}")
            print(f"Warm-up {number} of {len(RUNS)} is done", flush=True)


def _adopt_kernels():
    """Copy the user's kernels. The warm-up would load them, but a test with its own home can't."""
    own, *others = kernel_cache().folders
    for folder in others:
        with suppress(OSError):
            shutil.copytree(folder, own, dirs_exist_ok=True)


def stylize(arguments):
    if status := _run("stylize", *arguments.split(), "--quiet", "--device", "cpu"):
        sys.exit(status)


def _run(*words):
    try:
        cli.main(list(words))
    except SystemExit as end:
        return end.code


if __name__ == "__main__":
    main()
