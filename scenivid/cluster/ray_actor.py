"""One worker of a Ray cluster: the actor that runs on a node, and the driver's handles on it."""

from __future__ import annotations

import secrets
import socket
import threading
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from scenivid.cluster.pool import Message, Task, WorkerContext, picklable_error, run_task
from scenivid.engine.model_cache import ModelCache
from scenivid.errors import Cancelled, ConfigError, OutputError

_SHARED_STORAGE = "source and output must be on storage that all nodes share, under the same path"
_MAX_CONCURRENCY = 4
"""Calls that an actor serves at once: `keep_alive`, `run`, a repeated `run`, and one short call."""


class RayWorker:
    """A `pool.Worker` that is backed by a `WorkerActor`.

    An actor that is briefly unreachable is not dead: it continues with its part, which no other worker may
    write. So it counts as dead only when Ray says so, and unanswered calls are repeated. The actor may thus
    get a call twice: "The task may or may not have been executed" (`ray.exceptions.ActorUnavailableError`).
    """

    def __init__(self, ray: Any, options: Mapping[str, Any]) -> None:
        actor_class = ray.remote(WorkerActor)
        self.actor = actor_class.options(**options, max_restarts=0, max_concurrency=_MAX_CONCURRENCY).remote()
        self.run_call: Any = None
        self._ray = ray
        self._keep_alive_call = self.actor.keep_alive.remote()
        self._poll_call: Any = None
        self._run_arguments: tuple[int, Task, bool] | None = None
        self._task_count = self._received = 0

    @property
    def alive(self) -> bool:
        if not self._ray.wait([self._keep_alive_call], timeout=0)[0]:
            return True
        try:
            self._ray.get(self._keep_alive_call)
        except self._ray.exceptions.ActorUnavailableError:
            self._keep_alive_call = self.actor.keep_alive.remote()
            return True
        except self._ray.exceptions.RayError:
            pass
        return False

    def start(self, task: Task, is_retry: bool) -> None:
        self._task_count += 1
        self._run_arguments = self._task_count, task, is_retry
        self.run_call = self.actor.run.remote(*self._run_arguments)

    def poll(self) -> Sequence[Message]:
        ray = self._ray
        messages: list[Message] = []
        self._poll_call = self._poll_call or self.actor.poll.remote(self._received)
        if ray.wait([self._poll_call], timeout=0)[0]:
            call, self._poll_call = self._poll_call, None
            with suppress(ray.exceptions.RayActorError):
                messages += ray.get(call)
        if self.run_call is not None and not messages and ray.wait([self.run_call], timeout=0)[0]:
            try:
                ray.get(self.run_call)  # only errors matter, since the result arrives as a message
            except ray.exceptions.ActorUnavailableError:
                assert self._run_arguments is not None
                self.run_call = self.actor.run.remote(*self._run_arguments)
            except ray.exceptions.RayActorError:
                pass  # `alive` reports it
            except Exception as exc:  # the actor could not even receive the task
                return [Message(done=True, error=picklable_error(exc))]
        self._received += len(messages)
        if any(message.done for message in messages):
            self.run_call = None
        return messages

    def stop(self, kill: bool = False) -> None:
        with suppress(Exception):  # it may be dead
            if kill:
                self._ray.kill(self.actor)
            else:
                self.actor.stop.remote()


