"""Decides how each of the source's tracks is written, by trial before anything is encoded."""

from __future__ import annotations

import contextlib
from collections import Counter, deque
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from av.audio.stream import AudioStream
from av.container import InputContainer
from av.error import FFmpegError
from av.packet import Packet
from av.stream import Disposition, Stream
from av.subtitles.stream import SubtitleStream
from av.video.stream import VideoStream

from scenivid.errors import count_noun
from scenivid.video.container import open_container, packets_of
from scenivid.video.formats import ContainerFormat
from scenivid.video.info import VideoInfo
from scenivid.video.reading.timestamps.clock import StreamClock
from scenivid.video.side_data import SideData
from scenivid.video.writing import location
from scenivid.video.writing.tracks.audio import TranscodedAudio
from scenivid.video.writing.tracks.captions import extract_captions
from scenivid.video.writing.tracks.copied import CopiedTrack, OutputTrack, track_name
from scenivid.video.writing.tracks.subtitles import ConvertedSubtitles


@dataclass
class TrackSelection:
    """The tracks that are written, and how."""

    tracks: dict[int, OutputTrack] = field(default_factory=dict)
    """The tracks written, by their index in the source."""
    covers: list[tuple[Stream, bytes]] = field(default_factory=list)
    """Each with its picture."""
    timecode: str | None = None
    """Timecode of the source's first frame."""
    captions: list[tuple[OutputTrack, deque[Packet[Any]]]] = field(default_factory=list)
    """Subtitle tracks made of captions inside the picture's stream, with all their packets."""
    notes: list[str] = field(default_factory=list)
    """What is left out, in sentences."""


def select_tracks(
    source: InputContainer,
    info: VideoInfo,
    container: ContainerFormat,
    clock: StreamClock,
    strip_location: bool = False,
) -> TrackSelection:
    """Decide for every track of `source` but the picture that is styled, and for what else it carries."""
    if container.from_zero:
        return TrackSelection(
            notes=omitted_track_notes(info, f"{container.suffix} stores only an animated image")
        )
    choice = TrackSelection()
    left_out: dict[str, list[str]] = {}
    chapters = bool(source.chapters())
    first = _first_packets(info.path)

    def stripped(stream: Stream, warning: str | None) -> bool:
        """Whether a track is left out for its positions; `warning` is None for one that has none."""
        if warning is not None and strip_location:
            left_out.setdefault("location", []).append(track_name(stream))
        elif warning is not None and warning not in choice.notes:
            choice.notes.append(warning)
        return warning is not None and strip_location

    for stream in source.streams:
        if stream.index == info.stream_index:
            continue
        if stream.disposition & Disposition.dependent:  # a tile of the picture
            continue
        if stream.disposition & Disposition.attached_pic:
            data = _cover(info.path, stream.index)
            if data is None or container.covers == "none":
                left_out.setdefault("cover", []).append(track_name(stream))
            elif not stripped(stream, location.LOCATION_NOTE if location.is_geotagged(data) else None):
                choice.covers.append((stream, data))
        elif isinstance(stream, VideoStream):
            known = stream.codec_context is not None  # else it has no size either
            size = f"{stream.codec_context.width}x{stream.codec_context.height}" if known else "unknown"
            left_out.setdefault("other video", []).append(size)
        elif stream.type == "data" and "timecode" in stream.metadata:
            choice.timecode = stream.metadata["timecode"]
        elif stream.type == "data" and chapters and getattr(stream, "name", "") == "bin_data":
            pass  # what the mov family keeps chapters in, which the muxer makes anew
        elif stream.type == "attachment" and container.covers != "attachment":  # WebM's muxer drops them
            left_out.setdefault("attachment", []).append(track_name(stream))
        elif (track := _route(stream, first.get(stream.index), container)) is not None:
            if stripped(stream, _location_note(info.path, stream)):
                track.close()
            else:
                choice.tracks[stream.index] = track
        else:
            empty = isinstance(stream, AudioStream) and stream.index not in first
            left_out.setdefault("empty audio" if empty else stream.type, []).append(track_name(stream))
    for captions in extract_captions(info, clock):
        if captions is None:
            left_out.setdefault("closed caption", []).append("CTA-708")
            continue
        stream = captions.streams.subtitles[0]
        if (track := _route(stream, None, container)) is not None:
            choice.captions.append((track, deque(p for p in packets_of(captions, stream) if p.size)))
            choice.notes.append(
                "closed captions embedded in the video stream were converted to a subtitle track"
            )
        else:
            left_out.setdefault("closed caption", []).append("CTA-608")
    reasons = {
        "other video": "only one video track is stylized",
        "empty audio": "it contains no audio",
        "location": "--strip-location",
    }
    for kind, names in left_out.items():
        noun = kind if kind in {"attachment", "cover"} else f"{kind} track"
        tracks = f"{count_noun(len(names), noun)} ({', '.join(names)})"
        why = reasons.get(kind, f"can't be stored in {container.suffix}")
        choice.notes.append(f"{tracks} omitted: {why}")
    return choice


