"""Frames that are spread over a source. Each frame's grey level is its index."""

from fractions import Fraction

import av
import cv2
import numpy as np
import pytest
from PIL import Image

from scenivid.video.open import open_video
from scenivid.video.reading.settings import ReadSettings
from scenivid.video.sampling import read_frames, spread_frames

FRAMES = 240
GOP = 25
SIZE = 32, 48


def image(index):
    return np.full((*SIZE, 3), index, np.uint8)


def write_video(path):
    with av.open(str(path), "w") as file:
        options = {"g": str(GOP), "sc_threshold": "0", "crf": "1"}
        stream = file.add_stream("libx264", 24, options, width=SIZE[1], height=SIZE[0])
        for index in range(FRAMES):
            file.mux(stream.encode(av.VideoFrame.from_ndarray(image(index), "rgb24")))
        file.mux(stream.encode())


def write_source(path):
    if not path.suffix:
        path.mkdir()
        for index in range(FRAMES):
            cv2.imwrite(str(path / f"{index:03}.png"), image(index))
    elif path.suffix == ".webp":
        first, *rest = (Image.fromarray(image(index)) for index in range(FRAMES))
        first.save(path, save_all=True, append_images=rest, duration=40, lossless=True)
    else:
        write_video(path)


def sample(path, count, start=None):
    with open_video(path, start=start) as source:
        indices = spread_frames(source, count)
    return indices, dict(read_frames(source, indices, (16, 24), ReadSettings(), None))


@pytest.mark.parametrize("count", [3, 8])
@pytest.mark.parametrize("name", ["in.mp4", "in.mkv", "in.avi", "in.ts", "in.webp", "frames"])
def test_each_part_of_a_source_gives_its_frame_whatever_the_range_of_the_reader(tmp_path, name, count):
    write_source(tmp_path / name)
    indices, frames = sample(tmp_path / name, count, start=Fraction(5))
    assert [index * count // FRAMES for index in indices] == list(range(count))
    assert [frames[index].array.mean() for index in indices] == pytest.approx(indices, abs=1.5)
    assert {frame.array.shape for frame in frames.values()} == {(1, 3, 16, 24)}


def test_frames_that_are_far_apart_are_keyframes(tmp_path):
    write_video(tmp_path / "in.mp4")
    assert all(index % GOP == 0 for index in sample(tmp_path / "in.mp4", 3)[0])


def test_a_damaged_frame_is_left_out(tmp_path):
    write_source(tmp_path / "frames")
    (tmp_path / "frames" / "120.png").write_bytes(b"damaged")
    indices, frames = sample(tmp_path / "frames", 3)
    assert indices == [40, 120, 200] and list(frames) == [40, 200]
