"""Videos for sharing: a result, alone or with its source, cropped to a shape around its subjects."""

from __future__ import annotations

import re
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from scenivid.errors import ConfigError
from scenivid.exports.compare import SHAPES, compare
from scenivid.exports.framing import follow_person
from scenivid.exports.labels import TEXTS
from scenivid.progress import Meter
from scenivid.video.container import is_pipe

CHOICES = {
    "shape": tuple(SHAPES),
    "layout": ("wipe", "both", "result"),
    "size": ("auto", "1080p"),
    "language": tuple(TEXTS),
}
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
    size: str = "auto"
    """A cropped shape is as wide as the source's shorter side, up to 1080 pixels; '1080p' is always 1080."""
    language: str = "en"
    """Of the labels."""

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
    def follows(self) -> bool:
        """Whether there is a crop that follows the subjects."""
        return self.crop == "follow" and self.shape != "source"

    @property
    def position(self) -> float:
        """Of any other crop, from 0 (left or top) to 1."""
        return int(self.crop[:-1]) / 100 if self.crop.endswith("%") else 0.5

    @property
    def name(self) -> str:
        """A part of a file name, such as 'wipe-9x16'."""
        suffix = "" if self.crop == "follow" else f"-{self.crop.rstrip('%')}"
        suffix += "" if self.size == "auto" else f"-{self.size}"
        suffix += "" if self.language == "en" else f"-{self.language}"
        return f"{self.layout}-{self.shape.replace(':', 'x')}{suffix}"


def write_export(
    source: Path, result: Path, output: Path, export: Export, meter: Meter, **options: Any
) -> list[str]:
    """Write a video with the audio of `source` and without its GPS location.

    `options`, the returned notes and the errors are those of `compare`.
    """
    piped = is_pipe(source)  # it can't be read twice
    notes = compare(
        source,
        result,
        output,
        **{"labels": export.layout != "result", **options, "strip_location": True},
        shape=export.shape,
        wipe=export.layout == "wipe",
        alone=export.layout == "result",
        find_focus=partial(follow_person, meter=meter) if export.follows and not piped else None,
        position=export.position,
        language=export.language,
        full_width=export.size == "1080p",
        progress=meter.begin(output.name),
    )
    meter.end()
    return [*notes, "a pipe is cropped to its centre"] if export.follows and piped else notes
