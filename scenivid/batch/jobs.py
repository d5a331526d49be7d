"""Turns a folder of videos, image sequences and images into jobs, runs them, and reports each result."""

from __future__ import annotations

import gc
import logging
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from tempfile import TemporaryFile
from typing import TYPE_CHECKING, Any, Literal

from scenivid.batch.job_spec import BatchInputs, Job, JobLock, LockCheck
from scenivid.batch.records import (
    FACES_FOLDER,
    RECORDS_FOLDER,
    JobRecord,
    output_digest,
    read_record,
    record_path,
    write_record,
)
from scenivid.batch.sources import SkippedPath, find_sources, free_path, keep_separate_images, outputs_for
from scenivid.dispatch import stylize_video
from scenivid.engine import Report, StylizeSettings
from scenivid.engine.alpha_format import keep_transparency
from scenivid.engine.clip_supply import expected_frames
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.people.face_point import FILE_NEEDS_ONE_CAST, split_file
from scenivid.engine.resume.fingerprint import Fingerprint, weights_digest
from scenivid.engine.resume.migration import is_earlier_drawing, keep_batch_style
from scenivid.engine.resume.work_folder import has_stopped_run, interrupted_fingerprint, protect_stopped_run
from scenivid.engine.session import Progress
from scenivid.engine.settings import resolve_times
from scenivid.errors import Cancelled, ConfigError, InputError, OutputError, is_user_error, one_line
from scenivid.machine import atomic, locks
from scenivid.machine.arguments import check_flags
from scenivid.notes import Note, is_shortfall
from scenivid.video.open import probe
from scenivid.video.writing.location import log_kept_location, reveals_location

if TYPE_CHECKING:
    from scenivid.cluster.pool import WorkerPool
    from scenivid.styles.interface import Stylizer

_UNRECORDED = "already exists, but its settings are unknown (no record); pass --overwrite to redo it"
_EARLIER_DRAWING = "already exists, as an earlier release drew this style; pass --overwrite to draw it again"
_LACKS_FACES = "already exists, without anime faces; run `scenivid weights fetch faces`, and this batch again"
_HAS_LOCATION = "already exists, with the GPS location of its source; delete it to make it without"
_DURATION_TOLERANCE_S = 0.1
"""Seconds by which the duration of a complete output may differ from its source's: containers round it."""
_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class Result:
    """The outcome of one job."""

    source: Path
    output: Path
    status: Literal["done", "skipped", "failed"]
    message: str
    """Why the job failed or was skipped; for a job that is done, the notes of its report."""
    frames: int
    seconds: float
    characters: tuple[str, ...] = ()
    """As in `Report`; those of a skipped job come from its record."""
    shortfalls: tuple[str, ...] = ()
    """The parts of `message` which say that an output may be less than was asked for."""

    def as_json(self) -> dict[str, Any]:
        """Return the fields as JSON-serializable values."""
        paths = {"source": str(self.source), "output": str(self.output)}
        values = {name: value for name, value in vars(self).items() if name != "shortfalls"}
        return {**values, **paths, "characters": list(self.characters)}


StartCallback = Callable[[int, Job], Progress | None]
"""Called with the index of a job and the job before it runs; may return a progress callback for it."""


def find_jobs(
    source: Path | str,
    output: Path | str,
    settings: StylizeSettings,
    kind: str = "auto",
    passed_over: list[SkippedPath] | None = None,
    *,
    one_cast: bool = False,
) -> list[Job]:
    """Create a job for every video, image sequence and image under `source`, mirrored under `output`.

    `sources.find_sources` describes how files are classified. No two jobs have the same output. Codec
    settings apply to videos only; images keep their formats. A transparent source gets one with alpha.

    Args:
        kind: whether the images in a folder are a sequence ('frames') or separate ('pictures'); 'auto'
            decides for each folder.
        passed_over: the skipped files and folders are appended to it.
        one_cast: `run_jobs` surveys all sources together, so that a person is one character in all of them.

    Raises:
        ConfigError: `kind` is unknown, or a point of `character` names a file that is no source.
        InputError: `source` is not a folder, or contains nothing to stylize.
        OutputError: `output` is `source`, or is not a folder.
    """
    check_flags(one_cast=one_cast)
    source, output = Path(source), Path(output)
    if not source.is_dir():
        raise InputError(
            f"{source} is not a folder: batch takes a folder of videos, image sequences or images"
        )
    if output.exists() and output.samefile(source):
        raise OutputError(f"{output} is the input itself: choose another folder for the results")
    if output.exists() and not output.is_dir():
        raise OutputError(f"{output} is not a folder: batch writes a folder of results")
    sources, skipped = find_sources(source, output, kind)
    if passed_over is not None:
        passed_over += skipped
    if not sources:
        example = f" ({skipped[0].path.name}: {skipped[0].why})" if skipped else ""
        raise InputError(f"{source} contains no videos, image sequences or images{example}")
    if kind == "auto" and not settings.overwrite:
        sources = keep_separate_images(sources, source, output)
    inputs = BatchInputs(source, tuple(item.path for item in sources), output / RECORDS_FOLDER)
    for name, _ in map(split_file, settings.character or ()):
        if name is not None and not one_cast:
            raise ConfigError(f"--character: {FILE_NEEDS_ONE_CAST}")
        if name is not None:
            inputs.find(name)
    for_video = replace(settings, agreed=output / RECORDS_FOLDER)
    for_sequence = replace(for_video, codec=None, crf=None, preset=None, pixel_format=None, audio="auto")
    for_image = replace(for_sequence, hdr="sdr", encoder="auto")
    by_kind = {"video": for_video, "sequence": for_sequence, "image": for_image}
    jobs = [
        Job(item.path, target, by_kind[item.kind], inputs.records, inputs if one_cast else None)
        for item, target in zip(sources, outputs_for(sources, source, output), strict=True)
    ]
    taken = {path for job in jobs for path in (job.output, *job.output.parents)}
    return [_with_transparency(job, taken) for job in jobs]


