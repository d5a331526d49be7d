"""Choosing the check for a file's container, and the checks of all containers but MP4 and MOV."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import BinaryIO

import numpy as np
import numpy.typing as npt

from scenivid.video.headers.animation import skip_palette
from scenivid.video.headers.ebml import read_element_header
from scenivid.video.reading.integrity.mov import check_mov
from scenivid.video.reading.integrity.result import ContainerIntegrity

_SYNC_BYTE = 0x47
"""First byte of every packet (ISO/IEC 13818-1)."""
_PACKETS_PER_READ = 40_000

# Packet flags: payload unit start, scrambling, adaptation field, payload.
_UNIT_START = 0x40
_SCRAMBLED = 0xC0
_ADAPTED = 0x20
_PAYLOAD = 0x10

# IDs of elements (RFC 9559).
_SEGMENT = 0x18538067
_CLUSTER = 0x1F43B675
_TRACKS = 0x1654AE6B
_GROUP = 0xA0
_BLOCK = 0xA1
_SIMPLE_BLOCK = 0xA3
_BLOCKS = {_GROUP, _SIMPLE_BLOCK}
_TRACK_ENTRY = 0xAE
_TRACK_NUMBER = 0xD7
_TRACK_TYPE = 0x83
_VIDEO_TRACK = 1
"""Value of TrackType for video."""
_TOP = {0x114D9B74, 0x1549A966, _TRACKS, _CLUSTER, 0x1C53BB6B, 0x1941A469, 0x1043A770, 0x1254C367}
_IN_CLUSTER = {0xE7, 0x5854, 0xA7, 0xAB, 0xA3, 0xA0, 0xAF, 0xEC, 0xBF}
_MAX_ELEMENTS = 2_000_000
"""The check stops after this many elements, about as many as a day-long recording has."""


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


def _check_matroska(file: BinaryIO, length: int) -> ContainerIntegrity:
    """Check that all elements are valid and that every block belongs to a declared track.

    Video blocks are counted, because FFmpeg stops silently at a block that it can't parse.
    """
    header = read_element_header(file)
    if header is None:
        return ContainerIntegrity(intact=False)
    file.seek(header[1] or 0, 1)
    segment = read_element_header(file)
    if segment is None or segment[0] != _SEGMENT:
        return ContainerIntegrity(intact=False)
    begin, size = file.tell(), segment[1]
    complete = size is None or begin + size <= length
    end = length if size is None else min(length, begin + size)
    tracks: dict[int, int] = {}
    block_counts: Counter[int | None] = Counter()
    for _ in range(_MAX_ELEMENTS):
        pos = file.tell()
        if pos >= end:
            video_tracks = [number for number, kind in tracks.items() if kind == _VIDEO_TRACK]
            frames = block_counts[video_tracks[0]] if len(video_tracks) == 1 else None
            return ContainerIntegrity(complete=complete, closed=pos == end, frames=frames)
        element = read_element_header(file)
        if element is None or element[0] not in _TOP | _IN_CLUSTER:
            return ContainerIntegrity(intact=False, complete=complete)
        name, size = element
        if name == _CLUSTER:  # descend into it
            continue
        if size is None:
            return ContainerIntegrity(intact=False, complete=complete)
        body = file.tell()
        if name == _TRACKS:
            tracks = _read_track_types(file, body + size)
        elif name in _BLOCKS and tracks:
            number, payload_bytes = _read_block_header(file, name, size)
            if number is not None and number not in tracks:
                return ContainerIntegrity(intact=False, complete=complete)
            block_counts[number] += payload_bytes > 0 and body + size <= end
        file.seek(body + size)
    return ContainerIntegrity(complete=complete)


def _read_track_types(file: BinaryIO, end: int) -> dict[int, int]:
    """Map each track number to its type, reading up to the offset `end`."""
    entries: list[dict[int, int]] = []
    while file.tell() < end and (element := read_element_header(file)) is not None:
        name, size = element
        if name == _TRACK_ENTRY:  # descend into it
            entries.append({})
            continue
        body = file.read(min(size or 0, 8))
        if entries:
            entries[-1].setdefault(name, int.from_bytes(body, "big"))
        file.seek((size or 0) - len(body), 1)
    return {track[_TRACK_NUMBER]: track.get(_TRACK_TYPE, 0) for track in entries if _TRACK_NUMBER in track}


def _read_block_header(file: BinaryIO, name: int, size: int) -> tuple[int | None, int]:
    """Read a block's track number and payload size; the track is None if a group starts with no block."""
    if name == _GROUP:
        child = read_element_header(file)
        if child is not None and child[0] != _BLOCK:
            return None, 0
        size = 0 if child is None else child[1] or 0
    first = file.read(1)
    width = 9 - first[0].bit_length() if first else 9
    if width > 8:
        return 0, 0  # no track has this number
    number = int.from_bytes(first + file.read(width - 1), "big") ^ 1 << 7 * width
    return number, size - width - 3  # a time and flags


