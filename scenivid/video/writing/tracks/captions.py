"""Converting closed captions (CTA-608), which are embedded in the video stream, to subtitles.

They are stored as user data: two bytes per frame for each of two fields (ATSC A/53, part 4, 6.2.3), or a
whole GOP at once on DVDs. Each field becomes its own track, since the second is usually another language.
"""

from __future__ import annotations

import io
import re
from collections.abc import Iterable, Iterator
from fractions import Fraction
from typing import Any

import av
from av.container import InputContainer
from av.packet import Packet
from av.subtitles.codeccontext import SubtitleCodecContext
from av.subtitles.subtitle import AssSubtitle

from scenivid.video.container import open_container, packets_of
from scenivid.video.info import VideoInfo
from scenivid.video.reading.timestamps.clock import StreamClock, make_continuous

_CARRIERS = ("h264", "hevc", "av1", "mpeg2video")
"""Codecs that carry captions in practice."""
_BROADCAST = re.compile(rb"GA94\x03([\x40-\x7f\xc0-\xff])\xff")
_DVD = re.compile(rb"\x00\x00\x01\xb2CC\x01\xf8(.)", re.DOTALL)
_CTA_708 = 2
"""The field number that stands for CTA-708 captions, which FFmpeg can't decode."""
_PADDING = b"\x80\x80"
"""The bytes of a frame without caption data."""
_PROBE_FRAMES = 300
"""If the first frame has no caption side data, the search ends after this many frames without captions."""
_TICK = Fraction(1, 90_000)
_VALID = b"\xfc"
"""The marker that precedes each caption word; the second field has a different one in the stream."""
_CLEAR = b"\xfc\x94\x2c"
_DUMMY_CAPTION = b"\xfc\x94\x20\xfc\x94\x70\xfc\xd8\x80\xfc\x94\x2f"
"""These clear the screen and start another caption: FFmpeg's decoder emits each only at the next."""

CaptionWords = dict[int, bytes]
"""The caption data of one field by time in ticks: two-byte words, each preceded by `_VALID`."""


def extract_captions(info: VideoInfo, clock: StreamClock) -> list[InputContainer | None]:
    """An in-memory ASS file for each field with captions; [None] if there are only CTA-708 captions."""
    if info.codec not in _CARRIERS:
        return []
    with open_container(info.path, skip_decode=True) as source:
        stream = source.streams[info.stream_index]
        packets = make_continuous(packets_of(source, stream), clock)
        fields = _collect_words(packets, None if info.side_data.captions else _PROBE_FRAMES)
    end = None if info.duration is None else info.start + info.duration
    cta_708 = fields.pop(_CTA_708, None)
    files = [file for field in sorted(fields) if (file := _to_ass(fields[field], end))]
    return [*files] if files or cta_708 is None else [None]


def _collect_words(packets: Iterable[Packet[Any]], probe_frames: int | None) -> dict[int, CaptionWords]:
    """Extract the caption bytes of video packets, by field (0 or 1; 2 for CTA-708) and then by time."""
    fields: dict[int, CaptionWords] = {}
    for number, packet in enumerate(packets):
        if number == probe_frames and not fields:
            break
        if packet.pts is None:
            continue
        time = round(packet.pts * packet.time_base / _TICK)
        for delay, field, word in _parse_words(bytes(packet)):
            if word != _PADDING:
                words = fields.setdefault(field, {})
                words[time + delay] = words.get(time + delay, b"") + _VALID + word
    return fields


def _parse_words(data: bytes) -> Iterator[tuple[int, int, bytes]]:
    """Yield the delay (in 1/90000 s), the field and the two bytes of each caption code in a packet."""
    for match in _BROADCAST.finditer(data):
        words = data[match.end() : match.end() + 3 * (match[1][0] & 31)]
        for pos in range(0, len(words) - 2, 3):
            if words[pos] & 0xFC == 0xFC:
                yield 0, min(words[pos] & 3, _CTA_708), words[pos + 1 : pos + 3]
    for match in _DVD.finditer(data):
        count = match[1][0] >> 1 & 31
        words = data[match.end() : match.end() + 6 * count]
        for pos in range(0, len(words) - 2, 3):
            if words[pos] & 0xFE == 0xFE:  # the first field has the lowest bit set
                yield pos // 6 * 3003, 1 - (words[pos] & 1), words[pos + 1 : pos + 3]


def _to_ass(words: CaptionWords, end: Fraction | None) -> InputContainer | None:
    """Convert captions to ASS subtitles, the last lasting until `end` seconds; None if they are empty."""
    after = max(max(words) + 1, round((end or 0) / _TICK))
    words |= {after: _CLEAR, after + 1: _DUMMY_CAPTION}
    # FFmpeg's decoder gets timestamps only from a container, and only MOV can store this codec.
    stored = io.BytesIO()
    with av.open(stored, "w", format="mov") as output:
        track = output.add_mux_stream("eia_608", time_base=_TICK)
        for time in sorted(words):
            packet: Packet[Any] = Packet(words[time])
            packet.stream, packet.time_base = track, _TICK
            packet.pts = packet.dts = time
            output.mux(packet)
    stored.seek(0)
    with av.open(stored, "r") as source:
        decoder = source.streams.subtitles[0].codec_context
        assert isinstance(decoder, SubtitleCodecContext)
        lines = list(_dialogue_lines(source, decoder))
        header = decoder.subtitle_header or b""
    if not lines:
        return None
    script = av.open(io.BytesIO(b"\n".join([header, *lines, b""])), "r", format="ass")
    script.streams[0].metadata["title"] = "Closed captions"
    return script


def _dialogue_lines(source: InputContainer, decoder: SubtitleCodecContext) -> Iterator[bytes]:
    """Decode the captions to the dialogue lines of an ASS script."""
    for packet in source.demux():
        subtitle = decoder.decode2(packet) if packet.size else None
        if subtitle is None or subtitle.pts is None:
            continue
        begin, length = Fraction(subtitle.pts, av.time_base), Fraction(subtitle.end_display_time, 1000)
        for line in (part.ass for part in subtitle if isinstance(part, AssSubtitle)):
            _, layer, rest = line.split(b",", 2)
            yield b"Dialogue: " + b",".join([layer, _ass_time(begin), _ass_time(begin + length), rest])


def _ass_time(seconds: Fraction) -> bytes:
    hundredths = round(seconds * 100)
    minutes, rest = divmod(hundredths, 6000)
    return b"%d:%02d:%05.2f" % (minutes // 60, minutes % 60, rest / 100)
