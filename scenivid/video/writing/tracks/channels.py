"""Chooses the channel layout of re-encoded audio, so that every channel of the source stays audible."""

from __future__ import annotations

from dataclasses import dataclass
from fractions import Fraction

import av
from av.audio.codeccontext import AudioCodecContext
from av.audio.format import AudioFormat
from av.audio.layout import AudioChannel, AudioLayout
from av.error import FFmpegError

from scenivid.video.formats import ContainerFormat

_OPUS_SURROUND_LAYOUTS = ("5.0", "6.1")
"""FFmpeg's default mapping permutes their channels. Mapping family 1 doesn't, but it keeps only the bass of
an LFE channel, so it doesn't suit the layouts that are assumed for six or eight unlabelled channels."""
_AAC_LAYOUTS = ("mono", "stereo", "3.0", "4.0", "5.0", "5.1", "7.1")
"""The standard channel configurations. FFmpeg describes others, even the 5.1(side) of AC-3, in a program
config element, which not all players support."""
_ASSUMED_LAYOUTS = {
    "aac": {1: "mono", 2: "stereo", 3: "3.0", 4: "4.0", 5: "5.0", 6: "6.0", 7: "7.0", 8: "octagonal"},
    "libopus": {1: "mono", 2: "stereo", 3: "3.0", 4: "quad", 5: "5.0", 6: "5.1", 7: "7.0", 8: "7.1"},
}
"""For unlabelled channels, which may each be a microphone. FFmpeg's own guesses include an LFE channel, of
which its AAC encoder keeps only the bass. Its Opus encoder keeps the whole band."""
_UNLABELLED = ("NONE", "UNK", "UNSD", "USR")
"""How FFmpeg's names of channels without a position begin."""
_AMBISONIC_CARRIERS = {"ambisonic 1": "4.0", "ambisonic 1+stereo": "hexagonal"}
"""The layouts as which AAC encodes ambisonics; they have no LFE channel. It has none for higher orders."""


@dataclass(frozen=True)
class ChannelPlan:
    """How the channels of a track are encoded."""

    layout: str
    remark: str
    """What the note adds to the codec's name; empty if the layout is the source's."""

    @property
    def coded_layout(self) -> str:
        """The layout that the encoder is given."""
        return _AMBISONIC_CARRIERS.get(self.layout, self.layout)


def plan_channels(
    source: AudioLayout, container: ContainerFormat, rate_hz: int, portable: bool
) -> ChannelPlan:
    """Choose the source's layout, or the nearest one that the container's encoder supports.

    Args:
        portable: whether to prefer a layout that all players support to that of the source.

    Raises:
        ValueError: the channels can't be encoded.
    """
    encoder = container.audio_encoder
    assert encoder is not None
    own = source.name.removesuffix("(side)")  # both codecs call a single pair of surrounds "back"
    if is_ambisonic(source):
        is_head_locked = any(channel.name == "FL" for channel in source.channels)
        first_order = "ambisonic 1+stereo" if is_head_locked else "ambisonic 1"
        name = first_order if container.marks_ambisonics else "stereo"
        return ChannelPlan(name, "" if name == own else f" in {name} instead of {source.name}")
    if is_unlabelled(source):
        own = _ASSUMED_LAYOUTS[encoder].get(source.nb_channels, "stereo")
    wider = _widen(label_channels(source, encoder))
    keeps_own = encoder != "aac" or _suits_aac(own, is_unlabelled(source), portable)
    for name in (own, wider) if keeps_own else (wider,):
        if not _can_encode(name, encoder, rate_hz):
            continue
        if name != own or AudioLayout(name).nb_channels != source.nb_channels:
            return ChannelPlan(name, f" in {name} instead of {source.name}")
        if portable and name not in _AAC_LAYOUTS:
            return ChannelPlan(name, " in a channel layout that not all players support")
        return ChannelPlan(name, "")
    raise ValueError(f"{encoder} doesn't support these {source.nb_channels} channels")


def mapping_options(encoder: str, layout: str) -> dict[str, str]:
    """The encoder options that keep each channel of a layout at its speaker."""
    return {"mapping_family": "1"} if encoder == "libopus" and layout in _OPUS_SURROUND_LAYOUTS else {}


def is_unlabelled(layout: AudioLayout) -> bool:
    """Whether a layout is only a number of channels, without speaker positions."""
    return all(channel.name.startswith(_UNLABELLED) for channel in layout.channels)


def is_ambisonic(layout: AudioLayout) -> bool:
    """Whether the channels describe a sound field, and not the signals of speakers."""
    return any(channel.name == "AMBI0" for channel in layout.channels)


def label_channels(layout: AudioLayout, encoder: str) -> tuple[AudioChannel, ...]:
    """The channels of a layout. Unlabelled ones get the positions that `plan_channels` assumes."""
    if not is_unlabelled(layout):
        return layout.channels
    assumed = AudioLayout(_ASSUMED_LAYOUTS[encoder].get(layout.nb_channels, "stereo")).channels
    return tuple(assumed[index % len(assumed)] for index in range(layout.nb_channels))


def _suits_aac(layout: str, is_assumed: bool, portable: bool) -> bool:
    """Whether to encode a layout as it is, rather than in a wider one."""
    if layout in _AAC_LAYOUTS:
        return True
    if is_assumed:  # no standard layout has room for eight full-range channels
        return not portable or layout == "octagonal"
    return not portable and layout == "quad"  # decoders don't recognize the speakers of most others


def _widen(channels: tuple[AudioChannel, ...]) -> str:
    """The smallest standard layout with room for all channels, or else the largest."""
    names = {channel.name for channel in channels}
    if len(names) <= 2 and "LFE" not in names:
        return "stereo"
    return "5.1" if len(names - {"LFE"}) <= 5 else "7.1"


def _can_encode(layout: str, encoder: str, rate_hz: int) -> bool:
    """Try the encoder now, so that it doesn't fail after the video has been rendered."""
    context = av.CodecContext.create(encoder, "w")
    assert isinstance(context, AudioCodecContext)
    try:
        context.layout, context.sample_rate = layout, rate_hz
        context.format = (av.Codec(encoder, "w").audio_formats or [AudioFormat("fltp")])[0]
        context.time_base = Fraction(1, rate_hz)
        context.open()
    except (FFmpegError, ValueError):
        return False
    return True
