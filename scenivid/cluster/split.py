"""One film made by a pool, in parts that begin at cuts; the result is the same as one process makes.

Its work folder is the one of a single run (`engine.segments.journal`), with a folder in it for each part but
the first, and `plan.json`, which says where the parts begin. So any pool can resume what another pool or a
single run has left, part by part.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Iterable
from concurrent.futures import FIRST_EXCEPTION, Future, wait
from dataclasses import replace
from pathlib import Path
from typing import Any, Protocol

from scenivid.cluster.pool import MessageCallback
from scenivid.cluster.split_tasks import (
    Begun,
    Ended,
    Film,
    Found,
    Part,
    Plan,
    done_in,
    join,
    make,
    read_plan,
    scan,
)
from scenivid.cluster.tasks import Task
from scenivid.engine.run import Report, fingerprint_of, settings_for_resume
from scenivid.engine.segments.journal import Journal, open_journal
from scenivid.engine.session import Progress
from scenivid.engine.settings import StylizeSettings
from scenivid.video.patterns import check_output

_PATIENCE_S = 0.5
"""Seconds between two checks whether there is anything left to wait for."""


class TaskRunner(Protocol):
    """Runs tasks: a `WorkerPool`, or `Alone`."""

    def submit(self, task: Task, tell: MessageCallback | None = None) -> Future[Any]: ...

    def drop(self, futures: Iterable[Future[Any]]) -> None: ...


def stylize_in_parts(
    source: Path,
    output: Path,
    settings: StylizeSettings,
    pool: TaskRunner,
    progress: Progress | None = None,
) -> Report:
    """`engine.stylize`, shared out among a pool.

    Raises:
        InputError, OutputError, CheckpointError, ConfigError: as `engine.stylize`.
    """
    began = time.perf_counter()
    target = check_output(output, source, settings.overwrite)
    settings = settings_for_resume(target, settings)
    fingerprint = fingerprint_of(source, settings)
    with open_journal(target, fingerprint, settings.resume) as work:
        film = Film(source.absolute(), output.absolute(), settings, work.folder.absolute(), fingerprint)
        running = _Running(film, work, pool, progress)
        try:
            part, plan = running.run()
        except BaseException:
            pool.drop(running.futures)
            raise
    seconds = time.perf_counter() - began
    lost = plan.lost if plan else part.lost
    return Report(
        part.frames,
        seconds,
        part.frames / max(seconds, 1e-9),
        output,
        running.seconds(),
        part.settings | {"parts": len(plan.firsts) if plan else 1},
        running.notes(),
        frames_expected=part.frames + lost,
        frames_lost=lost,
    )


class _Running:
    """A film while it is made."""

    def __init__(self, film: Film, work: Journal, pool: TaskRunner, progress: Progress | None) -> None:
        self._film, self._work, self._pool, self._progress = film, work, pool, progress
        self.futures: list[Future[Any]] = []
        self._parts: list[Part] = []
        self._notes: list[str] = []
        self._begins = [0]
        self._done: dict[int, int] = {}
        """Frames done in each part, by its first frame."""
        self._expected: int | None = None
        self._lock = threading.Lock()

    def run(self) -> tuple[Part, Plan | None]:
        """The last part, which finished the output, and the plan if there is one."""
        film, work = self._film, self._work
        plan = read_plan(film) if work.settled else None
        if plan is not None:  # a single run may have gone on with the first part, past its end
            later = tuple(first for first in plan.firsts[1:] if first >= work.frames)
            plan = replace(plan, firsts=(0, *later))
        if plan is None:
            work.write()
            looking = self._submit(scan, (work.frames,), "look", self._on_message)
            self._wait()
            plan = looking.result()
        else:
            self._expected = plan.end.frames
            for first in plan.firsts[1:]:
                self._on_message(Found(first))
            self._on_message(Ended(plan.end.frames))
            self._wait()
        if plan is not None and len(plan.firsts) > 1:
            self._submit(join, (plan,), "join", None)
            self._wait()
        return self._parts[-1], plan

    def notes(self) -> tuple[str, ...]:
        """Of all parts, each once."""
        return tuple(dict.fromkeys([*self._notes, *(note for part in self._parts for note in part.notes)]))

    def seconds(self) -> dict[str, float]:
        """Seconds that all workers together have spent in each stage."""
        names = self._parts[-1].seconds
        return {name: sum(part.seconds[name] for part in self._parts) for name in names}

    def _on_message(self, message: Any) -> None:
        """Hear what `scan` tells; parts are begun while it still looks.

        If its worker dies, another looks again from the beginning and tells the same once more.
        """
        if isinstance(message, Begun):
            if self._work.begun:  # the first part's worker writes this journal by now
                return
            self._expected = message.expected
            self._work.settled, self._work.begun = message.settled, True
            self._work.write()
            if message.why:
                self._notes.append(f"processed by a single worker: {message.why}")
                self._begin(0, None, finish=True)
        elif isinstance(message, Found) and message.first > self._begins[-1]:
            self._begin(self._begins[-1], message.first)
            self._begins.append(message.first)
        elif isinstance(message, Ended):
            alone = len(self._begins) == 1
            self._begin(self._begins[-1], None if alone else message.frames, finish=alone)

    def _begin(self, first: int, stop: int | None, finish: bool = False) -> None:
        """Have a part made, unless it is, or somebody is at it."""
        if first in self._done:
            return
        done = done_in(self._film, first)
        self._done[first] = done - first
        if stop is None or done < stop:
            name = f"frames {first + 1} to {stop or 'the end'}"
            self._submit(make, (first, stop, finish), name, lambda done: self._report_progress(first, done))

    def _report_progress(self, first: int, done: int) -> None:
        with self._lock:
            self._done[first] = done
            if self._progress is not None:
                self._progress(sum(self._done.values()), self._expected)

    def _submit(
        self, work: Any, arguments: tuple[Any, ...], name: str, tell: MessageCallback | None
    ) -> Future[Any]:
        task = Task(work, (self._film, *arguments), f"{self._film.source.name}: {name}")
        future = self._pool.submit(task, tell)
        self.futures.append(future)
        return future

    def _wait(self) -> None:
        """Until everything submitted so far, and meanwhile, is done; an error as soon as it comes."""
        left: list[Future[Any]] = [*self.futures]
        while left:
            wait(left, _PATIENCE_S, FIRST_EXCEPTION)
            for future in self.futures:
                if future.done():
                    future.result()
            left = [future for future in self.futures if not future.done()]
        self._parts = [part for future in self.futures if isinstance(part := future.result(), Part)]
