"""The functions of the window, for the page and for the API."""

from __future__ import annotations

import contextlib
import hashlib
import json
import logging
from collections.abc import Iterator
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ConfigError, InputError
from scenivid.imaging.ink import DEFAULT_INK
from scenivid.machine import locks
from scenivid.styles.paths import resolve_style_file
from scenivid.styles.zoo import entries
from scenivid.ui.choices import STYLE_OPTIONS, Choices, Files, as_text
from scenivid.ui.disk import Housekeeping, free_space, usage
from scenivid.ui.error_hints import explain_error
from scenivid.ui.sources import SourceFile, Sources, cached_probe
from scenivid.ui.stills import StillRenderer
from scenivid.ui.storage import UPLOAD, Storage, strip_folders
from scenivid.ui.work.background import BackgroundTask, BackgroundTasks
from scenivid.ui.work.comparison import LAYOUTS
from scenivid.ui.work.jobs import JobStore, UiJob, as_json, result_name
from scenivid.ui.work.moving_files import count_frames
from scenivid.ui.work.propagation import is_propagated, keyframe_coverage, propagation_file, read_notes
from scenivid.ui.work.queue import Queue
from scenivid.ui.work.views import VIEWS, reuse_originals

PREVIEW_S = 5.0
"""Seconds of a moving preview."""
_log = logging.getLogger(__name__)


@dataclass(frozen=True, eq=False)
class UiService:
    """What serves the users of one home."""

    place: Storage
    sources: Sources
    queue: Queue
    tasks: BackgroundTasks
    stills: StillRenderer
    device: str

    def moving(
        self, user: str, source: SourceFile, at: float, choices: Choices, watched: bool = False
    ) -> BackgroundTask:
        """Begin five seconds with and without coherence; `watched`: they end when nobody asks for them."""
        if source.still:
            raise ConfigError(f"{source.title} is an image: only videos have a video preview")
        choices.kind(source.still)
        plain = asdict(choices) | {"start": None, "duration": None, "format": None, "size": None}
        state = source.path.stat()
        values = {
            "source": str(source.path), "at": at, "seconds": PREVIEW_S, "choices": plain,
            "device": self.device, "files": as_text(self.files(user, choices)),
        }  # fmt: skip
        key = hashlib.sha256(json.dumps([values, state.st_mtime_ns, state.st_size]).encode()).hexdigest()[:16]
        return self.tasks.submit(user, "moving", key, self.place.previews(user), values, watched)

    def pictures(self, user: str, choices: Choices) -> tuple[Path, ...]:
        """The painted frames that are named.

        Raises:
            InputError: one isn't here.
            ConfigError: one is no picture.
        """
        found = [self.sources.find(user, name) for name in choices.painted or ()]
        for one in found:
            if not one.still:
                raise ConfigError(f"{one.title} is not an image: paint over a frame and upload that")
        return tuple(one.path for one in found)

    def files(self, user: str, choices: Choices) -> Files:
        """The sky, the mask and the reference image that are named.

        Raises:
            InputError: one isn't here.
            ConfigError: the sky or the reference image is a video.
        """
        found = {option: self.sources.find(user, name) for option, name in choices.uploads.items()}
        for option, use in ("sky", "the sky"), ("like", "the colours"):
            if option in found and not found[option].still:
                raise ConfigError(f"{found[option].title} is not an image: choose a PNG or JPEG for {use}")
        return {option: source.path for option, source in found.items()}

    def learning(
        self, user: str, source: SourceFile, at: float, choices: Choices, watched: bool = False
    ) -> BackgroundTask:
        """Begin to follow painted frames along their film.

        Raises:
            ConfigError: there are none, or the source is a picture.
        """
        choices.kind(source.still)
        if not choices.painted:
            raise ConfigError("no keyframes were given: painted must be a list of uploads")
        values = {
            "source": str(source.path), "at": at, "length": source.duration, "device": self.device,
            "pictures": [str(path) for path in self.pictures(user, choices)],
            "choices": {"painted": choices.painted, "paint": choices.paint},
        }  # fmt: skip
        key = propagation_file(source.path, choices).stem
        return self.tasks.submit(user, "learning", key, self.place.previews(user), values, watched)

    def shown_task(self, task: BackgroundTask) -> dict[str, Any]:
        """A task for the API; with how much of a preview is there, or what is known of painted frames."""
        shown = task.as_json()
        if task.kind == "moving":
            folders = [Path(path).parent for path in task.values["files"].values()]
            error = task.error and strip_folders(task.error, *folders)
            return shown | {"error": error, "frames": count_frames(task.folder)}
        if task.kind == "learning":
            error = None if task.error is None else explain_error(task.error).text
            found = {"followed": is_propagated(task.key), "keyframes": keyframe_coverage(task.key)}
            return shown | {"error": error, "notes": read_notes(task.folder), **found}
        return shown

    def of_job(self, user: str, number: str, kind: str) -> BackgroundTask:
        """Begin the views, the flicker figures or a comparison of a finished job.

        Raises:
            InputError: no such job.
            ConfigError: it isn't finished.
        """
        job = self.queue.get(user, number)
        folder = self.queue.jobs.folder(job)
        if job.state != "done":
            raise ConfigError(f"job {job.number} is {job.state}, not done")
        if kind == "flicker" and job.still:
            raise ConfigError("flicker can only be measured in a video")
        if kind in LAYOUTS and job.still:
            raise ConfigError("a comparison video needs a video as its source")
        values = {
            "source": str(job.source_path), "result": str(folder / job.result),
            "start": job.choices.start, "duration": job.choices.duration, "device": self.device,
        }  # fmt: skip
        made = kind == "views" and reuse_originals(values, folder)
        return self.tasks.submit(user, kind, job.id, folder, values, made=made)

    def view(self, user: str, number: str, which: str) -> Path:
        """The file that the page plays for a job's 'source' or 'result'.

        Raises:
            InputError: it isn't made (yet).
        """
        job = self.queue.get(user, number)
        folder = self.queue.jobs.folder(job)
        name: str | None = self.views(job).get(which, {}).get("file")
        if name:
            return folder / name
        return job.source_path if which == "source" else folder / job.result

    def views(self, job: UiJob) -> dict[str, Any]:
        """What `tasks` has said of a job's views.

        Raises:
            InputError: nothing yet.
        """
        try:
            values = json.loads((self.queue.jobs.folder(job) / VIEWS).read_text(encoding="utf-8"))
        except (OSError, ValueError):
            raise InputError(f"the views of job {job.number} have not been created yet") from None
        return dict(values)

    def view_rate(self, job: UiJob) -> float:
        """Frames a second of its result."""
        return float(cached_probe(self.queue.jobs.folder(job) / job.result).rate_hz)

    def command(self, user: str, name: str, choices: Choices) -> dict[str, Any]:
        """The line to type for a source, with the names people know."""
        source = self.sources.find(user, name)
        title = source.title if name.startswith(UPLOAD) else str(source.path)
        files = self.files(user, choices)
        return {"command": choices.command(title, result_name(source, choices), source.still, files)}

    def disk(self, user: str) -> dict[str, Any]:
        """What the user's files take."""
        return usage(self.place, self.queue, user).as_json()

    def free_disk(self, user: str, keep: list[str]) -> dict[str, Any]:
        """Remove what no job needs, but the sources in `keep`."""
        return free_space(self.place, self.queue, user, keep).as_json()

    def shown(self, job: UiJob) -> dict[str, Any]:
        """A job for the API."""
        return as_json(job, self.queue.jobs)


