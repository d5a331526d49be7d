"""Re-encoding audio that the container can't store or its players don't support, in sync with the video.

Matroska stores ADPCM, A-law, µ-law and WMA only under their Windows format tags (`A_MS/ACM`). FFmpeg writes
those only in its non-strict mode, which PyAV can't enable, so they are re-encoded too.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from fractions import Fraction
from typing import Any, cast

import av
import numpy as np
from av.audio.codeccontext import AudioCodecContext
from av.audio.fifo import AudioFifo
from av.audio.format import AudioFormat
from av.audio.frame import AudioFrame
from av.audio.resampler import AudioResampler
from av.audio.stream import AudioStream
from av.container import OutputContainer
from av.error import FFmpegError
from av.packet import Packet

from scenivid.video.formats import ContainerFormat
from scenivid.video.writing.tracks.copied import (
    CopiedTrack,
    OutputTrack,
    TrimRange,
    clean_metadata,
    named_layout,
)

_BITS_PER_CHANNEL = 96_000
"""Bits per second for each channel: listening tests find no difference from the source at this rate."""
_DEFAULT_LAYOUTS = {1: "mono", 2: "stereo", 3: "3.0", 4: "quad", 5: "5.0", 6: "5.1", 7: "6.1", 8: "7.1"}
_AAC_LAYOUTS = {1: "mono", 2: "stereo", 3: "5.1", 4: "5.1", 5: "5.1", 6: "5.1", 7: "7.1", 8: "7.1"}
"""Standard channel configurations that have room for each number of channels. FFmpeg describes most others,
even the 5.1(side) of AC-3, in a program config element, which not all players support."""
_MAX_AAC_RATE_HZ = 48_000
"""Not all players support higher sample rates."""
_OPUS_RATE_HZ = 48_000
"""Opus always decodes at this sample rate."""
_MAX_DRIFT_S = Fraction(1, 10)
"""If the timestamps differ from the sample count by more than this, silence fills the gap."""
_NAMES = {"aac": "AAC", "libopus": "Opus"}


def make_audio_track(stream: AudioStream, container: ContainerFormat, fits: bool, copy: bool) -> OutputTrack:
    """Copy or convert an audio track.

    Args:
        fits: whether the container can store its codec.
        copy: whether to keep a codec that fits even if some players don't support it.

    Raises:
        FFmpegError, ValueError: it can be neither copied nor converted.
    """
    assert container.audio_encoder is not None
    codec = stream.codec_context.codec.canonical_name
    if not fits:
        return TranscodedAudio(stream, container.audio_encoder, f"{container.suffix} can't store {codec}")
    if container.playable_audio is None or codec in container.playable_audio:
        return CopiedTrack(stream, container.muxer)
    problem = f"some players can't play {codec} in {container.suffix}"
    if not copy:
        with suppress(FFmpegError, ValueError):  # a copy is still better than no audio
            return TranscodedAudio(stream, container.audio_encoder, f"{problem} (--audio copy keeps it)")
    return UncommonAudio(stream, container.muxer, problem)


class UncommonAudio(CopiedTrack):
    """An audio track that is copied, with a note on the `problem` that players may have with it."""

    def __init__(self, stream: AudioStream, muxer: str, problem: str) -> None:
        super().__init__(stream, muxer)
        self._problem = problem

    def notes(self) -> list[str]:
        return [f"{self._label} was copied, but {self._problem}", *super().notes()]


class TranscodedAudio(OutputTrack):
    """An audio track that is decoded and encoded with another codec."""

    def __init__(self, stream: AudioStream, encoder: str, reason: str) -> None:
        """
        Args:
            encoder: 'aac' or 'libopus'.
            reason: why it is converted, for the note.

        Raises:
            FFmpegError, ValueError: the source's codec can't be decoded, or its channels not encoded.
        """
        if not stream.codec_context.sample_rate or not stream.codec_context.channels:
            raise ValueError("the audio format is unknown")
        super().__init__(stream)
        self._decoder = stream.codec_context
        self._encoder, self._reason = encoder, reason
        self._rate_hz = _choose_rate(encoder, stream.codec_context.sample_rate)
        self._layout = _choose_layout(encoder, stream, self._rate_hz)
        self._is_downmix = self._layout == "stereo" and stream.codec_context.channels > 2
        self._target: AudioStream | None = None
        self._resampler: AudioResampler | None = None
        self._input_format = ("", "", 0)
        """The sample format, channel layout and rate for which the resampler was made."""
        self._fifo = AudioFifo()
        self._begin: Fraction | None = None
        self._consumed_s = Fraction(0)
        self._written = 0

    def add(self, output: OutputContainer) -> None:
        target = output.add_stream(self._encoder, rate=self._rate_hz, layout=self._layout)
        assert isinstance(target, AudioStream)
        count = target.codec_context.layout.nb_channels
        target.codec_context.bit_rate = count * min(_BITS_PER_CHANNEL, 5 * self._rate_hz)
        target.codec_context.time_base = Fraction(1, self._rate_hz)
        target.metadata.update(clean_metadata(self.stream.metadata))
        target.disposition = self.stream.disposition
        self._target = target

    def packets(self, packet: Packet[Any], window: TrimRange) -> Iterator[Packet[Any]]:
        try:
            frames = cast("Packet[AudioStream]", packet).decode()
        except FFmpegError:
            self.dropped += 1
            return
        for frame in frames:
            yield from self._process_frame(_interleave(frame), window)

    def finish(self, window: TrimRange) -> Iterator[Packet[Any]]:
        try:
            for frame in self._decoder.decode(None):
                yield from self._process_frame(_interleave(frame), window)
        except FFmpegError:
            self.dropped += 1
        if self._resampler is None:  # not one frame
            return
        yield from self._encode(self._resampler.resample(None), last=True)

    def notes(self) -> list[str]:
        codec = _NAMES[self._encoder] + (" in stereo" if self._is_downmix else "")
        note = f"{self._label} was re-encoded as {codec}: {self._reason}"
        return [note, *super().notes()]

    def _process_frame(self, frame: AudioFrame, window: TrimRange) -> Iterator[Packet[Any]]:
        """Trim a decoded frame to `window`, fill any gap before it with silence, and encode it."""
        rate = frame.sample_rate
        time = None if frame.pts is None or frame.time_base is None else frame.pts * frame.time_base
        if time is None or (
            self._begin is not None and abs(time - self._begin - self._consumed_s) <= _MAX_DRIFT_S
        ):
            time = (self._begin or Fraction(0)) + self._consumed_s
        early = 0 if window.begin is None else max(0, round((window.begin - time) * rate))
        if self._begin is not None:
            overlap = self._begin + self._consumed_s - time  # with the samples already consumed
            early = max(early, round(overlap * rate) if overlap > 0 else 0)
        late = 0 if window.end is None else max(0, round((time - window.end) * rate) + frame.samples)
        if early + late >= frame.samples:
            return
        if early or late:
            frame = _slice_samples(frame, early, frame.samples - late)
        time += Fraction(early, rate)
        if self._begin is None:
            self._begin = time
            self._written = round((time - window.shift) * self._rate_hz)
        missing = round((time - self._begin - self._consumed_s) * rate)
        if missing > 0:
            yield from self._encode(self._resample(_silence(frame, missing)))
        yield from self._encode(self._resample(frame))

    def _resample(self, frame: AudioFrame) -> list[AudioFrame]:
        assert self._target is not None
        self._consumed_s += Fraction(frame.samples, frame.sample_rate)
        flushed = []
        # The source may change these on the way. A resampler with nothing to convert wouldn't notice.
        input_format = frame.format.name, frame.layout.name, frame.sample_rate
        if self._resampler is None or input_format != self._input_format:
            flushed = self._resampler.resample(None) if self._resampler else []
            self._resampler = AudioResampler(self._target.codec_context.format, self._layout, self._rate_hz)
            self._input_format = input_format
        return flushed + self._resampler.resample(_clear_pts(frame))

    def _encode(self, resampled: list[AudioFrame], last: bool = False) -> Iterator[Packet[Any]]:
        assert self._target is not None
        for chunk in resampled:
            chunk.time_base = Fraction(1, self._rate_hz)  # the FIFO takes only one; resamplers differ
            self._fifo.write(_clear_pts(chunk))
        size = self._target.codec_context.frame_size or 1024
        while self._fifo.samples >= size or (last and self._fifo.samples):
            frame = self._fifo.read(min(size, self._fifo.samples))
            assert frame is not None
            frame.pts, frame.time_base = self._written, Fraction(1, self._rate_hz)
            frame.sample_rate = self._rate_hz
            self._written += frame.samples
            yield from self._target.encode(frame)
        if last:
            yield from self._target.encode(None)


def _choose_rate(encoder: str, rate_hz: int) -> int:
    """The nearest rate that the encoder and its players support, not below the source's if possible."""
    if encoder == "libopus":
        return _OPUS_RATE_HZ
    rate_hz = min(rate_hz, _MAX_AAC_RATE_HZ)
    supported = sorted(av.Codec(encoder, "w").audio_rates or (rate_hz,))
    return next((rate for rate in supported if rate >= rate_hz), supported[-1])


