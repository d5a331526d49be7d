"""Records the source and the settings that each output of a batch was made from.

Each job has a small JSON file in the hidden folder `.scenivid` of the output folder. It is written before the
job starts and again when the output has its final name. After a crash in between, the output can therefore be
distinguished from a file that someone else has put there.
"""

from __future__ import annotations

import hashlib
import json
import os
from dataclasses import asdict, dataclass
from pathlib import Path

from scenivid.engine.resume.fingerprint import Fingerprint
from scenivid.engine.resume.migration import migrate_fingerprint
from scenivid.errors import OutputError
from scenivid.machine import atomic
from scenivid.video.digests import list_images, stat_digest

RECORDS_FOLDER = ".scenivid"
FACES_FOLDER = "faces"
"""Within that, for the face embeddings of a running batch with one cast."""
VERSION = 2
"""Version of the record format; a file without one has version 1."""


@dataclass(frozen=True)
class JobRecord:
    """The record of one output. Its fields are the keys of the JSON file."""

    done: Fingerprint | None = None
    """Fingerprint of the finished output."""
    frames: int = 0
    size: int = 0
    """Size of the finished output in bytes, if it is a file."""
    begun: Fingerprint | None = None
    """Fingerprint of a run that has started but not finished; it may have been killed."""
    before: str = ""
    """`output_digest` of the output path at the time when that run started."""
    lacks_faces: bool = False
    """Whether the finished output needed the face models, and was made without them."""
    characters: tuple[str, ...] = ()
    """`Report.characters` of the finished output."""

    def is_intact(self, output: Path) -> bool:
        """Whether `output` still has the recorded size, or for a folder, the recorded number of frames."""
        if output.is_dir():
            return len(list_images(output)) >= self.frames
        return output.is_file() and output.stat().st_size == self.size


def record_path(folder: Path, output: Path) -> Path:
    """Return the path of the record of `output` in the records folder."""
    # The whole tree may be moved, even to a system with another path separator.
    relative = Path(os.path.relpath(output, folder.parent)).as_posix()
    return folder / (hashlib.sha256(os.fsencode(relative)).hexdigest()[:20] + ".json")


def read_record(path: Path, overwrite: bool = False) -> JobRecord:
    """Read a record. A missing file gives an empty one, and so does a damaged one with `overwrite`.

    Raises:
        OutputError: it is damaged, or a newer version of scenivid has written it.
    """
    try:
        values = json.loads(atomic.retry_while_held(path.read_bytes))
        if values.pop("version", 1) > VERSION:
            raise OutputError(f"{path} was written by a newer scenivid: update scenivid")
        for name in ("done", "begun"):
            if values[name] is not None:
                values[name] = migrate_fingerprint(values[name])
        values["characters"] = tuple(values.get("characters", ()))
        return JobRecord(**values)
    except FileNotFoundError:
        return JobRecord()
    except (OSError, ValueError, TypeError, KeyError, AttributeError, RecursionError) as exc:
        if overwrite:
            return JobRecord()
        raise OutputError(f"{path} is damaged: pass --overwrite to make its output again ({exc})") from exc


def write_record(path: Path, record: JobRecord) -> None:
    """Write a record atomically, or raise `OSError`."""
    path.parent.mkdir(parents=True, exist_ok=True)
    values = {"version": VERSION, **asdict(record)}
    atomic.write_json(path, values)


def output_digest(output: Path) -> str:
    """Return a digest of an output's file sizes and modification times; empty if it doesn't exist yet."""
    exists = list_images(output) if output.is_dir() else os.path.lexists(output)
    return stat_digest(output) if exists else ""
