"""Keeps compiled models and machine code in the user's cache folder.

An entry that is damaged, unreadable or can't be written counts as missing, which costs only time.
"""

from __future__ import annotations

import hashlib
import os
import zlib
from contextlib import suppress
from pathlib import Path

from scenivid.errors import ScenividError
from scenivid.machine.atomic import write_file
from scenivid.machine.paths import cache_dir

_MAX_BYTES = 256 << 20
"""Room for the models of `anime` at about ten aspect ratios. The least recently used entries are deleted."""
_CHECKSUM_BYTES = 4
_NAME_LENGTH = 32
"""Hexadecimal digits of an entry's name."""


def entry_name(*inputs: object) -> str:
    """Name an entry by the `repr` of everything that determines its content."""
    return hashlib.sha256(repr(inputs).encode()).hexdigest()[:_NAME_LENGTH]


def read_entry(name: str) -> bytes | None:
    """The content of an entry; None unless it is intact. OpenVINO and LLVM would crash on a damaged one."""
    try:
        path = _folder() / name
        with path.open("rb", buffering=0) as file:
            checksum = file.read(_CHECKSUM_BYTES)
            content = file.read()
    except (OSError, ScenividError):
        return None
    with suppress(OSError):
        os.utime(path)
    return content if checksum == _checksum(name, content) else None


def write_entry(name: str, content: bytes) -> None:
    """Store an entry if that is possible. Several processes may do so at once."""
    with suppress(OSError, ScenividError):
        write_file(_folder() / name, _checksum(name, content) + content)
        _trim()


def _folder() -> Path:
    return cache_dir() / "compiled"


def _checksum(name: str, content: bytes) -> bytes:
    return zlib.crc32(content, zlib.crc32(name.encode())).to_bytes(_CHECKSUM_BYTES)


def _trim() -> None:
    total = 0
    for entry in sorted(os.scandir(_folder()), key=lambda entry: -entry.stat().st_mtime_ns):
        total += entry.stat().st_size
        if total > _MAX_BYTES:
            Path(entry).unlink()
