"""A pool runs every task, delivers its messages, and survives the death of its workers."""

from __future__ import annotations

import pickle
import threading
from collections import deque
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest
from fake_jobs import video

from scenivid.batch.jobs import find_jobs
from scenivid.batch.parallel import run_on_pool
from scenivid.cluster.pool import (
    InlinePool,
    Message,
    Task,
    Worker,
    WorkerContext,
    WorkerPool,
    picklable_error,
    run_task,
)
from scenivid.cluster.processes import ProcessProvider, auto_worker_count
from scenivid.engine import StylizeSettings
from scenivid.engine.model_cache import ModelCache
from scenivid.errors import Cancelled, ConfigError, InputError, OutputError, ScenividError


class ThreadProvider:
    """`pool.WorkerProvider` in this process: its workers "die" when a task raises Death."""

    def __init__(self, size: int) -> None:
        self.size, self.spawned = size, 0
        self._woken = threading.Event()

    def spawn(self, slot: int) -> Worker:
        self.spawned += 1
        return _Thread(self._woken)

    def wait(self, workers: Sequence[Worker]) -> None:
        self._woken.wait(0.05)
        self._woken.clear()

    def wake(self) -> None:
        self._woken.set()

    def close(self, workers: Sequence[Worker]) -> None:
        for worker in workers:
            worker.join()  # type: ignore[attr-defined]


class Death(BaseException):
    """Ends a worker."""


class _Thread:
    def __init__(self, woken: threading.Event) -> None:
        self._woken, self._outbox, self.alive = woken, deque[Message](), True
        self._thread: threading.Thread | None = None
        self._stopped = False

    def start(self, task: Task, is_retry: bool) -> None:
        self._thread = threading.Thread(target=self._run, args=(task, is_retry))
        self._thread.start()

    def _run(self, task: Task, is_retry: bool) -> None:
        try:
            self._outbox.append(run_task(task, WorkerContext(ModelCache(), self._send, is_retry)))
        except Death:
            self.alive = False
        self._woken.set()

    def _send(self, reported: Any) -> None:
        if self._stopped:
            raise Death
        self._outbox.append(Message(reported))
        self._woken.set()

    def poll(self) -> Sequence[Message]:
        return [self._outbox.popleft() for _ in range(len(self._outbox))]

    def stop(self, kill: bool = False) -> None:
        self._stopped = True

    def join(self) -> None:
        if self._thread is not None:
            self._thread.join()


def _twice(context: WorkerContext, number: int) -> int:
    context.send(number)
    return 2 * number


def _failing(context: WorkerContext) -> None:
    raise InputError("it is damaged")


def _dying(context: WorkerContext, times: list[int]) -> str:
    if len(times) < 2:
        times.append(1)
        raise Death
    return "again" if context.is_retry else "first"


def _for_ever(context: WorkerContext, started: threading.Event) -> None:
    while True:
        started.set()
        context.send(0)


def test_tasks_run_and_their_messages_arrive_before_their_results() -> None:
    reported: list[int] = []
    with WorkerPool(ThreadProvider(2)) as pool:
        futures = [pool.submit(Task(_twice, (number,), "twice"), reported.append) for number in range(9)]
        assert [future.result() for future in futures] == [2 * number for number in range(9)]
    assert sorted(reported) == list(range(9))


def test_an_error_keeps_its_class_and_its_message() -> None:
    with WorkerPool(ThreadProvider(1)) as pool, pytest.raises(InputError, match="it is damaged"):
        pool.submit(Task(_failing, (), "failing")).result()
    assert isinstance(picklable_error(ValueError("x")), ScenividError)
    assert pickle.loads(pickle.dumps(picklable_error(Cancelled("stopped by SIGTERM", 143)))).status == 143  # noqa: S301


def test_the_task_of_a_dead_worker_is_retried_and_marked_as_a_retry() -> None:
    provider = ThreadProvider(1)
    with WorkerPool(provider) as pool:
        assert pool.submit(Task(_dying, ([],), "dying")).result() == "again"
    assert provider.spawned == 3


def test_a_task_of_which_every_worker_dies_fails() -> None:
    with WorkerPool(ThreadProvider(1)) as pool:
        future = pool.submit(Task(_dying, (_Never(),), "dying"))
        with pytest.raises(OutputError, match="its worker died"):
            future.result()
        assert pool.submit(Task(_twice, (1,), "twice")).result() == 2


