"""`styles learn` with example images: the whole command, resuming, and runs of earlier releases."""

from __future__ import annotations

import os
import signal
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
import torch
from PIL import Image
from scenes import texture
from simulated_cuda.training import TrainingCuda
from small_runs import random_style
from torch import Tensor

from scenivid.errors import Cancelled, ConfigError, DataError
from scenivid.styles import zoo
from scenivid.styles.checkpoint import read_card
from scenivid.styles.lite.network import LiteParams
from scenivid.styles.paths import models_dir
from scenivid.training.learn.data import gather_data
from scenivid.training.learn.run import LearnSettings, learn_style
from scenivid.training.run.checkpoint import CHECKPOINT, read_checkpoint


def saved(image: Tensor, path: Path) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    pixels = (image[0].clamp(0, 1) * 255).round().byte().permute(1, 2, 0).numpy()
    Image.fromarray(np.ascontiguousarray(pixels)).save(path)
    return path


@pytest.fixture
def inputs(tmp_path: Path, short_learning: None, own_home: None) -> tuple[list[Path], LearnSettings]:
    """Two blue examples, three photographs, and the settings of a run that has time for one step."""
    tint = torch.tensor([0.1, 0.5, 1.0])[:, None, None]
    examples = [saved(tint * texture(96, 128, seed), tmp_path / f"look{seed}.png") for seed in (1, 2)]
    for seed in range(3):
        saved(texture(96, 128, 10 + seed), tmp_path / "photos" / f"{seed}.png")
    settings = LearnSettings("mine", 0.001, photos=tmp_path / "photos", licence="CC0", out=tmp_path / "run")
    return examples, settings


def step_of(settings: LearnSettings) -> int:
    return read_checkpoint(settings.folder / CHECKPOINT)["step"]


@pytest.mark.slow
def test_a_style_is_learned_and_kept_and_resumes_until_ctrl_c(
    inputs: tuple[list[Path], LearnSettings], caplog: pytest.LogCaptureFixture, tmp_path: Path
) -> None:
    examples, settings = inputs
    settings = replace(settings, start="aozora")
    with pytest.MonkeyPatch.context() as patch, TrainingCuda(patch).use():  # it resumes on the CPU
        learned = learn_style(examples, settings)
    card = read_card(learned.path)
    assert zoo.find("mine").is_file() and learned.usage.endswith("--style mine")
    assert card.architecture == "pyramid" and card.licence == "CC0"
    assert "look1.png, look2.png" in card.description and learned.sheet.is_file()
    assert card.figures["colour_distance_learnt"] < 0.7 * card.figures["colour_distance_start"]
    learn_style(examples, settings)
    assert "no training was done" in caplog.text and step_of(settings) == 1
    with pytest.raises(ConfigError, match="other images or options"):
        learn_style(examples[:1], settings)
    (models_dir() / "mine.safetensors").unlink()
    asked: list[float] = []

    def ctrl_c(done: float, total: float) -> None:
        if not asked:  # a second one wouldn't wait for the step
            asked.append(done)
            os.kill(os.getpid(), signal.SIGINT)

    moved = replace(settings, minutes=30, out=settings.folder.rename(tmp_path / "moved"))
    with pytest.raises(Cancelled, match="run the same command to resume"):
        learn_style(examples, moved, ctrl_c)
    assert zoo.find("mine").is_file() and step_of(moved) > 1


@pytest.mark.slow
def test_a_run_of_an_earlier_release_continues_with_its_style_as_the_teacher(
    inputs: tuple[list[Path], LearnSettings],
) -> None:
    examples, settings = inputs
    settings.folder.mkdir()
    lite = Path(random_style(settings.folder, LiteParams((16, 16, 16), (0, 0), (1,), (1, 0))))
    recipe = {"program": "learn", "pictures": [f"C:\\old\\{path.name}" for path in examples]}
    stopped = {"step": 40, "recipe": recipe, "state": {"clock": {"spent": 9.0}}, "rng": {}}
    torch.save(stopped, settings.folder / CHECKPOINT)
    before = lite.read_bytes()
    card = read_card(learn_style(examples, settings).path)
    assert card.architecture == "pyramid" and f"taught by {lite.name}" in card.recipe
    assert step_of(settings) == 41 and (settings.folder / "earlier" / lite.name).read_bytes() == before


@pytest.mark.slow
def test_the_default_keeps_the_drawing(inputs: tuple[list[Path], LearnSettings]) -> None:
    examples, settings = inputs
    with pytest.MonkeyPatch.context() as patch, TrainingCuda(patch).use():
        figures = learn_style(examples, settings).figures
    assert figures["start"] == "scene" and zoo.card_of("mine").drawing_lut
    assert figures["colour_distance_learnt"] < figures["colour_distance_start"]
    with pytest.raises(ConfigError, match="other images or options"):
        learn_style(examples[:1], settings)


def test_images_are_held_out_where_there_are_enough(tmp_path: Path) -> None:
    for seed in range(6):
        saved(texture(48, 64, seed), tmp_path / "looks" / f"{seed}.png")
        saved(texture(48, 80, seed), tmp_path / "photos" / f"{seed}.png")
    many = gather_data([tmp_path / "looks"], tmp_path / "photos", tmp_path / "run")
    assert many.held_out and len(many.held_out_examples) == 1 and len(many.examples) == 5
    assert not {entry.path for entry in many.photos} & {entry.path for entry in many.held_out_photos}
    few = gather_data([tmp_path / "looks" / "0.png"], tmp_path / "photos", tmp_path / "run")
    assert not few.held_out and "too few images to hold one out" in few.notes[0]


def test_a_clip_gives_its_frames(tmp_path: Path, clip: Path) -> None:
    example = saved(texture(48, 64), tmp_path / "a.png")
    data = gather_data([example], clip, tmp_path / "frames")
    assert data.clip == clip and 4 <= len(data.photos) + len(data.held_out_photos) <= 11


def test_what_cannot_be_learned_is_one_clear_error(tmp_path: Path) -> None:
    example = saved(texture(48, 64), tmp_path / "a.png")
    (tmp_path / "text.png").write_text("no picture")
    with pytest.raises(ConfigError, match="is a built-in style: choose another"):
        learn_style([example], LearnSettings("aozora", out=tmp_path / "run"))
    with pytest.raises(ConfigError, match="is not a valid model name"):
        learn_style([example], LearnSettings("a/b", out=tmp_path / "run"))
    with pytest.raises(ConfigError, match="unknown style"):
        learn_style([example], LearnSettings("mine", start="nowhere", out=tmp_path / "run"))
    with pytest.raises(ConfigError, match="minutes must be above 0"):
        LearnSettings("mine", minutes=0)
    for path, message in (
        (tmp_path / "none.png", "no such image"),
        (tmp_path / "text.png", "can't be decoded"),
    ):
        with pytest.raises(DataError, match=message):
            learn_style([path], LearnSettings("mine", out=tmp_path / "run"))
    with pytest.raises(DataError, match="no such folder or video"):
        learn_style([example], LearnSettings("mine", photos=tmp_path / "nowhere", out=tmp_path / "run"))
