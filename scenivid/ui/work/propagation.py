"""Propagates painted keyframes for the web UI, and records the result so that previews can use it."""

from __future__ import annotations

import hashlib
import json
import logging
import shutil
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from typing import TYPE_CHECKING, Any

from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ConfigError, DataError
from scenivid.keyframe_rendering.coverage import read_keyframes
from scenivid.keyframes.progress import open_keyframe_meter
from scenivid.machine.atomic import write_file
from scenivid.machine.paths import private_dir
from scenivid.progress import Meter, ProgressDisplay, ProgressState
from scenivid.ui.archive import unique_names
from scenivid.ui.choices import NO_FILES, PAINTED, Choices, Files, exact_time, format_value
from scenivid.ui.storage import strip_folders

if TYPE_CHECKING:
    from scenivid.keyframes.files import PaintedImage

PROPAGATION_OPTIONS = ("inference_size", "propagation", "start", "duration", "tone_map", "order")
"""The options that a propagation uses, besides `painted`."""
_NOTES = "notes.json"
_SHORT_S = 10.0
"""In a range longer than this many seconds, the part that the user is viewing is propagated first."""
_VIEW_S = 5.0
"""Seconds of that part, as many as a video preview has."""


def propagate_keyframes(values: Mapping[str, Any], meter: Meter) -> None:
    """Propagate painted keyframes through the trimmed range, and record the result for previews.

    Raises:
        DataError: a keyframe matches no frame of the video, or none has been painted over.
    """
    started = time.monotonic()
    from scenivid.keyframes import prepare  # only the child process needs it

    folder, source = Path(values["folder"]), Path(values["source"])
    choices = Choices(**values["choices"])
    private_folders = folder / PAINTED, source.parent
    images = copy_keyframes(values["pictures"], choices, folder)
    settings = choices.job_settings(values["device"], source=source)

    def show_without_estimate(state: ProgressState) -> None:
        """The bar and the estimate are those of the whole range, which follows the part in view."""
        meter.show(replace(state, fraction=0.0, eta_seconds=None, whole_eta_seconds=None, finished=False))

    def propagate(part: StylizeSettings, painted: Sequence[PaintedImage], show: ProgressDisplay) -> None:
        with (
            _record_notes(logging.getLogger(prepare.__package__), folder, private_folders),
            open_keyframe_meter(show, renders=False) as steps,
        ):
            try:
                result = prepare.keyframe_settings(
                    source, painted, part, shown=steps, propagation=choices.propagation or "auto"
                )
            except DataError as exc:
                raise DataError(strip_folders(str(exc), *private_folders)) from exc
        seconds = time.monotonic() - started
        record = json.dumps({"style": result.style, "carried": str(result.carried), "seconds": seconds})
        for file in _preview_file(source, choices), propagation_file(source, choices):
            write_file(file, record)

    first = choices.start or 0.0
    length = choices.duration or (values["length"] or 0.0) - first
    at = Fraction(format_value(max(first, min(values["at"], first + length - _VIEW_S))))
    in_view = [image for image in images if image.time is None or 0 <= image.time - at < _VIEW_S]
    if length > _SHORT_S and in_view:
        with suppress(DataError):  # the keyframes may belong to another part of the video
            propagate(
                replace(settings, start=at, duration=exact_time(_VIEW_S)), in_view, show_without_estimate
            )
    propagate(settings, images, meter.show)


def copy_keyframes(files: Sequence[str], choices: Choices, folder: Path) -> list[PaintedImage]:
    """Copy the uploads of `choices.painted` into a task's folder, and bind the copies to their times."""
    from scenivid.keyframes.files import PaintedImage  # only the child process needs it

    (folder / PAINTED).mkdir(exist_ok=True)
    copies = [folder / PAINTED / name for name in unique_names([Path(file).name for file in files])]
    for copy, file in zip(copies, files, strict=True):
        if not copy.exists():
            shutil.copyfile(file, copy)
    if all(time is None for time in choices.keyframe_times):
        copies.sort()  # as the equivalent command lists its folder
    return [PaintedImage(*pair) for pair in zip(copies, choices.keyframe_times, strict=True)]


