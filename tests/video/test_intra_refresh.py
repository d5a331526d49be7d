"""With H.264's intra refresh, every seek gives the frames of decoding from the beginning."""

from fractions import Fraction

import av
import cv2
import numpy as np
import pytest

from scenivid.video.open import open_video, probe, scan_video
from scenivid.video.reading.settings import ReadSettings
from scenivid.video.sampling import read_frames
from scenivid.video.seek import seek_frame

FRAMES = 72
SIZE = 48, 96
PERIOD = 8


def write_pan(path, parameters="intra-refresh=1:bframes=0"):
    """The texture moves against the refresh, so that its predictions reach into what isn't refreshed yet."""
    texture = cv2.resize(np.random.default_rng(0).integers(0, 256, (12, 100, 3), np.uint8), (400, SIZE[0]))
    with av.open(str(path), "w") as file:
        options = {"x264-params": f"keyint={PERIOD}:scenecut=0:{parameters}"}
        stream = file.add_stream("libx264", 25, options, width=SIZE[1], height=SIZE[0])
        for index in range(FRAMES):
            image = np.ascontiguousarray(texture[:, 3 * index :][:, : SIZE[1]])
            file.mux(stream.encode(av.VideoFrame.from_ndarray(image, "rgb24")))
        file.mux(stream.encode())
    return path


@pytest.mark.parametrize("name", ["in.mp4", "in.mkv", "in.ts"])
def test_excerpts_samples_and_single_frames_are_those_of_the_whole_video(tmp_path, name):
    path = write_pan(tmp_path / name)
    with open_video(path) as source:
        (whole,) = source.clips(FRAMES)
    for index in range(55, FRAMES, 4):
        start = Fraction(index, 25)
        with open_video(path, start=start) as excerpt:
            first = next(excerpt.clips(1))
        sample = dict(read_frames(source, [0, index], SIZE, ReadSettings(), None))[index]
        for clip in (first, sample, seek_frame(probe(path), start) or first):
            assert np.array_equal(clip.array[0], whole.array[index])


@pytest.mark.parametrize("name", ["in.mp4", "in.ts"])
@pytest.mark.parametrize(
    ("parameters", "keys"), [("intra-refresh=1:slices=3", 1), ("open-gop=1:slices=3", FRAMES // PERIOD)]
)
def test_only_keyframes_without_prediction_are_seek_points(tmp_path, name, parameters, keys):
    assert len(scan_video(write_pan(tmp_path / name, parameters)).timeline.keys) == keys


def test_a_recording_that_begins_at_a_recovery_point_is_not_damaged(tmp_path):
    with av.open(str(write_pan(tmp_path / "whole.mkv"))) as whole, av.open(tmp_path / "in.mkv", "w") as cut:
        stream = cut.add_stream_from_template(whole.streams.video[0])
        for packet in list(whole.demux())[PERIOD:FRAMES]:
            packet.stream = stream
            cut.mux(packet)
    with open_video(tmp_path / "in.mkv") as reader:
        assert len(list(reader.clips(1))) == reader.frames >= FRAMES - 2 * PERIOD
        assert not reader.frames_lost
