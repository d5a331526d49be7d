"""Timestamp discontinuities, as in transport streams that were concatenated."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from fractions import Fraction
from math import floor
from typing import Any

import av
from av.container import InputContainer
from av.packet import Packet

from scenivid.video.container import packets_of
from scenivid.video.rationals import to_fraction

_RESTARTING = {"mpegts", "mpeg"}
"""Containers whose clock may restart: those for broadcasts and discs."""

# A larger jump of the decoding time is a discontinuity (FFmpeg's values).
_MAX_BACKWARD_S = Fraction(1, 10)
_MAX_FORWARD_S = Fraction(10)

_MAX_TRACK_SKEW_S = Fraction(2)
"""Tracks that jump to times this close together belong to the same discontinuity."""


@dataclass(frozen=True)
class Discontinuity:
    """A point at which the timestamps jump."""

    position: int
    """First byte of the first packet that follows the new clock."""
    offset: Fraction
    """Seconds to add to the following timestamps, so that the video continues without a jump."""


@dataclass(frozen=True)
class StreamClock:
    """The timestamp discontinuities of a file, with the offsets that make its timestamps continuous."""

    discontinuities: tuple[Discontinuity, ...] = ()
    """In file order; empty for nearly every file."""

    def near_discontinuity(self, position: int | None, reach: int) -> bool:
        """Whether `position` is within `reach` bytes of a discontinuity."""
        return position is not None and any(
            abs(jump.position - position) <= reach for jump in self.discontinuities
        )


def may_restart(container: InputContainer) -> bool:
    """Whether this container format allows discontinuities."""
    return container.format.name in _RESTARTING


def read_clock(packets: Iterable[Packet[Any]], video_index: int) -> StreamClock:
    """Find the points at which a file's timestamps jump, and the offset that removes each jump.

    Args:
        packets: of all audio and video tracks, in the order of the file, times as stored.
        video_index: the track that must be continuous.
    """
    discontinuities: list[Discontinuity] = []
    offset = Fraction(0)
    limits: dict[int, tuple[Fraction, int, int]] = {}  # time base and jump limits of each track
    next_dts: dict[int, int] = {}  # when the next packet of each track is expected, by its own clock
    jumped: dict[int, tuple[int, Fraction]] = {}  # position and time of tracks that jumped before the video
    for packet in packets:
        time, index = packet.dts, packet.stream_index
        if time is None or not packet.size:
            continue
        if index not in limits:
            unit = to_fraction(packet.time_base)
            limits[index] = unit, -floor(_MAX_BACKWARD_S / unit), floor(_MAX_FORWARD_S / unit)
        unit, back, ahead = limits[index]
        expected = next_dts.get(index, time)
        if not back <= time - expected <= ahead:
            if index != video_index:
                jumped.setdefault(index, (packet.pos or 0, time * unit))
            else:
                offset += (expected - time) * unit
                near = [at for at, when in jumped.values() if abs(when - time * unit) <= _MAX_TRACK_SKEW_S]
                position = min([packet.pos or 0, *near])
                discontinuities.append(Discontinuity(position, offset))
                jumped = {}
                next_dts = {}
        next_dts[index] = time + (packet.duration or 0)
    return StreamClock(tuple(discontinuities))


def make_continuous(packets: Iterator[Packet[Any]], clock: StreamClock) -> Iterator[Packet[Any]]:
    """Shift the timestamps of packets, given in file order, to remove the discontinuities."""
    if not clock.discontinuities:
        yield from packets
        return
    positions = [jump.position for jump in clock.discontinuities]
    offsets = [Fraction(0), *(jump.offset for jump in clock.discontinuities)]
    current: dict[int, Fraction] = {}  # only the first frame of a PES packet has a position
    for packet in packets:
        if packet.pos is not None and packet.pos >= 0:
            current[packet.stream_index] = offsets[bisect_right(positions, packet.pos)]
        if offset := current.get(packet.stream_index):
            ticks = round(offset / packet.time_base)
            packet.pts = None if packet.pts is None else packet.pts + ticks
            packet.dts = None if packet.dts is None else packet.dts + ticks
        yield packet


def scan_clock(container: InputContainer, video_index: int) -> StreamClock:
    """Find the timestamp discontinuities of an MPEG stream by reading all of it; other formats have none."""
    if not may_restart(container):
        return StreamClock()
    streams = [*container.streams.video, *container.streams.audio]
    try:
        return read_clock(packets_of(container, streams), video_index)
    except (av.FFmpegError, OSError):
        return StreamClock()  # the reader reports the error
