"""Converts text subtitles into the format that the container can hold."""

from __future__ import annotations

from collections.abc import Iterator
from fractions import Fraction
from typing import Any

import av
from av.container import OutputContainer
from av.error import FFmpegError
from av.packet import Packet
from av.subtitles.codeccontext import SubtitleCodecContext
from av.subtitles.stream import SubtitleStream
from av.subtitles.subtitle import AssSubtitle, SubtitleSet

from scenivid.video.writing.tracks.copied import OutputTrack, TrimRange, clean_metadata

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
        self._styled = stream.codec_context.name in _STYLED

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
        time = packet.pts
        try:
            decoded = self._decoder.decode2(packet)
        except FFmpegError:
            self.dropped += 1
            return
        if decoded is None:
            return
        length_ms = length_ms or min(decoded.end_display_time, _DEFAULT_LENGTH_MS) or _DEFAULT_LENGTH_MS
        packet.pts, packet.dts = time, time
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
        lost = ", without its styles" if self._styled else ""
        note = f"{self._label} was converted to {self._encoder}{lost}"
        return [f"{note}: {self._suffix} can't store {self._name}", *super().notes()]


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
