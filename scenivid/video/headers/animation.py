"""How long a GIF asks for its frames to be shown, and how long viewers show them (GIF89a, section 23)."""

from __future__ import annotations

from functools import lru_cache
from pathlib import Path
from typing import BinaryIO

FAST_DELAY_MS, BROWSER_DELAY_MS = 10, 100
"""Frames of moving pictures that ask for 10 ms or less are shown for 100 ms by every browser."""


def fast_delay_offsets(path: Path) -> tuple[int, ...]:
    """Where a GIF asks for a frame of 10 ms: the low byte of the number, in hundredths; none elsewhere."""
    try:
        about = path.stat()
        return _hasty(path, about.st_size, about.st_mtime_ns)
    except OSError:  # whoever reads it will say why
        return ()


@lru_cache(maxsize=16)
def _hasty(path: Path, size: int, changed: int) -> tuple[int, ...]:
    found = []
    with path.open("rb") as file:
        head = file.read(13)
        if not head.startswith(b"GIF8"):
            return ()
        _pass_palette(file, head[10:11])
        while (kind := file.read(1)) in (b"!", b","):
            if kind == b",":
                _pass_palette(file, file.read(9)[8:])
            if file.read(1) == b"\xf9" and kind == b"!":
                at = file.tell()
                if file.read(4)[2:] == b"\1\0":
                    found.append(at + 2)
                file.seek(at)
            while (length := file.read(1)) and length != b"\0":
                file.seek(length[0], 1)
    return tuple(found)


def _pass_palette(file: BinaryIO, flags: bytes) -> None:
    if flags and flags[0] & 0x80:
        file.seek(3 << ((flags[0] & 7) + 1), 1)
