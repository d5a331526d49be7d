"""Storing encoded video in segments, each from a fresh encoder, so that it consists of closed GOPs.

A segment is `NNNNNN.data`, the concatenated packets, and `NNNNNN.json`, their sizes and timestamps. The
output is muxed from them without re-encoding, and an interrupted run resumes after the last one.
"""

from __future__ import annotations

import contextlib
import hashlib
import json
import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import av
from av.container import OutputContainer
from av.packet import Packet
from av.video.frame import VideoFrame
from av.video.stream import VideoStream

from scenivid.errors import RESTART_ADVICE, DamagedRunError, OutputError
from scenivid.machine import atomic
from scenivid.machine.arguments import convert_path_fields

FRAMES_FOLDER = "frames"
"""The subfolder of a work directory for the files of an image sequence."""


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
    result: Path | None = None
    """If set, a finished file gets this path, a sequence stays in its folder, and the caller moves either."""

    def __post_init__(self) -> None:
        convert_path_fields(self, WorkDirectory)


AddVideoStream = Callable[[OutputContainer], VideoStream]
"""Adds the video stream to an output that has not been started, and opens its encoder."""


class SegmentWriter:
    """Writes packets into the files of one segment, which is valid only after `finish`."""

    def __init__(self, folder: Path, number: int) -> None:
        self._number = number
        self._data, self._index = _paths(folder, Segment(number, 0))
        self._file = self._data.open("wb")
        self._digest = hashlib.sha256()
        self._entries: list[tuple[int, int, bool]] = []

    def add(self, content: bytes, pts: int, is_keyframe: bool) -> None:
        """Append a packet, in the order of decoding."""
        self._digest.update(content)
        self._file.write(content)
        self._entries.append((len(content), pts, is_keyframe))

    def retime(self, ticks: Sequence[int]) -> None:
        """Replace the timestamps of all packets with these, which are in the order of presentation."""
        tick_of = dict(zip(sorted(pts for _, pts, _ in self._entries), ticks, strict=True))
        self._entries = [(size, tick_of[pts], is_keyframe) for size, pts, is_keyframe in self._entries]

    def finish(self) -> Segment:
        """Write the JSON list of packets, flush it and the data to disk, and describe the segment.

        Raises:
            OSError: the disk is full, or the like.
        """
        size = self._file.tell()
        self._file.close()
        atomic.sync(self._data)
        self._index.write_text(json.dumps(self._entries), encoding="utf-8")
        atomic.sync(self._index)
        return Segment(self._number, len(self._entries), size, self._digest.hexdigest())

    def abandon(self) -> None:
        """Close the file without finishing the segment."""
        with contextlib.suppress(OSError):  # unwritten data is no longer needed
            self._file.close()


class SegmentEncoder(SegmentWriter):
    """Encodes frames into one segment."""

    def __init__(self, folder: Path, number: int, add_video: AddVideoStream, muxer: str) -> None:
        super().__init__(folder, number)
        # This output is never started. It only configures the encoder as the real container would.
        self._output = av.open(os.devnull, "w", format=muxer)
        self._stream = add_video(self._output)

    def encode(self, frame: VideoFrame | None) -> None:
        """Append a frame, or flush the encoder with None."""
        for packet in self._stream.encode(frame):
            assert packet.pts is not None
            self.add(bytes(packet), packet.pts, packet.is_keyframe)

    def finish(self) -> Segment:
        self.encode(None)
        self._output.close()  # else its memory waits for the garbage collector
        return super().finish()

    def abandon(self) -> None:
        self._output.close()
        super().abandon()


def read_index(folder: Path, segment: Segment) -> tuple[Sequence[int], Sequence[int], Sequence[bool]]:
    """Read the sizes, pts and keyframe flags of a segment's packets; raises OutputError if it is damaged."""
    data, index = _paths(folder, segment)
    try:
        sizes, pts, keys = zip(*json.loads(index.read_text(encoding="utf-8")), strict=True)
        complete = sum(sizes) == segment.bytes == data.stat().st_size
    except (OSError, ValueError, TypeError) as exc:
        raise _damage_error(folder, exc) from exc
    if not complete or len(sizes) != segment.frames:
        raise _damage_error(folder, f"segment {segment.number} is incomplete")
    return sizes, pts, keys


def read_packets(folder: Path, segment: Segment) -> Iterator[Packet[Any]]:
    """Yield a segment's packets with pts and keyframe flag, and verify the checksum after the last.

    Raises:
        OutputError: it is damaged.
    """
    index, digest = read_index(folder, segment), hashlib.sha256()
    data, _ = _paths(folder, segment)
    with data.open("rb") as file:
        for size, pts, key in zip(*index, strict=True):
            content = file.read(size)
            digest.update(content)
            packet: Packet[Any] = Packet(content)
            packet.pts, packet.is_keyframe = pts, key
            yield packet
    if digest.hexdigest() != segment.sha256:
        raise _damage_error(folder, f"segment {segment.number} has changed")


def _paths(folder: Path, segment: Segment) -> tuple[Path, Path]:
    """The segment's data file and its index."""
    stem = folder / segment.place / f"{segment.number:06d}"
    return stem.with_suffix(".data"), stem.with_suffix(".json")


def _damage_error(folder: Path, reason: object) -> OutputError:
    return DamagedRunError(f"the unfinished output in {folder} is damaged ({reason}): {RESTART_ADVICE}")