def _check_transport_stream(file: BinaryIO, length: int) -> ContainerIntegrity:
    """Find packets without a sync byte between intact ones, and frames without a start code."""
    head = file.read(400)
    size = 188 if head[188:189] == b"G" else 192
    file.seek(0)
    intact, lost_sync = True, False
    valid_starts: Counter[int] = Counter()
    invalid_starts: Counter[int] = Counter()
    while chunk := file.read(size * _PACKETS_PER_READ):
        packets = np.frombuffer(chunk, np.uint8)
        packets = packets[: len(packets) // size * size].reshape(-1, size)[:, size - 188 :]
        synced = packets[:, 0] == _SYNC_BYTE
        if (lost_sync and synced.any()) or (np.diff(synced.astype(np.int8)) > 0).any():
            intact = False
        lost_sync = lost_sync or not synced.all()
        for pid, valid in _unit_starts(packets[synced & (packets[:, 1] & _UNIT_START > 0)]):
            (valid_starts if valid else invalid_starts)[pid] += 1
    # PSI tables have no start code, so a PID with mostly invalid starts is not a media track.
    if any(invalid_starts[pid] and valid_starts[pid] > invalid_starts[pid] for pid in valid_starts):
        intact = False
    return ContainerIntegrity(intact=intact, closed=length % size == 0)


def _unit_starts(packets: npt.NDArray[np.uint8]) -> list[tuple[int, bool]]:
    """The PID of each of these unit-start packets, and whether its payload has a start code."""
    starts = []
    for packet in packets:
        flags = int(packet[3])
        if flags & _SCRAMBLED or not flags & _PAYLOAD:
            continue
        pos = 4 + (1 + int(packet[4]) if flags & _ADAPTED else 0)
        pid = (int(packet[1]) & 0x1F) << 8 | int(packet[2])
        starts.append((pid, packet[pos : pos + 3].tobytes() == b"\0\0\1"))
    return starts


_PACK_START = b"\0\0\1\xba"
"""First bytes of each pack."""
_END = 0xB9
"""Stream ID of the end code (ISO/IEC 13818-1)."""
_TAIL_BYTES = 2**20
"""The last pack must start this close to the end, since packs are at most 0.7 s apart."""


def _check_program_stream(file: BinaryIO, length: int) -> ContainerIntegrity:
    """Check that the last packets are complete; earlier damage shows only when decoding."""
    file.seek(max(0, length - _TAIL_BYTES))
    data = file.read()
    pos = data.rfind(_PACK_START)
    while pos >= 0 and data[pos : pos + 3] == _PACK_START[:3] and pos + 3 < len(data):
        kind = data[pos + 3]
        if kind == _END:
            pos += 4
        elif kind != _PACK_START[3]:
            pos += 6 + int.from_bytes(data[pos + 4 : pos + 6], "big")
        elif data[pos + 4 : pos + 5] < b"\x40":  # MPEG-1
            pos += 12
        else:
            pos += 14 + (int.from_bytes(data[pos + 13 : pos + 14], "big") & 7)
    return ContainerIntegrity(closed=pos <= len(data))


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
    (lambda head: head[:4] == b"\x1a\x45\xdf\xa3", _check_matroska),
    (lambda head: head[:4] == b"RIFF", _check_riff),
    (lambda head: head[4:8] in {b"ftyp", b"moov", b"mdat", b"wide", b"free", b"skip"}, check_mov),
    (lambda head: head[:16] == _ASF_HEADER, _check_asf),
    (lambda head: head[:4] == b"GIF8", _check_gif),
    (lambda head: head[:4] == b"\x89PNG", _check_png),
    (lambda head: head[:4] == b"FLV\x01", _check_flv),
    (lambda head: head[:4] == b"OggS", _check_ogg),
    (lambda head: head[:4] == _PACK_START, _check_program_stream),
    (
        lambda head: head[:1] == b"G" == head[188:189] or head[4:5] == b"G" == head[196:197],
        _check_transport_stream,
    ),
)
