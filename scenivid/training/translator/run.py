"""`scenivid train translator`: photographs to anime scenes, semi-supervised (Scenimefy, ICCV 2023).

On one device or many (`accelerate launch -m scenivid train translator …`).
"""

from __future__ import annotations

import copy
import logging
from collections.abc import Callable, Mapping
from dataclasses import asdict, replace
from functools import partial
from pathlib import Path

import torch

from scenivid.machine.devices import resolve_device
from scenivid.perception.perceptual import unlearnt_distance
from scenivid.styles.checkpoint import ModelCard, load_checkpoint, save_checkpoint
from scenivid.styles.terms import non_commercial, terms
from scenivid.training.losses.feature_critic import FeatureCritic
from scenivid.training.losses.temporal import SyntheticMotion
from scenivid.training.run.loop import Progress, train
from scenivid.training.run.memory import estimate, leave_a_step, peak_bytes
from scenivid.training.run.missing import NOTHING, Coming, Needed, ask_for, look_for, name_missing
from scenivid.training.run.speed import Mixed
from scenivid.training.run.watchdog import translator_signs
from scenivid.training.translator.losses import discriminator_losses, generator_losses
from scenivid.training.translator.program import TranslatorProgram
from scenivid.training.translator.recipe import Images, Recipe, build, moment_of, open_sets, set_openers
from scenivid.training.translator.translation import Batch, Networks, translate
from scenivid.weights.catalogue import VGG16, VGG19

_log = logging.getLogger(__name__)


def describe(recipe: Recipe) -> str:
    """Sizes, parameters, steps and the memory that a step needs; builds nothing of size."""
    with torch.device("meta"):
        parts = build(replace(recipe, start=None), supervised=bool(recipe.pairs))
    joint = recipe.batch * recipe.accumulate
    return estimate(parts, peak_bytes(lambda: rehearse(recipe), resolve_device(recipe.device))) + (
        f"\n{recipe.run.steps:,} steps of {joint} images per process at {recipe.augment.size} px, "
        f"{recipe.run.steps * joint:,} images in total; supervised: {'yes' if recipe.pairs else 'no'}"
    )


def rehearse(recipe: Recipe) -> None:
    """A step with all that is kept in memory, for `memory.peak_bytes`."""
    parts = build(replace(recipe, start=None), supervised=bool(recipe.pairs))
    if recipe.weights.features:
        parts["critic"] = FeatureCritic.unlearnt(recipe.augment.size, recipe.features_side)
    images = [torch.empty(recipe.batch, 3, recipe.augment.size, recipe.augment.size) for _ in range(6)]
    networks = Networks(parts["g"], *map(parts.get, ("d", "d_pair", "heads", "heads_pair", "critic")))
    kept = copy.deepcopy(parts["g"]) if recipe.ema else None
    optimizers = [torch.optim.Adam(part.parameters(), recipe.learning_rate) for part in parts.values()]
    motion = (
        SyntheticMotion(images[0][:, :2], images[0][:, :1], images[0]) if recipe.weights.temporal else None
    )
    pair = (images[1], images[2]) if recipe.pairs else None
    batch = Batch(images[3], images[4], pair, motion, images[5] if motion else None, (0,), 0)
    weights, moment = recipe.weights, moment_of(recipe, 0)
    perceptual = unlearnt_distance(recipe.perceptual) if weights.perceptual else None
    cast = Mixed(torch.device("cpu"), recipe.precision).cast()
    leave_a_step(*optimizers)
    for optimizer in optimizers:
        optimizer.zero_grad(set_to_none=True)
    with cast:
        made = translate(networks.g, batch, weights)
        losses = discriminator_losses(networks, batch, made)
    if losses:
        torch.autograd.backward(list(losses.values()))
    with cast:
        losses = generator_losses(networks, batch, made, weights, recipe.contrast, moment, perceptual)
    torch.autograd.backward(losses["g"])
    for optimizer in optimizers:
        optimizer.step()
    del kept


STYLE = "style.safetensors"


def run(
    recipe: Recipe,
    out: Path,
    *,
    minutes: float | None = None,
    dry_run: bool = False,
    progress: Callable[[Progress], None] | None = None,
) -> Path:
    """Train, or go on training, and write `out`/style.safetensors: a style for `scenivid stylize`.

    Raises:
        DataError: a folder is missing or holds nothing usable.
        CheckpointError: `recipe.start` or a perceptual network can't be loaded.
        ConfigError: see `loop.train`.
        DependencyError: accelerate isn't installed.
    """
    style = out / STYLE
    if dry_run:
        plan(recipe)
        return style
    ask_for(weights_of(recipe))
    sets = open_sets(recipe)
    with TranslatorProgram(recipe, sets) as program:
        train(
            program,
            recipe,
            out,
            recipe.run,
            minutes=minutes,
            progress=progress,
            world=program.world,
            signs=translator_signs(recipe.contrast.places),
            export=lambda step: save_checkpoint(style, program.kept, card(recipe, step, sources(sets))),
        )
    return style


def plan(recipe: Recipe, coming: Coming = NOTHING) -> None:
    """What a dry run tells."""
    folders = {"photo": (recipe.photos,), "painting": (recipe.paintings,), "pair": recipe.pair_folders}
    for name, opened in set_openers(replace(recipe, in_memory=False)).items():
        items = look_for(f"{name}s", opened, *folders[name], coming=coming)
        if items is not None:
            items[0]
            _log.info("%s: %d", name, len(items))
    if recipe.start is not None:
        look_for("start", partial(load_checkpoint, recipe.start), recipe.start, coming=coming)
    name_missing(weights_of(recipe))
    _log.info("%s", describe(recipe))


def weights_of(recipe: Recipe) -> list[Needed]:
    """Published weights that the perceptual loss needs."""
    published = {"vgg19": VGG19, "lpips": VGG16}.get(recipe.perceptual)
    if published is None or not recipe.weights.perceptual:
        return []
    return [(published, recipe.perceptual_weights)]


def card(recipe: Recipe, steps: int, sources: tuple[str, ...] = ()) -> ModelCard:
    """What the style file says about itself.

    Args:
        sources: the folders trained on, for recipes that don't name their data.
    """
    params = recipe.lite if recipe.generator == "lite" else recipe.translator
    forbidden = non_commercial((one for one, _ in weights_of(recipe)), (*recipe.pair_folders, recipe.start))
    return ModelCard(
        name=recipe.name,
        architecture=recipe.generator,
        params=asdict(params),
        description="Photographs to painted scenes, trained semi-supervised as in Scenimefy (ICCV 2023).",
        **terms(recipe.licence, recipe.commercial_use, forbidden),
        data=recipe.data or sources,
        recipe=f"scenivid train translator, {steps} of {recipe.run.steps} steps, "
        f"{recipe.augment.size} px, seed {recipe.run.seed}",
    )


def sources(sets: Mapping[str, Images]) -> tuple[str, ...]:
    """Which folders a run learnt from, with counts, for a card whose recipe doesn't name its data."""
    return tuple(f"{len(items):,} {name}s, licence not given" for name, items in sets.items())
