"""train/finetune_ablation.py, with mean colours in place of the published networks' embeddings."""

from __future__ import annotations

import pytest
from PIL import Image
from scripts import load_script

pytestmark = pytest.mark.torch


@pytest.fixture(scope="module")
def script():
    return load_script("train/finetune_ablation.py")


@pytest.mark.slow
def test_a_repeated_run_measures_the_networks_of_the_step_that_it_names(script, tmp_path, monkeypatch):
    for loader in ("load_clip", "load_dino"):
        monkeypatch.setattr(script, loader, lambda device: lambda images: images.mean((2, 3)))
    (tmp_path / "paintings").mkdir()
    Image.radial_gradient("L").save(tmp_path / "paintings" / "sun.png")
    experiment = script.Experiment(tmp_path / "paintings", tmp_path / "runs", pairs=2)
    first = script.train_and_measure(experiment, "unconstrained", 0, steps=1)
    later = script.train_and_measure(experiment, "unconstrained", 0, steps=2)
    assert script.measure_chance(experiment)["ssim"] < later["ssim"] < first["ssim"] < 1
    assert script.train_and_measure(experiment, "unconstrained", 0, steps=1) == first
    experiment.networks("unconstrained", 0, 1).unlink()
    with pytest.raises(SystemExit, match="already past step 1"):
        script.train_and_measure(experiment, "unconstrained", 0, steps=1)


def test_overrides_change_the_recipe_but_not_what_tells_the_runs_apart(script, tmp_path):
    experiment = script.Experiment(tmp_path, tmp_path, pairs=2, overrides=("gan.batch=2", "run.seed=7"))
    recipe = experiment.recipe({"run.seed": 1})
    assert (recipe.gan.batch, recipe.run.seed, recipe.images) == (2, 1, tmp_path)


def test_the_table_has_the_mean_and_the_range_of_the_seeds(script):
    seeds = [dict.fromkeys(script.COLUMNS, value) for value in (0.1, 0.2, 0.6)]
    row = script.format_table({"400": {"paper": seeds}}).splitlines()[-1]
    assert row == "| 400 | paper |" + " 0.30 (0.10-0.60) |" * len(script.COLUMNS)
