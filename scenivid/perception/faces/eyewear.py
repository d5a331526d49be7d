"""Keeps the glasses that a survey has decided for a person, until they put them on or take them off.

Inventing glasses is far worse than missing them. So only a large, clear view of which the model is certain
counts as a *sighting*, and a single one proves nothing that the survey hasn't seen too.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import Literal

from scenivid.perception.faces.face import Face

Glasses = Literal["none", "clear", "dark"]
Sighting = Literal["none", "clear", "dark", "tinted"]
"""The last shows glasses, but not which."""

_LARGE = 20
"""The `Face.unit` from which the model sees a wire frame."""
_MOST_YAW = 0.9
"""In radians. A profile hides most of one."""
_CERTAIN = 0.92
"""A probability."""
_PROOF = 3
"""Successive sightings that prove a change which the survey has missed."""


@dataclass(frozen=True)
class KnownGlasses:
    """What somebody wears in one video."""

    sightings: tuple[tuple[float, Glasses], ...]
    """At least one, each with its presentation time."""
    lenses: Glasses
    """What a tinted sighting stands for."""

    @classmethod
    def of(cls, sightings: Sequence[tuple[float, Sighting]], is_worn: bool, is_dark: bool) -> KnownGlasses:
        """Keep the kinds that two successive sightings show. The flags are the verdict of all views."""
        lenses: Glasses = "dark" if is_dark else "clear"
        usual: Glasses = lenses if is_worn else "none"
        ordered = [(time_s, lenses if one == "tinted" else one) for time_s, one in sorted(sightings)]
        kinds = {usual} | {first for (_, first), (_, second) in pairwise(ordered) if first == second}
        return cls(tuple(one for one in ordered if one[1] in kinds) or ((0.0, usual),), lenses)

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
    sighted: Sighting | None = None
    """What the latest view shows, if it is a sighting."""
    streak: int = 0
    """The number of successive views that show it."""

    @property
    def may_change(self) -> bool:
        """Whether the next view shouldn't wait."""
        return self.known is not None and (len(self.known.kinds) > 1 or self.sighted not in (None, self.worn))

    def adopt(self, known: KnownGlasses | None, time_s: float) -> Eyewear:
        return self if known == self.known else Eyewear(known, known.expect(time_s) if known else None)

    def add_view(self, sighted: Sighting | None) -> Eyewear:
        if self.known is None:
            return replace(self, sighted=sighted)
        if sighted == "tinted":
            sighted = self.known.lenses if self.worn == "none" else self.worn
        streak = self.streak + 1 if sighted == self.sighted else 1
        is_proven = sighted in self.known.kinds or streak >= _PROOF
        return Eyewear(self.known, sighted if sighted and is_proven else self.worn, sighted, streak)


def sight_glasses(face: Face, glasses: float, dark: float, opaque: float) -> Sighting | None:
    """What uncovered eyes show for certain, given the model's probabilities and `rate_opaque`."""
    if face.unit < _LARGE or abs(face.yaw) > _MOST_YAW or 1 - _CERTAIN <= glasses <= _CERTAIN:
        return None
    if glasses < _CERTAIN:
        return "none"
    return "dark" if dark * opaque > _CERTAIN else "clear" if dark < 1 - _CERTAIN else "tinted"
