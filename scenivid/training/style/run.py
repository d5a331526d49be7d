"""`scenivid train style`: generates training pairs with a teacher, and trains the built-in styles' U-Net."""

from __future__ import annotations

import logging
import math
import time
from collections.abc import Callable, Container
from dataclasses import asdict
from functools import partial
from pathlib import Path

import cv2
import numpy as np
import torch

from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ConfigError
from scenivid.machine.atomic import write_file
from scenivid.machine.devices import resolve_device
from scenivid.styles.checkpoint import ModelCard, load_checkpoint, save_checkpoint
from scenivid.styles.licensing import licence_fields, non_commercial
from scenivid.styles.paths import find_local
from scenivid.styles.pyramid.network import Pyramid, PyramidParams, UngradedPyramid
from scenivid.styles.zoo import card_of, find
from scenivid.training.data.datasets import find_pairs
from scenivid.training.data.images import scan
from scenivid.training.run.checkpoint import CHECKPOINT
from scenivid.training.run.distributed import open_world
from scenivid.training.run.image_record import record_images
from scenivid.training.run.log import RunLog
from scenivid.training.run.loop import Progress, train
from scenivid.training.run.memory import format_estimate, peak_bytes
from scenivid.training.run.prerequisites import open_if_present
from scenivid.training.run.saved_recipe import to_toml
from scenivid.training.style import drawn
from scenivid.training.style.examples import read_examples
from scenivid.training.style.filters import Array
from scenivid.training.style.losses import Reconstruction
from scenivid.training.style.program import StyleProgram
from scenivid.training.style.recipe import ANCHOR, Recipe
from scenivid.training.style.samples import generate_pairs, plan_pairs
from scenivid.training.style.teachers import Teacher, open_teacher
from scenivid.weights.wheel import REDRAW, is_intact

__all__ = ["Recipe", "check_style", "count_steps", "fit", "plan", "prepare", "run", "write_style"]
_log = logging.getLogger(__name__)
_MAX_GENERATION_FRACTION = 0.4
"""Largest fraction of a time limit that is spent on generating pairs."""
_INTERFACE = (
    "Input: sRGB in [0, 1], [N, 3, H, W], with H and W multiples of 16. "
    "Output: graded sRGB and a line field, [N, 4, H, W] in [0, 1]."
)
_CALIBRATION_CROPS = 60
"""Crops on which the int8 calibration ranges are measured."""


