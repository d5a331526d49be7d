"""A track that is copied packet by packet, without re-encoding."""

from __future__ import annotations

import io
import math
from abc import ABC, abstractmethod
from collections.abc import Iterator
from dataclasses import dataclass
from fractions import Fraction
from typing import Any

import av
from av.audio.stream import AudioStream
from av.container import OutputContainer
from av.error import FFmpegError
from av.packet import Packet
from av.stream import Stream

from scenivid.errors import count_noun
from scenivid.video.container import TEXT_ERRORS, plain_text

_BRANDS = {"major_brand", "minor_version", "compatible_brands", "encoder", "rotate"}
_STATISTICS = ("BPS", "DURATION", "NUMBER_OF_FRAMES", "NUMBER_OF_BYTES", "SOURCE_ID", "_STATISTICS")
_UNNAMED_LAYOUTS = {"1 channels": "mono", "2 channels": "stereo", "6 channels": "5.1", "8 channels": "7.1"}


@dataclass(frozen=True)
class TrimRange:
    """A part of the source, in seconds of its clock."""

    begin: Fraction | None
    """First moment, in seconds; None for the beginning."""
    end: Fraction | None
    """Last moment, in seconds; None for the end."""
    shift: Fraction
    """Taken off every time."""

    def holds(self, packet: Packet[Any]) -> bool:
        """Whether the packet starts in here; a subtitle that reaches into it is shortened to do so."""
        assert packet.pts is not None
        time = packet.pts * packet.time_base
        if self.end is not None and time >= self.end:
            return False
        if self.begin is None or time >= self.begin:
            return True
        length = (packet.duration or 0) * packet.time_base
        if packet.stream.type != "subtitle" or time + length <= self.begin:
            return False
        first = round(self.begin / packet.time_base)
        packet.duration = max(1, (packet.duration or 0) - (first - packet.pts))
        packet.pts = packet.dts = first
        return True


def clean_metadata(metadata: dict[str, str]) -> dict[str, str]:
    """Metadata without entries that the container writes itself or that aren't true of the result."""
    kept = {
        key: value
        for key, value in metadata.items()
        if key.lower() not in _BRANDS and not key.upper().startswith(_STATISTICS)
    }
    if "name" in kept:  # what the mov family calls the title of a track
        kept.setdefault("title", kept.pop("name"))
    return kept


def named_layout(stream: AudioStream) -> str:
    """The layout of the channels; some sources count them without naming them."""
    name = stream.codec_context.layout.name
    return _UNNAMED_LAYOUTS.get(name, name)


def add_stream_copy(output: OutputContainer, stream: Stream) -> Stream:
    """Add a track like `stream`; raises FFmpegError or ValueError where the container has no place for it."""
    target = output.add_stream_from_template(stream, opaque=True)
    target.metadata.update(clean_metadata(stream.metadata))
    target.disposition = stream.disposition
    if isinstance(target, AudioStream) and target.codec_context.layout.name in _UNNAMED_LAYOUTS:
        target.codec_context.layout = named_layout(target)  # MP4 needs one for raw samples
    return target


class OutputTrack(ABC):
    """One track of the source on its way into the output."""

    def __init__(self, stream: Stream) -> None:
        self.stream = stream
        """The track in the source."""
        self._label = f"{stream.type} track ({track_name(stream)})"  # the source may close before `notes`
        self.dropped = 0
        """Damaged packets."""

    @abstractmethod
    def add(self, output: OutputContainer) -> None:
        """Add the track to the output."""

    @abstractmethod
    def packets(self, packet: Packet[Any], window: TrimRange) -> Iterator[Packet[Any]]:
        """The packets to mux for a packet of the source."""

    def finish(self, window: TrimRange) -> Iterator[Packet[Any]]:
        """The packets to mux after the last one."""
        return iter(())

    def notes(self) -> list[str]:
        """What could not be kept."""
        return [f"{self._label}: {self.dropped} damaged packets dropped"] if self.dropped else []

    def close(self) -> None:  # noqa: B027
        """Release what is open."""


