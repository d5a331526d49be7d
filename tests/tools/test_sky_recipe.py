"""The sky segmenter's recipe (train/sky) and its evaluation (eval/sky_segmenter.py)."""

from __future__ import annotations

import struct
from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np
import pytest
import torch
from open_data.qt_resources import resources
from sky import labels, samples
from sky.corrections import Corrections, is_held_out
from sky.dataset import WATER, Photo, read_marks
from sky_segmenter import summary

from scenivid.perception.segmenter import Segmenter, read_weights
from scenivid.perception.segmenter_tensors import log_probabilities
from scenivid.perception.sky import WEIGHTS
from scenivid.similarity.efficientnet import load_efficientnet
from scenivid.training.recipe import load_recipe
from scenivid.training.segmenter.network import SegmenterNetwork
from scenivid.training.segmenter.run import Recipe, run


def landscape(rng, horizon):
    """Blue sky above red noise."""
    rgba = np.full((240, 320, 4), (0, 0, 255, 0), np.uint8)
    rgba[horizon:] = 255, 0, 0, 255
    rgba[horizon:, :, 0] = rng.integers(150, 256, (240 - horizon, 320))
    return rgba


@pytest.fixture
def sampler(tmp_path, monkeypatch):
    monkeypatch.setattr(samples, "_TREES", 2)
    monkeypatch.setattr("sky.dataset.is_held_out", lambda name: False)
    rng = np.random.default_rng(0)
    for kind in ("busts", "heads", "figures", "outdoor", "indoor", "skylines"):
        (tmp_path / kind).mkdir()
        cv2.imwrite(str(tmp_path / kind / "cutout.png"), landscape(rng, 100))
    lake = landscape(rng, 100)
    lake[130:, :, 3] = WATER
    photos = [Photo("field", landscape(rng, 100)), Photo("rug", landscape(rng, 0)), Photo("lake", lake)]
    photos.append(Photo("heads-before-a-sky", landscape(rng, 100)))
    return samples.Sampler(photos, tmp_path)


@pytest.mark.parametrize(
    ("mark", "chance", "share"), [(None, 0.9, 0.5), (None, 0.4, None), (True, 0.1, 0.5), (False, 0.9, 0)]
)
def test_the_probe_decides_on_unmarked_images_and_leaves_out_doubtful_ones(tmp_path, mark, chance, share):
    rgba = landscape(np.random.default_rng(0), 120)
    cv2.imwrite(str(tmp_path / "a.jpg"), rgba[..., 2::-1])
    shares = np.eye(3, dtype=np.float32)[np.uint8(rgba[::8, ::8, 3] == 0)]
    image = labels.Image("everyday-a", tmp_path / "a.jpg", mark, ([1 - chance, chance], shares), shares)
    numbers = labels.label(image, (np.array, np.array), Corrections.read())
    assert numbers is None if share is None else np.mean(numbers == 1) == pytest.approx(share, abs=0.01)


def test_marks_are_read_and_a_fifth_of_the_everyday_photographs_is_held_out(tmp_path):
    with pytest.raises(SystemExit, match="CREDITS"):
        read_marks(tmp_path)
    (tmp_path / "CREDITS.tsv").write_text("name\tsky\na\tyes\nb\tno\nc\t\n")
    assert read_marks(tmp_path) == {"everyday-a": True, "everyday-b": False, "everyday-c": None}
    assert np.mean([is_held_out(f"everyday-{n}") for n in range(2000)]) == pytest.approx(0.2, abs=0.02)


def test_all_photographs_of_a_subject_fall_on_one_side_of_the_split():
    sides = [{is_held_out(f"things-toy{toy}-0{shot}") for shot in range(6)} for toy in range(20)]
    assert all(len(side) == 1 for side in sides) and set.union(*sides) == {False, True}


def test_the_example_clip_is_not_trained_on():
    assert Corrections.read().is_unusable("endless-sky-data-land-city14-sfiera")


def test_samples_are_seeded_and_come_with_and_without_sky(sampler):
    drawn = [sampler(np.random.default_rng(seed), (96, 128)) for seed in range(60)]
    assert all(sample.shape == (96, 128, 4) and sample.dtype == np.uint8 for sample in drawn)
    assert 0.3 < np.mean([sample[..., 3].min() < 128 for sample in drawn]) < 0.8
    np.testing.assert_array_equal(drawn[7], sampler(np.random.default_rng(7), (96, 128)))


def test_the_written_samples_suit_the_recipe(sampler, tmp_path):
    samples.write_samples(sampler, tmp_path / "samples", 4)
    recipe = load_recipe(Recipe, Path(samples.__file__).parents[1] / "recipes" / "sky.toml")
    recipe = replace(recipe, sources=(replace(recipe.sources[0], folder=tmp_path / "samples"),), batch=2)
    recipe = replace(recipe, start_from=WEIGHTS)
    assert run(recipe, tmp_path / "run", dry_run=True).name == WEIGHTS.name


def test_fine_tuning_starts_from_the_exported_predictions_and_refuses_a_narrower_decoder():
    network, arrays = SegmenterNetwork(load_efficientnet(), 4, (64, 64, 32, 24, 16)), read_weights(WEIGHTS)
    network.start_from(arrays)
    rgb = np.float32(landscape(np.random.default_rng(0), 30)[:64, :96, :3] / 255)
    with torch.no_grad():
        logits = network(torch.from_numpy(rgb).permute(2, 0, 1)[None] * 2 - 1)[0][:, :2]
    probabilities = log_probabilities(logits).exp()[0].permute(2, 0, 1)
    assert np.abs(probabilities.numpy() - Segmenter(WEIGHTS, "Testing")(rgb)).mean() < 0.01
    with pytest.raises(ValueError, match="wider"):
        SegmenterNetwork(load_efficientnet(), 3, (32, 32, 32, 16, 8)).start_from(arrays)


def test_false_and_found_skies_are_counted_apart():
    results = [(True, True), (True, True), (True, False), (False, True), (False, False)]
    assert summary(results) == "false skies: 1 of 2; real skies found: 2 of 3"


def test_a_qt_resource_file_is_unpacked_without_its_folders(tmp_path):
    name = "../a.jpg"
    tree = struct.pack(">IHII", 0, 2, 1, 1) + struct.pack(">IHII", 0, 0, 0, 0)
    contents, names = (
        struct.pack(">I", 4) + b"JPEG",
        struct.pack(">HI", len(name), 0) + name.encode("utf-16-be"),
    )
    header = b"qres" + struct.pack(">4I", 1, 20, 20 + len(tree), 20 + len(tree) + len(contents))
    (tmp_path / "a.rcc").write_bytes(header + tree + contents + names)
    assert list(resources(tmp_path / "a.rcc")) == [("a.jpg", b"JPEG")]