def plan(recipe: Recipe, pending: Container[Path] = ()) -> None:
    """Report what is missing, and the sizes, steps and memory of a run.

    Raises:
        ConfigError: `start` has another architecture, or other `widths`.
        DataError: a folder has no usable images.
    """
    if recipe.pairs is not None:
        open_if_present("pairs", partial(find_pairs, recipe.pairs), recipe.pairs, pending=pending)
    elif photos := open_if_present("photos", partial(scan, recipe.photos), recipe.photos):
        _log.info("%d photographs, of which at most %d are used", len(photos), recipe.images)
    if recipe.teacher is not None:
        files = [Path(recipe.teacher)] if Path(recipe.teacher).suffix else []
        open_if_present("teacher", partial(check_style, recipe.teacher), *files, pending=pending)
    elif recipe.sketch is not None:
        open_if_present("sketch", partial(open_teacher, recipe), recipe.sketch)
    elif not recipe.distils and not is_intact(REDRAW):
        _log.warning("missing: weights of the procedural teacher (%s); a run downloads them", REDRAW.package)
    if recipe.examples is not None:
        open_if_present("examples", partial(scan, recipe.examples), recipe.examples)
    if recipe.portraits is not None:
        open_if_present("portraits", partial(scan, recipe.portraits), recipe.portraits)
    if recipe.drawn:
        _log.info(
            "the colours will be fitted on up to %d photographs, stylized with `%s`",
            count_steps(recipe),
            drawn.BASE,
        )
        return
    _load_start(recipe)
    params = PyramidParams(widths=recipe.widths)

    def dummy_step() -> None:
        output = UngradedPyramid(params)(torch.empty(recipe.batch + 1, 3, recipe.crop, recipe.crop))
        torch.autograd.backward(list(Reconstruction()(output, torch.empty_like(output), False).values()))

    peak = peak_bytes(dummy_step, resolve_device("auto"))
    _log.info("%s", format_estimate({"pyramid": UngradedPyramid(params)}, peak))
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
        ConfigError: `start` has another architecture or other `widths`, or `out` contains another run.
        CheckpointError: the teacher's weights can't be loaded.
    """
    path = out / f"{recipe.name}.safetensors"
    if dry_run:
        plan(recipe)
        return path
    until = time.monotonic() + 60 * (minutes or math.inf)
    if recipe.drawn:
        if open_world().rank == 0:
            _fit_drawn_style(recipe, path, until, progress)
        return path
    program = prepare(recipe, out, until)
    fit(program, out, until, progress, partial(write_style, program, path))
    return path


def count_steps(recipe: Recipe) -> int:
    """The number of steps of a whole run."""
    return min(recipe.run.steps, drawn.MAX_PHOTOS) if recipe.drawn else recipe.run.steps


def prepare(recipe: Recipe, out: Path, until: float = math.inf) -> StyleProgram:
    """Generate the pairs and set up the networks.

    Args:
        until: `time.monotonic()` at which training has to end.
    """
    world, now = open_world(), time.monotonic()
    start = _load_start(recipe)
    jobs, key = plan_pairs(recipe, open_teacher(recipe))
    cache = (recipe.cache or out / "pairs") / key
    deadline = now + _MAX_GENERATION_FRACTION * (until - now)
    pairs = generate_pairs(jobs, cache, recipe.run.seed, world, deadline)
    return StyleProgram(recipe, pairs, world, start)


def fit(
    program: StyleProgram,
    out: Path,
    until: float,
    progress: Callable[[Progress], None] | None,
    export: Callable[[int], None],
) -> None:
    """Train or resume, for at least one step; see `loop.train`."""
    minutes = max(until - time.monotonic(), 0.0) / 60 if until < math.inf else None
    recipe, world, settings = program.recipe, program.world, program.recipe.run
    torch.set_flush_denormal(True)  # saturated sigmoids leave gradients that CPUs multiply slowly
    try:
        with program.stream:
            train(
                program, recipe, out, settings, minutes=minutes, progress=progress, world=world, export=export
            )
    finally:
        torch.set_flush_denormal(False)


def check_style(style: str) -> None:
    """Raise a `ScenividError` unless `--style` would find this style; nothing is loaded or downloaded."""
    model = StylizeSettings(style=style).model
    if model.lower().endswith(".onnx"):
        if not Path(model).is_file():
            raise ConfigError(f"{model}: no such file")
    else:
        card_of(model)


def _fit_drawn_style(
    recipe: Recipe, path: Path, until: float, progress: Callable[[Progress], None] | None
) -> None:
    """Fit a drawn style to the teacher's results. It takes seconds, so a stopped run begins again."""
    if recipe.teacher is None or recipe.examples is None:
        raise ConfigError(
            "drawn=true needs both teacher and examples; without a teacher, use `scenivid styles learn`"
        )
    out, steps, began = path.parent, count_steps(recipe), time.monotonic()
    if (out / CHECKPOINT).is_file():
        raise ConfigError(f"{out} contains a run that trains a network; choose another --out")
    write_file(out / "recipe.toml", to_toml(recipe))
    record_images(recipe, out, 0, steps)
    teacher, drawings, targets = open_teacher(recipe), [], []
    for step, drawing in enumerate(drawn.draw_photos(recipe.photos, steps), 1):
        drawings.append(drawing)
        targets.append(_apply_teacher(teacher, drawing, recipe.paint))
        rate = step / (time.monotonic() - began)
        if progress is not None:
            progress(Progress(step, steps, {}, rate, (steps - step) / rate))
        if time.monotonic() > until:
            steps = step
            break
    forbidden = non_commercial((), [find_local(recipe.teacher)])
    card = ModelCard(
        recipe.name,
        "pyramid",
        description=recipe.description,
        **licence_fields(recipe.licence, recipe.commercial_use, forbidden),
        data=recipe.data or (f"images of {recipe.photos.name}, licences not given",),
        recipe=f"scenivid train style, taught by {Path(recipe.teacher).name}",
    )
    examples = read_examples(recipe.examples, Recipe.paint)
    drawn.write_drawn_style(
        path,
        card,
        drawings,
        examples,
        outlines=bool(recipe.ink),
        skin=recipe.skin,
        seed=recipe.run.seed,
        targets=targets,
    )
    if progress is not None and len(drawings) < steps:  # the folder gave fewer photographs
        progress(Progress(steps, steps, {}, rate, 0.0))
    with RunLog(out, 0, tensorboard=False) as log:
        log.scalars(steps, {"photographs": len(drawings)})


