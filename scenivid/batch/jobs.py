"""Folders of videos, frames and pictures: find the jobs, run them one by one, report each."""

from __future__ import annotations

import gc
import logging
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from tempfile import TemporaryFile
from typing import TYPE_CHECKING, Any, Literal

from scenivid.batch.editions import pin_model_versions
from scenivid.batch.job import Job as Job  # its public place is here
from scenivid.batch.records import (
    RECORDS_FOLDER,
    JobRecord,
    occupied,
    read_record,
    record_path,
    write_record,
)
from scenivid.batch.sources import SkippedPath, find_sources, outputs_for
from scenivid.dispatch import stylize_video
from scenivid.engine import Report, StylizeSettings
from scenivid.engine.fingerprint import Fingerprint, weights_digest
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.run import Progress
from scenivid.engine.session import expected_frames
from scenivid.errors import Cancelled, InputError, OutputError, is_user_error, one_line
from scenivid.machine import atomic, locks
from scenivid.video.open import probe

if TYPE_CHECKING:
    from scenivid.styles.interface import Stylizer

_UNRECORDED = "already exists, but its settings are unknown (no record); pass --overwrite to redo it"
_NEAR_S = 0.1
"""Seconds by which the duration of a whole result may differ from its source's: containers round it."""
_log = logging.getLogger(__name__)


def prepare_output_folder(output: Path) -> None:
    """Create the folder of results, and check that files can be written there.

    Raises:
        OutputError: they can't.
    """
    with atomic.output_errors(output):
        (output / RECORDS_FOLDER).mkdir(parents=True, exist_ok=True)
        with TemporaryFile(dir=output / RECORDS_FOLDER), TemporaryFile(dir=output):
            pass


Make = Callable[[Path, Path, StylizeSettings, Progress | None], Report]
Check = Callable[[], None]
"""Raises an error if the job is no longer ours."""
Hold = Callable[[Path], AbstractContextManager[Check | None]]
"""Locks a job by its record; None if another process holds it."""
Begun = Callable[[int, Job], Callable[[int, int | None], None] | None]
"""Called for each job before it runs; may return a progress callback for it."""


@dataclass(frozen=True)
class Result:
    """How one job ended."""

    source: Path
    output: Path
    status: Literal["done", "skipped", "failed"]
    message: str
    """Why it failed or was skipped; notes of a job that was done."""
    frames: int
    seconds: float

    def as_json(self) -> dict[str, Any]:
        """Plain values."""
        return {**vars(self), "source": str(self.source), "output": str(self.output)}


def find_jobs(
    source: Path | str,
    output: Path | str,
    settings: StylizeSettings,
    kind: str = "auto",
    passed_over: list[SkippedPath] | None = None,
) -> list[Job]:
    """Every video, folder of frames and picture below `source`, with mirrored names below `output`.

    How kinds are told apart: see `sources.find_sources`. No two outputs are the same. Codec settings apply to
    videos only; pictures keep their formats.

    Args:
        kind: whether pictures that lie together are 'frames' or 'pictures'; 'auto' looks.
        passed_over: gets the files and folders that are skipped, and why.

    Raises:
        ConfigError: no such kind.
        InputError: `source` is no folder, or holds nothing to do.
        OutputError: `output` is `source`, or no folder.
    """
    source, output = Path(source), Path(output)
    if not source.is_dir():
        raise InputError(
            f"{source} is not a folder: batch takes a folder of videos, image sequences or images"
        )
    if output.exists() and output.samefile(source):
        raise OutputError(f"{output} is the input itself: choose another folder for the results")
    if output.exists() and not output.is_dir():
        raise OutputError(f"{output} is not a folder: batch writes a folder of results")
    others: list[SkippedPath] = [] if passed_over is None else passed_over
    found = find_sources(source, output, kind, others)
    if not found:
        there = f" ({others[0].path.name}: {others[0].why})" if others else ""
        raise InputError(f"{source} contains no videos, image sequences or images{there}")
    targets = outputs_for(found, source, output)
    settings = replace(settings, agreed=output / RECORDS_FOLDER)
    plain = replace(settings, codec=None, crf=None, preset=None, pixel_format=None, hdr="sdr", encoder="auto")
    return [
        Job(one.path, target, plain if one.picture else settings, output / RECORDS_FOLDER)
        for one, target in zip(found, targets, strict=True)
    ]


def run_jobs(
    jobs: list[Job],
    stylizer: Stylizer | None = None,
    begun: Begun | None = None,
) -> Iterator[Result]:
    """Run the jobs in order; finished ones are skipped, and a failure doesn't stop the rest.

    Done means made from this source with these settings; anything else that stands at an output is replaced
    only with `overwrite`. Two runs over the same jobs share them: neither takes a job that the other works
    on.

    Args:
        stylizer: used for all jobs in place of their style.
        begun: called for each job before it runs; may return a progress callback for it.

    Returns:
        One result for every job; jobs of another run come last.

    Raises:
        Cancelled, KeyboardInterrupt: at once; finished jobs stay finished. Whatever else goes wrong is the
            failure of that job.
    """
    networks: dict[str, str | None] = {}
    make = partial(stylize_video, cache=ModelCache(), stylizer=stylizer)
    waiting = []
    for index, job in enumerate(pin_model_versions(jobs)):
        result = try_job(index, job, networks, make, begun)
        if result is None:
            waiting.append((index, job))
        else:
            yield result
    yield from retry_locked_jobs(waiting, lambda index, job: try_job(index, job, networks, make, begun))


