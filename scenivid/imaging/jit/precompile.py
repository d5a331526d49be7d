"""Compiles the common kernels on spare cores during a first run, and reports the progress.

A process compiles one function at a time. Workers (`python -m scenivid.imaging.jit.precompile NAME…`)
therefore fill the cache from the end of the pipeline, while the run itself begins at the start.
"""

from __future__ import annotations

import gc
import itertools
import logging
import os
import subprocess
import sys
import threading
import time
from contextlib import suppress
from pathlib import Path
from pkgutil import resolve_name

import numpy as np

from scenivid.imaging.jit.kernels import compile_listeners
from scenivid.imaging.jit.signatures import Kind, kind_of
from scenivid.machine.cores import available_cores

KERNELS = {
    # Most runs need these late, and in the opposite order, so that neither process waits for the other.
    "stages.finish.planes._render": "planes grey planes planes float float float int"
    " float float float float grey",
    # Whether a run needs these depends on its size, its style and its footage.
    "effects.sky.matte._darkest_lines": "grey grey int int",
    "effects.sky.plates._sample": "grey int int int int planes grey int planes",
    "effects.sky.cumulus._draw_discs": "plane int int",
    # A run begins with these itself.
    "styles.pyramid.compiled._render": "planes row planes row plane planes plane",
    "styles.pyramid.compiled._activate": "plane float",
    "styles.pyramid.compiled._mix": "planes planes planes",
    "styles.pyramid.compiled._interleave": "planes plane",
    "imaging.colour._to_planes": "planes float float",
}
"""Kernels and their argument types for an 8-bit video, in the order in which workers take them. The run
compiles any other at its first call, such as those of the drawing, which is its share of the work."""
_EXAMPLES = {
    "int": 0,
    "float": 0.0,
    "row": np.empty(1, np.float32),
    "plane": np.empty((1, 1), np.float32),
    "planes": np.empty((1, 1, 1), np.float32),
    "grey": np.empty((1, 1), np.uint8),
}
_MAX_WORKERS = 3
"""Each needs its own memory, and seconds to start the compiler."""
_REPORT_S = 3.0
_log = logging.getLogger(__name__)


class Precompiler:
    """Inside `with`, starts workers as soon as a kernel is missing from the cache.

    It is only for scenivid's own programs: in a host application, `sys.executable` may not be Python.
    """

    def __init__(self, everything: bool = False) -> None:
        """With `everything`, it also compiles for later runs: unused effects, and even on a single core."""
        self._everything = everything
        self._names: list[str] = []
        self._done: set[str] = set()
        self._workers: list[tuple[subprocess.Popen[str], threading.Thread]] = []
        self._due = 0.0
        self._ended = itertools.count(1)
        self._is_stopped = False

    def __enter__(self) -> Precompiler:
        compile_listeners.append(self._on_compile)
        return self

    def __exit__(self, *_: object) -> None:
        compile_listeners.remove(self._on_compile)
        self.stop()

    def stop(self) -> None:
        """End the workers. Once frames come out, the run has what it needs, and wants the cores."""
        self._is_stopped = True
        for process, reader in self._workers:
            process.kill()  # entries are renamed into place
            reader.join()

    @property
    def progress(self) -> float | None:
        """The fraction of the kernels that is done; None unless workers are running."""
        busy = any(reader.is_alive() for _, reader in self._workers)
        return len(self._done) / len(self._names) if busy else None

    def _on_compile(self, name: str) -> None:
        if not (self._names or self._is_stopped):
            self._start()
        self._count(name.removeprefix("scenivid."))

    def _start(self) -> None:
        self._due = time.monotonic() + _REPORT_S
        used = [name for name in KERNELS if f"scenivid.{name.rpartition('.')[0]}" in sys.modules]
        self._names = list(KERNELS) if self._everything else used
        count = min(max(available_cores() - 1, int(self._everything)), _MAX_WORKERS, len(self._names))
        paths = [str(Path(__file__).parents[3]), *filter(None, [os.environ.get("PYTHONPATH")])]
        with suppress(OSError):  # the run compiles whatever no worker does
            for index in range(count):
                process = subprocess.Popen(
                    [sys.executable, "-P", "-m", __name__, *self._names[index::count]],
                    stdin=subprocess.DEVNULL,
                    stdout=subprocess.PIPE,
                    stderr=subprocess.DEVNULL,
                    env=os.environ | {"PYTHONPATH": os.pathsep.join(paths)},
                    text=True,
                )
                reader = threading.Thread(target=self._follow, args=(process, count), daemon=True)
                reader.start()
                self._workers.append((process, reader))

    def _follow(self, process: subprocess.Popen[str], workers: int) -> None:
        with process:
            for line in process.stdout or ():
                self._count(line.strip())
        # After a server's count, no progress bar follows to show that it has ended.
        if next(self._ended) == workers and self._everything and not self._is_stopped:
            _log.info(
                "Compiled %d of %d kernels", len(self._done), len(self._names), extra={"event": "begun"}
            )

    def _count(self, name: str) -> None:
        if name in self._done or name not in self._names:
            return
        self._done.add(name)
        if time.monotonic() >= self._due:
            self._due = time.monotonic() + _REPORT_S
            _log.info(
                "Compiling kernels: %d of %d", len(self._done), len(self._names), extra={"event": "begun"}
            )


def signature_of(name: str) -> tuple[Kind, ...]:
    """The argument types of one of `KERNELS`."""
    return tuple(kind_of(_EXAMPLES[word]) for word in KERNELS[name].split())


if __name__ == "__main__":
    gc.set_threshold(100_000)  # the compiler's objects live long, so collecting finds little
    for argument in sys.argv[1:]:
        with suppress(Exception):  # a run that needs this kernel reports the error
            resolve_name(f"scenivid.{argument}").load(signature_of(argument))
        os.write(1, f"{argument}\n".encode())  # this fails, and so ends the worker, once its parent is gone
