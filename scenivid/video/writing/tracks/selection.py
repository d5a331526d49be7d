"""Deciding by trial muxing how each of the source's tracks is written, and reporting omitted ones.

Text subtitles are converted into the format that the container can hold.
"""

from __future__ import annotations

import contextlib
from collections import Counter, deque
from collections.abc import Iterator
from dataclasses import dataclass, field
from fractions import Fraction
from pathlib import Path
from typing import Any

import av
from av.audio.stream import AudioStream
from av.container import InputContainer, OutputContainer
from av.error import FFmpegError
from av.packet import Packet
from av.stream import AttachmentStream, Disposition, Stream
from av.subtitles.codeccontext import SubtitleCodecContext
from av.subtitles.stream import SubtitleStream
from av.subtitles.subtitle import AssSubtitle, SubtitleSet
from av.video.stream import VideoStream

from scenivid.errors import count_noun
from scenivid.video.container import open_container, packets_of, stream_of
from scenivid.video.formats import ContainerFormat
from scenivid.video.info import VideoInfo
from scenivid.video.reading.timestamps.clock import StreamClock
from scenivid.video.side_data import SideData
from scenivid.video.writing.privacy.guard import Guard, Privacy
from scenivid.video.writing.privacy.risks import Risk, attachment_risk, image_risk, text_risk
from scenivid.video.writing.privacy.subtitles import read_subtitle_risks, subtitle_risk
from scenivid.video.writing.tracks.audio import make_audio_track
from scenivid.video.writing.tracks.audio_source import AudioSource, find_audio_sources
from scenivid.video.writing.tracks.captions import extract_captions
from scenivid.video.writing.tracks.copied import (
    CopiedTrack,
    OutputTrack,
    TrimRange,
    clean_metadata,
    track_name,
)
from scenivid.video.writing.tracks.sample_entries import (
    APPLE_METADATA,
    GOPRO_METADATA,
    SPATIAL_AUDIO,
    read_sample_entries,
)

_MILLISECOND = Fraction(1, 1000)
_DEFAULT_HEADER = b"""[Script Info]
ScriptType: v4.00+
PlayResX: 384
PlayResY: 288

[V4+ Styles]
Format: Name, Fontname, Fontsize, PrimaryColour, SecondaryColour, OutlineColour, BackColour, Bold, Italic, \
Underline, StrikeOut, ScaleX, ScaleY, Spacing, Angle, BorderStyle, Outline, Shadow, Alignment, MarginL, \
MarginR, MarginV, Encoding
Style: Default,Arial,16,&Hffffff,&Hffffff,&H0,&H0,0,0,0,0,100,100,0,0,1,1,0,2,10,10,10,1

[Events]
Format: Layer, Start, End, Style, Name, MarginL, MarginR, MarginV, Effect, Text
"""
"""An ASS header with one style: encoders need one, and some sources have none."""
_STYLED = {"ass", "ssa"}
_DEFAULT_LENGTH_MS = 4000
"""For subtitles without a duration."""


@dataclass(frozen=True)
class TrackOptions:
    """The user's choices for the source's other tracks."""

    privacy: Privacy
    copy_audio: bool
    """Whether audio is copied even if some players of the container don't support its codec."""
    is_written: bool = True
    """False in a worker, which writes only segments of the video, and so needn't read the subtitles."""


@dataclass
class TrackSelection:
    """The source's tracks, covers and captions to write, each with how it is copied or converted."""

    tracks: dict[int, OutputTrack] = field(default_factory=dict)
    """The tracks written, by their index in the source."""
    covers: list[tuple[Stream, bytes]] = field(default_factory=list)
    """Each cover art stream with its image file."""
    timecode: str | None = None
    """Timecode of the source's first frame."""
    timecode_rate_hz: Fraction | None = None
    """The rate at which its track counts."""
    reel_name: str | None = None
    """From the timecode track. Editors relink clips by both."""
    captions: list[tuple[OutputTrack, deque[Packet[Any]]]] = field(default_factory=list)
    """Subtitle tracks converted from closed captions, with all their packets."""
    earliest: Fraction = Fraction(0)
    """When the first of the tracks begins, in seconds of the source, even if the guard omits it."""
    notes: list[str] = field(default_factory=list)
    """Notes for the user about omitted and converted tracks."""


