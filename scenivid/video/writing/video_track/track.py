"""Encoding the video track, directly or in segments, and computing its timestamps."""

from __future__ import annotations

from collections.abc import Generator, Iterator, Mapping, Sequence
from dataclasses import dataclass
from fractions import Fraction
from itertools import islice
from pathlib import Path
from typing import Any

import av
import numpy as np
from av.packet import Packet
from av.video.frame import PictureType, VideoFrame
from av.video.stream import VideoStream
from numpy.typing import NDArray

from scenivid.errors import OutputError
from scenivid.machine import atomic
from scenivid.video.container import TEXT_ERRORS
from scenivid.video.headers.nal import with_start_codes
from scenivid.video.writing.video_track.segments import (
    AddVideoStream,
    Segment,
    SegmentEncoder,
    SegmentWriter,
    read_index,
    read_packets,
)

Times = NDArray[np.int64]
_LONG_HOLD_S = 1
"""A frame that lasts this much longer than the one before it is a keyframe. If B-frames were decoded after
it, `packet_timing` would have to move the whole track ahead of the audio by its length."""


class TickCounter:
    """Converts frame times to ticks (integer units of the output's time base), and tracks durations.

    A frame is shown until the next one begins; the last one for as long as the source says, or else
    as long as the one before it.
    """

    def __init__(
        self, unit: Fraction, container_unit: Fraction | None, origin: Fraction | None, rate_hz: Fraction
    ) -> None:
        """
        Args:
            unit: seconds per tick.
            container_unit: the container's time base in seconds; None if it is `unit`.
            origin: time in seconds that the first frame gets; None leaves all times as they are.
            rate_hz: gives the duration of a single frame without one of its own.
        """
        self.exact = True
        """Whether the container can store every time so far as it is."""
        self.first: Fraction | None = None
        """Time of the first frame in the source, in seconds."""
        self.count = 0
        """Frames so far."""
        self.shift = Fraction(0)
        """Seconds that are subtracted from every time."""
        self.unit, self._container_unit, self._origin = unit, container_unit or unit, origin
        self._last = 0
        self.last_length = max(1, round(1 / (rate_hz * unit)) if rate_hz > 0 else 1)
        self._lengths: dict[int, int] = {}

    def add(self, pts: Fraction, duration: Fraction | None) -> int:
        """Register the next frame, at `pts` seconds, and return its tick; ticks strictly increase."""
        if self.first is None:
            self.first = pts
            self.shift = Fraction(0) if self._origin is None else pts - self._origin
        time = pts - self.shift
        tick = round(time / self.unit)
        if self.count:
            tick = max(tick, self._last + 1)
            self.last_length = tick - self._last
            if self._last in self._lengths:
                self._lengths[self._last] = self.last_length
        self.exact = (
            self.exact and (time / self._container_unit).denominator == 1 and tick * self.unit == time
        )
        if duration is not None and duration > 0:
            self.last_length = max(1, round(duration / self.unit))
        self.count += 1
        self._last = tick
        self._lengths[tick] = self.last_length
        return tick

    def take_length(self, tick: int) -> int:
        """Return and forget the duration of the frame at `tick`; it is final once the next frame is added."""
        return self._lengths.pop(tick, self.last_length)

    def state(self) -> dict[str, Any]:
        """Return the counter's state as JSON-serializable values, for `restore` in a resumed run."""
        return {
            "exact": self.exact,
            "first": None if self.first is None else str(self.first),
            "count": self.count,
            "shift": str(self.shift),
            "places": [0, self._last, self.last_length],  # the stored format has an unused first value
        }

    def restore(self, state: Mapping[str, Any]) -> None:
        """Continue from what `state` returned."""
        self.exact, self.count, self.shift = state["exact"], state["count"], Fraction(state["shift"])
        self.first = None if state["first"] is None else Fraction(state["first"])
        _, self._last, self.last_length = state["places"]


@dataclass(frozen=True, eq=False)
class PacketTiming:
    """Times of all packets of a track, in decoding order and in the track's unit."""

    dts: Times
    durations: Times


def packet_timing(groups: Sequence[Times], last_length: int, exact_end: bool) -> PacketTiming:
    """Compute the decoding times and durations of packets from their pts.

    With B-frames, packets are sent n frames ahead of their display. Packet i is decoded when frame i − n is
    shown; the first n packets, before the first frame, at the same distances earlier. x264 and FFmpeg do the
    same.

    Args:
        groups: the pts of each closed group of pictures, in the order of decoding. The frames of a group are
            shown after those of the one before.
        last_length: the duration of the last frame.
        exact_end: decode each packet when the one before it has lasted for its duration. The mov family
            stores no durations but these distances, so a held frame would otherwise lose its length.
    """
    decode_order = np.concatenate(groups)
    display_order = np.concatenate([np.sort(group) for group in groups])
    lengths = np.append(np.diff(display_order), last_length)
    durations = lengths[np.searchsorted(display_order, decode_order)]
    if exact_end:
        elapsed = np.cumsum(durations) - durations
        return PacketTiming(elapsed - np.max(elapsed - decode_order), durations)
    depth = min(max(_reorder_depth(group) for group in groups), len(decode_order) - 1)
    dts = np.empty_like(decode_order)
    dts[depth:] = display_order[: len(decode_order) - depth]
    dts[:depth] = display_order[:depth] - (display_order[depth] - display_order[0])
    return PacketTiming(dts, durations)


def _reorder_depth(group: Times) -> int:
    """Return the B-frame delay: the most positions by which a packet is decoded later than it is shown."""
    return int(np.max(np.arange(len(group)) - np.argsort(np.argsort(group))))


