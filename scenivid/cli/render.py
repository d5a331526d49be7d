"""Renders one video for `stylize` and `deflicker`, and prints a long run's forecast and the outcome."""

from __future__ import annotations

import json
import logging
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

import click

from scenivid.cli import terminal
from scenivid.cli.progress import ProgressCallback, progress_display, show_progress
from scenivid.cli.stopping import NOTHING_LEFT, resume_hint
from scenivid.errors import ScenividError, count_noun
from scenivid.machine.paths import state_dir
from scenivid.progress import RateEstimator, describe_duration
from scenivid.video.reading.settings import ReadSettings

if TYPE_CHECKING:
    from scenivid.engine import StylizeSettings
    from scenivid.engine.run import Report
    from scenivid.keyframes.prepare import ProgressFactory

_DRAFT_ADVICE = "--quality draft can make this faster, at a lower resolution"
_REAL_HINTS = {
    "faces": "To keep the real faces, pass --faces keep.",
    "sky": "To keep the real sky, pass --sky keep.",
}
_MIN_S = 5.0
"""Seconds after the first progress report that make the rate reliable enough for a forecast."""
_MIN_FRAMES = 4
"""The same in frames."""
_LONG_S = 180.0
"""A forecast is printed only if at least this many seconds remain."""


def render_video(
    source: Path,
    output: Path,
    settings: StylizeSettings,
    *,
    workers: int | str | None,
    ray: str | None,
    as_json: bool,
    prepare: Callable[[ProgressFactory], StylizeSettings] | None = None,
) -> None:
    """Run the engine, on a worker pool if one is requested, and print a summary.

    Args:
        prepare: tracks painted keyframes first, and returns the settings that render them.

    Raises:
        click.UsageError: an option can't be combined with a pipe.
    """
    from scenivid.cli.first_line import announce_runs
    from scenivid.dispatch import open_pool, stylize_video
    from scenivid.imaging.jit.precompile import Precompiler
    from scenivid.machine.devices import is_cpu

    if as_json and str(output) == "-":
        raise click.UsageError(
            "--json and the video can't both go to stdout; use --progress json, which reports on stderr"
        )
    parallel = workers not in (None, 1) or ray is not None
    if parallel and "-" in (str(source), str(output), str(settings.painted_film)):
        raise click.UsageError("--workers and --ray need files: a pipe is handled by a single process")
    with (
        Precompiler(expects_kernels=settings.changes_image and not parallel) as precompiler,
        _open_steps(settings, prepare) as (settings, open_step),
        resume_hint(lambda notes: notes[-1] if notes else _resume_hint(output)),
        announce_runs(settings, ray),
        open_pool(workers, ray, settings.device, [source], output.absolute().parent) as pool,
        open_step(source.name, "frames") as display,
    ):
        draft_helps = (
            settings.changes_image
            and settings.quality != "draft"
            and not (settings.carried or settings.painted_film)
        )
        advice = _DRAFT_ADVICE if draft_helps and is_cpu(settings.device) else None
        show = display if as_json else with_forecast(display, source, settings.reading, advice=advice)

        def progress(done: int, expected: int | None) -> None:
            if done:
                precompiler.stop()
            show(done, expected)

        report = stylize_video(source, output, settings, progress, pool=pool)
    for note in report.notes:
        terminal.note(note)
    for character in report.characters:
        terminal.say(f'--character "{character}"', "character", logging.DEBUG)
    if settings.look.is_default and terminal.is_human_readable() and (hint := _real_hint(report, settings)):
        terminal.say(hint)
    destination = "standard output" if str(output) == "-" else report.output
    frames = count_noun(report.frames, "frame")
    rate = f" ({report.fps:.1f} fps)" if report.frames > 1 else ""
    size = f" at {resized}" if (resized := report.settings.get("output_size")) else ""
    is_reduced = size and settings.size is None and settings.quality == "draft"
    draft = "; a draft is at most 540p unless you pass --size" if is_reduced else ""
    tracking = f", including {report.keyframe_seconds:.1f} s for the keyframes" if prepare else ""
    copied = f", of which {report.frames_copied} were copied," if report.frames_copied else ""
    hints = tracking + draft + _keyframe_hint(report)
    terminal.say(f"{destination}: {frames}{size}{copied} in {report.seconds:.1f} s{rate}{hints}", "done")
    if as_json:
        click.echo(json.dumps(report.as_json()))


