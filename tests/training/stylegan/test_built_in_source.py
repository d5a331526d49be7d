"""The built-in StyleGAN2 is found by name, draws scenes, and restricts no licence."""

import logging
from pathlib import Path

import pytest

from scenivid.styles.licensing import non_commercial
from scenivid.training.chain.recipe import Recipe, preset, stage_recipes
from scenivid.training.finetune import run as finetune
from scenivid.training.pairs.recipe import input_paths
from scenivid.training.recipe import load_recipe
from scenivid.training.stylegan.network import BUILT_IN, find_checkpoint, load_generator
from scenivid.training.stylegan.realism import sample

pytestmark = pytest.mark.torch


def test_it_draws_varied_scenes_with_a_sky_above_the_ground():
    images = sample(load_generator(BUILT_IN), 0, 0, 32)
    top, bottom = images[..., :16, :].mean((1, 2, 3)), images[..., -16:, :].mean((1, 2, 3))
    assert (top > bottom).float().mean() > 0.8
    assert images.mean((1, 2, 3)).std() > 0.05


def test_a_file_of_that_name_comes_first_but_not_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    BUILT_IN.mkdir()
    assert find_checkpoint(BUILT_IN).is_file()
    BUILT_IN.rmdir()
    BUILT_IN.touch()
    assert find_checkpoint(BUILT_IN) == BUILT_IN


def test_the_quick_preset_starts_from_it_and_lacks_nothing(monkeypatch, caplog):
    stages = stage_recipes(load_recipe(Recipe, preset("quick")), Path("out"))
    assert tuple(stages) == ("finetune", "pairs", "translator", "lite")
    assert non_commercial((), input_paths(stages["pairs"])) == ()
    sizes = []
    monkeypatch.setattr(finetune, "plan_gan", lambda recipe, augment, *_: sizes.append(augment.size))
    with caplog.at_level(logging.WARNING):
        finetune.plan(stages["finetune"])
    assert sizes == [64] and not caplog.records
