"""The cache of tracked keyframes: an index for each video and set of images, and a file for each stretch."""

from __future__ import annotations

import contextlib
import hashlib
import json
import os
import shutil
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from pathlib import Path

from scenivid.engine.fingerprint import stat_digest
from scenivid.engine.settings import StylizeSettings
from scenivid.keyframes.rendering import frame_cache
from scenivid.machine.atomic import atomic_write
from scenivid.machine.paths import cache_dir

_INPUTS = 7
"""Part of every digest. It must stay: a stopped run recognises the same inputs across releases by the
digest."""
_METHOD = "v8"
"""Version of the method: videos that another version has cached are tracked again."""
_KEPT_BYTES = 2 * 10**9
"""Size to which the cache is reduced before each run."""


@dataclass(frozen=True)
class Record:
    """What is stored beside an index."""

    notes: Sequence[str]
    """What the user was told about the images."""
    stretches: Sequence[str]
    """Names of the files that the index needs."""


def file_for(source: Path, settings: StylizeSettings, parts: Sequence[object]) -> Path:
    """The file for what is made of a video, read with these settings, and of some more values."""
    own = (settings.start, settings.duration, settings.paint, settings.lut, settings.reading)
    digest = hashlib.sha256()
    for part in (_INPUTS, str(source), stat_digest(source), repr(own), *parts):
        data = part if isinstance(part, bytes) else repr(part).encode()
        digest.update(f"{len(data)} ".encode() + data)
    return cache_dir() / "painted" / f"{digest.hexdigest()[:24]}.{_METHOD}.npz"


def record_of(index: Path) -> Record | None:
    """None unless the index and all its stretches are in the cache."""
    try:
        record = Record(**json.loads(index.with_suffix(".json").read_text(encoding="utf-8")))
        return (
            record
            if all(index.with_name(name).is_file() for name in (index.name, *record.stretches))
            else None
        )
    except (OSError, ValueError, TypeError):
        return None


def save_record(record: Record, index: Path) -> None:
    """Mark an index as complete."""
    with atomic_write(index.with_suffix(".json")) as part:
        part.write_text(json.dumps(asdict(record)), encoding="utf-8")


def tidy(index: Path, record: Record) -> None:
    """Remove what was used least recently, but not this index or its stretches."""
    stretches = [index.with_name(name) for name in record.stretches]
    with contextlib.suppress(OSError):  # another run may be tidying, too
        # Rendered frames go first, and an index goes before the stretches that it needs.
        for used in (*(one.with_suffix(frame_cache.SUFFIX) for one in stretches), index, *stretches):
            if used.exists():
                os.utime(used)
        size, entries = 0, [*index.parent.glob("*.npz"), *index.parent.glob(f"*{frame_cache.SUFFIX}")]
        for old in sorted(entries, key=lambda path: -path.stat().st_mtime_ns):
            size += sum(file.stat().st_size for file in (old.iterdir() if old.is_dir() else [old]))
            if size <= _KEPT_BYTES or old in (index, *stretches):
                continue
            if old.is_dir():
                shutil.rmtree(old)
            else:
                old.with_suffix(".json").unlink(missing_ok=True)
                old.unlink()
