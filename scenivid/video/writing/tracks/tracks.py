"""The source's other tracks, read in step while the picture is written."""

from __future__ import annotations

import contextlib
import itertools
import re
from collections.abc import Iterator
from fractions import Fraction
from math import ceil
from typing import TYPE_CHECKING, Any

import av
from av.container import InputContainer, OutputContainer
from av.error import FFmpegError
from av.packet import Packet
from av.stream import Stream

from scenivid.errors import count_noun
from scenivid.video.container import open_container, packets_of, plain_text
from scenivid.video.formats import ContainerFormat
from scenivid.video.info import VideoInfo
from scenivid.video.reading.timestamps.clock import StreamClock, make_continuous, may_restart, scan_clock
from scenivid.video.writing import location
from scenivid.video.writing.tracks.copied import OutputTrack, TrimRange, add_stream_copy, clean_metadata
from scenivid.video.writing.tracks.selection import TrackSelection, select_tracks

if TYPE_CHECKING:  # exists in PyAV's stubs only
    from av.container.core import Chapter

_FORM = re.compile(r"(\d\d):(\d\d):(\d\d)([:;.])(\d\d)")
_ROUNDED = Fraction(1, 10)
"""Frames by which the times of frames are off, at most, in containers that count milliseconds."""


def advance_timecode(timecode: str, seconds: Fraction, rate_hz: Fraction) -> str:
    """The timecode of the first frame from `seconds` after that of `timecode` on, at `rate_hz` a second.

    A `;` before the frames marks drop-frame counting (SMPTE ST 12-1): the first two numbers of each
    minute are passed over but for every tenth, four at 59.94 Hz. What is no timecode stays as it is.
    """
    match = _FORM.fullmatch(timecode.strip())
    count = round(rate_hz)
    if match is None or not seconds or count <= 0:
        return timecode
    hours, minutes, secs, mark, frames = match.groups()
    dropped = 2 * (count // 30) if mark in ";." and count % 30 == 0 else 0
    total = ((int(hours) * 60 + int(minutes)) * 60 + int(secs)) * count + int(frames)
    passed = int(hours) * 60 + int(minutes)
    total -= dropped * (passed - passed // 10)
    total += ceil(seconds * rate_hz - _ROUNDED)
    if dropped:
        ten = 600 * count - 9 * dropped
        tens, rest = divmod(total, ten)
        total += 9 * dropped * tens
        if rest >= 60 * count:
            total += dropped * (1 + (rest - 60 * count) // (60 * count - dropped))
    total %= 24 * 3600 * count
    rest, frame = divmod(total, count)
    return f"{rest // 3600:02d}:{rest // 60 % 60:02d}:{rest % 60:02d}{mark}{frame:02d}"


_SEEK_AHEAD = 15
"""Seconds before a trimmed start from which packets are looked at, for subtitles still on show."""
_PAST_END, _IN_A_ROW = 10, 1000
"""Seconds beyond a part's end, and packets, after which nothing of it follows: one wild time is no end."""
_PATIENCE = 20
"""Damaged places that are skipped before the source counts as ended."""


class SourceTracks:
    """The source's other tracks."""

    def __init__(self, info: VideoInfo, container: ContainerFormat, strip_location: bool = False) -> None:
        """Open the source a second time and decide how each track goes along, by trial.

        Raises:
            InputError: the source can't be opened.
        """
        self._info, self._container, self._strip_location = info, container, strip_location
        self._source: InputContainer | None = None
        self._choice = TrackSelection()
        self._cover_targets: list[tuple[Stream, bytes]] = []
        self._clock = StreamClock()
        self._packets: Iterator[Packet[Any]] = iter(())
        self._waiting: Packet[Any] | None = None
        if info.container == "frames":
            return
        if not info.path.is_file():
            self._choice.notes.append(
                f"{info.path} can't be read twice: audio, subtitles and metadata are omitted"
            )
            return
        self._source = open_container(info.path, known=True)
        try:
            if may_restart(self._source):
                with open_container(info.path) as again:
                    self._clock = scan_clock(again, info.stream_index)
            self._choice = select_tracks(self._source, info, container, self._clock, strip_location)
        except BaseException:
            self.close()
            raise

    @property
    def _tracks(self) -> dict[int, OutputTrack]:
        return self._choice.tracks

    @property
    def notes(self) -> list[str]:
        """What could not be kept, in sentences."""
        return self._choice.notes + [note for track in self._tracks.values() for note in track.notes()]

    @property
    def earliest(self) -> Fraction:
        """When the first of the tracks begins, in seconds of the source; not after 0."""
        starts = [
            track.stream.start_time * track.stream.time_base
            for track in self._tracks.values()
            if track.stream.start_time is not None and track.stream.time_base
        ]
        return min(starts, default=Fraction(0))

    @property
    def offset_units(self) -> list[int]:
        """Ticks per second of the tracks that start later than zero."""
        streams = [track.stream for track in self._tracks.values()]
        return [s.time_base.denominator for s in streams if s.time_base and (s.start_time or 0) > 0]

    @property
    def cover(self) -> bytes | None:
        """The picture that is to be put into the index of the finished file."""
        atom = self._container.covers == "atom"
        return next((data for _, data in self._choice.covers), None) if atom else None

    @property
    def metadata(self) -> dict[str, str]:
        """Metadata of the whole file: title and so on, but for the timecode, which is the picture's."""
        kept = {} if self._source is None else _timeless(clean_metadata(self._source.metadata))[0]
        return location.without_location(kept) if self._strip_location else kept

    def video_metadata(self, after: Fraction) -> dict[str, str]:
        """Language, title and so on of the picture's track, its timecode `after` seconds later."""
        if self._source is None:
            return {}
        kept, own = _timeless(clean_metadata(self._source.streams[self._info.stream_index].metadata))
        timecode = own or self._choice.timecode or _timeless(self._source.metadata)[1]
        if timecode is not None:
            kept["timecode"] = begins = advance_timecode(timecode, after, self._info.rate_hz)
            if self._choice.timecode is not None and not self._container.exact_end:
                self._choice.notes.append(
                    f"timecode track omitted: {self._container.suffix} can't store it, so its start "
                    f"{begins} is kept as a tag"
                )
        return kept

    def add_before(self, output: OutputContainer) -> None:
        """Add the tracks that come before the picture, so that the order stays."""
        self._add(output, range(self._info.stream_index))

    def add_after(self, output: OutputContainer, window: TrimRange) -> None:
        """Add the tracks that come after the picture, covers, chapters and metadata."""
        self._add(output, range(self._info.stream_index, 1 + max(self._tracks, default=0)))
        for track, _ in self._choice.captions:
            track.add(output)
        if self._source is None:
            return
        for stream, data in self._choice.covers:
            kind = {"mjpeg": "jpeg"}.get(stream.codec_context.name, stream.codec_context.name)
            if self._container.covers == "attachment":
                name = plain_text(stream.metadata.get("filename", f"cover.{kind}"))
                output.add_attachment(name, stream.metadata.get("mimetype", f"image/{kind}"), data)
            elif self._container.covers == "track":
                self._cover_targets.append((add_stream_copy(output, stream), data))
        output.metadata.update(self.metadata)
        for tags in (output.metadata, *(stream.metadata for stream in output.streams)):
            if self._strip_location:
                for name in tags.keys() - location.without_location(tags).keys():
                    del tags[name]
            elif location.has_location(tags) and location.LOCATION_NOTE not in self._choice.notes:
                self._choice.notes.append(location.LOCATION_NOTE)
        chapters = _chapters(self._source.chapters(), window)
        if chapters:
            output.set_chapters(chapters)

    def begin(self, begin: Fraction | None) -> Iterator[Packet[Any]]:
        """Start reading packets, `begin` seconds into the source's clock or at its beginning.

        Yields:
            What is to be muxed before everything else.
        """
        for target, data in self._cover_targets:
            packet: Packet[Any] = Packet(data)
            packet.stream, packet.pts, packet.dts, packet.is_keyframe = target, 0, 0, True
            yield packet
        if self._source is None or not self._tracks:
            return
        if begin is not None and not self._clock.breaks:  # else the same time may come twice
            with contextlib.suppress(FFmpegError, OSError):  # else all before it is read and dropped
                begin = max(begin - _SEEK_AHEAD, self._info.start)
                self._source.seek(int(begin * av.time_base))
        streams = [track.stream for track in self._tracks.values()]
        self._packets = self._demuxed(streams)
        self._waiting = next(self._packets, None)

    def packets(self, until: Fraction | None, window: TrimRange) -> Iterator[Packet[Any]]:
        """Yield what is due before `until` seconds of the source (None: all), ready to be muxed."""
        for track, waiting in self._choice.captions:
            while waiting and (until is None or (waiting[0].pts or 0) * waiting[0].time_base < until):
                yield from track.packets(waiting.popleft(), window)
        past = 0
        while (packet := self._waiting) is not None:
            assert packet.dts is not None
            time = packet.dts * packet.time_base
            if until is not None and time >= until:
                return
            past = past + 1 if window.end is not None and time >= window.end + _PAST_END else 0
            if past == _IN_A_ROW:
                break
            yield from self._tracks[packet.stream.index].packets(packet, window)
            self._waiting = next(self._packets, None)
        if until is None:
            for track in self._tracks.values():
                yield from track.finish(window)

    def close(self) -> None:
        """Release the source; safe to call twice."""
        self._packets = iter(())
        self._waiting = None
        for track in (*self._tracks.values(), *(track for track, _ in self._choice.captions)):
            track.close()
        if self._source is not None:
            self._source.close()

    def _demuxed(self, streams: list[Stream]) -> Iterator[Packet[Any]]:
        """Packets with times, in the order of the source; damaged places are passed over."""
        assert self._source is not None
        reading = make_continuous(packets_of(self._source, streams), self._clock)
        for failures in itertools.count():
            try:
                for packet in reading:
                    if packet.size and self._timed(packet):
                        yield packet
                break
            except (FFmpegError, OSError) as exc:
                if failures == _PATIENCE:
                    reason = exc.strerror or exc
                    self._choice.notes.append(f"{self._info.path}: audio and subtitles end early ({reason})")
                    return
                reading = make_continuous(packets_of(self._source, streams), self._clock)
        if failures:
            self._choice.notes.append(
                f"{self._info.path}: {count_noun(failures, 'error')} in the audio or subtitles"
            )

    def _timed(self, packet: Packet[Any]) -> bool:
        """Give the packet both its times; False for one without any."""
        if packet.dts is None:
            packet.dts = packet.pts
        if packet.dts is None:
            return False
        if packet.pts is None:
            packet.pts = packet.dts
        return not _gap(packet)

    def _add(self, output: OutputContainer, indices: range) -> None:
        for index in indices:
            if index in self._tracks:
                self._tracks[index].add(output)


def _timeless(metadata: dict[str, str]) -> tuple[dict[str, str], str | None]:
    """Metadata without its timecode, and that; Matroska's tags are in capitals."""
    kept = dict(metadata)
    found = [kept.pop(name) for name in metadata if name.lower() == "timecode"]
    return kept, found[0] if found else None


def _gap(packet: Packet[Any]) -> bool:
    """Whether it only says that no subtitle is shown: the mov muxer makes these itself, anew."""
    return packet.size == 2 and packet.stream.type == "subtitle" and bytes(packet) == b"\0\0"


def _chapters(chapters: list[Chapter], window: TrimRange) -> list[Chapter]:
    """Chapters inside the window, moved with it."""
    kept = []
    for chapter in chapters:
        unit = chapter["time_base"] or Fraction(1, av.time_base)
        first, last = chapter["start"] * unit, chapter["end"] * unit
        if (window.begin is not None and last <= window.begin) or (
            window.end is not None and first >= window.end
        ):
            continue
        first = first if window.begin is None else max(first, window.begin)
        last = last if window.end is None else min(last, window.end)
        chapter["start"] = round((first - window.shift) / unit)
        chapter["end"] = round((last - window.shift) / unit)
        kept.append(chapter)
    return kept
