"""Pairs are found by name, learnt in the time that is given, and kept as a style."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from paintings import repainted, save, scene

from scenivid.errors import ConfigError, DataError
from scenivid.styles import zoo
from scenivid.styles.checkpoint import read_card
from scenivid.training.learn.from_pairs import learn_style_from_pairs
from scenivid.training.learn.pairs import gather_pairs
from scenivid.training.learn.run import LearnSettings


def pairs_of(folder: Path, count: int = 2) -> tuple[Path, Path]:
    for number in range(count):
        picture = scene(number)
        save(picture, folder / "before" / f"shot-{number}.png")
        save(repainted(picture), folder / "after" / f"ShOt-{number}_00001_.png")
    return folder / "before", folder / "after"


def test_pairs_belong_together_by_name(tmp_path: Path) -> None:
    before, after = pairs_of(tmp_path, 3)
    save(scene(9), after / "other.png")
    pairs, notes = gather_pairs(before, after)
    assert len(pairs) == 3 and len(notes) == 1 and "other.png is left out" in notes[0]
    assert all(np.array_equal(pair.after, repainted(pair.before)) for pair in pairs)


def test_what_makes_no_pair_is_one_clear_line(tmp_path: Path) -> None:
    before, after = pairs_of(tmp_path)
    tall = save(scene(0)[:, 80:160], tmp_path / "tall.png")
    alien = save(repainted(scene(8)), tmp_path / "alien.png")
    for one, other, says in (
        (before / "shot-0.png", tall, "another aspect ratio"),
        (before / "shot-0.png", alien, "doesn't match"),
        (before, tmp_path / "nothing", "no such image or folder"),
        (before, alien, "matched by name"),
    ):
        with pytest.raises(DataError, match=says):
            gather_pairs(one, other)
    with pytest.raises(ConfigError, match="is an embedded style"):
        learn_style_from_pairs(before, after, LearnSettings("cel"))


def test_a_style_is_learnt_from_pairs_and_resumes(
    short_learning: None, own_home: None, tmp_path: Path
) -> None:
    settings, folders = LearnSettings("mine", minutes=0.001, out=tmp_path / "run"), pairs_of(tmp_path)
    learnt = learn_style_from_pairs(*folders, settings)
    assert "mine" in zoo.installed() and learnt.sheet.is_file() and learnt.usage.endswith("--style mine")
    card = read_card(learnt.path)
    assert card.architecture == "pyramid" and card.figures["steps"] == 1
    assert card.figures["psnr_learnt"] > card.figures["psnr_start"] + 6  # the LUT is fitted before any step
    assert learn_style_from_pairs(*folders, replace(settings, minutes=0.002)).figures["steps"] == 2
