"""`scenivid train chain`: the paper's stages one after the other, followed by a report.

OUT/stylegan  OUT/finetune  OUT/pairs  OUT/translator  OUT/lite     runs of the programs, each with its log
OUT/redraw  OUT/plain                                               stages that a recipe may add
OUT/chain.json                                                      which are done, and their times
OUT/NAME.safetensors                                                the fast network, a style for stylize
OUT/chain.html                                                      the report
"""

from __future__ import annotations

import gc
import json
import logging
import time
from collections.abc import Callable, Mapping
from dataclasses import asdict, dataclass
from functools import cache
from pathlib import Path
from typing import Any

import torch

from scenivid.errors import ConfigError, DataError
from scenivid.machine.atomic import write_file
from scenivid.styles.paths import find_local
from scenivid.training.chain.evaluate import evaluate_chain
from scenivid.training.chain.recipe import (
    DISTILLATION,
    PURPOSES,
    Recipe,
    preset,
    stage_recipes,
    steps_of,
    table_of,
)
from scenivid.training.chain.summary import summarize
from scenivid.training.data.images import scan
from scenivid.training.programs import program_of
from scenivid.training.recipe import load_recipe
from scenivid.training.run.distributed import open_world
from scenivid.training.run.image_record import (
    fingerprint,
    image_folders,
    read_record,
    write_record,
)
from scenivid.training.run.log import last_step
from scenivid.training.run.loop import Progress
from scenivid.training.run.out_of_memory import suggest_smaller_settings
from scenivid.training.run.prerequisites import RequiredWeights, fetch_weights, open_if_present
from scenivid.training.run.saved_recipe import differences, to_dict, with_saved_settings
from scenivid.training.stylegan.network import StyleGAN2Params
from scenivid.training.stylegan.run import NETWORKS_FILE
from scenivid.training.translator.run import STYLE_FILE

_log = logging.getLogger(__name__)

__all__ = ["STATE_FILE", "Recipe", "preset", "run", "summarize"]
STATE_FILE = "chain.json"
"""File that marks a folder as holding a run."""
VERSION = 1
"""Version of that file; one without it has version 1."""
_SAVE_INTERVAL_S = 10.0
"""Minimum seconds between writes of the elapsed time. A killed process loses at most this much."""


@dataclass
class StageRecord:
    """The progress of one stage, as stored in chain.json."""

    seconds: float = 0.0
    """Time spent on it, including earlier runs."""
    finished: bool = False


class ChainState:
    """The progress of all stages, read from `out`/chain.json and, if `writes` is set, saved there.

    Raises:
        DataError: the file is damaged.
    """

    def __init__(self, out: Path, stages: tuple[str, ...], writes: bool = True) -> None:
        self.path, self.writes = out / STATE_FILE, writes
        self.entries = {name: StageRecord() for name in stages}
        self._recorded_at = 0.0
        if self.path.exists():
            try:
                saved = json.loads(self.path.read_text(encoding="utf-8"))
                if saved.get("version", 1) > VERSION:
                    raise DataError(f"{self.path} was written by a newer scenivid: update scenivid")
                self.entries |= {name: StageRecord(**saved[name]) for name in stages if name in saved}
            except (ValueError, TypeError, AttributeError) as exc:
                raise DataError(
                    f"{self.path} can't be read ({exc}); delete it to check every stage again"
                ) from exc

    def finished(self, stage: str) -> bool:
        return self.entries[stage].finished

    def minutes_left(self, stage: str, shares: dict[str, float], minutes: float) -> float:
        """Return the minutes that `stage` may still use of the chain's total, `minutes`.

        Args:
            shares: the relative time budget of every stage and of the report.
        """
        unfinished = [name for name in self.entries if not self.finished(name)]
        rest = {*unfinished, *(shares.keys() - self.entries.keys())}
        others = sum(entry.seconds for name, entry in self.entries.items() if name != stage)
        budget = (60 * minutes - others) * shares[stage] / sum(shares[name] for name in rest)
        return max(budget - self.entries[stage].seconds, 1.0) / 60

    def spent(self) -> float:
        """Seconds spent on all stages, the current one included."""
        current = time.monotonic() - self._recorded_at if self._recorded_at else 0.0
        return sum(entry.seconds for entry in self.entries.values()) + current

    def begin(self) -> None:
        """Start the clock for a stage that begins or resumes."""
        self._recorded_at = time.monotonic()

    def record(self, stage: str, *, finished: bool = False, throttle: bool = False) -> None:
        """Add the time since `begin` or the last record to `stage`, and save the state.

        With `throttle`, nothing happens unless `_SAVE_INTERVAL_S` has passed.
        """
        elapsed = time.monotonic() - self._recorded_at
        if throttle and elapsed < _SAVE_INTERVAL_S:
            return
        self._recorded_at += elapsed
        entry = self.entries[stage]
        entry.seconds, entry.finished = entry.seconds + elapsed, finished
        if self.writes:
            saved = {name: asdict(entry) for name, entry in self.entries.items()}
            write_file(self.path, json.dumps({"version": VERSION, **saved}, indent=2) + "\n")


