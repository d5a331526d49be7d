"""Tells the people of one video apart by the colours of their faces, hair and clothes.

This is no face recognition: in other light or other clothes, somebody counts as another person. The weights
are rounded from a logistic regression on 455 views of about 60 people, and the limits lie below nearly all
distances between two of those people.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from itertools import combinations
from math import inf

import numpy as np

from scenivid.imaging.colour import LUMA
from scenivid.imaging.geometry import Array, View, compose
from scenivid.perception.faces.accessories import Accessories
from scenivid.perception.faces.colours import colour_estimator, head_view
from scenivid.perception.faces.head import Head, parser_view
from scenivid.perception.faces.identity import pattern_change, read_appearance
from scenivid.perception.people_parser import CLOTHES, FACE, FACIAL_HAIR, GLASSES, HAIR, HAT

_SAME_PERSON = 0.8
"""The distance within which two views join their groups."""
_ALIKE = (0.95, 1.2)
_STRETCH = 2.2
"""The same for the mean distance between two groups, which is this many times their longest link within those
limits. Two steady groups need more evidence than two whose own views vary."""
_LIKELY = 1.0
"""The distance within which a single face is the nearest person."""
_RUNNER_UP = 1.2
"""A match is doubtful unless the next person is this many times as far away."""
_LOYALTY = 0.75
"""A factor of the distance to the person whom a face has been so far."""


@dataclass(frozen=True)
class _Region:
    """A part of the parser's crop, and the weights of differences in its log RGB."""

    classes: tuple[int, ...]
    level: float
    hue: float


_REGIONS = (
    _Region((FACE,), level=1.2, hue=3.0),
    _Region((HAIR, HAT), level=0.4, hue=7.0),
    _Region((CLOTHES,), level=0.25, hue=1.7),
)
_BANDS = ((0.1, 0.5), (0.5, 0.9))
"""Quantiles of luma between which a region is averaged, so that a pattern has two colours."""
_PURITY = 4
"""Power of the parser's probability in a pixel's weight. A soft border holds other things."""
_OWN_SIGMA = 1.5
"""Head units to either side over which a pixel's weight falls, since it may be a neighbour's."""
_LEAST_AREA = 0.008
"""The share of the crop below which a region's colour is unknown."""
_FLARE = 0.08
"""Added to colours before their logarithm is taken."""
_SIZED = [HAIR, FACIAL_HAIR, GLASSES]
_SIZE_WEIGHT = 1.1
"""Of the square root of the share of the crop that each of those covers."""
_TONE_WEIGHT = 0.16
"""Of a step of `PersonColours.tone`."""
_PATTERN_WEIGHT = 1.3
"""Of the `pattern_change` of the face."""
_UNKNOWN_REGION = 0.12
_UNKNOWN_PATTERN = 0.24
"""Distances that stand in for a missing cue. They lie between those of one person and those of two."""
_MESH_STEP = 4
"""Every fourth point of the mesh is enough for a median."""


@dataclass(frozen=True, eq=False)
class Appearance:
    """What one view of a head is compared by."""

    pattern: Array | None
    """A sample of `read_appearance`, [n, 3]; None without landmarks."""
    regions: Array
    """The level and the hue of each band of each region, [regions, bands, 4]; NaN where it doesn't show."""
    sizes: Array
    tone: float
    """These three are scaled by their weights."""

    @classmethod
    def read(cls, head: Head, has_mesh: bool) -> Appearance:
        face = head.face
        view = parser_view(head.parts.shape[1])
        crop = View(compose(face.matrix, view.matrix), view.size).read(head.frame)
        across = (np.arange(view.size[1]) - (view.size[1] - 1) / 2) * view.scale
        own = np.exp(-0.5 * (across / _OWN_SIGMA) ** 2)
        own /= own.mean()
        colours = colour_estimator()(head_view(face.centre, face.unit, face.roll).read(head.frame))
        return cls(
            pattern=read_appearance(face, head.frame)[::_MESH_STEP] if has_mesh else None,
            regions=np.array([_read_region(region, crop, head.parts, own) for region in _REGIONS]),
            sizes=_SIZE_WEIGHT * np.sqrt((own * head.parts[_SIZED]).mean((1, 2))),
            tone=_TONE_WEIGHT * colours.tone,
        )

    def distance(self, other: Appearance) -> float:
        """About 0.3 between two views of a person in one take, and about 2.5 between strangers."""
        regions = abs(self.regions - other.regions).sum((1, 2)) / len(_BANDS)
        regions[np.isnan(regions)] = _UNKNOWN_REGION
        distance = float(regions.sum() + abs(self.sizes - other.sizes).sum() + abs(self.tone - other.tone))
        # Comparing the patterns takes most of the time, and can't make a match of strangers.
        if self.pattern is None or other.pattern is None or distance > _LIKELY / _LOYALTY:
            return distance + _UNKNOWN_PATTERN
        return distance + _PATTERN_WEIGHT * pattern_change(self.pattern, other.pattern)


