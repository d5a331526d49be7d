"""Uploads in progress: they resume after a lost connection."""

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
"""Bytes of a painted frame, at most: an 8K frame as PNG is smaller."""


@dataclass(frozen=True)
class Upload:
    """An upload in progress."""

    name: str
    """How the API calls it: `upload:<id>`."""
    part: Path
    """File with the bytes received so far; its name holds the final size."""
    size: int
    """Bytes of the whole."""

    @property
    def received(self) -> int:
        """Bytes that have come."""
        return self.part.stat().st_size

    def whole(self) -> Path:
        """All has come: the part goes by the file's own name, as `Sources.finish_upload` takes it."""
        title = self.part.name.removesuffix(f".{self.size}{PART}")
        return self.part.replace(self.part.with_name(f"{title}{PART}"))

    def as_json(self) -> dict[str, Any]:
        """Plain values, for the API."""
        return {"name": self.name, "size": self.size, "received": self.received}


def begin(place: Storage, user: str, name: str, size: int) -> Upload:
    """Make room for a file of that size.

    Raises:
        ConfigError: the size is none.
        OutputError: it has no room.
    """
    if isinstance(size, bool) or not isinstance(size, int) or size <= 0:
        raise ConfigError(f"size must be a positive number of bytes, got {size!r}: is the file empty?")
    check_disk_space(place, user, size)
    number = new_id()
    folder = place.uploads(user) / number
    folder.mkdir()
    part = folder / f"{clean_name(name)}.{size}{PART}"
    part.touch()
    return Upload(f"{UPLOAD}{number}", part, size)


def check_keyframe(name: str, size: int) -> None:
    """Check by name and size that a file can be a painted frame.

    Raises:
        ConfigError: it is no picture, or larger than any frame.
    """
    title = clean_name(name)
    if not title.lower().endswith(_KEYFRAME_SUFFIXES):
        raise ConfigError(f"{title} is not an image: save the painted keyframe as PNG or JPEG")
    if isinstance(size, int) and size > _MAX_KEYFRAME_BYTES:
        most = _format_size(_MAX_KEYFRAME_BYTES)
        raise ConfigError(
            f"{title} is {_format_size(size)}; a keyframe may be at most {most}: save it as JPEG"
        )


def find(place: Storage, user: str, number: str) -> Upload:
    """An upload that is still in progress.

    Raises:
        InputError: there is none of this name.
    """
    if is_id(number):
        with contextlib.suppress(OSError):
            for part in (place.uploads(user) / number).glob(f"*{PART}"):
                size = part.name.removesuffix(PART).rpartition(".")[2]
                if size.isdecimal():
                    return Upload(f"{UPLOAD}{number}", part, int(size))
    raise InputError(f"no upload {number!r} is in progress: start it again")


def check_disk_space(place: Storage, user: str, size: int) -> None:
    """
    Raises:
        OutputError: the disk hasn't so much room, beside what is still to come of other files.
    """
    folder = place.uploads(user)
    coming = 0
    for part in folder.glob(f"*/*{PART}"):
        with contextlib.suppress(InputError, OSError):
            other = find(place, user, part.parent.name)
            coming += other.size - other.received
    free = shutil.disk_usage(folder).free - RESERVED_BYTES - coming
    if size > free:
        raise OutputError(
            f"not enough disk space for {_format_size(size)}: {_format_size(max(0, free))} are free"
        )


def _format_size(size: int) -> str:
    return f"{size / 1e9:.1f} GB" if size >= 1e8 else f"{size / 1e6:.0f} MB"
