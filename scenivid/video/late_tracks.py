"""Finds tracks that begin late: FFmpeg looks for tracks in the first seconds of a file, and misses these.

Program streams and FLV have no list of their tracks, transport streams one without rates and sizes. So we
find where each track begins, and show FFmpeg these places right after the file's head. Once it knows all
tracks, it reads the real file from the beginning, so nothing in between has to be kept in memory.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import lru_cache
from pathlib import Path
from typing import BinaryIO

import numpy as np
from av.audio.stream import AudioStream
from av.container import InputContainer
from av.video.stream import VideoStream

_MOST = 64
"""Places that FFmpeg is shown, at most: broadcasts have fewer tracks."""
_CHUNK = 2**22
"""Bytes read at a time."""
_CODE, _PACK, _PRIVATE, _MARK = b"\0\0\1", 0xBA, 0xBD, 0x47
_LONGEST_HEADER = 16
"""Bytes that must lie ahead so that the next header can be read."""
_TRACKS = frozenset((_PRIVATE, 0xFD, *range(0xC0, 0xF0)))
"""Streams of sound, pictures and others in a program stream (ISO/IEC 13818-1, table 2-22)."""


def missed_track_offsets(container: InputContainer, path: Path) -> tuple[int, ...] | None:
    """Where tracks of `path` begin, in bytes, if `container` doesn't know them all; None if it does."""
    kind, streams = container.format.name, container.streams
    if kind not in _WALKS or (kind == "mpegts" and all(map(_is_known, streams))):
        return None
    about = path.stat()
    found = _places(path, kind, about.st_size, about.st_mtime_ns)
    known = sum(map(_is_known, (*streams.video, *streams.audio, *streams.subtitles)))
    return found if len(found) > known else None


def _is_known(stream: object) -> bool:
    if isinstance(stream, AudioStream) and stream.codec_context is not None:
        return bool(stream.codec_context.sample_rate and stream.codec_context.channels)
    return (
        not isinstance(stream, VideoStream) or stream.codec_context is None or stream.codec_context.width > 0
    )


@lru_cache(maxsize=64)
def _places(path: Path, kind: str, size: int, changed: int) -> tuple[int, ...]:
    first: dict[int, int] = {}
    with path.open("rb") as file:
        for track, place in _WALKS[kind](file):
            first.setdefault(track, place)
    return tuple(sorted(first.values()))[:_MOST]


def _program(file: BinaryIO) -> Iterator[tuple[int, int]]:
    """Track and place of every packet of a program stream (ISO/IEC 13818-1, 2.5.3)."""
    data, begin, at = b"", 0, 0
    while True:
        if at + _LONGEST_HEADER > len(data):
            begin, at = begin + at, 0
            file.seek(begin)
            data = file.read(_CHUNK)
            if len(data) < _LONGEST_HEADER:
                return
        if data[at : at + 3] != _CODE:  # damaged: go on at the next packet
            found = data.find(_CODE, at)
            at = found if found >= 0 else len(data) - 2
            continue
        code = data[at + 3]
        if code == _PACK:
            at += 14 + (data[at + 13] & 7) if data[at + 4] & 0xC0 == 0x40 else 12
            continue
        if code in _TRACKS:
            within = data[at + 9 + data[at + 8]] if code == _PRIVATE and at + 265 < len(data) else 0
            yield code << 8 | within, begin + at
        at += 6 + int.from_bytes(data[at + 4 : at + 6], "big") if code > _PACK else 4


def _transport(file: BinaryIO) -> Iterator[tuple[int, int]]:
    """Track and place of the first packet in each chunk of a transport stream that begins a frame."""
    head = file.read(4 * 204)
    sizes = ((size, at) for size in (188, 192, 204) for at in range(size))
    size, skip = next((one for one in sizes if set(head[one[1] :: one[0]][:3]) == {_MARK}), (188, 0))
    file.seek(skip)
    begin = skip
    while rows := file.read(size * (_CHUNK // size)):
        packets = np.frombuffer(rows, np.uint8)[: len(rows) // size * size].reshape(-1, size)
        begins = np.flatnonzero((packets[:, 0] == _MARK) & (packets[:, 1] & 0x40 > 0))
        tracks = (packets[begins, 1].astype(np.int32) & 0x1F) << 8 | packets[begins, 2]
        for track, index in zip(*np.unique(tracks, return_index=True), strict=True):
            place = int(begins[index])
            packet = packets[place].tobytes()
            payload = 4 + (1 + packet[4] if packet[3] & 0x20 else 0)
            if packet[payload : payload + 3] == _CODE:  # else it is a table
                yield int(track), begin + place * size
        begin += len(rows)


def _flv(file: BinaryIO) -> Iterator[tuple[int, int]]:
    """Kind and place of every tag."""
    at = int.from_bytes(file.read(9)[5:], "big") + 4
    file.seek(at)
    while len(tag := file.read(11)) == 11:
        if tag[0] & 0x1F in (8, 9):  # sound and pictures
            yield tag[0] & 0x1F, at
        at += 11 + int.from_bytes(tag[1:4], "big") + 4
        file.seek(at)


_WALKS = {"mpeg": _program, "mpegts": _transport, "flv": _flv}
"""How to walk through each format, by FFmpeg's name of it."""