@contextlib.contextmanager
def open_service(
    home: Path, folders: tuple[Path, ...] = (), at_once: int = 1, device: str = "auto"
) -> Iterator[UiService]:
    """A studio at work; on leaving, what runs is stopped, to go on next time.

    Raises:
        ConfigError: another server works in this home.
    """
    place = Storage(home)
    home.mkdir(parents=True, exist_ok=True, mode=0o700)
    with locks.hold(home / "server.lock") as alone:
        if not alone:
            raise ConfigError(f"another scenivid ui is using {home}: stop it, or pass a different --home")
        queue, tasks = Queue(JobStore(place), at_once, device), BackgroundTasks()
        keeping = Housekeeping(place, queue)
        studio = UiService(place, Sources(place, folders), queue, tasks, StillRenderer(device), device)
        keeping.start()
        queue.start()
        tasks.start()
        try:
            yield studio
        finally:
            keeping.close()
            queue.close()
            tasks.close()
            studio.stills.close()


def style_cards() -> list[dict[str, Any]]:
    """Styles that are on this machine, for the cards."""
    found = []
    for entry in entries():
        if entry.path is not None:
            card, preset = entry.card, resolve_style_file(entry.name)
            try:
                own = StylizeSettings(entry.name).look.options
            except ConfigError as exc:
                _log.warning("%s", exc)
                continue
            sky = preset.sky.name if isinstance(preset.sky, Path) else preset.sky
            found.append(
                {
                    "name": entry.name,
                    "about": card.description,
                    "ink": bool(card.params.get("line")) if card.params else False,
                    "lines": DEFAULT_INK if card.ink is None else card.ink,
                    "licence": card.licence,
                    "commercial_use": card.commercial_use,
                    "effects": {"sky": sky, "glow": preset.glow, "faces": preset.faces},
                    "defaults": {
                        name: value
                        for name, value in own.items()
                        if name in STYLE_OPTIONS and not isinstance(value, Path)
                    },
                }
            )
    return found


def split_request(values: dict[str, Any], known: tuple[str, ...]) -> tuple[dict[str, Any], Choices]:
    """The values of a request that aren't dials, and the dials.

    Raises:
        InputError: no source is named.
        ConfigError: a dial is unknown or out of range.
    """
    own = {name: values[name] for name in known if name in values}
    if not isinstance(own.get("source"), str):
        raise InputError(
            "source is required: the 'upload:…' name that PUT /api/uploads/NAME returned, or a path"
        )
    return own, Choices.of({name: value for name, value in values.items() if name not in known})