def select_tracks(
    source: InputContainer,
    info: VideoInfo,
    container: ContainerFormat,
    clock: StreamClock,
    options: TrackOptions,
    guard: Guard,
) -> TrackSelection:
    """Decide how to write the closed captions and each track of `source` except the stylized video."""
    if container.from_zero:
        return TrackSelection(
            notes=omitted_track_notes(info, f"{container.suffix} stores only an animated image")
        )
    selection = TrackSelection()
    omitted: dict[str, list[str]] = {}
    chapters = bool(source.chapters())
    first = _first_packets(info.path)
    entries = read_sample_entries(info.path) if "mov" in source.format.name.split(",") else {}
    formats = {track_id: entry.format for track_id, entry in entries.items()}
    audio = find_audio_sources(source, entries)

    for stream in source.streams:
        if stream.index == info.stream_index:
            continue
        if stream.type == "video" and stream.disposition & Disposition.dependent:  # a tile of the image
            continue
        if stream.type == "audio" and stream.codec_context and stream.index not in audio:
            continue  # a further substream of IAMF
        if stream.disposition & Disposition.attached_pic:
            data = _read_cover(info.path, stream.index)
            if data is None or container.covers == "none":
                omitted.setdefault("cover", []).append(track_name(stream))
            elif _admits_cover(stream, data, guard):
                selection.covers.append((stream, data))
        elif isinstance(stream, VideoStream):
            has_codec = stream.codec_context is not None  # else it has no size either
            size = f"{stream.codec_context.width}x{stream.codec_context.height}" if has_codec else "unknown"
            omitted.setdefault("other video", []).append(size)
        elif formats.get(stream.id) in (SPATIAL_AUDIO, APPLE_METADATA):
            pass  # FFmpeg can't write their sample descriptions; they share one note
        elif stream.type == "data" and "timecode" in stream.metadata:
            selection.timecode = stream.metadata["timecode"]
            selection.timecode_rate_hz = entries[stream.id].timecode_rate_hz if stream.id in entries else None
            selection.reel_name = clean_metadata(stream.metadata).get("reel_name")
        elif stream.type == "data" and chapters and getattr(stream, "name", "") == "bin_data":
            pass  # the mov family's chapter track, which the muxer recreates
        elif stream.type == "data" and formats.get(stream.id) != GOPRO_METADATA:
            # The mov muxer accepts other data too, but writes no sample description for it, or GoPro's.
            omitted.setdefault("data", []).append(track_name(stream))
        elif stream.type == "attachment" and container.covers != "attachment":  # WebM's muxer drops them
            omitted.setdefault("attachment", []).append(track_name(stream))
        elif (track := _make_track(stream, audio, first, container, options)) is not None:
            selection.tracks[stream.index] = track
        else:
            empty = isinstance(stream, AudioStream) and stream.index not in first
            omitted.setdefault("empty audio" if empty else stream.type, []).append(track_name(stream))
    selection.earliest = _find_earliest([track.stream for track in selection.tracks.values()])
    _remove_private_tracks(selection.tracks, info.path, guard, options.is_written)
    for captions in extract_captions(info, clock):
        if captions is None:
            omitted.setdefault("closed caption", []).append("CTA-708")
            continue
        stream = captions.streams.subtitles[0]
        cues = deque(packet for packet in packets_of(captions, stream) if packet.size)
        if not guard.admits("closed captions", subtitle_risk(stream, cues)):
            continue
        if (track := _make_track(stream, {}, {}, container, options)) is not None:
            selection.captions.append((track, cues))
            selection.notes.append(
                "closed captions embedded in the video stream were converted to a subtitle track"
            )
        else:
            omitted.setdefault("closed caption", []).append("CTA-608")
    reasons = {
        "other video": "only one video track is stylized",
        "empty audio": "it contains no audio",
    }
    for kind, names in omitted.items():
        noun = kind if kind in {"attachment", "cover"} else f"{kind} track"
        tracks = f"{count_noun(len(names), noun)} ({', '.join(names)})"
        reason = reasons.get(kind, f"can't be stored in {container.suffix}")
        selection.notes.append(f"{tracks} omitted: {reason}")
    selection.notes += _incomplete_mix_notes([audio[index] for index in audio if index in selection.tracks])
    selection.notes += _apple_track_notes(Counter(formats.values()), selection)
    return selection


def omitted_track_notes(info: VideoInfo, reason: str) -> list[str]:
    """Notes on the tracks and metadata that an output with only frames (images, Y4M) omits."""
    notes = [
        f"{count_noun(count, f'{kind} track')} omitted: {reason}"
        for count, kind in ((len(info.audio), "audio"), (info.subtitles, "subtitle"))
        if count
    ]
    others = [count_noun(count, name) for name, count in _count_extras(info).items()]
    others += info.side_data.without(SideData())
    return notes + ([f"{', '.join(others)} omitted: {reason}"] if others else [])


