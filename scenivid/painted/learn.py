"""A style learnt from pairs of pictures in a given time: for one film, or kept under a name."""

from __future__ import annotations

import json
import logging
import time
from collections.abc import Sequence
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any

import numpy as np
import torch
from PIL import Image
from torch import Tensor

from scenivid.errors import ConfigError
from scenivid.learn.few_shot import (
    FewShot,
    Start,
    Tell,
    learn_pairs,
    nearest_style,
    painted_by,
    start_named,
)
from scenivid.learn.pair import Pair
from scenivid.learn.run import LearnSettings, Learnt, check_free, install
from scenivid.machine.atomic import whole
from scenivid.painted.pairs import gather_pairs
from scenivid.styles.card import PAINTED_AT
from scenivid.styles.checkpoint import UNKNOWN_LICENCE, ModelCard, save_checkpoint

_log = logging.getLogger(__name__)
_HOW = FewShot()
_SHOWN = 3
"""Pairs shown on the sheet and measured."""


def learn_style_from_pairs(
    before: Path, after: Path, settings: LearnSettings, began: float | None = None, tell: Tell | None = None
) -> Learnt:
    """Learn how the pictures of one folder became those of another, and keep that as a style.

    Args:
        settings: `minutes` are for everything, measuring included; `photos` and `ink` have no effect here.
        began: `time.monotonic()` when the minutes began; None for now.

    Raises:
        ConfigError: the name is taken or none, or the start is no lite style.
        DataError: there are no pairs, or a painting doesn't show its frame.
    """
    began = time.monotonic() if began is None else began
    name, folder = check_free(settings.name), settings.folder
    pairs, notes = gather_pairs(before, after)
    for note in notes:
        _log.warning("%s", note)
    start = chosen_start(settings.start, pairs)
    style, sheet = folder / f"{name}.safetensors", folder / "sheet.png"
    licence = settings.licence or UNKNOWN_LICENCE
    card = ModelCard(
        name=name,
        architecture="lite",
        description=f"Trained on {len(pairs)} painted frame{'s' if len(pairs) > 1 else ''}: {after.name}",
        licence=licence,
        data=(f"pairs: {before.name}, {after.name}; licence: {licence}", _start_line(start)),
        recipe=f"scenivid styles learn --pairs --name {name} --minutes {settings.minutes:g}",
        limits="Trained only on its pairs; other subjects are painted like whatever they resemble.",
        notes="; ".join(notes),
    )
    figures = teach(start, pairs, began + 60 * settings.minutes, style, card, sheet, tell, settings.seed)
    install(style, name)
    (folder / "figures.json").write_text(json.dumps(figures, indent=1), encoding="utf-8")
    usage = f"scenivid stylize in.mp4 out.mp4 --style {name}"
    return Learnt(style, sheet, figures, tuple(notes), usage)


def chosen_start(name: str | None, pairs: Sequence[Pair]) -> Start:
    """The style of that name, or the embedded one that is nearest to the paintings.

    Raises:
        ConfigError: it is no lite style.
    """
    if name is None:
        return nearest_style(pairs)
    start = start_named(name)
    if start is None:
        raise ConfigError(f"{name} is not a lite network: --from needs a lite style")
    return start


def teach(
    start: Start,
    pairs: Sequence[Pair],
    until: float,
    style: Path,
    card: ModelCard,
    sheet: Path | None = None,
    tell: Tell | None = None,
    seed: int = 0,
) -> dict[str, Any]:
    """Learn from pairs until a time, write the style, and say how near it comes to the paintings.

    Args:
        until: as `time.monotonic()` has it; writing and measuring are done by then.
    """
    shown, looked = pairs[:_SHOWN], time.monotonic()
    first = [painted_by(start.net, start.ink, pair) for pair in shown]
    last_look = 1.5 * (time.monotonic() - looked) + 0.5
    side = min(min(pair.before.shape[:2]) for pair in pairs)
    how = replace(_HOW, seed=seed, crop=min(_HOW.crop, side // 16 * 16))
    net, steps = learn_pairs(start, pairs, until - last_look - time.monotonic(), how, tell)
    results = [painted_by(net, start.ink, pair) for pair in shown]
    figures: dict[str, Any] = {
        "start": start.name,
        "steps": steps,
        "psnr_start": _psnr(shown, first),
        "psnr_learnt": _psnr(shown, results),
        "held_out": "nothing: the figures are measured on the training pairs",
    }
    ink = start.ink if net.params.line else None
    card = replace(
        card, params=asdict(net.params), paint=PAINTED_AT, ink=ink, recipe=f"{card.recipe}, {steps} steps",
        commercial_use=False, figures=figures,
    )  # fmt: skip
    save_checkpoint(style, net, card, torch.float16)
    if sheet is not None:
        rows = [
            np.hstack([pair.before, pair.after, _bytes(one)])
            for pair, one in zip(shown, results, strict=True)
        ]
        _save_rows(rows, sheet)
    return figures


def _start_line(start: Start) -> str:
    return f"start: {start.name} ({start.card.licence})"


def _psnr(pairs: Sequence[Pair], made: Sequence[Tensor]) -> float:
    """Of all pictures together, in dB."""
    errors = [
        np.square(_bytes(one) - pair.after.astype(float)).mean()
        for pair, one in zip(pairs, made, strict=True)
    ]
    return round(float(10 * np.log10(255**2 / max(1e-9, float(np.mean(errors))))), 2)


def _bytes(image: Tensor) -> Any:
    return (image[0].clamp(0, 1) * 255).round().byte().permute(1, 2, 0).numpy()


def _save_rows(rows: list[Any], sheet: Path) -> None:
    width = max(row.shape[1] for row in rows)
    padded = [np.pad(row, ((0, 4), (0, width - row.shape[1]), (0, 0)), constant_values=255) for row in rows]
    with whole(sheet) as part:
        Image.fromarray(np.vstack(padded)).save(part, "PNG")
