"""The task that prepares a warm worker: it renders the first frames of what the user is likely to ask for."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from importlib import import_module
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from scenivid.dispatch import stylize_video
from scenivid.progress import Meter
from scenivid.ui.choices import Choices, as_paths, exact_time
from scenivid.ui.work.preview import render_preview

WARM_UP_FRAMES = 2
"""The second frame loads what follows motion."""


def warm_up(values: Mapping[str, Any], meter: Meter) -> None:
    """`values` are those of a video preview. With the file name `output`, a job is rehearsed instead."""
    with TemporaryDirectory(prefix="scenivid-", ignore_cleanup_errors=True) as folder:
        if "output" not in values:
            render_preview({**values, "folder": folder}, meter)
            return
        for module in "scenivid.cli.commands.stylize", "scenivid.ui.work.latest_frame":
            import_module(module)
        choices = Choices.from_json(values["choices"])
        source = Path(values["source"])
        output = Path(folder, values["output"])
        settings = replace(
            choices.job_settings(values["device"], as_paths(values["files"]), source, output),
            start=exact_time(values["at"] or None),
            duration=exact_time(values["seconds"]),
        )
        stylize_video(source, output, settings, meter.begin("warm-up"))
