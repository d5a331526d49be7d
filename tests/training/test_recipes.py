"""Every recipe in train/recipes is one that its program accepts."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from scenivid.training.chain.recipe import Recipe as Chain
from scenivid.training.chain.recipe import preset
from scenivid.training.data.augment import Augment
from scenivid.training.programs import program_of
from scenivid.training.recipe import RunSettings, load_recipe, tomllib

pytestmark = pytest.mark.torch
RECIPES = sorted((Path(__file__).resolve().parents[2] / "train" / "recipes").glob("*.toml"))


@pytest.mark.parametrize("path", RECIPES, ids=lambda path: path.name)
def test_recipe_is_accepted_by_its_program(path: Path) -> None:
    program = tomllib.loads(path.read_text(encoding="utf-8"))["program"]
    module = program_of(program)
    recipe = load_recipe(module.Recipe, path)
    assert recipe.program == program and isinstance(recipe.run, RunSettings)


def test_the_paper_and_the_tiny_chain_are_complete() -> None:
    names = {path.stem for path in RECIPES}
    stages = ("stylegan", "finetune", "pairs", "translator")
    assert {f"{size}-{stage}" for size in ("paper", "tiny") for stage in stages} <= names


def test_the_readme_names_recipes_that_exist() -> None:
    text = (RECIPES[0].parents[1] / "README.md").read_text(encoding="utf-8")
    named = set(re.findall(r"([\w-]+)\.toml", text)) - {"FILE", "recipe"}
    assert named and named <= {path.stem for path in RECIPES}


def test_the_papers_translator_is_the_default_of_the_program() -> None:
    module = program_of("translator")
    path = next(path for path in RECIPES if path.name == "paper-translator.toml")
    recipe, default = load_recipe(module.Recipe, path), module.Recipe()
    for name in ("generator", "translator", "weights", "contrast", "epochs", "batch", "betas"):
        assert getattr(recipe, name) == getattr(default, name), name
    assert recipe.run.steps == default.run.steps == 20 * 90_000


def test_the_papers_images_are_neither_cut_closer_nor_its_pairs_mirrored() -> None:
    module = program_of("translator")
    recipe = load_recipe(
        module.Recipe, next(path for path in RECIPES if path.name == "paper-translator.toml")
    )
    for held in (recipe, load_recipe(Chain, preset("paper")).translator):
        assert held.augment == Augment(256, 1.0, 1.0, flip=True)
        assert held.pair_augment == Augment(256, 1.0, 1.0, flip=False)
