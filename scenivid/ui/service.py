"""The state of a web UI server, and the operations of the API that span several of its parts."""

from __future__ import annotations

import contextlib
import hashlib
import json
import logging
import os
from collections.abc import Iterator
from dataclasses import asdict, dataclass, field, replace
from math import inf
from pathlib import Path
from typing import Any

from scenivid.engine.default_style import default_style
from scenivid.engine.resume.states import save_states
from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ConfigError, InputError, ScenividError
from scenivid.exports.export import Export
from scenivid.imaging.ink import DEFAULT_INK
from scenivid.imaging.jit.precompile import Precompiler
from scenivid.machine import locks
from scenivid.machine.file_version import file_version
from scenivid.machine.paths import make_private
from scenivid.styles.paths import resolve_style_file
from scenivid.styles.zoo import card_of, entries
from scenivid.ui.choices import (
    STYLE_OPTIONS,
    Choices,
    Files,
    configured_settings,
    configured_style,
    without_folders,
)
from scenivid.ui.disk import Housekeeping
from scenivid.ui.error_hints import explain_error
from scenivid.ui.face_models import FaceModels
from scenivid.ui.shots import format_shots
from scenivid.ui.sources import SourceFile, Sources
from scenivid.ui.stills import StillRenderer
from scenivid.ui.storage import UPLOAD, Storage, new_id, read_object, strip_folders
from scenivid.ui.work.background import BackgroundTask, BackgroundTasks
from scenivid.ui.work.jobs import FLICKER, JobStore, UiJob, result_name
from scenivid.ui.work.preview import PREVIEW_S, SHOT_STATE, count_frames
from scenivid.ui.work.propagation import (
    PROPAGATION_OPTIONS,
    is_propagated,
    keyframe_coverage,
    propagation_file,
    read_notes,
    select_propagation,
)
from scenivid.ui.work.queue import Queue
from scenivid.ui.work.render import WARM_UP_FRAMES
from scenivid.ui.work.round_trip import ROUND_TRIP_TASKS, read_result
from scenivid.ui.work.tasks import LAYOUTS
from scenivid.ui.work.views import VIEWS, reuse_originals
from scenivid.ui.work.warm import WarmWorkers

