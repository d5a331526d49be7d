"""`scenivid train chain`: the paper's stages one after the other, and a page about what came out.

OUT/stylegan  OUT/finetune  OUT/pairs  OUT/translator  OUT/lite     runs of the programs, each with its log
OUT/redraw  OUT/plain                                               stages that a recipe may add
OUT/chain.json                                                      which are done, and their times
OUT/NAME.safetensors                                                the fast network, a style for stylize
OUT/chain.html                                                      the page
"""

from __future__ import annotations

import json
import logging
import shutil
import time
from collections.abc import Callable, Mapping
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from scenivid.errors import ConfigError, DataError
from scenivid.machine.atomic import atomic_write
from scenivid.styles.paths import find_local
from scenivid.training.chain.evaluate import finish
from scenivid.training.chain.recipe import Recipe, preset, stage_recipes, steps_of
from scenivid.training.programs import program_of
from scenivid.training.run.distributed import open_world
from scenivid.training.run.loop import Progress
from scenivid.training.run.prerequisites import RequiredWeights, fetch_weights, open_if_present
from scenivid.training.run.saved_recipe import differences, to_dict, with_saved_settings
from scenivid.training.stylegan.network import StyleGAN2Params
from scenivid.training.stylegan.results import NETWORKS_FILE
from scenivid.training.translator.run import STYLE_FILE

_log = logging.getLogger(__name__)

__all__ = ["BEGUN", "UNIT", "Recipe", "preset", "run"]
BEGUN = "chain.json"
"""File that marks a folder as holding a run."""
UNIT = "steps"
VERSION = 1
"""Version of that file; one without it has version 1."""
_SAVE_INTERVAL_S = 10.0
"""Least seconds between two updates of the time spent on a stage: a kill loses no more."""


@dataclass
class StageRecord:
    """One stage."""

    seconds: float = 0.0
    """Time spent on it, over every run."""
    finished: bool = False


