"""The boxes, or atoms, of which MP4, MOV, HEIC and AVIF files consist (ISO/IEC 14496-12)."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from io import SEEK_END, BytesIO
from typing import BinaryIO

_MAX_MOOV_BYTES = 2**28
"""Larger indices are not read."""


@dataclass(frozen=True)
class Box:
    """A box whose body is in memory."""

    name: bytes
    body: bytes
    intact: bool
    """Whether it fits into its parent."""


def child_boxes(body: bytes) -> Iterator[Box]:
    """Yield the boxes in the body of another, up to the first that doesn't fit into it."""
    for name, start, body_start, end in _walk(BytesIO(body)):
        if body_start <= end <= len(body):
            yield Box(name, body[body_start:end], True)
        elif any(body[start:]):  # QuickTime ends some lists with zeros
            yield Box(name, body[body_start:], False)


def find_box(body: bytes, *names: bytes) -> bytes:
    """The body of a nested box; empty if it is missing."""
    for name in names:
        body = next((box.body for box in child_boxes(body) if box.name == name), b"")
    return body


def find_moov(file: BinaryIO) -> tuple[int, int]:
    """Return the offset and size of the moov box (an MP4 or MOV file's index); (0, 0) if there is none."""
    for name, start, body_start, end in _walk(file):
        if name == b"moov" and end >= body_start:
            return start, end - start
    return 0, 0


def read_moov(file: BinaryIO) -> bytes:
    """Return the body of the moov box; empty if there is none, or it is too large."""
    pos, size = find_moov(file)
    if not 0 < size <= _MAX_MOOV_BYTES:
        return b""
    file.seek(pos + 8)
    return file.read(size - 8)


def _walk(file: BinaryIO) -> Iterator[tuple[bytes, int, int, int]]:
    """Yield each box's name, and the offsets of its start, its body and its end. Only headers are read."""
    start, length = 0, file.seek(0, SEEK_END)
    while start + 8 <= length:
        file.seek(start)
        head = file.read(16)
        size, head_size = int.from_bytes(head[:4]), 8
        if size == 1:
            size, head_size = int.from_bytes(head[8:]), 16
        yield head[4:8], start, start + head_size, start + size
        if size < head_size:  # a size of 0 means the rest of the file
            return
        start += size
