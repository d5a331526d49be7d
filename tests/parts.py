"""Runs the tests for `make`: a process for each tier of each folder, and one total at the end.

    python tests/parts.py [--tier NAME ...] [--strict-skips] [PATH ...]

Unlike the workers of pytest-xdist, these processes share their imports, since they are forked after them,
and what native libraries leave behind doesn't reach the next folder. Where there is no `fork`, plain
pytest runs one tier after another.
"""

from __future__ import annotations

import argparse
import gc
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections import Counter, defaultdict
from collections.abc import Collection, Sequence
from concurrent.futures import ThreadPoolExecutor
from importlib import import_module
from pathlib import Path
from typing import NamedTuple

import psutil
import pytest
from durations import KERNELS, RECORDS, ROOT, Record, Recorder, read_records
from skips import is_expected
from tiers import TIERS, possible_tiers

TESTS = ROOT / "tests"
FIRST = [
    "ui",
    "project",
    "effects",
    "web",
    "keyframes",
    "training",
    "stages",
    "video",
    "engine",
    "styles",
    "training/run",
    "cluster",
    "tools",
    "cli",
    "jit",
    "machine",
]
"""The longest parts start first, so that no core is idle at the end. A subfolder listed here is a part."""
PART_BYTES = 2 * 10**9
"""The memory that a part may need."""
PROGRESS_S = 20
"""The longest time without a line of progress."""
WARM_UP = [
    ("yuv.mp4", "--style", "aozora", "--inference-size", "360"),
    ("rgb/", "--style", "watercolor", "--sky", "day", "--inference-size", "360", "--quality", "best"),
    ("default.mp4", "--size", "180p"),
    ("full.mp4", "--style", "ink", "--quality", "best", "--guard", "on"),
]
"""An output and options for each of some runs that use most kernels."""
SUCCESS = {pytest.ExitCode.OK, pytest.ExitCode.NO_TESTS_COLLECTED}
_ENGINE = ["scenivid.engine.run", "scenivid.stages.composite.stage", "scenivid.cli.commands.stylize"]
PRELOADED = {"quick": _ENGINE, "torch": [*_ENGINE, "torchvision"], "slow": [*_ENGINE, "torchvision"]}
"""Modules that nearly every part of a tier needs, and that start no threads."""
CAN_PRELOAD = sys.platform == "linux"
"""Elsewhere a fork may fail after native libraries were loaded."""


class Part(NamedTuple):
    """The tests of one process."""

    tier: str
    folder: str

    def __str__(self) -> str:
        return f"{self.folder} ({self.tier})"

    @property
    def log(self) -> Path:
        return RECORDS / self.tier / f"{self.folder.replace('/', '-')}.log"


def split(paths: list[Path], tiers: Sequence[str] = TIERS) -> dict[Part, list[str]]:
    """Group the files or node IDs under `paths` into parts, in the order in which those start."""
    parts = defaultdict(list)
    for path in paths:
        for test in sorted(path.rglob("test_*.py")) if path.is_dir() else [path]:
            file = Path(str(test).partition("::")[0])
            folders = file.relative_to(TESTS).parent.parts or ("top-level",)
            subfolder = "/".join(folders[:2])
            for tier in possible_tiers(file).intersection(tiers):
                parts[Part(tier, subfolder if subfolder in FIRST else folders[0])].append(str(test))
    order = sorted(parts, key=lambda part: (TIERS.index(part.tier), [*FIRST, part.folder].index(part.folder)))
    return {part: parts[part] for part in order}


