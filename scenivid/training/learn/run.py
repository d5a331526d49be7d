"""`scenivid styles learn`: copies the inputs into the run's folder, and fits or trains a style.

style = learn_style([Path("a.jpg"), Path("b.jpg")], LearnSettings("mine", minutes=3))
print(style.usage)
"""

from __future__ import annotations

import json
import logging
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any, Literal

import numpy as np
import torch
from PIL import Image

from scenivid.engine.model_cache import ModelCache
from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ConfigError, join_names
from scenivid.keyframes.align import AlignedPair
from scenivid.machine.atomic import atomic_write, write_file
from scenivid.pixels import Bitmap
from scenivid.similarity.efficientnet import load_efficientnet
from scenivid.styles.card import ModelCard
from scenivid.styles.checkpoint import load_checkpoint, read_card, save_checkpoint
from scenivid.styles.licensing import licence_fields
from scenivid.styles.names import canonical_name, check_name
from scenivid.styles.paths import installed_file
from scenivid.styles.zoo import entries
from scenivid.training.learn.data import (
    LearningData,
    gather_data,
    gather_pairs,
    list_side,
)
from scenivid.training.learn.folder import RunFolder
from scenivid.training.learn.metrics import measure_flicker, measure_styles
from scenivid.training.learn.recipe import EXAMPLES, PAIRS, PHOTOS, examples_recipe, pairs_recipe
from scenivid.training.run.checkpoint import CHECKPOINT, read_checkpoint
from scenivid.training.run.log import save_png
from scenivid.training.run.loop import Progress
from scenivid.training.style import drawn
from scenivid.training.style.examples import MAX_EXAMPLES, read_examples
from scenivid.training.style.filters import Array
from scenivid.training.style.recipe import ANCHOR, Recipe
from scenivid.training.style.run import check_style, fit, prepare, write_style
from scenivid.training.style.stills import style_function, stylize_image

_log = logging.getLogger(__name__)

_GAP = 2
"""White pixels between the rows of a contact sheet."""
_FLICKER_COST = 1.0
"""Time for measuring flicker, relative to measuring images."""
_MAX_FLICKER_FRACTION = 0.1
"""Its largest fraction of the time limit."""
_SHEET_EVERY_S = 60.0
_MAX_TRAINING_PHOTOS = 64
"""Photographs that are trained on. The frozen starting model prevents overfitting, so more add little."""
_MAX_EVALUATED = 3
"""Pairs that are measured and shown on the contact sheet."""


@dataclass(frozen=True)
class LearnSettings:
    """The settings of `learn_style` and `learn_style_from_pairs`."""

    name: str
    """Name under which `--style` will find the style."""
    minutes: float = 3.0
    """Minutes for the whole run."""
    start: str | None = None
    """The style to build on; None for `scene`, or with pairs `aozora`."""
    photos: Path | None = None
    """A folder of photographs, or a video; None uses the open data set or the example clip."""
    ink: Literal["learn", "off"] = "learn"
    licence: str = ""
    """Licence of the style, for its model card; empty if unknown."""
    out: Path | None = None
    """Folder of the run; None: runs/NAME."""
    seed: int = 0
    skin: Literal["keep", "restyle"] = "keep"
    """Whether skin tones are protected from the colours of the examples."""

    def __post_init__(self) -> None:
        if not self.minutes > 0:
            raise ConfigError(f"minutes must be above 0, got {self.minutes}")

    @property
    def folder(self) -> Path:
        return self.out or Path("runs") / self.name


@dataclass(frozen=True)
class LearnedStyle:
    """The result of a run: the weights file, its contact sheet, its metrics, and warnings."""

    path: Path
    """The file in the run's folder; a copy is installed under the style's name."""
    sheet: Path
    figures: Mapping[str, Any]
    notes: tuple[str, ...]
    usage: str
    """A command line that uses the style."""


TimeProgress = Callable[[float, float], None]
"""Called with the seconds spent and the seconds allowed."""


