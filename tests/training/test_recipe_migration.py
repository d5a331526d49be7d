"""Recipes of the first release load, and mean what they meant."""

from __future__ import annotations

from pathlib import Path

import pytest

from scenivid.errors import ConfigError
from scenivid.styles.card import read_card
from scenivid.styles.lite.network import LiteParams
from scenivid.styles.paths import resolve_lite_path
from scenivid.training.finetune import run as finetune
from scenivid.training.flow import run as flow
from scenivid.training.lite import run as lite
from scenivid.training.pairs import run as pairs
from scenivid.training.recipe import load_recipe
from scenivid.training.stylegan import run as stylegan
from scenivid.training.translator import run as translator

pytestmark = pytest.mark.torch


def test_start_ema_and_precision_had_other_names() -> None:
    recipe = load_recipe(flow.Recipe, None, ["init=a.safetensors", "ema_decay=0.99", "bf16=false"])
    assert (recipe.start, recipe.ema, recipe.precision) == (Path("a.safetensors"), 0.99, "fp32")


def test_a_gans_average_halved_in_so_many_images_and_ada_was_diffaugment(tmp_path: Path) -> None:
    (tmp_path / "r.toml").write_text(
        'init = "g.pt"\n[gan]\nbatch = 8\naugment = "ada"\nema_images = 800\nbf16 = true\n'
    )
    recipe = load_recipe(stylegan.Recipe, tmp_path / "r.toml")
    assert recipe.start == Path("g.pt") and recipe.gan.precision == "bf16"
    assert recipe.gan.ema == 0.5 ** (8 / 800) and recipe.gan.augment == "adaptive-diffaugment"
    assert load_recipe(finetune.Recipe, None, ["gan.ema_images=2500"]).gan.ema == 0.5 ** (8 / 2500)
    assert load_recipe(stylegan.Recipe, None, ["gan.augment=ada"]).gan.augment == "ada"  # today's


def test_lite_styles_had_four_widths_and_twins() -> None:
    words = ["network.widths=[32, 64, 80, 80]", "twins=2", "reach=28", "crop=224", "balance_from=509"]
    recipe = load_recipe(lite.Recipe, None, words)
    assert recipe.network == LiteParams((64, 80, 80), head=32)
    assert (
        recipe.moved == 2 and recipe.motion.shift == 0.125 and recipe.motion.turn == lite.Recipe().motion.turn
    )
    assert load_recipe(translator.Recipe, None, ["lite.widths=[32,64,96,96]"]).lite.widths == (64, 96, 96)


def test_a_network_named_by_its_path_in_the_repository_is_found_in_any_installation(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    for named in ("scenivid/weights/aozora", "scenivid/weights/earlier/aozora-1"):
        actual = resolve_lite_path(Path(f"{named}.safetensors"))
        assert actual.is_file() and read_card(actual).architecture == "lite"
    for own in ("aozora.safetensors", "weights/aozora.safetensors", "scenivid/weights/mine.safetensors"):
        assert resolve_lite_path(Path(own)) == Path(own)


def test_diffusion_pairs_were_made_as_photo_said() -> None:
    recipe = load_recipe(pairs.Recipe, None, ["pairs=diffusion", "photo.strength=0.3", "photo.size=128"])
    assert recipe.pairs == "diffusers" and recipe.diffusion.kind == "img2img"
    assert (recipe.diffusion.model, recipe.diffusion.strength) == ("stabilityai/sd-turbo", 0.3)
    assert recipe.diffusion.side == recipe.photo.size == 128


def test_a_set_option_overrides_the_file_under_either_name(tmp_path: Path) -> None:
    (tmp_path / "old.toml").write_text('init = "file"')
    (tmp_path / "new.toml").write_text('start = "file"')
    for name in ("old", "new"):
        for word in ("init", "start"):
            recipe = load_recipe(flow.Recipe, tmp_path / f"{name}.toml", [f"{word}=words"])
            assert recipe.start == Path("words")


@pytest.mark.parametrize(
    ("words", "says"),
    [(["init=a", "start=b"], "former name of start"), (["gan.ema_images=many"], "has an invalid value"),
     (["gan.ema_images=0"], "has an invalid value"), (["gan=3"], "gan must be a table")],
)  # fmt: skip
def test_what_makes_no_sense_is_one_line(words: list[str], says: str) -> None:
    with pytest.raises(ConfigError, match=says):
        load_recipe(stylegan.Recipe, None, words)
