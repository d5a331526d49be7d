"""Divides the cores among the stages, so that their thread pools don't compete."""

from __future__ import annotations

import contextlib
import ctypes
import os
import sys
from collections.abc import Iterator
from dataclasses import dataclass

os.environ.setdefault(
    "OMP_WAIT_POLICY", "PASSIVE"
)  # read once, as torch loads: threads that spin starve others

import cv2

from scenivid.machine.lazy import torch

_TRIM, _PAD, _MMAP, _ARENAS = -1, -2, -3, -8
"""glibc's M_TRIM_THRESHOLD, M_TOP_PAD, M_MMAP_THRESHOLD and M_ARENA_MAX."""
_FRAME_MEMORY = ((_MMAP, 32 << 20), (_TRIM, 64 << 20), (_PAD, 16 << 20), (_ARENAS, 1))
"""Freed memory is kept for the next frame: handing it back and asking again costs a tenth of the time. One
arena: a frame is made in one thread and freed in another, and each arena would keep its own."""
_DEFAULT_MEMORY = ((_MMAP, 128 << 10), (_TRIM, 128 << 10), (_PAD, 128 << 10), (_ARENAS, 0))
_MAX_PARALLEL_FRAMES = 4
"""Frames painted in parallel, at most: each needs working memory of its own."""


@dataclass(frozen=True)
class Threads:
    """A division of the cores."""

    painters: int
    """Frames that are painted at once."""
    each: int
    """Threads of the network for each of them."""
    filters: int
    """Threads of OpenCV in each stage."""


def allocate_threads(stateless: bool, cores: int | None = None) -> Threads:
    """Share out the cores among painting and the stages beside it.

    Args:
        stateless: whether the style may paint frames side by side.
        cores: number of cores; None for as many as this process may use.
    """
    cores = cores or available_cores()
    painters = min(_MAX_PARALLEL_FRAMES, max(1, cores // 2) + (cores == 2)) if stateless else 1
    return Threads(painters, max(1, cores // painters), max(1, cores // 4))


def available_cores() -> int:
    """Cores that this process may use; OMP_NUM_THREADS can only lower it."""
    cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    wanted = os.environ.get("OMP_NUM_THREADS", "")
    return min(cores, int(wanted)) if wanted.isdecimal() and int(wanted) else cores


@contextlib.contextmanager
def use_threads(threads: Threads) -> Iterator[None]:
    """Set the threads of torch and OpenCV and keep freed memory for reuse; undone on leaving."""
    loaded = "torch" in sys.modules
    before = torch.get_num_threads() if loaded else 1, cv2.getNumThreads()
    if loaded:
        torch.set_num_threads(threads.each)
    cv2.setNumThreads(threads.filters)
    try:
        with frame_memory():
            yield
    finally:
        if loaded:
            torch.set_num_threads(before[0])
        cv2.setNumThreads(before[1])


@contextlib.contextmanager
def frame_memory() -> Iterator[None]:
    """Tune the allocator for frames. Threads that were started before keep arenas of their own."""
    _tune_malloc(_FRAME_MEMORY)
    try:
        yield
    finally:
        _tune_malloc(_DEFAULT_MEMORY)


def release_memory() -> None:
    """Return the holes in glibc's heap to the system. Those of a closed encoder would add up otherwise."""
    if sys.platform == "linux":
        with contextlib.suppress(OSError, AttributeError):
            ctypes.CDLL(None).malloc_trim(0)


def _tune_malloc(settings: tuple[tuple[int, int], ...]) -> None:
    """What glibc keeps of freed memory; other systems have no such setting."""
    if sys.platform != "linux":
        return
    with contextlib.suppress(OSError, AttributeError):
        mallopt = ctypes.CDLL(None).mallopt
        for parameter, value in settings:
            mallopt(parameter, value)