def run(
    recipe: Recipe,
    out: Path,
    *,
    minutes: float | None = None,
    dry_run: bool = False,
    progress: Callable[[Progress], None] | None = None,
) -> Path:
    """Run or resume the chain: finished stages are skipped, an interrupted one continues.

    A stage is finished when its steps are done or its share of `minutes` is used up.

    Returns:
        The path of the HTML report.

    Raises:
        ConfigError: a stage in `out` was trained on other images.
        ScenividError: whatever a stage raises.
    """
    recipes, minutes = stage_recipes(recipe, out), minutes or recipe.minutes
    if dry_run:
        _check_images(recipe, out, writes=False)
        _plan(recipe, recipes, out)
        return out / "chain.html"
    _check_report_inputs(recipe)
    world = open_world()
    _check_images(recipe, out, writes=world.rank == 0)
    if world.rank == 0:
        out.mkdir(parents=True, exist_ok=True)
    world.wait()
    state = ChainState(out, recipe.stages, writes=world.rank == 0)
    style = out / f"{recipe.name}.safetensors"
    if state.finished(DISTILLATION) and not (out / DISTILLATION / style.name).is_file():
        raise ConfigError(
            f"{out} contains a finished chain with another preset or name; choose another --out"
        )
    recipes = {name: _resumed_recipe(name, recipes[name], out) for name in recipes}
    fetch_weights(weights_of({name: recipes[name] for name in recipes if not state.finished(name)}))
    for folder in (recipe.photos, recipe.anime):  # the first stage reads only one of them
        scan(folder)
    shares = {name: share for name, share in asdict(recipe.shares).items() if name in (*recipes, "page")}
    steps = {stage: steps_of(stage_recipe) for stage, stage_recipe in recipes.items()}
    for number, (stage, stage_recipe) in enumerate(recipes.items()):
        if state.finished(stage):
            _log.info("stage %d of %d: %s is already finished", number + 1, len(recipes), stage)
            continue
        left = None if minutes is None else state.minutes_left(stage, shares, minutes)
        limit = f", at most {left:.1f} minutes" if left is not None else ""
        _log.info("stage %d of %d: %s (%s)%s", number + 1, len(recipes), stage, PURPOSES[stage], limit)
        steps |= {name: last_step(out / name) for name in recipes if state.finished(name)}
        state.begin()
        try:
            with suggest_smaller_settings(stage_recipe, f"{table_of(stage, stage_recipe)}."):
                program_of(stage_recipe.program).run(
                    stage_recipe,
                    out / stage,
                    minutes=left,
                    progress=_stage_progress(stage, steps, state, minutes, progress),
                )
        except BaseException:
            state.record(stage)
            raise
        state.record(stage, finished=True)
        if world.device.type == "cuda":  # later stages and the final clip need this one's memory
            gc.collect()
            torch.cuda.empty_cache()
        world.wait()  # what one process has written is read by all
    if world.rank == 0:
        write_file(style, (out / DISTILLATION / style.name).read_bytes())
        evaluate_chain(recipe, out, style, {name: entry.seconds for name, entry in state.entries.items()})
    world.wait()
    return out / "chain.html"


