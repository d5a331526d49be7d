"""Tells people apart: by their faces where it can, and otherwise by their colours."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import combinations, product
from math import inf

import numpy as np

from scenivid.imaging.geometry import Array
from scenivid.perception.faces.accessories import Accessories
from scenivid.perception.faces.appearance import Appearance

_SAME_FACE = 0.45
"""The cosine from which two embeddings are one person's. About one pair of strangers in 1,000 reaches it."""
_SHOWN_TWICE = 0.6
"""The cosine from which two faces of one frame are one person's, as in a mirror or an inset."""
_STRANGERS = 0.12
"""Most strangers stay below this cosine. A higher one makes up for a difference in colours, and a lower one
adds to it."""
_OTHER_FACE = 0.3
"""The cosine below which clear views show two people, however alike their colours are."""
_CLEAR_GROUP = 1.2
"""The length of a sum of embeddings from which the survey relies on that. It takes two views, since a single
one may be blurred, and would add a character."""
CLEAR_FACE = 0.9
"""The same for a face that is being drawn. Unless it is matched, it only gets the estimates of its shot."""
_NEAR = 0.43
"""The `Appearance.distance` within which a weak view joins a person. One stranger in 200 is as near."""
_NEAR_BY_COLOURS = 0.36
"""The same without any embedding, which could tell two people in similar colours apart."""
_RUNNER_UP = 1.2
"""A match by colours is doubtful unless the next person is this many times as far away."""
_LOYALTY = 0.75
"""A factor of the distance in colours to the person whom a face has been so far."""
_COMPARED_VIEWS = 3
"""Of each person in each video, whose colours are compared with those in all other videos."""


@dataclass(frozen=True, eq=False)
class RosterEntry:
    """Somebody whom a survey has found."""

    appearances: tuple[Appearance, ...]
    accessories: Accessories | None = None
    """From all their views. None leaves them to each shot."""
    is_shown_twice: bool = False
    """Whether a surveyed frame has two faces of theirs."""

    @cached_property
    def embedding(self) -> Array | None:
        """The sum of those of their views."""
        return _sum_embeddings(self.appearances)


@dataclass(frozen=True)
class Match:
    """The result of `match_person`."""

    person: int | None = None
    """The index in the roster; None if that is doubtful."""
    distance: float = inf
    """Negative if the face itself was recognized."""

    @property
    def is_recognized(self) -> bool:
        return self.distance < 0


def match_person(
    roster: Sequence[RosterEntry],
    face: Appearance,
    taken: Collection[int | None] = (),
    current: int | None = None,
) -> Match:
    """Find the person whom a face shows.

    Args:
        taken: the persons whom other faces of the frame show. They need a far closer match.
        current: the person whom the face has been so far.
    """
    candidates = []
    for number, person in enumerate(roster):
        colours = min(map(face.distance, person.appearances), default=inf)
        distance = correct_distance(
            colours * (_LOYALTY if number == current else 1), face.embedding, person.embedding, CLEAR_FACE
        )
        if number not in taken or person.is_shown_twice or distance <= -_SHOWN_TWICE:
            candidates.append((distance, number))
    if not candidates:
        return Match()
    (distance, nearest), *others = sorted(candidates)
    is_distinct = distance < 0 or nearest == current or not others or others[0][0] > _RUNNER_UP * distance
    limit = _NEAR_BY_COLOURS if roster[nearest].embedding is None else _NEAR
    return Match(nearest, distance) if distance < limit and is_distinct else Match()


