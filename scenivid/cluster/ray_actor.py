"""One worker of a Ray cluster: the actor on its node, and what stands for it here."""

from __future__ import annotations

import os
import secrets
import socket
import threading
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from scenivid.cluster.tasks import Message, RemoteError, Task, WorkerContext, run_task
from scenivid.engine.model_cache import ModelCache
from scenivid.errors import Cancelled, ConfigError, OutputError

_SHARED = "source and output must be on storage that all nodes share, under the same path"
_METHODS_AT_ONCE = 4
"""Calls that an actor serves at once: `live`, `run_task`, a repeated `run_task`, and a short one."""


class RayWorker:
    """One actor, as seen from here; see `pool.Worker`.

    One that can't be reached for a moment isn't dead, and goes on with its part: nobody else may write it. So
    only Ray's word counts, and what had no answer is asked again. The actor may then be asked twice: "The
    task may or may not have been executed", says `ray.exceptions.ActorUnavailableError`.
    """

    def __init__(self, ray: Any, options: Mapping[str, Any]) -> None:
        held = {"max_restarts": 0, "max_concurrency": _METHODS_AT_ONCE}
        self.actor = ray.remote(WorkerActor).options(**options, **held).remote()
        self.running: Any = None
        self._ray = ray
        self._life = self.actor.live.remote()
        self._task: tuple[int, Task, bool] | None = None
        self._tasks = self._heard = 0
        self._asked: Any = None

    @property
    def alive(self) -> bool:
        """Whether Ray hasn't said that it died."""
        if not self._ray.wait([self._life], timeout=0)[0]:
            return True
        try:
            self._ray.get(self._life)
        except self._ray.exceptions.ActorUnavailableError:
            self._life = self.actor.live.remote()
            return True
        except self._ray.exceptions.RayError:
            pass
        return False

    def begin(self, task: Task, again: bool) -> None:
        self._tasks += 1
        self._task = self._tasks, task, again
        self.running = self.actor.perform.remote(*self._task)

    def news(self) -> Sequence[Message]:
        ray = self._ray
        found: list[Message] = []
        self._asked = self._asked or self.actor.news.remote(self._heard)
        if ray.wait([self._asked], timeout=0)[0]:
            asked, self._asked = self._asked, None
            with suppress(ray.exceptions.RayActorError):
                found += ray.get(asked)
        if self.running is not None and not found and ray.wait([self.running], timeout=0)[0]:
            try:
                ray.get(self.running)  # only errors matter: what it has to say comes as news
            except ray.exceptions.ActorUnavailableError:
                assert self._task is not None
                self.running = self.actor.perform.remote(*self._task)
            except ray.exceptions.RayActorError:
                pass  # `alive` says so
            except Exception as exc:  # it could not even take the task
                return [Message(done=True, trouble=RemoteError.of(exc))]
        self._heard += len(found)
        if any(message.done for message in found):
            self.running = None
        return found

    def end(self, kill: bool = False) -> None:
        with suppress(Exception):  # it may be dead
            if kill:
                self._ray.kill(self.actor)
            else:
                self.actor.stop.remote()


