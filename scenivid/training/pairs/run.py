"""`scenivid train pairs`: sample (real, anime) pairs, keep those whose segmentations agree, write a folder.

    out/real/0000012.png  out/anime/0000012.png      kept pairs (and dropped ones, with save_dropped)
    out/manifest.jsonl                               {"source", "target", "kept", "agreement", "classes"}
    out/calibration.json                             the threshold and the statistics behind it
    out/kept.jpg  out/dropped.jpg                    contact sheets

`scenivid train translator` reads this folder directly. Lines also name the "models" of diffusion, and weights
whose licences make the pairs "non_commercial".
"""

from __future__ import annotations

import json
import logging
from collections.abc import Callable, Container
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
    models_of,
    non_commercial_models,
    pin_revisions,
)
from scenivid.training.pairs.program import PairsProgram, models_in
from scenivid.training.pairs.recipe import Recipe, input_paths, open_source
from scenivid.training.pairs.segmenters import PairSegmenter, import_transformers, open_segmenter
from scenivid.training.pairs.selection import Calibration, calibrate
from scenivid.training.pairs.sources import CachedPairs, FolderPairs, PairProvider
from scenivid.training.run.distributed import open_world
from scenivid.training.run.loop import Progress, train
from scenivid.training.run.prerequisites import (
    RequiredWeights,
    fetch_weights,
    open_if_present,
    report_missing_packages,
    report_missing_weights,
)
from scenivid.weights.catalogue import DEEPLAB, MASK2FORMER
from scenivid.weights.extras import DINO

_log = logging.getLogger(__name__)

__all__ = ["Recipe", "run"]
CACHE_FOLDER = ".made"
"""Subfolder that caches the pairs from a diffusion model until the run finishes."""


def run(
    recipe: Recipe,
    out: Path,
    *,
    minutes: float | None = None,
    dry_run: bool = False,
    progress: Callable[[Progress], None] | None = None,
) -> Path:
    """Generate the pairs, or resume, and return `out`, the folder that holds them.

    Raises:
        CheckpointError, DependencyError: the source or the segmenter is unavailable.
        DataError: no pair was kept, or the input folder has none.
    """
    if dry_run:
        plan(recipe)
        return out
    world = open_world()
    fetch_weights(weights_of(recipe))
    pinned = recipe
    if recipe.pairs == "diffusers":
        pinned = replace(recipe, diffusion=pin_revisions(recipe.diffusion, models_in(out)))
        check_diffusers(pinned.diffusion)
    source = open_source(pinned, world.device)
    segmenter = None
    if recipe.segmenter != "none":
        segmenter = open_segmenter(recipe.segmenter, world.device, recipe.segmenter_weights)
    models: tuple[str, ...] = ()
    if recipe.pairs == "diffusers":
        models = models_of(pinned.diffusion)  # known only now that `open_source` has downloaded them
        source = CachedPairs(source, out / CACHE_FOLDER)
    style = find_local(recipe.photo.style) if recipe.pairs == "redraw" else None
    restricted = non_commercial((weights for weights, _ in weights_of(recipe)), (*input_paths(recipe), style))
    restricted += non_commercial_models(models)
    if restricted:
        _log.warning(
            "these pairs are for non-commercial use only, because they are made with %s",
            ", ".join(restricted),
        )
    provenance = {"models": models, PAIRS_KEY: restricted}
    candidates = min(recipe.candidates, len(source)) if isinstance(source, FolderPairs) else recipe.candidates
    _log_candidates(recipe, candidates)
    out.mkdir(parents=True, exist_ok=True)
    calibration = None
    if segmenter is not None:
        path = out / "calibration.json"
        if world.rank == 0:
            open_calibration(recipe, path, source, segmenter, candidates)
        world.wait()
        calibration = open_calibration(recipe, path, source, segmenter, candidates)
    program = PairsProgram(recipe, source, segmenter, calibration, out, candidates, world, provenance)
    settings = replace(recipe.run, steps=program.steps, sample_every=0)
    outcome = train(program, recipe, out, settings, minutes=minutes, progress=progress, world=world)
    world.wait()
    if world.rank == 0:
        program.finish()
        if isinstance(source, CachedPairs) and outcome.finished:
            source.clear()
    world.wait()
    return out


def weights_of(recipe: Recipe) -> list[RequiredWeights]:
    """Published weights that the segmenter needs.

    Raises:
        DependencyError: the package that runs them is missing.
    """
    if recipe.segmenter == "mask2former":
        import_transformers()
    published = {"dino": DINO, "mask2former": MASK2FORMER, "deeplab": DEEPLAB}.get(recipe.segmenter)
    return [] if published is None else [(published, recipe.segmenter_weights)]


def plan(recipe: Recipe, pending: Container[Path] = ()) -> None:
    """Dry run: check the inputs, and log what is missing. No diffusion model is loaded."""
    if recipe.pairs == "diffusers":
        images = open_if_present("photographs", partial(scan, recipe.photo.photos), recipe.photo.photos)
        if images is not None:
            _log.info("%d photographs in %s", len(images), recipe.photo.photos)
        with report_missing_packages():
            for model in missing_models(recipe.diffusion):
                _log.warning("missing: %s would be downloaded from Hugging Face", model)
    else:
        open_provider = partial(open_source, recipe, resolve_device("auto"))
        provider = open_if_present("source of pairs", open_provider, *input_paths(recipe), pending=pending)
        if provider is not None:
            provider.pairs(0, 1)
    with report_missing_packages():
        report_missing_weights(weights_of(recipe))
    _log_candidates(recipe, recipe.candidates)


def open_calibration(
    recipe: Recipe, path: Path, source: PairProvider, segmenter: PairSegmenter, candidates: int
) -> Calibration:
    """Read the calibration from `path`, or compute it from the first pairs and write it there."""
    if path.exists():
        return Calibration(**json.loads(path.read_text(encoding="utf-8")))
    count, chunk = min(recipe.selection.calibration_pairs, candidates), recipe.batch
    parts = [[side.cpu() for side in source.pairs(i, min(chunk, count - i))] for i in range(0, count, chunk)]
    real, anime = (torch.cat([part[side] for part in parts]) for side in (0, 1))
    calibration = calibrate(segmenter, real, anime, recipe.selection, chunk)
    _log.info(
        "checking that both images of each pair show the same scene: in a sample, %.0f %% of the pairs pass, "
        "compared with %.0f %% of unrelated images; details are in %s",
        100 * calibration.matched_kept, 100 * calibration.mismatched_kept, path,
    )  # fmt: skip
    path.write_text(json.dumps(asdict(calibration), indent=2) + "\n", encoding="utf-8")
    return calibration


def _log_candidates(recipe: Recipe, count: int) -> None:
    _log.info(
        "%d candidate training pairs (source: %s, segmenter: %s)", count, recipe.pairs, recipe.segmenter
    )
