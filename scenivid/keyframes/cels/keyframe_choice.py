"""Decides which keyframe each figure comes from, in the frames of one interval.

The figures of the interval's keyframes are tracked through it. Those that overlap play one *role*. Each role
then takes the cheapest path through its *takes*: the figures of one keyframe, or none, which leaves it to be
redrawn. A change is cheapest in fast motion, where it shows least.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from itertools import combinations

import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.planes import Plane
from scenivid.keyframes.cels.footage import Footage
from scenivid.keyframes.cels.keys import NEARBY, Keys
from scenivid.keyframes.cels.masks import find_centre, keep_touching, measure_depth
from scenivid.keyframes.cels.matching import squared_length
from scenivid.keyframes.cels.tracking import (
    COARSE,
    Track,
    coarse_size,
    list_examined,
    seed_figure,
    track_figure,
)
from scenivid.keyframes.frame import resize_image
from scenivid.keyframes.paths import find_cheapest_path

_SAME_ROLE = 0.35
"""Fraction of the smaller of two figures that the other must cover, on average, to play the same role."""
_STRAIN_COST = 1.5
"""Cost of `Lattice.measure_strain`. All costs are fractions of a role's area that are shown wrongly."""
_UNSHOWN_COST = 1.0
"""Cost of a part that a take lacks."""
_REDRAWN_COST = 1.2
"""Cost of a redrawn figure, which is in the right pose but lacks the painting's design."""
_MIN_SHOWN = 0.05
"""The least share of a role by which a take's errors are divided."""
_SWITCH_COST_S = 0.07
"""Cost of a change of keyframe in the fastest motion, times seconds. In a still figure, it is doubled."""
_FAST_SPEED = 1.0
"""Speed, in multiples of a figure's size per second, at which half of that surcharge remains."""
_SEARCH_FROM = 0.3
"""Cost from which distant keyframes are searched for a better pose."""
_BETTER = 0.75
"""Fraction of that cost below which one is used."""
_SIMILAR_AREA = 1.6
"""Factor by which its area may differ."""
_MIN_DISTANCE_S = 0.25
"""Time around a keyframe in which no change is centred."""


Take = Sequence[Track]


@dataclass(frozen=True, eq=False)
class FigureRole:
    """A person or a group through an interval."""

    takes: Sequence[Take]
    chosen: NDArray[np.intp]
    """The take of each frame."""
    errors: Plane
    """The area that it shows wrongly in each frame, in pixels."""


def cast_roles(footage: Footage, keys: Keys, frames: range) -> list[FigureRole]:
    """Return the roles of an interval, whose first or last frame is a keyframe, or both."""
    ends = {frame: keys.frames.index(frame) for frame in (frames[0], frames[-1]) if frame in keys.frames}
    tracks = [
        track_figure(footage, figure, frames, frame, figure.lattice.rest)
        for frame, keyframe in ends.items()
        for figure in keys.figures(keyframe)
    ]
    examined = list_examined(footage, frames)
    roles = []
    for group in _group(tracks):
        takes: list[Take] = [[one for one in group if one.figure.keyframe == key] for key in ends.values()]
        others = [one for one in tracks if one not in group]
        if all(takes):
            takes.append([])
        costs, areas = _measure_costs(footage, takes, others, examined)
        if distant := _find_distant(footage, keys, takes, others, frames, costs, ends.values()):
            takes.append([distant])
            costs, areas = _measure_costs(footage, takes, others, examined)
        costs = np.column_stack([np.interp(frames, examined, column) for column in costs.T])
        areas = np.interp(frames, examined, areas).astype(np.float32)
        for column, frame in enumerate(ends):
            near = np.abs(footage.seconds[frames] - footage.seconds[frame]) < _MIN_DISTANCE_S
            near &= np.abs(np.array(frames) - frame) < len(frames) / 4
            costs[np.ix_(near, np.arange(len(takes)) != column)] = np.inf
        speeds = _measure_speeds(group, frames) / np.sqrt(areas) / footage.frame_s
        chosen = find_cheapest_path(
            costs * footage.frame_s, _SWITCH_COST_S * (1 + 1 / (1 + speeds / _FAST_SPEED))
        )
        roles.append(FigureRole(takes, chosen, costs[np.arange(len(frames)), chosen] * areas))
    return roles


def _group(tracks: Sequence[Track]) -> list[list[Track]]:
    groups: list[list[Track]] = []
    for track in tracks:
        joined = [group for group in groups if any(_overlap(track, other) for other in group)]
        groups = [group for group in groups if group not in joined]
        groups.append([*(other for group in joined for other in group), track])
    return groups


