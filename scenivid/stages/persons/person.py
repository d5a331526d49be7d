"""One person through a shot. Unlike a face's track, this lasts while they are turned away."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial

import numpy as np

from scenivid.imaging.filters import ramp
from scenivid.imaging.geometry import Array, lerp, sample_at
from scenivid.imaging.trees import map_leaves
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.handover import approach_share
from scenivid.perception.faces.colours import PersonColours
from scenivid.perception.matte import Matte
from scenivid.stages.persons.palette import Swatches

# Time constants, in seconds.
_PAINT_S = 2.0
"""With which paints follow their measurements. A face that turns from the light keeps its paint."""
_FILMED_S = 0.3
"""The same for the other `Swatches`."""
_LEAVING_S = 1.0
"""With which somebody whom the matte has lost fades."""
_CENTRING_S = 0.15
"""With which a position moves to the nearest head in the matte, which corrects the optical flow."""

# Lengths are in head units.
_HEAD_SIGMA = 2.0
"""Of the window in which that head is looked for."""
_ASTRAY = (0.8, 0.3)
"""Hair and skin at a position over which it is corrected. Otherwise, two heads that touch would merge."""
_PRESENT = (0.005, 0.05)
"""The share of people in that window over which somebody is still there."""
_REACH = 3.0
_WANDERING = 4.0
"""The distance within which a face is this person's, and its growth for each second without one."""
_LARGEST_REACH = 8.0
_SAME_HEAD = 1.5
"""Two heads are farther apart than this, even cheek to cheek."""
_SAME_SIZE = 2.0
"""The largest ratio between two sizes of the same face."""

_GONE = 0.02
"""The presence below which a person who has left is forgotten."""


@dataclass(frozen=True, eq=False)
class HeadPlace:
    """Where a head is, in fractions of the frame's width and height, so that previews can use it too."""

    centre: Array
    """[2]."""
    unit: Array
    """A head unit along both axes, [2]."""

    def distance(self, other: HeadPlace) -> float:
        """In head units; infinite if the two differ too much in size to be the same head."""
        if not 1 / _SAME_SIZE < other.unit[1] / self.unit[1] < _SAME_SIZE:
            return math.inf
        return float(np.linalg.norm((other.centre - self.centre) / self.unit))


@dataclass(frozen=True, eq=False)
class Person:
    """What is known about somebody whose face has been seen in this shot."""

    place: HeadPlace
    colours: PersonColours
    views: float
    """The number of estimates that `colours` averages."""
    target: Swatches
    """From the latest view of the face."""
    swatches: Swatches
    """What is painted. It approaches `target`."""
    unseen_s: float = 0.0

    @property
    def is_gone(self) -> bool:
        return bool(max(self.target.presence[0], self.swatches.presence[0]) < _GONE)

    @property
    def brightness(self) -> float:
        """The factor of the paints. Even in a flash, they are no brighter than in daylight."""
        return min(float(self.swatches.brightness[0]), 1.0)

    def move(self, motion: PlaneMotion | None, matte: Matte, elapsed_s: float) -> Person:
        """Follow the head into the next frame. At the border, it waits for as long as the body shows."""
        centre = self.place.centre
        if motion is not None:
            size = np.array(motion.flow.shape[1::-1])
            centre = (centre - sample_at(motion.flow, (centre * size - 0.5)[None])[0] / size).clip(0, 1)
        x, y = ((np.arange(side) + 0.5) / side for side in matte.people.shape[::-1])
        across, down = (
            np.exp(-0.5 * ((axis - middle) / (_HEAD_SIGMA * unit)) ** 2) + 1e-9
            for axis, middle, unit in zip((x, y), centre, self.place.unit, strict=True)
        )
        window = np.outer(down / down.sum(), across / across.sum())
        heads = matte.hair + matte.skin
        astray = ramp(sample_at(heads, (centre * heads.shape[::-1] - 0.5)[None])[0], *_ASTRAY)
        head = window * (heads + 1e-3)
        nearest = np.array([(head.sum(0) * x).sum(), (head.sum(1) * y).sum()]) / head.sum()
        absence = 1 - ramp((window * matte.people).sum(), *_PRESENT)
        presence = self.target.presence * (1 - absence * approach_share(elapsed_s, _LEAVING_S))
        return replace(
            self,
            place=replace(
                self.place, centre=lerp(centre, nearest, astray * approach_share(elapsed_s, _CENTRING_S))
            ),
            target=replace(self.target, presence=presence),
            unseen_s=self.unseen_s + elapsed_s,
        )

    def forget(self, share: float) -> Person:
        """Drop a share of what is known, because a transition leads to another shot."""
        target = replace(self.target, presence=(1 - share) * self.target.presence)
        return replace(self, views=(1 - share) * self.views, target=target)

    def give_way(self, others: Sequence[HeadPlace]) -> Person:
        """Begin to leave if the position has slipped onto somebody else's face."""
        is_taken = any(
            np.linalg.norm((self.place.centre - one.centre) / one.unit) < _SAME_HEAD for one in others
        )
        return self.forget(float(is_taken))

    def relight(self, gain: float) -> Person:
        """Follow a change of the whole frame's brightness at once, as in a fade."""
        swatches, target = (
            replace(one, filmed=gain * one.filmed, brightness=gain * one.brightness)
            for one in (self.swatches, self.target)
        )
        return replace(self, swatches=swatches, target=target)

    def settle(self, elapsed_s: float, handed_over: float) -> Person:
        """Move the swatches towards their target, by at least the share `handed_over`."""
        slow, fast = (
            map_leaves(
                partial(lerp, share=max(approach_share(elapsed_s, time_s), handed_over)),
                self.swatches,
                self.target,
            )
            for time_s in (_PAINT_S, _FILMED_S)
        )
        # The filmed hue keeps pace with the paint, or a passing cast would make other things look like skin.
        filmed = slow.filmed * (fast.filmed.mean(1) / (slow.filmed.mean(1) + 1e-6))[:, None]
        return replace(
            self, swatches=replace(fast, filmed=filmed, paints=slow.paints, brightness=slow.brightness)
        )


def match_heads(persons: Sequence[Person], places: Sequence[HeadPlace]) -> dict[int, int]:
    """The index of the person for the index of each place that has one, nearest pairs first."""
    pairs = sorted(
        (distance, found, known)
        for known, person in enumerate(persons)
        for found, place in enumerate(places)
        if (distance := person.place.distance(place))
        < min(_REACH + _WANDERING * person.unseen_s, _LARGEST_REACH)
    )
    matches: dict[int, int] = {}
    for _, found, known in pairs:
        if found not in matches and known not in matches.values():
            matches[found] = known
    return matches
