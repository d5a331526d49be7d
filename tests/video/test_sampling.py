"""Frames that are spread over a source. Each frame's grey level is its index."""

import threading
from collections import Counter
from fractions import Fraction
from itertools import islice
from pathlib import Path

import av
import cv2
import numpy as np
import pytest
from PIL import Image

from scenivid.engine.analysis.later_frames import read_later_frames
from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.video.open import open_video
from scenivid.video.reading import pyav_reader
from scenivid.video.reading.settings import ReadSettings
from scenivid.video.sampling import read_frames, spread_frames

FRAMES = 240
GOP = 25
SIZE = 32, 48


def image(index):
    return np.full((*SIZE, 3), index, np.uint8)


def write_video(path, gop=GOP):
    with av.open(str(path), "w") as file:
        options = {"g": str(gop), "sc_threshold": "0", "crf": "1"}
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


@pytest.fixture
def decoded(monkeypatch):
    """How often the frame with each timestamp has been decoded."""
    counts = Counter()
    decode = pyav_reader.decode

    def count(*arguments):
        for frame in decode(*arguments):
            counts[frame.pts] += 1
            yield frame

    monkeypatch.setattr(pyav_reader, "decode", count)
    return counts


@pytest.mark.parametrize(("gop", "most"), [(FRAMES, 231), (100, 91 + 61 + 31), (GOP, 6 + 16 + 11 + 6)])
@pytest.mark.parametrize("name", ["in.mp4", "in.ts"])
def test_no_frame_is_decoded_twice_and_whole_gops_are_skipped(tmp_path, decoded, name, gop, most):
    write_video(tmp_path / name, gop)
    indices = [5, 90, 160, 230]
    with open_video(tmp_path / name) as source:
        frames = dict(read_frames(source, indices, SIZE, ReadSettings(), None))
    assert [frames[index].array.mean() for index in indices] == pytest.approx(indices, abs=1.5)
    assert max(decoded.values()) == 1 and len(decoded) <= most


def test_a_folder_is_not_listed_again(tmp_path, monkeypatch):
    write_source(tmp_path / "frames")
    with open_video(tmp_path / "frames") as source:
        monkeypatch.delattr(Path, "iterdir")
        assert list(dict(read_frames(source, [3, 100, 239], SIZE, ReadSettings(), None))) == [3, 100, 239]


def look_ahead(source, shots, length):
    """The grey levels of the frames after the first one of each shot."""
    later = read_later_frames(SourceAnalysis(source))
    times = [source.info.start + shot / source.info.rate_hz for shot in shots]
    return [[255 * frame.read().mean() for _, frame in islice(later(time), length)] for time in times]


SHOTS = [0, 4, 70, 71, 200, 237]
AFTER_SHOTS = [pytest.approx(list(range(shot + 1, FRAMES))[:8], abs=1.5) for shot in SHOTS]


@pytest.mark.parametrize("gop", [GOP, FRAMES])
def test_the_look_aheads_of_a_run_decode_no_frame_twice_and_end_with_it(tmp_path, decoded, gop):
    write_video(tmp_path / "in.mp4", gop)
    threads = set(threading.enumerate())
    with open_video(tmp_path / "in.mp4") as source:
        assert len(list(source.clips(FRAMES))) == 1
        decoded.clear()
        assert look_ahead(source, SHOTS, 8) == AFTER_SHOTS
        assert max(decoded.values()) == 1
        assert look_ahead(source, [200, 4], 8) == [AFTER_SHOTS[4], AFTER_SHOTS[1]]
    assert set(threading.enumerate()) <= threads


@pytest.mark.parametrize("name", ["in.mp4", "in.webp", "frames"])
def test_the_look_ahead_of_a_preview_leaves_nothing_open(tmp_path, name):
    write_source(tmp_path / name)
    threads = set(threading.enumerate())
    assert look_ahead(open_video(tmp_path / name), SHOTS, 8) == AFTER_SHOTS
    assert set(threading.enumerate()) <= threads
