"""A worker pool: tasks go to idle workers, and the task of a worker that dies is retried by another.

Tasks and messages are picklable values, so they can be sent to another process or machine.
"""

from __future__ import annotations

import logging
import threading
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import Future
from dataclasses import dataclass, field
from typing import Any, Protocol

from scenivid.engine.model_cache import ModelCache
from scenivid.errors import Cancelled, OutputError, ScenividError, one_line

_MAX_DEATHS = 3
"""A task fails when this many workers have died running it; a single death may have another cause."""
_log = logging.getLogger(__name__)
MessageCallback = Callable[[Any], None]


@dataclass(frozen=True)
class Task:
    """A call of `function(context, *arguments)`. Workers import the function by its name."""

    function: Callable[..., Any]
    arguments: tuple[Any, ...]
    name: str
    """Describes the task in warnings and errors."""


@dataclass(frozen=True)
class WorkerContext:
    """The first argument of a task's function, which gives it access to the worker that runs it."""

    cache: ModelCache
    send: MessageCallback
    """Sends a value to the submitter of the task; values arrive in order."""
    is_retry: bool = False
    """Whether another worker has died while running this task."""


@dataclass(frozen=True)
class Message:
    """A message from a worker: a value that its task has sent or, with `done`, the task's result or error."""

    value: Any = None
    done: bool = False
    error: ScenividError | None = None


def run_task(task: Task, context: WorkerContext) -> Message:
    """Run a task in a worker, and return its final message, which holds the result or the error."""
    try:
        return Message(task.function(context, *task.arguments), done=True)
    except Exception as error:
        return Message(done=True, error=picklable_error(error))


def picklable_error(error: BaseException) -> ScenividError:
    """Copy an exception for another process. A class from outside `errors` becomes `ScenividError`."""
    if isinstance(error, Cancelled):
        return Cancelled(one_line(error), error.status)
    if isinstance(error, ScenividError) and type(error).__module__ == ScenividError.__module__:
        return type(error)(one_line(error))
    return ScenividError(one_line(error))


class Worker(Protocol):
    """The pool's handle on a worker, which runs one task at a time. No method blocks."""

    def start(self, task: Task, is_retry: bool) -> None: ...

    def poll(self) -> Sequence[Message]:
        """Return the messages that have arrived since the last call."""

    @property
    def alive(self) -> bool: ...

    def stop(self, kill: bool = False) -> None:
        """Ask the worker to stop, or kill it."""


class WorkerProvider(Protocol):
    """Creates the workers of a pool, and waits for them."""

    size: int
    """Largest number of workers."""

    def spawn(self, slot: int) -> Worker | None:
        """Create a worker for a slot in `range(size)`; None means that none is available yet, so ask again.

        Raises:
            ScenividError: none is available, and waiting won't help. The pool continues with those it has.
        """

    def wait(self, workers: Sequence[Worker]) -> None:
        """Block until a worker may have messages, `wake` is called, or a short timeout has passed."""

    def wake(self) -> None:
        """Interrupt `wait`; may be called from any thread."""

    def close(self, workers: Sequence[Worker]) -> None:
        """Wait briefly for workers that were asked to stop, then kill them and release everything."""


@dataclass(eq=False)
class _Submission:
    task: Task
    on_message: MessageCallback | None
    future: Future[Any] = field(default_factory=Future)
    deaths: int = 0