def _overlap(first: Track, second: Track) -> bool:
    if first.figure.keyframe == second.figure.keyframe:
        return False
    common = smaller = 0.0
    for number in first.poses:
        masks = first.poses[number].coverage, second.poses[number].coverage
        common += float(np.minimum(*masks).sum())
        smaller += float(min(mask.sum() for mask in masks))
    return common > _SAME_ROLE * smaller


def _union(masks: Iterable[np.ndarray], footage: Footage) -> Plane:
    """The maximum of coarse 8-bit masks, 0 to 1."""
    return np.asarray(
        np.maximum.reduce([np.zeros(coarse_size(footage.size), np.uint8), *masks]) / np.float32(255)
    )


def _find_filmed(footage: Footage, takes: Sequence[Take], others: Take, number: int) -> Plane:
    """Where a role is in a frame: in the matte that it touches, and where a take matches or two agree."""
    poses = [track.poses[number] for take in takes for track in take]
    own = _union((pose.coverage for pose in poses), footage)
    foreign = _union((track.poses[number].coverage for track in others), footage)
    subjects = resize_image(footage.matte(number)[..., 0], own.shape) / np.float32(255)
    near = keep_touching(subjects > 0.5, own > 0.5) & (
        measure_depth(own <= 0.5) <= measure_depth(foreign <= 0.5)
    )
    agreed = (np.minimum(first.coverage, second.coverage) for first, second in combinations(poses, 2))
    return np.asarray(
        np.maximum(subjects * near, _union((*agreed, *(pose.matched for pose in poses)), footage))
    )


def _measure_costs(
    footage: Footage, takes: Sequence[Take], others: Take, frames: Sequence[int]
) -> tuple[Plane, Plane]:
    """The cost of each take in each frame, [frames, takes], and the role's area in pixels, [frames]."""
    costs = np.zeros((len(frames), len(takes)), np.float32)
    areas = np.zeros(len(frames), np.float32)
    for row, number in enumerate(frames):
        filmed = _find_filmed(footage, takes, others, number)
        coverages = [_union((track.poses[number].coverage for track in take), footage) for take in takes]
        areas[row] = COARSE**2 * max(filmed.sum(), *(one.sum() for one in coverages), 1)
        for column, (take, coverage) in enumerate(zip(takes, coverages, strict=True)):
            unshown = COARSE**2 * (filmed - coverage).clip(0).sum() / areas[row]
            wrong = 0.0
            for track in take:
                pose = track.poses[number]
                strain = track.figure.lattice.measure_strain(pose.vertices)
                wrong += pose.error + _STRAIN_COST * strain * COARSE**2 * pose.coverage.sum() / 255
            # A take that shows a small part of the role must at least show that correctly.
            wrong /= np.sqrt(areas[row] * max(COARSE**2 * coverage.sum(), _MIN_SHOWN * areas[row]))
            costs[row, column] = (_UNSHOWN_COST if take else _REDRAWN_COST) * unshown + wrong
    return costs, areas


def _find_distant(
    footage: Footage,
    keys: Keys,
    takes: Sequence[Take],
    others: Take,
    frames: range,
    costs: Plane,
    bounding: Iterable[int],
) -> Track | None:
    """Track the figure of another keyframe, if it fits the worst frame clearly better than these takes."""
    row = int(costs.min(1).argmax())
    number, best = list_examined(footage, frames)[row], float(costs[row].min())
    filmed = _find_filmed(footage, takes, others, number)
    if best < _SEARCH_FROM or not filmed.any():
        return None
    area = COARSE**2 * filmed.sum()
    centre = COARSE * (find_centre(filmed) + np.float32(0.5))
    used = list(bounding)
    found = None
    best *= _BETTER
    for keyframe in range(max(min(used) - NEARBY, 0), min(max(used) + NEARBY + 1, len(keys.frames))):
        for figure in () if keyframe in used else keys.figures(keyframe):
            if 1 / _SIMILAR_AREA < figure.area / area < _SIMILAR_AREA:
                seeded = Track(figure, {number: seed_figure(footage, figure, number, centre)}, {})
                compared, _ = _measure_costs(footage, [*takes, [seeded]], others, [number])
                cost = compared[0, -1]
                if cost < best:
                    found, best = seeded, float(cost)
    return found and track_figure(footage, found.figure, frames, number, found.poses[number].vertices)


def _measure_speeds(tracks: Take, frames: range) -> Plane:
    """The root mean square of the vertices' motion into each frame, in pixels."""
    vertices = np.array([np.vstack([track.vertices[number] for track in tracks]) for number in frames])
    return np.asarray(np.sqrt(squared_length(np.diff(vertices, axis=0, prepend=vertices[:1])).mean(1)))
