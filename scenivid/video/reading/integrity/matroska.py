"""The skeleton of a Matroska or WebM: elements of a number and a length, in clusters blocks of tracks."""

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
_PICTURE = 1
"""Value of TrackType for video."""
_TOP = {0x114D9B74, 0x1549A966, _TRACKS, _CLUSTER, 0x1C53BB6B, 0x1941A469, 0x1043A770, 0x1254C367}
_IN_CLUSTER = {0xE7, 0x5854, 0xA7, 0xAB, 0xA3, 0xA0, 0xAF, 0xEC, 0xBF}
_MOST = 2_000_000
"""Elements after which a walk is given up: as many as a recording of a day has."""


def check_matroska(file: BinaryIO, length: int) -> ContainerIntegrity:
    """Element by element; what lies in a cluster must belong to a track.

    Pictures are counted, as FFmpeg ends in silence at a block that it can't take apart.
    """
    found = read_element_header(file)
    if found is None:
        return ContainerIntegrity(whole=False)
    file.seek(found[1] or 0, 1)
    segment = read_element_header(file)
    if segment is None or segment[0] != _SEGMENT:
        return ContainerIntegrity(whole=False)
    begin, size = file.tell(), segment[1]
    complete = size is None or begin + size <= length
    end = length if size is None else min(length, begin + size)
    tracks: dict[int, int] = {}
    filled: Counter[int | None] = Counter()
    for _ in range(_MOST):
        at = file.tell()
        if at >= end:
            pictures = [number for number, kind in tracks.items() if kind == _PICTURE]
            frames = filled[pictures[0]] if len(pictures) == 1 else None
            return ContainerIntegrity(complete=complete, closed=at == end, frames=frames)
        element = read_element_header(file)
        if element is None or element[0] not in _TOP | _IN_CLUSTER:
            return ContainerIntegrity(whole=False, complete=complete)
        name, size = element
        if name == _CLUSTER:  # its children are walked over like its neighbours
            continue
        if size is None:
            return ContainerIntegrity(whole=False, complete=complete)
        body = file.tell()
        if name == _TRACKS:
            tracks = _tracks(file, body + size)
        elif name in _BLOCKS and tracks:
            number, held = _block(file, name, size)
            if number is not None and number not in tracks:
                return ContainerIntegrity(whole=False, complete=complete)
            filled[number] += held > 0 and body + size <= end
        file.seek(body + size)
    return ContainerIntegrity(complete=complete)


def _tracks(file: BinaryIO, end: int) -> dict[int, int]:
    """Numbers of the tracks listed from here to `end`, and their types."""
    found: list[dict[int, int]] = []
    while file.tell() < end and (element := read_element_header(file)) is not None:
        name, size = element
        if name == _TRACK_ENTRY:  # walked into
            found.append({})
            continue
        body = file.read(min(size or 0, 8))
        if found:
            found[-1].setdefault(name, int.from_bytes(body, "big"))
        file.seek((size or 0) - len(body), 1)
    return {track[_TRACK_NUMBER]: track.get(_TRACK_TYPE, 0) for track in found if _TRACK_NUMBER in track}


def _block(file: BinaryIO, name: int, size: int) -> tuple[int | None, int]:
    """The track that the block here names, and the bytes it holds; None for a group that begins otherwise."""
    if name == _GROUP:
        inside = read_element_header(file)
        if inside is not None and inside[0] != _BLOCK:
            return None, 0
        size = 0 if inside is None else inside[1] or 0
    first = file.read(1)
    width = 9 - first[0].bit_length() if first else 9
    if width > 8:
        return 0, 0  # no track has this number
    number = int.from_bytes(first + file.read(width - 1), "big") ^ 1 << 7 * width
    return number, size - width - 3  # a time and flags
