"""Choosing the check for a file's container, and the checks of GIF, PNG, FLV, Ogg, ASF and AVI."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import BinaryIO

from scenivid.video.headers.animation import skip_palette
from scenivid.video.reading.integrity.matroska import check_matroska
from scenivid.video.reading.integrity.mov import check_mov
from scenivid.video.reading.integrity.mpeg import PACK_START, check_program_stream, check_transport_stream
from scenivid.video.reading.integrity.result import ContainerIntegrity


def check_integrity(path: Path) -> ContainerIntegrity:
    """Check the container structure of a file. Formats without a check count as intact."""
    length = path.stat().st_size
    with path.open("rb") as file:
        head = file.read(400)
        for matches, check in _CHECKS:
            if matches(head):
                file.seek(0)
                return check(file, length)
    return ContainerIntegrity()


def _check_gif(file: BinaryIO, length: int) -> ContainerIntegrity:
    """Check the block structure of a GIF and count its frames. Only a frame's last block may be short."""
    head = file.read(13)
    if len(head) < 13:
        return ContainerIntegrity(intact=False)
    skip_palette(file, head[10:11])
    frames = uneven = 0
    while (kind := file.read(1)) and kind != b";":
        if kind == b"!":
            file.seek(1, 1)
        elif kind == b",":
            frames += 1
            descriptor = file.read(9)
            if len(descriptor) < 9:
                break
            skip_palette(file, descriptor[8:])
            file.seek(1, 1)
        else:
            break
        short = 0
        while (size := file.read(1)) and size[0]:
            short += size[0] < 255
            file.seek(size[0], 1)
        uneven += kind == b"," and short > 1
    intact = kind in {b"", b";"} and (uneven == 0 or 2 * uneven > frames)
    if not intact:  # count what looks like the beginning of a frame
        file.seek(0)
        frames = max(frames, len(re.findall(rb"!\xf9\x04.{4}\x00,", file.read(), re.DOTALL)))
    return ContainerIntegrity(intact=intact, closed=kind == b";", frames=frames)


def _check_png(file: BinaryIO, length: int) -> ContainerIntegrity:
    """Check the chunk names, and read the frame count that an APNG announces."""
    file.seek(8)
    frames = None
    while len(head := file.read(8)) == 8:
        size, name = int.from_bytes(head[:4], "big"), head[4:]
        if not (name.isalpha() and name.isascii()):
            return ContainerIntegrity(intact=False, frames=frames)
        if name == b"IEND":
            return ContainerIntegrity(frames=frames)
        if name == b"acTL":
            frames = int.from_bytes(file.read(4), "big")
            file.seek(-4, 1)
        file.seek(size + 4, 1)
    return ContainerIntegrity(closed=False, frames=frames)


def _check_flv(file: BinaryIO, length: int) -> ContainerIntegrity:
    """Check that each tag is followed by its own size."""
    head = file.read(9)
    file.seek(int.from_bytes(head[5:9], "big") + 4)
    while len(tag := file.read(11)) == 11:
        size = int.from_bytes(tag[1:4], "big")
        file.seek(size, 1)
        after = file.read(4)
        if len(after) < 4:
            return ContainerIntegrity(closed=False)
        if int.from_bytes(after, "big") not in {size + 11, 0} or tag[0] & 0x1F not in {8, 9, 18}:
            return ContainerIntegrity(intact=False)
    return ContainerIntegrity(closed=not tag)


def _check_ogg(file: BinaryIO, length: int) -> ContainerIntegrity:
    """Check that the page numbers are consecutive and that each stream has an end page."""
    next_page: dict[bytes, int] = {}
    open_streams: set[bytes] = set()
    intact = True
    while len(head := file.read(27)) == 27:
        if head[:4] != b"OggS":
            return ContainerIntegrity(intact=False)
        stream, number = head[14:18], int.from_bytes(head[18:22], "little")
        intact = intact and next_page.get(stream, number) == number
        next_page[stream] = number + 1
        (open_streams.discard if head[5] & 4 else open_streams.add)(stream)
        file.seek(sum(file.read(head[26])), 1)
    return ContainerIntegrity(intact=intact, closed=not open_streams and not head and file.tell() <= length)


_ASF_HEADER = bytes.fromhex("3026b2758e66cf11a6d900aa0062ce6c")
"""The GUID with which an ASF file begins."""
_PROPERTIES = bytes.fromhex("a1dcab8c47a9cf118ee400c00c205365")
_DATA = bytes.fromhex("3626b2758e66cf11a6d900aa0062ce6c")
_DATA_HEADER_BYTES = 50
"""Bytes of the data object before its first packet."""
_ERROR_CORRECTION = 0x80
"""Flag in the first byte of packets that begin with error correction data: in a file all do, or none."""


