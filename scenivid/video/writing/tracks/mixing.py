"""Mixes audio into another channel layout, without dropping a channel or lowering its level.

FFmpeg's own matrices omit the LFE and most height channels.
"""

from __future__ import annotations

from collections.abc import Sequence
from math import sqrt

import numpy as np
from av.audio.layout import AudioChannel
from numpy.typing import NDArray

Samples = NDArray[np.float32]
"""[samples, channels], nominally in [-1, 1]."""

_SUBSTITUTES = {
    "FL": ("FL", "FC"),
    "FR": ("FR", "FC"),
    "FC": ("FC", "FL+FR"),
    "SL": ("SL", "BL", "FL", "FC"),
    "SR": ("SR", "BR", "FR", "FC"),
    "BL": ("BL", "SL", "FL", "FC"),
    "BR": ("BR", "SR", "FR", "FC"),
    "BC": ("BC", "BL+BR", "SL+SR", "FL+FR", "FC"),
    "LFE": ("LFE", "FC", "FL+FR"),
}
"""The speakers that can play the sound of each direction, best first."""
_AMBISONIC_TO_STEREO = {
    "AMBI0": {"FL": sqrt(0.5), "FR": sqrt(0.5)},
    "AMBI1": {"FL": sqrt(0.5), "FR": -sqrt(0.5)},
}
"""Cardioids that face left and right. The first channel has all the sound, and the others its direction."""
_RELEASE_PER_S = 2.3
"""How fast the limiter's gain recovers, as a natural logarithm: 20 dB a second."""


def mix_matrix(source: Sequence[AudioChannel], target: Sequence[AudioChannel]) -> NDArray[np.float32]:
    """The gain of each source channel in each target channel, [source, target]."""
    speakers = [channel.name for channel in target]
    routes = [_route(channel, speakers) for channel in source]
    return np.array([[route.get(speaker, 0) for speaker in speakers] for route in routes], np.float32)


def limit_peaks(samples: Samples, rate_hz: int, reduction: float) -> tuple[Samples, float]:
    """Lower the level only around peaks that would clip.

    Args:
        reduction: the logarithm of the attenuation, as returned for the preceding samples; at first 0.
    """
    release = np.arange(1, len(samples) + 1) * (_RELEASE_PER_S / rate_hz)
    needed = np.log(np.fmax(np.abs(samples).max(axis=1), 1))
    reductions = np.maximum.accumulate(np.maximum(needed + release, reduction)) - release
    return samples * np.exp(-reductions, dtype=np.float32)[:, None], float(reductions[-1])


def _route(channel: AudioChannel, speakers: Sequence[str]) -> dict[str, float]:
    """The gain of a channel at each speaker that plays it."""
    if channel.name in speakers:
        return {channel.name: 1}
    if channel.name.startswith("AMBI"):
        return {} if "AMBI0" in speakers else _AMBISONIC_TO_STEREO.get(channel.name, {})
    for substitute in _SUBSTITUTES[_direction(channel.description)]:
        names = substitute.split("+")
        if all(name in speakers for name in names):
            return dict.fromkeys(names, sqrt(1 / len(names)))  # at constant power
    return {speakers[0]: 1}


def _direction(description: str) -> str:
    """The key of `_SUBSTITUTES` for FFmpeg's description of a speaker, such as 'top back left'."""
    if "low frequency" in description:
        return "LFE"
    side = "L" if "left" in description else "R" if "right" in description else "C"
    depth = "B" if "back" in description else "S" if "side" in description else "F"
    return depth + side
