"""Stylizes one video on a worker pool, split at scene cuts. The output is the same as that of one process.

A part is a run of consecutive segments that one worker stylizes. One task scans the video for the cuts where
parts can begin, one task for each part stylizes it, and a last task joins the parts.

The work folder is that of a single run (`engine.resume.work_folder`), plus a subfolder for each part but
the first, and `plan.json`, which lists where the parts begin. So any pool can resume, part by part, what
another pool or a single run has left.
"""

from __future__ import annotations

import json
import threading
import time
from collections.abc import Callable
from concurrent.futures import FIRST_EXCEPTION, Future, wait
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any

from scenivid.cluster.pool import InlinePool, MessageCallback, Task, WorkerContext, WorkerPool
from scenivid.effects.outcomes import Outcomes
from scenivid.engine.observer import setup_observer
from scenivid.engine.people.lineup import Lineup
from scenivid.engine.resume.encryption import read_key
from scenivid.engine.resume.fingerprint import Fingerprint
from scenivid.engine.resume.journal import Boundary, Journal, read_journal
from scenivid.engine.resume.work_folder import SCAN_FOLDER, settings_for_resume
from scenivid.engine.run import Report, fingerprint_of, make_report, prepare_settings, render_and_publish
from scenivid.engine.run_setup import RunSetup
from scenivid.engine.session import Progress, Session
from scenivid.engine.settings import StylizeSettings
from scenivid.engine.shots.record import EarlierOutput
from scenivid.errors import RESTART_ADVICE, DamagedRunError, OutputError
from scenivid.machine import atomic
from scenivid.machine.cache_users import use_cache
from scenivid.progress import ProgressState, show_steps, step_display
from scenivid.stages.colour_memory.flash_note import merge_notes
from scenivid.stages.shots import States
from scenivid.video.patterns import check_output
from scenivid.video.writing.video_track.segments import FRAMES_FOLDER

_PLAN_FILE = "plan.json"
_POLL_S = 0.5
"""Seconds between two checks for tasks that have been submitted while the coordinator waits."""


@dataclass(frozen=True)
class SplitJob:
    """A video that is split at scene cuts among workers, with its output, settings and work folder."""

    source: Path
    output: Path
    settings: StylizeSettings
    work_folder: Path
    fingerprint: Fingerprint
    earlier: EarlierOutput | None = None
    lineup: Lineup | None = None

    def read_part(self, first: int) -> Journal | None:
        """Read the saved progress of the part of the video that begins at frame `first`; None if none."""
        return read_journal(self.work_folder / _part_folder(first), self.fingerprint)

    def open_session(self, journal: Journal, context: WorkerContext, finalize: bool) -> Session:
        """Open a run that continues the progress in `journal`; with `finalize`, it completes the output."""
        journal.finalize, journal.frames_folder = finalize, self.work_folder / FRAMES_FOLDER
        journal.job_folder = self.work_folder
        return Session(
            self.source, self.output, self.settings, journal, None, context.cache, self.earlier, self.lineup
        )


@dataclass(frozen=True)
class SplitPlan:
    """Where a video is split. Its fields are the keys of `plan.json`."""

    firsts: tuple[int, ...]
    """Number of the first frame of each part, starting with 0."""
    end: Boundary
    notes: tuple[str, ...]
    """Messages for the user about the source."""
    lost: int
    """Number of frames lost to damage in the source."""


@dataclass(frozen=True)
class _ScanStarted:
    """Tells the coordinator that the search for scene cuts has begun, and what 'auto' was resolved to."""

    resolved: dict[str, Any]
    splittable: bool
    expected_frames: int | None


@dataclass(frozen=True)
class _PartEnd:
    """Tells the coordinator that a worker's part of the video ends before `frame`; `is_last` at the end."""

    frame: int
    is_last: bool = False


@use_cache()
def stylize_in_parts(
    source: Path,
    output: Path,
    settings: StylizeSettings,
    pool: WorkerPool | InlinePool,
    progress: Progress | None = None,
    lineup: Lineup | None = None,
) -> Report:
    """Stylize one video on a pool's workers, split at scene cuts. It raises the errors of `stylize`."""
    started = time.perf_counter()
    target = check_output(output, source, settings.overwrite or settings.update)
    settings = settings_for_resume(target, prepare_settings(source, settings))
    fingerprint = fingerprint_of(source, settings, lineup=lineup)

    def render(journal: Journal, earlier: EarlierOutput | None) -> Report:
        earlier = earlier and replace(earlier, path=earlier.path.absolute())
        folder = journal.folder.absolute()
        job = SplitJob(source.absolute(), output.absolute(), settings, folder, fingerprint, earlier, lineup)
        coordinator = _Coordinator(job, journal, pool, progress)
        try:
            plan = coordinator.run()
        except BaseException:
            pool.cancel(coordinator.futures)
            raise
        return _merge_reports(coordinator, plan, output, time.perf_counter() - started)

    return render_and_publish(source, output, target, settings, fingerprint, render)


