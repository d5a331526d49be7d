"""Keeps the glasses that a survey has decided for a person, until they put them on or take them off.

Inventing glasses is far worse than missing them. So only a large, clear view of which the model is certain
counts as a *sighting*, and a single one proves nothing that the survey hasn't seen too.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import Literal

from scenivid.perception.faces.head import Head
from scenivid.perception.faces.traits import is_clear_view

Glasses = Literal["none", "clear", "dark"]

_LARGE = 20
"""The `Face.unit` from which the model sees a wire frame."""
_CERTAIN = 0.95
"""A probability."""
_PROOF = 3
"""Successive sightings that prove a change which the survey has missed."""


@dataclass(frozen=True)
class KnownGlasses:
    """What somebody wears in one video."""

    sightings: tuple[tuple[float, Glasses], ...]
    """At least one, each with its presentation time."""

    @classmethod
    def of(cls, sightings: Sequence[tuple[float, Glasses]], usual: Glasses) -> KnownGlasses:
        """Keep the kinds that two successive sightings show. `usual` is the verdict of all views together."""
        ordered = sorted(sightings)
        kinds = {usual} | {first for (_, first), (_, second) in pairwise(ordered) if first == second}
        return cls(tuple(one for one in ordered if one[1] in kinds) or ((0.0, usual),))

    @property
    def kinds(self) -> set[Glasses]:
        return {kind for _, kind in self.sightings}

    def expect(self, time_s: float) -> Glasses:
        """Those of the nearest sighting."""
        return min(self.sightings, key=lambda one: abs(one[0] - time_s))[1]


@dataclass(frozen=True)
class Eyewear:
    """The glasses of one person through a shot."""

    known: KnownGlasses | None = None
    worn: Glasses | None = None
    """Both are None unless a survey knows the person."""
    sighted: Glasses | None = None
    """What the latest view shows, if it is a sighting."""
    streak: int = 0
    """The number of successive views that show it."""

    @property
    def may_change(self) -> bool:
        """Whether the next view shouldn't wait."""
        return self.known is not None and (len(self.known.kinds) > 1 or self.sighted not in (None, self.worn))

    def adopt(self, known: KnownGlasses | None, time_s: float) -> Eyewear:
        return self if known == self.known else Eyewear(known, known.expect(time_s) if known else None)

    def add_view(self, sighted: Glasses | None) -> Eyewear:
        after = replace(self, sighted=sighted, streak=self.streak + 1 if sighted == self.sighted else 1)
        if self.known and sighted and (sighted in self.known.kinds or after.streak >= _PROOF):
            return replace(after, worn=sighted)
        return after


def sight_glasses(head: Head, glasses: float, dark: float) -> Glasses | None:
    """What a head with uncovered eyes shows for certain, given the accessory model's probabilities."""
    if head.face.unit < _LARGE or not is_clear_view(head):
        return None
    chances: dict[Glasses, float] = {
        "none": 1 - glasses,
        "clear": glasses * (1 - dark),
        "dark": glasses * dark,
    }
    return next((kind for kind, chance in chances.items() if chance > _CERTAIN), None)
