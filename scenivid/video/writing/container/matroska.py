"""Setting the pixel aspect ratio in a Matroska header, which PyAV can't do.

FFmpeg's muxer takes it from a stream field that PyAV doesn't expose. So the track's name is padded with
spaces (`NAME_PADDING`), which two display size elements replace afterwards. See RFC 8794 (EBML) and RFC 9559
(Matroska).
"""

from __future__ import annotations

import io
import math
import zlib
from collections.abc import Iterator
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path

from scenivid.video.headers.ebml import element, read_element_header

_SEGMENT, _CLUSTER, _TRACKS, _TRACK_ENTRY, _VIDEO = 0x18538067, 0x1F43B675, 0x1654AE6B, 0xAE, 0xE0
_PIXEL_WIDTH, _PIXEL_HEIGHT = 0xB0, 0xBA
_DISPLAY_WIDTH, _DISPLAY_HEIGHT, _DISPLAY_UNIT = 0x54B0, 0x54BA, 0x54B2
_NAME, _VOID, _CRC = 0x536E, 0xEC, 0xBF
NAME_PADDING = " " * 12
"""Must be appended to the video track's name when the file is muxed."""
_HEADER_BYTES = 1 << 20
"""Bytes at the beginning of a file in which its tracks are described."""


@dataclass(frozen=True)
class _Element:
    id: int
    start: int
    body: int
    end: int


def set_pixel_aspect(path: Path, aspect: Fraction) -> bool:
    """Set the pixel aspect ratio of the first video track of a finished file.

    Returns:
        False if the header has too little padding; the file is then unchanged.

    Raises:
        OSError: the file can't be read or written.
    """
    with path.open("r+b") as file:
        data = file.read(_HEADER_BYTES)
        segment = _child(data, _Element(0, 0, 0, len(data)), _SEGMENT)
        tracks = _child(data, segment, _TRACKS) if segment else None
        if tracks is None or tracks.end > len(data):
            return False
        parts, done = [], False
        for part in _elements(data, tracks.body, tracks.end):
            if part.id == _CRC:
                continue
            video = _child(data, part, _VIDEO) if part.id == _TRACK_ENTRY and not done else None
            entry = None if video is None else _with_display_size(data, part, video, aspect)
            done = done or entry is not None
            parts.append(data[part.start : part.end] if entry is None else entry)
        if not done:
            return False
        body = b"".join(parts)
        if len(body) < tracks.end - tracks.body:  # there was a checksum
            body = element(_CRC, zlib.crc32(body).to_bytes(4, "little")) + body
        assert len(body) == tracks.end - tracks.body
        file.seek(tracks.body)
        file.write(body)
    return True


def _with_display_size(data: bytes, entry: _Element, video: _Element, aspect: Fraction) -> bytes | None:
    """Rewrite a track entry with a display size, at the same length; None if that is impossible."""
    sizes = {part.id: part for part in _elements(data, video.body, video.end)}
    width, height = (
        int.from_bytes(data[sizes[key].body : sizes[key].end], "big") for key in (_PIXEL_WIDTH, _PIXEL_HEIGHT)
    )
    display_aspect = Fraction(width, height) * aspect
    # Integers in exactly this ratio, so nothing is rounded.
    multiple = math.ceil(Fraction(height, display_aspect.denominator))
    display = element(_DISPLAY_WIDTH, display_aspect.numerator * multiple)
    display += element(_DISPLAY_HEIGHT, display_aspect.denominator * multiple)
    kept = b"".join(
        data[part.start : part.end]
        for part in sizes.values()
        if part.id not in {_DISPLAY_WIDTH, _DISPLAY_HEIGHT, _DISPLAY_UNIT, _VOID}
    )
    parts = []
    for part in _elements(data, entry.body, entry.end):
        if part.id == _VIDEO:
            parts.append(element(_VIDEO, kept + display))
        elif part.id == _NAME:
            name = data[part.body : part.end].rstrip()
            parts.append(element(_NAME, name) if name else b"")
        elif part.id != _VOID:
            parts.append(data[part.start : part.end])
    body = b"".join(parts)
    total = entry.end - entry.start
    for length in range(8, 0, -1):
        spare = total - 1 - length - len(body)
        if len(body) + spare >= (1 << 7 * length) - 1 or not (spare == 0 or 2 <= spare < 128):
            continue
        padding = element(_VOID, bytes(spare - 2)) if spare else b""
        return element(_TRACK_ENTRY, body + padding, length)
    return None


def _elements(data: bytes, begin: int, end: int) -> Iterator[_Element]:
    file, pos = io.BytesIO(data), begin
    while pos < end:
        file.seek(pos)
        head = read_element_header(file)
        if head is None:
            return
        element_id, size = head
        after = end if size is None else file.tell() + size
        yield _Element(element_id, pos, file.tell(), after)
        if element_id == _CLUSTER:
            return
        pos = after


def _child(data: bytes, parent: _Element, element_id: int) -> _Element | None:
    children = _elements(data, parent.body, min(parent.end, len(data)))
    return next((part for part in children if part.id == element_id), None)
