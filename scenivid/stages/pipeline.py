"""Stages in a row, one thread each, with bounded queues between them; and the seconds that each takes.

A stage turns one part of the video (a frame, or some) into the next form of it, in order, and may remember
things from part to part. Run with threads or without, the results are the same.
"""

from __future__ import annotations

import contextlib
import threading
import time
from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import AbstractContextManager
from functools import partial
from typing import Any, Protocol, runtime_checkable

from scenivid.machine.read_ahead import ReadAhead

STAGES = ("decode", "analyse", "stylize", "deflicker", "finish", "encode")
FORMER_NAMES = {"analyse": "flow", "stylize": "translate", "deflicker": "steady", "interpolate": "between"}
"""Stage names of earlier releases, which stored states and the `stages` key of reports use."""
CURRENT_NAMES = {former: name for name, former in FORMER_NAMES.items()}
QUEUE_DEPTH = 2
"""Parts that may wait between two stages: enough to overlap, small enough to bound memory."""

_QUICK = 4
"""Parts in progress for each worker, at most, counting those that need no work: frames between key
frames."""


class Stage(Protocol):
    """One step on the way of every part."""

    @property
    def name(self) -> str:
        """One of `STAGES`, or a name of its own for a stage that few runs have."""

    @property
    def workers(self) -> int:
        """Parts that may be worked on at once; more than one only if nothing is remembered between them."""

    def __call__(self, part: Any, /) -> Any:
        """The next form of a part. Parts come in order if there is one worker."""

    def state(self) -> object:
        """What is remembered after the last part: never changed afterwards."""

    def restore(self, state: Any, /) -> None:
        """Go on from what `state` returned."""


@runtime_checkable
class BufferingStage(Stage, Protocol):
    """A stage that may hold parts back until others have come, and gives those that can go on as a list."""

    def rest(self) -> list[Any]:
        """The parts still held back, once no more come."""


@runtime_checkable
class Closeable(Protocol):
    """A stage that opens files while parts pass."""

    def close(self) -> None:
        """Close them; called once no thread runs the stage any more."""


class Stopwatch:
    """Adds up the seconds that each stage works; waiting for others doesn't count."""

    def __init__(self, clock: Callable[[], float] = time.perf_counter) -> None:
        """`clock`: seconds that pass; `time.process_time` for work that runs alone."""
        self._clock = clock
        self._seconds = dict.fromkeys(STAGES, 0.0)
        self._lock = threading.Lock()

    @contextlib.contextmanager
    def stage(self, name: str) -> Iterator[None]:
        """Time what happens inside."""
        began = self._clock()
        try:
            yield
        finally:
            self.add(name, self._clock() - began)

    def add(self, name: str, seconds: float) -> None:
        """Add to a stage."""
        with self._lock:
            self._seconds[name] = self._seconds.get(name, 0.0) + seconds

    def seconds(self) -> dict[str, float]:
        """Totals by stage."""
        with self._lock:
            return dict(self._seconds)


Wrap = Callable[[Callable[[Any], Any]], Callable[[Any], Any]]
"""Wraps a stage in what its device needs: a CUDA stream, say."""


@contextlib.contextmanager
def running(
    parts: Iterable[Any],
    stages: Sequence[Stage],
    watch: Stopwatch,
    *,
    serial: bool = False,
    depth: int = QUEUE_DEPTH,
    wrap: Wrap | None = None,
    at_once: int | None = None,
) -> Iterator[Iterator[Any]]:
    """Send `parts` through all stages; yields the results, in order.

    An error in any stage is raised where the results are taken, after those that came before it. Leaving
    the context stops and joins every thread, whatever each is doing, and closes `parts`.

    Args:
        parts: taken one at a time, from one thread.
        depth: parts that may wait between two stages.
        serial: no threads: each result is made when it is asked for.
        wrap: called once for each stage, before it runs.
        at_once: parts that are worked on at a time, by whichever stages; None for no limit. Threads that take
            turns on a core drive each other's planes out of its cache.
    """
    turns = contextlib.nullcontext() if serial or at_once is None else threading.Semaphore(at_once)
    ahead: list[ReadAhead[Any]] = []
    results: Iterator[Any] = iter(parts)
    try:
        for stage in stages:
            work = stage if wrap is None else wrap(stage)
            timed = _timed(work, stage.name, watch, turns)
            through = _through(results, timed, 1 if serial else stage.workers)
            if isinstance(stage, BufferingStage):
                rest = _timed(_rest, stage.name, watch, turns)
                through = _one_by_one(through, partial(rest, stage))
            if serial:
                results = through
                continue
            ahead.append(ReadAhead(through, depth, stage.name))
            results = ahead[-1]
        yield results
    finally:
        for thread in ahead:
            thread.stop()
        for thread in reversed(ahead):
            thread.close()
        if serial:
            _close(results)
        for stage in stages:
            if isinstance(stage, Closeable):
                stage.close()


def _timed(
    work: Callable[[Any], Any], name: str, watch: Stopwatch, turns: AbstractContextManager[Any]
) -> Callable[[Any], Any]:
    """A stage's work, timed, once it is its turn."""

    def timed(part: Any) -> Any:
        with turns, watch.stage(name):
            return work(part)

    return timed


def _through(parts: Iterator[Any], work: Callable[[Any], Any], workers: int) -> Generator[Any, None, None]:
    try:
        yield from map(work, parts) if workers == 1 else _side_by_side(work, parts, workers)
    finally:
        _close(parts)


def _rest(stage: BufferingStage) -> list[Any]:
    return stage.rest()


def _one_by_one(
    lists: Generator[list[Any], None, None], rest: Callable[[], list[Any]]
) -> Generator[Any, None, None]:
    with contextlib.closing(lists):
        for parts in lists:
            yield from parts
        yield from rest()


def _side_by_side(
    work: Callable[[Any], Any], parts: Iterator[Any], workers: int
) -> Generator[Any, None, None]:
    """Work on several parts at once; results keep their order."""
    pool = ThreadPoolExecutor(workers, "scenivid-worker")
    begun: deque[Future[Any]] = deque()
    try:
        for part in parts:
            begun.append(pool.submit(work, part))
            while begun and (begun[0].done() or _enough(begun, workers)):
                yield begun.popleft().result()
        while begun:
            yield begun.popleft().result()
    finally:
        pool.shutdown(cancel_futures=True)


def _enough(begun: deque[Future[Any]], workers: int) -> bool:
    """Whether no more parts may begin: those that need no work don't count, up to a bound."""
    return len(begun) > _QUICK * workers or sum(not part.done() for part in begun) > workers


def _close(parts: Iterator[Any]) -> None:
    if isinstance(parts, Generator | ReadAhead):
        parts.close()
