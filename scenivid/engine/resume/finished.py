"""The last step of a run, which moves its finished result from the work folder to the output.

That can fail long after the run began: Windows refuses to replace a file that a player has open. The result
then stays in the work folder, so that the same command only has to move it.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from scenivid.engine.resume.journal import JOURNAL_FILE, RESULT_FILE, Journal
from scenivid.machine import atomic
from scenivid.video.writing.video_track.segments import FRAMES_FOLDER

_REPORT_FILE = "finished.json"


def mark_finished(journal: Journal, report: Mapping[str, Any], options: Mapping[str, Any]) -> None:
    """Record that the work folder holds the complete result.

    Args:
        report: the fields of the run's `Report`.
        options: what else has determined the result, besides the journal's fingerprint.
    """
    with atomic.output_errors(journal.folder):
        if not (journal.folder / JOURNAL_FILE).exists():  # the output has no segments
            journal.seconds = report["seconds"]
            journal.write()
        with atomic.replacing(journal.folder / _REPORT_FILE) as part:
            part.write_text(json.dumps({"report": report, "options": options}, default=str), encoding="utf-8")


def load_finished(folder: Path, options: Mapping[str, Any]) -> dict[str, Any] | None:
    """Return the report of a result that was finished with these options. Any other result is given up."""
    try:
        values = json.loads((folder / _REPORT_FILE).read_text(encoding="utf-8"))
        if values["options"] == options and _is_whole(find_result(folder), values["report"]["frames"]):
            return dict(values["report"])
    except (OSError, ValueError, TypeError, KeyError):
        pass
    atomic.remove(folder / _REPORT_FILE)
    return None


def is_finished(folder: Path) -> bool:
    return (folder / _REPORT_FILE).exists()


def find_result(folder: Path) -> Path:
    """The finished file, or else the folder of an image sequence."""
    return file if (file := folder / RESULT_FILE).exists() else folder / FRAMES_FOLDER


def _is_whole(result: Path, frames: int) -> bool:
    return result.is_file() or len(list(result.iterdir())) >= frames
