"""The state of a web UI server, and the operations of the API that span several of its parts."""

from __future__ import annotations

import contextlib
import hashlib
import json
import logging
import os
from collections.abc import Iterator
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

from scenivid.engine.export import Export
from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ConfigError, InputError
from scenivid.imaging.ink import DEFAULT_INK
from scenivid.machine import locks
from scenivid.machine.precompile import Precompiler
from scenivid.styles.paths import resolve_style_file
from scenivid.styles.zoo import entries
from scenivid.ui.choices import STYLE_OPTIONS, Choices, Files
from scenivid.ui.disk import Housekeeping
from scenivid.ui.error_hints import explain_error
from scenivid.ui.face_models import FaceModels
from scenivid.ui.sources import SourceFile, Sources
from scenivid.ui.stills import StillRenderer
from scenivid.ui.storage import UPLOAD, Storage, strip_folders
from scenivid.ui.work.background import BackgroundTask, BackgroundTasks
from scenivid.ui.work.jobs import JobStore, UiJob, result_name
from scenivid.ui.work.preview import PREVIEW_S, count_frames
from scenivid.ui.work.propagation import is_propagated, keyframe_coverage, propagation_file, read_notes
from scenivid.ui.work.queue import Queue
from scenivid.ui.work.tasks import LAYOUTS
from scenivid.ui.work.views import VIEWS, reuse_originals

_log = logging.getLogger(__name__)


@dataclass(frozen=True, eq=False)
class UiService:
    """The storage, job queue, background tasks and preview renderer of one web UI server."""

    storage: Storage
    sources: Sources
    queue: Queue
    tasks: BackgroundTasks
    stills: StillRenderer
    device: str
    face_models: FaceModels = field(default_factory=FaceModels)
    precompiler: Precompiler = field(default_factory=lambda: Precompiler(everything=True))

    def start_preview(
        self, user: str, source: SourceFile, at: float, choices: Choices, watched: bool = False
    ) -> BackgroundTask:
        """Start a short video preview at `at` seconds; if `watched`, it stops when nobody polls it."""
        if source.still:
            raise ConfigError(f"{source.title} is an image: only videos have a video preview")
        choices.output_format(source.still)
        options = asdict(choices) | {"start": None, "duration": None, "format": None, "size": None}
        stat = source.path.stat()
        values = {
            "source": source.path, "at": at, "seconds": PREVIEW_S, "choices": options,
            "device": self.device, "files": self.files(user, choices),
        }  # fmt: skip
        identity = json.dumps([values, stat.st_mtime_ns, stat.st_size], default=os.fspath)
        key = hashlib.sha256(identity.encode()).hexdigest()[:16]
        return self.tasks.submit(user, "moving", key, self.storage.previews(user), values, watched)

    def keyframe_files(self, user: str, choices: Choices) -> tuple[Path, ...]:
        """Return the files of the painted keyframes.

        Raises:
            InputError: an upload doesn't exist.
            ConfigError: an upload is not an image.
        """
        items = [self.sources.find(user, name) for name in choices.painted or ()]
        for upload in items:
            if not upload.still:
                raise ConfigError(f"{upload.title} is not an image: paint over a frame and upload that")
        return tuple(upload.path for upload in items)

    def files(self, user: str, choices: Choices) -> Files:
        """Return the files of the sky, the mask and the reference image, where those are uploads.

        Raises:
            InputError: an upload doesn't exist.
            ConfigError: the sky or the reference image is a video.
        """
        items = {option: self.sources.find(user, name) for option, name in choices.uploads.items()}
        for option, use in ("sky", "the sky"), ("like", "the colours"):
            if option in items and not items[option].still:
                raise ConfigError(f"{items[option].title} is not an image: choose a PNG or JPEG for {use}")
        return {option: source.path for option, source in items.items()}

    def start_propagation(
        self, user: str, source: SourceFile, at: float, choices: Choices, watched: bool = False
    ) -> BackgroundTask:
        """Start propagating painted keyframes through their video.

        Raises:
            ConfigError: there are no keyframes, or the source is an image.
        """
        choices.output_format(source.still)
        if not choices.painted:
            raise ConfigError("no keyframes were given: painted must be a list of uploads")
        values = {
            "source": source.path, "at": at, "length": source.duration, "device": self.device,
            "pictures": self.keyframe_files(user, choices),
            "choices": {"painted": choices.painted, "paint": choices.paint},
        }  # fmt: skip
        key = propagation_file(source.path, choices).stem
        return self.tasks.submit(user, "learning", key, self.storage.previews(user), values, watched)

    def task_json(self, task: BackgroundTask) -> dict[str, Any]:
        """Return a task's status for the API, plus a preview's frame counts or a propagation's keyframes."""
        values = task.as_json()
        if task.kind == "moving":
            folders = [path.parent for path in task.values["files"].values()]
            error = task.error and strip_folders(task.error, *folders)
            return values | {"error": error, "frames": count_frames(task.folder)}
        if task.kind == "learning":
            error = None if task.error is None else explain_error(task.error).text
            items = {"followed": is_propagated(task.key), "keyframes": keyframe_coverage(task.key)}
            return values | {"error": error, "notes": read_notes(task.folder), **items}
        return values

    def start_job_task(
        self, user: str, job_id: str, kind: str, export: Export | None = None
    ) -> BackgroundTask:
        """Start making a finished job's browser-playable copies, flicker metrics, comparison or `export`.

        Raises:
            InputError: there is no such job.
            ConfigError: the job isn't finished, or the task needs a video.
        """
        job = self.queue.get_done(user, job_id)
        folder = self.queue.jobs.folder(job)
        if kind == "flicker" and job.still:
            raise ConfigError("flicker can only be measured in a video")
        if (kind in LAYOUTS or export) and job.still:
            raise ConfigError("a comparison video needs a video as its source")
        values: dict[str, Any] = {
            "source": job.source_path, "result": folder / job.result,
            "start": job.choices.start, "duration": job.choices.duration, "device": self.device,
        }  # fmt: skip
        if export is not None:
            key, values = f"{job.id}/{export.name}", {**values, "export": asdict(export)}
            return self.tasks.submit(user, kind, key, folder, values)
        done = kind == "views" and reuse_originals(values, folder)
        return self.tasks.submit(user, kind, job.id, folder, values, done=done)

    def view(self, user: str, job_id: str, which: str) -> Path:
        """Return a browser-playable file of a job's 'source' or 'result'; `InputError` if it isn't ready."""
        job = self.queue.get(user, job_id)
        folder = self.queue.jobs.folder(job)
        name: str | None = self.views(job).get(which, {}).get("file")
        if name:
            return folder / name
        return job.source_path if which == "source" else folder / job.result

    def views(self, job: UiJob) -> dict[str, Any]:
        """Return the file and time offset of a job's playable source and result, or raise `InputError`."""
        try:
            values = json.loads((self.queue.jobs.folder(job) / VIEWS).read_text(encoding="utf-8"))
        except (OSError, ValueError):
            raise InputError(f"the views of job {job.number} have not been created yet") from None
        return dict(values)

    def command(self, user: str, name: str, choices: Choices) -> dict[str, Any]:
        """Return the equivalent command line, with the user's file names instead of the server's paths."""
        source = self.sources.find(user, name)
        title = source.title if name.startswith(UPLOAD) else str(source.path)
        files = self.files(user, choices)
        return {"command": choices.command(title, result_name(source, choices), source.still, files)}


