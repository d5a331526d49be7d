"""Workers on a Ray cluster, with a fake Ray whose actors are threads of this process."""

from __future__ import annotations

import signal
import sys
import threading
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import FIRST_COMPLETED, Future, wait
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from scenivid.cluster import ray_actor, ray_workers
from scenivid.cluster.pool import Task, WorkerContext, WorkerPool
from scenivid.cluster.ray_workers import RayProvider
from scenivid.errors import Cancelled, ConfigError, DependencyError, InputError, OutputError


class RayError(Exception):
    """Stands in for the Ray exception of that name."""


class ActorError(RayError):
    """Stands in for RayActorError."""


class Unavailable(ActorError):
    """Stands in for ActorUnavailableError."""


class FakeRay:
    """The part of Ray's API that scenivid uses."""

    def __init__(self) -> None:
        self.actors: list[SimpleNamespace] = []
        self.exceptions = SimpleNamespace(
            RayActorError=ActorError,
            ActorUnavailableError=Unavailable,
            RayError=RayError,
            GetTimeoutError=TimeoutError,
        )
        self.machines = [_node(4)]
        self.capacity = 100
        """How many actors the cluster can schedule."""
        self._private = SimpleNamespace(worker=SimpleNamespace())
        self.unreachable = False
        """Whether every other answer of an actor is lost."""

    def init(self, **options: Any) -> None:
        self.options = options
        signal.signal(signal.SIGTERM, signal.SIG_IGN)  # Ray's has its own answer

    def shutdown(self) -> None:
        self.is_shut_down = True

    def nodes(self) -> list[dict[str, Any]]:
        return self.machines

    def remote(self, kind: type) -> Any:
        def start(options: dict[str, Any]) -> SimpleNamespace:
            actor = SimpleNamespace(body=kind(), options=options, calls=[], dead=False, waiting=[])
            actor.runs = sum(not one.dead for one in self.actors) < self.capacity
            for name in ("keep_alive", "run", "poll", "stop", "check_storage"):
                setattr(actor, name, SimpleNamespace(remote=self._method(actor, name)))
            self.actors.append(actor)
            return actor

        return SimpleNamespace(options=lambda **options: SimpleNamespace(remote=lambda: start(options)))

    def _method(self, actor: SimpleNamespace, name: str) -> Callable[..., Future[Any]]:
        asked = Counter[str]()

        def call(*arguments: Any) -> Future[Any]:
            future: Future[Any] = Future()
            actor.calls.append(future)

            def run() -> None:
                try:
                    result = getattr(actor.body, name)(*arguments)
                    asked[name] += 1
                    if self.unreachable and asked[name] % 2:
                        raise Unavailable("it may have done so")
                    if not future.done():
                        future.set_result(result)
                except Exception as error:
                    future.set_exception(error)

            if actor.dead:
                future.set_exception(ActorError("it is dead"))
            elif not actor.runs:
                actor.waiting.append(run)
            elif name == "run":
                threading.Thread(target=run, daemon=True).start()
            elif name != "keep_alive":
                run()
            return future

        return call

    def get(self, future: Future[Any], timeout: float | None = None) -> Any:
        return future.result(timeout)

    def wait(self, futures: list[Future[Any]], num_returns: int = 1, timeout: float | None = None) -> Any:
        done, left = wait(futures, timeout, FIRST_COMPLETED)
        return list(done), list(left)

    def add_node(self) -> None:
        """Start all actors that wait to be scheduled."""
        self.capacity = 100
        for actor in self.actors:
            actor.runs = True
            for run in actor.waiting[1:]:  # the first is `keep_alive`
                run()

    def kill(self, actor: SimpleNamespace) -> None:
        actor.dead = True
        for call in actor.calls:
            if not call.done():
                call.set_exception(ActorError("killed"))


def _node(cpus: int, gpus: int = 0) -> dict[str, Any]:
    return {"Alive": True, "Resources": {"CPU": float(cpus), "GPU": float(gpus)} if cpus else {}}


@pytest.fixture
def ray(monkeypatch: pytest.MonkeyPatch) -> Iterator[FakeRay]:
    fake = FakeRay()
    monkeypatch.setattr(ray_workers, "_import_ray", lambda: fake)
    yield fake
    assert fake.is_shut_down


def _twice(context: WorkerContext, number: int) -> int:
    context.send(number)
    return 2 * number


def _counted(context: WorkerContext, done: list[int]) -> int:
    done.append(1)
    context.send(len(done))
    return len(done)


def _wrong(context: WorkerContext) -> None:
    raise InputError("it is damaged")


def _waiting(context: WorkerContext, started: threading.Event, end: threading.Event) -> str:
    if context.is_retry:
        return "again"
    started.set()
    end.wait(60)
    return "first"


def test_tasks_are_done_by_actors(ray: FakeRay, tmp_path: Path) -> None:
    source = tmp_path / "in.mp4"
    source.write_bytes(b"video")
    reported: list[int] = []
    with WorkerPool(RayProvider("local", 2, "cpu", [source], tmp_path)) as pool:
        futures = [pool.submit(Task(_twice, (number,), "twice"), reported.append) for number in range(5)]
        assert [future.result() for future in futures] == [0, 2, 4, 6, 8]
        with pytest.raises(InputError, match="it is damaged"):
            pool.submit(Task(_wrong, (), "wrong")).result()
    assert sorted(reported) == [0, 1, 2, 3, 4] and len(ray.actors) == 2
    assert [path.name for path in tmp_path.iterdir()] == ["in.mp4"]


