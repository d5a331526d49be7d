"""Workers that are local processes, each with one GPU or with its part of the CPU cores."""

from __future__ import annotations

import multiprocessing
import os
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from multiprocessing.connection import Connection, wait

from scenivid.cluster.pool import Message, Task, Worker, WorkerContext, run_task
from scenivid.engine.model_cache import ModelCache
from scenivid.errors import Cancelled
from scenivid.machine import cores
from scenivid.machine.child_environment import thread_variables
from scenivid.machine.devices import is_cpu, resolve_device
from scenivid.machine.lazy import torch
from scenivid.machine.signals import cancellable, ignore_keyboard_signals

_WAIT_TIMEOUT_S = 1.0
_GRACE_S = 0.8
"""Seconds that workers get to exit before they are killed."""
_CORES_PER_WORKER = 4
"""Cores for each worker with `--workers auto`: about as many as one run uses efficiently."""
_multiprocessing = multiprocessing.get_context("spawn")


class ProcessProvider:
    """A `pool.WorkerProvider` of local processes, which divide the GPUs unless `device` names one."""

    def __init__(self, size: int, device: str = "auto") -> None:
        self.size = size
        self._gpus = _gpu_count(device)
        self._cores = max(1, cores.available_cores() // size)
        self._wake_reader, self._wake_writer = _multiprocessing.Pipe(duplex=False)

    def spawn(self, slot: int) -> Worker:
        environment = thread_variables(self._cores)
        if self._gpus > 1:
            visible, gpu = os.environ.get("CUDA_VISIBLE_DEVICES", "").split(","), slot % self._gpus
            environment["CUDA_VISIBLE_DEVICES"] = visible[gpu] if len(visible) >= self._gpus else str(gpu)
        return _ProcessWorker(slot, environment)

    def wait(self, workers: Sequence[Worker]) -> None:
        handles: list[Connection | int] = [self._wake_reader]
        for worker in workers:
            assert isinstance(worker, _ProcessWorker)
            handles += [worker.connection, worker.process.sentinel]
        wait(handles, _WAIT_TIMEOUT_S)
        while self._wake_reader.poll():
            self._wake_reader.recv_bytes()

    def wake(self) -> None:
        with suppress(OSError):  # the provider may have been closed
            self._wake_writer.send_bytes(b".")

    def close(self, workers: Sequence[Worker]) -> None:
        deadline = time.monotonic() + _GRACE_S
        for worker in workers:
            assert isinstance(worker, _ProcessWorker)
            worker.process.join(max(0.0, deadline - time.monotonic()))
            if worker.alive:
                worker.process.kill()
                worker.process.join()
            worker.connection.close()
        self._wake_writer.close()
        self._wake_reader.close()


class _ProcessWorker:
    def __init__(self, slot: int, environment: Mapping[str, str]) -> None:
        self.connection, child_end = _multiprocessing.Pipe()
        self.process = _multiprocessing.Process(
            target=_serve, args=(child_end,), name=f"scenivid-worker-{slot + 1}", daemon=True
        )
        with _temporary_environment(environment):
            self.process.start()
        child_end.close()

    @property
    def alive(self) -> bool:
        return self.process.is_alive()

    def start(self, task: Task, is_retry: bool) -> None:
        with suppress(OSError):  # the process has died, which the pool notices later
            self.connection.send((task, is_retry))

    def poll(self) -> Sequence[Message]:
        messages: list[Message] = []
        with suppress(OSError, EOFError):
            while self.connection.poll():
                messages.append(self.connection.recv())
        return messages

    def stop(self, kill: bool = False) -> None:
        (self.process.kill if kill else self.process.terminate)()


def auto_worker_count(device: str = "auto") -> int:
    """Return the number of workers for `--workers auto`: one per GPU, or without any, one per four cores."""
    return _gpu_count(device) or max(1, cores.available_cores() // _CORES_PER_WORKER)


def _gpu_count(device: str) -> int:
    """Return the number of CUDA GPUs to divide among workers; 0 if `device` is a specific one or the CPU."""
    if device not in ("auto", "cuda") or is_cpu(device) or resolve_device(device).type == "cpu":
        return 0
    return torch.cuda.device_count()


@contextmanager
def _temporary_environment(values: Mapping[str, str]) -> Iterator[None]:
    previous = {name: os.environ.get(name) for name in values}
    os.environ.update(values)
    try:
        yield
    finally:
        for name, value in previous.items():
            if value is None:
                del os.environ[name]
            else:
                os.environ[name] = value


def _serve(connection: Connection) -> None:
    """The main function of a worker process: run tasks until the connection closes or one is cancelled."""
    ignore_keyboard_signals()
    cache = ModelCache()
    with suppress(EOFError, OSError, Cancelled), cancellable():
        while True:
            task, is_retry = connection.recv()
            context = WorkerContext(cache, lambda value: connection.send(Message(value)), is_retry)
            message = run_task(task, context)
            connection.send(message)
            if isinstance(message.error, Cancelled):
                return
