"""One person through a shot. Unlike a face's track, this lasts while they are turned away."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import count

import numpy as np

from scenivid.imaging.geometry import Array, lerp, sample_at
from scenivid.imaging.ramps import ramp
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.handover import Handover, approach_share
from scenivid.perception.faces.accessories import Accessories
from scenivid.perception.faces.face import Face
from scenivid.perception.faces.identity import Identity
from scenivid.perception.faces.tracking import MOST_FACES, is_same_size
from scenivid.perception.matte import Matte

# Time constants, in seconds.
_GIVING_WAY_S = 0.2
"""With which somebody fades whose position has slipped onto another person's face."""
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
_OWN_FACE = 2.0
"""The distance from the middle of a head within which a face is its own. A profile lies at its edge."""

_GONE = 0.02
"""The presence below which a person who has left is forgotten."""
_RETRY_S = 0.1
"""Time until an unrecognized face is embedded again, for each attempt so far."""
_LONGEST_RETRY_S = 1.0


@dataclass(frozen=True, eq=False)
class HeadPlace:
    """Where a head is, in fractions of the frame's width and height, so that previews can use it too."""

    centre: Array
    """[2]."""
    unit: Array
    """A head unit along both axes, [2]."""

    @classmethod
    def of(cls, face: Face, size: tuple[int, int]) -> HeadPlace:
        """`size` is the height and width of the frame in which the face is tracked."""
        return cls(face.centre / size[::-1], np.divide(face.unit, size[::-1]))

    def distance(self, other: HeadPlace) -> float:
        """In head units; infinite if the two differ too much in size to be the same head."""
        if not is_same_size(other.unit[1], self.unit[1]):
            return math.inf
        return float(np.linalg.norm((other.centre - self.centre) / self.unit))

    def find_own(self, faces: Sequence[HeadPlace]) -> int | None:
        """The index of the face that belongs to this head, if any does."""
        distances = [self.distance(face) for face in faces]
        return int(np.argmin(distances)) if min(distances, default=math.inf) < _OWN_FACE else None


@dataclass(frozen=True, eq=False)
class NamedHead:
    """A head in one frame, whose role the user has set."""

    place: HeadPlace
    role: int


@dataclass(frozen=True)
class Recognition:
    """Whether a face still needs an embedding. It holds none, so a stored state doesn't either."""

    is_certain: bool = False
    attempts: int = 0
    time_s: float = -math.inf
    """The presentation time of the last attempt."""

    def is_due(self, time_s: float) -> bool:
        wait_s = min(_RETRY_S * self.attempts, _LONGEST_RETRY_S)
        return not self.is_certain and abs(time_s - self.time_s) >= wait_s

    def add_attempt(self, time_s: float) -> Recognition:
        return replace(self, attempts=self.attempts + 1, time_s=time_s)

    def restart(self) -> Recognition:
        """Check the face again soon, after it was covered or has changed."""
        return Recognition(attempts=min(self.attempts, 1), time_s=self.time_s)


@dataclass(frozen=True, eq=False)
class Person:
    """What is known about somebody whose face has been seen in this shot."""

    number: int
    """Distinguishes them from the other persons of this frame and the previous one."""
    place: HeadPlace
    track: int | None = None
    """The number of their face's track, while that lasts."""
    accessories: Accessories = field(default_factory=Accessories)
    presence: float = 1.0
    """Falls to 0 once they have left."""
    unseen_s: float = 0.0
    """Time since their face was seen."""
    doubt: float = 0.0
    """The share of their earlier views that this frame discounts, because it may show somebody else."""
    role: int | None = None
    """Their index among the people of the whole video; None unless they have been matched to one."""
    recognition: Recognition = Recognition()
    identity: Identity | None = None
    """None until the tracker has viewed their head."""
    is_successor: bool = False
    """Whether they replace another person or a cutaway in this frame, and appear at once, as after a cut."""

    def see(self, track: int, place: HeadPlace, replaced: float, elapsed_s: float) -> Person:
        """The person in a frame that shows their face. A transition has `replaced` a share of the shot."""
        # A new track may be a neighbour's. Those of a preview are new too, but nobody was out of sight.
        accessories = self.accessories.question(track != self.track and self.unseen_s > elapsed_s)
        return Person(
            self.number,
            place,
            track,
            accessories,
            doubt=replaced,
            role=self.role,
            recognition=self.recognition.restart() if self.unseen_s else self.recognition,
            identity=self.identity,
        )

    def move(self, motion: PlaneMotion | None, matte: Matte | None, elapsed_s: float) -> Person:
        """Follow a head without its face. At the border, it waits for as long as the body shows."""
        centre = self.place.centre
        if motion is not None:
            centre = (centre - motion.sample(centre[None] - 0.5, (1, 1))[0]).clip(0, 1)
        place = replace(self.place, centre=centre)
        place, absence = _fit_to_matte(place, matte, elapsed_s) if matte else (place, 1.0)
        presence = self.presence * (1 - absence * approach_share(elapsed_s, _LEAVING_S))
        return replace(
            self, place=place, presence=presence, unseen_s=self.unseen_s + elapsed_s, is_successor=False
        )


