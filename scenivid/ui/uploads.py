"""Resumable uploads, which continue after a lost connection."""

from __future__ import annotations

import contextlib
import shutil
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from scenivid.errors import ConfigError, InputError, OutputError
from scenivid.ui.storage import UPLOAD, Storage, clean_name, is_id, new_id

PART = ".part"
RESERVED_BYTES = 2**28
"""Bytes of the disk that uploads must leave free."""
_KEYFRAME_SUFFIXES = (".png", ".jpg", ".jpeg", ".webp", ".tif", ".tiff", ".bmp")
_MAX_KEYFRAME_BYTES = 10**8
"""Size limit of a painted keyframe; an 8K frame as PNG is smaller."""


@dataclass(frozen=True)
class Upload:
    """An upload in progress."""

    name: str
    """Its name in the API: `upload:<id>`."""
    part: Path
    """File with the bytes received so far; its name holds the final size."""
    size: int
    """The announced size in bytes."""

    @property
    def received(self) -> int:
        """Bytes received so far."""
        return self.part.stat().st_size

    def complete(self) -> Path:
        """Remove the size from the file's name, as `Sources.finish_upload` expects; return the path."""
        title = self.part.name.removesuffix(f".{self.size}{PART}")
        return self.part.replace(self.part.with_name(f"{title}{PART}"))

    def as_json(self) -> dict[str, Any]:
        return {"name": self.name, "size": self.size, "received": self.received}


def begin(storage: Storage, user: str, name: str, size: int) -> Upload:
    """Start an upload of `size` bytes.

    Raises:
        ConfigError: the size is not a positive integer.
        OutputError: there is not enough disk space.
    """
    if isinstance(size, bool) or not isinstance(size, int) or size <= 0:
        raise ConfigError(f"size must be a positive number of bytes, got {size!r}: is the file empty?")
    check_disk_space(storage, user, size)
    upload_id = new_id()
    folder = storage.uploads(user) / upload_id
    folder.mkdir()
    part = folder / f"{clean_name(name)}.{size}{PART}"
    part.touch()
    return Upload(f"{UPLOAD}{upload_id}", part, size)


def check_keyframe(name: str, size: int) -> None:
    """Raise `ConfigError` unless the name and the size are plausible for a painted keyframe."""
    title = clean_name(name)
    if not title.lower().endswith(_KEYFRAME_SUFFIXES):
        raise ConfigError(f"{title} is not an image: save the painted keyframe as PNG or JPEG")
    if isinstance(size, int) and size > _MAX_KEYFRAME_BYTES:
        limit = _format_size(_MAX_KEYFRAME_BYTES)
        raise ConfigError(
            f"{title} is {_format_size(size)}; a keyframe may be at most {limit}: save it as JPEG"
        )


def find(storage: Storage, user: str, upload_id: str) -> Upload:
    """Find an upload that is in progress; raise `InputError` if there is none with this ID."""
    if is_id(upload_id):
        with contextlib.suppress(OSError):
            for part in (storage.uploads(user) / upload_id).glob(f"*{PART}"):
                size = part.name.removesuffix(PART).rpartition(".")[2]
                if size.isdecimal():
                    return Upload(f"{UPLOAD}{upload_id}", part, int(size))
    raise InputError(f"no upload {upload_id!r} is in progress: start it again")


def check_disk_space(storage: Storage, user: str, size: int) -> None:
    """Raise `OutputError` unless `size` bytes fit on the disk, besides the rest of the unfinished uploads."""
    folder = storage.uploads(user)
    pending = 0
    for part in folder.glob(f"*/*{PART}"):
        with contextlib.suppress(InputError, OSError):
            other = find(storage, user, part.parent.name)
            pending += other.size - other.received
    free = shutil.disk_usage(folder).free - RESERVED_BYTES - pending
    if size > free:
        raise OutputError(
            f"not enough disk space for {_format_size(size)}: {_format_size(max(0, free))} are free"
        )


def _format_size(size: int) -> str:
    return f"{size / 1e9:.1f} GB" if size >= 1e8 else f"{size / 1e6:.0f} MB"
