"""Builds the `train style` recipe for `styles learn` with `--from` or `--pairs`."""

from __future__ import annotations

import logging
from dataclasses import replace
from pathlib import Path

from scenivid.engine.settings import StylizeSettings
from scenivid.styles.card import DEFAULT_INFERENCE_SIZE
from scenivid.styles.checkpoint import load_checkpoint
from scenivid.styles.paths import find_local
from scenivid.styles.pyramid.network import Pyramid
from scenivid.training.data.images import scan
from scenivid.training.recipe import RunSettings
from scenivid.training.style.examples import estimate_ink, read_examples
from scenivid.training.style.recipe import ANCHOR, Recipe, StyleLossWeights

_log = logging.getLogger(__name__)

# Folders in a run, which hold its inputs at the inference size.
PHOTOS = "training-data/photos"
EXAMPLES = "training-data/examples"
PAIRS = "training-data/pairs"

_MIN_PAIRS = 64
"""Minimum number of squares that are cut from the photographs."""
_PAIR_INK = 0.8
"""With targets, the network learns the strength of each line, and needs headroom for dark ones."""
_BASE = Recipe(
    run=RunSettings(steps=20_000, checkpoint_minutes=1.0, log_every=20, sample_every=0, tensorboard=False),
    size=224,
    heads=8,
    batch=3,
    weights=StyleLossWeights(adversarial=0.0),
    learning_rate=1e-3,
    warmup=10,
    decay=0.01,  # the time limit ends a run, so the moving average replaces a schedule
    ema=0.98,
)
_FROM_EXAMPLES = StyleLossWeights(
    pixel=0.6, gradient=0.2, sharpness=0.0, line=0.2, detail=0.2, adversarial=0.0
)
"""The targets are the starting style's own output, so these losses only preserve the content."""


def examples_recipe(folder: Path, start: str, outlines: bool) -> Recipe:
    """The recipe for the unpaired examples and the photographs in a run's folder.

    Raises:
        ConfigError: there is no such style.
    """
    entries = scan(folder / PHOTOS)
    recipe = replace(
        _BASE, photos=folder / PHOTOS, examples=folder / EXAMPLES, views=-(-_MIN_PAIRS // len(entries))
    )
    network = _load_pyramid(start)
    if network is None:
        return replace(recipe, teacher=start, ink=_PAIR_INK * outlines, paint=DEFAULT_INFERENCE_SIZE)
    ink = estimate_ink(read_examples(folder / EXAMPLES, recipe.paint)) * outlines
    return replace(recipe, start=start, ink=ink, widths=network.params.widths, weights=_FROM_EXAMPLES)


def pairs_recipe(folder: Path, start: str | None) -> Recipe:
    """Return the recipe for aligned pairs. It fine-tunes `start`, or `aozora` if that can't be fine-tuned."""
    network = _load_pyramid(start) if start else None
    recipe = replace(_BASE, pairs=folder / PAIRS, start=ANCHOR, ink=_PAIR_INK, paint=DEFAULT_INFERENCE_SIZE)
    if network is not None:
        return replace(recipe, start=start, widths=network.params.widths)
    if start is not None:
        _log.warning("%s can't be fine-tuned on pairs, so training starts from %s", start, ANCHOR)
    return recipe


def _load_pyramid(style: str) -> Pyramid | None:
    """Load a style's network; None unless it is the built-in styles' U-Net, with no style file's grade."""
    settings = StylizeSettings(style=style)
    path = find_local(style)
    if settings.model != style or settings.look.grade or path is None or path.suffix != ".safetensors":
        return None
    network = load_checkpoint(path)[0]
    return network if isinstance(network, Pyramid) else None