def _merge_reports(coordinator: _Coordinator, plan: SplitPlan | None, output: Path, seconds: float) -> Report:
    reports = [result for future in coordinator.futures if isinstance(result := future.result(), Report)]
    last = reports[-1]  # the last task has completed the output
    lost = plan.lost if plan else last.frames_lost
    return Report(
        last.frames,
        seconds,
        last.frames / max(seconds, 1e-9),
        output,
        {name: sum(report.timings[name] for report in reports) for name in last.timings},
        last.settings | {"parts": len(plan.firsts) if plan else 1},
        tuple(merge_notes([*coordinator.notes, *(note for report in reports for note in report.notes)])),
        frames_expected=last.frames + lost,
        frames_lost=lost,
        effects=last.effects,
        characters=last.characters,
        frames_copied=sum(report.frames_copied for report in reports),
    )


class _Coordinator:
    """Submits the tasks of one video to a pool, and adds up their progress."""

    def __init__(
        self, job: SplitJob, journal: Journal, pool: WorkerPool | InlinePool, progress: Progress | None
    ) -> None:
        self._job, self._journal, self._pool, self._progress = job, journal, pool, progress
        self.futures: list[Future[Any]] = []
        self.notes: list[str] = []
        self._part_start = 0
        """First frame of the part whose end the scan has not found yet."""
        self._done: dict[int, int] = {}
        """Number of finished frames in each started part, by its first frame."""
        self._expected: int | None = None
        self._lock = threading.Lock()
        self._on_setup = setup_observer.get()  # messages arrive in the pool's thread
        self._show_step = step_display.get()

    def run(self) -> SplitPlan | None:
        """Find the cuts, stylize the parts and join them; return the split, or None if it can't be split."""
        journal = self._journal
        plan = _read_plan(self._job.work_folder) if journal.resolved else None
        if plan is None:
            journal.write()
            scanning = self._submit(scan, (journal.frames,), "scan", self._on_scan_message)
            self._wait()
            plan = scanning.result()
        else:
            self._on_setup(RunSetup.of(self._job.settings, journal.resolved))
            # A single run may have continued the first part beyond its planned end.
            plan = replace(plan, firsts=(0, *(first for first in plan.firsts[1:] if first >= journal.frames)))
            self._expected = plan.end.frames
            for first in plan.firsts[1:]:
                self._on_scan_message(_PartEnd(first))
            self._on_scan_message(_PartEnd(plan.end.frames, is_last=True))
            self._wait()
        if plan is not None and len(plan.firsts) > 1:
            self._submit(join_parts, (plan,), "join", None)
            self._wait()
        return plan

    def _on_scan_message(self, message: ProgressState | _ScanStarted | _PartEnd) -> None:
        """Give each part of the video to a worker as soon as the search for cuts has found its end.

        If the scanning worker dies, another one scans from the beginning, so messages may be repeated.
        """
        if isinstance(message, ProgressState):
            self._show_step(message)
        elif isinstance(message, _ScanStarted):
            self._on_setup(RunSetup.of(self._job.settings, message.resolved))
            if self._journal.started:  # by now, the worker of the first part writes this journal
                return
            self._expected = message.expected_frames
            self._journal.resolved, self._journal.started = message.resolved, True
            self._journal.write()
            if not message.splittable:
                reason = f"{self._job.output.suffix} can't be encoded in segments with this encoder"
                self.notes.append(f"processed by a single worker: {reason}")
                self._start_part(0, None)
        elif message.is_last:
            self._start_part(self._part_start, message.frame if self._part_start else None)
        elif message.frame > self._part_start:
            self._start_part(self._part_start, message.frame)
            self._part_start = message.frame

    def _start_part(self, first: int, stop: int | None) -> None:
        """Submit a task that stylizes frames `first` to `stop`, unless they are done or submitted."""
        if first in self._done:
            return
        journal = self._job.read_part(first)
        done = first if journal is None else max(first, journal.frames)
        self._done[first] = done - first
        if stop is None or done < stop:
            name = f"frames {first + 1} to {stop or 'the end'}"
            self._submit(stylize_part, (first, stop), name, lambda done: self._report_progress(first, done))

    def _report_progress(self, first: int, done: int) -> None:
        with self._lock:
            self._done[first] = done
            if self._progress is not None:
                self._progress(sum(self._done.values()), self._expected)

    def _submit(
        self, function: Callable[..., Any], args: tuple[Any, ...], name: str, callback: MessageCallback | None
    ) -> Future[Any]:
        task = Task(function, (self._job, *args), f"{self._job.source.name}: {name}")
        future = self._pool.submit(task, callback)
        self.futures.append(future)
        return future

    def _wait(self) -> None:
        """Wait for all tasks, including those submitted meanwhile, and raise the first error immediately."""
        pending = [*self.futures]
        while pending:
            wait(pending, _POLL_S, FIRST_EXCEPTION)
            pending = [future for future in self.futures if not future.done()]
            for future in self.futures:
                if future.done():
                    future.result()


