"""Closed captions (CTA-608), which American films carry inside the picture's stream, as subtitles.

They lie beside the frames in user data: two bytes a frame for each of two fields (ATSC A/53, part 4, 6.2.3),
or on DVDs those of a group at once. Each field becomes a track of its own: the second is mostly another
language.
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
"""Codecs that have captions in use."""
_BROADCAST = re.compile(rb"GA94\x03([\x40-\x7f\xc0-\xff])\xff")
_DVD = re.compile(rb"\x00\x00\x01\xb2CC\x01\xf8(.)", re.DOTALL)
_DIGITAL = 2
"""In place of a field, for CTA-708, which says the same in more colours and which FFmpeg doesn't read."""
_UNUSED = b"\x80\x80"
"""Bytes of a frame in which nothing is said."""
_TRIED = 300
"""Frames after which a film whose first has no room for captions counts as without."""
_TICK = Fraction(1, 90_000)
_VALID = b"\xfc"
"""Stands before each word; the second field has a mark of its own in the stream."""
_CLEAR = b"\xfc\x94\x2c"
_ANOTHER = b"\xfc\x94\x20\xfc\x94\x70\xfc\xd8\x80\xfc\x94\x2f"
"""The end of a caption, and one more: FFmpeg's decoder gives each only when it sees the next."""

Words = dict[int, bytes]
"""What a field says at each time, in ticks: words of two bytes, each after one that marks it as valid."""


def extract_captions(info: VideoInfo, clock: StreamClock) -> list[InputContainer | None]:
    """Files in memory (ASS) with the captions of each field that has any; None for those in CTA-708 alone."""
    if info.codec not in _CARRIERS:
        return []
    with open_container(info.path, known=True) as source:
        stream = source.streams[info.stream_index]
        packets = make_continuous(packets_of(source, stream), clock)
        found = _words(packets, None if info.side_data.captions else _TRIED)
    end = None if info.duration is None else info.start + info.duration
    digital = found.pop(_DIGITAL, None)
    files = [file for field in sorted(found) if (file := _as_file(found[field], end))]
    return [*files] if files or digital is None else [None]


def _words(packets: Iterable[Packet[Any]], tried: int | None) -> dict[int, Words]:
    """All that is said, by field (0, 1 or `_DIGITAL`)."""
    found: dict[int, Words] = {}
    for number, packet in enumerate(packets):
        if number == tried and not found:
            break
        if packet.pts is None:
            continue
        time = round(packet.pts * packet.time_base / _TICK)
        for later, field, said in _said(bytes(packet)):
            if said != _UNUSED:
                words = found.setdefault(field, {})
                words[time + later] = words.get(time + later, b"") + _VALID + said
    return found


def _said(data: bytes) -> Iterator[tuple[int, int, bytes]]:
    """Ticks after the frame, field and two bytes of each caption word in a packet."""
    for match in _BROADCAST.finditer(data):
        words = data[match.end() : match.end() + 3 * (match[1][0] & 31)]
        for at in range(0, len(words) - 2, 3):
            if words[at] & 0xFC == 0xFC:
                yield 0, min(words[at] & 3, _DIGITAL), words[at + 1 : at + 3]
    for match in _DVD.finditer(data):
        count = match[1][0] >> 1 & 31
        words = data[match.end() : match.end() + 6 * count]
        for at in range(0, len(words) - 2, 3):
            if words[at] & 0xFE == 0xFE:  # the first field has the lowest bit set
                yield at // 6 * 3003, 1 - (words[at] & 1), words[at + 1 : at + 3]


def _as_file(words: Words, end: Fraction | None) -> InputContainer | None:
    """Captions as subtitles, the last one up to `end` seconds; None where the words say nothing."""
    after = max(max(words) + 1, round((end or 0) / _TICK))
    words |= {after: _CLEAR, after + 1: _ANOTHER}
    # FFmpeg's decoder knows times only of a track in a file, and QuickTime's is the only one that it writes.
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
        lines = list(_lines(source, decoder))
        header = decoder.subtitle_header or b""
    if not lines:
        return None
    script = av.open(io.BytesIO(b"\n".join([header, *lines, b""])), "r", format="ass")
    script.streams[0].metadata["title"] = "Closed captions"
    return script


def _lines(source: InputContainer, decoder: SubtitleCodecContext) -> Iterator[bytes]:
    """What is shown, as lines of a script."""
    for packet in source.demux():
        shown = decoder.decode2(packet) if packet.size else None
        if shown is None or shown.pts is None:
            continue
        begin, length = Fraction(shown.pts, av.time_base), Fraction(shown.end_display_time, 1000)
        for line in (part.ass for part in shown if isinstance(part, AssSubtitle)):
            _, layer, rest = line.split(b",", 2)
            yield b"Dialogue: " + b",".join([layer, _clock(begin), _clock(begin + length), rest])


def _clock(seconds: Fraction) -> bytes:
    hundredths = round(seconds * 100)
    minutes, rest = divmod(hundredths, 6000)
    return b"%d:%02d:%05.2f" % (minutes // 60, minutes % 60, rest / 100)