def count_processes() -> int:
    """One more than there are cores, because some parts wait for what they have started."""
    cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    return max(1, min(cores + 1, psutil.virtual_memory().available // PART_BYTES))


def warm_up() -> None:
    """Fetch the face models, and compile kernels so that no test times out or sees the message about it."""
    print("Fetching the face models and compiling kernels, unless they are cached", flush=True)
    os.environ.setdefault("NUMBA_CACHE_DIR", str(KERNELS))
    program = [sys.executable, "-m", "scenivid"]
    if subprocess.run([*program, "weights", "fetch", "faces"], capture_output=True).returncode:
        print("The face models can't be downloaded, so the tests that need them are skipped")
    command = [*program, "stylize", "--duration", "0.12", "--quiet", str(ROOT / "examples" / "clip.mp4")]
    with tempfile.TemporaryDirectory() as scratch, ThreadPoolExecutor(2) as pool:
        runs = [[*command, f"{scratch}/{output}", *options] for output, *options in WARM_UP]
        for number, _ in enumerate(pool.map(subprocess.check_call, runs), 1):
            print(f"Warm-up {number} of {len(runs)} is done", flush=True)


def run_parts(parts: dict[Part, list[str]], preloads: bool) -> list[str]:
    """Run the parts, print the result of each as it ends, and return the names of those that failed."""
    waiting, running, failed = list(parts), {}, []
    at_once = count_processes()
    while waiting or running:
        if waiting and len(running) < at_once:
            part = waiting.pop(0)
            for module in PRELOADED.get(part.tier, ()) if preloads else ():
                import_module(module)
            running[_fork_pytest([f"--tier={part.tier}", *parts[part]], part.log)] = part
            continue
        pid, code, seconds = _wait_for_any(running.values())
        part = running.pop(pid)
        output = part.log.read_text("utf-8", "replace").strip()
        if code in SUCCESS:
            output = output.rpartition("\n")[2]
        else:
            failed.append(f"{part}, exit status {code}")
        done = len(parts) - len(waiting) - len(running)
        print(f"[{done}/{len(parts)}] {part}, {seconds:.0f} s of processor time: {output}", flush=True)
    return failed


def run_without_fork(parts: dict[Part, list[str]]) -> int:
    """Run each part with plain pytest, and return the exit status."""
    command = [sys.executable, "-m", "pytest"]
    codes = {subprocess.call([*command, f"--tier={part.tier}", *tests]) for part, tests in parts.items()}
    return 0 if pytest.ExitCode.OK in codes and codes <= SUCCESS else 1


def summarize(records: list[Record], failed_parts: list[str], seconds: float, strict_skips: bool) -> int:
    """Print the slowest tests, the failures and the total. Return the exit status."""
    for record in sorted(records, key=lambda record: -record.seconds)[:10]:
        print(f"{record.seconds:6.1f} s  {record.test}")
    for record in records:
        if record.outcome == "failed":
            print(f"FAILED {record.test}")
    reasons = Counter(record.reason for record in records if record.outcome == "skipped")
    for reason, count in reasons.items():
        print(f"{count:6} × {reason}{'' if is_expected(reason) else ' (unexpected)'}")
    counts = Counter(record.outcome for record in records)
    total = ", ".join(f"{counts[outcome]} {outcome}" for outcome in ("passed", "failed", "skipped"))
    problem = ""
    if failed_parts:
        problem = f"; failed parts: {', '.join(failed_parts)}"
    elif not counts["passed"]:
        problem = "; no test ran"
    elif strict_skips and not all(map(is_expected, reasons)):
        problem = "; a skip was unexpected"
    print(f"Total: {total} in {seconds:.0f} s{problem}")
    return 1 if problem else 0


def main() -> int:
    """Run the tests that the command line names."""
    parser = argparse.ArgumentParser(description="Run the tests, with a process for each folder.")
    parser.add_argument("--tier", action="append", choices=TIERS, help="repeatable (default: all)")
    parser.add_argument("--strict-skips", action="store_true", help="fail if a skip is not in skips.py")
    parser.add_argument("paths", nargs="*", type=_test_path, help="folders, files or node IDs (default: all)")
    arguments, start = parser.parse_args(), time.monotonic()
    tiers = arguments.tier or TIERS
    parts = split(arguments.paths or [TESTS], tiers)
    if tiers != ["quick"] and not arguments.paths:
        warm_up()
    if not hasattr(os, "fork"):
        return run_without_fork(parts)
    for tier in tiers:
        shutil.rmtree(RECORDS / tier, ignore_errors=True)
        (RECORDS / tier).mkdir(parents=True)
    failed = run_parts(parts, CAN_PRELOAD and not arguments.paths)
    records = [record for tier in tiers for record in read_records(RECORDS / tier)]
    return summarize(records, failed, time.monotonic() - start, arguments.strict_skips)


def _wait_for_any(running: Collection[Part]) -> tuple[int, int, float]:
    """Show progress until a part ends. Return its process ID, its exit status and its processor time."""
    due = time.monotonic() + PROGRESS_S
    while True:
        pid, status, usage = os.wait4(-1, os.WNOHANG)
        if pid:
            return pid, os.waitstatus_to_exitcode(status), usage.ru_utime + usage.ru_stime
        time.sleep(0.05)
        if time.monotonic() > due:
            due += PROGRESS_S
            print("    tests done:", ", ".join(f"{_count_done(one)} in {one}" for one in running), flush=True)


def _count_done(part: Part) -> int:
    """Count the characters that pytest has printed for finished tests."""
    return sum(map(len, re.findall(rb"(?m)^[.sxFE]+", part.log.read_bytes())))


def _test_path(text: str) -> Path:
    file = Path(text.partition("::")[0]).resolve()
    if not (file.exists() and file.is_relative_to(TESTS)):
        raise argparse.ArgumentTypeError(f"{text} is not a file or folder in tests/")
    return Path(text).resolve()


def _fork_pytest(arguments: list[str], log: Path) -> int:
    """Start pytest in a copy of this process, and return its process ID."""
    gc.freeze()  # or each process would copy all objects as it looks through them
    if pid := os.fork():
        return pid
    with log.open("wb") as file:
        for stream in sys.stdout, sys.stderr:
            os.dup2(file.fileno(), stream.fileno())
    sys.exit(pytest.main(arguments, [Recorder(log.with_suffix(".json"))]))


if __name__ == "__main__":
    sys.exit(main())
