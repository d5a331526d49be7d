"""The job queue, which runs each job in a child process and survives a restart of the server."""

from __future__ import annotations

import contextlib
import json
import logging
import os
import shutil
import threading
import time
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

from scenivid.errors import ConfigError, InputError, ScenividError, one_line
from scenivid.ui.archive import unique_names
from scenivid.ui.choices import NO_FILES, PAINTED, Choices, Files
from scenivid.ui.sources import SourceFile
from scenivid.ui.storage import new_id, strip_folders
from scenivid.ui.work.child import Child, ChildRunner, Spawn
from scenivid.ui.work.jobs import LOG, REPORT, JobStore, UiJob, result_name, transition
from scenivid.ui.work.propagation import read_propagation_time

MAX_QUEUED = 200
"""Jobs that a user may have waiting."""
UNDO_S = 3600.0
"""Seconds for which a removed job can be restored."""
_log = logging.getLogger(__name__)


class Queue(ChildRunner):
    """Runs jobs, oldest first, and takes turns between users. All methods may be called from any thread.

    Jobs that are running when it is closed resume when the next server starts.
    """

    def __init__(
        self,
        jobs: JobStore,
        at_once: int = 1,
        device: str = "auto",
        clock: Callable[[], float] = time.time,
        spawn: Spawn = Child,
    ) -> None:
        """Load the stored jobs and queue the interrupted ones again; `at_once` jobs run concurrently."""
        threads = [
            threading.Thread(target=self._serve, name=f"scenivid-jobs-{index}", daemon=True)
            for index in range(at_once)
        ]
        super().__init__(spawn, threads)
        self.jobs = jobs
        self._device, self._clock = device, clock
        self._jobs = {job.id: self._recover(job) for job in jobs.load()}
        self._removed: dict[str, tuple[UiJob, float]] = {}
        self._last_started: dict[str, float] = {}
        """When each user's last job began."""

    def submit(
        self,
        user: str,
        source: SourceFile,
        choices: Choices,
        keyframes: tuple[Path, ...] = (),
        files: Files = NO_FILES,
        omits_objects: bool = False,
    ) -> UiJob:
        """Queue a job; `keyframes` and `files` are the files of the uploads that `choices` names.

        Raises:
            ConfigError: the format or the start time doesn't suit the source, or too many jobs are queued.
            OutputError: the job can't be saved.
        """
        with self._changed:
            user_jobs = [job for job in self._jobs.values() if job.user == user]
            if sum(job.state == "queued" for job in user_jobs) >= MAX_QUEUED:
                raise ConfigError(f"{MAX_QUEUED} jobs are waiting already: cancel some first")
            earlier = [*user_jobs, *self.removed(user)]
            number = max((job.number for job in earlier), default=0) + 1
            source.check_start(choices.start)
            choices = source.with_format(choices)
            name = result_name(source, choices)
            name = unique_names([*{job.result for job in earlier}, name])[-1]
            job = UiJob(
                new_id(), user, number, source.name, source.path, source.title, source.still, choices,
                name, self._clock(), pictures=keyframes, files=dict(files), omits_objects=omits_objects,
                propagation_seconds=read_propagation_time(source.path, choices) if keyframes else 0.0,
            )  # fmt: skip
            return self._update(job)

    def get(self, user: str, job_id: str) -> UiJob:
        """Return a user's job. An unknown job and another user's raise the same `InputError`."""
        with self._changed:
            job = self._jobs.get(job_id)
        if job is None or job.user != user:
            raise InputError(f"no job {job_id!r}")
        return job

    def get_done(self, user: str, job_id: str) -> UiJob:
        """Like `get`, but raise `ConfigError` if the job has not finished successfully."""
        job = self.get(user, job_id)
        if job.state != "done":
            raise ConfigError(f"job {job.number} is {job.state}, not done")
        return job

    def all(self, user: str) -> list[UiJob]:
        """A user's jobs, newest first."""
        with self._changed:
            user_jobs = [job for job in self._jobs.values() if job.user == user]
        return sorted(user_jobs, key=lambda job: -job.number)

    def find_reusable(self, user: str, source: Path, choices: Choices) -> UiJob | None:
        """The last result of a source that may have some of the shots that `choices` ask for."""
        for job in self.all(user):
            is_comparable = job.source_path == source and job.choices.of_whole_file == choices.of_whole_file
            if job.state == "done" and is_comparable and not job.still and self.jobs.result(job).exists():
                return job if job.choices.has_local_edits or choices.has_local_edits else None
        return None

    def finished(self) -> list[UiJob]:
        """Everybody's jobs that are done."""
        with self._changed:
            return [job for job in self._jobs.values() if job.state == "done"]

    def files(self) -> set[Path]:
        """Return the input files of all jobs, including those that can still be restored."""
        with self._changed:
            removed = [job for job, _ in self._removed.values()]
            jobs = [*self._jobs.values(), *removed]
            return {path for job in jobs for path in (job.source_path, *job.pictures, *job.files.values())}

    def cancel(self, user: str, job_id: str) -> UiJob:
        """Stop a job so that it can be resumed; raise `ConfigError` if it has already ended."""
        with self._changed:
            job = self.get(user, job_id)
            if job.state == "running":
                self._request_stop(job.id)
                return job
            return self._update(transition(job, "stopped", finished=self._clock()))

    def resume(self, user: str, job_id: str) -> UiJob:
        """Queue a stopped or failed job to continue where it was; raise `ConfigError` for any other."""
        with self._changed:
            job = self.get(user, job_id)
            return self._update(transition(job, "queued", error=None))

    def remove(self, user: str, job_id: str, undo: bool = False) -> None:
        """Delete a job and its result, unless it is running; with `undo`, it can be restored for an hour."""
        with self._changed:
            job = self.get(user, job_id)
            if job.state == "running":
                raise ConfigError(f"job {job.number} is running: cancel it first")
            del self._jobs[job.id]
            if undo:
                self.jobs.mark(job, removed=True)
                self._removed[job.id] = (job, self._clock())
            else:
                self.jobs.remove(job)

    def restore(self, user: str, job_id: str) -> UiJob:
        """Restore a removed job; raise `InputError` if it was deleted for good."""
        with self._changed:
            job, _ = self._removed.get(job_id, (None, 0.0))
            if job is None or job.user != user:
                raise InputError(f"no job {job_id!r}")
            del self._removed[job_id]
            self.jobs.mark(job, removed=False)
            return self._update(job)

    def removed(self, user: str) -> list[UiJob]:
        """Return the user's removed jobs that can still be restored."""
        with self._changed:
            return [job for job, _ in self._removed.values() if job.user == user]

    def purge(self, user: str | None = None) -> list[Path]:
        """Delete `user`'s removed jobs for good, or all removed over an hour ago; return their sources."""
        with self._changed:
            cutoff = self._clock() - UNDO_S
            expired = [
                job
                for job, when in self._removed.values()
                if (when < cutoff if user is None else job.user == user)
            ]
            for job in expired:
                del self._removed[job.id]
                self.jobs.remove(job)
        return [job.source_path for job in expired]

    def _recover(self, job: UiJob) -> UiJob:
        if job.state != "running":
            return job
        last_write = max(path.lstat().st_mtime for path in self.jobs.folder(job).iterdir())
        is_done = self.jobs.result(job).exists() and not job.updates  # it appears only when it is complete
        job = transition(replace(job, finished=last_write), "done" if is_done else "queued")
        self.jobs.save(job)
        return job

    def _update(self, job: UiJob) -> UiJob:
        """Save a job and wake the workers. The caller holds the lock."""
        self.jobs.save(job)
        self._jobs[job.id] = job
        self._changed.notify_all()
        return job

    def _serve(self) -> None:
        while (job := self._next()) is not None:
            try:
                self._run(job)
            except Exception as exc:  # the worker must survive for the next job
                if not isinstance(exc, ScenividError | OSError):
                    _log.exception("job %s", job.id)
                with self._changed, contextlib.suppress(ScenividError, OSError):
                    current = self._jobs[job.id]
                    self._update(transition(current, "failed", error=one_line(exc), finished=self._clock()))

    def _next(self) -> UiJob | None:
        """Wait for a job and mark it as running; return None when the queue closes."""
        with self._changed:
            while not self._closing:
                waiting = [job for job in self._jobs.values() if job.state == "queued"]
                if waiting:
                    job = min(
                        waiting, key=lambda each: (self._last_started.get(each.user, 0.0), each.created)
                    )
                    self._last_started[job.user] = time.monotonic()
                    return self._update(transition(job, "running", started=self._clock(), progress=None))
                self._changed.wait()
            return None

    def _copy_reusable(self, job: UiJob) -> UiJob:
        """Let a job begin with an earlier result, if that may have some of its shots."""
        if job.updates or not (earlier := self.find_reusable(job.user, job.source_path, job.choices)):
            return job
        with self._changed:  # first, so that the next server doesn't take the copy for the result
            job = self._update(replace(job, updates=True))
        shutil.copyfile(self.jobs.result(earlier), self.jobs.result(job))
        return job

    def _run(self, job: UiJob) -> None:
        folder = self.jobs.folder(job)
        job = self._copy_reusable(job)
        with self._changed:
            if self._closing:
                return
            arguments = ["stylize", json.dumps(job.task_values(folder, self._device), default=os.fspath)]
            child = self._spawn(arguments, folder / REPORT, folder / LOG, folder / "run.lock")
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
            job = self._jobs[job.id]
            done = status == 0 and self.jobs.result(job).exists()
            if done:
                self._update(transition(job, "done", finished=self._clock()))
            elif stopped:
                self._update(transition(job, "stopped", finished=self._clock()))
            elif not self._closing:
                killed = f"killed by signal {-status}, possibly out of memory"
                reason = child.error or (killed if status < 0 else f"exited with status {status}")
                uploads = [path.parent for path in (job.source_path, *job.files.values())]
                error = strip_folders(reason, folder / PAINTED, folder, *uploads)
                self._update(transition(job, "failed", error=error, finished=self._clock()))

    def _progress(self, job_id: str, values: dict[str, Any]) -> None:
        with self._changed:
            if job_id in self._jobs:  # kept in memory only: it changes each second
                self._jobs[job_id] = replace(self._jobs[job_id], progress=values)