def _real_hint(report: Report, settings: StylizeSettings) -> str:
    """Tell how to keep what the default style has replaced without being asked to, once on a machine."""
    replaced = settings.effects.optional.intersection(report.effects)
    return " ".join(hint for effect, hint in _REAL_HINTS.items() if effect in replaced and _is_new(effect))


def _is_new(hint: str) -> bool:
    """Whether the hint of this name has never been shown. The call records that it now is."""
    try:
        if (mark := state_dir() / "hints" / hint).exists():
            return False
        mark.parent.mkdir(parents=True, exist_ok=True)
        mark.touch()
    except (OSError, ScenividError):  # the home folder is read-only or missing, so every hint stays new
        pass
    return True


@contextmanager
def _open_steps(
    settings: StylizeSettings, prepare: Callable[[ProgressFactory], StylizeSettings] | None
) -> Iterator[tuple[StylizeSettings, ProgressFactory]]:
    """Yield the settings to render, and a progress display that continues the one of their preparation."""
    if prepare is None:
        yield settings, show_progress
        return
    from scenivid.engine.settings import with_keyframe_time
    from scenivid.keyframes.progress import open_keyframe_meter

    started = time.perf_counter()
    with progress_display() as show, open_keyframe_meter(show, renders=True) as meter:
        settings = prepare(meter)
        yield with_keyframe_time(settings, time.perf_counter() - started), meter  # with its imports


def _keyframe_hint(report: Report) -> str:
    """For a run with painted keyframes, suggest the frame where another one would help most."""
    uncertain = keyframes.least_certain if (keyframes := report.keyframes) else None
    if uncertain is None:
        return ""
    command = f"scenivid frame INPUT --at {uncertain.time:.3f} frame.png"
    return f"; least certain at frame {uncertain.frame}: to paint it, export it with `{command}`"


def with_forecast(
    progress: ProgressCallback,
    source: Path,
    reading: ReadSettings,
    clock: Callable[[], float] = time.monotonic,
    advice: str | None = None,
) -> ProgressCallback:
    """Wrap `progress` so that it also prints the forecast for a long run, followed by `advice`."""
    first: tuple[float, int] | None = None
    estimator = RateEstimator()
    pending = sys.stderr.isatty() and terminal.is_human_readable()

    def update(done: int, expected: int | None) -> None:
        nonlocal first, pending
        progress(done, expected)
        if not pending or expected is None:
            return
        now = clock()
        rate = estimator.update(now, done)
        first = first or (now, done)
        if rate is None or now - first[0] < _MIN_S or done - first[1] < _MIN_FRAMES:
            return
        pending = False
        frame_s = 1 / rate
        if frame_s * (expected - done) >= _LONG_S:
            terminal.say(_forecast_text(source, reading, frame_s, expected - done), "forecast")
            if advice is not None:
                terminal.say(advice, "forecast")

    return update


def _resume_hint(output: Path) -> str:
    """Describe what remains if the run is stopped now, and how to resume it."""
    from scenivid.engine.resume.work_folder import count_finished_frames, describe_kept_work

    frames = 0 if str(output) == "-" else count_finished_frames(output)
    return describe_kept_work(output) if frames else NOTHING_LEFT


def _forecast_text(source: Path, reading: ReadSettings, frame_s: float, remaining: int) -> str:
    from scenivid.video.open import probe

    text = f"{source.name} will be done in about {describe_duration(frame_s * remaining)}"
    try:
        info = probe(source, reading)
    except ScenividError:  # a pipe
        return text
    minute = describe_duration(frame_s * 60 * float(info.rate_hz))
    return f"a minute of {min(info.width, info.height)}p footage takes about {minute} on this machine: {text}"
