"""The queue of jobs: some run at once, each in a child process; it survives a restart of the server."""

from __future__ import annotations

import contextlib
import logging
import threading
import time
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

from scenivid.errors import ConfigError, ScenividError, one_line
from scenivid.ui.choices import NO_FILES, PAINTED, Choices, Files
from scenivid.ui.sources import SourceFile
from scenivid.ui.storage import strip_folders
from scenivid.ui.work.child import Child, Process, Spawn
from scenivid.ui.work.jobs import LOG, REPORT, JobStore, UiJob, new_job, no_job, transition
from scenivid.ui.work.propagation import copy_keyframes
from scenivid.ui.work.runner import ChildRunner

MAX_QUEUED = 200
"""Jobs that a user may have waiting."""
UNDO_S = 3600.0
"""Seconds for which a removed job can be restored."""
_log = logging.getLogger(__name__)


class Queue(ChildRunner):
    """Runs jobs, oldest first, and takes turns between users. All methods may be called from any thread.

    Jobs that run when it is closed go on when the next server starts.
    """

    def __init__(
        self,
        jobs: JobStore,
        at_once: int = 1,
        device: str = "auto",
        clock: Callable[[], float] = time.time,
        begin: Spawn = Child,
    ) -> None:
        """Take up what an earlier server has left: what was running is queued again.

        Args:
            jobs: where they are kept.
            at_once: jobs that run at the same time.
            device: for `--device`.
            clock: seconds since 1970.
            begin: starts a child.
        """
        threads = [
            threading.Thread(target=self._serve, name=f"scenivid-jobs-{index}", daemon=True)
            for index in range(at_once)
        ]
        super().__init__(begin, threads)
        self.jobs = jobs
        self._device, self._clock = device, clock
        self._known = {job.id: self._recovered(job) for job in jobs.load()}
        self._removed: dict[str, tuple[UiJob, float]] = {}
        self._served: dict[str, float] = {}
        """When each user's last job began."""

    def submit(
        self,
        user: str,
        source: SourceFile,
        choices: Choices,
        pictures: tuple[Path, ...] = (),
        files: Files = NO_FILES,
    ) -> UiJob:
        """Queue a job.

        Args:
            user: whose it is.
            source: what is stylized.
            choices: how.
            pictures: the painted frames that `choices` names.
            files: the sky and the mask that it names.

        Raises:
            ConfigError: it can't be done, or too many wait.
            OutputError: it can't be written down.
        """
        with self._changed:
            own = [job for job in self._known.values() if job.user == user]
            if sum(job.state == "queued" for job in own) >= MAX_QUEUED:
                raise ConfigError(f"{MAX_QUEUED} jobs are waiting already: cancel some first")
            number = max((job.number for job in [*own, *self.removed(user)]), default=0) + 1
            job = new_job(user, number, source, choices, self._clock(), pictures, files)
            self._keep(job)
            return job

    def get(self, user: str, number: str) -> UiJob:
        """A user's job.

        Raises:
            InputError: no such job.
        """
        with self._changed:
            job = self._known.get(number)
        if job is None or job.user != user:
            raise no_job(number)
        return job

    def all(self, user: str) -> list[UiJob]:
        """A user's jobs, newest first."""
        with self._changed:
            own = [job for job in self._known.values() if job.user == user]
        return sorted(own, key=lambda job: -job.number)

    def finished(self) -> list[UiJob]:
        """Everybody's jobs that are done."""
        with self._changed:
            return [job for job in self._known.values() if job.state == "done"]

    def files(self) -> set[Path]:
        """Every file that a job was made from."""
        with self._changed:
            removed = [job for job, _ in self._removed.values()]
            every = [*self._known.values(), *removed]
            return {path for job in every for path in (job.source_path, *job.pictures, *job.files.values())}

    def cancel(self, user: str, number: str) -> UiJob:
        """Stop a job; `resume` goes on with it.

        Raises:
            InputError: no such job.
            ConfigError: it has ended.
        """
        with self._changed:
            job = self.get(user, number)
            if job.state == "running":
                self._stop_requested.add(job.id)
                if child := self._children.get(job.id):
                    child.stop()
                return job
            return self._keep(transition(job, "stopped", finished=self._clock()))

    def resume(self, user: str, number: str) -> UiJob:
        """Queue a job again that was stopped or has failed; it goes on where it was.

        Raises:
            InputError: no such job.
            ConfigError: it isn't stopped.
        """
        with self._changed:
            job = self.get(user, number)
            return self._keep(transition(job, "queued", finished=None, error=None))

    def remove(self, user: str, number: str, undo: bool = False) -> None:
        """Forget a job and its result; with `undo`, `restore` brings it back for a while.

        Raises:
            InputError: no such job.
            ConfigError: it runs.
        """
        with self._changed:
            job = self.get(user, number)
            if job.state == "running":
                raise ConfigError(f"job {job.number} is running: cancel it first")
            del self._known[job.id]
            if undo:
                self.jobs.mark(job, removed=True)
                self._removed[job.id] = (job, self._clock())
            else:
                self.jobs.remove(job)

    def restore(self, user: str, number: str) -> UiJob:
        """Bring back a job that was removed.

        Raises:
            InputError: it is gone for good.
        """
        with self._changed:
            job, _ = self._removed.get(number, (None, 0.0))
            if job is None or job.user != user:
                raise no_job(number)
            del self._removed[number]
            self.jobs.mark(job, removed=False)
            return self._keep(job)

    def removed(self, user: str) -> list[UiJob]:
        """What `restore` can bring back."""
        with self._changed:
            return [job for job, _ in self._removed.values() if job.user == user]

    def purge(self, user: str | None = None) -> list[Path]:
        """Remove for good what was removed an hour ago, or by one user; what they were made from."""
        with self._changed:
            before = self._clock() - UNDO_S
            gone = [
                job
                for job, when in self._removed.values()
                if (when < before if user is None else job.user == user)
            ]
            for job in gone:
                del self._removed[job.id]
                self.jobs.remove(job)
        return [job.source_path for job in gone]

    def _recovered(self, job: UiJob) -> UiJob:
        if job.state != "running":
            return job
        if (self.jobs.folder(job) / job.result).exists():  # it appears only when it is complete
            return self._saved(transition(job, "done", finished=self._clock()))
        return self._saved(transition(job, "queued"))

    def _saved(self, job: UiJob) -> UiJob:
        self.jobs.save(job)
        return job

    def _keep(self, job: UiJob) -> UiJob:
        """Write a job down and wake who waits; with the lock held."""
        self._known[job.id] = self._saved(job)
        self._changed.notify_all()
        return job

    def _serve(self) -> None:
        while (job := self._next()) is not None:
            try:
                self._run(job)
            except Exception as exc:  # the next job has its turn whatever happens to this one
                if not isinstance(exc, ScenividError | OSError):
                    _log.exception("job %s", job.id)
                with self._changed, contextlib.suppress(ScenividError, OSError):
                    now = self._known[job.id]
                    self._keep(transition(now, "failed", error=one_line(exc), finished=self._clock()))

    def _next(self) -> UiJob | None:
        """Wait for a job and mark it as running; None when all is to end."""
        with self._changed:
            while not self._closing:
                waiting = [job for job in self._known.values() if job.state == "queued"]
                if waiting:
                    turn = min(waiting, key=lambda job: (self._served.get(job.user, 0.0), job.created))
                    self._served[turn.user] = time.monotonic()
                    return self._keep(transition(turn, "running", started=self._clock(), progress=None))
                self._changed.wait()
            return None

    def _run(self, job: UiJob) -> None:
        folder = self.jobs.folder(job)
        copy_keyframes(job.pictures, folder / PAINTED)
        with self._changed:
            if self._closing:
                return
            arguments = [*job.arguments(folder), "--device", self._device]
            child = self._begin(arguments, folder / REPORT, folder / LOG, folder / "run.lock")
            self._children[job.id] = child
            if job.id in self._stop_requested:
                child.stop()
        try:
            status = child.follow(lambda values: self._progress(job.id, values))
        finally:
            with self._changed:
                del self._children[job.id]
                stopped = job.id in self._stop_requested
                self._stop_requested.discard(job.id)
        with self._changed:
            job = self._known[job.id]
            done = status == 0 and (folder / job.result).exists()
            if done:
                self._keep(transition(job, "done", finished=self._clock()))
            elif stopped:
                self._keep(transition(job, "stopped", finished=self._clock()))
            elif not self._closing:
                said = self._failure_reason(child, status)
                uploads = [path.parent for path in (job.source_path, *job.files.values())]
                error = strip_folders(said, folder / PAINTED, folder, *uploads)
                self._keep(transition(job, "failed", error=error, finished=self._clock()))

    def _failure_reason(self, child: Process, status: int) -> str:
        if status < 0:
            return child.error or f"killed by signal {-status}, possibly out of memory"
        return child.error or f"exited with status {status}"

    def _progress(self, number: str, values: dict[str, Any]) -> None:
        with self._changed:
            if number in self._known:  # kept in memory only: it changes each second
                self._known[number] = replace(self._known[number], progress=values)
