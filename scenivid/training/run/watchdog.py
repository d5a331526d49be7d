"""Detects a collapsed training run, so that it is stopped and its weights are discarded.

A collapsed translator raises no error. Its output is one flat colour, its patches are indistinguishable (HDCE
is at its ceiling, the logarithm of the number of positions), or its output jumps when the input moves by a
pixel. A program defines such criteria, and the loop checks them whenever it logs.
"""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from scenivid.errors import DivergedError


@dataclass(frozen=True)
class CollapseCriterion:
    """A logged metric and the limit beyond which it indicates a collapse."""

    name: str
    """Key of the metric in the result of `Program.step`."""
    limit: float
    above: bool
    """Whether values above the limit indicate a collapse, rather than those below it."""
    meaning: str
    """Explanation for the error message."""

    def bad(self, value: float) -> bool:
        """Whether a value is on the bad side of the limit, or NaN."""
        return not (value <= self.limit if self.above else value >= self.limit)


@dataclass
class Watchdog:
    """Checks the mean metrics of each logged interval against collapse criteria.

    Randomly initialised networks look collapsed, so a criterion applies only after its metric has been good
    once, or after `grace` steps.
    """

    criteria: Sequence[CollapseCriterion]
    grace: int = 1000
    patience: int = 2
    """Consecutive bad intervals after which the run counts as collapsed."""

    def __post_init__(self) -> None:
        self._good: set[str] = set()
        self._bad_intervals = 0

    def healthy(self, step: int, means: Mapping[str, float], last: bool = False) -> bool:
        """Return False while a criterion is met, in which case no checkpoint should be saved.

        Args:
            last: whether this is the final step. The final weights must be healthy, so `patience` is ignored.

        Raises:
            DivergedError: a criterion was met for `patience` intervals, or at the final step.
        """
        bad = []
        for criterion in self.criteria:
            if criterion.name not in means:
                continue
            if not criterion.bad(means[criterion.name]):
                self._good.add(criterion.name)
            elif criterion.name in self._good or step > self.grace:
                bad.append(criterion)
        self._bad_intervals = self._bad_intervals + 1 if bad else 0
        if self._bad_intervals >= (1 if last else self.patience):
            details = "; ".join(
                f"{criterion.name} {means[criterion.name]:.3g}: {criterion.meaning}" for criterion in bad
            )
            raise DivergedError(
                f"the run has collapsed before step {step} ({details}): the last good checkpoint is kept and "
                "no style is written; start again with a lower learning_rate or clip (the limit on the "
                "gradient's norm)"
            )
        return not bad


def translator_criteria(positions: int) -> tuple[CollapseCriterion, ...]:
    """Collapse criteria for programs that translate images and log "temporal", "hdce" and "contrast".

    Args:
        positions: the number of patch positions in HDCE. Identical features give a loss of ln(places).
    """
    return (
        CollapseCriterion("temporal", 0.5, True, "the output jumps when the input moves a little"),
        CollapseCriterion(
            "hdce", 0.95 * math.log(positions), True, "patches of the output are indistinguishable"
        ),
        CollapseCriterion("contrast", 0.01, False, "the output is one flat colour"),
    )