class WorkerPool:
    """Runs tasks on workers. Leaving its `with` block stops all workers, busy or not."""

    def __init__(self, provider: WorkerProvider) -> None:
        self.size = provider.size
        self._provider = provider
        self._queue: deque[_Submission] = deque()
        self._workers: dict[int, Worker] = {}
        self._busy: dict[int, _Submission] = {}
        self._lock = threading.Lock()
        self._closed = False
        self._thread = threading.Thread(target=self._run, name="scenivid-pool", daemon=True)
        self._thread.start()

    def submit(self, task: Task, on_message: MessageCallback | None = None) -> Future[Any]:
        """Queue a task.

        Args:
            on_message: called with each value that the task sends. It runs in the pool's thread, so it must
                return quickly. If it raises, the task fails with that error.

        Returns:
            A future of the task's result. Any error in the worker arrives as a `ScenividError`.
        """
        submission = _Submission(task, on_message)
        with self._lock:
            if self._closed:
                submission.future.set_exception(Cancelled())
            else:
                self._queue.append(submission)
        self._provider.wake()
        return submission.future

    def cancel(self, futures: Iterable[Future[Any]]) -> None:
        """Cancel these tasks and kill the workers that run them. Returns when none of them runs any more."""
        futures = [future for future in futures if not future.done()]
        with self._lock:
            for submission in [queued for queued in self._queue if queued.future in futures]:
                self._queue.remove(submission)
                if not submission.future.cancel():
                    submission.future.set_exception(Cancelled())
            for slot, submission in self._busy.items():
                if submission.future in futures:
                    submission.deaths = _MAX_DEATHS
                    self._workers[slot].stop(kill=True)
        self._provider.wake()
        for future in futures:
            if not future.cancelled():
                future.exception()

    def close(self) -> None:
        """Stop all workers; unfinished tasks fail with `Cancelled`. Safe to call twice."""
        with self._lock:
            self._closed = True
        self._provider.wake()
        self._thread.join()

    def __enter__(self) -> WorkerPool:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _run(self) -> None:
        try:
            while not self._closed:
                self._assign()
                self._provider.wait([self._workers[slot] for slot in self._busy])
                for slot in list(self._busy):
                    self._handle_messages(slot)
        except BaseException as error:  # otherwise submitters would wait forever
            _log.debug("the pool", exc_info=True)
            self._fail_all(error)
            raise
        finally:
            with self._lock:
                self._closed = True
                workers = list(self._workers.values())
                for worker in workers:
                    worker.stop()
            self._provider.close(workers)
            self._fail_all(Cancelled())

    def _assign(self) -> None:
        for slot in range(self.size):
            if not self._queue:
                return
            if slot in self._busy or (worker := self._live_worker(slot)) is None:
                continue
            with self._lock:
                if (submission := self._next_submission()) is None:
                    return
                self._busy[slot] = submission
                worker.start(submission.task, submission.deaths > 0)

    def _live_worker(self, slot: int) -> Worker | None:
        """Return the slot's worker, spawning one if it has none or a dead one; None if none is available.

        Spawning can take minutes on a cluster. The lock isn't held meanwhile, so `submit` and `cancel` work.
        """
        worker = self._workers.get(slot)
        if worker is not None and worker.alive:
            return worker
        with self._lock:
            self._workers.pop(slot, None)
        try:
            worker = self._provider.spawn(slot)
        except ScenividError as error:
            if not any(other.alive for other in self._workers.values()):
                raise
            _log.warning("continuing with one worker fewer: %s", error)
            return None
        if worker is not None:
            with self._lock:
                self._workers[slot] = worker
        return worker

    def _next_submission(self) -> _Submission | None:
        while self._queue:
            submission = self._queue.popleft()
            if submission.deaths or submission.future.set_running_or_notify_cancel():
                return submission
        return None

    def _handle_messages(self, slot: int) -> None:
        worker, submission = self._workers[slot], self._busy[slot]
        alive = worker.alive  # checked before polling, so that a dying worker's last messages aren't lost
        for message in worker.poll():
            if message.done:
                with self._lock:
                    del self._busy[slot]
                if message.error is None:
                    submission.future.set_result(message.value)
                else:
                    submission.future.set_exception(message.error)
                return
            try:
                if submission.on_message is not None:
                    submission.on_message(message.value)
            except BaseException as error:  # the submitter's own error, which it gets through the future
                with self._lock:
                    del self._busy[slot], self._workers[slot]
                worker.stop(kill=True)
                submission.future.set_exception(error)
                return
        if not alive:
            self._handle_death(slot, submission)

    def _handle_death(self, slot: int, submission: _Submission) -> None:
        submission.deaths += 1
        with self._lock:
            del self._busy[slot], self._workers[slot]
        if submission.deaths >= _MAX_DEATHS:
            text = f"{submission.task.name}: its worker died {_MAX_DEATHS} times (out of memory?)"
            submission.future.set_exception(OutputError(text))
            return
        _log.warning("a worker died at %s: another worker takes over", submission.task.name)
        with self._lock:
            self._queue.appendleft(submission)

    def _fail_all(self, error: BaseException) -> None:
        with self._lock:
            submissions = [*self._busy.values(), *self._queue]
            self._busy.clear()
            self._queue.clear()
        for submission in submissions:
            if not submission.future.done():
                submission.future.set_exception(error)


class InlinePool:
    """A stand-in for `WorkerPool` that runs each task in the calling thread, before `submit` returns."""

    def __init__(self, cache: ModelCache | None = None) -> None:
        self._cache = cache or ModelCache()

    def submit(self, task: Task, on_message: MessageCallback | None = None) -> Future[Any]:
        future: Future[Any] = Future()
        context = WorkerContext(self._cache, on_message or (lambda _: None))
        try:
            future.set_result(task.function(context, *task.arguments))
        except Exception as error:
            future.set_exception(error)
        return future

    def cancel(self, futures: Iterable[Future[Any]]) -> None:
        """Do nothing, since all tasks have finished."""