def _check_asf(file: BinaryIO, length: int) -> ContainerIntegrity:
    """Check the first byte of each of the fixed-size data packets of an ASF (WMV) file."""
    file.seek(16)
    end = int.from_bytes(file.read(8), "little")
    file.seek(30)
    size = 0
    while file.tell() < min(end, length):
        pos = file.tell()
        name, extent = file.read(16), int.from_bytes(file.read(8), "little")
        if name == _PROPERTIES:
            body = file.read(80)
            size = int.from_bytes(body[68:72], "little")  # smallest; the largest is the same
        if extent < 24:
            return ContainerIntegrity(intact=False)
        file.seek(pos + extent)
    file.seek(end)
    head = file.read(_DATA_HEADER_BYTES)
    if head[:16] != _DATA:
        return ContainerIntegrity(intact=False)
    extent, packets = int.from_bytes(head[16:24], "little"), int.from_bytes(head[40:48], "little")
    if not size or not packets:  # a broadcast, whose length is unknown
        return ContainerIntegrity()
    begin = end + _DATA_HEADER_BYTES
    present = min(packets, (length - begin) // size)
    flags = []
    for index in range(present):
        file.seek(begin + index * size)
        flags.append(file.read(1)[0] & _ERROR_CORRECTION)
    intact = len(set(flags)) <= 1
    return ContainerIntegrity(intact=intact, complete=present == packets and end + extent <= length)


_LISTS = {b"hdrl", b"strl", b"odml", b"movi", b"rec "}
"""RIFF lists whose children are checked. Their sizes are ignored, since recorders leave them at zero."""
_VIDEO_CHUNKS = {b"dc", b"db"}
_MAX_CHUNKS = 5_000_000
"""The check stops after this many chunks."""


def _check_riff(file: BinaryIO, length: int) -> ContainerIntegrity:
    """Check the chunks of an AVI file, and count its video frames independently of the index."""
    head = file.read(12)
    announced = 8 + int.from_bytes(head[4:8], "little")
    if head[8:12] != b"AVI ":
        return ContainerIntegrity(complete=announced <= length)
    frame_counts: Counter[bytes] = Counter()
    intact = True
    end = announced if 12 < announced <= length else length
    for _ in range(_MAX_CHUNKS):
        pos = file.tell()
        if pos + 8 > end:
            file.seek(pos)
            following = file.read(12)
            if following[:4] != b"RIFF" or following[8:] != b"AVIX":  # an OpenDML extension
                break
            end = pos + 8 + int.from_bytes(following[4:8], "little")
            continue
        name, size = _read_chunk_header(file)
        if not _is_fourcc(name) and pos % 2 == 0 and pos:  # the one before may lack its padding
            file.seek(pos - 1)
            name, size = _read_chunk_header(file)
        if not _is_fourcc(name):
            intact = False
            break
        if name == b"LIST":
            if (list_type := file.read(4)) not in _LISTS:
                file.seek(size - 4 + size % 2, 1)
                intact = intact and _is_fourcc(list_type)
            continue
        if file.tell() + size > length:
            intact = announced > length  # unless the file is truncated, the size is corrupt
            break
        if name[2:] in _VIDEO_CHUNKS and name[:2].isdigit() and size:
            frame_counts[name[:2]] += 1
        file.seek(size + size % 2, 1)
    frames = next(iter(frame_counts.values())) if len(frame_counts) == 1 else None
    return ContainerIntegrity(intact=intact, complete=announced <= length, frames=frames)


def _read_chunk_header(file: BinaryIO) -> tuple[bytes, int]:
    head = file.read(8)
    return head[:4], int.from_bytes(head[4:], "little")


def _is_fourcc(name: bytes) -> bool:
    """Whether `name` consists of four printable ASCII characters."""
    return len(name) == 4 and all(32 <= letter < 127 for letter in name)


_CHECKS: tuple[tuple[Callable[[bytes], bool], Callable[[BinaryIO, int], ContainerIntegrity]], ...] = (
    (lambda head: head[:4] == b"\x1a\x45\xdf\xa3", check_matroska),
    (lambda head: head[:4] == b"RIFF", _check_riff),
    (lambda head: head[4:8] in {b"ftyp", b"moov", b"mdat", b"wide", b"free", b"skip"}, check_mov),
    (lambda head: head[:16] == _ASF_HEADER, _check_asf),
    (lambda head: head[:4] == b"GIF8", _check_gif),
    (lambda head: head[:4] == b"\x89PNG", _check_png),
    (lambda head: head[:4] == b"FLV\x01", _check_flv),
    (lambda head: head[:4] == b"OggS", _check_ogg),
    (lambda head: head[:4] == PACK_START, check_program_stream),
    (
        lambda head: head[:1] == b"G" == head[188:189] or head[4:5] == b"G" == head[196:197],
        check_transport_stream,
    ),
)
