"""`styles learn --pairs`: pairs are matched by name, and the style is trained, installed and resumed."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from paintings import repainted, save, scene
from simulated_cuda.training import TrainingCuda

from scenivid.errors import ConfigError, DataError
from scenivid.styles import zoo
from scenivid.styles.checkpoint import read_card
from scenivid.training.learn.data import gather_pairs
from scenivid.training.learn.run import LearnSettings, learn_style_from_pairs

pytestmark = pytest.mark.torch


def pairs_of(folder: Path, count: int = 2) -> tuple[Path, Path]:
    for number in range(count):
        image = scene(number)
        save(image, folder / "before" / f"shot-{number}.png")
        save(repainted(image), folder / "after" / f"ShOt-{number}_00001_.png")
    return folder / "before", folder / "after"


def test_pairs_are_matched_by_name(tmp_path: Path) -> None:
    before, after = pairs_of(tmp_path, 3)
    save(scene(9), after / "other.png")
    pairs, notes = gather_pairs(before, after)
    assert len(pairs) == 3 and len(notes) == 1 and "other.png is left out" in notes[0]
    assert all(np.array_equal(pair.after, repainted(pair.before)) for pair in pairs)


def test_what_makes_no_pair_is_one_clear_line(tmp_path: Path) -> None:
    before, after = pairs_of(tmp_path)
    tall = save(scene(0)[:, 80:160], tmp_path / "tall.png")
    alien = save(repainted(scene(8)), tmp_path / "alien.png")
    for original, painting, message in (
        (before / "shot-0.png", tall, "another aspect ratio"),
        (before / "shot-0.png", alien, "doesn't match"),
        (before, tmp_path / "nothing", "no such image or folder"),
        (before, alien, "matched by name"),
    ):
        with pytest.raises(DataError, match=message):
            gather_pairs(original, painting)
    with pytest.raises(ConfigError, match="is a built-in style"):
        learn_style_from_pairs(before, after, LearnSettings("cel"))


def test_a_style_is_learned_from_pairs_and_resumes(
    short_learning: None, own_home: None, tmp_path: Path
) -> None:
    settings, folders = LearnSettings("mine", minutes=0.001, out=tmp_path / "run"), pairs_of(tmp_path)
    learned = learn_style_from_pairs(*folders, settings)
    assert zoo.find("mine").is_file() and learned.sheet.is_file() and learned.usage.endswith("--style mine")
    card = read_card(learned.path)
    assert card.architecture == "pyramid" and card.figures["steps"] == 1
    assert card.figures["psnr_learnt"] > card.figures["psnr_start"] + 6  # the LUT is fitted before any step
    with pytest.MonkeyPatch.context() as patch, TrainingCuda(patch).use():
        assert learn_style_from_pairs(*folders, replace(settings, minutes=0.002)).figures["steps"] == 2
