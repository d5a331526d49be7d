"""Frame delays and loop counts in the headers of animated images (GIF89a section 23, APNG, WebP)."""

from __future__ import annotations

import zlib
from contextlib import suppress
from pathlib import Path
from typing import BinaryIO

from scenivid.machine.paths import cached_by_file

# Browsers show frames with a delay of 10 ms or less for 100 ms.
FAST_DELAY_MS = 10
BROWSER_DELAY_MS = 100


def read_header(path: Path, size: int) -> bytes:
    """The first `size` bytes of a file; empty if it can't be read, or is a pipe, which this would consume."""
    with suppress(OSError):
        if path.is_file():
            with path.open("rb") as file:
                return file.read(size)
    return b""


def fast_delay_offsets(path: Path) -> tuple[int, ...]:
    """File offsets of the low bytes of a GIF's 10 ms frame delays; empty for other formats."""
    try:
        return _scan_gif_delays(path)
    except OSError:  # the reader reports the error
        return ()


@cached_by_file
def _scan_gif_delays(path: Path) -> tuple[int, ...]:
    offsets = []
    with path.open("rb") as file:
        head = file.read(13)
        if not head.startswith(b"GIF8"):
            return ()
        skip_palette(file, head[10:11])
        while (kind := file.read(1)) in (b"!", b","):
            if kind == b",":
                skip_palette(file, file.read(9)[8:])
            if file.read(1) == b"\xf9" and kind == b"!":
                pos = file.tell()
                if file.read(4)[2:] == b"\1\0":
                    offsets.append(pos + 2)
                file.seek(pos)
            while (length := file.read(1)) and length != b"\0":
                file.seek(length[0], 1)
    return tuple(offsets)


def skip_palette(file: BinaryIO, flags: bytes) -> None:
    """Seek past a GIF colour table, if the flags byte of its descriptor announces one."""
    if flags and flags[0] & 0x80:
        file.seek(3 << ((flags[0] & 7) + 1), 1)


_HEADER_BYTES = 1 << 16
"""How far to search for the loop count; a GIF's palette precedes it."""
_GIF_LOOP_EXTENSION = b"\x21\xff\x0bNETSCAPE2.0\x03\x01"


def read_play_count(path: Path) -> int:
    """How often a GIF, APNG or animated WebP plays; 0 for an endless loop or an unreadable file."""
    head = read_header(path, _HEADER_BYTES)
    if head[:4] == b"GIF8":
        pos = head.find(_GIF_LOOP_EXTENSION)
        if pos < 0:
            return 1
        repeats = int.from_bytes(head[pos + len(_GIF_LOOP_EXTENSION) :][:2], "little")
        return repeats and repeats + 1
    if head[:4] == b"RIFF":
        pos = head.find(b"ANIM")
        return int.from_bytes(head[pos + 12 : pos + 14], "little") if pos >= 0 else 0
    pos = head.find(b"acTL")
    return int.from_bytes(head[pos + 8 : pos + 12], "big") if pos >= 0 else 0


_SIGNATURE_BYTES = 8
_DELAY_OFFSET = 20
"""Offset of the delay in a frame's control chunk: two 16-bit numbers, a fraction of a second."""
_MAX_DELAY_MS = 2**16 - 1
"""The numerator of an APNG delay has 16 bits."""


def set_last_apng_delay(path: Path, milliseconds: int) -> None:
    """Set the delay of an APNG's last frame, for which FFmpeg repeats the previous delay.

    Raises:
        OSError: it can't be written.
    """
    with path.open("r+b") as file:
        pos, last = _SIGNATURE_BYTES, 0
        file.seek(pos)
        while len(head := file.read(8)) == 8:
            if head[4:] == b"fcTL":
                last = pos
            pos += 12 + int.from_bytes(head[:4], "big")
            file.seek(pos)
        if not last:
            return
        file.seek(last + 4)
        chunk = bytearray(file.read(4 + 26))
        delay = min(milliseconds, _MAX_DELAY_MS).to_bytes(2, "big") + (1000).to_bytes(2, "big")
        chunk[4 + _DELAY_OFFSET : 4 + _DELAY_OFFSET + 4] = delay
        file.seek(last + 4)
        file.write(chunk + zlib.crc32(chunk).to_bytes(4, "big"))
