"""Tracks that FFmpeg can't describe are left out, and an iPhone's notes are few and in order."""

from fractions import Fraction

import av
import pytest
from identity import copy
from make_clips import AudioSpec, write_clip

import scenivid
from scenivid.video.writing.location import LOCATION_NOTE
from scenivid.video.writing.tracks.sample_entries import read_sample_entries

STEREO = AudioSpec(layout="stereo")
SPATIAL = AudioSpec(codec="alac", layout="stereo")
"""`_recording` relabels it as APAC, which FFmpeg can't encode."""


def _recording(folder, data_format=b"mebx", audio=(STEREO, SPATIAL)):
    """One second with a location, and a data track whose only sample lasts throughout."""
    plain = write_clip(folder / "plain.mp4", ticks=tuple(range(25)), audio_tracks=audio, matrix=1).path
    path = folder / "in.mp4"
    with av.open(str(plain)) as source, av.open(str(path), "w") as output:
        tracks = [output.add_stream_from_template(stream, opaque=True) for stream in source.streams]
        output.metadata["location"] = "+48.8577+002.2950/"
        data = output.add_data_stream("bin_data")
        data.time_base = Fraction(1, 1000)
        output.start_encoding()
        sample = av.Packet(b"orientation")
        sample.stream, sample.pts, sample.dts, sample.duration = data, 0, 0, 1000
        output.mux(sample)
        for packet in source.demux():
            if packet.size:
                packet.stream = tracks[packet.stream.index]
                output.mux(packet)
    path.write_bytes(path.read_bytes().replace(b"gpmd", data_format).replace(b"alac", b"apac"))
    return path


def _formats(path):
    return [entry.format for entry in read_sample_entries(path).values()]


@pytest.mark.parametrize("name", ["out.mov", "out.mp4"])
@pytest.mark.parametrize(("data_format", "kept"), [(b"mebx", []), (b"camm", []), (b"gpmd", [b"gpmd"])])
def test_a_data_track_is_whole_or_absent_and_ends_with_an_excerpt(tmp_path, name, data_format, kept):
    notes = copy(
        _recording(tmp_path, data_format, ()),
        tmp_path / name,
        strip_location=False,
        duration=Fraction(1, 5),
    )
    assert _formats(tmp_path / name) == [b"avc1", *kept]
    assert any("omitted" in note for note in notes) == (not kept)
    with av.open(str(tmp_path / name)) as result:
        assert result.duration == av.time_base // 5


@pytest.mark.parametrize("name", ["out.mov", "out.mp4"])
def test_the_location_comes_first_and_the_omitted_tracks_share_a_note(tmp_path, name):
    assert scenivid.stylize(
        _recording(tmp_path), tmp_path / name, style="none", strip_location=False
    ).notes == (
        LOCATION_NOTE,
        "1 spatial audio track and 1 camera metadata track omitted; the stereo audio is kept",
    )
    assert _formats(tmp_path / name) == [b"avc1", b"mp4a"]


def test_spatial_audio_alone_is_reported_as_lost(tmp_path):
    assert "has no audio" in " ".join(copy(_recording(tmp_path, audio=(SPATIAL,)), tmp_path / "out.mov"))


@pytest.mark.parametrize("strip", [False, True])
def test_python_logs_each_kept_location_once(tmp_path, caplog, strip):
    source, settings = _recording(tmp_path), scenivid.StylizeSettings("none", strip_location=strip)
    scenivid.stylize(source, tmp_path / "one.mp4", settings)
    list(scenivid.run_jobs([scenivid.Job(source, tmp_path / "two.mp4", settings)]))
    levels = [record.levelname for record in caplog.records if "strip_location=True" in record.message]
    assert levels == ([] if strip else ["WARNING"] * 2)