def refuse_hidden_style(over: str) -> ConfigError:
    return ConfigError(f"these keyframes have no transparency, so they would hide {over}: omit over")


def propagation_file(source: Path, choices: Choices) -> Path:
    """Return the cache file that points to the propagation result for these keyframes and this range."""
    return _file(f"{_preview_file(source, choices).stem}-{choices.start or 0}-{choices.duration or 'end'}")


def read_propagation_time(source: Path, choices: Choices) -> float:
    """Return the seconds that these keyframes took to propagate for the previews; 0 if they weren't."""
    with suppress(OSError, ValueError, KeyError, TypeError):
        return float(json.loads(propagation_file(source, choices).read_bytes())["seconds"])
    return 0.0


def select_propagation(source: Path, choices: Choices) -> None:
    """Make previews use the result for this range, if there is one already."""
    with suppress(FileNotFoundError):
        record = propagation_file(source, choices).read_text(encoding="utf-8")
        write_file(_preview_file(source, choices), record)


def _preview_file(source: Path, choices: Choices) -> Path:
    """Like `propagation_file`, for the range that was requested last, since previews needn't name one."""
    stat = source.stat()
    identity = [str(source), stat.st_mtime_ns, stat.st_size, choices.painted]
    identity += [] if choices.propagation in (None, "auto") else [choices.propagation]
    identity += [] if choices.tone_map in (None, "auto") else [choices.tone_map]
    identity += [] if choices.order == "auto" else [choices.order]
    return _file(f"window-{hashlib.sha256(json.dumps(identity).encode()).hexdigest()[:24]}")


def is_propagated(stem: str) -> bool:
    """Whether keyframe propagation has written the cache file named `stem`, which previews need."""
    return _file(stem).is_file()


def keyframe_coverage(stem: str) -> dict[str, Any] | None:
    """Return where the keyframes are and where another is needed, from the cache file `stem`, or None."""
    try:
        coverage = read_keyframes(Path(json.loads(_file(stem).read_text(encoding="utf-8"))["carried"]))
    except (OSError, ValueError, KeyError, TypeError):
        return None
    return coverage.as_json() if coverage else None


def _file(stem: str) -> Path:
    return private_dir("painted") / f"{stem}.json"


def engine_settings(source: Path, choices: Choices, device: str, files: Files = NO_FILES) -> StylizeSettings:
    """Convert `choices` to the engine's settings, including the propagation result if there are keyframes.

    Raises:
        ConfigError: the keyframes have not been propagated yet.
    """
    settings = choices.settings(device, files, source)
    if not choices.painted:
        return settings
    try:
        record = json.loads(_preview_file(source, choices).read_text(encoding="utf-8"))
        style, cache_file = Path(record["style"]), Path(record["carried"])
    except (OSError, ValueError, KeyError, TypeError):
        style = cache_file = Path()
    if not (style.is_file() and cache_file.is_file()):
        raise ConfigError("these keyframes have not been propagated yet: call POST /api/painted first")
    if choices.over and not ((keyframes := read_keyframes(cache_file)) and keyframes.transparent):
        raise refuse_hidden_style(choices.over)
    return replace(settings, style=choices.over or str(style), carried=cache_file)


@contextmanager
def _record_notes(log: logging.Logger, folder: Path, private_folders: Sequence[Path]) -> Iterator[None]:
    """Save the messages of `log` for `read_notes` as they occur, without the server's folders."""
    lines: list[str] = []

    class Listener(logging.Handler):
        def emit(self, record: logging.LogRecord) -> None:
            lines.append(strip_folders(record.getMessage(), *private_folders))
            (folder / _NOTES).write_text(json.dumps(lines), encoding="utf-8")

    listener = Listener()
    log.setLevel(logging.INFO)
    log.addHandler(listener)
    try:
        yield
    finally:
        log.removeHandler(listener)


def read_notes(folder: Path) -> list[str]:
    """Return the notes about the keyframes that a propagation has logged so far."""
    try:
        return [str(line) for line in json.loads((folder / _NOTES).read_text(encoding="utf-8"))]
    except (OSError, ValueError, TypeError):
        return []
