"""Schedules short tasks, such as video previews, in child processes. They don't survive a server restart.

Each kind has its own workers, so that viewing a finished job never waits for somebody's preview.
"""

from __future__ import annotations

import json
import os
import shutil
import threading
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from scenivid.errors import InputError, one_line
from scenivid.ui.storage import new_id
from scenivid.ui.work.child import Child, ChildRunner, Spawn
from scenivid.ui.work.jobs import JobState

_MAX_TASKS = 100
"""Tasks whose state is kept; older finished ones are dropped, with their previews."""
_WORKERS = {
    "views": 2, "moving": 2, "learning": 1, "sheets": 1, "locating": 1, "following": 1,
    "flicker": 1, "export": 1, "wipe": 1, "upright": 1,
}  # fmt: skip
"""Concurrent tasks of each kind. The API calls a video preview "moving", and propagation "learning"."""
_TRANSIENT = ("moving", "learning", "sheets", "locating", "following")
"""Kinds that only concern the current view: a new task ends the last one, and each has its own folder."""
ABANDON_S = 30.0
"""Seconds after which a `watched` task is stopped if nobody polls its state."""


@dataclass(frozen=True)
class BackgroundTask:
    """A short piece of work outside the job queue, such as a video preview, and its current state."""

    id: str
    user: str
    kind: str
    """One of `_WORKERS`."""
    key: str
    """Identifies the task's input, so that the same work is not done twice."""
    folder: Path
    """Where its output is written."""
    values: Mapping[str, Any]
    state: JobState = "queued"
    error: str | None = None
    progress: Mapping[str, Any] | None = None
    watched: bool = False
    """Whether the task is stopped when nobody polls it any more."""
    polled_at: float = 0.0
    """When its state was last polled, in seconds of the scheduler's clock."""
    before: int = 0
    """Tasks of its kind that are ahead in the queue."""

    def as_json(self) -> dict[str, Any]:
        return {name: getattr(self, name) for name in ("id", "kind", "state", "error", "progress", "before")}