def assign_heads(
    before: Sequence[Person],
    tracks: Mapping[int, HeadPlace | None],
    motion: PlaneMotion | None,
    matte: Matte | None,
    handover: Handover,
    elapsed_s: float,
) -> list[Person]:
    """The persons of the next frame. A new face goes to the nearest of them who has none, or to a new one.

    Args:
        tracks: by their numbers, the place of each that shows a person's face in this frame, or else None.
    """
    replaced = handover.content_share(elapsed_s)
    places = {number: place for number, place in tracks.items() if place}
    owners = {one.track: one for one in before if one.track in places}
    hidden = [one.move(motion, matte, elapsed_s) for one in before if one.track not in places]
    owners.update(
        _match_heads(hidden, {track: one for track, one in places.items() if track not in owners}).items()
    )
    numbers = count(max((one.number + 1 for one in before), default=0))
    persons = [
        (owners.get(track) or Person(next(numbers), place)).see(track, place, replaced, elapsed_s)
        for track, place in places.items()
    ]
    for one in (one for one in hidden if one not in owners.values()):
        is_taken = any(
            np.linalg.norm((one.place.centre - other.centre) / other.unit) < _SAME_HEAD
            for other in places.values()
        )
        presence = one.presence * (1 - max(replaced, is_taken * approach_share(elapsed_s, _GIVING_WAY_S)))
        if presence > _GONE:
            track = one.track if one.track in tracks else None
            persons.append(replace(one, track=track, presence=presence, doubt=replaced))
    return persons[:MOST_FACES]


def name_persons(
    persons: Sequence[Person], heads: Sequence[NamedHead], first_number: int, elapsed_s: float
) -> tuple[list[Person], dict[int, int]]:
    """Give each named head a person, even if it shows no face. Of two names for one head, the later wins.

    Returns:
        The persons, of whom new ones are numbered from `first_number`, and the named ones' roles by number.
    """
    persons, roles = list(persons), {}
    for number, head in enumerate(heads, first_number):
        seen = [one for one in persons if not one.unseen_s]
        if (index := head.place.find_own([one.place for one in seen])) is not None:
            person = seen[index]
        else:
            unseen = [one for one in persons if one.unseen_s]
            own = [
                index for index, one in enumerate(unseen) if one.role == head.role and one.number not in roles
            ]
            if (index := own[0] if own else head.place.find_own([one.place for one in unseen])) is None:
                person = Person(number, head.place, unseen_s=elapsed_s, is_successor=True)
                persons.append(person)
            else:
                person = replace(unseen[index], place=head.place, presence=1.0)
                persons[persons.index(unseen[index])] = person
        roles[person.number] = head.role
    # Somebody who was lost under a cover has drifted off with it, and would take a neighbour's hair.
    strays = [
        one for one in persons if one.unseen_s and one.number not in roles and one.role in roles.values()
    ]
    return [one for one in persons if one not in strays], roles


def _fit_to_matte(place: HeadPlace, matte: Matte, elapsed_s: float) -> tuple[HeadPlace, float]:
    """The place moved towards the matte's nearest head, and 1 if nobody is there, or else 0."""
    x, y = ((np.arange(side) + 0.5) / side for side in matte.people.shape[::-1])
    across, down = (
        np.exp(-0.5 * ((axis - middle) / (_HEAD_SIGMA * unit)) ** 2) + 1e-9
        for axis, middle, unit in zip((x, y), place.centre, place.unit, strict=True)
    )
    window = np.outer(down / down.sum(), across / across.sum())
    heads = matte.hair + matte.skin
    astray = ramp(sample_at(heads, (place.centre * heads.shape[::-1] - 0.5)[None])[0], *_ASTRAY)
    head = window * (heads + 1e-3)
    nearest = np.array([(head.sum(0) * x).sum(), (head.sum(1) * y).sum()]) / head.sum()
    centre = lerp(place.centre, nearest, astray * approach_share(elapsed_s, _CENTRING_S))
    return replace(place, centre=centre), 1 - ramp((window * matte.people).sum(), *_PRESENT)


def _match_heads(persons: Sequence[Person], places: Mapping[int, HeadPlace]) -> dict[int, Person]:
    """The person for each place that has one, nearest pairs first."""
    pairs = sorted(
        (distance, found, known)
        for known, person in enumerate(persons)
        for found, place in places.items()
        if (distance := person.place.distance(place))
        < min(_REACH + _WANDERING * person.unseen_s, _LARGEST_REACH)
    )
    matches: dict[int, Person] = {}
    for _, found, known in pairs:
        if found not in matches and persons[known] not in matches.values():
            matches[found] = persons[known]
    return matches
