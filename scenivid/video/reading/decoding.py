"""Decoding packets to frames, skipping damaged ones."""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator
from pathlib import Path

import av
from av.container import InputContainer
from av.video.frame import VideoFrame
from av.video.stream import VideoStream

from scenivid.errors import InputError
from scenivid.machine.cores import available_cores
from scenivid.video.container import decoder_of, is_pipe, packets_of
from scenivid.video.reading.timestamps.clock import StreamClock, make_continuous

_MAX_THREADS = 6
_log = logging.getLogger(__name__)


def decoder_threads() -> int:
    """Threads of a decoder. FFmpeg would start up to 16, which hold 20 MB each at 2160p and mostly wait."""
    return min(max(2, available_cores()), _MAX_THREADS)


def decode(
    container: InputContainer,
    stream: VideoStream,
    path: Path,
    clock: StreamClock | None = None,
    failed: Callable[[], None] | None = None,
) -> Iterator[VideoFrame]:
    """Decode frames from the container's current position.

    Args:
        path: for messages.
        clock: corrects the file's timestamp discontinuities.
        failed: called for each packet after the first keyframe that can't be decoded. Such packets are
            skipped either way.

    Raises:
        InputError: demuxing fails before the first keyframe, or without `failed`.
    """
    packets = make_continuous(packets_of(container, stream), clock or StreamClock())
    decoder = decoder_of(stream)
    started = decoder.codec.intra_only  # every packet is then decodable by itself
    while True:
        try:
            packet = next(packets, None)
        except (av.FFmpegError, OSError) as exc:
            if failed is not None and started:
                failed()
                yield from decoder.decode(None)  # flush
                return
            hint = "; an MP4 with its index at the end can't be piped: save it first" if is_pipe(path) else ""
            raise InputError(f"{path}: can't be read to its end ({exc.strerror}){hint}") from exc
        if packet is None:
            return
        if not packet.size and packet.pts is not None:
            continue  # an empty sample; the decoder would take it for the end
        try:
            frames = decoder.decode(packet)
        except av.FFmpegError as exc:
            _log.debug("%s: the packet at pts %s can't be decoded: %s", path, packet.pts, exc.strerror)
            if started and failed is not None:  # before a keyframe: the recording starts mid-GOP
                failed()
            continue
        started = started or packet.is_keyframe or bool(frames)
        yield from frames
