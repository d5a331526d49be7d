"""Finding tracks that start too late for FFmpeg, which probes only the first seconds of a file.

Program streams and FLV have no track list, and that of transport streams lacks sample rates and sizes. So we
find the start of each track and let FFmpeg probe excerpts from there. It then reads the real file from the
beginning, so nothing in between has to be kept in memory.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import BinaryIO

import numpy as np
from av.audio.stream import AudioStream
from av.container import InputContainer
from av.video.stream import VideoStream

from scenivid.machine.paths import cached_by_file

_MAX_TRACKS = 64
"""Broadcasts have fewer tracks than this."""
_CHUNK_BYTES = 2**22
_START_CODE = b"\0\0\1"
_PACK = 0xBA
_PRIVATE = 0xBD
_SYNC_BYTE = 0x47
_MAX_HEADER_BYTES = 16
_MEDIA_STREAM_IDS = frozenset((_PRIVATE, 0xFD, *range(0xC0, 0xF0)))
"""Audio, video and private streams of a program stream (ISO/IEC 13818-1, table 2-22)."""


def missed_track_offsets(container: InputContainer, path: Path) -> tuple[int, ...] | None:
    """The byte offsets at which the tracks start, if `container` has missed any; otherwise None."""
    kind, streams = container.format.name, container.streams
    if kind not in _SCANNERS or (kind == "mpegts" and all(map(_has_parameters, streams))):
        return None
    offsets = _track_offsets(path, kind)
    known = sum(map(_has_parameters, (*streams.video, *streams.audio, *streams.subtitles)))
    return offsets if len(offsets) > known else None


def _has_parameters(stream: object) -> bool:
    if isinstance(stream, AudioStream) and stream.codec_context is not None:
        return bool(stream.codec_context.sample_rate and stream.codec_context.channels)
    return (
        not isinstance(stream, VideoStream) or stream.codec_context is None or stream.codec_context.width > 0
    )


@cached_by_file
def _track_offsets(path: Path, kind: str) -> tuple[int, ...]:
    first: dict[int, int] = {}
    with path.open("rb") as file:
        for track, offset in _SCANNERS[kind](file):
            first.setdefault(track, offset)
    return tuple(sorted(first.values()))[:_MAX_TRACKS]


def _scan_program_stream(file: BinaryIO) -> Iterator[tuple[int, int]]:
    """Yield the track and offset of every packet (ISO/IEC 13818-1, 2.5.3)."""
    data, begin, pos = b"", 0, 0
    while True:
        if pos + _MAX_HEADER_BYTES > len(data):
            begin, pos = begin + pos, 0
            file.seek(begin)
            data = file.read(_CHUNK_BYTES)
            if len(data) < _MAX_HEADER_BYTES:
                return
        if data[pos : pos + 3] != _START_CODE:  # damaged: resume at the next packet
            next_start = data.find(_START_CODE, pos)
            pos = next_start if next_start >= 0 else len(data) - 2
            continue
        code = data[pos + 3]
        if code == _PACK:
            pos += 14 + (data[pos + 13] & 7) if data[pos + 4] & 0xC0 == 0x40 else 12
            continue
        if code in _MEDIA_STREAM_IDS:
            substream = data[pos + 9 + data[pos + 8]] if code == _PRIVATE and pos + 265 < len(data) else 0
            yield code << 8 | substream, begin + pos
        pos += 6 + int.from_bytes(data[pos + 4 : pos + 6], "big") if code > _PACK else 4


def _scan_transport_stream(file: BinaryIO) -> Iterator[tuple[int, int]]:
    """Yield, for each chunk and track, the PID and offset of the first packet that starts a frame."""
    head = file.read(4 * 204)
    layouts = ((size, pos) for size in (188, 192, 204) for pos in range(size))
    synced = ((size, pos) for size, pos in layouts if set(head[pos::size][:3]) == {_SYNC_BYTE})
    size, skip = next(synced, (188, 0))
    file.seek(skip)
    begin = skip
    while chunk := file.read(size * (_CHUNK_BYTES // size)):
        packets = np.frombuffer(chunk, np.uint8)[: len(chunk) // size * size].reshape(-1, size)
        begins = np.flatnonzero((packets[:, 0] == _SYNC_BYTE) & (packets[:, 1] & 0x40 > 0))
        tracks = (packets[begins, 1].astype(np.int32) & 0x1F) << 8 | packets[begins, 2]
        for track, index in zip(*np.unique(tracks, return_index=True), strict=True):
            packet_index = int(begins[index])
            packet = packets[packet_index].tobytes()
            payload = 4 + (1 + packet[4] if packet[3] & 0x20 else 0)
            if packet[payload : payload + 3] == _START_CODE:  # otherwise it is a PSI table
                yield int(track), begin + packet_index * size
        begin += len(chunk)


def _scan_flv(file: BinaryIO) -> Iterator[tuple[int, int]]:
    """Yield the type and offset of every audio and video tag."""
    pos = int.from_bytes(file.read(9)[5:], "big") + 4
    file.seek(pos)
    while len(tag := file.read(11)) == 11:
        if tag[0] & 0x1F in (8, 9):  # audio and video
            yield tag[0] & 0x1F, pos
        pos += 11 + int.from_bytes(tag[1:4], "big") + 4
        file.seek(pos)


_SCANNERS = {"mpeg": _scan_program_stream, "mpegts": _scan_transport_stream, "flv": _scan_flv}
"""By FFmpeg's name of the format."""
