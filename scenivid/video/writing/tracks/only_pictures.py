"""What a film loses in outputs that hold pictures and nothing else: folders, GIF, APNG, WebP, pipes."""

from __future__ import annotations

from collections import Counter

from av.stream import Disposition

from scenivid.errors import count_noun
from scenivid.video.container import open_container
from scenivid.video.info import VideoInfo
from scenivid.video.reading.timestamps.clock import StreamClock
from scenivid.video.side_data import SideData
from scenivid.video.writing.tracks.captions import extract_captions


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
