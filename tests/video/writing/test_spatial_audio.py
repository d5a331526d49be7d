"""IAMF, ambisonics and supplementary audio are kept, or a note says what was lost."""

import av
import pytest
from identity import copy
from odd_clips import ffmpeg
from tones import PICTURE, heard_tones, read_audio, tones

from scenivid.video.writing.tracks.iamf import parse_audio_elements
from scenivid.video.writing.tracks.sample_entries import read_sample_entries

SURROUND = [(1, 2), (5, 6), (3,), (4,)]
"""The substreams of 5.1 in IAMF's order, with the number that FFmpeg gives each channel as its tone."""


def _iamf(path, substreams, element, codec="libopus"):
    """Write one audio element, whose substreams play these tones."""
    indices = range(len(substreams))
    words = [word for numbers in substreams for word in tones(numbers)] + list(PICTURE)
    for index in range(len(substreams) + 1):
        words += ["-map", str(index), "-streamid", f"{index}:{index + 1}"]
    group = f"type=iamf_audio_element:id=1:{':'.join(f'st={index}' for index in indices)}:{element}"
    submix = "parameter_id=9:parameter_rate=48000|element=stg=0:parameter_id=9|layout=sound_system=stereo"
    mix = f"type=iamf_mix_presentation:id=2:stg=0,submix={submix}"
    ffmpeg(*words, "-c:a", codec, "-stream_group", group, "-stream_group", mix, str(path))
    return path


def _ambisonic(folder, codec, layout="ambisonic 1", coded="4.0"):
    """Write an MP4 with an SA3D box, in which channel N plays tone N."""
    plain, path = folder / "plain.mp4", folder / "in.mp4"
    audio = tones(range(1, av.AudioLayout(layout).nb_channels + 1), coded, 0.2)
    ffmpeg(*PICTURE, *audio, "-c:a", codec, str(plain))
    with av.open(str(plain)) as source, av.open(str(path), "w") as output:
        tracks = [output.add_stream_from_template(stream, opaque=True) for stream in source.streams]
        tracks[1].metadata["SA3D"] = layout
        for packet in source.demux():
            if packet.size:
                packet.stream = tracks[packet.stream.index]
                output.mux(packet)
    return path


def _sa3d_boxes(path):
    return [box for entry in read_sample_entries(path).values() if (box := entry.box(b"SA3D"))]


def _count_audio_tracks(path):
    with av.open(str(path)) as file:
        return len(file.streams.audio)


@pytest.mark.parametrize(
    ("codec", "name"),
    [("libopus", "out.mp4"), ("libopus", "out.webm"), ("flac", "out.mkv"), ("pcm_s16le", "out.mov")],
)
def test_iamf_becomes_one_track_with_each_channel_at_its_speaker(tmp_path, codec, name):
    source = _iamf(
        tmp_path / "in.mp4", SURROUND, "audio_element_type=channel,layer=ch_layout=5.1(side)", codec
    )
    (note,) = (note for note in copy(source, tmp_path / name) if "audio" in note)
    layout, samples = read_audio(tmp_path / name)
    assert (layout, heard_tones(samples)) == ("5.1", [{1}, {2}, {3}, {4}, {5}, {6}])
    assert _count_audio_tracks(tmp_path / name) == 1
    assert note.endswith("the substreams of IAMF can't be copied")


def test_the_height_channels_of_iamf_join_the_speakers_below_them(tmp_path):
    substreams = [(1, 2), (7, 8), (5, 6), (9, 10), (11, 12), (3,), (4,)]
    source = _iamf(tmp_path / "in.mp4", substreams, "audio_element_type=channel,layer=ch_layout=7.1.4")
    assert "in 7.1 instead of 7.1.4" in " ".join(copy(source, tmp_path / "out.mp4"))
    heard = heard_tones(read_audio(tmp_path / "out.mp4")[1])
    assert heard == [{1, 9}, {2, 10}, {3}, {4}, {5, 11}, {6, 12}, {7}, {8}]


def test_scalable_iamf_keeps_its_first_layer_and_says_so(tmp_path):
    parameters = "demixing=parameter_id=7,recon_gain=parameter_id=8"
    element = f"audio_element_type=channel,{parameters},layer=ch_layout=stereo,layer=ch_layout=5.1(side)"
    notes = copy(_iamf(tmp_path / "in.mp4", SURROUND, element), tmp_path / "out.mkv")
    assert heard_tones(read_audio(tmp_path / "out.mkv")[1]) == [{1}, {2}]
    assert _count_audio_tracks(tmp_path / "out.mkv") == 1
    assert "IAMF audio was reduced to its stereo mix" in " ".join(notes)


def test_ambisonic_iamf_stays_ambisonic(tmp_path):
    element = "audio_element_type=scene,layer=ch_layout=ambisonic 1:ambisonics_mode=mono"
    notes = copy(_iamf(tmp_path / "in.mp4", [(1,), (2,), (3,), (4,)], element), tmp_path / "out.mp4")
    assert heard_tones(read_audio(tmp_path / "out.mp4")[1]) == [{1}, {2}, {3}, {4}]
    assert len(_sa3d_boxes(tmp_path / "out.mp4")) == 1
    assert "supplements" not in " ".join(notes)


