"""scenivid train: run one of the training programs."""

from __future__ import annotations

import json
import math
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from scenivid.cli import terminal
from scenivid.cli.command import Command
from scenivid.cli.options import LOGGING_HEADINGS, progress_options
from scenivid.cli.parameters import FiniteRange, NonEmptyPath
from scenivid.cli.progress import show_progress
from scenivid.engine.applicability import Rule, Rules, not_with

if TYPE_CHECKING:
    from scenivid.training.run.loop import Progress

PROGRAMS = (
    "data",
    "chain",
    "stylegan",
    "finetune",
    "pairs",
    "translator",
    "style",
    "lite",
    "flow",
    "segmenter",
)
_SHORTHANDS = {
    "inputs": {"data": "inputs"},
    "frames": {"data": "frames"},
    "photos": {"chain": "photos", "style": "photos", "pairs": "photo.photos"},
    "anime": {"chain": "anime"},
    "source": {"pairs": "pairs"},
}
"""Options that abbreviate `--set`: for each, the programs that accept it and the recipe key that it sets."""
EXAMPLES = (
    "scenivid train data videos/ photos/ --out data/mine --dry-run",
    "scenivid train chain --photos photos/ --anime paintings/ --out runs/chain --preset quick --dry-run",
    "scenivid train style --photos photos/ --set teacher=cel --out runs/mine --dry-run",
    "scenivid train flow --set photos=photos/ --set run.steps=500 --out runs/flow --dry-run",
)


_HEADINGS = {
    "Data": "photos anime source frames",
    "Recipe": "preset recipe set",
    "Run": "out minutes resume dry-run",
    **LOGGING_HEADINGS,
}


def _for_programs_with(shorthand: str) -> Rule:
    return lambda arguments: arguments["program"] in _SHORTHANDS[shorthand]


_RULES: Rules = {
    "preset": lambda arguments: arguments["program"] == "chain" and not arguments["recipe"],
    "recipe": not_with("preset"),
    **{name: _for_programs_with(name) for name in _SHORTHANDS},
}


@click.command("train", cls=Command, examples=EXAMPLES, headings=_HEADINGS, rules=(_RULES,))
@click.argument("program", type=click.Choice(list(PROGRAMS)))
@click.argument("inputs", nargs=-1, type=NonEmptyPath())
@click.option(
    "--frames",
    type=NonEmptyPath(dir_okay=False),
    help="For data: JSON file with the frames to extract, as {video: [numbers]}.",
)
@click.option(
    "--recipe",
    type=NonEmptyPath(dir_okay=False),
    help="TOML file of settings. [default: the program's defaults]",
)
@click.option(
    "--set", "overrides", multiple=True, metavar="KEY=VALUE", help="Override one setting; repeatable."
)
@click.option("--photos", type=NonEmptyPath(), help="For chain, pairs and style: folder of photos.")
@click.option("--anime", type=NonEmptyPath(), help="For chain: folder of images in the target style.")
@click.option(
    "--source",
    type=click.Choice(["stylegan", "painter", "redraw", "diffusers", "folder"]),
    help="For pairs: how they are generated. [default: from the recipe, else stylegan]",
)
@click.option(
    "--preset",
    type=click.Choice(["smoke", "quick", "tiny", "evening", "256", "paper"]),
    help="For chain: a built-in recipe for a check (smoke), ten minutes on a CPU (quick), hours on a CPU"
    " (tiny, evening) or GPUs (256, paper). [default: tiny]",
)
@click.option("--out", type=NonEmptyPath(), help="Output folder. [default: runs/PROGRAM]")
@click.option("--minutes", type=FiniteRange(0, min_open=True), help="Save and stop after this many minutes.")
@click.option("--resume", is_flag=True, help="Fail if there is no run to resume.")
@click.option(
    "--dry-run",
    is_flag=True,
    help="Check the data and print the model size, steps and memory use without training.",
)
@progress_options
def command(
    program: str,
    recipe: Path | None,
    overrides: tuple[str, ...],
    preset: str | None,
    out: Path | None,
    minutes: float | None,
    resume: bool,
    dry_run: bool,
    **shorthands: Any,
) -> None:
    """Prepare training data or train a model. Repeating the command resumes an interrupted run.

    `data` builds a data set from INPUTS (videos, images and folders). `stylegan`, `finetune`, `pairs` and
    `translator` are the stages of the Scenimefy paper; `chain` runs them all and turns the result into a
    fast model. `style` trains such a model from any teacher, `lite` trains its first generation, `flow`
    trains the optical flow model, and `segmenter` the people parser or the sky segmenter.
    """
    from scenivid.errors import ConfigError
    from scenivid.training.programs import program_of
    from scenivid.training.recipe import load_recipe
    from scenivid.training.run.checkpoint import CHECKPOINT
    from scenivid.training.run.distributed import open_world
    from scenivid.training.run.out_of_memory import suggest_smaller_settings

    folder = out or Path("runs") / program
    module = program_of(program)
    if resume and not (folder / getattr(module, "STATE_FILE", CHECKPOINT)).exists():
        raise ConfigError(f"--resume: {folder} contains no training run; omit --resume to start one")
    if program == "chain":
        if preset and recipe:
            raise click.UsageError("--preset can't be combined with --recipe: a preset is a recipe")
        recipe = recipe or module.preset(preset or "tiny")
    elif preset:
        raise click.UsageError(f"--preset applies only to chain; for {program}, use --recipe FILE")
    settings: Any = load_recipe(module.Recipe, recipe, (*overrides, *_as_overrides(program, shorthands)))
    has_time_limit = bool(minutes or getattr(settings, "minutes", None))
    left_s = math.inf
    unit = getattr(module, "UNIT", "steps")
    with show_progress(program, unit, resumed=True, time_left=lambda: left_s) as report:

        def progress(state: Progress) -> None:
            nonlocal left_s
            if has_time_limit:
                left_s = state.eta_seconds
            report(state.step, state.steps)

        with suggest_smaller_settings(settings):
            path = module.run(settings, folder, minutes=minutes, dry_run=dry_run, progress=progress)
    if program == "chain" and not dry_run and open_world().rank == 0:
        for line in module.summarize(settings, folder):  # here, so that they follow the progress bar
            terminal.say(line, "summary")
    terminal.out("dry run: nothing was trained" if dry_run else str(path))


def _as_overrides(program: str, shorthands: Mapping[str, Any]) -> list[str]:
    """Convert shorthand options and inputs to the KEY=VALUE form of `--set`."""
    overrides = []
    for name in _SHORTHANDS:
        if not (value := shorthands[name]):
            continue
        if program not in _SHORTHANDS[name]:
            programs = " and ".join(_SHORTHANDS[name])
            raise click.UsageError(
                f"{name} applies only to {programs}; for {program}, use --set KEY=VALUE or a recipe"
            )
        plain = [str(item) for item in value] if isinstance(value, tuple) else str(value)
        overrides.append(f"{_SHORTHANDS[name][program]}={json.dumps(plain)}")
    return overrides
