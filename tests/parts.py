"""Runs the tests for `make test` and `make check`: a process for each folder, and one total at the end.

    python tests/parts.py [--quick] [PATH ...]

Unlike the workers of pytest-xdist, these processes share their imports, since they are forked after them,
and what native libraries leave behind doesn't reach the next folder.
"""

from __future__ import annotations

import argparse
import gc
import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections import Counter, defaultdict
from concurrent.futures import ThreadPoolExecutor
from importlib import import_module
from pathlib import Path

import pytest
from durations import KERNELS, RECORDS, ROOT, Recorder, read_records

TESTS = ROOT / "tests"
FIRST = [
    "ui",
    "effects",
    "stages",
    "project",
    "keyframes",
    "training",
    "styles",
    "engine",
    "video",
    "cluster",
    "web",
    "training/run",
    "cli",
    "top-level",
    "tools",
]
"""The longest parts start first, so that no core is idle at the end. A subfolder listed here is a part."""
AT_ONCE = 3
"""On two cores: each is to use one, and some wait for what they started."""
WARM_UP = [
    ("yuv.mp4", "--inference-size", "360"),
    ("rgb/", "--style", "watercolor", "--sky", "day", "--inference-size", "360", "--quality", "best"),
    ("full.mp4", "--style", "ink", "--quality", "best", "--guard", "on"),
]
"""An output and options for each of some runs that use most kernels."""
PRELOADED = ["scenivid.engine.run", "scenivid.stages.composite.stage", "scenivid.cli.commands.stylize"]
"""Modules that nearly every part needs, and that start no threads."""
CAN_PRELOAD = sys.platform == "linux"
"""Elsewhere a fork may fail after native libraries were loaded."""


def split(paths: list[Path]) -> dict[str, list[str]]:
    """Group the files or node IDs under `paths` into named parts, in the order in which those start."""
    parts = defaultdict(list)
    for path in paths:
        for file in sorted(path.rglob("test_*.py")) if path.is_dir() else [path]:
            folders = Path(str(file).partition("::")[0]).relative_to(TESTS).parent.parts or ("top-level",)
            subfolder = "/".join(folders[:2])
            parts[subfolder if subfolder in FIRST else folders[0]].append(str(file))
    return {name: parts[name] for name in (*FIRST, *parts) if name in parts}


def warm_up() -> None:
    """Import torch, and fill the cache of kernels so that no test times out or sees the message about it."""
    os.environ.setdefault("NUMBA_CACHE_DIR", str(KERNELS))
    command = [sys.executable, "-m", "scenivid", "stylize", str(ROOT / "examples" / "clip.mp4")]
    with tempfile.TemporaryDirectory() as scratch, ThreadPoolExecutor(2) as pool:
        runs = [
            pool.submit(
                subprocess.check_call,
                [*command, f"{scratch}/{output}", *options, "--duration", "0.12", "--quiet"],
            )
            for output, *options in WARM_UP
        ]
        if CAN_PRELOAD:
            import torchvision  # noqa: F401
        for run in runs:
            run.result()


def run_parts(parts: dict[str, list[str]], options: list[str]) -> list[str]:
    """Run the parts, print the output of each as it ends, and return the names of those that failed."""
    shutil.rmtree(RECORDS, ignore_errors=True)
    RECORDS.mkdir(parents=True)
    gc.freeze()  # or each process would copy all objects as it looks through them
    waiting, running, failed = list(parts), {}, []
    while waiting or running:
        if waiting and len(running) < AT_ONCE:
            name = waiting.pop(0)
            log = RECORDS / f"{name.replace('/', '-')}.log"
            running[_fork_pytest([*options, *parts[name]], log)] = name, log
            continue
        pid, status, usage = os.wait4(-1, 0)
        name, log = running.pop(pid)
        print(f"== {name}: {usage.ru_utime + usage.ru_stime:.0f} s of processor time")
        print(log.read_text("utf-8", "replace"), flush=True)
        code = os.waitstatus_to_exitcode(status)
        if code not in (pytest.ExitCode.OK, pytest.ExitCode.NO_TESTS_COLLECTED):
            failed.append(f"{name} (exit status {code})")
    return failed


def summarize(failed_parts: list[str], seconds: float) -> int:
    """Print the slowest tests, the failures and the total. Return the exit status."""
    records = read_records()
    for record in sorted(records, key=lambda record: -record.seconds)[:10]:
        print(f"{record.seconds:6.1f} s  {record.test}")
    for record in records:
        if record.outcome == "failed":
            print(f"FAILED {record.test}")
    counts = Counter(record.outcome for record in records)
    total = ", ".join(f"{counts[outcome]} {outcome}" for outcome in ("passed", "failed", "skipped"))
    problem = ""
    if failed_parts:
        problem = f"; failed parts: {', '.join(failed_parts)}"
    elif not counts["passed"]:
        problem = "; no test ran"
    print(f"Total: {total} in {seconds:.0f} s{problem}")
    return 1 if problem else 0


def main() -> int:
    """Run the tests that the command line names."""
    parser = argparse.ArgumentParser(description="Run the tests, with a process for each folder.")
    parser.add_argument("--quick", action="store_true", help="leave out slow tests and those that need torch")
    parser.add_argument("paths", nargs="*", type=_test_path, help="folders, files or node IDs (default: all)")
    arguments, start = parser.parse_args(), time.monotonic()
    if not (arguments.quick or arguments.paths):
        warm_up()
    if CAN_PRELOAD and not arguments.paths:
        for module in PRELOADED:
            import_module(module)
    failed = run_parts(split(arguments.paths or [TESTS]), ["--quick"] if arguments.quick else [])
    return summarize(failed, time.monotonic() - start)


def _test_path(text: str) -> Path:
    file = Path(text.partition("::")[0]).resolve()
    if not (file.exists() and file.is_relative_to(TESTS)):
        raise argparse.ArgumentTypeError(f"{text} is not a file or folder in tests/")
    return Path(text).resolve()


def _fork_pytest(arguments: list[str], log: Path) -> int:
    """Start pytest in a copy of this process, and return its process ID."""
    if pid := os.fork():
        return pid
    with log.open("wb") as file:
        for stream in sys.stdout, sys.stderr:
            os.dup2(file.fileno(), stream.fileno())
    sys.exit(pytest.main(arguments, [Recorder(log.with_suffix(".json"))]))


if __name__ == "__main__":
    sys.exit(main())
