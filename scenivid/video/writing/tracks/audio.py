"""Re-encoding audio that the container can't store or its players don't support, in sync with the video.

Matroska stores ADPCM, A-law, µ-law and WMA only under their Windows format tags (`A_MS/ACM`). FFmpeg writes
those only in its non-strict mode, which PyAV can't enable, so they are re-encoded too.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator
from contextlib import suppress
from fractions import Fraction
from typing import Any, cast

import av
import numpy as np
from av.audio.fifo import AudioFifo
from av.audio.frame import AudioFrame
from av.audio.resampler import AudioResampler
from av.audio.stream import AudioStream
from av.container import OutputContainer
from av.error import FFmpegError
from av.packet import Packet

from scenivid.video.formats import ContainerFormat
from scenivid.video.writing.tracks.channels import (
    is_unlabelled,
    label_channels,
    mapping_options,
    plan_channels,
)
from scenivid.video.writing.tracks.copied import CopiedTrack, OutputTrack, TrimRange, clean_metadata

_BITS_PER_CHANNEL = 96_000
"""Bits per second for each channel: listening tests find no difference from the source at this rate."""
_MAX_AAC_RATE_HZ = 48_000
"""Not all players support higher sample rates."""
_OPUS_RATE_HZ = 48_000
"""Opus always decodes at this sample rate."""
_MAX_JITTER_S = Fraction(1, 10)
"""A timestamp that differs from the sample count by more than this is always followed."""
_MIN_GAP_S = Fraction(1, 100)
"""Shorter delays may come from rounding or a codec's priming, and are left until they add up to this."""
_LOOKAHEAD_S = Fraction(1, 2)
"""A delay that lasts this long is a gap. One that passes is jitter, and filling it would be audible."""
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
    portable = container.playable_audio is not None and not copy
    if not fits:
        reason = f"{container.suffix} can't store {codec}"
        return TranscodedAudio(stream, container.audio_encoder, reason, portable)
    if container.playable_audio is None or codec in container.playable_audio:
        return CopiedTrack(stream, container.muxer)
    problem = f"some players can't play {codec} in {container.suffix}"
    if not copy:
        with suppress(FFmpegError, ValueError):  # a copy is still better than no audio
            reason = f"{problem} (--audio copy keeps it)"
            return TranscodedAudio(stream, container.audio_encoder, reason, portable)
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

    def __init__(self, stream: AudioStream, encoder: str, reason: str, portable: bool) -> None:
        """
        Args:
            encoder: 'aac' or 'libopus'.
            reason: why it is converted, for the note.
            portable: as for `plan_channels`.

        Raises:
            FFmpegError, ValueError: the source's codec can't be decoded, or its channels not encoded.
        """
        if not stream.codec_context.sample_rate or not stream.codec_context.channels:
            raise ValueError("the audio format is unknown")
        super().__init__(stream)
        self._decoder = stream.codec_context
        self._encoder, self._reason = encoder, reason
        self._rate_hz = _choose_rate(encoder, stream.codec_context.sample_rate)
        self._channels = plan_channels(stream.codec_context.layout, encoder, self._rate_hz, portable)
        self._target: AudioStream | None = None
        self._resampler: AudioResampler | None = None
        self._input_format = ("", "", 0)
        """The sample format, channel layout and rate for which the resampler was made."""
        self._pending: deque[tuple[AudioFrame, Fraction | None]] = deque()
        """Decoded frames that wait for the lookahead, with their times in seconds."""
        self._pending_s = Fraction(0)
        self._fifo = AudioFifo()
        self._begin: Fraction | None = None
        self._consumed_s = Fraction(0)
        self._written = 0

    def add(self, output: OutputContainer) -> None:
        target = output.add_stream(self._encoder, rate=self._rate_hz, layout=self._channels.layout)
        assert isinstance(target, AudioStream)
        target.codec_context.options = mapping_options(self._encoder, self._channels.layout)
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
        self._enqueue(frames)
        while self._pending_s > _LOOKAHEAD_S:
            yield from self._process_next(window)

    def finish(self, window: TrimRange) -> Iterator[Packet[Any]]:
        try:
            self._enqueue(self._decoder.decode(None))
        except FFmpegError:
            self.dropped += 1
        while self._pending:
            yield from self._process_next(window)
        if self._resampler is None:  # not one frame
            return
        yield from self._encode(self._resampler.resample(None), last=True)

    def notes(self) -> list[str]:
        codec = _NAMES[self._encoder] + self._channels.remark
        note = f"{self._label} was re-encoded as {codec}: {self._reason}"
        return [note, *super().notes()]

    def _enqueue(self, frames: list[AudioFrame]) -> None:
        for frame in frames:
            time = None if frame.pts is None or frame.time_base is None else frame.pts * frame.time_base
            packed = (
                label_channels(frame, self._encoder) if is_unlabelled(frame.layout) else _interleave(frame)
            )
            self._pending.append((packed, time))
            self._pending_s += _duration(packed)

    def _next_time(self) -> Fraction:
        """When the first pending frame begins, in seconds of the source and without jitter."""
        time = self._pending[0][1]
        if self._begin is None:
            return time or Fraction(0)
        expected = self._begin + self._consumed_s
        if time is not None and abs(time - expected) > _MAX_JITTER_S:
            return time
        return expected + self._measure_gap(expected)

    def _measure_gap(self, expected: Fraction) -> Fraction:
        """The delay that all pending frames share, if the first is due at `expected` seconds."""
        if self._pending_s < _MAX_JITTER_S:  # too little is left to tell a gap from jitter
            return Fraction(0)
        delays = []
        for frame, time in self._pending:
            if time is None or time - expected < _MIN_GAP_S:
                return Fraction(0)
            delays.append(time - expected)
            expected += _duration(frame)
        return min(delays)

    def _process_next(self, window: TrimRange) -> Iterator[Packet[Any]]:
        """Trim the first pending frame to `window`, fill any gap before it with silence, and encode it."""
        time = self._next_time()
        frame, _ = self._pending.popleft()
        self._pending_s -= _duration(frame)
        rate = frame.sample_rate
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
        self._consumed_s += _duration(frame)
        flushed = []
        # The source may change these on the way. A resampler with nothing to convert wouldn't notice.
        input_format = frame.format.name, frame.layout.name, frame.sample_rate
        if self._resampler is None or input_format != self._input_format:
            flushed = self._resampler.resample(None) if self._resampler else []
            self._resampler = AudioResampler(
                self._target.codec_context.format, self._channels.layout, self._rate_hz
            )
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


def _duration(frame: AudioFrame) -> Fraction:
    return Fraction(frame.samples, frame.sample_rate)


def _interleave(frame: AudioFrame) -> AudioFrame:
    """Convert to a packed sample format, so that trimming and silence need to handle only one layout."""
    if not frame.format.is_planar:
        return frame
    return AudioResampler(frame.format.packed.name).resample(frame)[0]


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