def _choose_layout(encoder: str, stream: AudioStream, rate_hz: int) -> str:
    """The source's channel layout, or the nearest one that the encoder supports."""
    count = stream.codec_context.channels
    if encoder == "aac":
        preferred = [_AAC_LAYOUTS.get(count, "stereo")]
    else:
        preferred = [named_layout(stream), _DEFAULT_LAYOUTS.get(count, "stereo")]
    for name in (*preferred, "stereo"):
        context = av.CodecContext.create(encoder, "w")
        assert isinstance(context, AudioCodecContext)
        try:
            context.layout, context.sample_rate = name, rate_hz
            context.format = (av.Codec(encoder, "w").audio_formats or [AudioFormat("fltp")])[0]
            context.time_base = Fraction(1, rate_hz)
            context.open()
            _check_remix(stream, name)
        except (FFmpegError, ValueError):
            continue
        return name
    raise ValueError(f"{encoder} doesn't support these {count} channels")


def _check_remix(stream: AudioStream, layout: str) -> None:
    """Raise now, and not after the video has been rendered, if FFmpeg can't remix the channels."""
    frame = AudioFrame("s16", stream.codec_context.layout, samples=1)
    frame.sample_rate = stream.codec_context.sample_rate
    AudioResampler("s16", layout).resample(frame)