def learn_style(
    pictures: Sequence[Path],
    settings: LearnSettings,
    tell: TimeProgress | None = None,
    began: float | None = None,
) -> LearnedStyle:
    """Learn a style from 1 to 500 example images; the same call again resumes a stopped run.

    By default, the style keeps the drawing of `scene`. With another `start`, a network is trained:
    OUT/sheet.png then shows the progress every minute, and however the run ends, the latest one is installed.

    Args:
        settings: `minutes` includes reading the images and measuring.
        began: `time.monotonic()` at which the time limit started; None for now.

    Raises:
        ConfigError: the name is taken or invalid, the starting style is unknown, or OUT holds another run.
        DataError: no usable examples or photographs.
        DependencyError: the extra `train` isn't installed.
        DivergedError: the training diverged.
        Cancelled: Ctrl-C or SIGTERM; the latest model is kept.
    """
    began = time.monotonic() if began is None else began
    start, folder = check_settings(settings), settings.folder
    data = gather_data(pictures, settings.photos, folder / "photos")
    for note in data.notes:
        _log.warning("%s", note)
    options = start, settings.ink, settings.skin, settings.seed, settings.photos and settings.photos.name
    run = RunFolder(folder, data.inputs, options, began)
    run.copy_images(EXAMPLES, data.examples, MAX_EXAMPLES)
    run.copy_images(PHOTOS, data.photos, _MAX_TRAINING_PHOTOS)
    start = run.teacher or start or drawn.BASE
    is_drawn = start == drawn.BASE and not run.has_checkpoint
    if is_drawn:
        recipe = Recipe(start=start)
    else:
        recipe = run.recipe(partial(examples_recipe, folder, start, settings.ink == "learn"))
    start = recipe.teacher or recipe.start or ANCHOR
    count, names = len(data.examples), join_names([Path(entry.name).name for entry in data.examples], 12)
    recipe = replace(
        recipe,
        description=f"Learnt from {count} picture{'s' if count > 1 else ''}: {names}",
        data=(
            f"pictures: {names}; licence: {settings.licence or 'not given'}",
            f"content: {data.content_origin}",
        ),
    )
    backbone, measuring = load_efficientnet(), time.monotonic()
    baseline = style_function(drawn.base_file() if is_drawn else start)
    metrics, rows = measure_styles(data, {"photographs": lambda image: image, "start": baseline}, backbone)
    measure_s = time.monotonic() - measuring
    clip = data.clip if _FLICKER_COST * measure_s < _MAX_FLICKER_FRACTION * 60 * settings.minutes else None

    def evaluate(style: Path) -> None:
        latest, new = measure_styles(data, {"learnt": style_function(str(style))}, backbone)
        metrics.update(latest)
        with atomic_write(folder / "sheet.png") as part:  # photographs, start, learned style, examples
            save_png(torch.cat([rows[:, : 2 * (rows.shape[1] + _GAP) // 3], new], 1), part)

    limits = "Learnt in minutes: the palette, tone, flatness and lines of the images, not their brushwork."
    reserve_s = measure_s * (1 + _FLICKER_COST * (clip is not None))
    card = {"limits": limits, "notes": "; ".join(data.notes)}
    if is_drawn:
        style = _fit_drawn_style(run, recipe, settings, reserve_s, tell, card["notes"])
    else:
        style = train_style(run, recipe, settings, reserve_s, tell, card, evaluate)
    evaluate(style)
    figures = {"start": Path(start).name} | _collect_metrics(metrics, data, clip, style)
    return finish_style(style, settings, figures, data.notes)


def check_settings(settings: LearnSettings) -> str | None:
    """Check the new name and the starting style, and return the latter.

    Raises:
        ConfigError: the name is taken or invalid, or there is no such style.
    """
    check_name(settings.name)
    for entry in entries():
        if entry.name == settings.name and entry.place not in ("installed", "preset"):
            origin = "built-in" if entry.place == "embedded" else entry.place
            raise ConfigError(f"{entry.name} is a {origin} style: choose another --name")
    start = canonical_name(settings.start) if settings.start else None
    if start is not None:
        check_style(start)
    return start


def train_style(
    run: RunFolder,
    recipe: Recipe,
    settings: LearnSettings,
    reserve_s: float,
    on_progress: TimeProgress | None,
    card: Mapping[str, str],
    show: Callable[[Path], object],
) -> Path:
    """Train until `reserve_s` seconds of the time limit are left; install the weights and return their path.

    Args:
        card: fields of the model card.
        show: called every minute with the path of the latest weights file.
    """
    recipe = replace(
        recipe,
        run=replace(recipe.run, seed=settings.seed),
        skin=float(settings.skin == "keep"),
        name=settings.name,
        licence=settings.licence,
    )
    style, total = run.path / f"{settings.name}.safetensors", 60 * settings.minutes
    until = time.monotonic() + total - reserve_s - run.spent()
    if until <= time.monotonic() and settings.minutes <= run.minutes and style.is_file():
        _log.warning(
            "no training was done: of %g minutes, %.1f were already used; raise --minutes to continue",
            settings.minutes, run.spent() / 60,
        )  # fmt: skip
        return style
    program, shown_at = prepare(recipe, run.path, until), time.monotonic()
    run.adopt(program)
    command = f"scenivid styles learn{' --pairs' * bool(recipe.pairs)} --name {settings.name}"

    def export(step: int) -> None:
        write_style(program, style, step, f"{command} --minutes {settings.minutes:g}", **card)
        install(style, settings.name)
        run.save(settings.minutes)

    def progress(now: Progress) -> None:
        nonlocal shown_at
        if on_progress is not None:
            on_progress(min(run.spent(), total), total)
        if shown_at + _SHEET_EVERY_S < time.monotonic() < until - _SHEET_EVERY_S / 2:
            export(now.step)
            show(style)
            shown_at = time.monotonic()

    fit(program, run.path, until, progress, export)
    return style


def finish_style(
    style: Path, settings: LearnSettings, metrics: dict[str, Any], notes: Sequence[str]
) -> LearnedStyle:
    """Write the metrics into the model card and into figures.json, and install the style."""
    network, card = load_checkpoint(style)
    save_checkpoint(style, network, replace(card, figures=metrics), torch.float16)
    install(style, settings.name)
    (style.parent / "figures.json").write_text(json.dumps(metrics, indent=1), encoding="utf-8")
    usage = f"scenivid stylize in.mp4 out.mp4 --style {settings.name}"
    return LearnedStyle(style, style.parent / "sheet.png", metrics, tuple(notes), usage)


def install(style: Path, name: str) -> None:
    """Copy a style into the models folder, where `--style` finds it.

    Raises:
        ConfigError: a model that `styles learn` didn't create has that name.
    """
    present = installed_file(f"{name}.safetensors")
    if present.is_file() and not read_card(present).recipe.startswith("scenivid styles learn"):
        raise ConfigError(f"{present} was not created by `styles learn`: choose another --name")
    write_file(present, style.read_bytes())


def learn_style_from_pairs(
    before: Path,
    after: Path,
    settings: LearnSettings,
    began: float | None = None,
    on_progress: TimeProgress | None = None,
) -> LearnedStyle:
    """Learn the mapping from the images in `before` to those in `after`, and install it as a style.

    The same call again resumes a stopped run.

    Args:
        settings: `minutes` includes measuring; `photos` and `ink` have no effect here.
        began: `time.monotonic()` at which the time limit started; None for now.

    Raises:
        ConfigError: the name is taken or invalid, the starting style is unknown, or OUT holds another run.
        DataError: there are no pairs, or a painting doesn't match its frame.
    """
    began = time.monotonic() if began is None else began
    start, folder = check_settings(settings), settings.folder
    pairs, notes = gather_pairs(before, after)
    for note in notes:
        _log.warning("%s", note)
    files = (*list_side(before), *list_side(after))
    run = RunFolder(folder, files, (start, settings.seed), began)
    run.clear(PAIRS)
    for number, pair in enumerate(pairs):
        _save_bitmap(pair.before, folder / PAIRS / "source" / f"{number:04d}.png")
        _save_bitmap(pair.after, folder / PAIRS / "target" / f"{number:04d}.png")
    recipe = replace(
        run.recipe(partial(pairs_recipe, folder, start)),
        description=f"Trained on {len(pairs)} painted frame{'s' if len(pairs) > 1 else ''}: {after.name}",
        data=(f"pairs: {before.name}, {after.name}; licence: {settings.licence or 'not given'}",),
    )
    evaluate = partial(_evaluate_pairs, pairs[:_MAX_EVALUATED], folder / "sheet.png")
    measuring = time.monotonic()
    psnr_start = evaluate(recipe.start or ANCHOR)
    limits = "Trained only on its pairs; other subjects are painted like whatever they resemble."
    card = {"limits": limits, "notes": "; ".join(notes)}
    reserve_s = 2 * (time.monotonic() - measuring)
    style = train_style(run, recipe, settings, reserve_s, on_progress, card, evaluate)
    metrics = {
        "start": recipe.start,
        "steps": read_checkpoint(folder / CHECKPOINT)["step"],
        "psnr_start": psnr_start,
        "psnr_learnt": evaluate(style),
        "held_out": "nothing: the figures are measured on the training pairs",
    }
    return finish_style(style, settings, metrics, notes)


def _fit_drawn_style(
    run: RunFolder,
    recipe: Recipe,
    settings: LearnSettings,
    reserve_s: float,
    on_progress: TimeProgress | None,
    notes: str,
) -> Path:
    """Draw photographs while more than `reserve_s` seconds are left; fit a style, and install it."""
    total, drawings = 60 * settings.minutes, list[Array]()
    for drawing in drawn.draw_photos(run.path / PHOTOS):
        if drawings and run.spent() > total - reserve_s:
            _log.warning("there was time for only %d of the photographs; raise --minutes", len(drawings))
            break
        drawings.append(drawing)
        if on_progress is not None:
            on_progress(min(run.spent(), total), total)
    card = ModelCard(
        settings.name,
        "pyramid",
        description=recipe.description,
        **licence_fields(settings.licence, False, []),
        data=recipe.data,
        recipe=f"scenivid styles learn --name {settings.name}",
        notes=notes,
    )
    style = run.path / f"{settings.name}.safetensors"
    examples = read_examples(run.path / EXAMPLES, recipe.paint)
    outlines = settings.ink == "learn"
    skin = float(settings.skin == "keep")
    drawn.write_drawn_style(style, card, drawings, examples, outlines=outlines, skin=skin, seed=settings.seed)
    install(style, settings.name)
    run.save(settings.minutes)
    return style


def _collect_metrics(
    measured: Mapping[str, Mapping[str, float]], data: LearningData, clip: Path | None, style: Path
) -> dict[str, Any]:
    metrics: dict[str, Any] = {
        f"{key}_{name}": round(value, 4) for name, values in measured.items() for key, value in values.items()
    }
    flicker = None if clip is None else measure_flicker(clip, style)
    if flicker is not None:
        metrics["e_warp_over_source"] = round(flicker, 3)
    metrics["held_out"] = (
        f"{len(data.held_out_examples)} pictures, {len(data.held_out_photos)} photographs"
        if data.held_out
        else f"{len(data.held_out_photos)} photographs; pictures are those learnt from"
    )
    return metrics


def _evaluate_pairs(pairs: Sequence[AlignedPair], sheet: Path, style: str | Path) -> float:
    """Write a contact sheet of original, painting and result; return the PSNR to the paintings, in dB."""
    settings, models, rows, errors = StylizeSettings(str(style), faces="keep"), ModelCache(), [], []
    width = 3 * max(pair.before.shape[1] for pair in pairs)
    for pair in pairs:
        result = stylize_image(settings, models, pair.before)
        errors.append(np.square(result - pair.after.astype(float)).mean())
        row = np.hstack([pair.before, pair.after, result])
        rows.append(np.pad(row, ((0, 4), (0, width - row.shape[1]), (0, 0)), constant_values=255))
    _save_bitmap(np.vstack(rows), sheet)
    return round(float(10 * np.log10(255**2 / max(1e-9, float(np.mean(errors))))), 2)


def _save_bitmap(image: Bitmap, path: Path) -> None:
    with atomic_write(path) as part:
        Image.fromarray(image).save(part, "PNG", compress_level=1)