@contextlib.contextmanager
def open_service(home: Path, folders: tuple[Path, ...], at_once: int, device: str) -> Iterator[UiService]:
    """Start the service. On exit, running jobs are stopped, and they resume at the next start.

    Raises:
        ConfigError: another server uses this home folder.
    """
    storage = Storage(home)
    home.mkdir(parents=True, exist_ok=True, mode=0o700)
    with locks.hold(home / "server.lock") as locked:
        if not locked:
            raise ConfigError(f"another scenivid ui is using {home}: stop it, or pass a different --home")
        queue, tasks = Queue(JobStore(storage), at_once, device), BackgroundTasks()
        housekeeping = Housekeeping(storage, queue)
        service = UiService(storage, Sources(storage, folders), queue, tasks, StillRenderer(device), device)
        housekeeping.start()
        queue.start()
        tasks.start()
        try:
            yield service
        finally:
            housekeeping.close()
            queue.close()
            tasks.close()
            service.stills.close()


def style_cards() -> list[dict[str, Any]]:
    """Describe the installed styles for the front end's style tiles."""
    items = []
    for entry in entries():
        if entry.path is None:
            continue
        card, preset = entry.card, resolve_style_file(entry.name)
        try:
            options = StylizeSettings(entry.name).look.options
        except ConfigError as exc:
            _log.warning("%s", exc)
            continue
        sky = preset.sky.name if isinstance(preset.sky, Path) else preset.sky
        names = [
            name for name, value in options.items() if name in STYLE_OPTIONS and not isinstance(value, Path)
        ]
        items.append(
            {
                "name": entry.name,
                "about": card.description,
                "ink": bool(card.params.get("line")) if card.params else False,
                "lines": DEFAULT_INK if card.ink is None else card.ink,
                "licence": card.licence,
                "commercial_use": card.commercial_use,
                "effects": {"sky": sky, "glow": preset.glow, "faces": preset.faces},
                "defaults": {name: options[name] for name in names},
            }
        )
    return items


def split_request(values: dict[str, Any], known: tuple[str, ...]) -> tuple[dict[str, Any], Choices]:
    """Split a request into its own fields, whose names are `known`, and the job options.

    Raises:
        InputError: the source is missing.
        ConfigError: an option is unknown or out of range.
    """
    fields = {name: values[name] for name in known if name in values}
    if not isinstance(fields.get("source"), str):
        raise InputError(
            "source is required: the 'upload:…' name that PUT /api/uploads/NAME returned, or a path"
        )
    return fields, Choices.from_json({name: value for name, value in values.items() if name not in known})
