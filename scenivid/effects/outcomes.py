"""Which effects did nothing in a whole run, and why."""

from __future__ import annotations

import threading
from collections.abc import Mapping
from dataclasses import dataclass, field

Stored = Mapping[str, tuple[int, str] | None]
"""For each effect, None if it was applied to some frame; otherwise the rank and the text of its note."""
_RECORDING = threading.Lock()


@dataclass(eq=False)
class Outcomes:
    """What the effects did in the frames so far.

    Recording is commutative and idempotent, so segments may overlap and be merged in any order.
    """

    _effects: dict[str, tuple[int, str] | None] = field(default_factory=dict)
    _complete: bool = True

    def record(self, effect: str, reason: tuple[int, str] | None) -> None:
        """Add the outcome of one frame: None if the effect was applied, otherwise a rank and a note."""
        with _RECORDING:
            before = self._effects.get(effect, reason)
            self._effects[effect] = None if before is None or reason is None else max(before, reason)

    def merge(self, stored: Stored | None) -> None:
        """Add the outcomes of other frames of the run; None if they are unknown."""
        self._complete &= stored is not None
        for effect, reason in (stored or {}).items():
            self.record(effect, reason and (reason[0], reason[1]))  # JSON turns tuples into lists

    def stored(self) -> Stored | None:
        """A snapshot for `merge`, which JSON can hold."""
        return dict(self._effects) if self._complete else None

    @property
    def applied(self) -> list[str]:
        """The effects that changed some frame."""
        return sorted(effect for effect, reason in dict(self._effects).items() if reason is None)

    @property
    def notes(self) -> list[str]:
        """One note for each effect that is known to have done nothing."""
        return [reason[1] for _, reason in sorted((self.stored() or {}).items()) if reason]
