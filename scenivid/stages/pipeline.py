"""Runs stages in sequence, in threads with bounded queues in between, and times them.

A stage transforms one part of the video (a frame or a batch) after another, and may keep state between parts.
The results are the same with and without threads.
"""

from __future__ import annotations

import contextlib
import threading
import time
from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from functools import partial
from itertools import chain, islice
from typing import Any, Protocol, runtime_checkable

from scenivid.machine.read_ahead import ReadAhead

STAGES = ("decode", "analyse", "stylize", "deflicker", "finish", "encode")
FORMER_NAMES = {"analyse": "flow", "stylize": "translate", "deflicker": "steady", "interpolate": "between"}
"""Stage names of earlier releases, which stored states and the `stages` key of reports use."""
CURRENT_NAMES = {former: name for name, former in FORMER_NAMES.items()}
QUEUE_DEPTH = 2
"""Parts that may wait between two stages: enough to overlap their work, and few enough to bound memory."""
_MAX_PENDING = 4
"""Parts in progress for each worker, including the frames that the model skips, which finish at once."""

_Step = Callable[[Any], Any]


class Stage(Protocol):
    """One step of the pipeline. A subclass keeps its state in `_state`, or overrides both accessors."""

    name: str
    """The key under which its time is reported and its state is saved."""
    workers: int = 1
    """Parts that it may process at once; more than one only if it has no state, or is a `PooledStage`."""
    _state: Any = None

    def __call__(self, part: Any, /) -> Any:
        """Process a part. Parts arrive in order if there is one worker."""

    def state(self) -> object:
        """Return the state after the last part. Later parts must not modify it."""
        return self._state

    def restore(self, state: Any, /) -> None:
        """Continue from what `state` returned."""
        self._state = state


@runtime_checkable
class BufferingStage(Stage, Protocol):
    """A stage that holds parts back until later ones arrive. Each call returns a list of finished parts."""

    def flush(self) -> list[Any]:
        """Finish and return the buffered parts, at the end of the video."""


@runtime_checkable
class PooledStage(Stage, Protocol):
    """A stage with a state and several workers, which orders their access to the state itself."""

    def admit(self, part: Any, /) -> Any:
        """Receive each part in order, before a worker does, and return it. Not called with one worker."""


@runtime_checkable
class Closeable(Protocol):
    """A stage that opens files while it runs."""

    def close(self) -> None:
        """Close them. It is called when no thread runs the stage any more."""


class Stopwatch:
    """Adds up the seconds for which each stage works, without the time it waits for other stages."""

    def __init__(self, clock: Callable[[], float] = time.perf_counter) -> None:
        """`clock` returns seconds; pass `time.process_time` if only one stage runs at a time."""
        self._clock = clock
        self._seconds = dict.fromkeys(STAGES, 0.0)
        self._lock = threading.Lock()

    @contextlib.contextmanager
    def stage(self, name: str) -> Iterator[None]:
        """Add the duration of the block to a stage."""
        start = self._clock()
        try:
            yield
        finally:
            with self._lock:
                self._seconds[name] = self._seconds.get(name, 0.0) + self._clock() - start

    def seconds(self) -> dict[str, float]:
        """Return the total of each stage."""
        with self._lock:
            return dict(self._seconds)


