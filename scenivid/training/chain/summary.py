"""A chain's closing lines: how close it came to the examples, what was cut short, and what to run next."""

from __future__ import annotations

import json
import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from scenivid.machine.shell import format_command
from scenivid.training.chain.recipe import DISTILLATION, Recipe, stage_recipes, steps_of
from scenivid.training.run.log import last_step
from scenivid.training.run.saved_recipe import with_saved_settings

FIGURES_FILE = "figures.json"
PHOTOGRAPHS = "photographs"
"""The name of the untouched photographs among the measured sets."""
DEFAULT = "untrained default"
"""The stored name of their drawings by `scene`, which are measured if the trained style is drawn too."""
Metrics = Sequence[Mapping[str, Any]]
"""A `StyleMetrics`, as a dict, for each set of images."""
_MIN_CONTRAST = 0.4
"""A pale watercolour keeps more."""
_ADVICE = {
    "translator": "raise translator.run.steps or pass --set translator.generator=lite",
    DISTILLATION: "raise style.run.steps",
}
_STANDARD_ERRORS = 2
"""A smaller change of the kernel distance may come from the choice of crops."""
_COLOUR_TOLERANCE = 0.005
"""A change of the colour distance that is too small to see: about one 8-bit level, in Oklab units."""


@dataclass(frozen=True)
class StageResult:
    """A finished stage, which did `step` of its `steps` in `seconds`."""

    name: str
    step: int
    steps: int
    seconds: float


@dataclass(frozen=True)
class Distance:
    """A distance to the examples, of the `baseline` (`before`) and of the trained style (`after`)."""

    subject: str
    metric: str
    before: float
    after: float
    tolerance: float
    """The largest difference that counts as no change."""
    baseline: str

    @property
    def is_closer(self) -> bool:
        return self.before - max(self.after, 0) > self.tolerance  # an unbiased estimate can be negative

    def describe(self) -> str:
        if self.is_closer:
            verdict = f"{100 * (1 - max(self.after, 0) / self.before):.0f} % closer to"
        elif self.after - self.before > self.tolerance:
            verdict = "further from"
        else:
            verdict = "not measurably closer to"
        figures = f"{self.metric} {self.after:.3f} compared with {self.before:.3f}; lower is better"
        return f"{self.subject}: {verdict} the examples than the {self.baseline} ({figures})"


def read_stages(recipe: Recipe, out: Path, seconds: Mapping[str, float]) -> list[StageResult]:
    """Read from the logs how many steps each stage did, given the time spent on each."""
    stages = []
    for name, planned in stage_recipes(recipe, out).items():
        steps = steps_of(with_saved_settings(planned, out / name))
        stages.append(StageResult(name, last_step(out / name), steps, seconds[name]))
    return stages


def compare_with_baseline(metrics: Metrics) -> tuple[Distance, Distance]:
    """Return how the final style changed the distances of the colours, and of the network's features."""
    rows = {row["name"]: row for row in metrics}
    start, result = rows.get(DEFAULT, rows[PHOTOGRAPHS]), rows[DISTILLATION]
    baseline = "built-in style `scene`" if DEFAULT in rows else "untouched photos"
    error = math.hypot(start["kd_error"], result["kd_error"])
    return (
        Distance("colours", "distance", start["colour"], result["colour"], _COLOUR_TOLERANCE, baseline),
        Distance(
            "overall look", "feature distance", start["kd"], result["kd"], _STANDARD_ERRORS * error, baseline
        ),
    )


def describe_lost_image(metrics: Metrics) -> str | None:
    """Say which stage has lost the image, if any."""
    contrasts = {row["name"]: row["contrast"] for row in metrics}
    for stage, advice in _ADVICE.items():
        if contrasts[stage] < _MIN_CONTRAST:
            return (
                f"the stage {stage} failed: its output keeps only {100 * max(contrasts[stage], 0):.0f} % of"
                f" the photos' contrast; train again with another --out, and {advice}"
            )
    return None


def summarize(recipe: Recipe, out: Path) -> list[str]:
    """Return the closing lines of the finished chain in `out`."""
    figures = json.loads((out / FIGURES_FILE).read_text(encoding="utf-8"))
    distances = compare_with_baseline(figures["sets"])
    stages = [StageResult(**stage) for stage in figures["stages"]]
    style = out / f"{recipe.name}.safetensors"
    lines = [f"the trained style is {style}", *(distance.describe() for distance in distances)]
    if not any(distance.is_closer for distance in distances):
        lines.append(f"training did not help: the style is no closer than the {distances[0].baseline}")
    if short := [stage for stage in stages if stage.step < stage.steps]:
        counts = ", ".join(f"{stage.name} ({stage.step:,} of {stage.steps:,} steps)" for stage in short)
        lines.append(f"the time limit stopped these stages early: {counts}")
        lines.append("to run every step, use another --out, pass --set minutes=none, and omit any --minutes")
    else:
        lines.append("every stage ran all of its steps")
    if recipe.name == "smoke":
        lines.append("`smoke` only checks the setup: to learn a style, use --preset quick and another --out")
    elif not all(distance.is_closer for distance in distances):
        learn = ["styles", "learn", str(recipe.anime), "--photos", str(recipe.photos), "--name", "mine"]
        if not short:
            lines.append("to train for longer, use a larger --preset and another --out")
        lines.append(f"to learn only the palette and outlines, which is quicker: {format_command(learn)}")
    stylize = ["stylize", "in.mp4", "trained.mp4", "--style", str(style)]
    if describe_lost_image(figures["sets"]):
        return [*lines, "the style is unusable: the warning above says why"]
    return [*lines, f"to try the style: {format_command(stylize)}"]