def _interleave(frame: AudioFrame) -> AudioFrame:
    """Convert to a packed sample format, so that trimming and silence need to handle only one layout."""
    if not frame.format.is_planar:
        return frame
    packed = AudioResampler(frame.format.packed.name).resample(frame)[0]
    packed.pts = frame.pts
    if frame.time_base is not None:
        packed.time_base = frame.time_base
    return packed


def _clear_pts(frame: AudioFrame) -> AudioFrame:
    """Remove the pts, which the resampler and the FIFO might reject; we count samples instead."""
    frame.pts = None
    return frame


def _slice_samples(frame: AudioFrame, first: int, last: int) -> AudioFrame:
    count = frame.layout.nb_channels
    return _frame_like(frame, np.ascontiguousarray(frame.to_ndarray()[:, first * count : last * count]))


def _silence(frame: AudioFrame, samples: int) -> AudioFrame:
    shape = (1, samples * frame.layout.nb_channels)
    zeros = np.full(shape, 128 if frame.format.name == "u8" else 0, frame.to_ndarray().dtype)
    return _frame_like(frame, zeros)


def _frame_like(frame: AudioFrame, samples: np.ndarray[Any, Any]) -> AudioFrame:
    result = AudioFrame.from_ndarray(samples, frame.format.name, frame.layout.name)
    result.sample_rate = frame.sample_rate
    return result