@dataclass(frozen=True, eq=False)
class KnownPerson:
    """Somebody whom a survey has found."""

    appearances: tuple[Appearance, ...]
    accessories: Accessories | None = None
    """From all their views. None leaves them to each shot."""


def match_person(
    roster: Sequence[KnownPerson],
    face: Appearance,
    taken: Collection[int | None] = (),
    current: int | None = None,
) -> int | None:
    """The index of the person whom a face shows; None if that is doubtful.

    Args:
        taken: the persons whom other faces of the frame show.
        current: the person whom the face has been so far.
    """
    candidates = sorted(
        (min(map(face.distance, person.appearances)) * (_LOYALTY if number == current else 1), number)
        for number, person in enumerate(roster)
        if number not in taken
    )
    if not candidates:
        return None
    (distance, nearest), *others = candidates
    is_distinct = nearest == current or not others or others[0][0] > _RUNNER_UP * distance
    return nearest if distance < _LIKELY and is_distinct else None


def group_views(
    faces: Sequence[Appearance],
    frames: Sequence[object],
    reaches: Mapping[tuple[int, int], float] | None = None,
) -> list[list[int]]:
    """The indices of each person's views, by single linkage. Faces in one frame are different people.

    Args:
        reaches: for some ascending pairs of views, a longer distance within which they join.
    """
    distances = np.zeros((len(faces), len(faces)))
    for first, second in combinations(range(len(faces)), 2):
        distances[first, second] = distances[second, first] = faces[first].distance(faces[second])
    followed = {pair for pair, reach in (reaches or {}).items() if distances[pair] < reach}
    alike = set(map(tuple, np.argwhere(np.triu(distances < _LIKELY, 1)).tolist()))
    groups = [[index] for index in range(len(faces))]
    longest_link = [inf] * len(faces)
    for first, second in sorted(alike | followed, key=lambda pair: (distances[pair], pair)):
        one, other = groups[first], groups[second]
        if not {frames[view] for view in one}.isdisjoint(frames[view] for view in other):
            continue
        reach = np.clip(_STRETCH * min(longest_link[first], longest_link[second]), *_ALIKE)
        is_near = distances[first, second] < (_ALIKE[0] if min(len(one), len(other)) == 1 else _SAME_PERSON)
        if is_near or (first, second) in followed or distances[np.ix_(one, other)].mean() < reach:
            one += other
            for view in one:
                groups[view], longest_link[view] = one, distances[first, second]
    return [sorted(group) for index, group in enumerate(groups) if index == min(group)]


def _read_region(region: _Region, crop: Array, parts: Array, own: Array) -> Array:
    weights = np.ravel(own * parts[list(region.classes)].sum(0) ** _PURITY)
    if weights.mean() < _LEAST_AREA:
        return np.full((len(_BANDS), 4), np.nan)
    colours = crop.reshape(-1, 3)
    order = np.argsort(colours @ LUMA, kind="stable")
    ranks = np.cumsum(weights[order], dtype=float) / weights.sum(dtype=float)
    means = [np.average(colours[order], 0, np.diff(ranks.clip(*band), prepend=band[0])) for band in _BANDS]
    logs = np.log(np.array(means) + _FLARE)
    level = logs.mean(1, keepdims=True)
    return np.hstack([region.level * level, region.hue * (logs - level) / 3])
