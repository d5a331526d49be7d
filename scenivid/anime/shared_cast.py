"""One cast for several videos: who is the same person in which of them, and how they are drawn in all.

Nothing here that is stored can recognize a face. A `Mark` only says where a source shows a character, so that
another survey of that source finds them again. Each video is then drawn from its own views alone.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from hashlib import sha256
from itertools import combinations

import numpy as np

from scenivid.anime.faces.cast import Role
from scenivid.anime.faces.looks import Looks, group_looks, wear_looks
from scenivid.anime.survey import FaceView, Survey, weigh_view
from scenivid.perception.faces.accessories import Accessories
from scenivid.perception.faces.look_cues import compare_cues
from scenivid.perception.faces.roster import RosterEntry, group_entries
from scenivid.perception.person import HeadPlace

SourcePeople = Sequence[Sequence[FaceView]]
"""The views of each person of one source, as `find_people` returns them."""
_SOURCE_VIEWS = 12
"""Of each person in each source, which bounds the memory for hundreds of sources."""
_CHARACTER_VIEWS = 60
"""That decide a character. Finding their looks takes cubic time."""
_SAME_HEAD = 0.5
"""Head units by which two surveys of a frame may disagree, as on different processors."""


@dataclass(frozen=True, eq=False)
class Character:
    """How a person is drawn in every source."""

    name: str
    """A digest of the sources from which it was decided, and of the person's place in them."""
    role: Role
    accessories: Accessories | None
    looks: Mapping[str, Looks]
    """By the traits that change. Their times belong to different sources, so they mean nothing."""


@dataclass(frozen=True, eq=False)
class Mark:
    """Where a source shows a character."""

    name: str
    time_s: float
    place: HeadPlace

    def is_at(self, view: FaceView) -> bool:
        return view.time_s == self.time_s and self.place.distance(view.place) < _SAME_HEAD


@dataclass(frozen=True, eq=False)
class Members:
    """The part of a cast that appears in one source."""

    characters: Mapping[str, Character] = field(default_factory=dict)
    """By their names."""
    marks: tuple[Mark, ...] = ()

    def identify(self, views: Sequence[FaceView]) -> str | None:
        """The name of the character whom these views of one person show."""
        return next((mark.name for mark in self.marks if any(map(mark.is_at, views))), None)


@dataclass(frozen=True, eq=False)
class SharedCast:
    """The characters of several sources. It only grows, so a finished video stays valid."""

    characters: Mapping[str, Character] = field(default_factory=dict)
    """By their names."""
    marks: Mapping[str, tuple[Mark, ...]] = field(default_factory=dict)
    """By the key of each source that has joined, even if it shows nobody."""

    def members(self, source: str) -> Members:
        marks = self.marks.get(source, ())
        return Members({mark.name: self.characters[mark.name] for mark in marks}, marks)

    def join(self, surveyed: Mapping[str, SourcePeople]) -> SharedCast:
        """Add the sources that are new. Their people are recognized by the earlier ones among `surveyed`."""
        people = self._list_people(surveyed)
        characters = dict(self.characters)
        added: dict[str, tuple[Mark, ...]] = {source: () for source in surveyed if source not in self.marks}
        for group in _group_people(people):
            name = next((one.name for one in group if one.name), None)
            if name is None:
                character = _decide_character(group)
                name = character.name
                characters[name] = character
            for one in group:
                if one.source in added:
                    added[one.source] += tuple(Mark(name, view.time_s, view.place) for view in one.views)
        return SharedCast(characters, {**self.marks, **added})

    def _list_people(self, surveyed: Mapping[str, SourcePeople]) -> list[_SourcePerson]:
        people = []
        for source in sorted(surveyed):  # neither the files' names nor their order may matter
            members = self.members(source)
            for number, views in enumerate(surveyed[source]):
                name = members.identify(views)
                if name or source not in self.marks:
                    people.append(_SourcePerson(source, number, views, name))
        return people


