"""Splitting a video stream at keyframes into small files in memory, without decoding it."""

from __future__ import annotations

import io
from collections.abc import Generator, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import av
from av.codec.context import CodecContext
from av.packet import Packet
from av.stream import Stream

from scenivid.video.container import open_container, packets_of
from scenivid.video.headers.nal import is_seek_point
from scenivid.video.info import VideoInfo
from scenivid.video.reading.timestamps.timeline import Timeline

CHUNK_BYTES = 32 * 2**20
"""A chunk ends at the first keyframe after this many bytes."""
_NOT_IN_MOV = ("vp8", "vp9", "av1")
"""Codecs that FFmpeg reads from MP4 files, but does not write to QuickTime files."""


@dataclass(frozen=True)
class Chunk:
    """Consecutive frames of a video that can be decoded on their own."""

    video: Path | bytes
    """A video file, or its contents."""
    pts: tuple[int, ...]
    """The timestamps that its frames have in the source, in increasing order."""


def read_chunks(info: VideoInfo, timeline: Timeline, window: range) -> Generator[Chunk, None, None]:
    """Yield the chunks that hold the frames `window`. A small file may be its own chunk.

    Raises:
        InputError, OSError, av.FFmpegError, ValueError: the stream can't be read or remuxed.
    """
    muxer = "mov" if info.container.startswith("mov") and info.codec not in _NOT_IN_MOV else "matroska"
    with av.open(io.BytesIO(), "w", format=muxer) as output:
        can_split = info.codec in output.supported_codecs and not timeline.open_gops
    # A later start needs a chunk at any size: decord's own seeking lands on the wrong frame in MPEG-TS.
    if not can_split or (info.path.stat().st_size <= CHUNK_BYTES and not window.start):
        yield Chunk(info.path, timeline.pts)
        return
    first, last = timeline.pts[window.start], timeline.pts[window.stop - 1]
    with open_container(info.path) as container:
        stream = container.streams[info.stream_index]
        assert stream.codec_context is not None
        for packets in _group_packets(packets_of(container, stream), stream.codec_context, first, last):
            yield _remux(packets, stream, muxer)


def _group_packets(
    packets: Iterator[Packet[Any]], codec: CodecContext, first: int, last: int
) -> Iterator[list[Packet[Any]]]:
    """Yield the packets of each chunk, for the GOPs that overlap the timestamps `first` to `last`."""
    group: list[Packet[Any]] = []
    size = 0
    for packet in packets:
        if not packet.size or packet.pts is None:
            continue
        packet.is_keyframe = is_seek_point(codec, packet)  # decord seeks by this flag
        if packet.is_keyframe and packet.pts > last:
            break
        if packet.is_keyframe and (packet.pts <= first or size >= CHUNK_BYTES):
            if packet.pts > first:
                yield group
            group, size = [], 0
        group.append(packet)
        size += packet.size
    yield group


def _remux(packets: list[Packet[Any]], stream: Stream, muxer: str) -> Chunk:
    pts = sorted(packet.pts or 0 for packet in packets)
    # Some containers store no decoding times. These increase, and none is after its frame's own time.
    delay = max(time - (packet.pts or 0) for packet, time in zip(packets, pts, strict=True))
    contents = io.BytesIO()
    with av.open(contents, "w", format=muxer) as output:
        copy = output.add_stream_from_template(stream, opaque=True)
        for packet, time in zip(packets, pts, strict=True):
            packet.pts = (packet.pts or 0) - pts[0]
            packet.dts = time - delay - pts[0]
            packet.stream = copy
            output.mux(packet)
    return Chunk(contents.getvalue(), tuple(pts))
