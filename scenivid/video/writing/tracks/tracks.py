"""Reading the source's other tracks in step with the video that is written."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from fractions import Fraction
from functools import cached_property
from typing import TYPE_CHECKING, Any

import av
from av.container import InputContainer, OutputContainer
from av.error import FFmpegError
from av.packet import Packet
from av.stream import Stream
from av.video.stream import VideoStream

from scenivid.errors import count_noun
from scenivid.machine.times import ROUNDING_S
from scenivid.video.container import open_container, packets_of, plain_text, stream_of
from scenivid.video.formats import ContainerFormat
from scenivid.video.info import VideoInfo
from scenivid.video.rationals import to_fraction
from scenivid.video.reading.timestamps.clock import StreamClock, make_continuous, may_restart, scan_clock
from scenivid.video.writing.privacy.guard import Guard
from scenivid.video.writing.privacy.risks import tag_risks
from scenivid.video.writing.privacy.subtitles import MAX_DEMUX_ERRORS
from scenivid.video.writing.tracks.copied import OutputTrack, TrimRange, add_stream_copy, clean_metadata
from scenivid.video.writing.tracks.selection import TrackOptions, TrackSelection, select_tracks
from scenivid.video.writing.tracks.timecode import Timecode
from scenivid.video.writing.video_track.segments import AddVideoStream

if TYPE_CHECKING:  # exists in PyAV's stubs only
    from av.container.core import Chapter

_SEEK_MARGIN_S = 15
"""Reading starts this long before a trimmed start, to find subtitles that are still displayed."""
_PAST_END_S = 10
"""Time after the end from which a packet counts as past it."""
_PAST_END_PACKETS = 1000
"""Consecutive such packets after which reading stops, so that a single corrupt timestamp doesn't end it."""
_REORDERED_FRAMES = 17
"""H.264 and HEVC store at most 16 later frames before a frame."""
_FILE_TAGS = ("filename", "mimetype")
"""An attachment must have these, so they are checked with its content."""


