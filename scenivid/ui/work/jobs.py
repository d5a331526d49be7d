"""Jobs, and how they are kept: one folder each, with everything that outlives the server in job.json."""

from __future__ import annotations

import json
import logging
import shutil
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from typing import Any, Literal

from scenivid.errors import ConfigError, InputError, ScenividError
from scenivid.machine import atomic
from scenivid.ui.choices import NO_FILES, PAINTED, Choices, Files, as_paths, as_text
from scenivid.ui.error_hints import explain_error
from scenivid.ui.sources import SourceFile
from scenivid.ui.storage import Storage, clean_name, folder_size, is_id, new_id, strip_folders
from scenivid.ui.work.latest_frame import latest_time

JobState = Literal["queued", "running", "stopped", "failed", "done"]
RECORD = "job.json"
REPORT = "report.json"
"""File with the final output of `stylize --json`."""
FLICKER = "flicker.json"
REMOVED = "removed"
"""A file that marks what was removed a short while ago, and may still come back."""
LOG = "log.jsonl"
"""File with the output of `stylize --progress json`."""
VERSION = 1
"""Version of `RECORD`; records without one have version 1."""
_NOT_RESUMABLE = "a run that was stopped"
"""Part of the note on formats that can't be resumed, which says nothing about a finished job."""
_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class UiJob:
    """One run of `scenivid stylize`: what, how, and how it stands."""

    id: str
    user: str
    number: int
    """Counts a user's jobs; for people."""
    source: str
    """Name of the source in the API."""
    source_path: Path
    title: str
    """The source's name."""
    still: bool
    choices: Choices
    result: str
    """Name of the result, in the job's folder."""
    created: float
    """Seconds since 1970, as are the next two."""
    state: JobState = "queued"
    started: float | None = None
    finished: float | None = None
    error: str | None = None
    """Why it failed, in one line."""
    progress: Mapping[str, Any] | None = None
    """The last `scenivid.progress.JobState`, as JSON."""
    pictures: tuple[Path, ...] = ()
    """Painted frames that it follows."""
    files: Files = field(default_factory=dict)
    """Its sky and mask."""

    def arguments(self, folder: Path) -> list[str]:
        """What the command line is called with. Results are for sharing, so they have no location."""
        return [
            "stylize", str(self.source_path), str(folder / self.result),
            *self.choices.arguments(self.still, str(folder / PAINTED), self.files),
            *([] if self.still else ["--resume"]), "--strip-location", "--progress", "json", "--json",
        ]  # fmt: skip

    @property
    def command(self) -> str:
        """The command that gives the same result in a terminal, with the user's own file names."""
        source = self.title if self.source.startswith("upload:") else str(self.source_path)
        return self.choices.command(source, self.result, self.still, self.files)


def new_job(
    user: str,
    number: int,
    source: SourceFile,
    choices: Choices,
    now: float,
    pictures: tuple[Path, ...] = (),
    files: Files = NO_FILES,
) -> UiJob:
    """A job to be done.

    Raises:
        ConfigError: the format doesn't suit the source, or the part asked for lies outside it.
    """
    if source.duration is not None and (choices.start or 0) >= source.duration:
        raise ConfigError(f"start is beyond the end of {source.title} ({source.duration:.1f} s)")
    name = result_name(source, choices)
    return UiJob(
        new_id(), user, number, source.name, source.path, source.title, source.still, choices, name, now,
        pictures=pictures, files=dict(files),
    )  # fmt: skip


def result_name(source: SourceFile, choices: Choices) -> str:
    """The name of what `source` becomes: `clip-cel.mp4`.

    Raises:
        ConfigError: the format doesn't suit the source.
    """
    stem = Path(clean_name(source.title)).stem
    return f"{stem}-{choices.style}{choices.suffix(source.still)}"


