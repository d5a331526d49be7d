"""Storing encoded video in segments, each from a fresh encoder, so that it consists of closed GOPs.

A segment is `NNNNNN.data`, the concatenated packets, and `NNNNNN.json`, their sizes and timestamps. The
output is muxed from them without re-encoding, and an interrupted run resumes after the last one.
"""

from __future__ import annotations

import contextlib
import hashlib
import json
import os
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import IO, Any

from av.packet import Packet

from scenivid.errors import OutputError


@dataclass(frozen=True)
class Segment:
    """The number, frame count, size and checksum of one encoded segment of an output."""

    number: int
    frames: int
    bytes: int = 0
    """Size of its data."""
    sha256: str = ""
    """Checksum of its data; empty for image sequences."""
    place: str = ""
    """The subfolder of the work directory that contains it; empty for the directory itself."""


@dataclass(frozen=True)
class WorkDirectory:
    """A directory for the finished segments of an output, and the progress stored in it."""

    folder: Path
    pieces: tuple[Segment, ...] = ()
    frames: int = 0
    """Number of frames that are done already."""
    ticks: Mapping[str, Any] | None = None
    """`VideoWriter.ticks` after these frames; None at the beginning."""
    frames_folder: Path | None = None
    """Where the files of an image sequence are written; None for a subfolder of `folder`."""
    whole: bool = True
    """Whether the writer finishes the output when it is closed; otherwise it only writes segments."""


class SegmentFileWriter:
    """Writes the files of one segment, which is valid only after `close`."""

    def __init__(self, folder: Path, number: int) -> None:
        self._number = number
        segment = Segment(number, 0)
        self._data, self._index = _data_path(folder, segment), _index_path(folder, segment)
        self._file = self._data.open("wb")
        self._digest = hashlib.sha256()
        self._entries: list[tuple[int, int, bool]] = []

    def add(self, packets: Iterable[Packet[Any]]) -> None:
        """Append packets in the order of decoding."""
        for packet in packets:
            assert packet.pts is not None
            content = bytes(packet)
            self._digest.update(content)
            self._file.write(content)
            self._entries.append((len(content), packet.pts, packet.is_keyframe))

    def close(self) -> Segment:
        """Write the JSON list of packets, flush it and the data to disk, and describe the segment.

        Raises:
            OSError: the disk is full, or the like.
        """
        sync(self._file)
        size = self._file.tell()
        self._file.close()
        with self._index.open("w", encoding="utf-8") as file:
            json.dump(self._entries, file)
            sync(file)
        return Segment(self._number, len(self._entries), size, self._digest.hexdigest())

    def abandon(self) -> None:
        """Close the file without finishing the segment."""
        with contextlib.suppress(OSError):  # unwritten data is no longer needed
            self._file.close()


@dataclass(frozen=True)
class SegmentIndex:
    """The size, pts and keyframe flag of each packet of a segment."""

    sizes: Sequence[int]
    pts: Sequence[int]
    keys: Sequence[bool]


def read_index(folder: Path, segment: Segment) -> SegmentIndex:
    """Read the size, pts and keyframe flag of a segment's packets; raises OutputError if it is damaged."""
    try:
        entries = json.loads(_index_path(folder, segment).read_text(encoding="utf-8"))
        sizes, pts, keys = zip(*entries, strict=True)
        complete = sum(sizes) == segment.bytes == _data_path(folder, segment).stat().st_size
    except (OSError, ValueError, TypeError) as exc:
        raise _damage_error(folder, exc) from exc
    if not complete or len(entries) != segment.frames:
        raise _damage_error(folder, f"segment {segment.number} is incomplete")
    return SegmentIndex(sizes, pts, keys)


def read_packets(folder: Path, segment: Segment) -> Iterator[Packet[Any]]:
    """Yield a segment's packets with pts and keyframe flag, and verify the checksum after the last.

    Raises:
        OutputError: it is damaged.
    """
    index, digest = read_index(folder, segment), hashlib.sha256()
    with _data_path(folder, segment).open("rb") as file:
        for size, pts, key in zip(index.sizes, index.pts, index.keys, strict=True):
            content = file.read(size)
            digest.update(content)
            packet: Packet[Any] = Packet(content)
            packet.pts, packet.is_keyframe = pts, key
            yield packet
    if digest.hexdigest() != segment.sha256:
        raise _damage_error(folder, f"segment {segment.number} has changed")


def sync(file: IO[Any]) -> None:
    """Flush an open file to disk."""
    file.flush()
    os.fsync(file.fileno())


def _data_path(folder: Path, segment: Segment) -> Path:
    return folder / segment.place / f"{segment.number:06d}.data"


def _index_path(folder: Path, segment: Segment) -> Path:
    return folder / segment.place / f"{segment.number:06d}.json"


def _damage_error(folder: Path, reason: object) -> OutputError:
    return OutputError(
        f"the unfinished output in {folder} is damaged ({reason}): begin again without --resume"
    )
