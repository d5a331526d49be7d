"""The picture's track in pieces: a fresh encoder for each, and all packets with final times at the end."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path
from typing import Any

import av
import numpy as np
from av.container import OutputContainer
from av.packet import Packet
from av.video.frame import VideoFrame
from av.video.stream import VideoStream
from numpy.typing import NDArray

from scenivid.errors import OutputError
from scenivid.video.writing.video_track.segments import Segment, SegmentFileWriter, read_index, read_packets

Times = NDArray[np.int64]


class TickCounter:
    """Turns each frame's time into ticks, and knows how long each frame is shown.

    A frame is shown until the next one begins; the last one for as long as the source says, or else
    as long as the one before it.
    """

    def __init__(
        self, unit: Fraction, stored: Fraction | None, origin: Fraction | None, rate_hz: Fraction
    ) -> None:
        """
        Args:
            unit: seconds a tick.
            stored: seconds a tick of the container, where it can't count in `unit`.
            origin: time in seconds that the first frame gets; None leaves all times as they are.
            rate_hz: for the length of a single frame about which nothing is known.
        """
        self.exact = True
        """Whether the container can store every time so far as it is."""
        self.first: Fraction | None = None
        """Time of the first frame in the source, in seconds."""
        self.count = 0
        """Frames so far."""
        self.shift = Fraction(0)
        """Seconds that are taken off every time."""
        self._unit, self._stored, self._origin = unit, stored or unit, origin
        self._start = self._last = 0
        self.last_length = max(1, round(1 / (rate_hz * unit)) if rate_hz > 0 else 1)
        self._lengths: dict[int, int] = {}

    def add(self, pts: Fraction, duration: Fraction | None) -> int:
        """The tick of the next frame, which begins at `pts` seconds; ticks always grow."""
        if self.first is None:
            self.first = pts
            self.shift = Fraction(0) if self._origin is None else pts - self._origin
        time = pts - self.shift
        tick = round(time / self._unit)
        if self.count == 0:
            self._start = tick
        else:
            tick = max(tick, self._last + 1)
            self.last_length = tick - self._last
            if self._last in self._lengths:
                self._lengths[self._last] = self.last_length
        self.exact = self.exact and (time / self._stored).denominator == 1 and tick * self._unit == time
        if duration is not None and duration > 0:
            self.last_length = max(1, round(duration / self._unit))
        self.count += 1
        self._last = tick
        self._lengths[tick] = self.last_length
        return tick

    def take_length(self, tick: int) -> int:
        """How many ticks the frame at `tick` is shown; asked once, after the next frame was added."""
        return self._lengths.pop(tick, self.last_length)

    def state(self) -> dict[str, Any]:
        """The state, as plain values."""
        return {
            "exact": self.exact,
            "first": None if self.first is None else str(self.first),
            "count": self.count,
            "shift": str(self.shift),
            "places": [self._start, self._last, self.last_length],
        }

    def restore(self, state: Mapping[str, Any]) -> None:
        """Continue from what `state` returned."""
        self.exact, self.count, self.shift = state["exact"], state["count"], Fraction(state["shift"])
        self.first = None if state["first"] is None else Fraction(state["first"])
        self._start, self._last, self.last_length = state["places"]

    @property
    def total(self) -> int:
        """Ticks from the first frame to the end of the last one."""
        return self._last + self.last_length - self._start


@dataclass(frozen=True, eq=False)
class PacketTiming:
    """Times of all packets of a track, in decoding order and in the track's unit."""

    dts: Times
    durations: Times


def packet_timing(groups: Sequence[Times], last_length: int, exact_end: bool) -> PacketTiming:
    """Decoding times and durations.

    With B-frames, packets are sent n frames ahead of their display. Packet i is decoded when frame i − n is
    shown; the first n packets, before the first frame, at the same distances earlier. x264 and FFmpeg do the
    same.

    Args:
        groups: the pts of each closed group of pictures, in the order of decoding. The frames of a group are
            shown after those of the one before.
        last_length: how long the last frame is shown.
        exact_end: the last packet's duration shall make the sum of all durations right, as the mov family
            wants, which adds them up in the order of decoding.
    """
    order = np.concatenate(groups)
    shown = np.concatenate([np.sort(group) for group in groups])
    depth = min(max(_ahead(group) for group in groups), len(order) - 1)
    dts = np.empty_like(order)
    dts[depth:] = shown[: len(order) - depth]
    dts[:depth] = shown[:depth] - (shown[depth] - shown[0])
    lengths = np.append(np.diff(shown), last_length)
    durations = lengths[np.searchsorted(shown, order)]
    if exact_end:
        total = shown[-1] + last_length - shown[0]
        durations[-1] = max(1, total + dts[0] - dts[-1])
    return PacketTiming(dts, durations)


def _ahead(group: Times) -> int:
    """How many frames a packet of a group was sent ahead of its turn, at most."""
    return int(np.max(np.arange(len(group)) - np.argsort(np.argsort(group))))