class _NotSplittable(Exception):
    """Aborts the search for cuts if the output can't be split; a normal exit would finish the output."""


def scan(context: WorkerContext, job: SplitJob, done: int) -> SplitPlan | None:
    """Find the scene cuts at which to split the video, and save them; None if the output can't be split.

    Args:
        done: number of frames at the beginning that an earlier run has finished; they aren't split.
    """
    with atomic.output_errors(job.work_folder):
        (job.work_folder / SCAN_FOLDER).mkdir(exist_ok=True)
    earlier = job.read_part(0)  # a repeated scan keeps the values that 'auto' was resolved to
    resolved = {} if earlier is None else earlier.resolved
    journal = Journal(job.work_folder / SCAN_FOLDER, job.fingerprint, resolved=resolved)
    key = read_key(job.source)
    firsts = [0]

    def add_part(boundary: Boundary, states: States) -> None:
        if boundary.frames <= done or not boundary.seeks:
            return
        folder = job.work_folder / _part_folder(boundary.frames)
        with atomic.output_errors(folder):
            if job.read_part(boundary.frames) is None:
                folder.mkdir(exist_ok=True)
                part = Journal(folder, job.fingerprint, resolved=journal.resolved)
                part.save_boundary(replace(boundary, notes=()), states, key)
                part.write()
        firsts.append(boundary.frames)
        context.send(_PartEnd(boundary.frames))

    try:
        with show_steps(context.send), job.open_session(journal, context, finalize=False) as session:
            session.check_entries()
            context.send(_ScanStarted(journal.resolved, session.writer.restartable, session.expected))
            if not session.writer.restartable:
                raise _NotSplittable
            end = session.scan(add_part)
            plan = SplitPlan(tuple(firsts), end, end.notes, session.frames_lost)
    except _NotSplittable:
        return None
    with atomic.output_errors(job.work_folder):
        atomic.write_json(job.work_folder / _PLAN_FILE, asdict(plan))
    context.send(_PartEnd(end.frames, is_last=True))
    return plan


def stylize_part(context: WorkerContext, job: SplitJob, first: int, stop: int | None) -> Report:
    """Stylize the unfinished frames in `range(first, stop)` in a worker, sending the number that are done.

    If `stop` is None, the part is the whole video, and the output is completed too.
    """
    journal = job.read_part(first)
    if journal is None:
        raise OutputError(
            f"the work folder {job.work_folder} has disappeared: is it on a disk that all workers share?"
        )
    with job.open_session(journal, context, finalize=stop is None) as session:
        context.send(journal.frames - first)
        remaining = None if stop is None else stop - journal.frames
        done = session.stylize(remaining, lambda done, _: context.send(done - first))
    return make_report(session, done, job.output)


def join_parts(context: WorkerContext, job: SplitJob, plan: SplitPlan) -> Report:
    """Join the segments that all workers have encoded into the output file, without re-encoding."""
    journal, outcomes = Journal(job.work_folder, job.fingerprint), Outcomes()
    notes = plan.end.notes
    for first in plan.firsts:
        part = job.read_part(first)
        assert part is not None, "every part is finished"
        journal.segments += [replace(segment, place=_part_folder(first)) for segment in part.segments]
        journal.resolved = part.resolved
        journal.shots = None if journal.shots is None or part.shots is None else journal.shots + part.shots
        outcomes.merge(part.boundary.outcomes if part.boundary else None)
        notes += tuple(part.boundary.notes) if part.boundary else ()  # an earlier run may have finished it
    end = replace(plan.end, notes=notes, outcomes=outcomes.stored())
    with atomic.output_errors(job.work_folder):
        journal.save_boundary(end, (), read_key(job.source))
    with job.open_session(journal, context, finalize=True) as session:
        session.stylize(0)
    return make_report(session, plan.end.frames, job.output)


def _part_folder(first: int) -> str:
    """Return the work subfolder for the part of the video that begins at frame `first`; empty for 0."""
    return f"{first:08d}" if first else ""


def _read_plan(folder: Path) -> SplitPlan | None:
    """Read the split points that an earlier run has saved, if any; raise `OutputError` if damaged."""
    try:
        values = json.loads((folder / _PLAN_FILE).read_text(encoding="utf-8"))
        end = Boundary(**{**values["end"], "notes": tuple(values["end"]["notes"])})
        return SplitPlan(tuple(values["firsts"]), end, tuple(values["notes"]), values["lost"])
    except FileNotFoundError:
        return None
    except (OSError, ValueError, TypeError, KeyError) as exc:
        raise DamagedRunError(f"{folder} is damaged: {RESTART_ADVICE} ({exc})") from exc
