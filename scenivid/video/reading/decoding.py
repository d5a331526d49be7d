"""Decoding packets to frames: skipping damaged ones, deinterlacing, and detecting telecine."""

from __future__ import annotations

import logging
from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from itertools import chain
from pathlib import Path
from typing import Any

import av
import numpy as np
import numpy.typing as npt
from av.container import InputContainer
from av.error import FFmpegError
from av.packet import Packet
from av.video.frame import VideoFrame
from av.video.stream import VideoStream

from scenivid.errors import InputError
from scenivid.machine.cores import available_cores
from scenivid.notes import Note
from scenivid.video.container import decoder_of, is_pipe, packets_of
from scenivid.video.filters import filter_graph, frame_format
from scenivid.video.rationals import to_fraction
from scenivid.video.reading.diagnostics import ReadDiagnostics
from scenivid.video.reading.timestamps.clock import StreamClock, make_continuous

_MAX_THREADS = 6
_log = logging.getLogger(__name__)


def decoder_threads() -> int:
    """Return the thread count for a decoder. FFmpeg would start up to 16, which hold 20 MB each at 2160p."""
    return min(max(2, available_cores()), _MAX_THREADS)


def decode(
    container: InputContainer,
    stream: VideoStream,
    path: Path,
    clock: StreamClock | None = None,
    failed: Callable[[], None] | None = None,
    key: int | None = None,
    cut_packet: int | None = None,
) -> Iterator[VideoFrame]:
    """Decode frames from the container's current position.

    Args:
        path: for messages.
        clock: corrects the file's timestamp discontinuities.
        failed: called for each packet after the first keyframe that can't be decoded. Such packets are
            skipped either way.
        key: the timestamp of a keyframe. Decoding begins there, and yields nothing if that is already past.
        cut_packet: the timestamp of a truncated last packet, which is skipped. A threaded decoder would
            fail on it while flushing, and drop the intact frames that it still holds.

    Raises:
        InputError: demuxing fails before the first keyframe, or without `failed`.
    """
    packets = make_continuous(packets_of(container, stream), clock or StreamClock())
    if key is not None:
        packets = _from_keyframe(packets, key)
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
        if packet.is_corrupt and cut_packet is not None and packet.pts == cut_packet:
            continue
        try:
            frames = decoder.decode(packet)
        except av.FFmpegError as exc:
            _log.debug("%s: the packet at pts %s can't be decoded: %s", path, packet.pts, exc.strerror)
            if started and failed is not None:  # before a keyframe: the recording starts mid-GOP
                failed()
            continue
        started = started or packet.is_keyframe or bool(frames)
        yield from frames


def _from_keyframe(packets: Iterator[Packet[Any]], key: int) -> Iterator[Packet[Any]]:
    first = next((packet for packet in packets if packet.is_keyframe and (packet.pts or 0) >= key), None)
    if first is not None and first.pts == key:
        yield from chain([first], packets)


_MIN_MOVING_PAIRS = 20
"""Pairs of differing frames that are needed to detect telecine."""


def deinterlace_frames(
    frames: Iterator[VideoFrame], diagnostics: ReadDiagnostics, enabled: bool
) -> Iterator[VideoFrame]:
    """Deinterlace the frames that are marked as interlaced; number and times of frames stay the same.

    Args:
        frames: decoded, in presentation order, with `pts`.
        enabled: if False, interlacing is only noted.
    """
    detector = _TelecineDetector()
    graph: _Deinterlacer | None = None
    for frame in frames:
        if frame.interlaced_frame:
            diagnostics.note(
                f"{Note.DEINTERLACED} with bwdif; --deinterlace off disables this"
                if enabled
                else "interlaced: not deinterlaced, so combing remains (--deinterlace off)"
            )
            detector.update(frame)
            diagnostics.stateful = diagnostics.stateful or enabled
        if not enabled or (graph is None and not frame.interlaced_frame):
            yield frame
            continue
        if graph is not None and not graph.accepts(frame):
            yield from graph.push(None)
            graph = None
        graph = graph or _Deinterlacer(frame)
        yield from graph.push(frame)
    if graph is not None:
        yield from graph.push(None)
    if detector.telecined:
        diagnostics.note(
            "telecined: every fifth frame repeats fields, as in 24 fps film transferred to 30 fps video; "
            "apply inverse telecine first (fieldmatch, decimate) for the best result"
        )


class _Deinterlacer:
    """The bwdif filter, with the timestamps of the frames that it has buffered."""

    def __init__(self, like: VideoFrame) -> None:
        self._format = frame_format(like)
        self._pending: deque[tuple[int | None, int]] = deque()
        time_base = to_fraction(like.time_base) if like.time_base else None
        self._graph = filter_graph(
            like, "bwdif", time_base, mode="send_frame", parity="auto", deint="interlaced"
        )

    def accepts(self, frame: VideoFrame) -> bool:
        return frame_format(frame) == self._format

    def push(self, frame: VideoFrame | None) -> Iterator[VideoFrame]:
        """Feed a frame, or None to flush, and yield the frames that are ready."""
        if frame is not None:
            self._pending.append((frame.pts, frame.duration))
        self._graph.push(frame)
        while self._pending:
            try:
                output = self._graph.pull()
            except (BlockingIOError, EOFError, FFmpegError):
                return
            assert isinstance(output, VideoFrame)
            output.pts, output.duration = self._pending.popleft()
            yield output


@dataclass
class _TelecineDetector:
    """Detects 3:2 pulldown: in every five frames, one repeats the top field and one the bottom field."""

    last: npt.NDArray[Any] | None = None
    repeats: list[tuple[bool, bool]] = field(default_factory=list)

    def update(self, frame: VideoFrame) -> None:
        """Compare the fields of `frame` with those of the one before."""
        if len(self.repeats) >= 5 * _MIN_MOVING_PAIRS or frame.format.is_planar is False:
            return
        plane = frame.planes[0]
        sample_bytes = 2 if plane.line_size >= 2 * frame.width else 1
        rows = np.frombuffer(memoryview(plane), np.uint8).reshape(plane.height, -1)
        columns = slice(sample_bytes - 1, frame.width * sample_bytes, 4 * sample_bytes)
        luma = rows[:, columns].astype(np.int16)  # the upper byte of deep samples
        if self.last is not None and self.last.shape == luma.shape:
            difference = np.abs(luma - self.last)
            top, bottom = float(difference[0::2].mean()), float(difference[1::2].mean())
            if max(top, bottom) > 0.5:
                self.repeats.append((top < 0.4 * bottom, bottom < 0.4 * top))
        self.last = luma

    @property
    def telecined(self) -> bool:
        count = len(self.repeats)
        if count < _MIN_MOVING_PAIRS:
            return False
        return all(0.12 <= sum(pair[parity] for pair in self.repeats) / count <= 0.3 for parity in (0, 1))
