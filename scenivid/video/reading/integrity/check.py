"""Walks over the skeletons of files: GIF, moving PNG, FLV and Ogg here, others beside."""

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
    """Walk over the skeleton of the kinds of file that need it; of others, nothing is said."""
    length = path.stat().st_size
    with path.open("rb") as file:
        head = file.read(400)
        for begins, walk in _WALKS:
            if begins(head):
                file.seek(0)
                return walk(file, length)
    return ContainerIntegrity()


def _gif(file: BinaryIO, length: int) -> ContainerIntegrity:
    """Count images up to the trailer. Encoders fill every block of an image but the last."""
    head = file.read(13)
    if len(head) < 13:
        return ContainerIntegrity(whole=False)
    skip_palette(file, head[10:11])
    frames = uneven = 0
    while (kind := file.read(1)) and kind != b";":
        if kind == b"!":
            file.seek(1, 1)
        elif kind == b",":
            frames += 1
            place = file.read(9)
            if len(place) < 9:
                break
            skip_palette(file, place[8:])
            file.seek(1, 1)
        else:
            break
        short = 0
        while (size := file.read(1)) and size[0]:
            short += size[0] < 255
            file.seek(size[0], 1)
        uneven += kind == b"," and short > 1
    whole = kind in {b"", b";"} and (uneven == 0 or 2 * uneven > frames)
    if not whole:  # count what looks like the beginning of a frame
        file.seek(0)
        frames = max(frames, len(re.findall(rb"!\xf9\x04.{4}\x00,", file.read(), re.DOTALL)))
    return ContainerIntegrity(whole=whole, closed=kind == b";", frames=frames)


def _png(file: BinaryIO, length: int) -> ContainerIntegrity:
    """Chunk by chunk; a moving PNG announces its frames."""
    file.seek(8)
    frames = None
    while len(head := file.read(8)) == 8:
        size, name = int.from_bytes(head[:4], "big"), head[4:]
        if not (name.isalpha() and name.isascii()):
            return ContainerIntegrity(whole=False, frames=frames)
        if name == b"IEND":
            return ContainerIntegrity(frames=frames)
        if name == b"acTL":
            frames = int.from_bytes(file.read(4), "big")
            file.seek(-4, 1)
        file.seek(size + 4, 1)
    return ContainerIntegrity(closed=False, frames=frames)


def _flv(file: BinaryIO, length: int) -> ContainerIntegrity:
    """Each tag is followed by its own size."""
    head = file.read(9)
    file.seek(int.from_bytes(head[5:9], "big") + 4)
    while len(tag := file.read(11)) == 11:
        size = int.from_bytes(tag[1:4], "big")
        file.seek(size, 1)
        after = file.read(4)
        if len(after) < 4:
            return ContainerIntegrity(closed=False)
        if int.from_bytes(after, "big") not in {size + 11, 0} or tag[0] & 0x1F not in {8, 9, 18}:
            return ContainerIntegrity(whole=False)
    return ContainerIntegrity(closed=not tag)


def _ogg(file: BinaryIO, length: int) -> ContainerIntegrity:
    """Pages are numbered; the last of each stream says so."""
    due: dict[bytes, int] = {}
    open_streams: set[bytes] = set()
    whole = True
    while len(head := file.read(27)) == 27:
        if head[:4] != b"OggS":
            return ContainerIntegrity(whole=False)
        stream, number = head[14:18], int.from_bytes(head[18:22], "little")
        whole = whole and due.get(stream, number) == number
        due[stream] = number + 1
        (open_streams.discard if head[5] & 4 else open_streams.add)(stream)
        file.seek(sum(file.read(head[26])), 1)
    return ContainerIntegrity(whole=whole, closed=not open_streams and not head and file.tell() <= length)


_ASF_HEADER = bytes.fromhex("3026b2758e66cf11a6d900aa0062ce6c")
"""GUID with which a file begins."""
_PROPERTIES = bytes.fromhex("a1dcab8c47a9cf118ee400c00c205365")
_DATA = bytes.fromhex("3626b2758e66cf11a6d900aa0062ce6c")
_DATA_HEAD = 50
"""Bytes of the data object before its first packet."""
_CORRECTED = 0x80
"""Flag in the first byte of packets that begin with error correction data: in a file all do, or none."""