class DirectTrack:
    """Encodes frames straight into the output's stream, for codecs that can't be stored in segments.

    These (GIF, APNG, and VP9 with alpha) don't reorder frames. One packet is held back, because its duration
    depends on the next frame.
    """

    def __init__(self, stream: VideoStream, ticks: TickCounter) -> None:
        """`stream` has an open encoder."""
        self._stream, self._ticks = stream, ticks
        self._pending: Packet[Any] | None = None

    def encode(self, frame: VideoFrame, pts: Fraction, length: Fraction | None) -> Iterator[Packet[Any]]:
        """Append a frame shown at `pts` seconds, for `length` seconds where that is known."""
        frame.pts, frame.time_base = self._ticks.add(pts, length), self._ticks.unit
        yield from self._encode_packets(frame)

    def finish(self) -> Iterator[Packet[Any]]:
        """Flush the encoder and yield the remaining packets.

        Raises:
            OutputError: it has produced no data.
        """
        yield from self._encode_packets(None)
        if self._pending is None or self._pending.pts is None:
            raise OutputError(f"{self._stream.codec_context.name} produced no data")
        yield self._set_duration(self._pending)

    def _encode_packets(self, frame: VideoFrame | None) -> Iterator[Packet[Any]]:
        for packet in self._stream.encode(frame):
            if self._pending is not None:
                yield self._set_duration(self._pending)
            self._pending = packet

    def _set_duration(self, packet: Packet[Any]) -> Packet[Any]:
        assert packet.pts is not None
        packet.duration = self._ticks.take_length(packet.pts)
        return packet


class SegmentedTrack:
    """Encodes frames into segment files, with a fresh encoder for each.

    The output is byte-identical whether or not a run was interrupted and resumed between two segments.
    """

    def __init__(
        self,
        folder: Path,
        finished: Sequence[Segment],
        add_video: AddVideoStream,
        muxer: str,
        ticks: TickCounter,
    ) -> None:
        """`finished` are the existing segments, and `muxer` is FFmpeg's name of the output container."""
        self.ticks, self.segments = ticks, list(finished)
        self._folder, self._add_video, self._muxer = folder, add_video, muxer
        self._encoder: SegmentEncoder | None = None
        self._earlier: Generator[tuple[int, Packet[Any]], None, None] | None = None

    def skip(self, pts: Fraction, length: Fraction | None) -> None:
        """Advance past a frame that another writer encodes."""
        self.ticks.take_length(self.ticks.add(pts, length))

    def encode(self, frame: VideoFrame, pts: Fraction, length: Fraction | None) -> None:
        """Append a frame shown at `pts` seconds, for `length` seconds where that is known."""
        if self._encoder is None:
            self._encoder = SegmentEncoder(self._folder, len(self.segments), self._add_video, self._muxer)
        previous_length = self.ticks.last_length
        frame.pts, frame.time_base = self.ticks.add(pts, length), self.ticks.unit
        if (self.ticks.take_length(frame.pts) - previous_length) * self.ticks.unit >= _LONG_HOLD_S:
            frame.pict_type = PictureType.I
        self._encoder.encode(frame)

    def copy(self, earlier: Path, times: Sequence[Fraction]) -> Segment:
        """Add a segment with the packets that the file `earlier` has for the next frames."""
        self._earlier = self._earlier or _read_video_packets(earlier)
        first = self.ticks.count
        ticks = [self.ticks.add(pts, None) for pts in times]
        for tick in ticks:
            self.ticks.take_length(tick)
        writer = SegmentWriter(self._folder, len(self.segments))
        try:
            packets = (packet for number, packet in self._earlier if number >= first)
            for packet in islice(packets, len(ticks)):
                assert packet.pts is not None and packet.stream is not None
                content = with_start_codes(packet.stream.codec_context, packet)
                writer.add(content, packet.pts, packet.is_keyframe)
            writer.retime(ticks)  # the container may have rounded them
            self.segments.append(writer.finish())
        except ValueError as exc:
            raise OutputError(f"{earlier} can't be copied: pass --overwrite in place of --update") from exc
        finally:
            writer.abandon()
        return self.segments[-1]

    def end_segment(self) -> Segment | None:
        """Finish the current segment; None if there is none."""
        if self._encoder is None:
            return None
        self.segments.append(self._encoder.finish())
        self._encoder = None
        return self.segments[-1]

    def packets(self, stream: VideoStream, exact_end: bool) -> Iterator[Packet[Any]]:
        """Yield the packets of all segments, ready for `stream`; see `packet_timing` for `exact_end`.

        Raises:
            OutputError: a segment is damaged.
        """
        indices = (read_index(self._folder, segment) for segment in self.segments)
        groups = [np.array(pts, np.int64) for _, pts, _ in indices]
        times = packet_timing(groups, self.ticks.last_length, exact_end)
        number = 0
        for segment in self.segments:
            for packet in read_packets(self._folder, segment):
                packet.stream, packet.time_base = stream, self.ticks.unit
                packet.dts, packet.duration = int(times.dts[number]), int(times.durations[number])
                number += 1
                yield packet

    def abandon(self) -> None:
        """Discard the current segment, and close the file from which others were copied."""
        if self._earlier is not None:
            self._earlier.close()
        if self._encoder is not None:
            self._encoder.abandon()
            self._encoder = None


def _read_video_packets(path: Path) -> Generator[tuple[int, Packet[Any]], None, None]:
    with av.open(atomic.ffmpeg_url(path), **TEXT_ERRORS) as container:
        yield from enumerate(packet for packet in container.demux(video=0) if packet.size)