def _with_transparency(job: Job, taken: set[Path]) -> Job:
    """Give a job a format that keeps its source's alpha, unless it has earlier work in its present format.

    Args:
        taken: the outputs of all jobs, and their folders. A new output is added.
    """
    if job.source.is_dir():  # its frames keep their format
        return job
    output, settings = keep_transparency(job.source, job.output, job.settings)
    if output != job.output:
        output = free_path(job.output.with_name(job.source.name), output.suffix, taken)
        taken.add(output)
    transparent = replace(job, output=output, settings=settings)
    if transparent == job:
        return job
    if (previous := _previous_fingerprint(transparent)) is not None:
        return transparent if previous.settings.get("codec") == settings.codec else job
    has_output = job.output.exists() and not settings.overwrite
    return job if has_output or _previous_fingerprint(job) else transparent


def prepare_output_folder(output: Path) -> None:
    """Create the output folder, and raise `OutputError` unless files can be written there."""
    with atomic.output_errors(output):
        (output / RECORDS_FOLDER).mkdir(parents=True, exist_ok=True)
        with TemporaryFile(dir=output / RECORDS_FOLDER), TemporaryFile(dir=output):
            pass


def run_jobs(
    jobs: Iterable[Job], stylizer: Stylizer | None = None, begun: StartCallback | None = None
) -> Iterator[Result]:
    """Run the jobs in order; finished ones are skipped, and a failure doesn't stop the rest.

    A job counts as finished if its output was made from the same source with the same settings. Any other
    existing output is replaced only with `overwrite`. One that lacked the face models is made again once they
    are there. Two processes may run the same jobs at once: neither takes a job that the other has locked.

    Args:
        stylizer: used for all jobs in place of their style.
        begun: called for each job before it runs; may return a progress callback for it.

    Returns:
        One result for every job. Jobs that another process had locked come last.

    Raises:
        Cancelled, KeyboardInterrupt: immediately; finished outputs and segments are kept. Any other error
            only fails the job in which it occurs.
        ScenividError: with one cast, before the first job, if a point or the cast's record is unusable.
    """
    for result in run_in_order(jobs, stylizer, begun):
        log_kept_location(result.output, result.message)
        yield result


def run_in_order(
    jobs: Iterable[Job], stylizer: Stylizer | None = None, begun: StartCallback | None = None
) -> Iterator[Result]:
    """As `run_jobs`, for a caller that shows the results' notes itself."""
    runner = JobRunner(partial(stylize_video, cache=ModelCache(), stylizer=stylizer), begun)
    locked = []
    with prepare_jobs(jobs, stylizer) as prepared:
        for index, job in enumerate(prepared):
            if (result := runner.run(index, job)) is None:
                locked.append((index, job))
            else:
                yield result
        yield from retry_locked_jobs(locked, runner.run)


def retry_locked_jobs(
    pending: list[tuple[int, Job]], run: Callable[[int, Job], Result | None], poll_s: float | None = None
) -> Iterator[Result]:
    """Retry jobs that other processes had locked: once, or every `poll_s` seconds until all are done."""
    while pending:
        locked = []
        for index, job in pending:
            result = run(index, job)
            if result is None and poll_s is not None:
                locked.append((index, job))
            else:
                yield result or _skipped(job, "another run is processing it")
        pending = locked
        if pending and poll_s is not None:
            time.sleep(poll_s)


