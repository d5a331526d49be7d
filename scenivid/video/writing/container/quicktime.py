"""Patching the index of finished QuickTime and MP4 files, where FFmpeg's muxer falls short.

FFmpeg writes cover art only to MP4. For MOV we add it where iTunes puts it and FFmpeg finds it, in
moov/udta/meta/ilst/covr. Format: QuickTime File Format Specification, "Movie Atoms" and "User Data Atoms".
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

from scenivid.video.reading.integrity.mov import find_moov

_PNG = b"\x89PNG"
_JPEG_KIND, _PNG_KIND = 13, 14
"""Well-known types of metadata values (QuickTime File Format Specification)."""

_VEXU = re.compile(rb"vexu(?=\0\0\0.(?:proj|eyes))", re.DOTALL)


def add_cover(path: Path, image: bytes) -> bool:
    """Add a JPEG or PNG cover to a finished file whose index comes last.

    Returns:
        False if the index is not last; the file is then unchanged.

    Raises:
        OSError: the file can't be read or written.
    """
    with path.open("r+b") as file:
        pos, size = find_moov(file)
        if not size or pos + size != path.stat().st_size:
            return False
        file.seek(pos)
        moov = file.read(size)
        file.seek(pos)
        file.write(_with_cover(moov, image))
        return True


def remove_vexu_box(path: Path) -> None:
    """Disable the extra 3D box that FFmpeg writes for Apple's players: it omits the frame packing.

    Raises:
        OSError: the file can't be read or written.
    """
    with path.open("r+b") as file:
        pos, size = find_moov(file)
        file.seek(pos)
        if match := _VEXU.search(file.read(size)):
            file.seek(pos + match.start())
            file.write(b"free")


def _with_cover(moov: bytes, image: bytes) -> bytes:
    kind = _PNG_KIND if image.startswith(_PNG) else _JPEG_KIND
    data = _atom(b"data", kind.to_bytes(4, "big") + bytes(4) + image)
    handler = _atom(b"hdlr", bytes(8) + b"mdirappl" + bytes(9))
    meta = _atom(b"meta", bytes(4) + handler + _atom(b"ilst", _atom(b"covr", data)))
    kept, user_data = [], b""
    for name, atom in _atoms(moov[8:]):
        if name == b"udta":
            user_data += atom[8:]
        else:
            kept.append(atom)
    return _atom(b"moov", b"".join(kept) + _atom(b"udta", user_data + meta))


def _atoms(data: bytes) -> Iterator[tuple[bytes, bytes]]:
    pos = 0
    while pos + 8 <= len(data):
        size = max(8, int.from_bytes(data[pos : pos + 4], "big"))
        yield data[pos + 4 : pos + 8], data[pos : pos + size]
        pos += size


def _atom(name: bytes, body: bytes) -> bytes:
    return (8 + len(body)).to_bytes(4, "big") + name + body
