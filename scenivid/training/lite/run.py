"""`scenivid train lite`: a lite network learns a look from photographs painted by the procedural painter.

Supervised on the painted pairs, flat colours and lines; a temporal loss asks that what moved and got noisy is
painted as the moved painting; EfficientNet-Lite0 features ask for the same content. The unsupervised branch,
all of it judging the inked result, is a discriminator that compares it with real, unpaired paintings, and
patch-wise contrast through the network's own encoder. A network with a dial also learns what the painter does
at lower strengths.
"""

from __future__ import annotations

import copy
import logging
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path

import torch
from torch import Tensor

from scenivid.errors import ConfigError
from scenivid.machine.devices import resolve_device
from scenivid.perception.efficientnet import EfficientNetLite0
from scenivid.styles.checkpoint import load_checkpoint, save_checkpoint
from scenivid.styles.legacy.lite.network import Lite
from scenivid.styles.paths import resolve_lite_path
from scenivid.training.data.images import scan
from scenivid.training.lite.files import model_card
from scenivid.training.lite.program import LiteProgram
from scenivid.training.lite.recipe import Recipe
from scenivid.training.losses.lite import crop_margin
from scenivid.training.painter.pairs import PairStore, paint_all
from scenivid.training.painter.styles import painter_style
from scenivid.training.painter.teacher import StyleTeacher
from scenivid.training.run.acceleration import MixedPrecision
from scenivid.training.run.distributed import open_world
from scenivid.training.run.loop import Progress, train
from scenivid.training.run.memory import allocate_optimizer_state, format_estimate, peak_bytes
from scenivid.training.run.prerequisites import NO_PENDING_OUTPUTS, PendingOutputs, open_if_present

_log = logging.getLogger(__name__)


def plan(recipe: Recipe, coming: PendingOutputs = NO_PENDING_OUTPUTS) -> None:
    """Name what is missing; say how much there is to paint, sizes, steps and memory.

    Raises:
        ConfigError: no such look.
        DataError: a folder without usable images.
    """
    painter_style(recipe.style)
    photos = open_if_present("photos", partial(scan, recipe.photos, 64), recipe.photos)
    if photos is not None:
        views = sum(recipe.pairs.views_of(entry.name) for entry in photos)
        _log.info("%d photographs, %d views to paint", len(photos), views)
    if recipe.teacher is not None:
        files = [recipe.teacher] if recipe.teacher.suffix else []
        open_if_present("teacher", partial(StyleTeacher, recipe.teacher), *files, pending=coming)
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


def _dummy_step(recipe: Recipe) -> None:
    """A step with all that is kept in memory, for `memory.peak_bytes`."""
    net = Lite(recipe.network).train()
    kept = copy.deepcopy(net)
    eye = EfficientNetLite0() if recipe.weights.perceptual or recipe.weights.adversarial else None
    optimizer = torch.optim.Adam(net.parameters())
    moved = recipe.moved if recipe.weights.temporal else 0
    source = torch.empty(recipe.batch + moved, 3, recipe.crop, recipe.crop)
    target = torch.empty(recipe.batch, net.channels, recipe.crop, recipe.crop)
    encoded = bool(recipe.weights.hdce or recipe.weights.style_nce)
    judged = recipe.batch if recipe.weights.adversarial else recipe.perceptual_crops
    allocate_optimizer_state(optimizer)
    with MixedPrecision(torch.device("cpu"), recipe.precision).cast():
        output: Tensor = net(source)
        error = crop_margin(output[: recipe.batch]) - crop_margin(target)
        seen = eye.forward_features(crop_margin(output[:judged, :3])) if eye is not None else []
        seen += net.encode(output[: recipe.batch, :3]) if encoded else []
    terms = [error.abs().mean(), error.diff(dim=-1).abs().mean(), error.diff(dim=-2).abs().mean()]
    terms += [maps.float().abs().mean() for maps in seen]
    optimizer.zero_grad(set_to_none=True)
    torch.stack(terms).sum().backward()  # type: ignore[no-untyped-call]
    optimizer.step()
    del kept


def open_stores(recipe: Recipe, out: Path) -> list[PairStore]:
    """The painted pairs of a recipe: of full strength, then of each of `recipe.strengths`.

    Raises:
        DataError: no usable photographs.
        ConfigError: no such look.
    """
    cache = recipe.cache or out / "pairs"
    teacher = None if recipe.teacher is None else StyleTeacher(recipe.teacher)
    photos, seed, device = recipe.photos, recipe.run.seed, resolve_device("auto")
    # The same eighth of the views for every lower strength: beside each other they show the dial.
    return [
        PairStore(photos, recipe.style, recipe.pairs, seed, cache, strength, every, teacher, device)
        for strength, every in ((1.0, 1), *((strength, 8) for strength in recipe.strengths))
    ]


def run(
    recipe: Recipe,
    out: Path,
    *,
    minutes: float | None = None,
    dry_run: bool = False,
    progress: Callable[[Progress], None] | None = None,
) -> Path:
    """Paint the pairs, train or go on training, and write `out`/STYLE.safetensors (fp16, EMA weights).

    Raises:
        DataError: no usable photographs.
        ConfigError: no such style, or settings that don't fit each other.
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
    share = 1.0 if recipe.begin_with is None else recipe.begin_with / len(stores[0].jobs)
    paint_all(
        stores, share, (world.local_rank, world.local_size)
    )  # each machine may have a folder of its own
    world.wait()
    program = LiteProgram(recipe, stores, world)
    parameters = sum(parameter.numel() for parameter in program.net.parameters())
    _log.info("lite: %s parameters, %d steps", f"{parameters:,}", recipe.run.steps)
    left = None if minutes is None else max(minutes - (time.monotonic() - began) / 60, 0.0)  # painting counts
    try:
        outcome = train(program, recipe, out, recipe.run, minutes=left, progress=progress, world=world)
    finally:
        program.close()
    if world.rank == 0:
        save_checkpoint(weights, program.ema, model_card(recipe, outcome.step), torch.float16)
    return weights
