"""Follows painted frames along their film, so that the page can show it."""

from __future__ import annotations

import json
import logging
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from scenivid.engine.settings import StylizeSettings
from scenivid.errors import DataError
from scenivid.keyframes import prepare
from scenivid.machine.atomic import atomic_write
from scenivid.progress import Meter
from scenivid.ui.choices import PAINTED, Choices, exact_time
from scenivid.ui.storage import strip_folders
from scenivid.ui.work.propagation import copy_keyframes, note_down, propagation_file

_SHORT_S = 10.0
"""Seconds up to which a film is followed as a whole; in longer ones, the current view comes first."""
_VIEW_S = 5.0
"""Seconds of that view: as many as a moving preview has."""


def propagate_keyframes(values: Mapping[str, Any], meter: Meter) -> None:
    """Find the frames that the pictures show, follow them along the film, and note it for the server.

    Raises:
        DataError: a picture shows no frame of the film, or none is painted.
    """
    folder, source = Path(values["folder"]), Path(values["source"])
    choices = Choices(**values["choices"])
    places = folder / PAINTED, source.parent
    copy_keyframes([Path(path) for path in values["pictures"]], folder / PAINTED)
    whole_film = choices.settings(values["device"])
    seen = replace(whole_film, start=exact_time(values["at"]), duration=exact_time(_VIEW_S))

    @contextmanager
    def shown(title: str, unit: str) -> Iterator[Callable[[int, int | None], None]]:
        yield meter.begin(title)
        meter.end()

    def follow(part: StylizeSettings) -> None:
        with _record_notes(folder, places):
            try:
                found = prepare.keyframe_settings(source, folder / PAINTED, part, shown=shown)
            except DataError as exc:
                raise DataError(strip_folders(str(exc), *places)) from exc
        with atomic_write(propagation_file(source, choices)) as file:
            file.write_text(
                json.dumps({"style": found.style, "carried": str(found.carried)}), encoding="utf-8"
            )

    if (values["length"] or 0.0) > _SHORT_S:
        with suppress(DataError):  # the pictures may show other moments
            follow(seen)
    follow(whole_film)


@contextmanager
def _record_notes(folder: Path, places: Sequence[Path]) -> Iterator[None]:
    """Keep what is said of the pictures before they are followed."""
    lines: list[str] = []

    class Listener(logging.Handler):
        def emit(self, record: logging.LogRecord) -> None:
            lines.append(strip_folders(record.getMessage(), *places))
            note_down(lines, folder)

    log, listener = logging.getLogger(prepare.__name__), Listener()
    log.setLevel(logging.INFO)
    log.addHandler(listener)
    try:
        yield
    finally:
        log.removeHandler(listener)
