"""Runs stages in sequence, in threads with bounded queues in between, and times them.

A stage transforms one part of the video (a frame or a batch) after another, and may keep state between parts.
The results are the same with and without threads.
"""

from __future__ import annotations

import contextlib
import threading
import time
from collections import defaultdict, deque
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextvars import copy_context
from functools import partial
from itertools import chain, islice
from typing import Any, Literal, NamedTuple, Protocol, runtime_checkable

from scenivid.machine.read_ahead import ReadAhead
from scenivid.machine.slots import hold_slot

STAGES = ("decode", "analyse", "stylize", "deflicker", "finish", "encode")
QUEUE_DEPTH = 2
"""Parts that may wait between two stages: enough to overlap their work, and few enough to bound memory."""
_MAX_PENDING = 4
"""Parts in progress for each worker, including the frames that the model skips, which finish at once."""

_Function = Callable[[Any], Any]
Product = (
    Literal["analysis", "step motion", "matte", "overlays", "headroom", "persons", "light", "content"]
    | Literal["stylized", "guarded", "deflickered", "surfaces", "stable surfaces", "drawing", "interpolated"]
    | Literal["result", "corrected", "composited", "gaps", "captions", "holds", "cutout"]
    | Literal["objects", "object covers", "object overlays", "object paints", "object masks", "print"]
)
"""What a stage adds to a part."""


class Step(NamedTuple):
    """A section of a stage, which takes the result of the previous one."""

    run: _Function
    ordered: bool = False
    """Whether it uses a state, so that it must get the parts one by one, in order."""


class Stage(Protocol):
    """A stage of the pipeline. A subclass keeps its state in `_state`, or overrides both accessors."""

    name: str
    """The key under which its time is reported and its state is saved."""
    provides: Product = "result"
    needs: tuple[Product, ...] = ()
    uses: tuple[Product, ...] = ()
    """What it also reads if the run has it."""
    workers: int = 1
    """Parts that its unordered steps may process at once. With one, all steps run in one thread."""
    _state: Any = None

    def __call__(self, part: Any, /) -> Any:
        """Process a part. A subclass overrides either this or `steps`."""
        for step in self.steps():
            part = step.run(part)
        return part

    def steps(self) -> Sequence[Step]:
        return [Step(self)]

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

    def __init__(
        self, clock: Callable[[], float] = time.perf_counter, stages: Sequence[str] = STAGES
    ) -> None:
        """`clock` returns seconds; pass `time.process_time` if only one stage runs at a time.

        The `stages` are reported even if they never work.
        """
        self._clock = clock
        self._seconds = dict.fromkeys(stages, 0.0)
        self._per_worker: dict[tuple[str, int], float] = defaultdict(float)
        self._lock = threading.Lock()

    @contextlib.contextmanager
    def stage(self, name: str, step: int = 0, workers: int = 1) -> Iterator[None]:
        """Add the duration of the block to a stage, and to its step with this number."""
        start = self._clock()
        try:
            yield
        finally:
            elapsed = self._clock() - start
            with self._lock:
                self._seconds[name] = self._seconds.get(name, 0.0) + elapsed
                self._per_worker[name, step] += elapsed / workers

    def seconds(self) -> dict[str, float]:
        """Return the total of each stage."""
        with self._lock:
            return dict(self._seconds)

    def per_worker(self, name: str) -> float:
        """After a run, return the seconds for each worker of a stage's slowest step."""
        return max((value for (stage, _), value in self._per_worker.items() if stage == name), default=0.0)


def check_order(stages: Sequence[Stage]) -> None:
    """Assert that each stage comes after all that it needs or uses."""
    products = [stage.provides for stage in stages]
    for index, stage in enumerate(stages):
        missing = set(stage.needs).difference(products[:index])
        missing |= set(stage.uses).intersection(products[index:])
        assert not missing, f"the stage {stage.name} must come after: {', '.join(sorted(missing))}"


@contextlib.contextmanager
def run_stages(
    parts: Iterable[Any],
    stages: Sequence[Stage],
    watch: Stopwatch,
    *,
    serial: bool = False,
    queue_depth: int = QUEUE_DEPTH,
    wrap: Callable[[_Function], _Function] | None = None,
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
    slots = None if serial or max_active is None else threading.Semaphore(max_active)

    def timed(name: str, index: int, workers: int, run: Callable[..., Any], *arguments: Any) -> Any:
        with hold_slot(slots), watch.stage(name, index, workers):
            return run(*arguments)

    def split(stage: Stage) -> Iterator[Step]:
        for index, (run, ordered) in enumerate(stage.steps() if stage.workers > 1 else [Step(stage, True)]):
            workers = 1 if ordered else stage.workers
            yield Step(partial(timed, stage.name, index, workers, wrap(run) if wrap else run), ordered)

    threads: list[ReadAhead[Any]] = []
    results: Iterator[Any] = iter(parts)
    timed_stages = [(stage, list(split(stage))) for stage in stages]
    last_shared = len(stages) - (1 if stages and isinstance(stages[-1], BufferingStage) else 2)

    def connect() -> Iterator[Any]:
        nonlocal results
        for number, (stage, steps) in enumerate(timed_stages, 1):
            workers = 1 if serial else stage.workers
            if workers > 1 and isinstance(stage, PooledStage):
                results = _map(stage.admit, results, 1)
            for index, step in enumerate(steps):
                results = outputs = _map(step.run, results, 1 if step.ordered else workers)
                is_last = step is steps[-1]
                if is_last and isinstance(stage, BufferingStage):
                    flush = partial(timed, stage.name, index, stage.workers, stage.flush)
                    results = outputs = _flatten(outputs, flush)
                ends_group = number % stages_per_thread == 0 or number > last_shared
                if not serial and (ends_group if is_last else step.ordered):
                    threads.append(ReadAhead(outputs, queue_depth, stage.name))
                    results = threads[-1]
        return results

    def start_serially() -> Iterator[Any]:
        for part in islice(results, serial_parts):
            yield from _run_alone(part, timed_stages)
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


def _run_alone(part: Any, stages: Sequence[tuple[Stage, list[Step]]]) -> list[Any]:
    """Send one part through all stages, and return the parts that are finished by that."""
    parts = [part]
    for stage, steps in stages:
        for step in steps:
            parts = list(map(step.run, parts))
        if isinstance(stage, BufferingStage):
            parts = list(chain.from_iterable(parts))
    return parts


def _map(step: _Function, parts: Iterator[Any], workers: int) -> Generator[Any, None, None]:
    try:
        yield from map(step, parts) if workers == 1 else parallel_map(step, parts, workers)
    finally:
        _close(parts)


def _flatten(
    lists: Generator[list[Any], None, None], flush: Callable[[], list[Any]]
) -> Generator[Any, None, None]:
    with contextlib.closing(lists):
        for parts in lists:
            while parts:  # otherwise they would stay in memory until the next list is complete
                yield parts.pop(0)
        yield from flush()


def parallel_map(step: _Function, parts: Iterator[Any], workers: int) -> Generator[Any, None, None]:
    """Like `map`, in threads. Unlike an executor, it reads only a few items ahead."""
    pool = ThreadPoolExecutor(workers, "scenivid-worker")
    pending: deque[Future[Any]] = deque()
    try:
        for part in parts:
            pending.append(pool.submit(copy_context().run, step, part))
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