def _check_asf(file: BinaryIO, length: int) -> ContainerIntegrity:
    """Look at the first byte of each packet."""
    file.seek(16)
    end = int.from_bytes(file.read(8), "little")
    file.seek(30)
    size = 0
    while file.tell() < min(end, length):
        at = file.tell()
        name, extent = file.read(16), int.from_bytes(file.read(8), "little")
        if name == _PROPERTIES:
            body = file.read(80)
            size = int.from_bytes(body[68:72], "little")  # smallest; the largest is the same
        if extent < 24:
            return ContainerIntegrity(whole=False)
        file.seek(at + extent)
    file.seek(end)
    head = file.read(_DATA_HEAD)
    if head[:16] != _DATA:
        return ContainerIntegrity(whole=False)
    extent, packets = int.from_bytes(head[16:24], "little"), int.from_bytes(head[40:48], "little")
    if not size or not packets:  # a broadcast, which ends when it ends
        return ContainerIntegrity()
    begin = end + _DATA_HEAD
    there = min(packets, (length - begin) // size)
    firsts = []
    for index in range(there):
        file.seek(begin + index * size)
        firsts.append(file.read(1)[0] & _CORRECTED)
    sound = len(set(firsts)) <= 1
    return ContainerIntegrity(whole=sound, complete=there == packets and end + extent <= length)


_LISTS = {b"hdrl", b"strl", b"odml", b"movi", b"rec "}
"""Lists that are looked into. Their lengths aren't needed (recorders leave them zero): what they hold is
walked over like their neighbours."""
_PICTURES = {b"dc", b"db"}
_MOST = 5_000_000
"""Chunks after which a walk is given up."""


def _check_riff(file: BinaryIO, length: int) -> ContainerIntegrity:
    """Count the pictures that are there, whatever the index lists."""
    head = file.read(12)
    announced = 8 + int.from_bytes(head[4:8], "little")
    if head[8:12] != b"AVI ":
        return ContainerIntegrity(complete=announced <= length)
    pictures: Counter[bytes] = Counter()
    whole = True
    end = announced if 12 < announced <= length else length
    for _ in range(_MOST):
        at = file.tell()
        if at + 8 > end:
            file.seek(at)
            following = file.read(12)
            if following[:4] != b"RIFF" or following[8:] != b"AVIX":  # the rest of a large one
                break
            end = at + 8 + int.from_bytes(following[4:8], "little")
            continue
        name, size = _chunk(file)
        if not _is_name(name) and at % 2 == 0 and at:  # the one before may lack its padding
            file.seek(at - 1)
            name, size = _chunk(file)
        if not _is_name(name):
            whole = False
            break
        if name == b"LIST":
            if (inside := file.read(4)) not in _LISTS:
                file.seek(size - 4 + size % 2, 1)
                whole = whole and _is_name(inside)
            continue
        if file.tell() + size > length:
            whole = announced > length  # else it isn't cut short: this is no chunk
            break
        if name[2:] in _PICTURES and name[:2].isdigit() and size:
            pictures[name[:2]] += 1
        file.seek(size + size % 2, 1)
    frames = next(iter(pictures.values())) if len(pictures) == 1 else None
    return ContainerIntegrity(whole=whole, complete=announced <= length, frames=frames)


def _chunk(file: BinaryIO) -> tuple[bytes, int]:
    head = file.read(8)
    return head[:4], int.from_bytes(head[4:], "little")


def _is_name(name: bytes) -> bool:
    """Four characters, as FFmpeg and people write them."""
    return len(name) == 4 and all(32 <= letter < 127 for letter in name)


_WALKS: tuple[tuple[Callable[[bytes], bool], Callable[[BinaryIO, int], ContainerIntegrity]], ...] = (
    (lambda head: head[:4] == b"\x1a\x45\xdf\xa3", check_matroska),
    (lambda head: head[:4] == b"RIFF", _check_riff),
    (lambda head: head[4:8] in {b"ftyp", b"moov", b"mdat", b"wide", b"free", b"skip"}, check_mov),
    (lambda head: head[:16] == _ASF_HEADER, _check_asf),
    (lambda head: head[:4] == b"GIF8", _gif),
    (lambda head: head[:4] == b"\x89PNG", _png),
    (lambda head: head[:4] == b"FLV\x01", _flv),
    (lambda head: head[:4] == b"OggS", _ogg),
    (lambda head: head[:4] == PACK_START, check_program_stream),
    (
        lambda head: head[:1] == b"G" == head[188:189] or head[4:5] == b"G" == head[196:197],
        check_transport_stream,
    ),
)
