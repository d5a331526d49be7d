"""Videos for sharing: a result, alone or with its source, cropped to a shape around its subjects."""

from __future__ import annotations

import re
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from scenivid.engine.framing import follow_person
from scenivid.errors import ConfigError
from scenivid.progress import Meter
from scenivid.video.compare import SHAPES, compare
from scenivid.video.container import is_pipe

CHOICES = {"shape": tuple(SHAPES), "layout": ("wipe", "both", "result")}
"""The values that these fields of `Export` can have."""
CROP_PATTERN = "^(follow|centre|center|(100|[1-9]?[0-9])%)$"


@dataclass(frozen=True)
class Export:
    """What an export shows."""

    shape: str = "9:16"
    layout: str = "wipe"
    """A wipe from the source to the result, both next to each other, or the result alone."""
    crop: str = "follow"
    """Whether the crop follows the subjects, or its position: 'centre', or '0%' (left or top) to '100%'."""

    def __post_init__(self) -> None:
        for name, known in CHOICES.items():
            if (value := getattr(self, name)) not in known:
                raise ConfigError(f"{name} must be one of {', '.join(known)}, got {value!r}")
        if not re.fullmatch(CROP_PATTERN, str(self.crop)):
            raise ConfigError(
                f"crop must be follow, centre, or a position from 0% to 100%, got {self.crop!r}"
            )
        if self.crop == "center":
            object.__setattr__(self, "crop", "centre")

    @property
    def name(self) -> str:
        """A part of a file name, such as 'wipe-9x16'."""
        suffix = "" if self.crop == "follow" else f"-{self.crop.rstrip('%')}"
        return f"{self.layout}-{self.shape.replace(':', 'x')}{suffix}"


def write_export(
    source: Path, result: Path, output: Path, export: Export, meter: Meter, **options: Any
) -> list[str]:
    """Write a video with the audio of `source` and without its GPS location.

    `options`, the returned notes and the errors are those of `compare`.
    """
    follows = export.crop == "follow" and export.shape != "source"
    piped = is_pipe(source)  # it can't be read twice
    notes = compare(
        source,
        result,
        output,
        **{"labels": export.layout != "result", **options, "strip_location": True},
        shape=export.shape,
        wipe=export.layout == "wipe",
        alone=export.layout == "result",
        find_focus=partial(follow_person, meter=meter) if follows and not piped else None,
        position=int(export.crop[:-1]) / 100 if export.crop.endswith("%") else 0.5,
        progress=meter.begin(output.name),
    )
    meter.end()
    return [*notes, "a pipe is cropped to its centre"] if follows and piped else notes
