"""The labels, views and training of the scene model (train/scene), and its measurement."""

from __future__ import annotations

import cv2
import numpy as np
import pytest
import torch
from scene import colours, masks, views
from scene.compiled import CompiledScene
from scene.labels import ANIMAL, BACKGROUND, CLOTHES, SKIN, THING, list_photographs, paint_instances
from scene.props import Props
from scene.train import DecoderProgram, Recipe
from scene_model import count_overlap

from scenivid.errors import DataError
from scenivid.perception.scene_layers import PATCH, decode
from scenivid.perception.scene_model import SceneClass
from scenivid.perception.segmenter import read_weights
from scenivid.styles.card import ModelCard
from scenivid.training.recipe import RunSettings


def figure():
    """Blue clothes with an arm of light skin, before a green wall."""
    label = np.full((views.SIDE, views.SIDE), BACKGROUND)
    label[70:210, 84:196] = CLOTHES
    label[112:168, 98:182] = SKIN
    palette = np.zeros((256, 3), np.uint8)
    palette[[BACKGROUND, CLOTHES, SKIN]] = (40, 140, 40), (30, 30, 160), (230, 180, 160)
    return palette[label], label


def shifted_figure(rng):
    shift = PATCH * rng.integers(-4, 5, 2)
    return tuple(np.roll(one, shift, (0, 1)) for one in figure())


def patch_colours(rgb):
    return rgb[::PATCH, ::PATCH].transpose(2, 0, 1)


def test_a_box_gives_a_mask_if_sam_is_sure_and_doubt_otherwise(tmp_path, monkeypatch):
    calls = []

    def cut_out(rgb, boxes, side):
        calls.append(boxes)
        logits = np.full((2, 100, 100), -9.0)
        logits[0, 10:40, 10:40] = 9
        return logits, np.array([0.9, 0.2])

    monkeypatch.setattr(masks, "cut_out", cut_out)
    rgb = np.zeros((100, 100, 3), np.uint8)
    boxes = [("cup", 0.6, 0.6, 0.8, 0.8), ("dog", 0, 0, 0.5, 0.5), ("chair", 0, 0, 1, 1)]
    for _ in range(2):
        label = paint_instances(rgb, masks.find_instances(rgb, boxes, tmp_path / "masks.npz"))
        assert label[25, 25] == ANIMAL
        assert label[70, 70] == BACKGROUND | THING
        assert label[90, 10] == BACKGROUND
    assert len(calls) == 1


def test_a_pasted_thing_is_labelled_where_it_is_seen(tmp_path):
    disc = cv2.circle(np.zeros((60, 60, 4), np.uint8), (30, 30), 28, (20, 20, 250, 255), -1)
    for kind in ("food", "things", "hands"):
        (tmp_path / kind).mkdir()
        cv2.imwrite(str(tmp_path / kind / "one.png"), disc)
    before, original = figure()
    with_thing = 0
    for seed in range(30):
        rgb, label = Props(tmp_path).paste(np.random.default_rng(seed), before, original)
        far = cv2.dilate(np.uint8((label != original) | (label == SKIN)), np.ones((35, 35), np.uint8)) == 0
        np.testing.assert_allclose(rgb[far], before[far], atol=1)
        with_thing += (label == THING).any()
        assert set(np.unique(label[label != original])) <= {THING, SKIN}
    assert with_thing >= 20  # the figure has no face, which is the place of a tenth


def test_clothes_get_the_colour_of_the_skin_and_nothing_else_does():
    before, label = figure()
    rgb = colours.match_clothes_to_skin(np.random.default_rng(0), before, label)
    np.testing.assert_allclose(rgb[90, 140], before[140, 140], rtol=0.2)
    np.testing.assert_array_equal(rgb[[10, 140], 140], before[[10, 140], 140])


def test_missing_photographs_are_reported(tmp_path):
    with pytest.raises(DataError, match="people/street"):
        list_photographs(tmp_path, tmp_path, "street")


def test_only_missing_features_are_written_and_they_are_the_same_again(tmp_path):
    paths = views.shard_paths(tmp_path, views.SHARD + 1, seed=0)
    views.write_shards(shifted_figure, patch_colours, paths, seed=0)
    second = paths[1].read_bytes()
    assert second != paths[0].read_bytes()
    paths[0].write_bytes(b"kept")
    paths[1].unlink()
    views.write_shards(shifted_figure, patch_colours, paths, seed=0)
    assert [path.read_bytes() for path in paths] == [b"kept", second]


def test_the_decoder_learns_and_its_export_labels_alike(tmp_path):
    paths = views.shard_paths(tmp_path, 1, seed=0)
    views.write_shards(shifted_figure, patch_colours, paths, seed=0)
    recipe = Recipe(RunSettings(steps=60), width=16, batch=2, learning_rate=0.02, warmup=5, dropout=0)
    program = DecoderProgram(recipe, paths)
    for index in range(recipe.run.steps):
        program.step(index)
    program.net.export(tmp_path / "net", ModelCard("test", "scene_model", "A test.", "Apache-2.0", "none"))
    exported = CompiledScene(decode, read_weights(tmp_path / "net"), allow_bf16=False)
    features = np.pad(patch_colours(figure()[0] / np.float32(255)), ((0, 0), (0, 8), (0, 8)), "edge")
    found = exported(features.transpose(1, 2, 0)).argmax(0)
    assert found[[2, 12, 20], 20].tolist() == [SceneClass.BACKGROUND, SceneClass.CLOTHES, SceneClass.SKIN]
    assert (found == program.net(torch.from_numpy(features)[None])[0].argmax(0).numpy()).mean() > 0.99


def test_a_pixel_counts_only_where_its_label_decides():
    label = np.array([SKIN, SKIN, SKIN | CLOTHES, CLOTHES])
    found = np.array([SceneClass.SKIN, SceneClass.HAIR, SceneClass.SKIN, SceneClass.SKIN])
    assert count_overlap(found, label)[:, SceneClass.SKIN].tolist() == [1, 1, 2]
