"""A decision that takes effect gradually, so that nothing in a drawing changes in one frame."""

from __future__ import annotations

from dataclasses import dataclass, field

HANDOVER_S = 0.25
"""The time in which a level goes from 0 to 1, or back."""
_HOLD_S = 0.5
"""The least time between two decisions of `Fader.hold`."""


@dataclass(frozen=True)
class Fader:
    """A switch with hysteresis, and a level in 0..1 that follows it. The level rests only at 0 and 1."""

    on: bool = False
    level: float = 0.0
    wait_s: float = field(default=0.0, compare=False)
    """The time for which `hold` still keeps the decision."""

    def follow(self, evidence: float, step: float) -> Fader:
        """The state after one more frame.

        Args:
            evidence: 1 switches on, 0 switches off, and anything between them keeps the decision.
            step: the largest change of the level.
        """
        on = bool(evidence > 0 if self.on else evidence >= 1)
        return Fader(on, min(self.level + step, 1.0) if on else max(self.level - step, 0.0))

    def hold(self, evidence: float, step: float) -> Fader:
        """As `follow`, but a decision stands for half a second, unless it is that of a shot's first frame."""
        wait_s = max(self.wait_s - step * HANDOVER_S, 0.0)
        after = self.follow(self.on if wait_s else evidence, step)
        has_switched = after.on != self.on and step < 1
        return Fader(after.on, after.level, _HOLD_S if has_switched else wait_s)

    def drop(self) -> Fader:
        """Switch off at once, and `hold` that."""
        return Fader(wait_s=_HOLD_S)

    @property
    def is_settled(self) -> bool:
        return self.level == self.on and not self.wait_s