_PREVIEW_WAIT_S = 5.0
"""Seconds for which a video preview waits for the analysis of its shot, before it starts without."""
_WARM_UP_SIDE = 1080
"""Shorter side, in pixels, to which a warm-up reduces an image, because a job may have to wait for it."""
_LOADING_OPTIONS = ("style", "strength", "inference_size", "quality", "size", "sky", "faces", "only")
"""The options that change which models are loaded, or the size for which they are compiled."""
_SHOWN_OPTIONS = (*STYLE_OPTIONS, "quality")
"""The options whose defaults the front end shows."""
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
    precompiler: Precompiler = field(
        default_factory=lambda: Precompiler(for_later_runs=True, expects_kernels=True)
    )
    workers: WarmWorkers | None = None

    def start_preview(
        self,
        user: str,
        source: SourceFile,
        at: float,
        choices: Choices,
        watched: bool = False,
        draft: bool = False,
    ) -> BackgroundTask:
        """Start a short video preview at `at` seconds. Within the trimmed range, it ends with that range.

        Args:
            watched: stop it when nobody polls it.
            draft: render at the draft quality, but with the sky and the light of `choices.quality`.
        """
        if source.still:
            raise ConfigError(f"{source.title} is an image: only videos have a video preview")
        choices.output_format(source.still)
        files = self.files(user, choices)
        shot, done = self.stills.follow_shot(source, at, choices, files, _PREVIEW_WAIT_S)
        left_s = round((choices.start or 0) + (choices.duration or inf) - at, 6)
        values = self._preview_values(
            source, at, replace(choices, quality="draft") if draft else choices, files
        )
        values |= {"seconds": min(left_s, PREVIEW_S) if left_s > 0 else PREVIEW_S, "provisional": done < 1}
        resolved = repr(choices.job_settings(self.device, files, source.path))
        identity = json.dumps(
            [values, asdict(choices), resolved, file_version(source.path)], default=os.fspath
        )
        key = hashlib.sha256(identity.encode()).hexdigest()[:16]

        def save_shot(folder: Path) -> None:
            save_states(shot, folder / SHOT_STATE)

        return self.tasks.submit(
            user, "moving", key, self.storage.previews(user), values, watched, prepare=save_shot
        )

    def warm_up(self, source: SourceFile, at: float, choices: Choices, files: Files) -> None:
        """Have the workers load what a job and a video preview with these options need."""
        if self.workers is None or choices.painted or self.precompiler.progress is not None:
            return
        choices = replace(choices, keep_face=None, character=None, object=None, mask=None, format=None)
        if source.still and choices.size is None and min(source.height, source.width) > _WARM_UP_SIDE:
            choices = replace(choices, size=f"{_WARM_UP_SIDE}p")
        job = self._preview_values(source, at, choices, files)
        job["seconds"] = None if source.still else (WARM_UP_FRAMES - 0.01) / source.rate_hz
        quality = "best" if choices.quality == "best" else "draft"  # as the front end asks
        preview = None if source.still else job | {"choices": job["choices"] | {"quality": quality}}
        job |= {"choices": asdict(choices), "output": "warm-up.jpg" if source.still else "warm-up.mp4"}
        key = (
            source.height,
            source.width,
            source.still,
            *(getattr(choices, name) for name in _LOADING_OPTIONS),
        )
        self.workers.prepare(key, job, preview)

    def _preview_values(
        self, source: SourceFile, at: float, choices: Choices, files: Files
    ) -> dict[str, Any]:
        options = asdict(replace(choices, start=None, duration=None, format=None, size=None))
        return {"source": source.path, "at": at, "choices": options, "device": self.device, "files": files}

    def keyframe_files(self, user: str, choices: Choices) -> tuple[Path, ...]:
        """Return the files of the painted keyframes.

        Raises:
            InputError: an upload doesn't exist.
            ConfigError: an upload is not an image.
        """
        items = [self.sources.find(user, name) for name in choices.keyframe_uploads]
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
        uses = {"sky": "the sky", "like": "the colours"}
        for key, item in items.items():
            if (use := uses.get(key.rpartition(".")[2])) and not item.still:
                raise ConfigError(f"{item.title} is not an image: choose a PNG or JPEG for {use}")
        return {option: source.path for option, source in items.items()}

    def start_propagation(
        self, user: str, source: SourceFile, at: float, choices: Choices, watched: bool = False
    ) -> BackgroundTask:
        """Start propagating painted keyframes through the trimmed range of their video.

        Raises:
            ConfigError: there are no keyframes, or the source is an image.
        """
        choices.output_format(source.still)
        if not choices.painted:
            raise ConfigError("no keyframes were given: painted must be a list of uploads")
        values = {
            "source": source.path, "at": at, "length": source.duration, "device": self.device,
            "pictures": self.keyframe_files(user, choices),
            "choices": {name: getattr(choices, name) for name in ("painted", *PROPAGATION_OPTIONS)},
        }  # fmt: skip
        select_propagation(source.path, choices)
        key = propagation_file(source.path, choices).stem
        return self.tasks.submit(user, "learning", key, self.storage.previews(user), values, watched)

    def start_following(self, user: str, source: SourceFile, text: str, choices: Choices) -> BackgroundTask:
        """Start following a value of `object` through the trimmed range.

        Raises:
            ConfigError: that range is beyond the end.
        """
        source.check_start(choices.start)
        trim = {name: getattr(choices, name) for name in ("start", "duration", "tone_map", "order")}
        values = {"source": source.path, "object": text, "choices": trim, "device": self.device}
        key = new_id()  # an earlier result isn't reused, because its mattes may have left the cache
        return self.tasks.submit(user, "following", key, self.storage.previews(user), values)

    def start_round_trip(
        self, user: str, kind: str, source: SourceFile, choices: Choices, **fields: object
    ) -> BackgroundTask:
        """Start one of `ROUND_TRIP_TASKS` on the trimmed range; `fields` are the task's own values.

        Raises:
            ConfigError: the source is an image.
        """
        if source.still:
            raise ConfigError(f"{source.title} is an image: sheets and keyframes need a video")
        values = {
            "source": source.path, "start": choices.start, "duration": choices.duration, **fields,
            "images": dict(zip(choices.keyframe_uploads, self.keyframe_files(user, choices), strict=True)),
            "device": self.device, "home": self.storage.home, "user": user, "painted": choices.painted,
            "tone_map": source.reading.tone_map, "order": source.reading.order,
            "fps": source.reading.rate_hz and str(source.reading.rate_hz),
        }  # fmt: skip
        key = new_id()  # an earlier result isn't reused, because its uploads may have been deleted
        return self.tasks.submit(user, kind, key, self.storage.previews(user), values)

    def task_json(self, task: BackgroundTask) -> dict[str, Any]:
        """Return a task's status for the API, plus its frame counts, keyframes or sheets."""
        values = task.as_json()
        if task.kind == "moving":
            folders = [path.parent for path in task.values["files"].values()]
            error = task.error and strip_folders(task.error, *folders)
            return values | {
                "error": error,
                "frames": count_frames(task.folder),
                "provisional": task.values["provisional"],
            }
        if task.kind == "learning":
            error = None if task.error is None else explain_error(task.error).text
            items = {"followed": is_propagated(task.key), "keyframes": keyframe_coverage(task.key)}
            return values | {"error": error, "notes": read_notes(task.folder), **items}
        if task.kind == "following":
            error = task.error and strip_folders(task.error, task.values["source"].parent)
            return values | {"error": error} | read_result(task.folder)
        if task.kind in ROUND_TRIP_TASKS:
            folders = [path.parent for path in (task.values["source"], *task.values["images"].values())]
            error = task.error and explain_error(strip_folders(task.error, task.folder, *folders)).text
            return values | {"error": error} | read_result(task.folder)
        return values

    def start_job_task(
        self, user: str, job_id: str, kind: str, export: Export | None = None, quick: bool = False
    ) -> BackgroundTask:
        """Start making a finished job's browser-playable copies, flicker metrics, comparison or `export`.

        A `quick` flicker measurement is that of `eval flicker --quick`. A stored one is used in its place.

        Raises:
            InputError: there is no such job.
            ConfigError: the job isn't finished, or the task needs a video.
        """
        job = self.queue.get_done(user, job_id)
        folder = self.queue.jobs.folder(job)
        if kind == "flicker" and job.still:
            raise ConfigError("flicker can only be measured in a video")
        if kind in LAYOUTS and job.still:
            raise ConfigError("a comparison video needs a video as its source")
        values: dict[str, Any] = {
            "source": job.source_path, "result": folder / job.result, "quick": quick,
            "start": job.choices.start, "duration": job.choices.duration, "device": self.device,
            "tone_map": job.choices.tone_map or "auto", "order": job.choices.order,
        }  # fmt: skip
        if export is not None:
            key, values = f"{job.id}/{export.name}", {**values, "export": asdict(export), "still": job.still}
            return self.tasks.submit(user, kind, key, folder, values)
        if quick:
            done = (folder / FLICKER).is_file()
            return self.tasks.submit(user, kind, f"{job.id}/quick", folder, values, done=done)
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
        if (views := read_object(self.queue.jobs.folder(job) / VIEWS)) is None:
            raise InputError(f"the views of job {job.number} have not been created yet")
        return views

    def command(self, user: str, name: str, choices: Choices) -> dict[str, Any]:
        """Return the equivalent command line, with the user's file names instead of the server's paths."""
        source = self.sources.find(user, name)
        title = source.title if name.startswith(UPLOAD) else str(source.path)
        choices = source.with_format(choices)
        files = self.files(user, choices)
        return {
            "command": choices.command(title, result_name(source, choices), source.still, files),
            "shots": choices.shots and format_shots(choices.shots, without_folders(files)),
        }


