"""`scenivid train style`: resuming, the file that it writes, and the built-in recipes."""

from __future__ import annotations

import logging
from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np
import pytest
import torch

from scenivid.errors import ConfigError
from scenivid.styles.checkpoint import load_checkpoint
from scenivid.styles.paths import built_in_dir
from scenivid.styles.pyramid.params import PyramidParams
from scenivid.training.recipe import RunSettings, load_recipe
from scenivid.training.style import procedural
from scenivid.training.style.program import Student
from scenivid.training.style.recipe import Emphasis, Recipe
from scenivid.training.style.run import run

RECIPES = Path(__file__).resolve().parents[3] / "train" / "recipes"


@pytest.fixture
def recipe(tmp_path, monkeypatch):
    monkeypatch.setattr(procedural, "paint", lambda _, rgb, __: np.pad(rgb, ((0, 0), (0, 0), (0, 2))))
    (tmp_path / "photos").mkdir()
    for number in range(3):
        blocks = np.random.default_rng(number).integers(0, 255, (6, 6, 3), np.uint8)
        cv2.imwrite(str(tmp_path / "photos" / f"{number}.png"), cv2.resize(blocks, (120, 100)))
    settings = RunSettings(steps=2, sample_every=0, tensorboard=False)
    return Recipe(run=settings, photos=tmp_path / "photos", size=80, heads=1, clutter=0, crop=48, batch=1)


def with_steps(recipe, steps):
    return replace(recipe, run=replace(recipe.run, steps=steps))


def weights_of(path):
    return torch.nn.utils.parameters_to_vector(load_checkpoint(path)[0].parameters())


def test_a_resumed_run_learns_what_an_unbroken_one_does(recipe, tmp_path):
    begun = weights_of(run(with_steps(recipe, 3), tmp_path / "a"))
    resumed, unbroken = (weights_of(run(with_steps(recipe, 6), tmp_path / name)) for name in "ab")
    assert torch.equal(resumed, unbroken) and not torch.equal(resumed, begun)


def test_the_post_processing_can_change_without_training_again(recipe, tmp_path):
    run(recipe, tmp_path / "run")
    changed = replace(recipe, ink=0.1, grade=replace(recipe.grade, curve=(0.1, 0.9)), name="mine")
    network, card = load_checkpoint(run(changed, tmp_path / "run"))
    assert (card.name, card.ink, network.params.look) == ("mine", 0.1, changed.grade)
    assert "from scratch, 2 steps" in card.recipe and network.params.spans


def test_a_dry_run_gives_the_size_and_writes_nothing(recipe, tmp_path, caplog):
    with caplog.at_level(logging.INFO, "scenivid"):
        run(recipe, tmp_path / "run", dry_run=True)
    assert "82,782 parameters" in caplog.text and not (tmp_path / "run").exists()


@pytest.mark.parametrize(
    "setting", ["crop=100", "crop=320", "name=a/b", "ink=2", "brush.radius=0", "heads=0"]
)
def test_impossible_settings_are_refused(setting):
    with pytest.raises(ConfigError):
        load_recipe(Recipe, None, [setting])


def test_a_student_begins_as_the_style_that_it_fine_tunes():
    weights = load_checkpoint(built_in_dir() / "cel.safetensors")[0].state_dict()
    student, emphasis = Student(PyramidParams()), Emphasis(2, 3, 4, 5, 6)
    student.load_exported(weights, emphasis)
    torch.testing.assert_close(student.export_weights(emphasis), weights)


@pytest.mark.parametrize("name", ["aozora", "cel", "gouache"])
def test_the_recipe_of_a_built_in_style_has_its_size_and_post_processing(name):
    network, card = load_checkpoint(built_in_dir() / f"{name}.safetensors")
    recipe, params = load_recipe(Recipe, RECIPES / f"{name}.toml"), network.params
    assert (params.look, card.ink, card.inference_size) == (recipe.grade, recipe.ink, recipe.paint)
    assert (params.shading, params.patches, params.widths) == (
        recipe.shading,
        recipe.patch_strength,
        recipe.widths,
    )