class JobStore:
    """All jobs on disk. Not for several threads at once: `queue` holds a lock."""

    def __init__(self, place: Storage) -> None:
        self._place = place

    def folder(self, job: UiJob) -> Path:
        """Where a job's files lie."""
        return self._place.jobs(job.user) / job.id

    def save(self, job: UiJob) -> None:
        """Write it down, whole or not at all."""
        folder = self.folder(job)
        folder.mkdir(exist_ok=True)
        paths = {"source_path": str(job.source_path), "pictures": [str(path) for path in job.pictures]}
        values = {"version": VERSION, **asdict(job), **paths, "files": as_text(job.files)}
        with atomic.atomic_write(folder / RECORD) as part:
            part.write_text(json.dumps(values), encoding="utf-8")

    def remove(self, job: UiJob) -> None:
        """Remove all that is kept of it; its source stays."""
        shutil.rmtree(self.folder(job), ignore_errors=True)

    def mark(self, job: UiJob, removed: bool) -> None:
        """Note on the disk whether it is removed: the next server must know."""
        if removed:
            (self.folder(job) / REMOVED).touch()
        else:
            (self.folder(job) / REMOVED).unlink(missing_ok=True)

    def size(self, job: UiJob) -> int:
        """Bytes that it takes."""
        return folder_size(self.folder(job))

    def load(self) -> list[UiJob]:
        """Every job, oldest first. What can't be read is named in the log and left alone."""
        found = []
        for user in self._place.users():
            for folder in sorted(self._place.jobs(user).iterdir()):
                if not is_id(folder.name):
                    continue
                removed = (folder / REMOVED).exists()
                if removed or not (folder / RECORD).exists():  # or Windows held a file that was being played
                    shutil.rmtree(folder, ignore_errors=True)
                    continue
                try:
                    found.append(_read(folder / RECORD))
                except (OSError, ValueError, TypeError, KeyError, ScenividError) as exc:
                    _log.warning("job %s is skipped: %s", folder.name, exc)
        return sorted(found, key=lambda job: job.created)

    def report(self, job: UiJob) -> dict[str, Any] | None:
        """What the run said at its end; None where it hasn't ended."""
        return _json(self.folder(job) / REPORT)

    def flicker(self, job: UiJob) -> dict[str, Any] | None:
        """The flicker that was measured, if it was."""
        return _json(self.folder(job) / FLICKER)


def as_json(job: UiJob, jobs: JobStore) -> dict[str, Any]:
    """A job as the API shows it: no path of this machine in it but one that the user named."""
    done = job.state == "done"
    report = jobs.report(job) if done else None
    notes = report.get("notes", ()) if report else ()
    folders = [path.parent for path in job.files.values()]
    wrong = None if job.error is None else explain_error(job.error, job.choices.start)
    return {
        "id": job.id,
        "number": job.number,
        "source": job.source,
        "title": job.title,
        "still": job.still,
        "settings": asdict(job.choices),
        "state": job.state,
        "progress": job.progress,
        "latest_frame": latest_time(jobs.folder(job)) if job.state == "running" else None,
        "created": job.created,
        "started": job.started,
        "finished": job.finished,
        "error": wrong and wrong.text,
        "offers": list(wrong.offers) if wrong else [],
        "command": job.command,
        "result": f"/api/jobs/{job.id}/result" if done else None,
        "result_name": job.result,
        "size": (jobs.folder(job) / job.result).stat().st_size if done else None,
        "notes": [strip_folders(note, *folders) for note in notes if _NOT_RESUMABLE not in note],
        "frames": report.get("frames") if report else None,
        "seconds": report.get("seconds") if report else None,
        "keyframes": report.get("keyframes") if report else None,
        "flicker": jobs.flicker(job) if done else None,
    }


def transition(job: UiJob, state: JobState, **changes: Any) -> UiJob:
    """The same job in another state.

    Raises:
        ConfigError: there is no way from its state to that one.
    """
    ways: dict[JobState, tuple[JobState, ...]] = {
        "queued": ("running", "stopped"),
        "running": ("stopped", "failed", "done", "queued"),
        "stopped": ("queued",),
        "failed": ("queued",),
        "done": (),
    }
    if state not in ways[job.state]:
        raise ConfigError(f"job {job.number} is {job.state}: it can't become {state}")
    return replace(job, state=state, **changes)


def no_job(number: str) -> InputError:
    """The error for a job that isn't there, or is somebody else's: nobody learns which."""
    return InputError(f"no job {number!r}")


def _read(path: Path) -> UiJob:
    values = json.loads(path.read_text(encoding="utf-8"))
    if values.pop("version", 1) > VERSION:
        raise ConfigError("it was written by a newer version of scenivid: upgrade")
    values["choices"] = Choices(**values["choices"])  # its style may have been removed since
    values["source_path"] = Path(values["source_path"])
    values["pictures"] = tuple(map(Path, values.get("pictures", ())))
    values["files"] = as_paths(values.get("files", {}))
    return UiJob(**values)


def _json(path: Path) -> dict[str, Any] | None:
    try:
        text = path.read_text(encoding="utf-8").strip()
        values = json.loads(text.splitlines()[-1]) if text else None
    except (OSError, ValueError):
        return None
    return values if isinstance(values, dict) else None
