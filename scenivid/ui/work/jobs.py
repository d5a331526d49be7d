"""Web UI jobs and their storage: one folder each, whose job.json survives a restart of the server."""

from __future__ import annotations

import json
import logging
import os
import shutil
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from typing import Any, Literal

from scenivid.errors import ConfigError, ScenividError
from scenivid.machine import atomic
from scenivid.notes import Note, note_code
from scenivid.renamed import rename_keys, without_removed_keys
from scenivid.styles.paths import names_file
from scenivid.ui.choices import FORMATS, Choices, Files, as_paths
from scenivid.ui.error_hints import explain_error
from scenivid.ui.sources import SourceFile
from scenivid.ui.storage import Storage, clean_name, is_id, read_object, strip_folders
from scenivid.ui.work.latest_frame import latest_time

JobState = Literal["queued", "running", "stopped", "failed", "done"]
RECORD = "job.json"
REPORT = "report.json"
"""File with the `Report` of the run, as JSON."""
FLICKER = "flicker.json"
REMOVED = "removed"
"""A marker file for a job that was removed recently, and can still be restored."""
LOG = "log.jsonl"
"""File with the events of the job's runs."""
VERSION = 2
"""Version of `RECORD`; records without one have version 1."""
_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class UiJob:
    """One source to render, with its options and state. The fields are the keys of job.json."""

    id: str
    user: str
    number: int
    """Counts a user's jobs from 1, for display."""
    source: str
    """Name of the source in the API."""
    source_path: Path
    title: str
    """The source's file name, for display."""
    still: bool
    choices: Choices
    result: str
    """Name of the result, in the job's folder."""
    created: float
    """Unix time in seconds, like `started` and `finished`."""
    state: JobState = "queued"
    started: float | None = None
    finished: float | None = None
    error: str | None = None
    """Why it failed, in one line."""
    progress: Mapping[str, Any] | None = None
    """The last `scenivid.progress.ProgressState`, as JSON."""
    pictures: tuple[Path, ...] = ()
    """Files of the painted keyframes."""
    files: Files = field(default_factory=dict)
    """Files of the uploaded sky, mask and reference image."""
    earlier_seconds: float = 0.0
    """The time that it ran before it was last started."""
    propagation_seconds: float = 0.0
    """The time that its keyframes took to propagate before it was submitted."""
    updates: bool = False
    """Whether its result begins as a copy of an earlier one, whose unchanged shots it keeps."""
    omits_objects: bool = False
    """Whether the client has left out objects that need cels, which the result's notes then say."""

    def task_values(self, folder: Path, device: str) -> dict[str, Any]:
        """What `render_job` needs."""
        return {
            "source": self.source_path,
            "output": folder / self.result,
            "still": self.still,
            "choices": asdict(self.choices),
            "pictures": self.pictures,
            "files": self.files,
            "updates": self.updates,
            "device": device,
        }

    @property
    def command(self) -> str:
        """The command that gives the same result in a terminal, with the user's own file names."""
        source = self.title if self.source.startswith("upload:") else str(self.source_path)
        return self.choices.command(source, self.result, self.still, self.files)

    @property
    def run_seconds(self) -> float:
        """The time of its last run, which unlike the report's includes the start of the process."""
        return self.finished - self.started if self.started and self.finished else 0.0


def result_name(source: SourceFile, choices: Choices) -> str:
    """Return the file name of the result, such as `clip-cel.mp4`; raises as `Choices.output_format`."""
    stem = Path(clean_name(source.title)).stem
    style = Path(choices.style).stem if names_file(choices.style) else choices.style
    return f"{stem}-{style}{FORMATS[choices.output_format(source.still)][0]}"


