"""The tasks that a child process runs for the web UI: jobs, previews, playable copies, metrics."""

from __future__ import annotations

import json
import logging
import sys
import threading
from collections.abc import Callable, Mapping
from fractions import Fraction
from functools import partial
from pathlib import Path
from typing import Any

from scenivid.errors import Cancelled, ScenividError, one_line
from scenivid.exports.compare import compare
from scenivid.exports.export import Export, write_export
from scenivid.machine import atomic
from scenivid.machine.lazy import explain_import_error
from scenivid.progress import Meter, ProgressState
from scenivid.ui.choices import exact_time
from scenivid.ui.work.following import follow_object
from scenivid.ui.work.preview import render_preview
from scenivid.ui.work.propagation import propagate_keyframes
from scenivid.ui.work.render import render_job, warm_up
from scenivid.ui.work.round_trip import locate_images, make_sheets
from scenivid.ui.work.views import make_views

LAYOUTS = ("wipe", "upright")
"""The API's names for `scenivid compare --wipe` and its vertical form, which also name the videos."""
_MAX_COMPARISON_S = Fraction(12)
"""Seconds of a before/after video, enough for three wipes back and forth."""
_stderr_lock = threading.Lock()


class Interrupted(BaseException):
    """A task was stopped between two frames, which leaves its process fit for the next."""


class _NoteSender(logging.Handler):
    """Sends log messages as events, since the server takes any other line on stderr for an error."""

    def emit(self, record: logging.LogRecord) -> None:
        send_event("note", text=record.getMessage())


_NOTE_SENDER = _NoteSender()


def run(kind: str, values: Mapping[str, Any], interrupt: threading.Event) -> None:
    """Run one task; if it fails, send an `error` event and exit with status 1.

    Raises:
        Interrupted: `interrupt` was set.
    """

    def report(state: ProgressState) -> None:
        if interrupt.is_set():
            raise Interrupted
        send_event("progress", **state.as_json())

    logging.getLogger("scenivid").setLevel(logging.INFO)
    logging.getLogger("scenivid").addHandler(_NOTE_SENDER)
    try:
        _TASKS[kind](values, Meter(report))
    except Cancelled as stop:
        sys.exit(stop.status)
    except Exception as exc:  # even a bug of ours is reported in one line
        if not isinstance(exc, ScenividError):
            sys.excepthook(type(exc), exc, exc.__traceback__)
        send_event(
            "error", text=one_line(explain_import_error(exc) if isinstance(exc, ModuleNotFoundError) else exc)
        )
        sys.exit(1)


def send_event(event: str, **values: Any) -> None:
    """Send an event to the server, as a JSON line on stderr."""
    with _stderr_lock:
        sys.stderr.write(json.dumps({"event": event, **values}) + "\n")
        sys.stderr.flush()


def _flicker(values: Mapping[str, Any], meter: Meter) -> None:
    """Measure the flicker of a job's result and of its source, and write flicker.json."""
    from scenivid.evaluation.flicker import FlickerSettings, evaluate_flicker
    from scenivid.evaluation.verdict import describe_limit

    settings = FlickerSettings(
        device=values["device"],
        start=exact_time(values["start"]),
        duration=exact_time(values["duration"]),
        tone_map=values["tone_map"],
        order=values["order"],
        quick=values["quick"],
        perceptual=False,
    )
    progress = meter.begin("flicker")
    report = evaluate_flicker(Path(values["source"]), Path(values["result"]), None, settings, progress)
    meter.end()
    rows = [
        {"key": row.key, "label": row.label, "better": row.better, "limit": describe_limit(report, row.key),
         "source": row.shown("source"), "output": row.shown("output", row.note)}
        for row in report.measured_rows.values()
    ]  # fmt: skip
    figures = {row.key: row.values.get("output") for row in report.rows}
    summary = {
        "frames": report.frames, "verdict": report.verdict, "rows": rows, "figures": figures,
        "warnings": list(report.warnings),
    }  # fmt: skip
    atomic.write_file(Path(values["folder"]) / "flicker.json", json.dumps(summary))


def _export(values: Mapping[str, Any], meter: Meter) -> None:
    """Write a video for sharing into the job's folder."""
    export = Export(**values["export"])
    write_export(
        Path(values["source"]),
        Path(values["result"]),
        Path(values["folder"]) / export_file(export, values["still"]),
        export,
        meter,
        start=exact_time(values["start"] or 0),
        duration=exact_time(values["duration"]),
        tone_map=values["tone_map"],
        order=values["order"],
        overwrite=True,
    )


def export_file(export: Export, is_image: bool = False) -> str:
    """The name of an export in its job's folder. Of an image, only a wipe becomes a video."""
    suffix = "jpg" if is_image and export.layout != "wipe" else "mp4"
    return f"{export.name}.export.{suffix}"


def _comparison(layout: str, values: Mapping[str, Any], meter: Meter) -> None:
    """Write a short before/after video into the job's folder."""
    start, duration = exact_time(values["start"] or 0), exact_time(values["duration"])
    compare(
        Path(values["source"]),
        Path(values["result"]),
        Path(values["folder"]) / f"{layout}.mp4",
        wipe=layout == "wipe",
        vertical=layout == "upright",
        start=start,
        duration=min(duration or _MAX_COMPARISON_S, _MAX_COMPARISON_S),
        tone_map=values["tone_map"],
        order=values["order"],
        overwrite=True,
        strip_location=True,
        progress=meter.begin(layout),
    )
    meter.end()


_TASKS: Mapping[str, Callable[[Mapping[str, Any], Meter], None]] = {
    "stylize": render_job,
    "moving": render_preview,
    "warm-up": warm_up,
    "learning": propagate_keyframes,
    "following": follow_object,
    "sheets": make_sheets,
    "locating": locate_images,
    "views": make_views,
    "flicker": _flicker,
    "export": _export,
    **{layout: partial(_comparison, layout) for layout in LAYOUTS},
}