class PendingWorker:
    """A requested actor. It becomes a worker once it has started and shown that it sees the same storage."""

    def __init__(
        self,
        ray: Any,
        options: Mapping[str, Any],
        sources: Sequence[tuple[Path, int | None]],
        folder: Path,
        timeout_s: float,
    ) -> None:
        """Request an actor, which must start within `timeout_s`. `sources` are paths with their sizes.

        Raises:
            OutputError: the output folder can't be written.
        """
        self._ray, self._folder = ray, folder
        self._timeout_s, self._deadline = timeout_s, time.monotonic() + timeout_s
        token = secrets.token_hex(8)
        self._probe = folder / f".scenivid-{token}"
        self._reply = folder / f".scenivid-{token}-seen"
        try:
            self._probe.write_text(token)
        except OSError as exc:
            raise OutputError(f"{folder} can't be written: {exc.strerror or exc}") from exc
        self._worker = RayWorker(ray, options)
        self._check_arguments = list(sources), self._probe, self._reply, token
        self._check_call = self._worker.actor.check_storage.remote(*self._check_arguments)

    def get(self, wait: bool = False) -> RayWorker | None:
        """Return the worker, or None while the cluster has not scheduled it yet.

        Raises:
            ConfigError: it can't be started, or has not started in time.
            OutputError: its node doesn't see the same storage.
        """
        timeout = max(0.0, self._deadline - time.monotonic()) if wait else 0
        try:
            problem = self._ray.get(self._check_call, timeout=timeout)
        except self._ray.exceptions.ActorUnavailableError:
            self._check_call = self._worker.actor.check_storage.remote(*self._check_arguments)
            return self.get(wait)
        except self._ray.exceptions.GetTimeoutError as exc:
            if time.monotonic() < self._deadline:
                return None
            self.cancel()
            raise ConfigError(
                f"the cluster has not started a worker in {self._timeout_s:g} s: "
                "is it busy with other work, or are scenivid and Ray missing on a node?"
            ) from exc
        except self._ray.exceptions.RayError as exc:
            self.cancel()
            raise ConfigError(f"a worker can't start: {str(exc).strip().splitlines()[-1]}") from exc
        if not problem and not self._reply.exists():
            problem = f"what a node wrote into {self._folder} is not visible on this machine"
        if problem:
            self.cancel()
            raise OutputError(f"{problem}: {_SHARED_STORAGE}")
        self._remove_probe_files()
        return self._worker

    def cancel(self) -> None:
        self._worker.stop(kill=True)
        self._remove_probe_files()

    def _remove_probe_files(self) -> None:
        for path in self._probe, self._reply:
            with suppress(OSError):
                path.unlink()


class WorkerActor:
    """The Ray actor that runs tasks on a node. Its methods are idempotent, since calls may be repeated."""

    def __init__(self) -> None:
        self._cache = ModelCache()
        self._outbox: list[Message] = []
        self._acknowledged = self._last_task = 0
        self._lock = threading.Lock()
        self._stopped = False

    def keep_alive(self) -> None:
        """Block forever, so that the failure of this call signals the death of the actor."""
        threading.Event().wait()

    def run(self, number: int, task: Task, is_retry: bool) -> None:
        """Run a task unless its `number`, from 1, has already been run. `poll` returns its messages."""

        def send(value: object) -> None:
            if self._stopped:
                raise Cancelled
            self._outbox.append(Message(value))

        with self._lock:
            if number > self._last_task:
                self._last_task = number
                self._outbox.append(run_task(task, WorkerContext(self._cache, send, is_retry)))

    def poll(self, received: int) -> list[Message]:
        """Discard the first `received` messages, which the driver already has, and return the rest."""
        del self._outbox[: max(0, received - self._acknowledged)]
        self._acknowledged = max(received, self._acknowledged)
        return self._outbox[:]

    def stop(self) -> None:
        """Cancel the task the next time that it sends a message."""
        self._stopped = True

    def check_storage(
        self, sources: list[tuple[Path, int | None]], probe: Path, reply: Path, token: str
    ) -> str:
        """Check that this node sees the driver's sources and output folder; return the problem, or ""."""
        node = socket.gethostname()
        for path, size in sources:
            if not path.exists() or size_of(path) != size:
                return f"the node {node} doesn't see the same {path} as this machine"
        try:
            if probe.read_text() != token:
                return f"the node {node} sees a different {probe.parent}"
            reply.write_text(token)
        except OSError as exc:
            return f"the node {node} can't use {probe.parent} ({exc.strerror})"
        return ""


def size_of(path: Path) -> int | None:
    """Return the size of a file in bytes, or None for a folder."""
    return path.stat().st_size if path.is_file() else None
