"""A complete run in one process, from a video or an image sequence to another.

Memory use doesn't grow with the length of the video, and an error anywhere stops every thread and leaves no
partial file, only the finished segments in the work folder.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import asdict, dataclass, replace
from fractions import Fraction
from pathlib import Path
from typing import Any

from scenivid.engine.keywords import keywords_in_errors
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.observer import setup_observer
from scenivid.engine.people.lineup import Lineup
from scenivid.engine.resume.encryption import read_key
from scenivid.engine.resume.fingerprint import Fingerprint, weights_digest
from scenivid.engine.resume.finished import find_result, load_finished, mark_finished
from scenivid.engine.resume.journal import Journal
from scenivid.engine.resume.work_folder import render_in_work_folder, settings_for_resume
from scenivid.engine.run_setup import RunSetup
from scenivid.engine.session import Progress, Session
from scenivid.engine.settings import (
    StylizeSettings,
    field_values,
    merge_settings,
    resolve_times,
    shot_entries,
)
from scenivid.engine.shots.entries import ShotEntry
from scenivid.engine.shots.record import EarlierOutput, find_earlier, keep_record
from scenivid.errors import ConfigError, InputError
from scenivid.keyframe_rendering.coverage import Keyframes, read_keyframes
from scenivid.machine import atomic, cloud
from scenivid.machine.cache_users import use_cache
from scenivid.machine.filenames import parse_output, parse_path
from scenivid.styles.identity import identify_stylizer
from scenivid.styles.interface import Stylizer
from scenivid.styles.onnx.options import OnnxOptions
from scenivid.video.patterns import check_output, is_image_file
from scenivid.video.writing.location import log_kept_location, put_location_first
from scenivid.video.writing.writer import is_standard_output

_EXCERPT_S = 60
"""Seconds of video up to which a run starts without reading all of a large source."""


@dataclass(frozen=True)
class Report:
    """The summary of a finished run."""

    frames: int
    seconds: float
    """Wall-clock time of the run, including `keyframe_seconds`."""
    fps: float
    output: Path
    timings: dict[str, float]
    """Seconds spent in each stage. Stages overlap, and "decode" is the time spent waiting for frames."""
    settings: dict[str, Any]
    """The settings with each 'auto' resolved: device, precision, flow, batch, encoder, and so on."""
    notes: tuple[str, ...]
    """Messages for the user, for example about parts of the source that could not be kept."""
    frames_expected: int = 0
    """Number of frames that the source should have: the decoded ones plus the lost ones."""
    frames_lost: int = 0
    """Number of frames lost to damage in the source, as far as that can be known."""
    keyframe_seconds: float = 0.0
    """Time taken to locate and track painted keyframes before the first frame was rendered."""
    effects: tuple[str, ...] = ()
    """The effects that found something to draw, such as "faces" and "sky"."""
    characters: tuple[str, ...] = ()
    """The people whom the survey of the whole source has found, each as a value of `--character`.
    An update that draws no faces makes no survey."""
    frames_copied: int = 0
    """Number of frames that `update` has taken from the earlier output."""

    def __post_init__(self) -> None:
        object.__setattr__(self, "notes", tuple(put_location_first(self.notes)))

    @property
    def keyframes(self) -> Keyframes | None:
        """For a run with painted keyframes: where they are, and where another would help most."""
        cache_file = self.settings.get("carried")
        return read_keyframes(Path(cache_file)) if cache_file else None

    def as_json(self) -> dict[str, Any]:
        """Return the report as JSON-serializable values, with the keys that `--json` prints."""
        values = asdict(self) | {
            "output": str(self.output),
            "notes": list(self.notes),
            "effects": list(self.effects),
            "characters": list(self.characters),
        }
        return values | ({"keyframes": keyframes.as_json()} if (keyframes := self.keyframes) else {})


def stylize(
    source: Path | str,
    output: Path | str,
    settings: StylizeSettings | None = None,
    progress: Progress | None = None,
    stylizer: Stylizer | None = None,
    **options: Any,
) -> Report:
    """Stylize a video, an image sequence or an image, and write the result.

    An exception, `KeyboardInterrupt` included, keeps the finished segments, and the same call continues.

    Args:
        source: a file, a folder, a named pipe, or `-` for the standard input.
        output: a file, a folder, or `-` for the standard output. A `str` that ends with `/` is a folder.
        stylizer: used in place of `settings.style`. Its code can't be compared, so a stopped run continues
            only with `resume=True`, and only with the same class name and card.
        **options: fields of `StylizeSettings`, such as `style="anime"`; they override `settings`.

    Raises:
        InputError: the source can't be read.
        OutputError: the output can't be written; an existing file or a stopped run is left untouched.
        CheckpointError: the style or the flow weights can't be loaded.
        ConfigError: the settings are incompatible.
    """
    with keywords_in_errors(), parse_output(output) as path:
        settings = merge_settings(settings, options)
        report = stylize_cached(ModelCache(), parse_path(source), path, settings, progress, stylizer)
    log_kept_location(report.output, report.notes)
    return report


@use_cache()
def stylize_cached(
    cache: ModelCache,
    source: Path,
    output: Path,
    settings: StylizeSettings,
    progress: Progress | None = None,
    stylizer: Stylizer | None = None,
    lineup: Lineup | None = None,
) -> Report:
    """Run `stylize` with a model cache that several runs share."""
    started = time.perf_counter()
    piped = is_standard_output(output)
    if (settings.resume or settings.update) and (piped or str(source) == "-"):
        flag = "--resume" if settings.resume else "--update"
        raise ConfigError(f"{flag} needs files: a pipe can't be read or written again")
    target = output if piped else check_output(output, source, settings.overwrite or settings.update)
    settings = settings_for_resume(target, prepare_settings(source, settings), stylizer)
    fingerprint = fingerprint_of(source, settings, stylizer, lineup, output)

    def render(journal: Journal, earlier: EarlierOutput | None) -> Report:
        # A worker pool saves no stage states at the end of a part, so a single run can't continue from there.
        if restarts := journal.boundary is not None and not journal.load_states(read_key(source)):
            journal.segments, journal.boundary, journal.shots, journal.seconds = [], None, [], 0.0
        with Session(source, output, settings, journal, stylizer, cache, earlier, lineup) as session:
            if restarts:
                journal.write()
            setup_observer.get()(RunSetup.of(settings, session.resolved))
            session.check_entries()
            frames = session.stylize(progress=progress)
        return make_report(session, frames, output, time.perf_counter() - started)

    if piped:  # the standard output has no work folder
        report = render(Journal(target, fingerprint), None)
    else:
        report = render_and_publish(source, output, target, settings, fingerprint, render, stylizer)
    return add_keyframe_time(report, settings)


def render_and_publish(
    source: Path,
    output: Path,
    target: Path,
    settings: StylizeSettings,
    fingerprint: Fingerprint,
    render: Callable[[Journal, EarlierOutput | None], Report],
    stylizer: Stylizer | None = None,
) -> Report:
    """Call `render` unless the work folder already holds the finished result, and move that to `target`."""
    options = {"name": output.name, "audio": settings.audio, "strip_location": settings.strip_location}

    def complete(journal: Journal) -> Report:
        earlier = find_earlier(source, output, target, settings, fingerprint)
        if stored := load_finished(journal.folder, options):
            stored |= {name: tuple(value) for name, value in stored.items() if isinstance(value, list)}
            report = replace(Report(**stored), output=output)
        else:
            report = render(journal, earlier)
            mark_finished(journal, vars(report), options)
        replaces = settings.overwrite or (earlier is not None and earlier.state is not None)
        place = atomic.publish if fingerprint.reads_pipe else atomic.put_in_place  # a pipe can't be repeated
        with atomic.output_errors(target):
            place(find_result(journal.folder), target, replaces)
        keep_record(journal.folder, source, output, target, fingerprint)
        return report

    return render_in_work_folder(target, fingerprint, settings, complete, stylizer)


def prepare_settings(source: Path, settings: StylizeSettings) -> StylizeSettings:
    """Resolve the times of a run, and track the keyframes of its entries."""
    settings = resolve_times(source, settings)
    if not any(entry.painted for entry in shot_entries(settings)):
        return settings
    from scenivid.keyframes.shots import track_entries  # slow to import

    return track_entries(source, settings)


def add_keyframe_time(report: Report, settings: StylizeSettings) -> Report:
    """Include the time of `keyframe_settings` in the report of a run that has rendered its result."""
    if settings.carried is None:
        return report
    keyframe_s = settings.look.keyframe_s
    seconds = report.seconds + keyframe_s
    return replace(report, seconds=seconds, fps=report.frames / seconds, keyframe_seconds=keyframe_s)


def make_report(session: Session, frames: int, output: Path, seconds: float = 0.0) -> Report:
    """Summarize a session that has been closed."""
    settings = {name: _json_value(value) for name, value in field_values(session.reported_settings).items()}
    return Report(
        frames,
        seconds,
        frames / max(seconds, 1e-9),
        output,
        session.watch.seconds(),
        settings | session.resolved,
        tuple(session.notes),
        frames_expected=frames + session.frames_lost,
        frames_lost=session.frames_lost,
        effects=session.applied_effects,
        characters=session.characters,
        frames_copied=session.frames_copied,
    )


def fingerprint_of(
    source: Path,
    settings: StylizeSettings,
    stylizer: Stylizer | None = None,
    lineup: Lineup | None = None,
    output: Path | None = None,
) -> Fingerprint:
    """Return the fingerprint of a run, which must match that of an interrupted run in order to resume it.

    Raises:
        InputError: the source can't be read.
    """
    is_excerpt = settings.duration is not None and settings.duration <= _EXCERPT_S
    keeps_no_segments = output is not None and (is_standard_output(output) or is_image_file(output))
    quick = (is_excerpt or keeps_no_segments) and not settings.resume
    try:
        weights = weights_digest(settings.style) if stylizer is None else identify_stylizer(stylizer)
        return Fingerprint.of(source, settings, weights, lineup).with_content(source, quick)
    except OSError as exc:
        if source.name in cloud.undownloaded_files(source.parent):
            raise InputError(f"{source}: {cloud.NOT_DOWNLOADED}") from exc
        raise InputError(f"{exc.filename or source} can't be read: {exc.strerror or exc}") from exc


def _json_value(value: object) -> Any:
    if isinstance(value, Fraction):
        return float(value)
    if isinstance(value, Path):
        return str(value)
    if isinstance(value, tuple) and value and isinstance(value[0], ShotEntry):
        return [entry.as_json() for entry in value]
    return vars(value) if isinstance(value, OnnxOptions) else value