@contextlib.contextmanager
def run_stages(
    parts: Iterable[Any],
    stages: Sequence[Stage],
    watch: Stopwatch,
    *,
    serial: bool = False,
    queue_depth: int = QUEUE_DEPTH,
    wrap: Callable[[_Step], _Step] | None = None,
    max_active: int | None = None,
    serial_parts: int = 0,
    stages_per_thread: int = 1,
) -> Iterator[Iterator[Any]]:
    """Send `parts` through all stages, and provide an iterator of the results, in order.

    The iterator raises an error of any stage, after the results that came before it. Leaving the context
    stops and joins every thread, and closes `parts`.

    Args:
        parts: read one at a time, from one thread.
        serial: use no threads, and compute each result when it is requested.
        wrap: applied once to each stage, to add what its device needs.
        max_active: parts that all stages together may process at once; None for no limit. Threads that share
            a core evict each other's planes from its cache.
        serial_parts: parts that are finished before any thread starts. Their results come much sooner,
            because later parts don't fill the queues first.
        stages_per_thread: consecutive stages that share a thread and a queue, so that fewer parts are in
            memory. The last stage has its own, unless it buffers parts.
    """
    slots = contextlib.nullcontext() if serial or max_active is None else threading.Semaphore(max_active)

    def timed(name: str, step: Callable[..., Any], *arguments: Any) -> Any:
        with slots, watch.stage(name):
            return step(*arguments)

    threads: list[ReadAhead[Any]] = []
    results: Iterator[Any] = iter(parts)
    steps = [(stage, partial(timed, stage.name, stage if wrap is None else wrap(stage))) for stage in stages]

    last_shared = len(stages) - (1 if stages and isinstance(stages[-1], BufferingStage) else 2)

    def connect() -> Iterator[Any]:
        nonlocal results
        for number, (stage, step) in enumerate(steps, 1):
            workers = 1 if serial else stage.workers
            if workers > 1 and isinstance(stage, PooledStage):
                results = _map(stage.admit, results, 1)
            results = outputs = _map(step, results, workers)
            if isinstance(stage, BufferingStage):
                results = outputs = _flatten(outputs, partial(timed, stage.name, stage.flush))
            ends_thread = number % stages_per_thread == 0 or number > last_shared
            if ends_thread and not serial:
                threads.append(ReadAhead(outputs, queue_depth, stage.name))
                results = threads[-1]
        return results

    def start_serially() -> Iterator[Any]:
        for part in islice(results, serial_parts):
            yield from _run_alone(part, steps)
        yield from connect()

    try:
        yield start_serially() if serial_parts else connect()
    finally:
        for thread in threads:
            thread.stop()
        for thread in reversed(threads):
            thread.close()
        if not threads:
            _close(results)
        for stage in stages:
            if isinstance(stage, Closeable):
                stage.close()


def _run_alone(part: Any, steps: Sequence[tuple[Stage, _Step]]) -> list[Any]:
    """Send one part through all stages, and return the parts that are finished by that."""
    parts = [part]
    for stage, step in steps:
        outputs = map(step, parts)
        parts = list(chain.from_iterable(outputs) if isinstance(stage, BufferingStage) else outputs)
    return parts


def _map(step: _Step, parts: Iterator[Any], workers: int) -> Generator[Any, None, None]:
    try:
        yield from map(step, parts) if workers == 1 else parallel_map(step, parts, workers)
    finally:
        _close(parts)


def _flatten(
    lists: Generator[list[Any], None, None], flush: Callable[[], list[Any]]
) -> Generator[Any, None, None]:
    with contextlib.closing(lists):
        for parts in lists:
            yield from parts
        yield from flush()


def parallel_map(step: _Step, parts: Iterator[Any], workers: int) -> Generator[Any, None, None]:
    """Like `map`, in threads. Unlike an executor, it reads only a few items ahead."""
    pool = ThreadPoolExecutor(workers, "scenivid-worker")
    pending: deque[Future[Any]] = deque()
    try:
        for part in parts:
            pending.append(pool.submit(step, part))
            while pending and (pending[0].done() or _is_saturated(pending, workers)):
                yield pending.popleft().result()
        while pending:
            yield pending.popleft().result()
    finally:
        pool.shutdown(cancel_futures=True)


def _is_saturated(pending: deque[Future[Any]], workers: int) -> bool:
    return len(pending) > _MAX_PENDING * workers or sum(not future.done() for future in pending) > workers


def _close(parts: Iterator[Any]) -> None:
    # Collecting an abandoned pipeline can get here from within a generator that is already closing.
    if isinstance(parts, Generator | ReadAhead) and not getattr(parts, "gi_running", False):
        parts.close()