class JobStore:
    """The jobs on disk. It is not thread-safe; the queue calls it with its lock held."""

    def __init__(self, storage: Storage) -> None:
        self._storage = storage
        self.unreadable: list[Path] = []
        """The records that `load` has skipped."""

    def folder(self, job: UiJob) -> Path:
        return self._storage.jobs(job.user) / job.id

    def result(self, job: UiJob) -> Path:
        return self.folder(job) / job.result

    def save(self, job: UiJob) -> None:
        """Write the job's record atomically."""
        folder = self.folder(job)
        folder.mkdir(exist_ok=True)
        values = {"version": VERSION, **asdict(job)}
        atomic.write_file(folder / RECORD, json.dumps(values, default=os.fspath))

    def remove(self, job: UiJob) -> None:
        """Delete the job's folder, but not its source."""
        shutil.rmtree(self.folder(job), ignore_errors=True)

    def mark(self, job: UiJob, removed: bool) -> None:
        """Record on disk whether the job is removed, so that the next server knows."""
        if removed:
            (self.folder(job) / REMOVED).touch()
        else:
            (self.folder(job) / REMOVED).unlink(missing_ok=True)

    def load(self) -> list[UiJob]:
        """Load all jobs, oldest first. Unreadable ones are logged and left on disk."""
        jobs = []
        for user in self._storage.users():
            for folder in sorted(self._storage.jobs(user).iterdir()):
                if not is_id(folder.name):
                    continue
                removed = (folder / REMOVED).exists()
                if removed or not (folder / RECORD).exists():  # no record: Windows kept a file in use
                    shutil.rmtree(folder, ignore_errors=True)
                    continue
                try:
                    jobs.append(_read(folder / RECORD))
                except (OSError, ValueError, TypeError, KeyError, AttributeError, ScenividError) as exc:
                    _log.warning("job %s is skipped: %s", folder.name, exc)
                    self.unreadable.append(folder / RECORD)
        return sorted(jobs, key=lambda job: job.created)

    def report(self, job: UiJob) -> dict[str, Any] | None:
        """Return the run's final report, or None if it hasn't finished."""
        report = read_object(self.folder(job) / REPORT)
        return report and report | {"settings": rename_keys(report.get("settings", {}))}

    def as_json(self, job: UiJob) -> dict[str, Any]:
        """Serialize a job for the API, without any server path that the user didn't name."""
        done = job.state == "done"
        report = (self.report(job) if done else None) or {}
        # That a format can't be resumed says nothing about a finished job.
        notes = [note for note in report.get("notes", ()) if Note.NOT_RESUMABLE not in note]
        if job.omits_objects:
            notes.append(f"An object's colour or drawing is left out where {Note.NO_CELS}")
        folders = [path.parent for path in job.files.values()]
        seconds = job.propagation_seconds + job.earlier_seconds + job.run_seconds if done else None
        hint = None if job.error is None else explain_error(job.error)
        return {
            "id": job.id,
            "number": job.number,
            "source": job.source,
            "title": job.title,
            "still": job.still,
            "state": job.state,
            "progress": job.progress,
            "created": job.created,
            "started": job.started,
            "finished": job.finished,
            "settings": asdict(job.choices),
            "latest_frame": latest_time(self.folder(job)) if job.state == "running" else None,
            "error": hint and hint.text,
            "offers": list(hint.offers) if hint else [],
            "command": job.command,
            "result": f"/api/jobs/{job.id}/result" if done else None,
            "result_name": job.result,
            "size": self.result(job).stat().st_size if done else None,
            "notes": [strip_folders(note, *folders) for note in notes],
            "note_codes": [note_code(note) for note in notes],
            **{name: report.get(name) for name in ("frames", "frames_copied", "keyframes")},
            "seconds": seconds,
            "keyframe_seconds": report.get("keyframe_seconds", 0.0) + job.propagation_seconds,
            "flicker": read_object(self.folder(job) / FLICKER) if done else None,
        }


def transition(job: UiJob, state: JobState, **changes: Any) -> UiJob:
    """Return the job in a new state; raise `ConfigError` if it can't get there from its current one."""
    allowed: dict[JobState, tuple[JobState, ...]] = {
        "queued": ("running", "stopped"),
        "running": ("stopped", "failed", "done", "queued"),
        "stopped": ("queued",),
        "failed": ("queued",),
        "done": (),
    }
    if state not in allowed[job.state]:
        raise ConfigError(f"job {job.number} is {job.state}: it can't become {state}")
    if state == "queued":
        changes |= {
            "earlier_seconds": job.earlier_seconds + job.run_seconds,
            "started": None,
            "finished": None,
        }
    return replace(job, state=state, **changes)


def _read(path: Path) -> UiJob:
    values = json.loads(path.read_text(encoding="utf-8"))
    if values.pop("version", 1) > VERSION:
        raise ConfigError("it was written by a newer version of scenivid: upgrade")
    choices = without_removed_keys(rename_keys(values["choices"]))
    values["choices"] = Choices(**choices)  # its style may have been removed since
    values["source_path"] = Path(values["source_path"])
    values["pictures"] = tuple(map(Path, values.get("pictures", ())))
    values["files"] = as_paths(values.get("files", {}))
    return UiJob(**values)