def group_views(
    faces: Sequence[Appearance],
    frames: Sequence[object],
    reaches: Mapping[tuple[int, int], float] | None = None,
) -> list[list[int]]:
    """The indices of each person's views. The nearest two groups merge first.

    Args:
        frames: of each view. Groups that share some must be copies in half of those, or one face for certain.
        reaches: for some ascending pairs of views, a longer distance in colours within which they are near.
    """
    limit = _NEAR if any(face.embedding is not None for face in faces) else _NEAR_BY_COLOURS
    colours = np.zeros((len(faces), len(faces)))
    copies = np.zeros(colours.shape, bool)
    for first, second in combinations(range(len(faces)), 2):
        is_copy = frames[first] == frames[second] and faces[first].is_copy_of(faces[second])
        copies[first, second] = copies[second, first] = is_copy
        distance = 0.0 if is_copy else faces[first].distance(faces[second])
        if distance < (reaches or {}).get((first, second), 0):
            distance = min(distance, np.nextafter(limit, 0))
        colours[first, second] = distance
        colours[second, first] = distance

    def compare(one: list[int], other: list[int]) -> float:
        own, theirs = (_sum_embeddings([faces[view] for view in group]) for group in (one, other))
        distance = correct_distance(colours[one][:, other].min(), own, theirs, _CLEAR_GROUP)
        together = [copies[pair] for pair in product(one, other) if frames[pair[0]] == frames[pair[1]]]
        may_merge = 2 * sum(together) >= len(together) or distance <= -_SHOWN_TWICE
        return distance if may_merge else inf

    return _merge_nearest([[index] for index in range(len(faces))], compare, limit)


def group_entries(
    entries: Sequence[RosterEntry], first: Sequence[list[int]], apart: Array
) -> list[list[int]]:
    """The indices of each person's entries, which come from the surveys of several videos.

    Groups merge by their mean distance. By their nearest entries, hundreds of strangers would form chains.

    Args:
        entries: with their best views first.
        first: the groups to begin with, which contain each index once.
        apart: whether two entries are known to be different people, [n, n].
    """
    distances = np.full(apart.shape, inf)
    for one, other in combinations(range(len(entries)), 2):
        if not apart[one, other]:
            distances[one, other] = distances[other, one] = _compare_entries(entries[one], entries[other])
    return _merge_nearest(first, lambda one, other: distances[np.ix_(one, other)].mean(), _NEAR_BY_COLOURS)


def _compare_entries(first: RosterEntry, second: RosterEntry) -> float:
    """As `correct_distance`, up to 1. Two clear faces decide alone, since many strangers dress alike."""
    embeddings = first.embedding, second.embedding
    if (by_face := correct_distance(1.0, *embeddings, CLEAR_FACE)) < 0:
        return by_face
    if all(one is not None and np.linalg.norm(one) >= CLEAR_FACE for one in embeddings):
        return min(by_face, 1.0)
    own, theirs = first.appearances[:_COMPARED_VIEWS], second.appearances[:_COMPARED_VIEWS]
    pairs = np.array([[one.distance(other) for other in theirs] for one in own])
    colours = np.concatenate([pairs.min(0), pairs.min(1)]).mean()  # a single pair may agree by chance
    return min(correct_distance(float(colours), *embeddings, CLEAR_FACE), 1.0)


def _merge_nearest(
    first: Sequence[list[int]], compare: Callable[[list[int], list[int]], float], limit: float
) -> list[list[int]]:
    """Merge the nearest two groups until no two are within `limit`."""
    groups = dict(enumerate(first))
    distances = np.full((len(groups), len(groups)), inf)
    for one, other in combinations(groups, 2):
        distances[one, other] = compare(groups[one], groups[other])
    while distances.min(initial=inf) < limit:
        kept, merged = divmod(int(distances.argmin()), len(distances))
        groups[kept] = groups[kept] + groups.pop(merged)
        distances[merged] = distances[:, merged] = inf
        for number in groups.keys() - {kept}:
            one, other = sorted((kept, number))
            distances[one, other] = compare(groups[one], groups[other])
    return [sorted(group) for group in groups.values()]


def _sum_embeddings(views: Sequence[Appearance]) -> Array | None:
    embeddings = [view.embedding for view in views if view.embedding is not None]
    return np.sum(embeddings, 0) if embeddings else None


def correct_distance(colours: float, first: Array | None, second: Array | None, clear: float) -> float:
    """Correct a distance in colours by two sums of embeddings. It becomes negative for the same face.

    Args:
        clear: the length from which both sums can prove that they are two people's.
    """
    if first is None or second is None:
        return colours
    lengths = np.linalg.norm([first, second], axis=1)
    cosine = float(first @ second / lengths.prod())
    if cosine >= _SAME_FACE:
        return -cosine
    if cosine < _OTHER_FACE and lengths.min() >= clear:
        return inf
    return max(colours - cosine + _STRANGERS * min(float(lengths.min()), 1), 0)