def retry_locked_jobs(
    waiting: list[tuple[int, Job]],
    run: Callable[[int, Job], Result | None],
    pause_s: float | None = None,
) -> Iterator[Result]:
    """Run jobs that other processes held: once, or every `pause_s` seconds until all are done."""
    while waiting:
        held = []
        for index, job in waiting:
            result = run(index, job)
            if result is None and pause_s is not None:
                held.append((index, job))
                continue
            yield result or Result(job.source, job.output, "skipped", "another run is processing it", 0, 0.0)
        waiting = held
        if waiting and pause_s is not None:
            time.sleep(pause_s)


@contextmanager
def local_lock(record: Path) -> Iterator[Check | None]:
    """Lock a job against other processes of this machine; None if one of them holds it."""
    with locks.hold(record.with_suffix(".lock")) as mine:
        yield (lambda: None) if mine else None


def try_job(
    index: int,
    job: Job,
    networks: dict[str, str | None],
    make: Make,
    begun: Begun | None,
    hold: Hold = local_lock,
    take_up: bool = False,
) -> Result | None:
    """Run one job, or say why not; None if another process holds it.

    Args:
        index: of the job, for `begun`.
        networks: cache of the styles' digests.
        make: makes the output.
        hold: locks the job.
        take_up: resume the work that a killed run left of this job.

    Raises:
        Cancelled, KeyboardInterrupt: at once.
    """
    began = time.perf_counter()
    try:
        record = record_path(job.records or job.output.parent / RECORDS_FOLDER, job.output)
        with ExitStack() as held:
            with atomic.output_errors(record.parent.parent):
                check = held.enter_context(hold(record))
            if check is None:
                return None
            return _run(index, job, record, networks, make, begun, check, take_up)
    except Cancelled:
        raise
    except Exception as error:  # whatever it is, it must not cost the other jobs
        if not is_user_error(error):
            _log.debug("%s", job.source, exc_info=True)
        message = one_line(error)
    if "memory" in message:
        gc.collect()  # frames that hang in a cycle
    return Result(job.source, job.output, "failed", message, 0, time.perf_counter() - began)


def _run(
    index: int,
    job: Job,
    path: Path,
    networks: dict[str, str | None],
    make: Make,
    begun: Begun | None,
    check: Check,
    take_up: bool,
) -> Result:
    if job.source.exists() and not (job.source.is_file() or job.source.is_dir()):
        raise InputError(f"{job.source} is a pipe, a socket or a device: a batch takes files and folders")
    style = job.settings.style
    if style not in networks:
        networks[style] = weights_digest(style)
    now = Fingerprint.of(job.source, job.settings, networks[style])
    record, there = read_record(path), occupied(job.output)
    settings = job.settings
    known = record.done or record.begun
    if known is not None and known.state == now.state:  # untouched: it needn't be read again
        now = replace(now, content=known.content)
    else:
        with suppress(OSError):  # running it says why
            now = now.with_content(job.source)
    if there and not settings.overwrite:
        left = record.begun is not None and not record.begun.differences(now) and there != record.before
        if left and not job.output.is_dir():  # killed after the rename
            size = job.output.stat().st_size
            write_record(path, JobRecord(done=now, size=size))
            return Result(job.source, job.output, "skipped", "already exists", 0, 0.0)
        if not left:
            if record == JobRecord() and _shows_the_whole(job):
                return Result(job.source, job.output, "skipped", _UNRECORDED, 0, 0.0)
            _check_done(job.output, record, now)
            if record.done is not None and record.done.state != now.state:
                write_record(path, replace(record, done=replace(record.done, state=now.state)))
            return Result(job.source, job.output, "skipped", "already exists", 0, 0.0)
        settings = replace(settings, overwrite=True)  # frames of ours, perhaps not all
    if take_up and record.begun is not None and not record.begun.differences(now):
        settings = replace(settings, resume=True)
    write_record(path, replace(record, begun=now, before=there))
    made_folder = job.source.is_dir() and not job.output.exists()
    try:
        # A folder makes a folder, also where its name looks like a file's.
        (job.output if job.source.is_dir() else job.output.parent).mkdir(parents=True, exist_ok=True)
        tell = begun(index, job) if begun is not None else None

        def progress(done: int, expected: int | None) -> None:
            check()
            if tell is not None:
                tell(done, expected)

        report = make(job.source, job.output, settings, progress)
    except BaseException:
        write_record(path, record)
        if made_folder and job.output.is_dir() and not any(job.output.iterdir()):
            job.output.rmdir()
        raise
    size = job.output.stat().st_size if job.output.is_file() else 0
    write_record(path, JobRecord(done=now, frames=report.frames, size=size))
    return Result(job.source, job.output, "done", " ".join(report.notes), report.frames, report.seconds)


def _shows_the_whole(job: Job) -> bool:
    """Whether what stands there is as large and as long as the result would be: so is the work of batches
    from before records were kept."""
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
    lengths = source.duration, output.duration  # Matroska doesn't count its frames
    return lengths[0] is not None and lengths[1] is not None and abs(lengths[0] - lengths[1]) < _NEAR_S


def _check_done(output: Path, record: JobRecord, now: Fingerprint) -> None:
    """Raise OutputError unless what stands at `output` was made from what `now` says."""
    advice = "pass --overwrite to replace it, or choose another folder"
    if record.done is None:
        raise OutputError(f"{output} already exists and was not made by this batch: {advice}")
    changed = record.done.differences(now)
    if changed:
        raise OutputError(f"{output} already exists, but {'; '.join(changed)}: {advice}")
    if not record.finished(output):
        raise OutputError(f"{output} has been changed since it was made: {advice}")
