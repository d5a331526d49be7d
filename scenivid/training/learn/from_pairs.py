"""`scenivid styles learn --pairs`: a style from originals and their painted versions."""

from __future__ import annotations

import logging
import time
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

import numpy as np
from PIL import Image

from scenivid.engine.model_cache import ModelCache
from scenivid.engine.settings import StylizeSettings
from scenivid.machine.atomic import atomic_write
from scenivid.pixels import Bitmap
from scenivid.training.learn.folder import RunFolder
from scenivid.training.learn.metrics import stylize_image
from scenivid.training.learn.pairs import AlignedPair, gather_pairs, list_images
from scenivid.training.learn.recipe import PAIRS, pairs_recipe
from scenivid.training.learn.run import (
    LearnedStyle,
    LearnSettings,
    TimeProgress,
    check_settings,
    finish_style,
    train_style,
)
from scenivid.training.run.checkpoint import CHECKPOINT, read_checkpoint
from scenivid.training.style.recipe import ANCHOR

_log = logging.getLogger(__name__)
_MAX_EVALUATED = 3
"""Pairs that are measured and shown on the contact sheet."""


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
    files = (*list_images(before), *list_images(after))
    run = RunFolder(folder, files, (start, settings.seed), began)
    run.clear(PAIRS)
    for number, pair in enumerate(pairs):
        _save(pair.before, folder / PAIRS / "source" / f"{number:04d}.png")
        _save(pair.after, folder / PAIRS / "target" / f"{number:04d}.png")
    recipe = replace(
        run.recipe(partial(pairs_recipe, folder, start)),
        description=f"Trained on {len(pairs)} painted frame{'s' if len(pairs) > 1 else ''}: {after.name}",
        data=(f"pairs: {before.name}, {after.name}; licence: {settings.licence or 'not given'}",),
    )
    evaluate, measuring = partial(_evaluate, pairs[:_MAX_EVALUATED], folder / "sheet.png"), time.monotonic()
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


def _evaluate(pairs: Sequence[AlignedPair], sheet: Path, style: str | Path) -> float:
    """Write a contact sheet of original, painting and result; return the PSNR to the paintings, in dB."""
    settings, models, rows, errors = StylizeSettings(style=str(style)), ModelCache(), [], []
    width = 3 * max(pair.before.shape[1] for pair in pairs)
    for pair in pairs:
        result = stylize_image(settings, models, pair.before)
        errors.append(np.square(result - pair.after.astype(float)).mean())
        row = np.hstack([pair.before, pair.after, result])
        rows.append(np.pad(row, ((0, 4), (0, width - row.shape[1]), (0, 0)), constant_values=255))
    _save(np.vstack(rows), sheet)
    return round(float(10 * np.log10(255**2 / max(1e-9, float(np.mean(errors))))), 2)


def _save(image: Bitmap, path: Path) -> None:
    with atomic_write(path) as part:
        Image.fromarray(image).save(part, "PNG", compress_level=1)