def test_a_projection_has_one_row_of_gains_for_each_coded_channel():
    gains = b"".join((4096 * number).to_bytes(2) for number in range(8))
    element = bytes([1, 1 << 5, 0, 1, 0, 0, 1, 4, 1, 1]) + gains  # first order in one coupled substream
    descriptors = bytes([1 << 3, len(element)]) + element
    (parsed,) = parse_audio_elements(bytes([1, len(descriptors)]) + descriptors)
    assert parsed.layout.name == "ambisonic 1"
    assert (8 * parsed.matrix).tolist() == [[0, 1, 2, 3], [4, 5, 6, 7]]
    with pytest.raises(ValueError, match="end early"):
        parse_audio_elements(bytes([1, 5]) + descriptors)


@pytest.mark.parametrize(
    ("codec", "layout", "coded", "audio"),
    [
        ("aac", "ambisonic 1", "4.0", "auto"),
        ("pcm_s16le", "ambisonic 1", "4.0", "auto"),
        ("pcm_s16le", "ambisonic 1", "4.0", "copy"),
        ("libopus", "ambisonic 1", "quad", "copy"),
        ("flac", "ambisonic 1+stereo", "6.0", "auto"),
    ],
)
def test_an_mp4_keeps_ambisonics(tmp_path, codec, layout, coded, audio):
    source = _ambisonic(tmp_path, codec, layout, coded)
    notes = copy(source, tmp_path / "out.mp4", audio=audio)
    assert _sa3d_boxes(tmp_path / "out.mp4") == _sa3d_boxes(source) != []
    assert heard_tones(read_audio(tmp_path / "out.mp4")[1]) == heard_tones(read_audio(source)[1])
    assert "ambisonic" not in " ".join(notes)


@pytest.mark.parametrize(
    ("layout", "coded", "channel_map", "heard"),
    [
        ("ambisonic 1", "4.0", (0, 2, 3, 1), [1, 3, 4, 2]),  # the specification's example: W, X, Y, Z
        ("ambisonic 1+stereo", "6.0", (2, 3, 4, 5, 0, 1), [3, 4, 5, 6, 1, 2]),
        ("ambisonic 1+stereo", "6.0", (4, 5, 0, 1, 2, 3), [3, 4, 5, 6, 1, 2]),
    ],
)
def test_the_channel_map_puts_the_components_in_order(tmp_path, layout, coded, channel_map, heard):
    source = _ambisonic(tmp_path, "pcm_s16le", layout, coded)
    (box,) = _sa3d_boxes(source)
    patched = box[:12] + b"".join(number.to_bytes(4) for number in channel_map)
    source.write_bytes(source.read_bytes().replace(box, patched))
    copy(source, tmp_path / "out.mp4")
    assert heard_tones(read_audio(tmp_path / "out.mp4")[1]) == [{number} for number in heard]


def test_a_higher_order_is_reduced_to_the_first(tmp_path):
    notes = copy(_ambisonic(tmp_path, "pcm_s16le", "ambisonic 3", "9.1.6"), tmp_path / "out.mp4")
    assert heard_tones(read_audio(tmp_path / "out.mp4")[1]) == [{1}, {2}, {3}, {4}]
    assert "in ambisonic 1 instead of ambisonic 3" in " ".join(notes)


@pytest.mark.parametrize("suffix", [".mov", ".mkv"])
def test_other_containers_copy_the_channels_and_report_the_lost_layout(tmp_path, suffix):
    notes = copy(_ambisonic(tmp_path, "aac"), tmp_path / f"out{suffix}")
    assert heard_tones(read_audio(tmp_path / f"out{suffix}")[1]) == [{1}, {2}, {3}, {4}]
    assert f"{suffix} can't store its channel layout, ambisonic 1" in " ".join(notes)


def test_a_webm_gets_the_stereo_of_a_sound_field(tmp_path):
    notes = copy(_ambisonic(tmp_path, "aac"), tmp_path / "out.webm")
    assert heard_tones(read_audio(tmp_path / "out.webm")[1]) == [{1, 2}, {1, 2}]
    assert "in stereo instead of ambisonic 1" in " ".join(notes)


def _mpeg_crc(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte << 24
        for _ in range(8):
            crc = (crc << 1) ^ (0x104C11DB7 if crc >> 31 else 0)
    return crc.to_bytes(4)


@pytest.mark.parametrize("name", ["out.mp4", "out.mkv"])
def test_the_audio_description_of_dvb_is_a_second_track(tmp_path, name):
    source = tmp_path / "in.ts"
    maps = ["-map", "0", "-map", "1", "-map", "2", "-c:a", "aac", "-metadata:s:a:1", "language=eng"]
    ffmpeg(*PICTURE, *tones([5]), *tones([9]), *maps, str(source))
    # FFmpeg doesn't write the supplementary audio descriptor, so it replaces that of the language.
    data, language = source.read_bytes(), b"\x0a\x04eng\0"
    end = data.index(language) + len(language)
    table = data[data.rindex(b"\x02\xb0", 0, end) : end]
    patched = table.replace(language, b"\x7f\x04\x06\x06\0\0")
    source.write_bytes(data.replace(table + _mpeg_crc(table), patched + _mpeg_crc(patched)))
    notes = copy(source, tmp_path / name)
    assert [heard_tones(read_audio(tmp_path / name, track)[1]) for track in (0, 1)] == [[{5}], [{9}]]
    assert "supplements another, but players won't mix the two" in " ".join(notes)