def test_the_task_of_a_dead_actor_is_retried(ray: FakeRay, tmp_path: Path) -> None:
    started, end = threading.Event(), threading.Event()
    with WorkerPool(RayProvider("local", 1, "cpu", [], tmp_path)) as pool:
        future = pool.submit(Task(_waiting, (started, end), "waiting"))
        assert started.wait(30)
        ray.kill(ray.actors[0])
        assert future.result(30) == "again"
        end.set()


def test_a_lost_node_leaves_the_others_working_until_capacity_returns(ray: FakeRay, tmp_path: Path) -> None:
    started, end = threading.Event(), threading.Event()
    with WorkerPool(RayProvider("local", 2, "cpu", [], tmp_path)) as pool:
        ray.capacity = 1
        ray.kill(ray.actors[1])  # it is idle: nobody asks it anything
        futures = [pool.submit(Task(_twice, (number,), "twice")) for number in range(9)]
        assert [future.result(30) for future in futures] == [2 * number for number in range(9)]
        ray.add_node()
        waiting = pool.submit(Task(_waiting, (started, end), "waiting"))
        assert started.wait(30)
        assert pool.submit(Task(_twice, (1,), "twice")).result(30) == 2
        end.set()
        assert waiting.result(30) == "first"
    assert not list(tmp_path.iterdir())


def test_a_node_that_is_lost_at_the_start_leaves_the_others(
    ray: FakeRay, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr(ray_workers, "_START_TIMEOUT_S", 0.2)
    ray.capacity = 1
    with WorkerPool(RayProvider("local", 2, "cpu", [], tmp_path)) as pool:
        assert pool.submit(Task(_twice, (4,), "twice")).result(30) == 8
    assert not list(tmp_path.iterdir())
    ray.capacity = 0
    with pytest.raises(ConfigError, match="has not started a worker"):
        RayProvider("local", 2, "cpu", [], tmp_path)


def test_an_actor_that_can_not_be_reached_for_a_moment_does_its_task_once(
    ray: FakeRay, tmp_path: Path
) -> None:
    done: list[int] = []
    reported: list[int] = []
    ray.unreachable = True
    with WorkerPool(RayProvider("local", 1, "cpu", [], tmp_path)) as pool:
        futures = [pool.submit(Task(_counted, (done,), "counted"), reported.append) for _ in range(3)]
        assert [future.result(30) for future in futures] == [1, 2, 3]
    assert reported == [1, 2, 3] and len(ray.actors) == 1


def test_an_unreachable_worker_is_not_replaced(ray: FakeRay, tmp_path: Path) -> None:
    started, end = threading.Event(), threading.Event()
    with WorkerPool(RayProvider("local", 1, "cpu", [], tmp_path)) as pool:
        future = pool.submit(Task(_waiting, (started, end), "waiting"))
        assert started.wait(30)
        ray.actors[0].calls[0].set_exception(Unavailable("for a moment"))  # `keep_alive`
        with pytest.raises(TimeoutError):
            future.result(1)
        end.set()
        assert future.result(30) == "first" and len(ray.actors) == 1


def test_a_local_cluster_is_our_own_and_signals_stay_ours(ray: FakeRay, tmp_path: Path) -> None:
    def ours(*_: object) -> None: ...

    before = signal.signal(signal.SIGTERM, ours)
    try:
        with WorkerPool(RayProvider("local", 1, "cpu", [], tmp_path)):
            assert signal.getsignal(signal.SIGTERM) is ours
    finally:
        signal.signal(signal.SIGTERM, before)
    assert ray.options["address"] == "local"


def test_a_signal_that_ray_answers_ends_as_ours_do(
    ray: FakeRay, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr(ray, "init", lambda **_: sys.exit(signal.SIGTERM))
    with pytest.raises(Cancelled) as stopped:
        RayProvider("local", 1, "cpu", [], tmp_path)
    assert stopped.value.status == 143
    ray.is_shut_down = True


def test_nodes_without_cores_are_no_workers(ray: FakeRay, tmp_path: Path) -> None:
    ray.machines = [_node(0), _node(4), _node(8)]
    with WorkerPool(RayProvider("192.0.2.1:6379", "auto", "cpu", [], tmp_path)) as pool:
        assert pool.size == 2
    assert ray.actors[0].options["runtime_env"]["env_vars"]["OMP_NUM_THREADS"] == "4"


def test_unshared_storage_is_reported_before_any_work(
    ray: FakeRay, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    source = tmp_path / "in.mp4"
    source.write_bytes(b"video")
    check_storage = ray_actor.WorkerActor.check_storage

    def elsewhere(self: Any, sources: Any, probe: Path, reply: Path, token: str) -> str:
        there = [(tmp_path / "there" / path.name, size) for path, size in sources]
        return check_storage(self, there, probe, reply, token)

    monkeypatch.setattr(ray_actor.WorkerActor, "check_storage", elsewhere)
    with pytest.raises(
        OutputError, match=r"doesn't see the same .*in\.mp4 as this machine: source and output must be"
    ):
        RayProvider("local", 2, "cpu", [source], tmp_path)


def test_a_cluster_that_is_too_small_is_reported(ray: FakeRay, tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match="4 cores and 0 GPUs, which is not enough for 5 workers"):
        RayProvider("192.0.2.1:6379", 5, "cpu", [], tmp_path)


def test_without_ray_the_extra_is_named(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    import builtins

    real = builtins.__import__

    def without(name: str, *rest: Any) -> Any:
        if name.split(".")[0] == "ray":
            raise ImportError(name)
        return real(name, *rest)

    monkeypatch.setattr(builtins, "__import__", without)
    with pytest.raises(DependencyError, match=r"scenivid\[cluster\]"):
        RayProvider("local", 1, "cpu", [], tmp_path)
