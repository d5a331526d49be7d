"""Remembers the frames on a video's sheets, since editors drop metadata and calm frames all look alike."""

from __future__ import annotations

import json
from collections.abc import Sequence
from contextlib import suppress
from fractions import Fraction
from pathlib import Path

from scenivid.engine.settings import StylizeSettings
from scenivid.errors import OutputError
from scenivid.keyframes.cache import cache_path
from scenivid.machine.atomic import write_file

Times = tuple[Fraction, ...]
"""Of the panels of one sheet, in seconds after the video's first frame."""
_MAX_SHEETS = 100


def remember_sheets(source: Path, sheets: Sequence[Times]) -> None:
    """Add sheets to a video's history, if the cache can be written."""
    recent = list(dict.fromkeys([*sheets, *recall_sheets(source)]))[:_MAX_SHEETS]
    with suppress(OSError, OutputError):
        write_file(_history_file(source), json.dumps(recent, default=str))


def recall_sheets(source: Path) -> list[Times]:
    """Return the sheets that were made of a video, the latest first."""
    with suppress(OSError, ValueError, TypeError):
        return [tuple(map(Fraction, times)) for times in json.loads(_history_file(source).read_bytes())]
    return []


def _history_file(source: Path) -> Path:
    return cache_path(source.resolve(), StylizeSettings(), ["sheets"]).with_suffix(".json")
