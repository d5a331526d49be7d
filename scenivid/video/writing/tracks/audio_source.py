"""Finds the audio signals of a file, with their true channel layouts, and decodes them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from fractions import Fraction
from math import isqrt

import numpy as np
from av.audio.frame import AudioFrame
from av.audio.layout import AudioLayout
from av.audio.stream import AudioStream
from av.container import InputContainer

from scenivid.video.writing.tracks.channels import is_ambisonic
from scenivid.video.writing.tracks.iamf import AudioElement, parse_audio_elements
from scenivid.video.writing.tracks.mixing import Samples
from scenivid.video.writing.tracks.sample_entries import SampleEntry

_IAMF = b"iamf"
_NUMBER_KINDS = {"u": "u", "s": "i", "f": "f", "d": "f"}
"""NumPy's kind of a sample format, by the first letter of its name: u8, s16, flt, dbl and so on."""


@dataclass(frozen=True, eq=False)
class DecodedAudio:
    """Consecutive samples of a signal."""

    samples: Samples
    layout: AudioLayout
    rate_hz: int
    time: Fraction | None
    """When it begins, in seconds of the source."""

    @property
    def duration(self) -> Fraction:
        return Fraction(len(self.samples), self.rate_hz)


@dataclass(frozen=True, eq=False)
class AudioSource:
    """What becomes one audio track: usually one stream, but in IAMF the substreams of an audio element."""

    streams: Sequence[AudioStream]
    layout: AudioLayout
    element: AudioElement | None = None

    def join(self, frames: Sequence[AudioFrame]) -> DecodedAudio:
        """Combine simultaneous frames, one of each stream, raising ValueError if they don't match."""
        first = frames[0]
        samples, layout = np.hstack([_to_samples(frame) for frame in frames]), first.layout
        if self.element is not None:
            samples, layout = samples @ self.element.matrix, self.layout
        elif is_ambisonic(self.layout) and self.layout.nb_channels == layout.nb_channels:
            layout = self.layout  # decoders report speakers instead
        time = None if first.pts is None or first.time_base is None else first.pts * first.time_base
        return DecodedAudio(samples, layout, first.sample_rate, time)


def find_audio_sources(file: InputContainer, entries: Mapping[int, SampleEntry]) -> dict[int, AudioSource]:
    """Return the audio that FFmpeg can decode, by the index of its first stream."""
    streams = [stream for stream in file.streams.audio if stream.codec_context]
    sources = {}
    for stream in streams:
        layout = _ambisonic_layout(entries.get(stream.id, SampleEntry()), stream.codec_context.channels)
        sources[stream.index] = AudioSource([stream], layout or stream.codec_context.layout)
    # FFmpeg gives substreams IDs that no track of another format has, and lists them in order.
    others = {track_id for track_id, entry in entries.items() if entry.format != _IAMF}
    substreams = [stream for stream in streams if stream.id not in others]
    elements = []
    with suppress(ValueError):  # each substream then remains a track
        configurations = [entry.box(b"iacb") for entry in entries.values() if entry.format == _IAMF]
        elements = [element for data in configurations for element in parse_audio_elements(data)]
    if sum(element.substreams for element in elements) == len(substreams):
        for element in elements:
            own, substreams = substreams[: element.substreams], substreams[element.substreams :]
            sources[own[0].index] = AudioSource(own[: element.base_substreams], element.layout, element)
            for stream in own[1:]:
                del sources[stream.index]
    return sources


def _ambisonic_layout(entry: SampleEntry, channels: int) -> AudioLayout | None:
    """The layout in the SA3D box of Google's Spatial Audio RFC, if the track has a valid one.

    Its map gives the channel of each component: in the RFC's example, a track of W, X, Y, Z has 0, 2, 3, 1.
    """
    channel_map = entry.box(b"SA3D")[12:]
    components = isqrt(channels) ** 2
    names = [f"AMBI{number}" for number in range(components)] + ["FL", "FR"]  # head-locked stereo
    numbers = [int.from_bytes(channel_map[start : start + 4]) for start in range(0, len(channel_map), 4)]
    if not numbers or sorted(numbers) != list(range(channels)) or channels > len(names):
        return None
    # A map that begins with the head-locked pair makes sense only as the component of each channel.
    order = numbers if numbers[0] >= components else np.argsort(numbers)
    return AudioLayout("+".join(names[number] for number in order))


def _to_samples(frame: AudioFrame) -> Samples:
    """Read the planes directly, because `to_ndarray` lacks the 64-bit integer formats."""
    dtype = np.dtype(f"{_NUMBER_KINDS[frame.format.name[0]]}{frame.format.bytes}")
    count = frame.samples * (1 if frame.format.is_planar else frame.layout.nb_channels)
    planes = [np.frombuffer(bytes(plane), dtype, count) for plane in frame.planes]
    samples = np.hstack([plane.reshape(frame.samples, -1) for plane in planes]).astype(np.float32)
    if dtype.kind == "f":
        return samples
    full_scale = np.float32(2 ** (frame.format.bits - 1))
    silence = full_scale if dtype.kind == "u" else np.float32(0)
    return (samples - silence) / full_scale
