"""The base class of output tracks, and tracks that are copied without re-encoding."""

from __future__ import annotations

import io
import math
from abc import ABC, abstractmethod
from collections.abc import Iterator, Sequence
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
from scenivid.video.container import TEXT_ERRORS, plain_text, stream_of
from scenivid.video.rationals import to_fraction

_BRANDS = {"major_brand", "minor_version", "compatible_brands", "encoder", "rotate"}
_STATISTICS = ("BPS", "DURATION", "NUMBER_OF_FRAMES", "NUMBER_OF_BYTES", "SOURCE_ID", "_STATISTICS")
_UNNAMED_LAYOUTS = {"1 channels": "mono", "2 channels": "stereo", "6 channels": "5.1", "8 channels": "7.1"}


@dataclass(frozen=True)
class TrimRange:
    """The part of the source that is written, in source time, and its offset to output time."""

    begin: Fraction | None
    """First moment, in seconds; None for the beginning."""
    end: Fraction | None
    """Last moment, in seconds; None for the end."""
    shift: Fraction
    """Seconds that are subtracted from every time."""

    def clip_packet(self, packet: Packet[Any]) -> bool:
        """Whether the packet is in the range. An early subtitle or overlong data is trimmed in place."""
        assert packet.pts is not None
        time = packet.pts * packet.time_base
        if self.end is not None and time >= self.end:
            return False
        if self.end is not None and stream_of(packet).type == "data" and packet.duration:
            packet.duration = min(packet.duration, math.ceil((self.end - time) / packet.time_base))
        if self.begin is None or time >= self.begin:
            return True
        length = (packet.duration or 0) * packet.time_base
        if stream_of(packet).type != "subtitle" or time + length <= self.begin:
            return False
        first = round(self.begin / packet.time_base)
        packet.duration = max(1, (packet.duration or 0) - (first - packet.pts))
        packet.pts = packet.dts = first
        return True


def clean_metadata(metadata: dict[str, str]) -> dict[str, str]:
    """Remove the tags that the muxer writes itself or that would be wrong for the output."""
    kept = {
        key: value
        for key, value in metadata.items()
        if key.lower() not in _BRANDS and not key.upper().startswith(_STATISTICS)
    }
    if "name" in kept:  # what the mov family calls the title of a track
        kept.setdefault("title", kept.pop("name"))
    return kept


def add_stream_copy(output: OutputContainer, stream: Stream) -> Stream:
    """Add a stream like `stream`; raises FFmpegError or ValueError if the container can't store it."""
    target = output.add_stream_from_template(stream, opaque=True)
    target.metadata.update(clean_metadata(stream.metadata))
    target.disposition = stream.disposition
    if isinstance(target, AudioStream) and (layout := _UNNAMED_LAYOUTS.get(target.codec_context.layout.name)):
        target.codec_context.layout = layout  # MP4 needs one for raw samples
    return target


class OutputTrack(ABC):
    """Transfers one track of the source to the output."""

    def __init__(self, stream: Stream) -> None:
        self.stream = stream
        """The track in the source."""
        self.streams: Sequence[Stream] = [stream]
        """All streams whose packets it takes."""
        self._label = f"{stream.type} track ({track_name(stream)})"  # the source may close before `notes`
        self.dropped = 0
        """Number of damaged packets that were dropped."""

    @abstractmethod
    def add(self, output: OutputContainer) -> None:
        """Add the track to the output."""

    @abstractmethod
    def packets(self, packet: Packet[Any], window: TrimRange) -> Iterator[Packet[Any]]:
        """The packets to mux for a packet of the source."""

    def finish(self, window: TrimRange) -> Iterator[Packet[Any]]:
        """Flush the track, and return the packets that remain to be muxed after the source has ended."""
        return iter(())

    def notes(self) -> list[str]:
        """Notes for the user about conversions and lost data."""
        return [f"{self._label}: {self.dropped} damaged packets dropped"] if self.dropped else []

    def close(self) -> None:  # noqa: B027
        """Release any resources."""


class CopiedTrack(OutputTrack):
    """A track that is copied packet by packet.

    Each packet is first muxed into a null file, so that a packet that FFmpeg rejects is dropped instead of
    ruining the output. Asking FFmpeg also avoids a compatibility table that would become outdated.
    """

    def __init__(self, stream: Stream, muxer: str) -> None:
        """Raises FFmpegError or ValueError if the container can't store the track."""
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
        """Whether the container format `muxer` can store this track, tested by muxing its `first` packet."""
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
        self._target = add_stream_copy(output, self.stream)

    def packets(self, packet: Packet[Any], window: TrimRange) -> Iterator[Packet[Any]]:
        if window.clip_packet(packet) and self._adjust_timestamps(packet, window.shift):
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
        kinds = (
            (self.dropped, "damaged and dropped"),
            (self.repeated, "duplicated and dropped"),
            (self.retimed, "with non-increasing timestamps, shifted forward"),
        )
        return [
            f"{self._label}: {count_noun(count, 'packet')} {problem}" for count, problem in kinds if count
        ]

    def close(self) -> None:
        self._sink.close()  # first, because the trial file needs no index
        self._trial.close()

    def _adjust_timestamps(self, packet: Packet[Any], shift: Fraction) -> bool:
        """Shift the packet's timestamps and keep them increasing; False for a duplicate packet."""
        assert packet.pts is not None and packet.dts is not None
        ticks = round(shift / packet.time_base)
        packet.pts -= ticks
        packet.dts -= ticks
        if self.stream.type == "audio":  # muxers reject the repeated timestamps of damaged sources
            data = bytes(packet)
            if self._last is not None and packet.dts <= self._last[0]:
                if data == self._last[1]:
                    self.repeated += 1
                    return False
                self.retimed += 1
                assert self._target is not None and self._target.time_base is not None
                packet.dts = self._last[0] + max(
                    1, math.ceil(to_fraction(self._target.time_base) / packet.time_base)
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
    """A seekable file that discards its data."""

    def __init__(self) -> None:
        self._position = self._end = 0

    def writable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return True

    def write(self, data: Any) -> int:
        self._position += len(data)
        self._end = max(self._end, self._position)
        return len(data)

    def seek(self, offset: int, whence: int = io.SEEK_SET) -> int:
        self._position = offset + (0, self._position, self._end)[whence]
        return self._position