def _apply_teacher(teacher: Teacher, image: Array, side: int) -> Array:
    """Stylize an image, [3, h, w], at a shorter side of at most `side`, and restore its size."""
    _, height, width = image.shape
    scale = min(1.0, side / min(height, width))
    small = cv2.resize(image.transpose(1, 2, 0), None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA)
    result = cv2.resize(teacher.paint(np.asarray(small, np.float32), None)[..., :3], (width, height))
    return np.asarray(result.transpose(2, 0, 1), np.float32)


def _load_start(recipe: Recipe) -> Pyramid | None:
    name = recipe.start or (ANCHOR if recipe.distils else None)
    if name is None:
        return None
    network, card = load_checkpoint(find(name))
    if not isinstance(network, Pyramid):
        raise ConfigError(f"start: {name} is a {card.architecture} network; use it as the teacher instead")
    if network.params.widths != recipe.widths:
        raise ConfigError(f"start: {name} needs widths = {list(network.params.widths)}")
    return network


def write_style(
    program: StyleProgram,
    path: Path,
    step: int,
    command: str = "scenivid train style",
    limits: str = "",
    notes: str = "",
) -> None:
    """Write the moving average of the weights, with the colour grade and a model card, as safetensors."""
    recipe, post = program.recipe, program.post_processing
    photos = program.batches.fixed(_CALIBRATION_CROPS)[0]
    ranges = program.ema.calibration_ranges(photos.to(program.world.device).permute(0, 3, 1, 2))
    params = PyramidParams(post.grade, 0.0, post.shading, post.patches, recipe.widths, ranges)
    network = Pyramid(params)
    network.load_state_dict(program.ema.export_weights(recipe.emphasis))
    start = recipe.start or (ANCHOR if recipe.distils else None)
    origin = f"fine-tuned from {Path(start).stem}" if start else "from scratch"
    origin += f", taught by {Path(recipe.teacher).name}" if recipe.teacher else ""
    models = [find_local(StylizeSettings(style=name).model) for name in (start, recipe.teacher) if name]
    forbidden = non_commercial((), [*models, recipe.pairs])
    count = sum(weight.numel() for weight in network.parameters())
    card = ModelCard(
        recipe.name,
        "pyramid",
        asdict(params),
        recipe.description,
        **licence_fields(recipe.licence, recipe.commercial_use, forbidden),
        data=recipe.data or (f"images of {(recipe.pairs or recipe.photos).name}, licences not given",),
        inference_size=recipe.paint,
        ink=recipe.ink,
        flats=recipe.flats,
        recipe=f"{command}, {origin}, {step} steps of {recipe.batch + 1} crops of "
        f"{recipe.crop} × {recipe.crop}, seed {recipe.run.seed}",
        limits=limits,
        notes=f"{count:,} parameters. {_INTERFACE} {notes}".strip(),
    )
    save_checkpoint(path, network, card, torch.float16)
