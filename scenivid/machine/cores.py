"""Divides the cores among the stages, so that their thread pools don't compete."""

from __future__ import annotations

import contextlib
import ctypes
import os
import sys
import threading
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

# OpenMP reads this once, when torch loads. Threads that busy-wait would starve the other stages.
os.environ.setdefault("OMP_WAIT_POLICY", "PASSIVE")

import cv2

from scenivid.machine.lazy import torch

_TRIM = -1
"""glibc's M_TRIM_THRESHOLD."""
_PAD = -2
"""glibc's M_TOP_PAD."""
_MMAP = -3
"""glibc's M_MMAP_THRESHOLD."""
_ARENAS = -8
"""glibc's M_ARENA_MAX."""
_FRAME_MEMORY = ((_MMAP, 32 << 20), (_TRIM, 64 << 20), (_PAD, 16 << 20), (_ARENAS, 1))
"""Keep freed memory for the next frame: returning it to the system costs a tenth of the run time. Use one
arena, since frames are allocated and freed in different threads, and each arena would hoard its own."""
_DEFAULT_MEMORY = ((_MMAP, 128 << 10), (_TRIM, 128 << 10), (_PAD, 128 << 10), (_ARENAS, 0))
_MAX_PARALLEL_FRAMES = 4
"""Limit on the frames stylized in parallel, since each needs its own working memory."""


@dataclass(frozen=True)
class Threads:
    """How the CPU cores are allocated to inference and to the other stages."""

    painters: int
    """`workers`, under the name that the public API has for it."""
    each: int
    """Number of inference threads for each of those frames."""
    filters: int
    """Number of OpenCV threads in each stage."""

    @property
    def workers(self) -> int:
        """Number of frames that are stylized in parallel."""
        return self.painters


def allocate_threads(stateless: bool, cores: int | None = None) -> Threads:
    """Divide the cores between inference and the other stages.

    Args:
        stateless: whether the model can stylize frames in parallel.
        cores: number of cores; None for all that this process may use.
    """
    cores = cores or available_cores()
    parallel_frames = min(_MAX_PARALLEL_FRAMES, max(1, cores // 2) + (cores == 2)) if stateless else 1
    return Threads(parallel_frames, max(1, cores // parallel_frames), max(1, cores // 4))


def available_cores() -> int:
    """Cores that this process may use; OMP_NUM_THREADS can only lower it."""
    cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    limit = os.environ.get("OMP_NUM_THREADS", "")
    return min(cores, int(limit)) if limit.isdecimal() and int(limit) else cores


@contextlib.contextmanager
def use_threads(threads: Threads) -> Iterator[None]:
    """Set the thread counts of torch and OpenCV and apply `frame_memory`, until the block ends."""
    loaded = "torch" in sys.modules
    previous = torch.get_num_threads() if loaded else 1, cv2.getNumThreads()
    if loaded:
        torch.set_num_threads(threads.each)
    cv2.setNumThreads(threads.filters)
    try:
        with frame_memory():
            yield
    finally:
        if loaded:
            torch.set_num_threads(previous[0])
        cv2.setNumThreads(previous[1])


@contextlib.contextmanager
def frame_memory() -> Iterator[None]:
    """Tune glibc's allocator for large, short-lived frames. Threads started earlier keep their own arenas."""
    _tune_malloc(_FRAME_MEMORY)
    try:
        yield
    finally:
        _tune_malloc(_DEFAULT_MEMORY)


@contextlib.contextmanager
def keep_priority() -> Iterator[None]:
    """Undo a change of this thread's scheduling policy in the block, also for the threads that began in it.

    As root, SVT-AV1 gives real-time priority to its threads and to the one that opens it. They would starve
    every other program, and so would each thread and process that inherits that priority.
    """
    if sys.platform != "linux":
        yield
        return
    policy, priority = os.sched_getscheduler(0), os.sched_getparam(0)
    others = _thread_ids() - {threading.get_native_id()}
    try:
        yield
    finally:
        if os.sched_getscheduler(0) != policy:
            for thread in _thread_ids() - others:
                with contextlib.suppress(ProcessLookupError):  # it has ended
                    os.sched_setscheduler(thread, policy, priority)


def release_memory() -> None:
    """Return free heap memory to the system; what closed encoders have freed would otherwise accumulate."""
    if sys.platform == "linux":
        with contextlib.suppress(OSError, AttributeError):
            ctypes.CDLL(None).malloc_trim(0)


def _thread_ids() -> set[int]:
    """Linux's IDs of this process's threads, including those of libraries."""
    return {int(task.name) for task in Path("/proc/self/task").glob("*")}


def _tune_malloc(settings: tuple[tuple[int, int], ...]) -> None:
    """Apply (parameter, value) pairs with glibc's mallopt. Other systems have no equivalent."""
    if sys.platform != "linux":
        return
    with contextlib.suppress(OSError, AttributeError):
        mallopt = ctypes.CDLL(None).mallopt
        for parameter, value in settings:
            mallopt(parameter, value)
