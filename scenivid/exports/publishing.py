"""Writes an export through a work folder, where it waits if another program holds the old output."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from pathlib import Path

from scenivid.engine.resume.fingerprint import Fingerprint
from scenivid.engine.resume.finished import find_result, load_finished, mark_finished
from scenivid.engine.resume.work_folder import open_journal
from scenivid.machine import atomic
from scenivid.machine.compiled_cache import entry_name
from scenivid.video.container import is_pipe
from scenivid.video.digests import stamp_digest
from scenivid.video.patterns import check_output
from scenivid.video.writing.video_track.segments import WorkDirectory
from scenivid.video.writing.writer import is_standard_output


def publish_export(
    inputs: Sequence[Path],
    output: Path,
    options: object,
    overwrite: bool,
    write: Callable[[WorkDirectory | None], tuple[int, list[str]]],
) -> list[str]:
    """Call `write`, unless the same command has left its finished result. Return the notes of the export.

    Args:
        options: their `repr` determines the result, together with the inputs.
        write: passes its argument to `open_writer`, and returns the number of frames and the notes.
    """
    if is_standard_output(output) or any(map(is_pipe, inputs)):
        return write(None)[1]
    target = check_output(output, inputs[0], overwrite)
    key = entry_name([stamp_digest(path) for path in inputs], output.name, options)
    with open_journal(target, Fingerprint("", key, {}), resume=False, overwrite=overwrite) as journal:
        if not (report := load_finished(journal.folder, {})):
            frames, notes = write(journal.for_writer())
            mark_finished(journal, report := {"frames": frames, "notes": notes, "seconds": 0}, {})
        with atomic.output_errors(target):
            atomic.put_in_place(find_result(journal.folder), target, overwrite)
    return list(report["notes"])
