"""Re-encoded audio keeps every channel audible, and a note names any change of the layout."""

import av
import numpy as np
import pytest
from identity import copy
from odd_clips import ffmpeg
from tones import LEVEL, PICTURE, RATE_HZ, heard_tones, read_audio, tone_levels, tones

from scenivid.video.writing.tracks.mixing import limit_peaks


def _write(path, audio, codec):
    ffmpeg(*PICTURE, *audio, "-c:a", codec, str(path))
    return path


def _convert(folder, count, codec, name, layout=None, **options):
    """Return the result's layout, the channel numbers that each of its channels plays, and the notes."""
    source = _write(folder / "in.mkv", tones(range(1, count + 1), layout), codec)
    notes = copy(source, folder / name, **options)
    written, samples = read_audio(folder / name)
    return written, heard_tones(samples), " ".join(notes)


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


@pytest.mark.parametrize("name", ["out.mp4", "out.webm"])
def test_silent_channels_do_not_lower_the_others(tmp_path, name):
    copy(_write(tmp_path / "in.mkv", tones([1, 2] + [0] * 14), "pcm_s16le"), tmp_path / name)
    left, right = tone_levels(read_audio(tmp_path / name)[1])
    assert (left[1], right[2]) == pytest.approx((LEVEL, LEVEL), rel=0.1)


def test_many_loud_channels_do_not_clip(tmp_path):
    copy(_write(tmp_path / "in.mkv", tones([1] * 32), "pcm_s16le"), tmp_path / "out.mp4")
    samples = read_audio(tmp_path / "out.mp4")[1]
    assert tone_levels(samples)[:, 1] == pytest.approx(1, abs=0.1)  # a clipped tone would have 1.27
    assert heard_tones(samples) == [{1}, {1}]


def test_the_level_recovers_after_a_peak_whatever_the_frame_size():
    samples = np.full((RATE_HZ, 1), 0.5, np.float32)
    samples[100] = 4
    whole, _ = limit_peaks(samples, RATE_HZ, 0.0)
    first, reduction = limit_peaks(samples[:1000], RATE_HZ, 0.0)
    assert np.allclose(np.vstack([first, limit_peaks(samples[1000:], RATE_HZ, reduction)[0]]), whole)
    assert whole[[99, 100, 101, -1], 0] == pytest.approx([0.5, 1, 0.125, 0.5], rel=1e-3)


@pytest.mark.parametrize("codec", ["pcm_u8", "pcm_s24le", "pcm_f64le", "alac", "wavpack"])
def test_every_sample_format_keeps_its_level(tmp_path, codec):
    copy(_write(tmp_path / "in.mkv", tones([1, 2]), codec), tmp_path / "out.mp4")
    left, right = tone_levels(read_audio(tmp_path / "out.mp4")[1])
    assert (left[0], left[1], right[2]) == pytest.approx((0, LEVEL, LEVEL), abs=0.02)


@pytest.mark.parametrize("name", ["out.mp4", "out.mov", "out.webm"])
@pytest.mark.parametrize(
    "layout", ["2.1", "3.0", "3.1", "quad", "4.1", "5.0", "5.0(side)", "5.1", "6.1", "7.0", "7.1"]
)
def test_each_channel_stays_at_its_speaker(tmp_path, layout, name):
    speakers = [channel.name for channel in av.AudioLayout(layout.removesuffix("(side)")).channels]
    written, heard, _ = _convert(tmp_path, len(speakers), "flac", name, layout)
    playing = dict(zip((channel.name for channel in av.AudioLayout(written).channels), heard, strict=True))
    for number, speaker in enumerate(speakers, 1):
        stand_ins = ("BL", "BR") if speaker == "BC" and "BC" not in playing else (speaker,)
        assert all(playing[stand_in] == {number} for stand_in in stand_ins)


@pytest.mark.parametrize("name", ["out.mp4", "out.mov", "out.webm"])
@pytest.mark.parametrize("layout", ["hexagonal", "5.1.2", "7.1(wide)", "octagonal", "cube", "7.1.4", "9.1.4"])
def test_speakers_that_a_codec_lacks_are_mixed_into_others(tmp_path, layout, name):
    numbers = range(1, av.AudioLayout(layout).nb_channels + 1)
    notes = copy(_write(tmp_path / "in.mkv", tones(numbers, layout, 0.1), "wavpack"), tmp_path / name)
    written, samples = read_audio(tmp_path / name)
    assert set().union(*heard_tones(samples)) == set(numbers)
    assert av.AudioLayout(written).nb_channels == len(numbers) or f"instead of {layout}" in " ".join(notes)


@pytest.mark.parametrize(("layout", "is_lost"), [("stereo", False), ("5.1", False), ("3.1", True)])
def test_a_copy_that_loses_its_layout_says_so(tmp_path, layout, is_lost):
    audio = tones(range(av.AudioLayout(layout).nb_channels), layout)
    notes = copy(_write(tmp_path / "in.mov", audio, "pcm_s16le"), tmp_path / "out.mkv")
    assert (f".mkv can't store its channel layout, {layout}" in " ".join(notes)) == is_lost


@pytest.mark.parametrize("codec", ["pcm_u8", "pcm_s32le_planar", "pcm_s64le", "pcm_s64be", "pcm_f64le"])
def test_pcm_of_any_sample_format_keeps_its_level(tmp_path, codec):
    notes = copy(_write(tmp_path / "in.nut", tones([7, 8]), codec), tmp_path / "out.mp4")
    levels = tone_levels(read_audio(tmp_path / "out.mp4")[1])
    assert [levels[0, 7], levels[1, 8]] == pytest.approx([LEVEL] * 2, rel=0.1)  # AAC is lossy
    assert "damaged" not in " ".join(notes)
