"""Pairs are found by name, learnt in the time that is given, and kept as a style."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from paintings import SMALL, Ticking, repainted, save, scene, ticking  # noqa: F401

from scenivid.errors import ConfigError, DataError
from scenivid.learn.few_shot import Pair, error_of, learn_pairs, nearest_style
from scenivid.learn.run import LearnSettings
from scenivid.painted.learn import learn_style_from_pairs
from scenivid.painted.pairs import gather_pairs
from scenivid.styles import zoo
from scenivid.styles.checkpoint import load_checkpoint, read_card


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


def test_learning_comes_nearer_and_stops_when_nothing_gains(ticking: Ticking) -> None:  # noqa: F811
    pair = Pair(scene(1), repainted(scene(1)))
    start = nearest_style([pair])
    net, steps = learn_pairs(start, [pair], 4.0, SMALL)
    assert 10 < steps < 20
    assert error_of(net, start.ink, pair) < 0.8 * error_of(start.net, start.ink, pair)
    assert learn_pairs(start, [pair], 100.0, replace(SMALL, look_every=2, gain=1.0))[1] < 10


def test_a_style_is_kept_and_the_minutes_hold(ticking: Ticking, tmp_path: Path) -> None:  # noqa: F811
    began = ticking.now
    settings = LearnSettings("mine", minutes=0.1, out=tmp_path / "run")
    learnt = learn_style_from_pairs(*pairs_of(tmp_path), settings, began)
    assert ticking.now - began < 6.5
    assert "mine" in zoo.installed() and learnt.sheet.is_file() and learnt.usage.endswith("--style mine")
    card = read_card(learnt.path)
    assert card.figures["psnr_learnt"] > card.figures["psnr_start"] + 1 and load_checkpoint(learnt.path)
    hurried = learn_style_from_pairs(*pairs_of(tmp_path), replace(settings, minutes=0.001))
    figures = read_card(hurried.path).figures  # the time was up before the first step
    assert figures["psnr_learnt"] > figures["psnr_start"]
