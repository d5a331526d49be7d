"""A pool of workers: tasks go to idle ones, and the task of a worker that dies goes to another."""

from __future__ import annotations

import logging
import threading
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import Future
from dataclasses import dataclass, field
from types import TracebackType
from typing import Any, Protocol

from scenivid.cluster.tasks import Message, Task, WorkerContext
from scenivid.engine.model_cache import ModelCache
from scenivid.errors import Cancelled, OutputError, ScenividError

_DEATHS = 3
"""Workers that may die during a task before it fails: one may have died for another reason."""
_log = logging.getLogger(__name__)
MessageCallback = Callable[[Any], None]


class Worker(Protocol):
    """Does one task at a time. Called from one thread."""

    def begin(self, task: Task, again: bool) -> None:
        """Start on a task."""

    def news(self) -> Sequence[Message]:
        """Its messages since the last call, without waiting."""

    @property
    def alive(self) -> bool:
        """Whether it still runs."""

    def end(self, kill: bool = False) -> None:
        """Ask it to stop, or kill it, without waiting."""


class WorkerProvider(Protocol):
    """Where workers come from."""

    size: int
    """Largest number of workers."""

    def hire(self, number: int) -> Worker | None:
        """A new worker; None while none is available: ask again. `number` counts from 0 up to `size`.

        Raises:
            ScenividError: there is none, and waiting won't help; the pool goes on with those that it has.
        """

    def wait(self, workers: Sequence[Worker]) -> None:
        """Wait until a worker may have news, `wake` is called, or a moment has passed."""

    def wake(self) -> None:
        """End `wait`; may be called from any thread."""

    def close(self, workers: Sequence[Worker]) -> None:
        """Wait briefly for workers that were told to end, and release everything."""


@dataclass(eq=False)
class _Job:
    task: Task
    tell: MessageCallback | None
    future: Future[Any] = field(default_factory=Future)
    deaths: int = 0


class WorkerPool:
    """Runs tasks on workers. Use it in `with`: leaving that ends the workers, busy or not."""

    def __init__(self, place: WorkerProvider) -> None:
        self.size = place.size
        self._place = place
        self._waiting: deque[_Job] = deque()
        self._workers: dict[int, Worker] = {}
        self._busy: dict[int, _Job] = {}
        self._lock = threading.Lock()
        self._closed = False
        self._thread = threading.Thread(target=self._run, name="scenivid-pool", daemon=True)
        self._thread.start()

    def submit(self, task: Task, tell: MessageCallback | None = None) -> Future[Any]:
        """Have a task done.

        Args:
            tell: called with what the task tells, from a thread of the pool: be quick. An error in it ends
                the task.

        Returns:
            Its result; or a ScenividError, also for whatever else goes wrong in a worker.
        """
        job = _Job(task, tell)
        with self._lock:
            if self._closed:
                job.future.set_exception(Cancelled())
            else:
                self._waiting.append(job)
        self._place.wake()
        return job.future

    def drop(self, futures: Iterable[Future[Any]]) -> None:
        """Cancel these tasks and kill the workers that run them. Returns when none runs them any more."""
        futures = [future for future in futures if not future.done()]
        with self._lock:
            for job in [job for job in self._waiting if job.future in futures]:
                self._waiting.remove(job)
                if not job.future.cancel():
                    job.future.set_exception(Cancelled())
            for number, job in self._busy.items():
                if job.future in futures:
                    job.deaths = _DEATHS
                    self._workers[number].end(kill=True)
        self._place.wake()
        for future in futures:
            if not future.cancelled():
                future.exception()

    def close(self) -> None:
        """End everything; what is unfinished is Cancelled. Safe to call twice."""
        with self._lock:
            self._closed = True
        self._place.wake()
        self._thread.join()

    def __enter__(self) -> WorkerPool:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.close()

    def _run(self) -> None:
        try:
            while not self._closed:
                self._assign()
                self._place.wait([self._workers[number] for number in self._busy])
                for number in list(self._busy):
                    self._handle_messages(number)
        except BaseException as error:  # nobody shall wait for ever
            _log.debug("the pool", exc_info=True)
            self._fail_all(error)
            raise
        finally:
            with self._lock:
                self._closed = True
                workers = list(self._workers.values())
                for worker in workers:
                    worker.end()
            self._place.close(workers)
            self._fail_all(Cancelled())

    def _assign(self) -> None:
        for number in range(self.size):
            if number in self._busy:
                continue
            if not self._waiting:
                return
            worker = self._worker(number)
            if worker is None:
                continue
            with self._lock:
                job = self._next()
                if job is None:
                    return
                self._busy[number] = job
                worker.begin(job.task, job.deaths > 0)

    def _worker(self, number: int) -> Worker | None:
        """The one of this number, a new one if it has died, or None while there is none.

        To hire takes long, on a cluster minutes: without the lock, so that tasks are submitted and dropped.
        """
        worker = self._workers.get(number)
        if worker is not None and worker.alive:
            return worker
        with self._lock:
            self._workers.pop(number, None)
        try:
            hired = self._place.hire(number)
        except ScenividError as error:
            if not any(other.alive for other in self._workers.values()):
                raise
            _log.warning("continuing with one worker fewer: %s", error)
            return None
        if hired is not None:
            with self._lock:
                self._workers[number] = hired
        return hired

    def _next(self) -> _Job | None:
        while self._waiting:
            job = self._waiting.popleft()
            if job.deaths or job.future.set_running_or_notify_cancel():
                return job
        return None

    def _handle_messages(self, number: int) -> None:
        worker, job = self._workers[number], self._busy[number]
        alive = worker.alive  # asked first: what it said before it died is heard
        for message in worker.news():
            if message.done:
                with self._lock:
                    del self._busy[number]
                if message.trouble is None:
                    job.future.set_result(message.result)
                else:
                    job.future.set_exception(message.trouble.error())
                return
            try:
                if job.tell is not None:
                    job.tell(message.told)
            except BaseException as error:  # of whoever listens: theirs to handle
                with self._lock:
                    del self._busy[number], self._workers[number]
                worker.end(kill=True)
                job.future.set_exception(error)
                return
        if not alive:
            self._handle_death(number, job)

    def _handle_death(self, number: int, job: _Job) -> None:
        job.deaths += 1
        with self._lock:
            del self._busy[number], self._workers[number]
        if job.deaths >= _DEATHS:
            text = f"{job.task.name}: its worker died {_DEATHS} times (out of memory?)"
            job.future.set_exception(OutputError(text))
            return
        _log.warning("a worker died at %s: another worker takes over", job.task.name)
        with self._lock:
            self._waiting.appendleft(job)

    def _fail_all(self, error: BaseException) -> None:
        with self._lock:
            jobs = [*self._busy.values(), *self._waiting]
            self._busy.clear()
            self._waiting.clear()
        for job in jobs:
            if not job.future.done():
                job.future.set_exception(error)


class InlinePool:
    """A pool of one, in this very thread."""

    size = 1

    def __init__(self, loaded: ModelCache | None = None) -> None:
        self._loaded = loaded or ModelCache()

    def submit(self, task: Task, tell: MessageCallback | None = None) -> Future[Any]:
        """Do the task before returning."""
        future: Future[Any] = Future()
        try:
            future.set_result(
                task.work(WorkerContext(self._loaded, tell or (lambda _: None)), *task.arguments)
            )
        except Exception as error:
            future.set_exception(error)
        return future

    def drop(self, futures: Iterable[Future[Any]]) -> None:
        """All are done."""
