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


@pytest.fixture
def load_file(tmp_path):
    def load(cls, lines):
        (tmp_path / "stored.toml").write_text("\n".join(lines))
        return load_recipe(cls, tmp_path / "stored.toml")

    return load


def test_start_ema_and_precision_had_other_names(load_file):
    recipe = load_file(flow.Recipe, ["init='a.safetensors'", "ema_decay=0.99", "bf16=false"])
    assert (recipe.start, recipe.ema, recipe.precision) == (Path("a.safetensors"), 0.99, "fp32")


def test_a_gans_average_halved_in_so_many_images_and_ada_was_diffaugment(tmp_path, load_file):
    (tmp_path / "r.toml").write_text(
        'init = "g.pt"\n[gan]\nbatch = 8\naugment = "ada"\nema_images = 800\nbf16 = true\n'
    )
    recipe = load_recipe(stylegan.Recipe, tmp_path / "r.toml")
    assert recipe.start == Path("g.pt") and recipe.gan.precision == "bf16"
    assert recipe.gan.ema == 0.5 ** (8 / 800) and recipe.gan.augment == "adaptive-diffaugment"
    assert load_file(finetune.Recipe, ["gan.ema_images=2500"]).gan.ema == 0.5 ** (8 / 2500)
    assert load_file(stylegan.Recipe, ["gan.augment='ada'"]).gan.augment == "ada"  # today's


def test_lite_styles_had_four_widths_and_twins(load_file):
    words = ["network.widths=[32, 64, 80, 80]", "twins=2", "reach=28", "crop=224", "balance_from=509"]
    recipe = load_file(lite.Recipe, words)
    assert recipe.network == LiteParams((64, 80, 80), head=32)
    assert (
        recipe.moved == 2 and recipe.motion.shift == 0.125 and recipe.motion.turn == lite.Recipe().motion.turn
    )
    assert load_file(translator.Recipe, ["lite.widths=[32,64,96,96]"]).lite.widths == (64, 96, 96)


def test_a_network_named_by_its_path_in_the_repository_is_found_in_any_installation(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    for named in ("scenivid/weights/aozora", "scenivid/weights/earlier/aozora-1"):
        actual = resolve_lite_path(Path(f"{named}.safetensors"))
        assert actual.is_file() and read_card(actual).architecture == "lite"
    for own in ("aozora.safetensors", "weights/aozora.safetensors", "scenivid/weights/mine.safetensors"):
        assert resolve_lite_path(Path(own)) == Path(own)


def test_diffusion_pairs_were_made_as_photo_said(load_file):
    recipe = load_file(pairs.Recipe, ["pairs='diffusion'", "photo.strength=0.3", "photo.size=128"])
    assert recipe.pairs == "diffusers" and recipe.diffusion.kind == "img2img"
    assert (recipe.diffusion.model, recipe.diffusion.strength) == ("stabilityai/sd-turbo", 0.3)
    assert recipe.diffusion.side == recipe.photo.size == 128


def test_an_old_key_is_overridden_by_its_new_name_and_is_unknown_as_an_option(tmp_path: Path) -> None:
    (tmp_path / "old.toml").write_text('init = "file"')
    assert load_recipe(flow.Recipe, tmp_path / "old.toml", ["start=words"]).start == Path("words")
    with pytest.raises(ConfigError, match="unknown recipe key init"):
        load_recipe(flow.Recipe, None, ["init=words"])


@pytest.mark.parametrize(
    ("words", "says"),
    [(["init='a'", "start='b'"], "former name of start"), (["gan.ema_images='many'"], "has an invalid value"),
     (["gan.ema_images=0"], "has an invalid value"), (["gan=3"], "gan must be a table")],
)  # fmt: skip
def test_what_makes_no_sense_is_one_line(words, says, load_file):
    with pytest.raises(ConfigError, match=says):
        load_file(stylegan.Recipe, words)