def pin_model_versions(jobs: Iterable[Job], stylizer: Stylizer | None = None) -> list[Job]:
    """Return the jobs with the default style and the model versions that an earlier run of the batch used."""
    jobs = list(jobs)
    kept = keep_batch_style([(job.settings, _previous_fingerprint(job)) for job in jobs], stylizer)
    return [replace(job, settings=settings) for job, settings in zip(jobs, kept, strict=True)]


@contextmanager
def local_lock(record: Path) -> Iterator[LockCheck | None]:
    """Lock a job against other processes on this machine; yield None if one of them holds the lock."""
    with locks.hold(record.with_suffix(".lock")) as acquired:
        yield (lambda: None) if acquired else None


@contextmanager
def prepare_jobs(
    jobs: Iterable[Job],
    stylizer: Stylizer | None = None,
    lock: JobLock = local_lock,
    pool: WorkerPool | None = None,
) -> Iterator[list[Job]]:
    """Yield the jobs with what their whole batch decides, and remove its face embeddings afterwards.

    Only an interrupted survey keeps them, so that it can continue.
    """
    jobs = pin_model_versions(jobs, stylizer)
    folders = {job.records / FACES_FOLDER for job in jobs if job.records}
    try:
        try:
            if any(job.inputs for job in jobs):
                from scenivid.batch.one_cast import cast_jobs  # slow to import

                jobs = cast_jobs(jobs, lock, pool)
        except (Cancelled, KeyboardInterrupt):
            folders.clear()
            raise
        yield jobs
    finally:
        for folder in folders:
            atomic.discard(folder)


@dataclass(frozen=True)
class JobRunner:
    """Runs one job at a time: locks it, skips it if it is done, stylizes it and updates its record."""

    stylize: Callable[..., Report]
    """Called like `stylize_video`."""
    on_start: StartCallback | None = None
    lock: JobLock = local_lock
    resume: bool = False
    """Whether to resume the work that a killed process has left of a job even with `overwrite`."""
    _digests: dict[str, str | None] = field(default_factory=dict)
    """Cache of `weights_digest`, by style."""

    def run(self, index: int, job: Job) -> Result | None:
        """Run a job, or return None if another process has locked it. Only a cancellation is raised."""
        started = time.perf_counter()
        try:
            record_file = _record_file(job)
            with ExitStack() as stack:
                with atomic.output_errors(record_file.parent.parent):
                    check_lock = stack.enter_context(self.lock(record_file))
                return None if check_lock is None else self._run_locked(index, job, record_file, check_lock)
        except Cancelled:
            raise
        except Exception as error:  # no error may stop the other jobs
            if not is_user_error(error):
                _log.debug("%s", job.source, exc_info=True)
            message = one_line(error)
        if "memory" in message:
            gc.collect()  # free frames that reference cycles keep alive
        return Result(job.source, job.output, "failed", message, 0, time.perf_counter() - started)

    def _run_locked(self, index: int, job: Job, record_file: Path, check_lock: LockCheck) -> Result:
        if job.source.exists() and not (job.source.is_file() or job.source.is_dir()):
            raise InputError(f"{job.source} is a pipe, a socket or a device: a batch takes files and folders")
        if job.error is not None:
            raise InputError(job.error)
        settings = resolve_times(job.source, job.settings)
        job = replace(job, settings=settings)
        record, existing = read_record(record_file, settings.overwrite), output_digest(job.output)
        current = self._fingerprint(job)
        interrupted = record.begun is not None and not record.begun.differences(current)
        if existing and not settings.overwrite:
            if not interrupted or existing == record.before:
                skipped = _skip_existing(job, record_file, record, current)
                if not (record.lacks_faces and _has_face_models()):
                    return replace(skipped, characters=record.characters)
            elif not job.output.is_dir():  # the process was killed just after renaming the finished output
                write_record(record_file, JobRecord(done=current, size=job.output.stat().st_size))
                return _skipped(job, "already exists")
            settings = replace(settings, overwrite=True)  # it is ours, but may lack frames or faces
        if interrupted and (self.resume or (_may_continue(job.output) and not job.settings.overwrite)):
            settings = replace(settings, resume=True)
        if settings.overwrite != job.settings.overwrite:  # that permits replacing the output, but no run
            protect_stopped_run(job.output, settings.resume, job.settings.overwrite, current)
        write_record(record_file, replace(record, begun=current, before=existing))
        creates_folder = job.source.is_dir() and not job.output.exists()
        try:
            # An image sequence is written to a folder, even if its name looks like a file's.
            (job.output if job.source.is_dir() else job.output.parent).mkdir(parents=True, exist_ok=True)
            on_progress = self.on_start(index, job) if self.on_start is not None else None

            def progress(done: int, expected: int | None) -> None:
                check_lock()
                if on_progress is not None:
                    on_progress(done, expected)

            report = self.stylize(job.source, job.output, settings, progress, lineup=job.lineup)
        except BaseException:
            write_record(record_file, record)
            if creates_folder and job.output.is_dir() and not any(job.output.iterdir()):
                job.output.rmdir()
            raise
        size = job.output.stat().st_size if job.output.is_file() else 0
        lacks_faces = any(Note.NO_FACE_MODELS in note for note in report.notes)
        done = JobRecord(current, report.frames, size, lacks_faces=lacks_faces, characters=report.characters)
        write_record(record_file, done)
        notes = " ".join(report.notes)
        result = Result(job.source, job.output, "done", notes, report.frames, report.seconds)
        return replace(
            result, characters=report.characters, shortfalls=tuple(filter(is_shortfall, report.notes))
        )

    def _fingerprint(self, job: Job) -> Fingerprint:
        style = job.settings.style
        if style not in self._digests:
            self._digests[style] = weights_digest(style)
        current = Fingerprint.of(job.source, job.settings, self._digests[style], job.lineup)
        with suppress(OSError):  # running the job reports the error
            current = current.with_content(job.source)
        return current