class _Never(list[int]):
    def __len__(self) -> int:
        return 0


def test_closing_cancels_running_and_queued_tasks() -> None:
    started = threading.Event()
    with WorkerPool(ThreadProvider(1)) as pool:
        going = pool.submit(Task(_for_ever, (started,), "for ever"))
        waiting = pool.submit(Task(_twice, (1,), "twice"))
        assert started.wait(30)
    for future in (going, waiting, pool.submit(Task(_twice, (1,), "twice"))):
        with pytest.raises(Cancelled):
            future.result()


def test_cancelling_a_task_leaves_the_others() -> None:
    started = threading.Event()
    with WorkerPool(ThreadProvider(2)) as pool:
        going = pool.submit(Task(_for_ever, (started,), "for ever"))
        assert started.wait(30)
        pool.cancel([going])
        assert going.done()
        assert pool.submit(Task(_twice, (3,), "twice")).result() == 6


def test_an_error_in_the_message_callback_fails_the_task() -> None:
    def listen(reported: object) -> None:
        raise KeyError(reported)

    with WorkerPool(ThreadProvider(1)) as pool, pytest.raises(KeyError):
        pool.submit(Task(_twice, (1,), "twice"), listen).result()


def test_the_pool_continues_if_no_more_workers_can_be_spawned() -> None:
    class Full(ThreadProvider):
        def spawn(self, slot: int) -> Worker:
            if self.spawned:
                raise ConfigError("no room")
            return super().spawn(slot)

    with WorkerPool(Full(3)) as pool:
        futures = [pool.submit(Task(_twice, (number,), "twice")) for number in range(5)]
        assert [future.result(30) for future in futures] == [0, 2, 4, 6, 8]


def test_tasks_can_be_submitted_and_cancelled_while_a_worker_spawns() -> None:
    looking, found = threading.Event(), threading.Event()

    class Slow(ThreadProvider):
        def spawn(self, slot: int) -> Worker:
            looking.set()
            found.wait(30)
            return super().spawn(slot)

    with WorkerPool(Slow(1)) as pool, ThreadPoolExecutor(1) as other:
        first = pool.submit(Task(_twice, (1,), "twice"))
        assert looking.wait(30)
        try:
            second = other.submit(pool.submit, Task(_twice, (2,), "twice")).result(5)
            other.submit(pool.cancel, [second]).result(5)
        finally:
            found.set()
        assert second.cancelled() and first.result(30) == 2


def test_the_inline_pool_behaves_the_same() -> None:
    reported: list[int] = []
    assert InlinePool().submit(Task(_twice, (4,), "twice"), reported.append).result() == 8 and reported == [4]
    with pytest.raises(InputError):
        InlinePool().submit(Task(_failing, (), "failing")).result()


@pytest.mark.parametrize("size", [1, 2, 9])
def test_a_parallel_batch_processes_every_file(tmp_path: Path, size: int) -> None:
    for name in ("a", "b", "c"):
        video(tmp_path / "in" / f"{name}.mp4")
    (tmp_path / "in" / "bad.mp4").write_text("not a video")
    jobs = find_jobs(tmp_path / "in", tmp_path / "out", StylizeSettings(style="none", device="cpu"))
    started, ended = set(), dict[str, bool]()
    with WorkerPool(ThreadProvider(size)) as pool:
        results = {
            one.source.stem: one.status
            for one in run_on_pool(
                jobs,
                pool,
                lambda index, job: (started.add(job.source.stem), lambda done, expected: None)[1],
                lambda index, job, failed: ended.update({job.source.stem: failed}),
            )
        }
    assert results == {"a": "done", "b": "done", "c": "done", "bad": "failed"}
    assert started >= {"a", "b", "c"} and ended == {"a": False, "b": False, "c": False, "bad": True}
    assert sorted(path.name for path in (tmp_path / "out").iterdir()) == [
        ".scenivid",
        "a.mp4",
        "b.mp4",
        "c.mp4",
    ]


def test_processes_divide_the_cores() -> None:
    assert auto_worker_count("cpu") >= 1
    provider = ProcessProvider(10_000, "cpu")
    assert provider._cores == 1
    provider.close([])