class ConvertedSubtitles(OutputTrack):
    """A subtitle track of the source in another text format."""

    def __init__(self, stream: SubtitleStream, encoder: str, suffix: str) -> None:
        """
        Args:
            encoder: 'mov_text', 'subrip' or 'webvtt'.
            suffix: of the output, for the note.

        Raises:
            FFmpegError, ValueError: the subtitles can't be decoded, or are bitmaps.
        """
        if not stream.codec_context.codec.text_sub:
            raise ValueError("bitmap subtitles can't be converted to text")
        stream.codec_context.open(strict=False)
        trial = av.CodecContext.create(encoder, "w")
        assert isinstance(trial, SubtitleCodecContext)
        _prepare(trial, stream.codec_context)
        trial.open()
        super().__init__(stream)
        self._decoder = stream.codec_context
        self._name, self._encoder, self._suffix = stream.codec_context.name, encoder, suffix
        self._target: SubtitleStream | None = None

    def add(self, output: OutputContainer) -> None:
        target = output.add_stream(self._encoder)
        assert isinstance(target, SubtitleStream)
        _prepare(target.codec_context, self._decoder)
        target.time_base = _MILLISECOND
        target.metadata.update(clean_metadata(self.stream.metadata))
        target.disposition = self.stream.disposition
        self._target = target

    def packets(self, packet: Packet[Any], window: TrimRange) -> Iterator[Packet[Any]]:
        length_ms = round((packet.duration or 0) * packet.time_base / _MILLISECOND)
        try:
            decoded = self._decoder.decode2(packet)
        except FFmpegError:
            self.dropped += 1
            return
        if decoded is None:
            return
        length_ms = length_ms or min(decoded.end_display_time, _DEFAULT_LENGTH_MS) or _DEFAULT_LENGTH_MS
        packet.dts = packet.pts
        packet.duration = round(length_ms * _MILLISECOND / packet.time_base)
        if not window.clip_packet(packet):
            return
        assert packet.pts is not None and self._target is not None
        lines = [rect.ass for rect in decoded if isinstance(rect, AssSubtitle)]
        text = _merge_events(lines)
        if not text:
            return
        event = SubtitleSet.create(text=text, start=0, end=length_ms)
        try:
            subtitle = self._target.codec_context.encode_subtitle(event)
        except FFmpegError:
            self.dropped += 1
            return
        subtitle.stream, subtitle.time_base = self._target, _MILLISECOND
        subtitle.pts = subtitle.dts = round((packet.pts * packet.time_base - window.shift) / _MILLISECOND)
        subtitle.duration = round((packet.duration or 0) * packet.time_base / _MILLISECOND)
        yield subtitle

    def notes(self) -> list[str]:
        lost = ", without its styles" if self._name in _STYLED else ""
        note = f"{self._label} was converted to {self._encoder}{lost}"
        return [f"{note}: {self._suffix} can't store {self._name}", *super().notes()]


def _incomplete_mix_notes(kept: list[AudioSource]) -> list[str]:
    """Notes on audio that players would have combined in the source, such as DVB's audio description."""
    notes = [
        f"audio track ({track_name(source.streams[0])}) supplements another, but players won't mix the two"
        for source in kept[1:]
        if source.streams[0].disposition & Disposition.dependent
    ]
    return notes + [
        f"IAMF audio was reduced to its {source.layout.name} mix: its further layers can't be decoded"
        for source in kept
        if source.element and source.element.substreams > len(source.streams)
    ]


def _apple_track_notes(formats: Counter[bytes], selection: TrackSelection) -> list[str]:
    """One note for all omitted tracks of an iPhone, which says whether the sound remains."""
    nouns = {SPATIAL_AUDIO: "spatial audio track", APPLE_METADATA: "camera metadata track"}
    tracks = " and ".join(count_noun(formats[name], noun) for name, noun in nouns.items() if formats[name])
    if not tracks:
        return []
    if not formats[SPATIAL_AUDIO]:
        return [f"{tracks} omitted: Apple's format can't be copied"]
    kept = [track.stream for track in selection.tracks.values() if isinstance(track.stream, AudioStream)]
    if not kept:
        return [f"{tracks} omitted: the result has no audio, so export the source with a stereo track"]
    kind = "stereo" if kept[0].codec_context.channels == 2 else "other"
    return [f"{tracks} omitted; the {kind} audio is kept"]


