"""Compiles the kernels of `RECORD` on the spare cores during a first run, and reports the progress.

A process compiles one function at a time. Workers (`python -m scenivid.imaging.jit.precompile`) therefore
fill the cache from the end of the pipeline, while the run itself begins at the start. Each reads lines of the
record from stdin, and answers each with an empty line.
"""

from __future__ import annotations

import ast
import gc
import inspect
import itertools
import logging
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from pkgutil import resolve_name
from typing import Any

from scenivid.imaging.jit.kernels import compile_listeners, kernel
from scenivid.imaging.jit.vectors import vector_kernel
from scenivid.imaging.pointwise import Trace, trace_listeners
from scenivid.machine.child_environment import child_environment
from scenivid.machine.compiled_cache import kernel_cache
from scenivid.machine.cores import available_cores

RECORD = Path(__file__).with_name("record.txt")
"""What typical runs load, in the order in which workers take it; `tests/record_kernels.py` writes it. A run
compiles any other kernel at its first call. `load_recorded` explains the lines."""
_MAX_WORKERS = 7
"""Each needs its own memory. With more, the largest kernel alone would set the time."""
_REPORT_S = 3.0
_log = logging.getLogger(__name__)


class Precompiler:
    """Inside `with`, starts workers as soon as a kernel is missing from the cache.

    It is only for scenivid's own programs: in a host application, `sys.executable` may not be Python.
    """

    def __init__(self, for_later_runs: bool = False, expects_kernels: bool = False) -> None:
        """
        Args:
            for_later_runs: compile even on a single core, and report the end.
            expects_kernels: start at once if the cache is empty, so that compiling overlaps the downloads.
        """
        self._for_later_runs = for_later_runs
        self._expects_kernels = expects_kernels
        self._names: set[str] = set()
        self._done: set[str] = set()
        """The names that a worker has finished, or that this process has reached."""
        self._workers: list[tuple[subprocess.Popen[str], threading.Thread]] = []
        self._due = 0.0
        self._ended = itertools.count(1)
        self._is_stopped = False

    def __enter__(self) -> Precompiler:
        compile_listeners.append(self._on_compile)
        trace_listeners.append(self._count)
        if self._expects_kernels and _is_cache_empty():
            self._start()
        return self

    def __exit__(self, *_: object) -> None:
        compile_listeners.remove(self._on_compile)
        trace_listeners.remove(self._count)
        self.stop()

    def stop(self) -> None:
        """End the workers. Once frames come out, the run has what it needs, and wants the cores."""
        self._is_stopped = True
        for process, feeder in self._workers:
            process.kill()  # entries are renamed into place
            feeder.join()

    @property
    def progress(self) -> float | None:
        """The fraction of the kernels that is done; None unless workers are running."""
        busy = any(feeder.is_alive() for _, feeder in self._workers)
        return len(self._done & self._names) / len(self._names) if busy else None

    def _on_compile(self, name: str) -> None:
        if not (self._names or self._is_stopped):
            self._start()
        self._count(name)

    def _start(self) -> None:
        self._due = time.monotonic() + _REPORT_S
        lines = RECORD.read_text("utf-8").splitlines()
        self._names = set(map(_name_in, lines))
        pending = iter(lines)
        count = min(max(available_cores() - 1, int(self._for_later_runs)), _MAX_WORKERS)
        with suppress(OSError):  # the run compiles whatever no worker does
            for _ in range(count):
                process = subprocess.Popen(
                    [sys.executable, "-P", "-m", __name__],
                    stdin=subprocess.PIPE,
                    stdout=subprocess.PIPE,
                    stderr=subprocess.DEVNULL,
                    env=child_environment(),
                    text=True,
                )
                feeder = threading.Thread(target=self._feed, args=(process, pending, count), daemon=True)
                feeder.start()
                self._workers.append((process, feeder))

    def _feed(self, process: subprocess.Popen[str], pending: Iterator[str], workers: int) -> None:
        assert process.stdin and process.stdout
        with suppress(OSError), process:  # the pipe breaks when the worker is killed
            for line in pending:
                print(line, file=process.stdin, flush=True)
                if not process.stdout.readline():
                    break
                self._count(_name_in(line))
        # After a server's count, no progress bar follows to show that it has ended.
        if next(self._ended) == workers and self._for_later_runs and not self._is_stopped:
            self._report("Compiled %d of %d kernels")

    def _count(self, name: str) -> None:
        is_news = name in self._names and name not in self._done
        self._done.add(name)
        if is_news and not self._is_stopped and time.monotonic() >= self._due:
            self._due = time.monotonic() + _REPORT_S
            self._report("Compiling kernels: %d of %d")

    def _report(self, message: str) -> None:
        _log.info(message, len(self._done & self._names), len(self._names), extra={"event": "begun"})


def load_recorded(line: str) -> None:
    """Load or compile a line of the record: a function's full name, its kind, and a Python literal.

    The literal of a `kernel` is its signature, and that of a `generated` one the parameters of its emitter.
    That of a `formula` has the structure of its arguments and the pattern of their sizes.
    """
    name, kind, literal = line.split(maxsplit=2)
    function: Any = inspect.unwrap(resolve_name(name))
    details = ast.literal_eval(literal)
    if kind == "kernel":
        kernel(function).load(details)
    elif kind == "generated":
        vector_kernel(function, *details)
    else:
        structure, pattern = details
        Trace(function, build_tree(structure)).loop.load(pattern)


def build_tree(structure: Any) -> Any:
    """Make an example of `imaging.trees`. In `structure`, a dataclass is {its full name: its fields}."""
    if isinstance(structure, dict):
        ((name, fields),) = structure.items()
        return resolve_name(name)(*build_tree(fields))
    return tuple(map(build_tree, structure)) if isinstance(structure, tuple) else structure


def _name_in(line: str) -> str:
    return line.split(maxsplit=1)[0]


def _is_cache_empty() -> bool:
    """Whether the cache has no kernel yet, and could keep one."""
    cache = kernel_cache()
    is_used = any(any(folder.glob("*")) for folder in cache.folders)
    return not is_used and cache.find_writable_folder() is not None


if __name__ == "__main__":
    gc.set_threshold(100_000)  # the compiler's objects live long, so collecting finds little
    for request in sys.stdin:  # it ends when the parent does
        with suppress(Exception):  # a run that needs this kernel reports the error
            load_recorded(request)
        print(flush=True)  # noqa: T201
