"""What a child makes for the page, besides jobs: short previews that move, videos to play, figures."""

from __future__ import annotations

import json
import sys
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

from scenivid.errors import Cancelled, ScenividError, one_line
from scenivid.machine import atomic
from scenivid.progress import Meter, ProgressState
from scenivid.ui.choices import exact_time

Tell = Callable[..., None]
"""Called with an event and its values."""


def run(command: str, values: Mapping[str, Any], tell: Tell) -> None:
    """Do one task and exit: 0 done, 1 with an `error` told."""

    def show(state: ProgressState) -> None:
        tell("progress", **state.as_json())

    meter = Meter(show)
    try:
        _TASKS[command](values, meter)
    except Cancelled as stop:
        sys.exit(stop.status)
    except Exception as exc:  # the last place where it can become a line for people
        if not isinstance(exc, ScenividError):
            sys.excepthook(type(exc), exc, exc.__traceback__)
        tell("error", text=one_line(exc))
        sys.exit(1)


def _moving(values: Mapping[str, Any], meter: Meter) -> None:
    from scenivid.ui.work.preview import render_preview

    render_preview(values, meter)


def _learning(values: Mapping[str, Any], meter: Meter) -> None:
    from scenivid.ui.work.learning import propagate_keyframes

    propagate_keyframes(values, meter)


def _views(values: Mapping[str, Any], meter: Meter) -> None:
    from scenivid.ui.work.views import make_views

    make_views(values, meter)


def _flicker(values: Mapping[str, Any], meter: Meter) -> None:
    """How much a job's result flickers, beside its source."""
    from scenivid.evaluation.flicker import FlickerSettings, evaluate_flicker
    from scenivid.evaluation.summary import describe_flicker

    settings = FlickerSettings(
        device=values["device"],
        start=exact_time(values["start"]),
        duration=exact_time(values["duration"]),
        long_side=640,
        perceptual=False,
    )
    tell = meter.begin("flicker")
    report = evaluate_flicker(Path(values["source"]), Path(values["result"]), None, settings, tell)
    meter.end()
    rows = [
        {"key": row.key, "label": row.label, "better": row.better,
         "source": row.shown("source"), "output": row.shown("output", row.note)}
        for row in report.rows
        if row.values.get("output") is not None
    ]  # fmt: skip
    figures = {row.key: row.values.get("output") for row in report.rows}
    found = {
        "frames": report.frames, "verdict": describe_flicker(report), "rows": rows, "figures": figures,
        "warnings": list(report.warnings),
    }  # fmt: skip
    with atomic.atomic_write(Path(values["folder"]) / "flicker.json") as part:
        part.write_text(json.dumps(found), encoding="utf-8")


def _comparison(way: str) -> Callable[[Mapping[str, Any], Meter], None]:
    def make(values: Mapping[str, Any], meter: Meter) -> None:
        from scenivid.ui.work.comparison import make_comparison

        make_comparison(way, values, meter)

    return make


_TASKS: Mapping[str, Callable[[Mapping[str, Any], Meter], None]] = {
    "moving": _moving,
    "learning": _learning,
    "views": _views,
    "flicker": _flicker,
    "wipe": _comparison("wipe"),
    "upright": _comparison("upright"),
}
