"""Workers that are processes of this machine: one for each GPU, or a share of the cores for each."""

from __future__ import annotations

import multiprocessing
import os
import signal
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from multiprocessing.connection import Connection, wait

from scenivid.cluster.pool import Worker
from scenivid.cluster.tasks import Message, Task, WorkerContext, run_task
from scenivid.engine.model_cache import ModelCache
from scenivid.errors import Cancelled
from scenivid.machine import cores
from scenivid.machine.devices import is_cpu, resolve_device
from scenivid.machine.lazy import torch
from scenivid.machine.signals import cancellable

_PAUSE_S, _GRACE_S = 1.0, 0.8
"""Seconds after which `wait` returns without news; and seconds that workers get to end before they are
killed."""
_CORES_EACH = 4
"""Cores of one worker, with 'auto': about as many as one run uses well."""
_spawn = multiprocessing.get_context("spawn")


class ProcessProvider:
    """`pool.WorkerProvider` on this machine."""

    def __init__(self, size: int, device: str = "auto") -> None:
        """`device`: as in the settings; workers share out the GPUs unless it names one, or the cores."""
        self.size = size
        self._gpus = _gpus(device)
        self._cores = max(1, cores.available_cores() // size)
        self._woken, self._waker = _spawn.Pipe(duplex=False)

    def hire(self, number: int) -> Worker:
        """Start a process."""
        surroundings = {"OMP_NUM_THREADS": str(self._cores)}
        if self._gpus > 1:
            seen = os.environ.get("CUDA_VISIBLE_DEVICES", "").split(",")
            named = seen[number % self._gpus] if len(seen) >= self._gpus else str(number % self._gpus)
            surroundings["CUDA_VISIBLE_DEVICES"] = named
        return _Process(number, surroundings)

    def wait(self, workers: Sequence[Worker]) -> None:
        """Wait until a process has sent something or ended."""
        watched: list[Connection | int] = [self._woken]
        for worker in workers:
            assert isinstance(worker, _Process)
            watched += [worker.connection, worker.sentinel]
        wait(watched, _PAUSE_S)
        while self._woken.poll():
            self._woken.recv_bytes()

    def wake(self) -> None:
        """End `wait`."""
        with suppress(OSError):  # closed meanwhile
            self._waker.send_bytes(b".")

    def close(self, workers: Sequence[Worker]) -> None:
        """Give processes a moment to end, then kill them."""
        until = time.monotonic() + _GRACE_S
        for worker in workers:
            assert isinstance(worker, _Process)
            worker.wait_or_kill(max(0.0, until - time.monotonic()))
        self._waker.close()
        self._woken.close()


class _Process:
    """One process; see `pool.Worker`."""

    def __init__(self, number: int, surroundings: Mapping[str, str]) -> None:
        self.connection, other = _spawn.Pipe()
        self._process = _spawn.Process(
            target=_work, args=(other,), name=f"scenivid-worker-{number + 1}", daemon=True
        )
        with _environment(surroundings):
            self._process.start()
        other.close()
        self.sentinel = self._process.sentinel

    @property
    def pid(self) -> int | None:
        """Of the process."""
        return self._process.pid

    @property
    def alive(self) -> bool:
        return self._process.is_alive()

    def begin(self, task: Task, again: bool) -> None:
        with suppress(OSError):  # it has died: that is noticed later
            self.connection.send((task, again))

    def news(self) -> Sequence[Message]:
        found: list[Message] = []
        with suppress(OSError, EOFError):
            while self.connection.poll():
                found.append(self.connection.recv())
        return found

    def end(self, kill: bool = False) -> None:
        (self._process.kill if kill else self._process.terminate)()

    def wait_or_kill(self, seconds: float) -> None:
        """Wait so long for the end, then kill."""
        self._process.join(seconds)
        if self._process.is_alive():
            self._process.kill()
            self._process.join()
        self.connection.close()


def auto_worker_count(device: str = "auto") -> int:
    """How many workers 'auto' is: one for each GPU; without one, one for some cores."""
    return _gpus(device) or max(1, cores.available_cores() // _CORES_EACH)


def _gpus(device: str) -> int:
    """How many there are to share out."""
    if device not in ("auto", "cuda") or is_cpu(device) or resolve_device(device).type == "cpu":
        return 0
    return torch.cuda.device_count()


@contextmanager
def _environment(values: Mapping[str, str]) -> Iterator[None]:
    """What a process that is started inside finds in its environment."""
    before = {name: os.environ.get(name) for name in values}
    os.environ.update(values)
    try:
        yield
    finally:
        for name, value in before.items():
            if value is None:
                del os.environ[name]
            else:
                os.environ[name] = value


def _work(connection: Connection) -> None:
    """The life of a process: one task after the other, until nobody is there any more."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # it reaches all; who has started this one says what to do
    loaded = ModelCache()
    with suppress(EOFError, OSError, Cancelled), cancellable():
        while True:
            task, again = connection.recv()

            def tell(content: object) -> None:
                connection.send(Message(content))

            message = run_task(task, WorkerContext(loaded, tell, again))
            connection.send(message)
            if message.trouble is not None and message.trouble.kind == Cancelled.__name__:
                return
