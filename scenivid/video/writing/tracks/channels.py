"""Chooses the channel layout of re-encoded audio, so that every channel of the source stays audible."""

from __future__ import annotations

from dataclasses import dataclass
from fractions import Fraction

import av
import numpy as np
from av.audio.codeccontext import AudioCodecContext
from av.audio.format import AudioFormat
from av.audio.frame import AudioFrame
from av.audio.layout import AudioLayout
from av.audio.resampler import AudioResampler
from av.error import FFmpegError

_OPUS_LAYOUTS = {1: "mono", 2: "stereo", 3: "3.0", 4: "quad", 5: "5.0", 6: "5.1", 7: "7.1", 8: "7.1"}
"""By the number of channels, for layouts that Opus lacks. 6.1 has no room for seven full-range channels."""
_OPUS_SURROUND_LAYOUTS = ("5.0", "6.1")
"""FFmpeg's default mapping permutes their channels. Mapping family 1 doesn't, but it keeps only the bass of
an LFE channel, so it doesn't suit the layouts that are assumed for six or eight unlabelled channels."""
_AAC_LAYOUTS = ("mono", "stereo", "3.0", "4.0", "5.0", "5.1", "7.1")
"""The standard channel configurations. FFmpeg describes others, even the 5.1(side) of AC-3, in a program
config element, which not all players support."""
_ASSUMED_LAYOUTS = {
    "aac": {1: "mono", 2: "stereo", 3: "3.0", 4: "4.0", 5: "5.0", 6: "6.0", 7: "7.0", 8: "octagonal"},
    "libopus": _OPUS_LAYOUTS | {7: "7.0"},
}
"""For unlabelled channels, which may each be a microphone. FFmpeg's own guesses include an LFE channel, of
which its AAC encoder keeps only the bass. Its Opus encoder keeps the whole band."""


@dataclass(frozen=True)
class ChannelPlan:
    """How the channels of a track are encoded."""

    layout: str
    remark: str
    """What the note adds to the codec's name; empty if the layout is the source's."""


def plan_channels(source: AudioLayout, encoder: str, rate_hz: int, portable: bool) -> ChannelPlan:
    """Choose the source's layout, or the nearest one that the encoder supports.

    Args:
        portable: whether to prefer a layout that all players support to that of the source.

    Raises:
        ValueError: the channels can't be encoded.
    """
    labelled = AudioLayout(_assume_layout(source, encoder)) if is_unlabelled(source) else source
    own = labelled.name.removesuffix("(side)")  # both codecs call a single pair of surrounds "back"
    if encoder == "libopus":
        candidates = [own, _OPUS_LAYOUTS.get(labelled.nb_channels, "stereo")]
    elif portable and own not in _AAC_LAYOUTS:
        candidates = [_widen_for_aac(labelled)]
    else:
        candidates = [own, _widen_for_aac(labelled)]
    for name in (*candidates, "stereo"):
        if not _can_encode(labelled, name, encoder, rate_hz):
            continue
        if name != own or labelled.nb_channels != source.nb_channels:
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
    return layout.name == f"{layout.nb_channels} channels"


def label_channels(frame: AudioFrame, encoder: str) -> AudioFrame:
    """Give unlabelled channels the positions that `plan_channels` assumes. The result has no timestamp."""
    count = frame.layout.nb_channels
    samples = AudioResampler("flt").resample(frame)[0].to_ndarray().reshape(-1, count)
    if count not in _ASSUMED_LAYOUTS[encoder]:  # FFmpeg's downmix would drop some of the channels
        samples = np.stack([samples[:, side::2].mean(axis=1) for side in (0, 1)], axis=1)
    labelled = AudioFrame.from_ndarray(samples.reshape(1, -1), "flt", _assume_layout(frame.layout, encoder))
    labelled.sample_rate = frame.sample_rate
    return labelled


def _assume_layout(unlabelled: AudioLayout, encoder: str) -> str:
    return _ASSUMED_LAYOUTS[encoder].get(unlabelled.nb_channels, "stereo")


def _widen_for_aac(layout: AudioLayout) -> str:
    """The standard layout with room for all full-range channels. Eight keep theirs; more become stereo."""
    full_range = sum(channel.name != "LFE" for channel in layout.channels)
    if full_range <= 2 and full_range == layout.nb_channels:
        return "stereo"
    if full_range <= 5:
        return "5.1"
    if full_range <= 7:
        return "7.1"
    return layout.name if full_range == 8 else "stereo"


def _can_encode(source: AudioLayout, layout: str, encoder: str, rate_hz: int) -> bool:
    """Try the encoder and the remix now, so that neither fails after the video has been rendered."""
    context = av.CodecContext.create(encoder, "w")
    assert isinstance(context, AudioCodecContext)
    try:
        context.layout, context.sample_rate = layout, rate_hz
        context.format = (av.Codec(encoder, "w").audio_formats or [AudioFormat("fltp")])[0]
        context.time_base = Fraction(1, rate_hz)
        context.open()
        frame = AudioFrame("s16", source, samples=1)
        frame.sample_rate = rate_hz
        AudioResampler("s16", layout).resample(frame)
    except (FFmpegError, ValueError):
        return False
    return True
