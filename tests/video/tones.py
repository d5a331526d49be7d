"""Audio in which each channel plays a tone of its own, so that tests can tell where a channel went."""

import av
import numpy as np

RATE_HZ = 48000
LEVEL = 0.3
PICTURE = ("-f", "lavfi", "-i", "color=s=32x32:d=0.24")
"""FFmpeg's arguments for a video input as long as the tones."""
_STEP_HZ = 20
"""Tone N has N times this frequency. The first six are low enough for an LFE channel."""
_MEASURED = slice(2400, 7200)
"""The samples that are analysed: whole periods, after the codecs have settled."""


def tones(numbers, layout=None, level=LEVEL):
    """FFmpeg's arguments for an input with one of these tones in each channel. Tone 0 is silence."""
    channels = "|".join(f"{level}*sin(2*PI*{_STEP_HZ * number}*t)" for number in numbers)
    return "-f", "lavfi", "-i", f"aevalsrc={channels}:s={RATE_HZ}:d=0.24" + (f":c={layout}" if layout else "")


def read_audio(path, track=0):
    """The name of a track's layout as decoded, and its samples, [samples, channels]."""
    with av.open(str(path)) as file:
        frames = [av.AudioResampler("flt").resample(frame)[0] for frame in file.decode(audio=track)]
    samples = np.concatenate([frame.to_ndarray().reshape(frame.samples, -1) for frame in frames])
    return frames[0].layout.name, samples


def tone_levels(samples):
    """The amplitude of each tone in each channel, [channels, tones]."""
    part = samples[_MEASURED]
    return np.abs(np.fft.rfft(part.T))[:, :: _STEP_HZ * len(part) // RATE_HZ] * 2 / len(part)


def heard_tones(samples):
    """The numbers of the tones that each channel plays."""
    return [set(np.flatnonzero(row > 0.03).tolist()) for row in tone_levels(samples)]
