"""`scenivid train pairs`: sample (real, anime) pairs, keep those whose segmentations agree, write a folder.

    out/real/0000012.png  out/anime/0000012.png      kept pairs (and dropped ones, with save_dropped)
    out/manifest.jsonl                               {"source", "target", "kept", "agreement", "classes"}
    out/calibration.json                             the threshold and what it was read from
    out/kept.jpg  out/dropped.jpg                    contact sheets

`scenivid train translator` takes the folder as it is. Lines also name the "models" of diffusion, and weights
whose licences make the pairs "non_commercial".
"""

from __future__ import annotations

import json
import logging
from collections.abc import Callable
from dataclasses import asdict, replace
from functools import partial
from pathlib import Path

import torch

from scenivid.machine.devices import resolve_device
from scenivid.styles.licensing import PAIRS_KEY, non_commercial
from scenivid.styles.paths import find_local
from scenivid.training.data.images import scan
from scenivid.training.pairs.diffusion import (
    check_diffusers,
    missing_models,
    non_commercial_models,
    pin_revisions,
)
from scenivid.training.pairs.memory import CachedPairs
from scenivid.training.pairs.program import PairsProgram, models_in
from scenivid.training.pairs.recipe import Recipe, input_paths, open_source
from scenivid.training.pairs.segmenters import PairSegmenter, open_segmenter
from scenivid.training.pairs.segmenters import weights_of as segmenter_weights
from scenivid.training.pairs.selection import Calibration, calibrate
from scenivid.training.pairs.sources import FolderPairs, PairProvider
from scenivid.training.recipe import RunSettings
from scenivid.training.run.distributed import World, open_world
from scenivid.training.run.loop import Progress, train
from scenivid.training.run.prerequisites import (
    NO_PENDING_OUTPUTS,
    PendingOutputs,
    RequiredWeights,
    fetch_weights,
    open_if_present,
    report_missing_packages,
    report_missing_weights,
)

_log = logging.getLogger(__name__)

__all__ = ["Recipe", "run"]
CACHE_FOLDER = ".made"
"""Folder, below the run's, of costly pairs that aren't judged yet."""


def run(
    recipe: Recipe,
    out: Path,
    *,
    minutes: float | None = None,
    dry_run: bool = False,
    progress: Callable[[Progress], None] | None = None,
) -> Path:
    """Make the pairs, or go on making them; returns `out`, the folder that holds them.

    Raises:
        CheckpointError, DependencyError: the source or the segmenter can't be had.
        DataError: not one pair was kept; or the folder holds none.
    """
    world = open_world() if not dry_run else World(resolve_device("auto"))
    device = world.device

    def segment() -> PairSegmenter | None:
        if recipe.segmenter == "none":
            return None
        return open_segmenter(recipe.segmenter, device, recipe.segmenter_weights)

    if dry_run:
        plan(recipe)
        return out
    fetch_weights(weights_of(recipe))
    held = recipe
    if recipe.pairs == "diffusers":
        held = replace(recipe, diffusion=pin_revisions(recipe.diffusion, models_in(out)))
        check_diffusers(held.diffusion)
    source, segmenter = open_source(held, device), segment()
    models = getattr(source, "models", ())
    style = find_local(recipe.photo.style) if recipe.pairs == "redraw" else None
    forbidden = non_commercial((one for one, _ in weights_of(recipe)), (*input_paths(recipe), style))
    forbidden += non_commercial_models(models)
    if forbidden:
        _log.warning("no commercial use of these pairs: made with %s", ", ".join(forbidden))
    facts = {"models": models, PAIRS_KEY: forbidden}
    if recipe.pairs == "diffusers":
        source = CachedPairs(source, out / CACHE_FOLDER)
    candidates = min(recipe.candidates, len(source)) if isinstance(source, FolderPairs) else recipe.candidates
    _log.info("%d candidates from %s, segmenter %s", candidates, source.name, recipe.segmenter)
    out.mkdir(parents=True, exist_ok=True)
    calibration = None
    if segmenter is not None:
        path = out / "calibration.json"
        if world.rank == 0:
            open_calibration(recipe, path, source, segmenter, candidates)
        world.wait()
        calibration = open_calibration(recipe, path, source, segmenter, candidates)
    program = PairsProgram(recipe, source, segmenter, calibration, out, candidates, world, facts)
    settings = _settings(recipe.run, program.steps)
    outcome = train(program, recipe, out, settings, minutes=minutes, progress=progress, world=world)
    world.wait()
    if world.rank == 0:
        program.finish()
        if isinstance(source, CachedPairs) and outcome.finished:
            source.forget()
    world.wait()
    return out


def weights_of(recipe: Recipe) -> list[RequiredWeights]:
    """Published weights that the selection needs."""
    return segmenter_weights(recipe.segmenter, recipe.segmenter_weights)


def plan(recipe: Recipe, coming: PendingOutputs = NO_PENDING_OUTPUTS) -> None:
    """What there is and what is missing; a diffusion model is never loaded for it."""
    if recipe.pairs == "diffusers":
        images = open_if_present("photographs", partial(scan, recipe.photo.photos), recipe.photo.photos)
        if images is not None:
            _log.info("%d photographs in %s", len(images), recipe.photo.photos)
        with report_missing_packages():
            for model in missing_models(recipe.diffusion):
                _log.warning("missing: %s would be downloaded from Hugging Face", model)
    else:
        opened = partial(open_source, recipe, resolve_device("auto"))
        found = open_if_present("source of pairs", opened, *input_paths(recipe), pending=coming)
        if found is not None:
            found.pairs(0, 1)
    with report_missing_packages():
        report_missing_weights(weights_of(recipe))
    _log.info("%d candidates of %s, segmenter %s", recipe.candidates, recipe.pairs, recipe.segmenter)


def open_calibration(
    recipe: Recipe, path: Path, source: PairProvider, segmenter: PairSegmenter, candidates: int
) -> Calibration:
    """The calibration that `path` holds, or a new one on the first pairs, written there."""
    if path.exists():
        return Calibration(**json.loads(path.read_text(encoding="utf-8")))
    count, chunk = min(recipe.selection.calibration_pairs, candidates), recipe.batch
    parts = [source.pairs(i, min(chunk, count - i)) for i in range(0, count, chunk)]
    real, anime = (torch.cat([part[side] for part in parts]) for side in (0, 1))
    calibration = calibrate(segmenter, real, anime, recipe.selection, chunk)
    _log.info(
        "agreement: matched %.3f, mismatched %.3f, separation %.3f; threshold %.3f keeps %.0f %% and %.0f %%",
        calibration.matched_mean, calibration.mismatched_mean, calibration.separation,
        calibration.threshold, 100 * calibration.matched_kept, 100 * calibration.mismatched_kept,
    )  # fmt: skip
    path.write_text(json.dumps(asdict(calibration), indent=2) + "\n", encoding="utf-8")
    return calibration


def _settings(run: RunSettings, steps: int) -> RunSettings:
    return RunSettings(steps, run.seed, run.checkpoint_minutes, run.log_every, 0, run.tensorboard)
