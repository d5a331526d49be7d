"""A repeated command notices that its images have changed, and still resumes the runs of earlier releases."""

import hashlib
import json
import shutil
from dataclasses import replace

import pytest
import torch
from small_photos import make_photos

from scenivid.errors import ConfigError, DataError
from scenivid.training.chain import run as chain
from scenivid.training.chain.recipe import Recipe, stage_recipes
from scenivid.training.data.images import scan
from scenivid.training.learn.folder import RunFolder
from scenivid.training.run.image_record import record_images
from scenivid.training.run.saved_recipe import to_toml


@pytest.fixture
def recipe(tmp_path):
    return Recipe(photos=make_photos(tmp_path / "photos", 1), anime=make_photos(tmp_path / "anime", 2))


@pytest.mark.parametrize("is_recorded", [True, False])
def test_a_chain_refuses_other_images_and_accepts_a_copy(recipe, tmp_path, caplog, is_recorded):
    stage, folder = stage_recipes(recipe, tmp_path)["finetune"], tmp_path / "finetune"
    folder.mkdir()
    (folder / "recipe.toml").write_text(to_toml(stage))
    (folder / "log.jsonl").write_text('{"step": 1}')
    if is_recorded:
        record_images(stage, folder, 0, 1)
    other = make_photos(tmp_path / "other", 3)
    with pytest.raises(ConfigError, match="finetune was trained on other images"):
        chain.run(replace(recipe, anime=other), tmp_path, dry_run=True)
    copy = shutil.copytree(recipe.anime, tmp_path / "copy")
    chain._check_images(replace(recipe, anime=copy, photos=other), tmp_path, True)  # no stage has read photos
    assert ("assumed to be unchanged" in caplog.text) != is_recorded
    shutil.copy(other / "2.png", recipe.anime / "0.png")
    with pytest.raises(ConfigError, match="other images"):
        chain._check_images(recipe, tmp_path, True)


def test_a_single_program_takes_new_images_only_if_it_has_steps_left(recipe, tmp_path, caplog):
    stage = replace(recipe.style, photos=recipe.anime)
    record_images(stage, tmp_path, 0, 5)
    record_images(stage, tmp_path, 5, 5)
    (recipe.anime / "0.png").unlink()
    with pytest.raises(ConfigError, match="other images"):
        record_images(stage, tmp_path, 5, 5)
    record_images(stage, tmp_path, 5, 9)
    assert "steps 1 to 5 were trained on the earlier ones" in caplog.text


def test_styles_learn_resumes_a_run_that_began_without_the_linked_images(recipe, tmp_path):
    contents = sorted(2 * [hashlib.sha256(file.read_bytes()).hexdigest() for file in recipe.anime.iterdir()])
    digest = hashlib.sha256(repr((contents, ())).encode()).hexdigest()[:20]  # as in 1.4.0
    (tmp_path / "learn.json").write_text(json.dumps({"inputs": digest, "minutes": 3}))
    torch.save(
        {"step": 1, "recipe": {"program": "style"}, "state": {}, "rng": {}}, tmp_path / "checkpoint.pt"
    )
    (recipe.anime / "link").symlink_to(recipe.photos, target_is_directory=True)
    inputs = scan(recipe.anime)
    assert RunFolder(tmp_path, inputs, (), 0).minutes == 3


@pytest.mark.parametrize(
    ("text", "message"),
    [('{"inputs": "1', "can't be read"), ("[]", "can't be read"), ('{"version": 99}', "newer scenivid")],
)
def test_styles_learn_refuses_a_state_that_it_cannot_read(tmp_path, text, message):
    (tmp_path / "mine.safetensors").touch()
    (tmp_path / "learn.json").write_text(text)
    with pytest.raises(DataError, match=message):
        RunFolder(tmp_path, [], (), 0)


@pytest.mark.parametrize("text", ["", '{"photos": "1', "[]"])
def test_a_damaged_record_of_images_is_reported_and_kept(tmp_path, text):
    (tmp_path / "images.json").write_text(text)
    with pytest.raises(DataError, match=r"images\.json can't be read"):
        record_images(None, tmp_path, 5, 9)
    assert (tmp_path / "images.json").read_text() == text