@dataclass(frozen=True, eq=False)
class _SourcePerson:
    """One person in one source."""

    source: str
    number: int
    views: Sequence[FaceView]
    name: str | None
    """Of their character, if the source has joined earlier."""

    @property
    def entry(self) -> RosterEntry:
        return RosterEntry(
            tuple(view.appearance for view in sorted(self.views, key=weigh_view, reverse=True))
        )

    def is_other_than(self, other: _SourcePerson) -> bool:
        """Whether the two are different characters already, or share a frame."""
        if self.name and other.name:
            return self.name != other.name
        if self.source != other.source:
            return False
        return not {view.time_s for view in self.views}.isdisjoint(view.time_s for view in other.views)


def select_views(people: SourcePeople) -> SourcePeople:
    """The views that `SharedCast.join` needs."""
    return [_select_best(views, _SOURCE_VIEWS) for views in people]


def digest_names(names: Iterable[str]) -> str:
    """A short digest that doesn't depend on their order."""
    return sha256(" ".join(sorted(names)).encode()).hexdigest()[:20]


def survey_with(members: Members, people: SourcePeople) -> Survey:
    """The survey of one source, in which the people have the characters of a shared cast."""
    groups: dict[str, list[FaceView]] = {}
    for number, views in enumerate(people):
        groups.setdefault(members.identify(views) or str(number), []).extend(views)
    own = Survey.of_people([sorted(views, key=lambda view: view.time_s) for views in groups.values()])
    roster, roles, looks = list(own.roster), list(own.roles), dict(own.looks)
    for index, (name, views) in enumerate(groups.items()):
        if (character := members.characters.get(name)) is None:
            continue
        shown = {trait: _find_shown(one, trait, views) for trait, one in character.looks.items()}
        seen = {trait: one for trait, one in shown.items() if one is not None}
        portrait = max(views, key=weigh_view)
        worn = {trait: one.expect(portrait.pts_s) for trait, one in seen.items()}
        if character.accessories and (filmed := roster[index].accessories):  # glasses may be left at home
            accessories = replace(filmed, beard=character.accessories.beard)
            roster[index] = replace(roster[index], accessories=accessories)
        roles[index] = wear_looks(character.role, seen, worn)
        looks[index] = {trait: one for trait, one in seen.items() if len(set(one.indices)) > 1}
    return Survey(tuple(roster), tuple(roles), own.portraits, looks, tuple(groups))


def _group_people(people: Sequence[_SourcePerson]) -> list[list[_SourcePerson]]:
    first: dict[str | int, list[int]] = {}
    for index, one in enumerate(people):
        first.setdefault(one.name or index, []).append(index)
    apart = np.zeros((len(people), len(people)), bool)
    for index, other in combinations(range(len(people)), 2):
        apart[index, other] = apart[other, index] = people[index].is_other_than(people[other])
    groups = group_entries([one.entry for one in people], list(first.values()), apart)
    return [[people[index] for index in group] for group in groups]


def _decide_character(group: Sequence[_SourcePerson]) -> Character:
    views = _select_best([view for one in group for view in one.views], _CHARACTER_VIEWS)
    survey = Survey.of_people([views])
    name = digest_names(f"{one.source}/{one.number}" for one in group)
    return Character(name, survey.roles[0], survey.roster[0].accessories, survey.looks.get(0, {}))


def _select_best(views: Sequence[FaceView], count: int) -> list[FaceView]:
    """The best view in each of `count` consecutive parts, so that no look is lost."""
    parts = np.array_split(np.arange(len(views)), min(count, len(views)))
    return [max((views[index] for index in part), key=weigh_view) for part in parts]


def _find_shown(looks: Looks, trait: str, views: Sequence[FaceView]) -> Looks | None:
    """A character's looks as one source shows them; None if it never shows the trait clearly."""
    clear = sorted((view for view in views if trait in view.cues), key=lambda view: view.pts_s)
    if not clear:
        return None
    cues = np.array([view.cues[trait] for view in clear])
    distances = compare_cues(cues[:, None], looks.cues)
    to_looks = np.array([distances[:, looks.indices == look].mean(1) for look in range(len(looks.roles))])
    groups = group_looks(list(cues)) or [list(range(len(clear)))]
    labelled = sorted((index, to_looks[:, group].mean(1).argmin()) for group in groups for index in group)
    indices, nearest = np.transpose(labelled)
    return Looks(looks.roles, np.array([clear[index].pts_s for index in indices]), cues[indices], nearest)