def omitted_track_notes(info: VideoInfo, why: str) -> list[str]:
    """Sentences about all that the source carries beside its pictures, each with the reason."""
    notes = [
        f"{count_noun(count, f'{kind} track')} omitted: {why}"
        for count, kind in ((len(info.audio), "audio"), (info.subtitles, "subtitle"))
        if count
    ]
    others = [count_noun(count, name) for name, count in _others(info).items()]
    others += info.side_data.without(SideData())
    return notes + ([f"{', '.join(others)} omitted: {why}"] if others else [])


def _others(info: VideoInfo) -> Counter[str]:
    """How many there are of what else files hold."""
    found: Counter[str] = Counter()
    if info.container == "frames" or not info.path.is_file():
        return found
    with open_container(info.path, known=True) as source:
        for stream in source.streams:
            if stream.disposition & Disposition.attached_pic:
                found["cover"] += 1
            elif stream.type == "attachment":
                found["attachment"] += 1
            elif stream.type == "data" and "timecode" not in stream.metadata and stream.name != "bin_data":
                found["data track"] += 1
            elif stream.type == "video" and stream.index != info.stream_index:
                found["other video track"] += not stream.disposition & Disposition.dependent
        texts = [source.metadata, *(stream.metadata for stream in source.streams)]
        found["timecode"] = int(any(name.lower() == "timecode" for text in texts for name in text))
        found["chapter"] = len(source.chapters())
    found["closed caption track"] = len(extract_captions(info, StreamClock()))
    return +found


def _location_note(path: Path, stream: Stream) -> str | None:
    """What to say if the track is copied. Timed metadata have a format for each vendor, and aren't parsed."""
    if stream.type == "data":
        return location.TIMED_METADATA_NOTE
    return location.LOCATION_NOTE if location.is_gps_log(path, stream) else None


def _route(stream: Stream, first: Packet[Any] | None, container: ContainerFormat) -> OutputTrack | None:
    """As it is, in another codec, or (None) not at all."""
    with contextlib.suppress(FFmpegError, ValueError):
        if CopiedTrack.fits(stream, container.muxer, first):
            return CopiedTrack(stream, container.muxer)
        if isinstance(stream, AudioStream) and container.sound and stream.codec_context:
            return TranscodedAudio(stream, container.sound, container.suffix)
        if isinstance(stream, SubtitleStream) and container.text and stream.codec_context:
            return ConvertedSubtitles(stream, container.text, container.suffix)
    return None


def _first_packets(path: Path) -> dict[int, Packet[Any]]:
    """The first packet of each audio track by index; none of a track without any."""
    found: dict[int, Packet[Any]] = {}
    with open_container(path, known=True) as source, contextlib.suppress(FFmpegError, OSError):
        missing = {stream.index: stream for stream in source.streams.audio}
        while missing:  # most come at once; then the file is read on for those that begin late
            for packet in packets_of(source, list(missing.values())):
                if packet.size:
                    found[packet.stream.index] = packet
                    break
            else:
                break
            del missing[packet.stream.index]
    return found


def _cover(path: Path, index: int) -> bytes | None:
    """The picture in the track `index` of cover art; None where there is none."""
    with open_container(path) as source, contextlib.suppress(FFmpegError, OSError):
        for packet in source.demux(source.streams[index]):
            if packet.size:
                return bytes(packet)
    return None