def _check_report_inputs(recipe: Recipe) -> None:
    """Check what the report needs, so that it doesn't fail after hours of training."""
    for name, path in (("clip", recipe.clip), ("heldout", recipe.heldout)):
        if path is not None and not path.exists():
            raise DataError(f"{name}: {path} doesn't exist; give another path, or omit it")
    for style in recipe.beside:
        if find_local(style) is None:
            raise ConfigError(
                f"beside: unknown style {style!r}; `scenivid styles list` shows the available styles"
            )


def _check_images(recipe: Recipe, out: Path, writes: bool) -> None:
    """Refuse photographs or paintings that differ from those on which a stage was trained.

    A stage without a record is compared with the folders in its recipe.toml, and gets one if `writes` is set.
    """
    digest = cache(fingerprint)
    unrecorded: dict[str, dict[str, str]] = {}
    for stage, current in stage_recipes(recipe, out).items():
        saved = out / stage / "recipe.toml"
        folders = image_folders(current)
        folders = {role: path for role, path in folders.items() if path in (recipe.photos, recipe.anime)}
        if not (folders and saved.is_file() and last_step(out / stage)):
            continue
        if not (recorded := read_record(out / stage)):
            earlier = folders | image_folders(load_recipe(type(current), saved))
            recorded = unrecorded[stage] = {role: digest(earlier[role]) for role in folders}
        for role, folder in folders.items():
            if role in recorded and recorded[role] != digest(folder):
                raise ConfigError(
                    f"{out / stage} was trained on other images than those now in {folder}; choose another "
                    "--out, or restore the images"
                )
    if unrecorded and writes:
        _log.warning("%s has no record of its images, so they are assumed to be unchanged", out)
        for stage, fingerprints in unrecorded.items():
            write_record(out / stage, fingerprints)


def _resumed_recipe(stage: str, recipe: Any, out: Path) -> Any:
    """Return a stage's recipe with its original settings, since presets change between releases."""
    saved = with_saved_settings(recipe, out / stage)
    if changed := differences(recipe, to_dict(saved)):
        _log.info(
            "%s keeps its original settings, although the recipe has changed: %s",
            stage,
            "; ".join(changed),
        )
    return saved


def weights_of(recipes: Mapping[str, Any]) -> list[RequiredWeights]:
    """Published weights that any stage needs, so that they are fetched before the first begins."""
    required: list[RequiredWeights] = []
    for recipe in recipes.values():
        list_weights = getattr(program_of(recipe.program), "weights_of", None)
        required += [] if list_weights is None else list_weights(recipe)
    return required


def _plan(recipe: Recipe, recipes: dict[str, Any], out: Path) -> None:
    """Dry-run every stage, without reporting the outputs of earlier stages as missing."""
    pending: dict[Path, StyleGAN2Params | None] = {out / stage: None for stage in recipes}
    pending |= {out / stage / NETWORKS_FILE: recipe.stylegan.network for stage in ("stylegan", "finetune")}
    pending[out / "translator" / STYLE_FILE] = None
    for stage, stage_recipe in recipes.items():
        _log.info("%s:", stage)
        program_of(stage_recipe.program).plan(stage_recipe, pending)
    if recipe.clip is not None:
        open_if_present("clip", lambda: True, recipe.clip)


def _stage_progress(
    stage: str,
    steps: Mapping[str, int],
    state: ChainState,
    minutes: float | None,
    progress: Callable[[Progress], None] | None,
) -> Callable[[Progress], None]:
    """Wrap `progress` to report a stage as part of the chain."""
    earlier_steps = sum(list(steps.values())[: list(steps).index(stage)])

    def report(update: Progress) -> None:
        state.record(stage, throttle=True)
        if progress is not None:
            left = update.eta_seconds if minutes is None else max(60 * minutes - state.spent(), 0.0)
            progress(
                Progress(earlier_steps + update.step, sum(steps.values()), update.losses, update.rate, left)
            )

    return report