class SourceTracks:
    """The source's audio, subtitles, covers, chapters and metadata."""

    def __init__(self, info: VideoInfo, container: ContainerFormat, options: TrackOptions) -> None:
        """Open the source a second time and decide how each track is written.

        Raises:
            InputError: the source can't be opened.
        """
        self._info, self._container = info, container
        self._guard = Guard(options.privacy)
        self._source: InputContainer | None = None
        self._selection = TrackSelection()
        self._cover_targets: list[tuple[Stream, bytes]] = []
        self._clock = StreamClock()
        self._packets: Iterator[Packet[Any]] = iter(())
        self._waiting: Packet[Any] | None = None
        if info.container == "frames":
            return
        if not info.path.is_file():
            self._selection.notes.append(
                f"{info.path} can't be read twice: audio, subtitles and metadata are omitted"
            )
            return
        self._source = open_container(info.path, skip_decode=True)
        try:
            if may_restart(self._source):
                with open_container(info.path) as second_pass:
                    self._clock = scan_clock(second_pass, info.stream_index)
            self._selection = select_tracks(self._source, info, container, self._clock, options, self._guard)
        except BaseException:
            self.close()
            raise

    @property
    def _tracks(self) -> dict[int, OutputTrack]:
        return self._selection.tracks

    @property
    def notes(self) -> list[str]:
        """Notes for the user about anything that could not be preserved."""
        of_tracks = [note for track in self._tracks.values() for note in track.notes()]
        return self._guard.notes + self._selection.notes + of_tracks

    @property
    def earliest(self) -> Fraction:
        """When the first of the tracks begins, in seconds of the source; not after 0."""
        return self._selection.earliest

    @property
    def offset_units(self) -> list[int]:
        """The time base denominators of the tracks that start later than zero, for the MP4 timescale."""
        streams = [track.stream for track in self._tracks.values()]
        return [s.time_base.denominator for s in streams if s.time_base and (s.start_time or 0) > 0]

    @property
    def cover(self) -> bytes | None:
        """The cover image to add to a MOV file after muxing, which FFmpeg can't do; otherwise None."""
        atom = self._container.covers == "atom"
        return next((data for _, data in self._selection.covers), None) if atom else None

    @cached_property
    def metadata(self) -> dict[str, str]:
        """The file's tags, such as its title, except the timecode, which belongs to the video track."""
        kept = {} if self._source is None else _split_timecode(clean_metadata(self._source.metadata))[0]
        return self._guard.filter_tags(kept)

    def timecode(self, after: Fraction) -> Timecode | None:
        """The timecode of the first frame that is at least `after` seconds into the source, if it has one."""
        if self._source is None:
            return None
        stream = self._source.streams[self._info.stream_index]
        assert isinstance(stream, VideoStream)
        text = _split_timecode(stream.metadata)[1] or self._selection.timecode
        text = text or _split_timecode(self._source.metadata)[1] or ""
        # A mere tag counts at the video's nominal rate, which missing frames don't change.
        rate_hz = self._selection.timecode_rate_hz or to_fraction(stream.guessed_rate or self._info.rate_hz)
        if (first := Timecode.parse(text, rate_hz)) is None:
            return None
        seconds = self._find_frame(after) if after else after
        return first.advance(seconds, self._info.rate_hz, keeps_rate=self._container.exact_end)

    def video_metadata(self, timecode: Timecode | None) -> dict[str, str]:
        """The video track's tags, with this timecode."""
        if self._source is None:
            return {}
        kept = clean_metadata(self._source.streams[self._info.stream_index].metadata)
        if self._selection.reel_name:  # FFmpeg moves it to the timecode track that it creates
            kept["reel_name"] = self._selection.reel_name
        if timecode is not None:
            kept = _split_timecode(kept)[0] | {"timecode": str(timecode)}
            if self._selection.timecode is not None and not self._container.exact_end:
                self._selection.notes.append(
                    f"timecode track omitted: {self._container.suffix} can't store it, so its start "
                    f"{timecode} is kept as a tag"
                )
        return kept

    def add_streams(
        self, output: OutputContainer, add_video: AddVideoStream, window: TrimRange
    ) -> VideoStream:
        """Add the tracks in the source's order, then covers, chapters and tags; return the video track."""
        video_index = self._info.stream_index
        for index in sorted([video_index, *self._tracks]):
            if index == video_index:
                video = add_video(output)
            else:
                self._tracks[index].add(output)
        for track, _ in self._selection.captions:
            track.add(output)
        if self._source is None:
            return video
        for stream, data in self._selection.covers:
            assert stream.codec_context is not None
            kind = {"mjpeg": "jpeg"}.get(stream.codec_context.name, stream.codec_context.name)
            if self._container.covers == "attachment":
                name = plain_text(stream.metadata.get("filename", f"cover.{kind}"))
                output.add_attachment(name, stream.metadata.get("mimetype", f"image/{kind}"), data)
            elif self._container.covers == "track":
                self._cover_targets.append((add_stream_copy(output, stream), data))
        output.metadata.update(self.metadata)
        for stream in output.streams:
            required = _FILE_TAGS if stream.type == "attachment" else ()
            tags = {name: text for name, text in stream.metadata.items() if name not in required}
            for name in tags.keys() - self._guard.filter_tags(tags).keys():
                del stream.metadata[name]
        if chapters := _trim_chapters(self._source.chapters(), window):
            _remove_private_titles(chapters, self._guard)
            output.set_chapters(chapters)
        return video

    def begin(self, begin: Fraction | None) -> Iterator[Packet[Any]]:
        """Start reading packets, `begin` seconds into the source's clock or at its beginning.

        Yields:
            The cover art packets, which must be muxed first.
        """
        for target, data in self._cover_targets:
            packet: Packet[Any] = Packet(data)
            packet.stream, packet.pts, packet.dts, packet.is_keyframe = target, 0, 0, True
            yield packet
        if self._source is None or not self._tracks:
            return
        if begin is not None and not self._clock.discontinuities:  # else the same time may come twice
            with contextlib.suppress(FFmpegError, OSError):  # else all before it is read and dropped
                begin = max(begin - _SEEK_MARGIN_S, self._info.start)
                self._source.seek(int(begin * av.time_base))
        self._packets = self._demux([stream for track in self._tracks.values() for stream in track.streams])
        self._waiting = next(self._packets, None)

    def packets(self, until: Fraction | None, window: TrimRange) -> Iterator[Packet[Any]]:
        """Yield the packets up to `until` seconds of the source, or all for None, ready to be muxed."""
        for track, waiting in self._selection.captions:
            while waiting and (until is None or (waiting[0].pts or 0) * waiting[0].time_base < until):
                yield from track.packets(waiting.popleft(), window)
        past = 0
        by_stream = {stream.index: track for track in self._tracks.values() for stream in track.streams}
        while (packet := self._waiting) is not None:
            assert packet.dts is not None
            time = packet.dts * packet.time_base
            if until is not None and time >= until:
                return
            past = past + 1 if window.end is not None and time >= window.end + _PAST_END_S else 0
            if past == _PAST_END_PACKETS:
                break
            yield from by_stream[stream_of(packet).index].packets(packet, window)
            self._waiting = next(self._packets, None)
        if until is None:
            for track in self._tracks.values():
                yield from track.finish(window)

    def close(self) -> None:
        """Release the source; safe to call twice."""
        self._packets = iter(())
        self._waiting = None
        for track in (*self._tracks.values(), *(track for track, _ in self._selection.captions)):
            track.close()
        if self._source is not None:
            self._source.close()

    def _find_frame(self, after: Fraction) -> Fraction:
        """The time of the first frame from `after` on, which is later if frames are missing there."""
        wanted = self._info.start + after - ROUNDING_S
        times = []
        with open_container(self._info.path, skip_decode=True) as source, contextlib.suppress(FFmpegError):
            source.seek(int(wanted * av.time_base))
            for packet in packets_of(source, source.streams[self._info.stream_index]):
                if packet.pts is not None and packet.pts * packet.time_base >= wanted:
                    times.append(packet.pts * packet.time_base - self._info.start)
                if len(times) == _REORDERED_FRAMES:
                    break
        return after if self._clock.discontinuities else min(times, default=after)

    def _demux(self, streams: list[Stream]) -> Iterator[Packet[Any]]:
        """Yield the packets that have timestamps, in file order, skipping damaged data."""
        assert self._source is not None
        for failures in range(MAX_DEMUX_ERRORS + 1):
            try:
                for packet in make_continuous(packets_of(self._source, streams), self._clock):
                    packet.dts = packet.pts if packet.dts is None else packet.dts
                    packet.pts = packet.dts if packet.pts is None else packet.pts
                    if packet.size and packet.dts is not None and not _is_subtitle_gap(packet):
                        yield packet
            except (FFmpegError, OSError) as exc:
                problem = f"audio and subtitles end early ({exc.strerror or exc})"
            else:
                problem = f"{count_noun(failures, 'error')} in the audio or subtitles"
                break
        if failures:
            self._selection.notes.append(f"{self._info.path}: {problem}")


