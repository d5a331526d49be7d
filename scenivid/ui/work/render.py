"""The task that renders a job, and the one that rehearses a job or a preview to prepare a warm worker."""

from __future__ import annotations

import json
import sys
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from scenivid.dispatch import open_pool, stylize_video
from scenivid.engine.alpha_format import check_alpha_early
from scenivid.engine.configuration import read_configured
from scenivid.engine.run import Report
from scenivid.engine.session import Progress
from scenivid.engine.settings import StylizeSettings, merge_settings, require_drawn_faces
from scenivid.imaging.jit.precompile import Precompiler
from scenivid.keyframes.progress import open_keyframe_meter
from scenivid.progress import Meter, show_steps, throttle
from scenivid.ui.choices import FORMATS, Choices, as_paths, exact_time
from scenivid.ui.shots import with_files
from scenivid.ui.work.latest_frame import writing_frames
from scenivid.ui.work.preview import render_preview
from scenivid.ui.work.propagation import copy_keyframes, refuse_hidden_style

WARM_UP_FRAMES = 2
"""The second frame loads what follows motion."""
_PROGRESS_S = 1.0
"""Minimum seconds between two progress events, which the job's log keeps."""


def render_job(values: Mapping[str, Any], meter: Meter) -> None:
    """Render the job of `UiJob.task_values`, and write its report to stdout."""
    source, output = Path(values["source"]), Path(values["output"])
    settings = resolve_job(values)
    meter = Meter(throttle(meter.show, _PROGRESS_S))
    with writing_frames(output.parent), Precompiler(), show_steps(meter.show):
        if values["pictures"]:
            report = _render_painted(values, settings, meter)
        else:
            report = _render(source, output, settings, meter.begin(source.name))
            meter.end()
    sys.stdout.write(json.dumps(report.as_json()))


def resolve_job(values: Mapping[str, Any]) -> StylizeSettings:
    """The settings of a job. Its result is for sharing, so the GPS location is always removed."""
    choices, files = Choices(**values["choices"]), as_paths(values["files"])
    options = choices.options(files) | {"device": values["device"], "strip_location": True}
    if codec := FORMATS[choices.output_format(values["still"])][1]:
        options["codec"] = codec
    if choices.shots:
        options["shots"] = with_files(choices.shots, {key: path.absolute() for key, path in files.items()})
    if values["updates"]:
        options.update(update=True, overwrite=True)
    if not values["still"]:
        options["resume"] = True
    settings = merge_settings(None, options, (Path(values["source"]), Path(values["output"])))
    require_drawn_faces(settings)
    return settings


def warm_up(values: Mapping[str, Any], meter: Meter) -> None:
    """Render the first frames of a video preview, or with the file name `output`, those of a job."""
    with TemporaryDirectory(prefix="scenivid-", ignore_cleanup_errors=True) as folder:
        if "output" not in values:
            render_preview({**values, "folder": folder}, meter)
            return
        choices = Choices.from_json(values["choices"])
        source = Path(values["source"])
        output = Path(folder, values["output"])
        settings = replace(
            choices.job_settings(values["device"], as_paths(values["files"]), source, output),
            start=exact_time(values["at"] or None),
            duration=exact_time(values["seconds"]),
        )
        stylize_video(source, output, settings, meter.begin("warm-up"))


def _render(source: Path, output: Path, settings: StylizeSettings, progress: Progress) -> Report:
    configured = read_configured(["workers", "ray"])
    workers, ray = configured.get("workers"), configured.get("ray")
    with open_pool(workers, ray, settings.device, [source], output.absolute().parent) as pool:
        return stylize_video(source, output, settings, progress, pool=pool)


def _render_painted(values: Mapping[str, Any], settings: StylizeSettings, meter: Meter) -> Report:
    from scenivid.keyframes.files import read_keyframe  # only the child process needs them
    from scenivid.keyframes.prepare import keyframe_settings

    source, output = Path(values["source"]), Path(values["output"])
    choices = Choices(**values["choices"])
    images = copy_keyframes(values["pictures"], choices, output.parent)
    if choices.over and all(read_keyframe(image.path).shape[2] == 3 for image in images):
        raise refuse_hidden_style(choices.over)
    check_alpha_early(source, output, settings)
    propagation = choices.propagation or read_configured(["propagation"]).get("propagation", "auto")
    with open_keyframe_meter(meter.show, renders=True) as steps:
        settings = keyframe_settings(
            source, images, settings, shown=steps, over=choices.over, propagation=propagation
        )
        with steps(source.name) as progress:
            return _render(source, output, settings, progress)
