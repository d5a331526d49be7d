"""How long a GIF asks for its frames to be shown, and how long viewers show them (GIF89a, section 23)."""

from __future__ import annotations

import zlib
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
        skip_palette(file, head[10:11])
        while (kind := file.read(1)) in (b"!", b","):
            if kind == b",":
                skip_palette(file, file.read(9)[8:])
            if file.read(1) == b"\xf9" and kind == b"!":
                at = file.tell()
                if file.read(4)[2:] == b"\1\0":
                    found.append(at + 2)
                file.seek(at)
            while (length := file.read(1)) and length != b"\0":
                file.seek(length[0], 1)
    return tuple(found)


def skip_palette(file: BinaryIO, flags: bytes) -> None:
    if flags and flags[0] & 0x80:
        file.seek(3 << ((flags[0] & 7) + 1), 1)


_HEADER_BYTES = 1 << 16
"""Bytes of a file in which the header gives the number of plays; a GIF's colours come before it."""
_GIF = b"\x21\xff\x0bNETSCAPE2.0\x03\x01"


def read_play_count(path: Path) -> int:
    """Times that a GIF, an APNG or a moving WebP is shown; 0 for ever, also where it can't be read."""
    try:
        with path.open("rb") as file:
            head = file.read(_HEADER_BYTES)
    except OSError:
        return 0
    if head[:4] == b"GIF8":
        at = head.find(_GIF)
        if at < 0:
            return 1
        again = int.from_bytes(head[at + len(_GIF) :][:2], "little")
        return again and again + 1
    if head[:4] == b"RIFF":
        at = head.find(b"ANIM")
        return int.from_bytes(head[at + 12 : at + 14], "little") if at >= 0 else 0
    at = head.find(b"acTL")
    return int.from_bytes(head[at + 8 : at + 12], "big") if at >= 0 else 0


_SIGNATURE_BYTES = 8
"""Bytes of a PNG's signature."""
_DELAY = 20
"""Offset of the delay in a frame's control chunk: two 16-bit numbers, a fraction of a second."""
_LONGEST_MS = 2**16 - 1
"""Milliseconds of a frame, at most: the numerator of its delay has 16 bits."""


def set_last_apng_delay(path: Path, milliseconds: int) -> None:
    """Have the file at `path` show its last frame for so long.

    Raises:
        OSError: it can't be written.
    """
    with path.open("r+b") as file:
        at, last = _SIGNATURE_BYTES, 0
        file.seek(at)
        while len(head := file.read(8)) == 8:
            if head[4:] == b"fcTL":
                last = at
            at += 12 + int.from_bytes(head[:4], "big")
            file.seek(at)
        if not last:
            return
        file.seek(last + 4)
        chunk = bytearray(file.read(4 + 26))
        delay = min(milliseconds, _LONGEST_MS).to_bytes(2, "big") + (1000).to_bytes(2, "big")
        chunk[4 + _DELAY : 4 + _DELAY + 4] = delay
        file.seek(last + 4)
        file.write(chunk + zlib.crc32(chunk).to_bytes(4, "big"))
