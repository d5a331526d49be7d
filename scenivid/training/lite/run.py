"""`scenivid train lite`: trains a lite network on photographs and the procedural painter's versions of them.

Colours and lines are supervised by these pairs, a temporal loss makes the network equivariant to motion and
robust to noise, and a perceptual loss preserves content. The optional unsupervised losses are a discriminator
against real, unpaired paintings, and contrastive losses. A network with a strength input also learns the
painter's results at lower strengths.
"""

from __future__ import annotations

import copy
import logging
import time
from collections.abc import Callable, Container
from dataclasses import asdict
from functools import partial
from pathlib import Path

import torch
from torch import Tensor

from scenivid.errors import ConfigError
from scenivid.machine.devices import resolve_device
from scenivid.similarity.efficientnet import EfficientNetLite0
from scenivid.styles.checkpoint import ModelCard, load_checkpoint, save_checkpoint
from scenivid.styles.licensing import licence_fields, non_commercial
from scenivid.styles.lite.network import Lite
from scenivid.styles.paths import resolve_lite_path
from scenivid.training.data.images import scan
from scenivid.training.lite.losses import crop_margin
from scenivid.training.lite.program import LiteProgram
from scenivid.training.lite.recipe import Recipe
from scenivid.training.painter.pairs import PairStore, StyleTeacher, paint_all
from scenivid.training.painter.styles import painter_style
from scenivid.training.run.acceleration import MixedPrecision
from scenivid.training.run.distributed import open_world
from scenivid.training.run.loop import Progress, train
from scenivid.training.run.memory import allocate_optimizer_state, format_estimate, peak_bytes
from scenivid.training.run.prerequisites import open_if_present

_log = logging.getLogger(__name__)


def plan(recipe: Recipe, pending: Container[Path] = ()) -> None:
    """Report what is missing, the number of views to paint, and the sizes, steps and memory of a run.

    Raises:
        ConfigError: the painter has no such style.
        DataError: a folder without usable images.
    """
    painter_style(recipe.style)
    photos = open_if_present("photos", partial(scan, recipe.photos, 64), recipe.photos)
    if photos is not None:
        views = sum(recipe.pairs.views_of(entry.name) for entry in photos)
        _log.info("%d photographs, from which %d training pairs will be generated", len(photos), views)
    if recipe.teacher is not None:
        files = [recipe.teacher] if recipe.teacher.suffix else []
        open_if_present("teacher", partial(StyleTeacher, recipe.teacher), *files, pending=pending)
    if recipe.start is not None:
        start = resolve_lite_path(recipe.start)
        open_if_present("start", partial(load_checkpoint, start), start)
    if recipe.weights.adversarial:
        open_if_present("paintings", partial(scan, recipe.paintings), recipe.paintings)
    with torch.device("meta"):
        net = Lite(recipe.network)
    peak = peak_bytes(lambda: _dummy_step(recipe), resolve_device("auto"))
    _log.info("%s", format_estimate({"lite": net}, peak))
    _log.info("%d steps of %d crops of %d px", recipe.run.steps, recipe.batch + recipe.moved, recipe.crop)


def open_stores(recipe: Recipe, out: Path) -> list[PairStore]:
    """Open the stores of painted pairs: at full strength, then at each of `recipe.strengths`.

    Raises:
        DataError: no usable photographs.
        ConfigError: the painter has no such style.
    """
    cache = recipe.cache or out / "pairs"
    teacher = None if recipe.teacher is None else StyleTeacher(recipe.teacher)
    photos, seed, device = recipe.photos, recipe.run.seed, resolve_device("auto")
    open_store = partial(
        PairStore, photos, recipe.style, recipe.pairs, seed, cache, teacher=teacher, device=device
    )
    full = open_store()
    # Every lower strength uses the same eighth of the views, so that only the strength differs.
    return [full, *(open_store(strength, every=8, entries=full.entries) for strength in recipe.strengths)]


