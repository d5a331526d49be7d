"""Records of a batch: for each output, the source and the settings it was made from.

A small JSON file for each job in the hidden folder `.scenivid` of the output folder. It is written before the
work begins and again when the output stands under its name, so that a crash in between can be told from a
file that somebody else has put there.
"""

from __future__ import annotations

import hashlib
import json
import os
from dataclasses import dataclass
from pathlib import Path

from scenivid.engine.fingerprint import Fingerprint, list_images, stat_digest
from scenivid.errors import OutputError

RECORDS_FOLDER = ".scenivid"
VERSION = 1
"""Version of a record; one without it has version 1."""


@dataclass(frozen=True)
class JobRecord:
    """The record of one output."""

    done: Fingerprint | None = None
    """What the finished output was made from."""
    frames: int = 0
    size: int = 0
    """Bytes of the finished output, if it is a file."""
    begun: Fingerprint | None = None
    """What a run that may have been killed was making."""
    before: str = ""
    """Digest of the file that was at the output when that run began; empty for none."""

    def finished(self, output: Path) -> bool:
        """Whether the finished output is still there, as it was made."""
        if self.done is None:
            return False
        if output.is_dir():
            return len(list_images(output)) >= self.frames
        return output.is_file() and output.stat().st_size == self.size


def record_path(folder: Path, output: Path) -> Path:
    """The record of `output` in the folder of records."""
    # The whole tree may be moved, also to a machine that writes paths otherwise.
    inside = Path(os.path.relpath(output, folder.parent)).as_posix()
    return folder / (hashlib.sha256(os.fsencode(inside)).hexdigest()[:20] + ".json")


def read_record(path: Path) -> JobRecord:
    """The record at `path`; an empty one where there is none or it is damaged.

    Raises:
        OutputError: a newer program has written it.
    """
    try:
        values = json.loads(path.read_text(encoding="utf-8"))
        if values.pop("version", 1) > VERSION:
            raise OutputError(f"{path} was written by a newer scenivid: update scenivid")
        for name in ("done", "begun"):
            values[name] = Fingerprint(**values[name]) if values[name] else None
        return JobRecord(**values)
    except (OSError, ValueError, TypeError, KeyError, RecursionError):
        return JobRecord()


def write_record(path: Path, record: JobRecord) -> None:
    """Keep `record`, whole or not at all.

    Raises:
        OSError: it can't be written.
    """
    path.parent.mkdir(parents=True, exist_ok=True)
    held = {
        name: vars(value) if isinstance(value, Fingerprint) else value for name, value in vars(record).items()
    }
    part = path.with_suffix(f".{os.getpid()}.part")
    try:
        part.write_text(json.dumps({"version": VERSION, **held}), encoding="utf-8")
        part.replace(path)
    finally:
        part.unlink(missing_ok=True)


def occupied(output: Path) -> str:
    """A short digest of what is at `output`; empty if there is nothing to lose."""
    if output.is_dir():
        return stat_digest(output) if list_images(output) else ""
    return stat_digest(output) if os.path.lexists(output) else ""
