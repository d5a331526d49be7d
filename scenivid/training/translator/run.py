"""`scenivid train translator`: photographs to anime scenes, semi-supervised (Scenimefy, ICCV 2023).

On one device or many (`accelerate launch -m scenivid train translator …`).
"""

from __future__ import annotations

import copy
import logging
from collections.abc import Callable, Container, Mapping, Sequence
from dataclasses import asdict, replace
from functools import partial
from pathlib import Path
from statistics import fmean

import torch

from scenivid.errors import count_noun
from scenivid.machine.devices import resolve_device
from scenivid.similarity.perceptual import untrained_distance
from scenivid.styles.checkpoint import ModelCard, load_checkpoint, save_checkpoint
from scenivid.styles.licensing import licence_fields, non_commercial
from scenivid.training.losses.feature_critic import FeatureCritic
from scenivid.training.losses.temporal import SyntheticMotion
from scenivid.training.run.acceleration import MixedPrecision
from scenivid.training.run.log import read_log
from scenivid.training.run.loop import Progress, train
from scenivid.training.run.memory import allocate_optimizer_state, format_estimate, peak_bytes
from scenivid.training.run.prerequisites import (
    RequiredWeights,
    fetch_weights,
    open_if_present,
    report_missing_weights,
)
from scenivid.training.run.watchdog import translator_criteria
from scenivid.training.translator.losses import discriminator_losses, generator_losses
from scenivid.training.translator.program import TranslatorProgram
from scenivid.training.translator.recipe import (
    Recipe,
    TrainingSet,
    build_networks,
    open_set,
    open_sets,
    schedule_at,
    set_folders,
)
from scenivid.training.translator.translation import TranslatorBatch, TranslatorNetworks, translate
from scenivid.weights.catalogue import VGG16, VGG19

_log = logging.getLogger(__name__)
STYLE_FILE = "style.safetensors"
_CHANCE_LOSS = 0.24
"""Lowest LSGAN loss that counts as chance level. A discriminator that always outputs ½ has 0.25."""
_FINAL_FRACTION = 0.1
"""Fraction of the steps, at the end of a run, over which that noisy loss is averaged."""


def describe(recipe: Recipe) -> str:
    """Summarise the parameter counts, steps and peak memory of a step, without allocating the networks."""
    with torch.device("meta"):
        parts = build_networks(replace(recipe, start=None), supervised=bool(recipe.pairs))
    per_step = recipe.batch * recipe.accumulate
    peak = peak_bytes(lambda: simulate_step(recipe), resolve_device(recipe.device))
    return format_estimate(parts, peak) + (
        f"\n{recipe.run.steps:,} steps of {per_step} images per process at {recipe.augment.size} px, "
        f"{recipe.run.steps * per_step:,} images in total; supervised: {'yes' if recipe.pairs else 'no'}"
    )


def simulate_step(recipe: Recipe) -> None:
    """Run one step with everything that training allocates, for `peak_bytes`."""
    parts = build_networks(replace(recipe, start=None), supervised=bool(recipe.pairs))
    if recipe.weights.features:
        parts["critic"] = FeatureCritic.untrained(recipe.augment.size, recipe.features_side)
    images = [torch.empty(recipe.batch, 3, recipe.augment.size, recipe.augment.size) for _ in range(6)]
    networks = TranslatorNetworks(**parts)
    ema = copy.deepcopy(parts["g"]) if recipe.ema else None
    optimizers = [torch.optim.Adam(part.parameters(), recipe.learning_rate) for part in parts.values()]
    motion = (
        SyntheticMotion(images[0][:, :2], images[0][:, :1], images[0]) if recipe.weights.temporal else None
    )
    pair = (images[1], images[2]) if recipe.pairs else None
    batch = TranslatorBatch(images[3], images[4], pair, motion, images[5] if motion else None, (0,), 0)
    weights, schedule = recipe.weights, schedule_at(recipe, 0)
    perceptual = untrained_distance(recipe.perceptual) if weights.perceptual else None
    cast = MixedPrecision(torch.device("cpu"), recipe.precision).cast()
    allocate_optimizer_state(*optimizers)
    for optimizer in optimizers:
        optimizer.zero_grad(set_to_none=True)
    with cast:
        outputs = translate(networks.g, batch, weights)
        losses = discriminator_losses(networks, batch, outputs)
    if losses:
        torch.autograd.backward(list(losses.values()))
    with cast:
        losses = generator_losses(networks, batch, outputs, weights, recipe.contrast, schedule, perceptual)
    torch.autograd.backward(losses["g"])
    for optimizer in optimizers:
        optimizer.step()
    del ema


