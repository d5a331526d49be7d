"""Short tasks of the page (`background_run`), in a child each; forgotten when the server ends.

Each kind has workers of its own: to show what is finished never waits for somebody's preview.
"""

from __future__ import annotations

import json
import shutil
import threading
import time
from collections.abc import Callable, Mapping
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any, Literal

from scenivid.errors import InputError, one_line
from scenivid.ui.storage import new_id
from scenivid.ui.work.child import Child, Spawn
from scenivid.ui.work.runner import ChildRunner

_MAX_TASKS = 100
"""Finished tasks that can still be asked for; older ones are dropped with their previews."""
_WORKERS = {"views": 2, "moving": 2, "learning": 1, "flicker": 1, "wipe": 1, "upright": 1}
"""Tasks of a kind that are done at the same time."""
_TRANSIENT = ("moving", "learning")
"""Kinds that only concern the current view: a new task ends the last one, and each has its own folder."""
ABANDON_S = 30.0
"""Seconds after which a `watched` task ends if nobody asks for its state."""


@dataclass(frozen=True)
class BackgroundTask:
    """One task, and how it stands."""

    id: str
    user: str
    kind: str
    """One of `_WORKERS`."""
    key: str
    """What it is for: the same thing isn't made twice."""
    folder: Path
    """Where it puts what it makes."""
    values: Mapping[str, Any]
    state: Literal["queued", "running", "stopped", "failed", "done"] = "queued"
    error: str | None = None
    progress: Mapping[str, Any] | None = None
    watched: bool = False
    """Whether the task ends when no open page asks for it any more."""
    asked: float = 0.0
    """When somebody last asked, by the clock."""
    before: int = 0
    """Tasks of its kind that are ahead in the queue."""

    def as_json(self) -> dict[str, Any]:
        """Plain values, for the API."""
        values = asdict(self)
        return {name: values[name] for name in ("id", "kind", "state", "error", "progress", "before")}


class BackgroundTasks(ChildRunner):
    """Runs tasks. All methods may be called from any thread."""

    def __init__(self, begin: Spawn = Child, clock: Callable[[], float] = time.monotonic) -> None:
        """`begin` starts a child; `clock` gives seconds."""
        threads = [
            threading.Thread(target=self._serve, args=(kind,), name=f"scenivid-{kind}-{index}", daemon=True)
            for kind, count in _WORKERS.items()
            for index in range(count)
        ]
        super().__init__(begin, threads)
        self._clock = clock
        self._known: dict[str, BackgroundTask] = {}

    def submit(
        self,
        user: str,
        kind: str,
        key: str,
        folder: Path,
        values: Mapping[str, Any],
        watched: bool = False,
        made: bool = False,
    ) -> BackgroundTask:
        """Start a task, unless the same thing is done or in progress already.

        A user's older previews, and tasks that follow painted frames, are stopped: nobody wants them now.

        Args:
            user: who wants it.
            kind: one of `_WORKERS`.
            key: what it is for.
            folder: where it is put; what is passing gets a folder of its own there.
            values: for the task.
            watched: end it when nobody asks how it stands.
            made: it is there already, and only to be remembered.
        """
        with self._changed:
            for task in self._known.values():
                same = (task.user, task.kind, task.key) == (user, kind, key)
                if same and task.state in ("queued", "running", "done") and not self._stopping(task):
                    return self._keep_alive(task)
            if kind in _TRANSIENT:
                for task in list(self._known.values()):
                    if (task.user, task.kind) == (user, kind) and task.state in ("queued", "running"):
                        self._stop(task)
            state: Literal["done", "queued"] = "done" if made else "queued"
            number = new_id()
            folder = folder / number if kind in _TRANSIENT else folder
            task = BackgroundTask(
                number, user, kind, key, folder, values, state, watched=watched, asked=self._clock()
            )
            self._known[task.id] = task
            self._forget()
            self._changed.notify_all()
            return task

    def get(self, user: str, number: str) -> BackgroundTask:
        """A user's task.

        Raises:
            InputError: no such task.
        """
        with self._changed:
            task = self._known.get(number)
            if task is None or task.user != user:
                raise InputError(f"no preview {number!r}: previews are discarded when the server restarts")
            return self._keep_alive(task)

    def cancel(self, user: str, number: str) -> BackgroundTask:
        """Stop a task; nothing happens to one that has ended.

        Raises:
            InputError: no such task.
        """
        with self._changed:
            self._stop(self.get(user, number))
            return self._known[number]

    def _keep_alive(self, task: BackgroundTask) -> BackgroundTask:
        """Note that somebody asks for it."""
        waiting = [one.id for one in self._known.values() if (one.kind, one.state) == (task.kind, "queued")]
        before = waiting.index(task.id) if task.id in waiting else 0
        self._known[task.id] = replace(task, asked=self._clock(), before=before)
        return self._known[task.id]

    def _stopping(self, task: BackgroundTask) -> bool:
        return task.state == "running" and task.id in self._stop_requested

    def _abandoned(self, task: BackgroundTask) -> bool:
        return task.watched and self._clock() - task.asked > ABANDON_S

    def _stop(self, task: BackgroundTask) -> None:
        if task.state == "queued":
            self._known[task.id] = replace(task, state="stopped")
        elif task.state == "running":
            self._stop_requested.add(task.id)
            if child := self._children.get(task.id):
                child.stop()

    def _forget(self) -> None:
        """Drop the oldest that have ended, with what a preview made."""
        ended = [task for task in self._known.values() if task.state not in ("queued", "running")]
        for task in ended[: max(0, len(self._known) - _MAX_TASKS)]:
            del self._known[task.id]
            if task.kind in _TRANSIENT:
                shutil.rmtree(task.folder, ignore_errors=True)

    def _serve(self, kind: str) -> None:
        while (task := self._next(kind)) is not None:
            try:
                state, error = self._run(task)
            except Exception as exc:  # the next one has its turn
                state, error = "failed", one_line(exc)
            if task.kind in _TRANSIENT and state != "done":
                shutil.rmtree(task.folder, ignore_errors=True)
            with self._changed:
                self._known[task.id] = replace(
                    self._known[task.id],
                    state=state,  # type: ignore[arg-type]
                    error=error,
                )

    def _next(self, kind: str) -> BackgroundTask | None:
        with self._changed:
            while not self._closing:
                for task in list(self._known.values()):
                    if (task.kind, task.state) != (kind, "queued"):
                        continue
                    if self._abandoned(task):
                        self._stop(task)
                        continue
                    self._known[task.id] = replace(task, state="running")
                    return task
                self._changed.wait()
            return None

    def _run(self, task: BackgroundTask) -> tuple[str, str | None]:
        task.folder.mkdir(parents=True, exist_ok=True)
        with self._changed:
            if task.id in self._stop_requested or self._closing:
                return "stopped", None
            arguments = [task.kind, json.dumps({**task.values, "folder": str(task.folder)})]
            log = task.folder / f"{task.kind}.log.jsonl"
            child = self._begin(arguments, task.folder / f"{task.kind}.out", log, log.with_suffix(".lock"))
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

    def _progress(self, number: str, values: dict[str, Any]) -> None:
        with self._changed:
            task = self._known[number] = replace(self._known[number], progress=values)
            if self._abandoned(task):
                self._stop(task)