class CopiedTrack(OutputTrack):
    """A track of the source and its twin in the output.

    Each packet is first muxed for trial into a file that goes nowhere: asking FFmpeg beats a table that
    ages, and what it refuses is dropped there instead of ruining the output.
    """

    def __init__(self, stream: Stream, muxer: str) -> None:
        """Raises FFmpegError or ValueError where the container has no place for the track."""
        super().__init__(stream)
        self.retimed = self.repeated = 0
        self._target: Stream | None = None
        self._last: tuple[int, bytes] | None = None
        self._sink = _NullFile()
        self._trial = av.open(self._sink, "w", format=muxer, **TEXT_ERRORS)
        try:
            self._trial_target = add_stream_copy(self._trial, stream)
            self._trial.start_encoding()
        except BaseException:
            self.close()
            raise

    @staticmethod
    def fits(stream: Stream, muxer: str, first: Packet[Any] | None) -> bool:
        """Whether FFmpeg writes a whole file with this track and, if it is given, this packet."""
        try:
            track = CopiedTrack(stream, muxer)
        except (FFmpegError, ValueError):
            return False
        try:
            if first is not None:
                first.stream = track._trial_target
                track._trial.mux(first)
            track._trial.close()
        except (FFmpegError, ValueError):
            return False
        finally:
            track.close()
        return True

    def add(self, output: OutputContainer) -> None:
        """Add the twin."""
        self._target = add_stream_copy(output, self.stream)

    def packets(self, packet: Packet[Any], window: TrimRange) -> Iterator[Packet[Any]]:
        """The packet, ready to be muxed, unless it lies outside or is bad."""
        if window.holds(packet) and self._place(packet, window.shift):
            packet.stream = self._trial_target
            try:
                self._trial.mux(packet)
            except (FFmpegError, ValueError):
                self.dropped += 1
                return
            assert self._target is not None
            packet.stream = self._target
            yield packet

    def notes(self) -> list[str]:
        """What was wrong with the packets."""
        kinds = (
            (self.dropped, "damaged and dropped"),
            (self.repeated, "duplicated and dropped"),
            (self.retimed, "with non-increasing timestamps, shifted forward"),
        )
        return [f"{self._label}: {count_noun(count, 'packet')} {what}" for count, what in kinds if count]

    def close(self) -> None:
        """Release the trial."""
        self._sink.close()  # first: nobody needs its index
        self._trial.close()

    def _place(self, packet: Packet[Any], shift: Fraction) -> bool:
        """Shift the packet's times; False for one that was there already."""
        assert packet.pts is not None and packet.dts is not None
        ticks = round(shift / packet.time_base)
        packet.pts -= ticks
        packet.dts -= ticks
        if self.stream.type == "audio":  # muxers refuse time that stands still; damaged sources have it
            data = bytes(packet)
            if self._last is not None and packet.dts <= self._last[0]:
                if data == self._last[1]:
                    self.repeated += 1
                    return False
                self.retimed += 1
                assert self._target is not None and self._target.time_base is not None
                packet.dts = self._last[0] + max(
                    1, math.ceil(Fraction(self._target.time_base) / packet.time_base)
                )
            self._last = (packet.dts, data)
        packet.pts = max(packet.pts, packet.dts)
        return True


def track_name(stream: Stream) -> str:
    """Codec and language of a track, or whatever name it has."""
    codec = stream.codec_context.name if stream.codec_context else getattr(stream, "name", None)
    codec = codec or plain_text(stream.metadata.get("handler_name", "")).strip() or "unknown"
    words = filter(None, (codec, plain_text(stream.metadata.get("language", ""))))
    return " ".join(words).removesuffix(" und")


class _NullFile(io.RawIOBase):
    """A file that takes everything and keeps nothing."""

    def __init__(self) -> None:
        self._at = self._end = 0

    def writable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return True

    def write(self, data: Any) -> int:
        self._at += len(data)
        self._end = max(self._end, self._at)
        return len(data)

    def seek(self, offset: int, whence: int = io.SEEK_SET) -> int:
        self._at = offset + (0, self._at, self._end)[whence]
        return self._at

    def tell(self) -> int:
        return self._at
