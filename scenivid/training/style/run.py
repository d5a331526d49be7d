"""`scenivid train style`: generates training pairs with a teacher, and trains a pyramid network on them."""

from __future__ import annotations

import logging
import time
from collections.abc import Callable
from dataclasses import asdict
from functools import partial
from pathlib import Path

import torch

from scenivid.errors import ConfigError
from scenivid.machine.devices import resolve_device
from scenivid.styles.checkpoint import ModelCard, load_checkpoint, save_checkpoint
from scenivid.styles.pyramid.network import Drawing, Pyramid, PyramidParams
from scenivid.styles.terms import non_commercial, terms
from scenivid.styles.zoo import find
from scenivid.training.data.images import scan
from scenivid.training.run.loop import Progress, train
from scenivid.training.run.memory import estimate, peak_bytes
from scenivid.training.run.missing import NOTHING, Coming, look_for
from scenivid.training.run.world import open_world
from scenivid.training.style.batches import Batches
from scenivid.training.style.losses import Reconstruction
from scenivid.training.style.program import StyleProgram
from scenivid.training.style.recipe import Recipe
from scenivid.training.style.samples import generate, jobs_of
from scenivid.training.style.teachers import open_teacher

__all__ = ["Recipe", "plan", "run"]
_log = logging.getLogger(__name__)
_GENERATING = 0.4
"""Largest share of a time limit that is spent on generating pairs."""
_CALIBRATION_CROPS = 60
"""Crops on which the int8 calibration ranges are measured."""


def plan(recipe: Recipe, coming: Coming = NOTHING) -> None:
    """Report what is missing, and the sizes, steps and memory of a run.

    Raises:
        ConfigError: `start` isn't a pyramid style of these widths.
        DataError: a folder has no usable images.
    """
    if photos := look_for("photos", partial(scan, recipe.photos, recipe.size // 2 + 1), recipe.photos):
        _log.info("%d photographs, of which %d are used", len(photos), min(len(photos), recipe.images))
    if recipe.portraits is not None:
        look_for("portraits", partial(scan, recipe.portraits), recipe.portraits)
    _start(recipe)
    params = PyramidParams(widths=recipe.widths)

    def rehearse() -> None:
        output = Drawing(params)(torch.empty(recipe.batch + 1, 3, recipe.crop, recipe.crop))
        torch.autograd.backward(list(Reconstruction()(output, torch.empty_like(output), False).values()))

    _log.info("%s", estimate({"pyramid": Drawing(params)}, peak_bytes(rehearse, resolve_device("auto"))))
    _log.info("%d steps of %d crops of %d px", recipe.run.steps, recipe.batch + 1, recipe.crop)


def run(
    recipe: Recipe,
    out: Path,
    *,
    minutes: float | None = None,
    dry_run: bool = False,
    progress: Callable[[Progress], None] | None = None,
) -> Path:
    """Generate the pairs, train or resume, and write `out`/NAME.safetensors (fp16, averaged weights).

    Raises:
        DataError: no usable photographs.
        ConfigError: `start` isn't a pyramid style of these widths, or `out` contains another run.
        CheckpointError: the teacher's weights can't be loaded.
    """
    path = out / f"{recipe.name}.safetensors"
    if dry_run:
        plan(recipe)
        return path
    world, began = open_world(), time.monotonic()
    allowed = 60 * (minutes or float("inf"))
    start = _start(recipe)
    jobs, key = jobs_of(recipe, open_teacher(recipe))
    cache = (recipe.cache or out / "pairs") / key
    pairs = generate(jobs, cache, recipe.run.seed, world, began + _GENERATING * allowed)
    program = StyleProgram(recipe, Batches(pairs, recipe, world.size), world, start and start.state_dict())
    left = minutes and max(minutes - (time.monotonic() - began) / 60, 0.0)
    export = partial(_export, program, path)
    torch.set_flush_denormal(True)  # saturated sigmoids leave gradients that CPUs multiply slowly
    try:
        with program.stream:
            train(
                program, recipe, out, recipe.run, minutes=left, progress=progress, world=world, export=export
            )
    finally:
        torch.set_flush_denormal(False)
    return path


def _start(recipe: Recipe) -> Pyramid | None:
    if recipe.start is None:
        return None
    network, card = load_checkpoint(find(recipe.start))
    if not isinstance(network, Pyramid):
        raise ConfigError(f"start: {recipe.start} is a {card.architecture} network; use it as the teacher")
    if network.params.widths != recipe.widths:
        raise ConfigError(f"start: {recipe.start} needs widths = {list(network.params.widths)}")
    return network


def _export(program: StyleProgram, path: Path, step: int) -> None:
    recipe, photos = program.recipe, program.batches.fixed(_CALIBRATION_CROPS)[0]
    spans = program.ema.calibration_ranges(photos.to(program.world.device).permute(0, 3, 1, 2))
    params = PyramidParams(recipe.grade, 0.0, recipe.shading, recipe.patches, recipe.widths, spans)
    network = Pyramid(params)
    network.load_state_dict(program.ema.exported(recipe.emphasis))
    origin = f"fine-tuned from {Path(recipe.start).stem}" if recipe.start else "from scratch"
    forbidden = non_commercial((), [find(recipe.start)] if recipe.start else [])
    card = ModelCard(
        recipe.name,
        "pyramid",
        asdict(params),
        recipe.description,
        **terms(recipe.licence, recipe.commercial_use, forbidden),
        data=recipe.data or (f"photographs of {recipe.photos.name}, licences not given",),
        paint=recipe.paint,
        ink=recipe.ink,
        recipe=f"scenivid train style, {origin}, {step} steps of {recipe.batch + 1} crops of "
        f"{recipe.crop} × {recipe.crop}, seed {recipe.run.seed}",
    )
    save_checkpoint(path, network, card, torch.float16)
