"""The built-in sky segmenter: what it finds, what it refuses, and its interface."""

from __future__ import annotations

import weakref
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import av
import cv2
import numpy as np
import pytest
from sky.corrections import Corrections, is_held_out
from sky.drawing import backdrop

from scenivid.errors import CheckpointError
from scenivid.perception.segmenter import Segmenter
from scenivid.perception.sky import WEIGHTS, SkySegmenter, network_size

ROOT = Path(__file__).resolve().parents[2]


@pytest.fixture(scope="module")
def segmenter():
    return SkySegmenter()


def first_frame(path):
    with av.open(str(path)) as file:
        return next(file.decode(video=0)).to_ndarray(format="rgb24") / np.float32(255)


@pytest.fixture(scope="module")
def city():
    """The example clip, which is not in the training data. Its horizon lies near half of the height."""
    return first_frame(ROOT / "examples" / "clip.mp4")


def test_it_finds_an_overcast_sky_and_leaves_out_the_tower_and_the_ground(segmenter, city):
    sky, sure, water = segmenter(city)
    assert sky.dtype == np.float32 and sky.shape == water.shape == (192, 352) and sure
    assert sky[:70, :100].min() > 0.5 and sky[:65, 170:].min() > 0.5
    assert sky[35:90, 132:144].max() < 0.5
    assert sky[105:].max() < 0.5 and sky[105:].mean() < 0.01 and water.max() < 0.5


def test_the_ground_alone_has_no_sky(segmenter, city):
    assert not segmenter(city[400:, 300:870]).sure


@pytest.mark.parametrize("colour", [(0, 0, 0), (1, 1, 1), (0.5, 0.5, 0.5), (0, 0.8, 0), (0, 0, 1)])
def test_a_fade_or_a_chroma_screen_has_no_sky(segmenter, colour):
    assert not segmenter(np.full((90, 160, 3), colour, np.float32)).sure


def test_a_result_depends_on_neither_earlier_nor_concurrent_calls(segmenter, city):
    images = [city[::4, ::4], city[::4, ::-4], city[::-4, ::4]]
    alone = [segmenter(image).sky for image in images]
    assert not np.array_equal(alone[0], alone[1])
    with ThreadPoolExecutor(3) as pool:
        together = [found.sky for found in pool.map(segmenter, images[::-1])]
    np.testing.assert_array_equal(together[::-1], alone)


@pytest.mark.parametrize("size", [(1, 1), (3000, 2)])
def test_any_size_gives_probabilities(segmenter, size):
    sky = segmenter(np.random.default_rng(0).random((*size, 3), np.float32)).sky
    assert sky.shape == network_size(*size) and sky.min() >= 0 and sky.max() <= 1


def test_the_cost_is_about_the_same_for_every_size_and_aspect_ratio():
    for height, width in np.random.default_rng(0).integers(1, 8000, (200, 2)):
        rows, columns = network_size(height, width)
        assert rows % 32 == columns % 32 == 0 and 55_000 < rows * columns < 80_000


@pytest.mark.parametrize("seed", range(4))
def test_a_mottled_backdrop_is_no_sky(segmenter, city, seed):
    rgb = backdrop(
        np.random.default_rng(seed), (180, 320), np.uint8(255 * cv2.resize(city[400:], (320, 180)))
    )
    assert not segmenter(rgb / np.float32(255)).sure


def test_the_weights_fit_in_three_megabytes():
    assert WEIGHTS.stat().st_size <= 3_000_000


def test_damaged_weights_are_reported_in_one_line(tmp_path):
    (tmp_path / "cut.safetensors").write_bytes(WEIGHTS.read_bytes()[:50_000])
    with pytest.raises(CheckpointError, match="reinstall scenivid"):
        SkySegmenter(tmp_path / "cut.safetensors")


@pytest.mark.parametrize(("folder", "fewest"), [("people/portraits", 30), ("things", 50)])
def test_held_out_portraits_and_things_before_walls_have_no_sky(segmenter, shared, folder, fewest):
    corrections, accepted = Corrections.read(), []
    for path in sorted(shared(folder).glob("*.jpg")):
        name = f"{path.parent.name}-{path.stem}"
        if is_held_out(name) and corrections.has_no_sky(name) and not corrections.is_unusable(name):
            accepted.append(segmenter(cv2.imread(str(path))[..., ::-1] / np.float32(255)).sure)
    assert len(accepted) > fewest and np.mean(accepted) <= 0.02


def test_only_the_latest_frame_shape_and_the_sizes_of_heads_stay_compiled(monkeypatch):
    compiled = []
    released = []

    class Network:
        def __init__(self, _, size):
            compiled.append((size, weakref.ref(self)))

        def create_infer_request(self):
            return self

        get_compiled_model = create_infer_request

        def release_memory(self):
            released.append(size)

        def infer(self, _):
            return np.zeros((2, 1))

    monkeypatch.setattr(Segmenter, "_compile", lambda *arguments: Network(*arguments))
    segmenter = Segmenter(WEIGHTS, "A test")
    for size in (192, 352), (96, 96), (256, 256), (96, 96), (352, 192), (352, 192):
        segmenter(np.zeros((*size, 3), np.float32))
    assert len(compiled) == 4
    assert released == [(192, 352), (256, 256), (352, 192), (352, 192)]
    assert [size for size, network in compiled if network()] == [(96, 96), (352, 192)]
