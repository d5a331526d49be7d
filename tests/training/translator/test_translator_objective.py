"""The translator's objective: the paper's sum, each term switchable, shared passes like naive ones."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest
import torch
from naive_objective import naive_losses, naive_translate
from torch import Tensor
from toy_translator import max_difference, tiny

from scenivid.errors import ConfigError
from scenivid.training.recipe import load_recipe
from scenivid.training.translator.losses import generator_losses, term_weights
from scenivid.training.translator.program import TranslatorProgram
from scenivid.training.translator.recipe import Recipe, build_networks, open_sets, schedule_at
from scenivid.training.translator.translation import TranslatorBatch, TranslatorNetworks, translate


@pytest.mark.parametrize("generator", ["translator", "lite"])
def test_shared_passes_give_the_losses_and_gradients_of_naive_ones(data: Path, generator: str) -> None:
    recipe = tiny(data, f"generator={generator}", "weights.pair_l1=0.3", "weights.pair_edges=0.2")
    with TranslatorProgram(recipe, open_sets(recipe)) as program:
        batch = next(iter(program._batches(0)))
        schedule = schedule_at(recipe, 1)
        results = []
        for naive in (False, True):
            parameters = list(program.parts["g"].parameters())
            if naive:
                outputs = naive_translate(program.networks, batch, recipe.weights)
                losses = naive_losses(
                    program.networks, batch, outputs, recipe.weights, recipe.contrast, schedule
                )
            else:
                outputs = translate(program.networks.g, batch, recipe.weights)
                losses = generator_losses(
                    program.networks, batch, outputs, recipe.weights, recipe.contrast, schedule
                )
            gradients = torch.autograd.grad(losses["g"], parameters)
            results.append(({name: value.detach() for name, value in losses.items()}, gradients))
        (shared, ours), (plain, theirs) = results
        assert shared.keys() == plain.keys()
        for name in shared:
            assert float(shared[name]) == pytest.approx(float(plain[name]), abs=1e-5), name
        assert max_difference(ours, theirs) < 1e-3


def test_the_objective_is_the_weighted_sum_of_the_paper(data: Path) -> None:
    recipe = tiny(data, "weights.temporal=0", "weights.identity=0")
    with TranslatorProgram(recipe, open_sets(recipe)) as program:
        batch, schedule = next(iter(program._batches(0))), schedule_at(recipe, 3)
        outputs = translate(program.networks.g, batch, recipe.weights)
        actual = generator_losses(program.networks, batch, outputs, recipe.weights, recipe.contrast, schedule)
        losses = {name: value.detach() for name, value in actual.items()}
    fade = np.cos(np.pi / 4)  # second of two epochs
    expected = (
        losses["gan"]
        + 0.1 * (losses["hdce"] + losses["hdce_identity"]) / 2
        + 0.05 * losses["src"]
        + fade * (losses["pair_gan"] + 0.05 * losses["style_nce"])
    )
    assert float(losses["g"]) == pytest.approx(float(expected), abs=1e-5)


def test_official_compat_repeats_its_two_defects_and_nothing_else_does(data: Path) -> None:
    ours = load_recipe(Recipe, None, ["run.steps=20"])
    theirs = replace(ours, official_compat=True)
    for index, epoch in ((0, 1), (19, 20)):
        assert schedule_at(theirs, index).pair_weight == pytest.approx(1)
        assert schedule_at(ours, index).pair_weight == pytest.approx(np.cos(np.pi * (epoch - 1) / 40))
    assert term_weights(theirs.weights, schedule_at(theirs, 0))["style_nce"] == pytest.approx(0.0025)
    assert term_weights(ours.weights, schedule_at(ours, 0))["style_nce"] == pytest.approx(0.05)


def test_the_perceptual_network_sees_images_between_0_and_1(data: Path) -> None:  # defect 3
    recipe, observed = tiny(data, "weights.perceptual=1.0"), []

    def distance(image: Tensor, reference: Tensor) -> Tensor:
        observed.extend([image.detach(), reference])
        return (image - reference).abs().mean()

    parts = build_networks(recipe, supervised=False)
    with torch.no_grad():
        parts["g"].net.model[-2].bias.fill_(9.0)  # tanh says 1: white
        nets = TranslatorNetworks(parts["g"], parts["d"], None, parts["heads"], None)
        black = torch.zeros(1, 3, 32, 32)
        batch = TranslatorBatch(black, black, None, None, None, key=(0, 0), first=0)
        outputs = translate(nets.g, batch, recipe.weights)
        schedule = schedule_at(recipe, 0)
        actual = generator_losses(nets, batch, outputs, recipe.weights, recipe.contrast, schedule, distance)
    torch.testing.assert_close(observed[0], torch.ones_like(black), atol=1e-3, rtol=0)
    assert torch.equal(observed[1], black) and float(actual["perceptual"]) == pytest.approx(1, abs=1e-3)


def test_every_switch_goes_both_ways() -> None:  # defect 4
    switches = ("weights.hdce_identity", "augment.flip", "official_compat", "run.tensorboard")
    for switch in switches:
        actual = []
        for value in ("true", "false"):
            stored: Any = load_recipe(Recipe, None, [f"{switch}={value}"])
            for name in switch.split("."):
                stored = getattr(stored, name)
            actual.append(stored)
        assert actual == [True, False], switch


def test_the_first_steps_learn_exact_pairs_alone(data: Path) -> None:
    recipe = tiny(data, "pairs_first=1", "weights.pair_l1=1", "weights.pair_edges=1")
    with TranslatorProgram(recipe, open_sets(recipe)) as program:
        before = {name: [w.clone() for w in part.parameters()] for name, part in program.parts.items()}
        assert {"pair_l1", "pair_edges"} == {name for name in program.step(0) if name in vars(recipe.weights)}
        changed = {
            name for name, part in program.parts.items()
            if any(not torch.equal(a, b) for a, b in zip(before[name], part.parameters(), strict=True))
        }  # fmt: skip
        assert changed == {"g"}
        assert {"gan", "hdce", "pair_l1"} <= set(program.step(1))
    with pytest.raises(ConfigError, match="pairs_first"):
        open_sets(replace(recipe, pairs=None))
    with pytest.raises(ConfigError, match="pair_l1"):
        tiny(data, "pairs_first=1")


def test_what_has_no_weight_is_not_built(data: Path) -> None:
    recipe = tiny(data, "weights.style_nce=0", "weights.hdce=0", "weights.src=0")
    assert set(build_networks(recipe, supervised=True)) == {"g", "d", "d_pair"}
    alone = tiny(
        data, "pairs=none", "weights.temporal=0", "weights.identity=0", "weights.hdce_identity=false"
    )
    with TranslatorProgram(alone, open_sets(alone)) as program:
        assert set(program.parts) == {"g", "d", "heads"}
        assert not {"pair_gan", "hdce_identity", "temporal"} & set(program.step(0))
