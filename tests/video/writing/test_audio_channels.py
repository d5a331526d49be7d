"""Re-encoded audio keeps every channel audible, and a note names any change of the layout."""

import av
import numpy as np
import pytest
from identity import copy
from odd_clips import ffmpeg

STEP_HZ = 500
"""Channel N, counted from 1, plays N times this frequency."""


def _convert(folder, count, codec, name, layout=None, **options):
    """Return the result's layout, the channel numbers that each of its channels plays, and the notes."""
    tones = "|".join(f"0.3*sin(2*PI*{STEP_HZ * (index + 1)}*t)" for index in range(count))
    audio = f"aevalsrc={tones}:s=48000:d=0.1" + (f":c={layout}" if layout else "")
    inputs = f"-f lavfi -i color=s=32x32:d=0.12 -f lavfi -i {audio} -c:a {codec}"
    ffmpeg(*inputs.split(), str(folder / "in.mkv"))
    notes = copy(folder / "in.mkv", folder / name, **options)
    with av.open(str(folder / name)) as file:
        frames = [av.AudioResampler("flt").resample(frame)[0] for frame in file.decode(audio=0)]
    samples = np.concatenate([frame.to_ndarray().reshape(frame.samples, -1) for frame in frames])[1200:3600]
    amplitudes = np.abs(np.fft.rfft(samples.T))[:, :: STEP_HZ * len(samples) // 48000] * 2 / len(samples)
    return frames[0].layout.name, [set(np.flatnonzero(row > 0.03)) for row in amplitudes], " ".join(notes)


@pytest.mark.parametrize("name", ["out.mp4", "out.webm"])
@pytest.mark.parametrize("count", range(1, 9))
def test_each_unlabelled_channel_keeps_a_channel_of_its_own(tmp_path, name, count):
    _, heard, notes = _convert(tmp_path, count, "pcm_s16le", name)  # Matroska stores no layout for PCM
    assert all({number} in heard for number in range(1, count + 1))
    assert ("instead of" in notes) == (len(heard) != count)


@pytest.mark.parametrize("count", [10, 11])
def test_more_channels_are_all_mixed_into_stereo(tmp_path, count):
    _, (left, right), notes = _convert(tmp_path, count, "pcm_s16le", "out.mp4")
    assert left | right == set(range(1, count + 1))
    assert f"as AAC in stereo instead of {count} channels" in notes


@pytest.mark.parametrize(
    ("name", "audio", "expected"),
    [("out.mp4", "auto", "5.1"), ("out.mov", "auto", "quad"), ("out.mov", "copy", "quad")],
)
def test_quad_is_widened_only_for_the_players_of_mp4(tmp_path, name, audio, expected):
    layout, heard, notes = _convert(tmp_path, 4, "flac", name, "quad", audio=audio)
    assert layout == expected
    assert [tones for tones in heard if tones] == [{1}, {2}, {3}, {4}]
    assert ("in 5.1 instead of quad" in notes) == (expected == "5.1")


@pytest.mark.parametrize("layout", ["3.0", "quad", "5.0", "5.0(side)", "5.1", "6.1", "7.0", "7.1"])
def test_opus_keeps_each_channel_at_its_speaker(tmp_path, layout):
    speakers = [channel.name for channel in av.AudioLayout(layout.removesuffix("(side)")).channels]
    written, heard, _ = _convert(tmp_path, len(speakers), "flac", "out.webm", layout)
    tones = dict(zip((channel.name for channel in av.AudioLayout(written).channels), heard, strict=True))
    for number, speaker in enumerate(speakers, 1):
        assert tones[speaker] == {number} or (speaker == "LFE" and not tones[speaker])  # its tone is no bass
