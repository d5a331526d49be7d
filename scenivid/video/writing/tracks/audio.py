"""Re-encoding audio that the container can't store or its players don't support, in sync with the video.

Matroska stores ADPCM, A-law, µ-law and WMA only under their Windows format tags (`A_MS/ACM`). FFmpeg writes
those only in its non-strict mode, which PyAV can't enable, so they are re-encoded too.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from fractions import Fraction
from typing import Any, cast

import av
import numpy as np
from av.audio.fifo import AudioFifo
from av.audio.frame import AudioFrame
from av.audio.layout import AudioLayout
from av.audio.resampler import AudioResampler
from av.audio.stream import AudioStream
from av.container import OutputContainer
from av.error import FFmpegError
from av.packet import Packet
from numpy.typing import NDArray

from scenivid.video.container import stream_of
from scenivid.video.formats import MATROSKA, ContainerFormat
from scenivid.video.writing.tracks.audio_source import AudioSource, DecodedAudio
from scenivid.video.writing.tracks.channels import (
    is_ambisonic,
    is_unlabelled,
    label_channels,
    mapping_options,
    plan_channels,
)
from scenivid.video.writing.tracks.copied import CopiedTrack, OutputTrack, TrimRange, clean_metadata
from scenivid.video.writing.tracks.mixing import Samples, limit_peaks, mix_matrix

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
_GUESSED_LAYOUTS = ("mono", "stereo", "5.1", "5.1(side)", "7.1")
"""The layouts that players infer from the number of channels."""
_AMBISONICS_TAG = "SA3D"
"""The tag of a track from which FFmpeg writes that box."""


def make_audio_track(source: AudioSource, container: ContainerFormat, fits: bool, copy: bool) -> OutputTrack:
    """Copy or convert an audio track.

    Args:
        fits: whether the container can store its codec.
        copy: whether to keep a codec that fits even if some players don't support it.

    Raises:
        FFmpegError, ValueError: it can be neither copied nor converted.
    """
    codec = source.streams[0].codec_context.codec.canonical_name
    portable = container.playable_audio is not None and not copy
    if len(source.streams) > 1:
        return TranscodedAudio(source, container, "the substreams of IAMF can't be copied", portable)
    if not fits:
        return TranscodedAudio(source, container, f"{container.suffix} can't store {codec}", portable)
    if container.playable_audio is None or codec in container.playable_audio:
        return CopiedAudio(source, container, [])
    problem = f"some players can't play {codec} in {container.suffix}"
    if not copy:
        with suppress(FFmpegError, ValueError):  # a copy is still better than no audio
            return TranscodedAudio(source, container, f"{problem} (--audio copy keeps it)", portable)
    return CopiedAudio(source, container, [problem])


class CopiedAudio(CopiedTrack):
    """An audio track that is copied, with notes on a lost channel layout and on other `problems`."""

    def __init__(self, source: AudioSource, container: ContainerFormat, problems: list[str]) -> None:
        super().__init__(source.streams[0], container.muxer)
        self._tags = _ambisonics_tags(source.layout.name, container)
        self._problems = list(problems)
        if not self._tags and _loses_layout(source, container):
            self._problems.append(f"{container.suffix} can't store its channel layout, {source.layout.name}")

    def add(self, output: OutputContainer) -> None:
        super().add(output)
        assert self._target is not None
        self._target.metadata.update(self._tags)

    def notes(self) -> list[str]:
        return [f"{self._label} was copied, but {problem}" for problem in self._problems] + super().notes()


class TranscodedAudio(OutputTrack):
    """An audio track that is decoded and encoded with the container's codec."""

    def __init__(self, source: AudioSource, container: ContainerFormat, reason: str, portable: bool) -> None:
        """
        Args:
            reason: why it is converted, for the note.
            portable: as for `plan_channels`.

        Raises:
            FFmpegError, ValueError: the source's codec can't be decoded, or its channels not encoded.
        """
        decoder = source.streams[0].codec_context
        if not decoder.sample_rate or not decoder.channels:
            raise ValueError("the audio format is unknown")
        super().__init__(source.streams[0])
        assert container.audio_encoder is not None
        self.streams = source.streams
        self._source = source
        self._encoder, self._reason = container.audio_encoder, reason
        self._rate_hz = _choose_rate(self._encoder, decoder.sample_rate)
        self._channels = plan_channels(source.layout, container, self._rate_hz, portable)
        self._tags = _ambisonics_tags(self._channels.layout, container)
        self._target: AudioStream | None = None
        self._decoded: dict[int, list[AudioFrame]] = {}
        """The frames of each stream's packet, until all streams have one."""
        self._matrices: dict[str, NDArray[np.float32]] = {}
        """The `mix_matrix` for each layout, which the source may change on the way."""
        self._peak_reduction = 0.0
        self._resampler: AudioResampler | None = None
        self._input_rate_hz = 0
        """The rate for which the resampler was made."""
        self._pending: deque[DecodedAudio] = deque()
        """Mixed frames that wait for the lookahead."""
        self._pending_s = Fraction(0)
        self._fifo = AudioFifo()
        self._begin: Fraction | None = None
        self._consumed_s = Fraction(0)
        self._written = 0

    def add(self, output: OutputContainer) -> None:
        target = output.add_stream(self._encoder, rate=self._rate_hz, layout=self._channels.coded_layout)
        assert isinstance(target, AudioStream)
        target.codec_context.options = {**mapping_options(self._encoder, self._channels.layout)}
        count = target.codec_context.layout.nb_channels
        target.codec_context.bit_rate = count * min(_BITS_PER_CHANNEL, 5 * self._rate_hz)
        target.codec_context.time_base = Fraction(1, self._rate_hz)
        target.metadata.update(clean_metadata(self.stream.metadata) | self._tags)
        target.disposition = self.stream.disposition
        self._target = target

    def packets(self, packet: Packet[Any], window: TrimRange) -> Iterator[Packet[Any]]:
        if stream_of(packet).index == self.stream.index:  # a new temporal unit begins
            self._decoded.clear()
        try:
            self._decoded[stream_of(packet).index] = cast("Packet[AudioStream]", packet).decode()
            if len(self._decoded) == len(self.streams):
                self._enqueue(self._decoded[stream.index] for stream in self.streams)
        except (FFmpegError, ValueError):
            self.dropped += 1
        while self._pending_s > _LOOKAHEAD_S:
            yield from self._process_next(window)

    def finish(self, window: TrimRange) -> Iterator[Packet[Any]]:
        try:
            self._enqueue(stream.codec_context.decode(None) for stream in self._source.streams)
        except (FFmpegError, ValueError):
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

    def _enqueue(self, frames_of_streams: Iterable[list[AudioFrame]]) -> None:
        for frames in zip(*frames_of_streams, strict=True):
            if frames[0].samples:
                self._pending.append(self._mix(self._source.join(frames)))
                self._pending_s += self._pending[-1].duration

    def _mix(self, audio: DecodedAudio) -> DecodedAudio:
        """Convert to the planned layout."""
        layout = AudioLayout(self._channels.layout)
        if (matrix := self._matrices.get(audio.layout.name)) is None:
            matrix = mix_matrix(label_channels(audio.layout, self._encoder), layout.channels)
            self._matrices[audio.layout.name] = matrix
        samples = audio.samples @ matrix
        if np.count_nonzero(matrix, axis=0).max() > 1:  # only a sum can exceed the source's peaks
            samples, self._peak_reduction = limit_peaks(samples, audio.rate_hz, self._peak_reduction)
        return replace(audio, samples=samples, layout=layout)

    def _next_time(self) -> Fraction:
        """When the first pending frame begins, in seconds of the source and without jitter."""
        time = self._pending[0].time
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
        for audio in self._pending:
            if audio.time is None or audio.time - expected < _MIN_GAP_S:
                return Fraction(0)
            delays.append(audio.time - expected)
            expected += audio.duration
        return min(delays)

    def _process_next(self, window: TrimRange) -> Iterator[Packet[Any]]:
        """Trim the first pending frame to `window`, fill any gap before it with silence, and encode it."""
        time = self._next_time()
        audio = self._pending.popleft()
        self._pending_s -= audio.duration
        rate, (count, channels) = audio.rate_hz, audio.samples.shape
        early = 0 if window.begin is None else max(0, round((window.begin - time) * rate))
        if self._begin is not None:
            overlap = self._begin + self._consumed_s - time  # with the samples already consumed
            early = max(early, round(overlap * rate) if overlap > 0 else 0)
        late = 0 if window.end is None else max(0, round((time - window.end) * rate) + count)
        if early + late >= count:
            return
        time += Fraction(early, rate)
        if self._begin is None:
            self._begin = time
            self._written = round((time - window.shift) * self._rate_hz)
        missing = round((time - self._begin - self._consumed_s) * rate)
        if missing > 0:
            yield from self._encode(self._resample(np.zeros((missing, channels), np.float32), rate))
        yield from self._encode(self._resample(audio.samples[early : count - late], rate))

    def _resample(self, samples: Samples, rate_hz: int) -> list[AudioFrame]:
        assert self._target is not None
        self._consumed_s += Fraction(len(samples), rate_hz)
        flushed = []
        if self._resampler is None or rate_hz != self._input_rate_hz:  # the source may change it on the way
            flushed = self._resampler.resample(None) if self._resampler else []
            self._resampler = AudioResampler(self._target.codec_context.format, rate=self._rate_hz)
            self._input_rate_hz = rate_hz
        frame = AudioFrame.from_ndarray(samples.reshape(1, -1), "flt", self._channels.coded_layout)
        frame.sample_rate = rate_hz
        return flushed + self._resampler.resample(frame)

    def _encode(self, resampled: list[AudioFrame], last: bool = False) -> Iterator[Packet[Any]]:
        assert self._target is not None
        for chunk in resampled:
            chunk.time_base = Fraction(1, self._rate_hz)  # the FIFO takes only one; resamplers differ
            chunk.pts = None  # the FIFO might reject it; we count samples instead
            self._fifo.write(chunk)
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


def _ambisonics_tags(layout: str, container: ContainerFormat) -> dict[str, str]:
    """The tags that mark a track as ambisonic. FFmpeg can mark only channels in the standard order."""
    return {_AMBISONICS_TAG: layout} if container.marks_ambisonics and layout.startswith("ambisonic") else {}


def _loses_layout(source: AudioSource, container: ContainerFormat) -> bool:
    """Whether only the source's container describes the channels, and an untagged copy can't."""
    decoder = source.streams[0].codec_context
    if is_ambisonic(source.layout):
        return not (decoder.name == "opus" and is_ambisonic(decoder.layout))  # Opus has its own mapping
    is_guessed = source.layout.name in _GUESSED_LAYOUTS or is_unlabelled(source.layout)
    return container.muxer in MATROSKA and decoder.name.startswith("pcm_") and not is_guessed