def run(
    recipe: Recipe,
    out: Path,
    *,
    minutes: float | None = None,
    dry_run: bool = False,
    progress: Callable[[Progress], None] | None = None,
) -> Path:
    """Paint the pairs, train or resume, and write `out`/STYLE.safetensors (fp16, EMA weights).

    Raises:
        DataError: no usable photographs.
        ConfigError: no such style, or contradictory settings.
        CheckpointError: `recipe.start` doesn't fit the network.
    """
    weights = out / f"{recipe.name or recipe.style}.safetensors"
    if dry_run:
        plan(recipe)
        return weights
    world, began = open_world(), time.monotonic()
    if world.size > 1 and recipe.begin_with is not None:
        raise ConfigError("begin_with needs a single process: several processes could see different pairs")
    stores = open_stores(recipe, out)
    fraction = 1.0 if recipe.begin_with is None else recipe.begin_with / len(stores[0].jobs)
    # Work is divided by local rank, because each machine may have its own cache folder.
    paint_all(stores, fraction, (world.local_rank, world.local_size))
    world.wait()
    program = LiteProgram(recipe, stores, world)
    parameters = sum(parameter.numel() for parameter in program.net.parameters())
    _log.info("lite: %s parameters, %d steps", f"{parameters:,}", recipe.run.steps)
    # Painting counts towards the time limit.
    remaining = None if minutes is None else max(minutes - (time.monotonic() - began) / 60, 0.0)
    try:
        outcome = train(program, recipe, out, recipe.run, minutes=remaining, progress=progress, world=world)
    finally:
        program.close()
    if world.rank == 0:
        save_checkpoint(weights, program.ema, model_card(recipe, outcome.step), torch.float16)
    return weights


def model_card(recipe: Recipe, step: int) -> ModelCard:
    """The model card of a network that was trained for `step` steps."""
    origin = f"style {recipe.style}" if recipe.teacher is None else f"taught by {recipe.teacher.name}"
    forbidden = non_commercial((), (recipe.teacher, recipe.start))
    return ModelCard(
        name=recipe.name or recipe.style,
        architecture="lite",
        params=asdict(recipe.network),
        **licence_fields(recipe.licence, recipe.commercial_use, forbidden),
        data=recipe.data or (f"photographs of {recipe.photos.name}, licences not given",),
        inference_size=recipe.paint,
        ink=painter_style(recipe.style).ink if recipe.network.line else None,
        recipe=f"scenivid train lite, {origin}, {step} steps of "
        f"{recipe.batch + recipe.moved} crops of {recipe.crop} × {recipe.crop}, seed {recipe.run.seed}",
    )


def _dummy_step(recipe: Recipe) -> None:
    """Run a step that allocates everything that a real one does, for `memory.peak_bytes`."""
    net = Lite(recipe.network).train()
    ema = copy.deepcopy(net)
    backbone = EfficientNetLite0() if recipe.weights.perceptual or recipe.weights.adversarial else None
    optimizer = torch.optim.Adam(net.parameters())
    moved = recipe.moved if recipe.weights.temporal else 0
    source = torch.empty(recipe.batch + moved, 3, recipe.crop, recipe.crop)
    target = torch.empty(recipe.batch, net.channels, recipe.crop, recipe.crop)
    contrastive = bool(recipe.weights.hdce or recipe.weights.style_nce)
    feature_crops = recipe.batch if recipe.weights.adversarial else recipe.perceptual_crops
    allocate_optimizer_state(optimizer)
    with MixedPrecision(torch.device("cpu"), recipe.precision).cast():
        output: Tensor = net(source)
        error = crop_margin(output[: recipe.batch]) - crop_margin(target)
        features = backbone.forward_features(crop_margin(output[:feature_crops, :3])) if backbone else []
        features += net.encode(output[: recipe.batch, :3]) if contrastive else []
    terms = [error.abs().mean(), error.diff(dim=-1).abs().mean(), error.diff(dim=-2).abs().mean()]
    terms += [maps.float().abs().mean() for maps in features]
    optimizer.zero_grad(set_to_none=True)
    torch.stack(terms).sum().backward()  # type: ignore[no-untyped-call]
    optimizer.step()
    del ema