class BackgroundTasks(ChildRunner):
    """Runs video previews and other short tasks in child processes. It is thread-safe."""

    def __init__(self, spawn: Spawn = Child, clock: Callable[[], float] = time.monotonic) -> None:
        """`spawn` starts a child process, and `clock` returns seconds."""
        threads = [
            threading.Thread(target=self._serve, args=(kind,), name=f"scenivid-{kind}-{index}", daemon=True)
            for kind, count in _WORKERS.items()
            for index in range(count)
        ]
        super().__init__(spawn, threads)
        self._clock = clock
        self._tasks: dict[str, BackgroundTask] = {}

    def submit(
        self,
        user: str,
        kind: str,
        key: str,
        folder: Path,
        values: Mapping[str, Any],
        watched: bool = False,
        done: bool = False,
        prepare: Callable[[Path], None] | None = None,
    ) -> BackgroundTask:
        """Start a task, unless one with the same key is queued, running or done.

        A new task of a transient kind stops the user's older one, which is obsolete. The arguments are the
        fields of `BackgroundTask`; those kinds get their own subfolder of `folder`. With `done`, the
        output exists already and the task is only recorded. `prepare` writes input files into its folder.
        """
        with self._changed:
            for task in self._tasks.values():
                same = (task.user, task.kind, task.key) == (user, kind, key)
                stopping = task.state == "running" and task.id in self._stop_requested
                if same and task.state in ("queued", "running", "done") and not stopping:
                    return self._keep_alive(task)
            if kind in _TRANSIENT:
                for task in list(self._tasks.values()):
                    if (task.user, task.kind) == (user, kind) and task.state in ("queued", "running"):
                        self._stop(task)
            state: JobState = "done" if done else "queued"
            task_id = new_id()
            folder = folder / task_id if kind in _TRANSIENT else folder
            if prepare is not None:
                folder.mkdir(parents=True, exist_ok=True)
                prepare(folder)
            task = BackgroundTask(
                task_id, user, kind, key, folder, values, state, watched=watched, polled_at=self._clock()
            )
            self._tasks[task.id] = task
            self._prune()
            self._changed.notify_all()
            return task

    def get(self, user: str, task_id: str) -> BackgroundTask:
        """Return a user's task and reset its idle timeout; raise `InputError` if there is no such task."""
        with self._changed:
            task = self._tasks.get(task_id)
            if task is None or task.user != user:
                raise InputError(f"no preview {task_id!r}: previews are discarded when the server restarts")
            return self._keep_alive(task)

    def cancel(self, user: str, task_id: str) -> BackgroundTask:
        """Stop a task unless it has ended; raise `InputError` if there is no such task."""
        with self._changed:
            self._stop(self.get(user, task_id))
            return self._tasks[task_id]

    def _keep_alive(self, task: BackgroundTask) -> BackgroundTask:
        """Record that the task was polled, and update its position in the queue."""
        waiting = [
            other.id for other in self._tasks.values() if (other.kind, other.state) == (task.kind, "queued")
        ]
        before = waiting.index(task.id) if task.id in waiting else 0
        self._tasks[task.id] = replace(task, polled_at=self._clock(), before=before)
        return self._tasks[task.id]

    def _abandoned(self, task: BackgroundTask) -> bool:
        return task.watched and self._clock() - task.polled_at > ABANDON_S

    def _stop(self, task: BackgroundTask) -> None:
        if task.state == "queued":
            self._tasks[task.id] = replace(task, state="stopped")
            if task.kind in _TRANSIENT:
                shutil.rmtree(task.folder, ignore_errors=True)
        elif task.state == "running":
            self._request_stop(task.id)

    def _prune(self) -> None:
        """Drop the oldest finished tasks beyond `_MAX_TASKS`, with their preview files."""
        ended = [task for task in self._tasks.values() if task.state not in ("queued", "running")]
        for task in ended[: max(0, len(self._tasks) - _MAX_TASKS)]:
            del self._tasks[task.id]
            if task.kind in _TRANSIENT:
                shutil.rmtree(task.folder, ignore_errors=True)

    def _serve(self, kind: str) -> None:
        while (task := self._next(kind)) is not None:
            try:
                state, error = self._run(task)
            except Exception as exc:  # the worker must survive for the next task
                state, error = "failed", one_line(exc)
            if task.kind in _TRANSIENT and state != "done":
                shutil.rmtree(task.folder, ignore_errors=True)
            with self._changed:
                self._tasks[task.id] = replace(self._tasks[task.id], state=state, error=error)

    def _next(self, kind: str) -> BackgroundTask | None:
        with self._changed:
            while not self._closing:
                for task in list(self._tasks.values()):
                    if (task.kind, task.state) != (kind, "queued"):
                        continue
                    if self._abandoned(task):
                        self._stop(task)
                        continue
                    self._tasks[task.id] = replace(task, state="running")
                    return task
                self._changed.wait()
            return None

    def _run(self, task: BackgroundTask) -> tuple[JobState, str | None]:
        task.folder.mkdir(parents=True, exist_ok=True)
        with self._changed:
            if task.id in self._stop_requested or self._closing:
                return "stopped", None
            arguments = [task.kind, json.dumps({**task.values, "folder": task.folder}, default=os.fspath)]
            log = task.folder / f"{task.kind}.log.jsonl"
            child = self._spawn(arguments, task.folder / f"{task.kind}.out", log, log.with_suffix(".lock"))
            self._children[task.id] = child
        try:
            status = child.follow(lambda values: self._progress(task.id, values))
        finally:
            with self._changed:
                del self._children[task.id]
        if status == 0:
            return "done", None
        if task.id in self._stop_requested:
            return "stopped", None
        return "failed", child.error or f"exited with status {status}"

    def _progress(self, task_id: str, values: dict[str, Any]) -> None:
        with self._changed:
            task = self._tasks[task_id] = replace(self._tasks[task_id], progress=values)
            if self._abandoned(task):
                self._stop(task)