class PendingWorker:
    """An actor that was asked for: a worker, once it runs and has shown that it sees the same storage."""

    def __init__(
        self,
        ray: Any,
        options: Mapping[str, Any],
        sources: Sequence[tuple[Path, int | None]],
        folder: Path | None,
        patience_s: float,
    ) -> None:
        """`sources` with their sizes; `patience_s` is how long the cluster may take to start it.

        Raises:
            OutputError: the folder can't be written.
        """
        self._ray, self._folder = ray, folder
        self._patience_s, self._until = patience_s, time.monotonic() + patience_s
        token = secrets.token_hex(8)
        self._mark = None if folder is None else folder / f".scenivid-{token}"
        self._reply = None if folder is None else folder / f".scenivid-{token}-seen"
        try:
            if self._mark is not None:
                self._mark.write_text(token)
        except OSError as exc:
            raise OutputError(f"{folder} can't be written: {exc.strerror or exc}") from exc
        self._worker = RayWorker(ray, options)
        self._question = list(sources), self._mark, self._reply, token
        self._seen = self._worker.actor.sees.remote(*self._question)

    def worker(self, wait: bool = False) -> RayWorker | None:
        """The worker; None while the cluster still looks for room.

        Raises:
            ConfigError: it can't be started, or not in time.
            OutputError: it sees other storage.
        """
        try:
            wrong = self._ray.get(self._seen, timeout=max(0.0, self._until - time.monotonic()) if wait else 0)
        except self._ray.exceptions.ActorUnavailableError:
            self._seen = self._worker.actor.sees.remote(*self._question)
            return self.worker(wait)
        except self._ray.exceptions.GetTimeoutError as exc:
            if time.monotonic() < self._until:
                return None
            self.drop()
            raise ConfigError(
                f"the cluster has not started a worker in {self._patience_s:g} s: "
                "is it busy with other work, or are scenivid and Ray missing on a node?"
            ) from exc
        except self._ray.exceptions.RayError as exc:
            self.drop()
            raise ConfigError(f"a worker can't start: {str(exc).strip().splitlines()[-1]}") from exc
        if not wrong and self._reply is not None and not self._reply.exists():
            wrong = f"what a node wrote into {self._folder} is not visible on this machine: {_SHARED}"
        if wrong:
            self.drop()
            raise OutputError(wrong)
        self._tidy()
        return self._worker

    def drop(self) -> None:
        """Release the actor."""
        self._worker.end(kill=True)
        self._tidy()

    def _tidy(self) -> None:
        for path in (self._mark, self._reply):
            if path is not None:
                with suppress(OSError):
                    path.unlink(missing_ok=True)


class WorkerActor:
    """The actor itself, on its node. Each method may be called again with the same arguments; see `RayWorker`."""

    def __init__(self) -> None:
        self._loaded = ModelCache()
        self._said: list[Message] = []
        self._forgotten = self._begun = 0
        self._working = threading.Lock()
        self._stopped = False

    def live(self) -> None:
        """Return never: the call ends with the actor."""
        threading.Event().wait()

    def perform(self, number: int, task: Task, again: bool) -> None:
        """Do a task, the `number`th from 1; what there is to say goes to `news`."""

        def tell(content: object) -> None:
            if self._stopped:
                raise Cancelled
            self._said.append(Message(content))

        with self._working:
            if number > self._begun:
                self._begun = number
                self._said.append(run_task(task, WorkerContext(self._loaded, tell, again)))

    def news(self, heard: int) -> list[Message]:
        """Messages after the first `heard`, which are dropped."""
        del self._said[: max(0, heard - self._forgotten)]
        self._forgotten = max(heard, self._forgotten)
        return self._said[:]

    def stop(self) -> None:
        """End the task the next time it sends a message."""
        self._stopped = True

    def sees(
        self, sources: list[tuple[Path, int | None]], mark: Path | None, reply: Path | None, token: str
    ) -> str:
        """What is wrong with the storage as this node sees it; empty if nothing is."""
        node = socket.gethostname()
        for path, size in sources:
            if not path.exists() or size_of(path) != size:
                return f"the node {node} doesn't see the same {path} as this machine: {_SHARED}"
        try:
            if mark is not None and reply is not None:
                if mark.read_text() != token:
                    return f"the node {node} sees a different {mark.parent}: {_SHARED}"
                reply.write_text(token)
        except OSError as exc:
            assert mark is not None
            return f"the node {node} can't use {mark.parent} ({exc.strerror}): {_SHARED}"
        return ""

    def pid(self) -> int:
        """ID of the actor's process."""
        return os.getpid()


def size_of(path: Path) -> int | None:
    """Bytes of a file; None for a folder."""
    return path.stat().st_size if path.is_file() else None
