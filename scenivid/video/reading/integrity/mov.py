"""The structural check of MP4 and MOV files: their boxes and sample tables."""

from __future__ import annotations

import struct
from collections.abc import Iterator
from io import BytesIO
from typing import BinaryIO

import numpy as np

from scenivid.video.headers.boxes import Box, child_boxes, read_moov
from scenivid.video.reading.integrity.result import ContainerIntegrity

_CONTAINER_BOXES = {b"moov", b"trak", b"mdia", b"minf", b"stbl", b"edts"}
"""The boxes whose children are checked."""
_REQUIRED_CHILDREN = {
    b"trak": ({b"mdia"},),
    b"mdia": ({b"mdhd"}, {b"minf"}),
    b"minf": ({b"stbl"},),
    b"stbl": ({b"stsd"}, {b"stts"}, {b"stsc"}, {b"stsz", b"stz2"}, {b"stco", b"co64"}),
}
"""Each of these boxes must contain one box of each set."""
_ENTRY_BYTES = {b"stts": 8, b"ctts": 8, b"stsc": 12, b"stss": 4, b"stco": 4, b"co64": 8, b"elst": 12}
"""The minimum size of an entry in each table."""
_MAX_SAMPLE_BYTES = 0x3FFFFFFF
"""FFmpeg silently ends its index at a larger sample."""


def check_mov(file: BinaryIO, length: int) -> ContainerIntegrity:
    """Check the index (moov box) of a file that FFmpeg was able to open."""
    body = read_moov(file)
    return _check_moov(body) if body else ContainerIntegrity()


def _check_moov(body: bytes) -> ContainerIntegrity:
    intact = True
    counts: list[int] = []
    is_video, duration = False, 0
    for name, children, missing in _walk_boxes(b"moov", body):
        intact = intact and not missing and all(box.intact and _table_fits(box) for box in children)
        tables = {box.name: box.body for box in children}
        if name == b"mdia":
            is_video = tables.get(b"hdlr", b"")[8:12] == b"vide"
            duration = _track_duration(tables.get(b"mdhd", b""))
        if b"stsz" in tables:
            count = _uint32(tables[b"stsz"], 8)
            if is_video:
                counts.append(count)
            intact = intact and _sizes_valid(tables[b"stsz"])
            intact = intact and (b"stsc" not in tables or _all_samples_in_chunks(tables, count))
            intact = intact and all(
                _counts_valid(tables.get(name, b""), count) for name in (b"stts", b"ctts")
            )
            intact = intact and not _has_overlong_sample(tables.get(b"stts", b""), duration)
    return ContainerIntegrity(intact=intact, indexed_frames=None if intact else max(counts, default=None))


def _walk_boxes(name: bytes, body: bytes) -> Iterator[tuple[bytes, list[Box], bool]]:
    """Yield each container box's name, its children, and whether a required child is missing."""
    children = list(child_boxes(body))
    names = {box.name for box in children}
    yield name, children, any(not (options & names) for options in _REQUIRED_CHILDREN.get(name, ()))
    for box in children:
        if box.name in _CONTAINER_BOXES:
            yield from _walk_boxes(box.name, box.body)


def _table_fits(box: Box) -> bool:
    """Whether a table is large enough for the entries that it announces."""
    entry_bytes = _ENTRY_BYTES.get(box.name)
    return entry_bytes is None or 8 + _uint32(box.body, 4) * entry_bytes <= len(box.body)


def _sizes_valid(sizes: bytes) -> bool:
    uniform = _uint32(sizes, 4)  # zero where each has its own
    sample_sizes = np.frombuffer(sizes[12 : len(sizes) // 4 * 4], ">u4")[: _uint32(sizes, 8)]
    return uniform <= _MAX_SAMPLE_BYTES and (uniform > 0 or not (sample_sizes > _MAX_SAMPLE_BYTES).any())


def _all_samples_in_chunks(tables: dict[bytes, bytes], count: int) -> bool:
    """Whether every sample belongs to a chunk; FFmpeg silently drops those that don't."""
    offsets = tables.get(b"stco", tables.get(b"co64", b""))
    chunks = _uint32(offsets, 4) if len(offsets) >= 8 else 0
    described = _uint32(tables.get(b"stsd", b""), 4)
    runs = BytesIO(tables[b"stsc"][8:])
    begin = samples_per_chunk = samples = 0
    while len(entry := runs.read(12)) == 12 and samples < count:
        first, samples_each, description = struct.unpack(">3I", entry)
        if first <= begin or samples_each > count or not 0 < description <= described:
            return False
        samples += (min(first, chunks + 1) - begin) * samples_per_chunk if begin else 0
        begin, samples_per_chunk = first, samples_each
    return samples + max(0, chunks + 1 - begin) * samples_per_chunk >= count


def _counts_valid(times: bytes, count: int) -> bool:
    """Whether no entry of an stts or ctts box covers more than the track's `count` samples."""
    return not count or all(_uint32(times, pos) <= count for pos in range(8, len(times) - 7, 8))


def _track_duration(header: bytes) -> int:
    """The duration in an mdhd box, in ticks; 0 if unknown."""
    return int.from_bytes(header[24:32] if header[:1] == b"\1" else header[16:20], "big")


def _has_overlong_sample(times: bytes, duration: int) -> bool:
    """Whether a single sample is shown for far longer than its track lasts."""
    return duration > 0 and any(_uint32(times, pos) > 2 * duration for pos in range(12, len(times) - 3, 8))


def _uint32(data: bytes, pos: int) -> int:
    return int.from_bytes(data[pos : pos + 4], "big")
