"""Reads whole subtitle tracks, with their headers, to find what they may reveal."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any

from av.container import InputContainer
from av.error import FFmpegError
from av.packet import Packet
from av.stream import Discard, Stream

from scenivid.video.container import open_container, packets_of, stream_of
from scenivid.video.headers.boxes import child_boxes
from scenivid.video.writing.privacy.positions import has_precise_decimals
from scenivid.video.writing.privacy.risks import Risk, decode_text, text_risk

MAX_DEMUX_ERRORS = 20
"""Demuxing errors that are skipped before the source counts as ended."""
_BLOCK_CUES = 200
"""Cues that are checked together, so that a long log is not read to its end."""
_OVERLAP_CUES = 20
_STYLE_BOXES = {b"styl", b"hlit", b"hclr", b"krok", b"dlay", b"tbox", b"blnk", b"twrp", b"disp", b"encd"}
"""The boxes without text that may follow a sample's text (3GPP TS 26.245, 5.17)."""
_ASS_LAYOUT = re.compile(
    r"^(Style:[^,\n]*,[^,\n]*)(?:,(?:[-\d. ]+|&H\w+&?))+|^Video (?:AR|Aspect|Zoom)[\w ]*: *c?[\d.]+",
    re.MULTILINE,
)
"""The numbers of a style, after its name and font, and those of the Aegisub editor's window."""
_ASS_FONTS = re.compile(r"^fontname:.*\n(?:[!-`]+\r?\n)*", re.MULTILINE)
_DEGREE_SIGNS = ((0x11, 0x31), (0x19, 0x31))
"""The code of ° in the two channels of CTA-608."""


def read_subtitle_risks(path: Path) -> dict[int, Risk]:
    """The risk of each subtitle track of a file, by stream index."""
    with open_container(path, skip_decode=True) as source:
        streams = [stream for stream in source.streams if stream.type == "subtitle"]
        checks = {stream.index: _TrackCheck(stream) for stream in streams}
        for stream in source.streams:
            if stream.index not in checks:
                stream.discard = Discard.all
        for packet in _all_packets(source, streams) if streams else ():
            if packet is None:
                return dict.fromkeys(checks, Risk.UNREADABLE)
            checks[stream_of(packet).index].add(packet)
            if all(check.risk for check in checks.values()):
                break
        return {index: check.finish() for index, check in checks.items()}


def subtitle_risk(stream: Stream, packets: Iterable[Packet[Any]]) -> Risk:
    """The risk of a subtitle track whose packets are at hand."""
    check = _TrackCheck(stream)
    for packet in packets:
        check.add(packet)
    return check.finish()


def _all_packets(source: InputContainer, streams: list[Stream]) -> Iterator[Packet[Any] | None]:
    """Yield the packets, skipping damaged data, and finally None if the end can't be reached."""
    for _ in range(MAX_DEMUX_ERRORS + 1):
        try:
            yield from (packet for packet in packets_of(source, streams) if packet.size)
        except (FFmpegError, OSError):
            continue
        return
    yield None


class _TrackCheck:
    """Accumulates the risk of one track. Bitmaps and unknown codecs can't be read."""

    def __init__(self, stream: Stream) -> None:
        context = stream.codec_context
        codec = context.codec.canonical_name if context else ""
        self._read = _READERS.get(codec)
        self._cues: list[list[str]] = []
        self.risk = (
            _header_risk(codec, context.extradata or b"") if context and self._read else Risk.UNREADABLE
        )

    def add(self, packet: Packet[Any]) -> None:
        if self.risk or self._read is None:
            return
        cue = self._read(bytes(packet))
        if cue is None:
            self.risk = Risk.UNREADABLE
            return
        # WebVTT has the identifier and the settings of a cue there.
        sides = (side for side in packet.iter_sidedata() if side.data_type.startswith("webvtt"))
        self._cues.append(cue + [decode_text(bytes(side)) for side in sides])
        if len(self._cues) == _BLOCK_CUES:
            self.finish()
            del self._cues[:-_OVERLAP_CUES]

    def finish(self) -> Risk:
        """Check the cues so far, and return the risk."""
        shown = "".join(cue[0] for cue in self._cues)
        hidden = "\n".join(field for cue in self._cues for field in cue[1:])
        self.risk |= (text_risk(shown) | text_risk(hidden)) & ~Risk.IMAGE  # binary cues are telemetry
        return self.risk


def _header_risk(codec: str, header: bytes) -> Risk:
    if codec == "mov_text":  # binary, with the names of fonts
        return Risk.POSITION if has_precise_decimals(header.decode("latin-1")) else Risk.NONE
    text = decode_text(header)
    if "[Graphics]" in text:
        return Risk.OPAQUE
    return text_risk(_ASS_LAYOUT.sub(r"\1", _ASS_FONTS.sub("", text)))


def _read_plain(data: bytes) -> list[str]:
    return [decode_text(data) + "\n"]


def _read_ass(data: bytes) -> list[str]:
    """The fields are the order, layer, style, speaker, three margins, effect and text."""
    text = decode_text(data)
    event = re.fullmatch(r"\d+,[^,]*,([^,]*,[^,]*),\d*,\d*,\d*,([^,]*),(.*)", text, re.DOTALL)
    return [event[3] + "\n", event[1], event[2]] if event else [text + "\n"]


def _read_mov_text(data: bytes) -> list[str] | None:
    """A sample is a length, the text and boxes. Dashcams append their own data instead."""
    end = 2 + int.from_bytes(data[:2])
    boxes = list(child_boxes(data[end:]))
    rest = data[end + sum(8 + len(box.body) for box in boxes) :]
    if end > len(data) or any(rest) or not all(box.intact and box.name in _STYLE_BOXES for box in boxes):
        return None
    return _read_plain(data[2:end])


def _read_captions(data: bytes) -> list[str]:
    """CTA-608 has a marker and two bytes with parity, which are either characters or a command."""
    text = ""
    for first, second in zip(data[1::3], data[2::3], strict=False):
        word = (first & 0x7F, second & 0x7F)
        if 0 < word[0] < 0x20:
            text += "°" if word in _DEGREE_SIGNS else " "
        else:
            text += "".join(chr(code) for code in word if code >= 0x20)
    return [text]


_READERS: dict[str, Callable[[bytes], list[str] | None]] = {
    **dict.fromkeys(("subrip", "srt", "text", "webvtt"), _read_plain),
    **dict.fromkeys(("ass", "ssa"), _read_ass),
    "mov_text": _read_mov_text,
    "eia_608": _read_captions,
}
"""For each codec, what reads a packet: the displayed text and any other fields, or None for other data."""