class DirectTrack:
    """Encodes frames; all it knows of the container is how that counts the last frame's duration.

    One packet is held back: its length is known once the next frame is, and the last one is special.
    """

    def __init__(self, stream: VideoStream, ticks: TickCounter, unit: Fraction, exact_end: bool) -> None:
        """
        Args:
            stream: an encoder's, open.
            ticks: turns seconds into units.
            unit: seconds a tick of frames and packets.
            exact_end: the last packet's length must make the sum of all lengths right.
        """
        self.ticks = ticks
        self._stream, self._unit, self._exact_end = stream, unit, exact_end
        self._held: Packet[Any] | None = None
        self._first_dts: int | None = None

    def encode(self, frame: VideoFrame, pts: Fraction, length: Fraction | None) -> Iterator[Packet[Any]]:
        """Append a frame shown at `pts` seconds, for `length` seconds where that is known."""
        frame.pts, frame.time_base = self.ticks.add(pts, length), self._unit
        yield from self._encoded(frame)

    def finish(self) -> Iterator[Packet[Any]]:
        """The packets that the encoder still holds.

        Raises:
            OutputError: it gave nothing at all.
        """
        yield from self._encoded(None)
        packet, self._held = self._held, None
        if packet is None or packet.pts is None:
            raise OutputError(f"{self._stream.codec_context.name} produced no data")
        if not self._exact_end:
            yield self._measured(packet)
            return
        # The mov family adds up durations in decoding order: the last one makes the sum right.
        assert packet.dts is not None and self._first_dts is not None
        packet.duration = max(1, self.ticks.total + self._first_dts - packet.dts)
        yield packet

    def _encoded(self, frame: VideoFrame | None) -> Iterator[Packet[Any]]:
        for packet in self._stream.encode(frame):
            if frame is None and self.ticks.count < 3:
                packet.dts = packet.pts  # x265 gives garbage for so few frames, and none is reordered
            if self._first_dts is None:
                self._first_dts = packet.dts
            if self._held is not None:
                yield self._measured(self._held)
            self._held = packet

    def _measured(self, packet: Packet[Any]) -> Packet[Any]:
        assert packet.pts is not None
        packet.duration = self.ticks.take_length(packet.pts)
        return packet


AddVideoStream = Callable[[OutputContainer], VideoStream]
"""Adds the picture's track, with its encoder open, to an output."""


class SegmentedTrack:
    """Encodes frames into files; all it knows of the container is how that counts the last frame's duration.

    Whether a run was stopped and taken up again between two pieces makes no difference to any byte.
    """

    def __init__(
        self,
        folder: Path,
        done: Sequence[Segment],
        add_picture: AddVideoStream,
        muxer: str,
        unit: Fraction,
        ticks: TickCounter,
    ) -> None:
        """
        Args:
            folder: for the pieces.
            done: those that are there already, in order.
            add_picture: opens an encoder.
            muxer: FFmpeg's name of the container that the packets are for.
            unit: seconds a tick of frames and packets.
            ticks: turns seconds into units.
        """
        self.ticks, self.pieces = ticks, list(done)
        self._folder, self._add_picture, self._muxer, self._unit = folder, add_picture, muxer, unit
        self._encoder: _Encoder | None = None

    def skip(self, pts: Fraction, length: Fraction | None) -> None:
        """Pass over a frame that somebody else encodes."""
        self.ticks.take_length(self.ticks.add(pts, length))

    def encode(self, frame: VideoFrame, pts: Fraction, length: Fraction | None) -> None:
        """Append a frame shown at `pts` seconds, for `length` seconds where that is known."""
        if self._encoder is None:
            writer = SegmentFileWriter(self._folder, len(self.pieces))
            self._encoder = _Encoder(self._add_picture, self._muxer, writer)
        frame.pts, frame.time_base = self.ticks.add(pts, length), self._unit
        self.ticks.take_length(frame.pts)
        self._encoder.encode(frame)

    def end_piece(self) -> Segment | None:
        """Finish the piece that was begun; None if there is none."""
        if self._encoder is None:
            return None
        self.pieces.append(self._encoder.finish())
        self._encoder = None
        return self.pieces[-1]

    def packets(self, stream: VideoStream, exact_end: bool) -> Iterator[Packet[Any]]:
        """All packets of all pieces, ready for `stream`.

        Args:
            exact_end: see `packet_timing`.

        Raises:
            OutputError: a piece is damaged.
        """
        groups = [np.array(read_index(self._folder, piece).pts, np.int64) for piece in self.pieces]
        times = packet_timing(groups, self.ticks.last_length, exact_end)
        number = 0
        for piece in self.pieces:
            for packet in read_packets(self._folder, piece):
                packet.stream, packet.time_base = stream, self._unit
                packet.dts, packet.duration = int(times.dts[number]), int(times.durations[number])
                number += 1
                yield packet

    def abandon(self) -> None:
        """Let go of a piece that was begun."""
        if self._encoder is not None:
            self._encoder.abandon()
            self._encoder = None


class _Encoder:
    """One encoder, opened as the result's own track is, and the file that its packets go to."""

    def __init__(self, add_picture: AddVideoStream, muxer: str, writer: SegmentFileWriter) -> None:
        self._writer = writer
        # An output that is never begun: the encoder is set up as for the container, and nothing is written.
        self._output = av.open(os.devnull, "w", format=muxer)
        self._stream = add_picture(self._output)

    def encode(self, frame: VideoFrame) -> None:
        self._writer.add(self._stream.encode(frame))

    def finish(self) -> Segment:
        self._writer.add(self._stream.encode(None))
        self._output.close()  # else its memory waits for the garbage collector
        return self._writer.close()

    def abandon(self) -> None:
        self._output.close()
        self._writer.abandon()