@contextlib.contextmanager
def open_service(home: Path, folders: tuple[Path, ...], at_once: int, device: str) -> Iterator[UiService]:
    """Start the service. On exit, running jobs are stopped, and they resume at the next start.

    Raises:
        ConfigError: another server uses this home folder.
    """
    storage = Storage(home)
    home.mkdir(parents=True, exist_ok=True, mode=0o700)
    with contextlib.suppress(OSError):  # some file systems have no permissions
        make_private(home / "users")  # --home may name a folder that others use too
    with locks.hold(home / "server.lock") as locked:
        if not locked:
            raise ConfigError(f"another scenivid ui is using {home}: stop it, or pass a different --home")
        workers = WarmWorkers()
        queue = Queue(JobStore(storage), at_once, device, spawn=workers.jobs)
        tasks = BackgroundTasks(workers.spawn_task)
        stills = StillRenderer(device)
        housekeeping = Housekeeping(storage, queue, stills.forget_deleted)
        service = UiService(storage, Sources(storage, folders), queue, tasks, stills, device, workers=workers)
        housekeeping.start()
        queue.start()
        tasks.start()
        try:
            yield service
        finally:
            housekeeping.close()
            queue.close()
            tasks.close()
            workers.close()
            service.stills.close()


def style_cards() -> list[dict[str, Any]]:
    """Describe the installed styles for the front end's style tiles."""
    items = []
    cards = {entry.name: entry.card for entry in entries() if entry.is_ready}
    default = default_style()
    with contextlib.suppress(ScenividError):  # the previews report it
        if configured := configured_style():
            cards[configured] = cards.get(configured) or card_of(configured)
            default = configured
    for style_name, card in cards.items():
        preset = resolve_style_file(style_name)
        try:
            own = StylizeSettings(style_name)
        except ConfigError as exc:
            _log.warning("%s", exc)
            continue
        style = own.look
        options = {**style.options, **_configured_options(own)}
        effective = {
            "line_width": card.flats,
            "auto_exposure": card.flats,
            "saturation": not style.textures.screentone,
        }
        sky = preset.sky.name if isinstance(preset.sky, Path) else preset.sky
        names = [
            name for name, value in options.items() if name in _SHOWN_OPTIONS and not isinstance(value, Path)
        ]
        items.append(
            {
                "name": style_name,
                "default": style_name == default,
                "about": card.description,
                "ink": bool(card.params.get("line")) if card.params else False,
                "lines": DEFAULT_INK if card.ink is None else card.ink,
                "licence": card.licence,
                "commercial_use": card.commercial_use,
                "effects": {"sky": sky, "glow": preset.glow, "faces": options.get("faces", preset.faces)},
                "inert": [name for name, has_effect in effective.items() if not has_effect],
                "defaults": {name: options[name] for name in names},
            }
        )
    return items


def _configured_options(style: StylizeSettings) -> dict[str, Any]:
    """The options of a style that config.toml or the environment changes in a job."""
    try:
        job = configured_settings(style.style)
    except ConfigError:  # the previews report it
        return {}
    return {name: value for name in _SHOWN_OPTIONS if (value := getattr(job, name)) != getattr(style, name)}
