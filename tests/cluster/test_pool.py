"""A pool does every task, tells what is told, and survives its workers."""

from __future__ import annotations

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
from scenivid.cluster.pool import InlinePool, Worker, WorkerPool
from scenivid.cluster.processes import ProcessProvider, auto_worker_count
from scenivid.cluster.tasks import Message, RemoteError, Task, WorkerContext, run_task
from scenivid.engine import StylizeSettings
from scenivid.engine.model_cache import ModelCache
from scenivid.errors import Cancelled, ConfigError, InputError, OutputError, ScenividError


class Threads:
    """`pool.WorkerProvider` in this process: its workers "die" when a task raises Death."""

    def __init__(self, size: int) -> None:
        self.size, self.hired = size, 0
        self._woken = threading.Event()

    def hire(self, number: int) -> Worker:
        self.hired += 1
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
        self._woken, self._said, self.alive = woken, deque[Message](), True
        self._thread: threading.Thread | None = None
        self._stopped = False

    def begin(self, task: Task, again: bool) -> None:
        self._thread = threading.Thread(target=self._run, args=(task, again))
        self._thread.start()

    def _run(self, task: Task, again: bool) -> None:
        try:
            self._said.append(run_task(task, WorkerContext(ModelCache(), self._tell, again)))
        except Death:
            self.alive = False
        self._woken.set()

    def _tell(self, told: Any) -> None:
        if self._stopped:
            raise Death
        self._said.append(Message(told))
        self._woken.set()

    def news(self) -> Sequence[Message]:
        return [self._said.popleft() for _ in range(len(self._said))]

    def end(self, kill: bool = False) -> None:
        self._stopped = True

    def join(self) -> None:
        if self._thread is not None:
            self._thread.join()


def _twice(context: WorkerContext, number: int) -> int:
    context.tell(number)
    return 2 * number


def _failing(context: WorkerContext) -> None:
    raise InputError("it is damaged")


def _dying(context: WorkerContext, times: list[int]) -> str:
    if len(times) < 2:
        times.append(1)
        raise Death
    return "again" if context.again else "first"


def _for_ever(context: WorkerContext, begun: threading.Event) -> None:
    while True:
        begun.set()
        context.tell(0)


def test_tasks_are_done_and_what_they_tell_arrives_first() -> None:
    told: list[int] = []
    with WorkerPool(Threads(2)) as pool:
        futures = [pool.submit(Task(_twice, (number,), "twice"), told.append) for number in range(9)]
        assert [future.result() for future in futures] == [2 * number for number in range(9)]
    assert sorted(told) == list(range(9))


def test_an_error_keeps_its_kind_and_its_line() -> None:
    with WorkerPool(Threads(1)) as pool, pytest.raises(InputError, match="it is damaged"):
        pool.submit(Task(_failing, (), "failing")).result()
    assert isinstance(RemoteError.of(ValueError("x")).error(), ScenividError)
    assert RemoteError.of(Cancelled("stopped by SIGTERM", 143)).error().status == 143  # type: ignore[attr-defined]


def test_what_a_dead_worker_was_at_is_done_by_another_which_knows_it() -> None:
    place = Threads(1)
    with WorkerPool(place) as pool:
        assert pool.submit(Task(_dying, ([],), "dying")).result() == "again"
    assert place.hired == 3


def test_a_task_of_which_every_worker_dies_fails() -> None:
    with WorkerPool(Threads(1)) as pool:
        future = pool.submit(Task(_dying, (_Never(),), "dying"))
        with pytest.raises(OutputError, match="its worker died"):
            future.result()
        assert pool.submit(Task(_twice, (1,), "twice")).result() == 2


class _Never(list[int]):
    def __len__(self) -> int:
        return 0


def test_leaving_ends_what_is_going_on_and_what_waits() -> None:
    begun = threading.Event()
    with WorkerPool(Threads(1)) as pool:
        going = pool.submit(Task(_for_ever, (begun,), "for ever"))
        waiting = pool.submit(Task(_twice, (1,), "twice"))
        assert begun.wait(30)
    for future in (going, waiting, pool.submit(Task(_twice, (1,), "twice"))):
        with pytest.raises(Cancelled):
            future.result()


def test_dropping_a_task_leaves_the_others() -> None:
    begun = threading.Event()
    with WorkerPool(Threads(2)) as pool:
        going = pool.submit(Task(_for_ever, (begun,), "for ever"))
        assert begun.wait(30)
        pool.drop([going])
        assert going.done()
        assert pool.submit(Task(_twice, (3,), "twice")).result() == 6


def test_an_error_of_the_listener_is_the_tasks() -> None:
    def listen(told: object) -> None:
        raise KeyError(told)

    with WorkerPool(Threads(1)) as pool, pytest.raises(KeyError):
        pool.submit(Task(_twice, (1,), "twice"), listen).result()


def test_where_no_more_workers_are_to_be_had_those_there_are_go_on() -> None:
    class Full(Threads):
        def hire(self, number: int) -> Worker:
            if self.hired:
                raise ConfigError("no room")
            return super().hire(number)

    with WorkerPool(Full(3)) as pool:
        futures = [pool.submit(Task(_twice, (number,), "twice")) for number in range(5)]
        assert [future.result(30) for future in futures] == [0, 2, 4, 6, 8]


def test_tasks_come_and_go_while_a_worker_is_looked_for() -> None:
    looking, found = threading.Event(), threading.Event()

    class Slow(Threads):
        def hire(self, number: int) -> Worker:
            looking.set()
            found.wait(30)
            return super().hire(number)

    with WorkerPool(Slow(1)) as pool, ThreadPoolExecutor(1) as other:
        first = pool.submit(Task(_twice, (1,), "twice"))
        assert looking.wait(30)
        try:
            second = other.submit(pool.submit, Task(_twice, (2,), "twice")).result(5)
            other.submit(pool.drop, [second]).result(5)
        finally:
            found.set()
        assert second.cancelled() and first.result(30) == 2


def test_alone_does_the_same() -> None:
    told: list[int] = []
    assert InlinePool().submit(Task(_twice, (4,), "twice"), told.append).result() == 8 and told == [4]
    with pytest.raises(InputError):
        InlinePool().submit(Task(_failing, (), "failing")).result()


@pytest.mark.parametrize("size", [1, 2, 9])
def test_a_batch_side_by_side_makes_every_file(tmp_path: Path, size: int) -> None:
    for name in ("a", "b", "c"):
        video(tmp_path / "in" / f"{name}.mp4")
    (tmp_path / "in" / "bad.mp4").write_text("not a video")
    jobs = find_jobs(tmp_path / "in", tmp_path / "out", StylizeSettings(style="none", device="cpu"))
    begun, ended = set(), dict[str, bool]()
    with WorkerPool(Threads(size)) as pool:
        results = {
            one.source.stem: one.status
            for one in run_on_pool(
                jobs,
                pool,
                lambda index, job: (begun.add(job.source.stem), lambda done, expected: None)[1],
                lambda index, job, failed: ended.update({job.source.stem: failed}),
            )
        }
    assert results == {"a": "done", "b": "done", "c": "done", "bad": "failed"}
    assert begun >= {"a", "b", "c"} and ended == {"a": False, "b": False, "c": False, "bad": True}
    assert sorted(path.name for path in (tmp_path / "out").iterdir()) == [
        ".scenivid",
        "a.mp4",
        "b.mp4",
        "c.mp4",
    ]


def test_processes_share_out_the_cores() -> None:
    assert auto_worker_count("cpu") >= 1
    place = ProcessProvider(10_000, "cpu")
    assert place._cores == 1
    place.close([])
