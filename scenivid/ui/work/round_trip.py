"""The tasks of the round trip through an image editor: exporting sheets, and locating what comes back.

Their images become uploads, which outlive the server and which jobs can name.
"""

from __future__ import annotations

import json
import math
from collections.abc import Mapping
from fractions import Fraction
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from scenivid.engine.settings import StylizeSettings
from scenivid.machine.atomic import write_file
from scenivid.progress import Meter
from scenivid.ui.choices import Choices, exact_time, format_value
from scenivid.ui.sources import Sources
from scenivid.ui.storage import Storage, read_object

ROUND_TRIP_TASKS = ("sheets", "locating")
RESULT = "result.json"


def make_sheets(values: Mapping[str, Any], meter: Meter) -> None:
    """Put the key poses of the trimmed range on sheets."""
    from scenivid.keyframes.sheets.export import export_sheets  # only the child process needs it

    source, folder = Path(values["source"]), Path(values["folder"])
    with TemporaryDirectory(dir=folder) as scratch:
        output = Path(scratch) / f"{source.stem}-sheet.png"
        export = export_sheets(source, output, _settings(values), values["count"], meter.begin("sheets"))
        sheets = [
            {"name": _store(values, sheet.file), "times": [_seconds(time) for time in sheet.times]}
            for sheet in export.sheets
        ]
    meter.end()
    missing = [_seconds(time) for time in export.missing_shots]
    result = {"sheets": sheets, "missing_shots": missing, "complete_count": export.complete_count}
    write_file(folder / RESULT, json.dumps(result))


def locate_images(values: Mapping[str, Any], meter: Meter) -> None:
    """Split returned sheets into panels, and find the frame of each panel and of each single image."""
    from scenivid.keyframes.files import PaintedImage
    from scenivid.keyframes.review import locate_keyframes  # only the child process needs it

    source, folder = Path(values["source"]), Path(values["folder"])
    uploads = {Path(path): name for name, path in values["images"].items()}
    choices = Choices(painted=values["painted"])
    images = [
        PaintedImage(Path(values["images"][name]), time)
        for name, time in zip(choices.keyframe_uploads, choices.keyframe_times, strict=True)
    ]
    times = {name: [Fraction(format_value(time)) for time in values[name]] for name in ("likely", "saved")}
    with TemporaryDirectory(dir=folder) as scratch:
        keyframes = locate_keyframes(
            source, images, Path(scratch), _settings(values), meter.begin("locating"), **times
        )
        located = [
            {
                "name": uploads.get(keyframe.file) or _store(values, keyframe.file),
                "origin": uploads[keyframe.origin],
                "panel": keyframe.panel,
                "time": _seconds(keyframe.time),
                "problem": keyframe.problem,
                "aligned": _store(values, keyframe.aligned),
            }
            for keyframe in keyframes
        ]
    meter.end()
    write_file(folder / RESULT, json.dumps({"located": located}))


def read_result(folder: Path) -> dict[str, Any]:
    """Return a task's fields for the API, such as `sheets`; there are none until the task has finished."""
    return read_object(folder / RESULT) or {}


def _settings(values: Mapping[str, Any]) -> StylizeSettings:
    start, duration = exact_time(values["start"]), exact_time(values["duration"])
    return StylizeSettings(
        device=values["device"],
        start=start,
        duration=duration,
        tone_map=values["tone_map"],
        order=values["order"],
        fps=values["fps"] and Fraction(values["fps"]),
    )


def _store(values: Mapping[str, Any], file: Path) -> str:
    return Sources(Storage(Path(values["home"]))).add_upload(values["user"], file).name


def _seconds(time: Fraction) -> float:
    """Round down to milliseconds, as the trim handles do."""
    return math.floor(1000 * time) / 1000
