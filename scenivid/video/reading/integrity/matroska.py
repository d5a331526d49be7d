"""The structural check of Matroska and WebM files."""

from __future__ import annotations

from collections import Counter
from typing import BinaryIO

from scenivid.video.headers.ebml import read_element_header
from scenivid.video.reading.integrity.result import ContainerIntegrity

# IDs of elements (RFC 9559).
_SEGMENT, _CLUSTER, _TRACKS = 0x18538067, 0x1F43B675, 0x1654AE6B
_GROUP, _BLOCK, _SIMPLE_BLOCK = 0xA0, 0xA1, 0xA3
_BLOCKS = {_GROUP, _SIMPLE_BLOCK}
_TRACK_ENTRY, _TRACK_NUMBER, _TRACK_TYPE = 0xAE, 0xD7, 0x83
_VIDEO_TRACK = 1
"""Value of TrackType for video."""
_TOP = {0x114D9B74, 0x1549A966, _TRACKS, _CLUSTER, 0x1C53BB6B, 0x1941A469, 0x1043A770, 0x1254C367}
_IN_CLUSTER = {0xE7, 0x5854, 0xA7, 0xAB, 0xA3, 0xA0, 0xAF, 0xEC, 0xBF}
_MAX_ELEMENTS = 2_000_000
"""The check stops after this many elements, about as many as a day-long recording has."""


def check_matroska(file: BinaryIO, length: int) -> ContainerIntegrity:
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
