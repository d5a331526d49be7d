"""A decision that takes effect gradually, so that nothing in a drawing changes in one frame."""

from __future__ import annotations

from dataclasses import dataclass

HANDOVER_S = 0.25
"""The time in which a level goes from 0 to 1, or back."""


@dataclass(frozen=True)
class Fader:
    """A switch with hysteresis, and a level in 0..1 that follows it. The level rests only at 0 and 1."""

    on: bool = False
    level: float = 0.0

    def follow(self, evidence: float, step: float) -> Fader:
        """The state after one more frame.

        Args:
            evidence: 1 switches on, 0 switches off, and anything between them keeps the decision.
            step: the largest change of the level.
        """
        on = bool(evidence > 0 if self.on else evidence >= 1)
        return Fader(on, min(self.level + step, 1.0) if on else max(self.level - step, 0.0))

    @property
    def is_settled(self) -> bool:
        return self.level == self.on