def run(
    recipe: Recipe,
    out: Path,
    *,
    minutes: float | None = None,
    dry_run: bool = False,
    progress: Callable[[Progress], None] | None = None,
) -> Path:
    """Train or resume, and write `out`/style.safetensors: a style for `scenivid stylize`.

    Raises:
        DataError: a folder is missing or holds nothing usable.
        CheckpointError: `recipe.start` or a perceptual network can't be loaded.
        ConfigError: see `loop.train`.
        DependencyError: accelerate isn't installed.
    """
    style = out / STYLE_FILE
    if dry_run:
        plan(recipe)
        return style
    fetch_weights(weights_of(recipe))
    sets = open_sets(recipe)
    data = sources(sets)
    with TranslatorProgram(recipe, sets) as program:
        outcome = train(
            program,
            recipe,
            out,
            recipe.run,
            minutes=minutes,
            progress=progress,
            world=program.world,
            criteria=translator_criteria(recipe.contrast.places),
            export=lambda step: save_checkpoint(style, program.ema, model_card(recipe, step, data)),
        )
    if outcome.finished and program.world.rank == 0:
        warn_if_at_chance(read_log(out / "log.jsonl"))
    return style


def warn_if_at_chance(log: Sequence[Mapping[str, float]]) -> None:
    """Warn if the unpaired discriminator is no better than chance at the end of a run's log.

    This is not an error, because a generator that matches the paintings gives the same loss.
    """
    losses, lengths, previous = [], [], 0.0
    for line in log:
        if "d" in line and line["step"] > (1 - _FINAL_FRACTION) * log[-1]["step"]:
            losses.append(line["d"])
            lengths.append(line["step"] - previous)  # checkpoints split the logged intervals unevenly
        previous = line["step"]
    if losses and (loss := fmean(losses, lengths)) >= _CHANCE_LOSS:
        _log.warning(
            "the translator may be undertrained: if the images in its samples folder don't look like the "
            "paintings, train again with more steps or a larger batch (the discriminator's loss is %.3f, and "
            "chance level is 0.25)",
            loss,
        )


def plan(recipe: Recipe, pending: Container[Path] = ()) -> None:
    """Dry run: check the inputs, and log missing weights, the network sizes and the estimated memory."""
    for name, folders in set_folders(recipe).items():
        load = partial(open_set, replace(recipe, in_memory=False), name, folders)
        items = open_if_present(f"{name}s", load, *folders, pending=pending)
        if items is not None:
            items[0]
            _log.info("found %s", count_noun(len(items), name))
    if recipe.start is not None:
        open_if_present("start", partial(load_checkpoint, recipe.start), recipe.start, pending=pending)
    report_missing_weights(weights_of(recipe))
    _log.info("%s", describe(recipe))


def weights_of(recipe: Recipe) -> list[RequiredWeights]:
    """Published weights that the perceptual loss needs."""
    published = {"vgg19": VGG19, "lpips": VGG16}.get(recipe.perceptual)
    if published is None or not recipe.weights.perceptual:
        return []
    return [(published, recipe.perceptual_weights)]


def sources(sets: Mapping[str, TrainingSet]) -> tuple[str, ...]:
    """Describe the data sets and their sizes, for the model card of a recipe without `data`."""
    return tuple(f"{len(items):,} {name}s, licence not given" for name, items in sets.items())


def model_card(recipe: Recipe, steps: int, sources: tuple[str, ...] = ()) -> ModelCard:
    """Build the model card of the trained style.

    Args:
        sources: the folders trained on, for recipes that don't name their data.
    """
    params = recipe.lite if recipe.generator == "lite" else recipe.translator
    restricted = non_commercial(
        (weights for weights, _ in weights_of(recipe)), (*recipe.pair_folders, recipe.start)
    )
    return ModelCard(
        name=recipe.name,
        architecture=recipe.generator,
        params=asdict(params),
        description="Photographs to painted scenes, trained semi-supervised as in Scenimefy (ICCV 2023).",
        **licence_fields(recipe.licence, recipe.commercial_use, restricted),
        data=recipe.data or sources,
        recipe=f"scenivid train translator, {steps} of {recipe.run.steps} steps, "
        f"{recipe.augment.size} px, seed {recipe.run.seed}",
    )