def _previous_fingerprint(job: Job) -> Fingerprint | None:
    """Return the fingerprint of the earlier work that a job would keep, if any."""
    # An interrupted job rolls back its record, so the first job of a batch leaves only its journal.
    previous = interrupted_fingerprint(job.output) if job.settings.resume else None
    if previous is not None or job.settings.overwrite:
        return previous
    try:
        record = read_record(_record_file(job))
    except OutputError:  # it fails only its own job
        return None
    return record.done or record.begun


def _may_continue(output: Path) -> bool:
    """Whether the run of a killed batch may continue without `resume`."""
    stopped = interrupted_fingerprint(output)
    return has_stopped_run(output) and not (stopped and stopped.has_foreign_code)


def _record_file(job: Job) -> Path:
    return record_path(job.records or job.output.parent / RECORDS_FOLDER, job.output)


def _skipped(job: Job, reason: str) -> Result:
    is_short = reason in (_UNRECORDED, _HAS_LOCATION, _LACKS_FACES, _EARLIER_DRAWING)
    return Result(job.source, job.output, "skipped", reason, 0, 0.0, shortfalls=(reason,) * is_short)


def _skip_existing(job: Job, record_file: Path, record: JobRecord, current: Fingerprint) -> Result:
    """Skip a job whose existing output is up to date, and raise `OutputError` for any other output."""
    advice = "pass --overwrite to replace it, or choose another folder"
    if record == JobRecord() and _looks_complete(job):
        return _skipped(job, _UNRECORDED)
    if record.done is None:
        raise OutputError(f"{job.output} already exists and was not made by this batch: {advice}")
    ignored = ["cast"] if record.lacks_faces else []  # without the face models, there was none
    is_earlier = is_earlier_drawing(record.done, current, job.settings)
    if not is_earlier and (changes := record.done.differences(current, ignored)):
        raise OutputError(f"{job.output} already exists, but {'; '.join(changes)}: {advice}")
    if not record.is_intact(job.output):
        raise OutputError(f"{job.output} has been changed since it was made: {advice}")
    if current.content and (record.done.state, record.done.content) != (current.state, current.content):
        done = replace(record.done, state=current.state, content=current.content, stamp=current.stamp)
        write_record(record_file, replace(record, done=done))
    was_stripped = record.done.settings.get("strip_location")
    if job.settings.strip_location and not was_stripped and reveals_location(job.output):
        return _skipped(job, _HAS_LOCATION)
    if record.lacks_faces:
        return _skipped(job, _LACKS_FACES)
    return _skipped(job, _EARLIER_DRAWING if is_earlier else "already exists")


def _has_face_models() -> bool:
    from scenivid.weights.wheel import FACES, is_intact  # slow to import

    return is_intact(FACES)


def _looks_complete(job: Job) -> bool:
    """Whether the output has the expected resolution and length."""
    try:
        source, output = probe(job.source), probe(job.output)
    except InputError:
        return False
    if (source.width, source.height) != (output.width, output.height):
        return False
    frames = expected_frames(source, job.settings.start, job.settings.duration)
    if frames is not None and output.frames is not None:
        return frames == output.frames
    if job.settings.start is not None or job.settings.duration is not None:
        return False
    if source.duration is None or output.duration is None:
        return False
    return abs(source.duration - output.duration) < _DURATION_TOLERANCE_S  # Matroska has no frame count
