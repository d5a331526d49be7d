"""Remembers the frames on a video's sheets, since editors drop metadata and calm frames all look alike."""

from __future__ import annotations

import json
import logging
from collections.abc import Sequence
from contextlib import suppress
from fractions import Fraction
from pathlib import Path

from scenivid.engine.settings import StylizeSettings
from scenivid.errors import OutputError
from scenivid.keyframes.cache import cache_path
from scenivid.machine import paths
from scenivid.machine.atomic import write_file
from scenivid.video.headers.animation import read_header

Times = tuple[Fraction, ...]
"""Of the panels of one sheet, in seconds after the video's first frame."""
_MAX_SHEETS = 100
_ERRORS = (OSError, OutputError, ValueError, TypeError, ZeroDivisionError)
_log = logging.getLogger(__name__)


def remember_sheets(source: Path, sheets: Sequence[Times]) -> None:
    """Add sheets to a video's history, or warn if that fails."""
    file = _history_file(source)
    try:
        recent = list(dict.fromkeys([*sheets, *_read_history(file)]))[:_MAX_SHEETS]
        write_file(file, json.dumps(recent, default=str))
    except _ERRORS as error:
        _log.warning("the sheet's times aren't saved (%s): repair or delete %s", error, file)


def recall_sheets(source: Path) -> list[Times]:
    """Return the sheets that were made of a video, the latest first."""
    file = _history_file(source)
    try:
        return _read_history(file)
    except _ERRORS as error:
        _log.warning("sheets are located without their times (%s): repair or delete %s", error, file)
        return []


def is_history(cached: Path) -> bool:
    """Whether a file in the keyframes' cache is a history that hasn't been moved yet. Others hold objects."""
    return cached.suffix == ".json" and read_header(cached, 1) == b"["


def _read_history(file: Path) -> list[Times]:
    if not file.exists():
        return []
    return [tuple(map(Fraction, times)) for times in json.loads(file.read_bytes())]


def _history_file(source: Path) -> Path:
    folder = paths.private_dir("sheets")
    _move_out_of_cache(folder)
    return folder / _file_name(cache_path(source.resolve(), StylizeSettings(), ["sheets"]))


def _file_name(cached: Path) -> str:
    """The digest that identifies the video, without the version of the tracking method."""
    return f"{cached.name.partition('.')[0]}.json"


def _move_out_of_cache(folder: Path) -> None:
    """Move the histories that releases up to 1.10 kept in the cache."""
    for cached in paths.private_dir("painted").glob("*.json"):
        with suppress(*_ERRORS):  # the file then stays, and the next call tries again
            if is_history(cached):
                file = folder / _file_name(cached)
                merged = dict.fromkeys([*_read_history(file), *_read_history(cached)])
                write_file(file, json.dumps(list(merged), default=str))
                cached.unlink()
