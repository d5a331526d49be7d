"""The looks of a person whose hair colour, lipstick or beard changes during a video.

The survey finds the looks. Each frame then gets the one that its head shows, so a cut needn't be detected.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import combinations

import numpy as np

from scenivid.anime.faces.cast import Cast, Role
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.geometry import Array
from scenivid.perception.faces.look_cues import compare_cues, read_cues

_EVIDENCE = 2.0
"""A look's number of views times its distance from the others: two views, or one that is twice as clear."""
_NEARER = 0.5
"""A head changes to a look only if it is at most this share as far from it as from its current one."""
_INTERVAL_S = 0.4
"""Time between two checks, where the survey expects no change."""


@dataclass(frozen=True, eq=False)
class Looks:
    """The forms that one trait of one person takes, and the surveyed views that show them."""

    roles: tuple[Role, ...]
    """For each look, what its views alone decide."""
    times_s: Array
    """The presentation time of each view, ascending, [n]."""
    cues: Array
    """As in `read_cues`, [n, ...]."""
    indices: Array
    """The look of each view, [n]."""

    def expect(self, time_s: float) -> int:
        """The look of the view that is nearest to a presentation time."""
        return int(self.indices[abs(self.times_s - time_s).argmin()])

    def is_due(self, time_s: float, elapsed_s: float) -> bool:
        """Whether a frame is checked. Between views of different looks, each is."""
        before, after = (np.searchsorted(self.times_s, time_s) + np.array([-1, 0])).clip(
            0, len(self.cues) - 1
        )
        is_tick = time_s // _INTERVAL_S != (time_s - elapsed_s) // _INTERVAL_S
        return bool(is_tick or self.indices[before] != self.indices[after])

    def choose(self, current: int, cue: Array) -> int:
        """The look that a cue shows; in doubt, the current one."""
        distances = compare_cues(self.cues, cue)
        nearest = int(self.indices[distances.argmin()])
        return nearest if distances.min() < _NEARER * distances[self.indices == current].min() else current


def group_looks(cues: Sequence[Array]) -> list[list[int]]:
    """The indices of each look's cues, by average linkage. Those of too weak a look are left out."""
    distances = compare_cues(np.array(cues)[:, None], np.array(cues)) if cues else np.empty((0, 0))
    groups = [[index] for index in range(len(cues))]

    def compare(pair: tuple[list[int], list[int]]) -> float:
        return float(distances[np.ix_(*pair)].mean())

    while len(groups) > 1:
        kept, merged = min(combinations(groups, 2), key=compare)
        if compare((kept, merged)) >= 1:
            return [
                group
                for group in groups
                if all(
                    len(group) * compare((group, other)) >= _EVIDENCE for other in groups if other != group
                )
            ]
        groups.remove(merged)
        kept += merged
    return groups


def follow_looks(before: Cast, cast: Cast, looks: Mapping[int, Mapping[str, Looks]], source: Canvas) -> Cast:
    """Give the roles of a frame the looks that it shows. `looks` is as in `Survey`."""
    people = cast.people
    roles = dict(cast.roles)
    former_roles = {one.number: one.role for one in before.people.persons}
    chosen = {}
    restyled = []
    for person in people.persons:
        if person.role is None or not (own := looks.get(person.role)):
            continue
        known = before.looks.get(person.number) if former_roles.get(person.number) == person.role else None
        worn = dict(known or {trait: one.expect(people.time_s) for trait, one in own.items()})
        is_new = not known or bool(person.doubt)
        due = [trait for trait, one in own.items() if is_new or one.is_due(people.time_s, people.elapsed_s)]
        seen = None if person.track is None else people.faces[person.track]
        if due and seen and seen.is_seen and seen.visibility.mesh.on:
            for trait, cue in read_cues(people.head(seen.track.number, source), due).items():
                worn[trait] = own[trait].choose(worn[trait], cue)
        roles[person.number] = wear_looks(roles[person.number], own, worn)
        chosen[person.number] = worn
        if known and known != worn:
            restyled.append(person.number)
    return replace(cast, roles=roles, looks=chosen, restyled=tuple(restyled))


def wear_looks(role: Role, looks: Mapping[str, Looks], worn: Mapping[str, int]) -> Role:
    """A role with one look for each trait that changes. Its skin, eyes and design stay."""
    for trait, index in worn.items():
        look = looks[trait].roles[index]
        complexion, traits = role.complexion, role.traits
        assert complexion and traits and look.complexion and look.traits
        if trait == "hair":
            role = replace(role, complexion=replace(complexion, hair=look.complexion.hair))
        elif trait == "lips":
            role = replace(role, traits=replace(traits, lips=look.traits.lips, lipstick=look.traits.lipstick))
        else:
            role = replace(role, facial_hair=look.facial_hair, has_beard=look.has_beard)
    return role
