"""A result's timecode names the same moment as that of its source, at whatever rate that counts."""

from fractions import Fraction

import av
import numpy as np
import pytest

import scenivid
from scenivid.video.writing.tracks.sample_entries import read_sample_entries
from scenivid.video.writing.tracks.timecode import Timecode

NTSC = Fraction(30000, 1001)


@pytest.mark.parametrize(
    ("begin", "frames", "rate", "shown"),
    [
        ("10:00:00:00", 25 * 61, Fraction(25), "10:01:01:00"),
        ("00:00:59;29", 1, NTSC, "00:01:00;02"),
        ("00:09:59;29", 1, NTSC, "00:10:00;00"),
        ("00:00:00;00", 17982, NTSC, "00:10:00;00"),
        ("00:01:59;59", 1, 2 * NTSC, "00:02:00;04"),
        ("23:59:59:24", 1, Fraction(25), "00:00:00:00"),
        ("23:59:59;29", 1, NTSC, "00:00:00;00"),
        ("10:00:00:110", 5, Fraction(120), "10:00:00:115"),
    ],
)
def test_a_timecode_counts_frames(begin, frames, rate, shown):
    assert str(Timecode.parse(begin, rate).advance(frames / rate, rate, keeps_rate=True)) == shown


def _recording(path, timecode, rate, step, missing):
    """Twelve frames, of which the timecode track counts every `step`-th."""
    with av.open(str(path), "w") as file:
        stream = file.add_stream("mpeg4", rate / step, width=32, height=32, time_base=1 / rate)
        stream.metadata["timecode"] = timecode
        for number in sorted(set(range(12)) - set(missing)):
            frame = av.VideoFrame.from_ndarray(np.full((32, 32, 3), 20 * number, np.uint8))
            frame.pts, frame.time_base = number, 1 / rate
            for packet in stream.encode(frame):
                packet.duration = 1
                file.mux(packet)
    return path


def _read_timecode(path):
    """Its text, and the rate of its track."""
    with av.open(str(path)) as file:
        tags = {name.lower(): text for name, text in file.streams.video[0].metadata.items()}
        rates = [read_sample_entries(path)[stream.id].timecode_rate_hz for stream in file.streams.data]
    return tags["timecode"], *rates


@pytest.mark.parametrize(
    ("source", "output", "start", "expected"),
    [
        (("10:00:00:20", Fraction(50), 2, []), "out.mov", None, ("10:00:00:20", 25)),
        (("10:00:00:20", Fraction(50), 2, []), "out.mp4", "4f", ("10:00:00:22", 25)),
        (("10:00:00:20", Fraction(50), 2, []), "out.mov", "3f", ("10:00:00:43", 50)),
        (("10:00:00:20", Fraction(50), 2, []), "out.mkv", None, ("10:00:00:40",)),
        (("01:00:59;29", 2 * NTSC, 2, []), "out.mov", "3f", ("01:01:00;05", 2 * NTSC)),
        (("16:37:10;20", NTSC, 1, [3, 4]), "out.mov", None, ("16:37:10;20", NTSC)),
        (("16:37:10:20", Fraction(30), 1, [3, 4]), "out.mp4", "0.1", ("16:37:10:25", 30)),
        (("10:00:00:020", Fraction(120), 1, []), "out.mov", "6f", ("10:00:00:026", 120)),
    ],
)
def test_the_timecode_names_the_first_frame_of_the_result(tmp_path, source, output, start, expected):
    recording = _recording(tmp_path / "in.mov", *source)
    scenivid.stylize(recording, tmp_path / output, style="none", start=start)
    assert _read_timecode(tmp_path / output) == expected


def test_prores_with_a_timecode_of_another_rate_still_declares_its_alpha(tmp_path):
    recording = _recording(tmp_path / "in.mov", "10:00:00:20", Fraction(50), 2, [])
    scenivid.stylize(recording, tmp_path / "out.mov", style="none", codec="prores", pixel_format="yuva444p10")
    assert _read_timecode(tmp_path / "out.mov") == ("10:00:00:20", 25)
    assert read_sample_entries(tmp_path / "out.mov")[1].body[74:76] == (32).to_bytes(2)  # its depth