def _count_extras(info: VideoInfo) -> Counter[str]:
    """Count the source's covers, attachments, chapters, and tracks other than audio and subtitles."""
    counts: Counter[str] = Counter()
    if info.container == "frames" or not info.path.is_file():
        return counts
    with open_container(info.path, skip_decode=True) as source:
        for stream in source.streams:
            if stream.disposition & Disposition.attached_pic:
                counts["cover"] += 1
            elif stream.type == "attachment":
                counts["attachment"] += 1
            elif stream.type == "data" and "timecode" not in stream.metadata and stream.name != "bin_data":
                counts["data track"] += 1
            elif stream.type == "video" and stream.index != info.stream_index:
                counts["other video track"] += not stream.disposition & Disposition.dependent
        metadata = [source.metadata, *(stream.metadata for stream in source.streams)]
        counts["timecode"] = int(any(name.lower() == "timecode" for tags in metadata for name in tags))
        counts["chapter"] = len(source.chapters())
    counts["closed caption track"] = len(extract_captions(info, StreamClock()))
    return +counts


def _find_earliest(streams: list[Stream]) -> Fraction:
    starts = [s.start_time * s.time_base for s in streams if s.start_time is not None and s.time_base]
    return min(starts, default=Fraction(0))


def _admits_cover(stream: Stream, data: bytes, guard: Guard) -> bool:
    name = f"cover ({track_name(stream)})"
    if not guard.admits(name, Risk.IMAGE):
        return False
    return guard.admits(name, image_risk(data) | text_risk(stream.metadata.get("filename", "")))


def _remove_private_tracks(
    tracks: dict[int, OutputTrack], path: Path, guard: Guard, is_written: bool
) -> None:
    """Remove what the guard doesn't admit. Timed metadata is vendor-specific and not parsed."""
    has_subtitles = any(track.stream.type == "subtitle" for track in tracks.values())
    risks = read_subtitle_risks(path) if has_subtitles and is_written else {}
    for index, track in list(tracks.items()):
        stream = track.stream
        if isinstance(stream, AttachmentStream):
            name, risk = "attachment", attachment_risk(stream.metadata, stream.data)
        else:
            name, risk = f"{stream.type} track", risks.get(index, Risk.UNREADABLE)
        if stream.type != "audio" and not guard.admits(f"{name} ({track_name(stream)})", risk):
            tracks.pop(index).close()


def _make_track(
    stream: Stream,
    audio: dict[int, AudioSource],
    first: dict[int, Packet[Any]],
    container: ContainerFormat,
    options: TrackOptions,
) -> OutputTrack | None:
    """Copy the track if the container and its players accept it, or convert it; None if neither works."""
    with contextlib.suppress(FFmpegError, ValueError):
        fits = CopiedTrack.fits(stream, container.muxer, first.get(stream.index))
        if stream.index in audio:
            return make_audio_track(audio[stream.index], container, fits, options.copy_audio)
        if fits:
            return CopiedTrack(stream, container.muxer)
        if isinstance(stream, SubtitleStream) and container.subtitle_encoder and stream.codec_context:
            return ConvertedSubtitles(stream, container.subtitle_encoder, container.suffix)
    return None


def _first_packets(path: Path) -> dict[int, Packet[Any]]:
    """Return the first packet of each audio track, by stream index; empty tracks are left out."""
    packets: dict[int, Packet[Any]] = {}
    with open_container(path, skip_decode=True) as source, contextlib.suppress(FFmpegError, OSError):
        missing = {stream.index: stream for stream in source.streams.audio}
        while missing:  # most come at once; then the file is read on for those that begin late
            packet = next((each for each in packets_of(source, list(missing.values())) if each.size), None)
            if packet is None:
                break
            packets[stream_of(packet).index] = packet
            del missing[stream_of(packet).index]
    return packets


def _read_cover(path: Path, index: int) -> bytes | None:
    """The image file in the cover art stream `index`; None if it is empty."""
    with open_container(path) as source, contextlib.suppress(FFmpegError, OSError):
        for packet in source.demux(source.streams[index]):
            if packet.size:
                return bytes(packet)
    return None


def _prepare(encoder: SubtitleCodecContext, decoder: SubtitleCodecContext) -> None:
    header = decoder.subtitle_header or b""
    encoder.subtitle_header = header if b"Style:" in header else _DEFAULT_HEADER
    encoder.time_base = _MILLISECOND


def _merge_events(lines: list[bytes]) -> bytes:
    """Merge simultaneous events, because most containers show only one packet at a time."""
    if len(lines) < 2:
        return lines[0] if lines else b""
    head = lines[0].split(b",", 8)[:8]
    texts = [line.split(b",", 8)[8] for line in lines if line.count(b",") >= 8]
    return b",".join([*head, rb"\N".join(texts)])