def _split_timecode(metadata: dict[str, str]) -> tuple[dict[str, str], str | None]:
    """Split the timecode from the other tags, ignoring case because Matroska's tags are in capitals."""
    kept = dict(metadata)
    timecodes = [kept.pop(name) for name in metadata if name.lower() == "timecode"]
    return kept, timecodes[0] if timecodes else None


def _is_subtitle_gap(packet: Packet[Any]) -> bool:
    """Whether this is an empty mov_text sample, which the mov muxer recreates itself."""
    return packet.size == 2 and stream_of(packet).type == "subtitle" and bytes(packet) == b"\0\0"


def _remove_private_titles(chapters: list[Chapter], guard: Guard) -> None:
    """Remove the tags that the guard doesn't admit. The mov family stores no chapter without a title."""
    risks = iter(tag_risks([tag for chapter in chapters for tag in chapter["metadata"].items()]))
    for number, chapter in enumerate(chapters, 1):
        tags = chapter["metadata"]
        for name in list(tags):
            if guard.admits(f"{plain_text(name)} of chapter {number}", next(risks)):
                continue
            del tags[name]
            if name.lower() == "title":
                tags[name] = f"Chapter {number}"


def _trim_chapters(chapters: list[Chapter], window: TrimRange) -> list[Chapter]:
    """Trim the chapters to `window`, and shift them to output time."""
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