class ChainState:
    """The entries of a chain in the folder `out`; only the process that writes keeps them on disk.

    Raises:
        DataError: the file is damaged.
    """

    def __init__(self, out: Path, stages: tuple[str, ...], writes: bool = True) -> None:
        self.path, self.writes = out / BEGUN, writes
        self.entries = {name: StageRecord() for name in stages}
        self._begun = self._noted = 0.0
        if self.path.exists():
            try:
                held = json.loads(self.path.read_text(encoding="utf-8"))
                if held.get("version", 1) > VERSION:
                    raise DataError(f"{self.path} was written by a newer scenivid: update scenivid")
                self.entries |= {name: StageRecord(**held[name]) for name in stages if name in held}
            except (ValueError, TypeError, AttributeError) as exc:
                raise DataError(
                    f"{self.path} can't be read ({exc}); delete it to check every stage again"
                ) from exc

    def finished(self, stage: str) -> bool:
        """Whether the stage is done."""
        return self.entries[stage].finished

    def left(self, stage: str, shares: dict[str, float], minutes: float) -> float:
        """Minutes that `stage` may still take of a budget for the whole chain.

        Args:
            shares: of every stage and of what comes after them.
            minutes: of the whole chain.
        """
        open_ = [name for name in self.entries if not self.finished(name)]
        rest = {*open_, *(shares.keys() - self.entries.keys())}
        others = sum(entry.seconds for name, entry in self.entries.items() if name != stage)
        due = (60 * minutes - others) * shares[stage] / sum(shares[name] for name in rest)
        return max(due - self.entries[stage].seconds, 1.0) / 60

    def spent(self) -> float:
        """Seconds spent on all stages, the current one included."""
        going = time.monotonic() - self._noted if self._begun else 0.0
        return sum(entry.seconds for entry in self.entries.values()) + going

    def begin(self) -> None:
        """Start the clock for a stage that begins or resumes."""
        self._begun = self._noted = time.monotonic()

    def note(self, stage: str, *, finished: bool = False, now: bool = True) -> None:
        """Add the time since `begin` or the last note.

        Args:
            now: False writes only if the last note is `_SAVE_INTERVAL_S` old.
        """
        passed = time.monotonic() - self._noted
        if not now and passed < _SAVE_INTERVAL_S:
            return
        self._noted += passed
        entry = self.entries[stage]
        entry.seconds, entry.finished = entry.seconds + passed, finished
        if self.writes:
            held = {name: asdict(entry) for name, entry in self.entries.items()}
            with atomic_write(self.path) as part:
                part.write_text(json.dumps({"version": VERSION, **held}, indent=2) + "\n", encoding="utf-8")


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
        The page.

    Raises:
        ScenividError: whatever a stage raises.
    """
    recipes, minutes = stage_recipes(recipe, out), minutes or recipe.minutes
    if dry_run:
        _plan(recipe, recipes, out)
        return out / "chain.html"
    _check_report_inputs(recipe)
    world = open_world()
    if world.rank == 0:
        out.mkdir(parents=True, exist_ok=True)
    world.wait()
    state = ChainState(out, recipe.stages, writes=world.rank == 0)
    recipes |= {
        name: _resumed_recipe(name, held, out) for name, held in recipes.items() if not state.finished(name)
    }
    fetch_weights(weights_of({name: held for name, held in recipes.items() if not state.finished(name)}))
    shares = {name: share for name, share in asdict(recipe.shares).items() if name in (*recipes, "page")}
    steps = {stage: steps_of(held) for stage, held in recipes.items()}
    for number, (stage, held) in enumerate(recipes.items()):
        if state.finished(stage):
            _log.info("stage %d of %d: %s is done", number + 1, len(recipes), stage)
            continue
        left = None if minutes is None else state.left(stage, shares, minutes)
        limit = f", at most {left:.1f} minutes" if left is not None else ""
        _log.info("stage %d of %d: %s%s", number + 1, len(recipes), stage, limit)
        state.begin()
        try:
            program_of(held.program).run(
                held,
                out / stage,
                minutes=left,
                progress=_stage_progress(stage, steps, state, minutes, progress),
            )
        except BaseException:
            state.note(stage)
            raise
        state.note(stage, finished=True)
        world.wait()  # what one process has written is read by all
    if world.rank == 0:
        style = out / f"{recipe.name}.safetensors"
        with atomic_write(style) as part:
            shutil.copyfile(out / "lite" / style.name, part)
        finish(recipe, out, style, {name: entry.seconds for name, entry in state.entries.items()})
    world.wait()
    return out / "chain.html"


def _check_report_inputs(recipe: Recipe) -> None:
    """Have what the page needs before hours of training."""
    for name, path in (("clip", recipe.clip), ("heldout", recipe.heldout)):
        if path is not None and not path.exists():
            raise DataError(f"{name}: {path} doesn't exist; give another path, or omit it")
    for style in recipe.beside:
        if find_local(style) is None:
            raise ConfigError(
                f"beside: unknown style {style!r}; `scenivid styles list` shows the available styles"
            )


def _resumed_recipe(stage: str, recipe: Any, out: Path) -> Any:
    """The recipe of a stage, as it has begun: presets change from release to release."""
    begun = with_saved_settings(recipe, out / stage)
    if changed := differences(recipe, to_dict(begun)):
        _log.info(
            "%s continues with its original settings, although the recipe has changed: %s",
            stage,
            "; ".join(changed),
        )
    return begun


def weights_of(recipes: Mapping[str, Any]) -> list[RequiredWeights]:
    """Published weights that any stage needs, so that they are fetched before the first begins."""
    needed: list[RequiredWeights] = []
    for held in recipes.values():
        found = getattr(program_of(held.program), "weights_of", None)
        needed += [] if found is None else found(held)
    return needed


def _plan(recipe: Recipe, recipes: dict[str, Any], out: Path) -> None:
    """What each stage says of itself; what earlier ones are going to make isn't missing."""
    coming: dict[Path, StyleGAN2Params | None] = {out / stage: None for stage in recipes}
    coming |= {out / stage / NETWORKS_FILE: recipe.stylegan.network for stage in ("stylegan", "finetune")}
    coming[out / "translator" / STYLE_FILE] = None
    for stage, held in recipes.items():
        _log.info("%s:", stage)
        program_of(held.program).plan(held, coming)
    if recipe.clip is not None:
        open_if_present("clip", lambda: True, recipe.clip)


def _stage_progress(
    stage: str,
    steps: Mapping[str, int],
    state: ChainState,
    minutes: float | None,
    progress: Callable[[Progress], None] | None,
) -> Callable[[Progress], None]:
    """A stage's progress as a part of the whole chain's; steps that a stage had no time for count as done."""
    before = sum(list(steps.values())[: list(steps).index(stage)])

    def tell(now: Progress) -> None:
        state.note(stage, now=False)
        if progress is not None:
            left = now.eta_seconds if minutes is None else max(60 * minutes - state.spent(), 0.0)
            progress(Progress(before + now.step, sum(steps.values()), now.losses, now.rate, left))

    return tell
