"""Tracks the heads that `--character POINT:is=…` names, also while they are turned away."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from fractions import Fraction

import cv2
import numpy as np

from scenivid.engine.people.face_paths import FacePath, FacePlace, FaceSearch, Sighting
from scenivid.engine.people.face_point import FacePoint
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.geometry import Array
from scenivid.perception.faces.chosen_face import ChosenFace, TrackedFrame
from scenivid.perception.faces.identity import Identity, Verdict
from scenivid.perception.faces.tracking import FaceTrack
from scenivid.perception.matte import Matte, matte_planes, parser_input_size
from scenivid.perception.people_parser import FACE, FACIAL_HAIR, GLASSES, HAIR, HAT, Parser
from scenivid.perception.person import HeadPlace, Person

_HEAD_CLASSES = [HAIR, FACIAL_HAIR, HAT, GLASSES, FACE]
_HEAD_RADIUS = 1.5
"""Of the largest circle within a head and its hair, in head units."""
_CIRCLE_REACH = 1.5
"""Radii from the centre of such a circle within which a point selects it."""
_SMALLEST_RADIUS = 3
"""In pixels of the matte. A smaller patch is a strand of hair, or the parser's noise."""
_PRESENT = 0.5
"""The `Person.presence` below which somebody has left the frame."""
_BRIEF_S = 1.25
"""A face that returns within this time was covered, and the flow there is that of its cover."""
_UNPROVEN = Verdict.DOUBTFUL, Verdict.UNKNOWN
"""With these verdicts, a face counts as the person's if it is where they were last seen."""


class HeadPath(FacePath):
    """A path that a hidden face doesn't end. Its point may lie on a head that shows no face."""

    def _select(self, search: FaceSearch) -> tuple[FacePlace, Iterator[Sighting], Iterator[Sighting]]:
        number = search.find_face(self.point)
        head = _find_head(search.frame, self.point) if number is None else search.places[number].head
        if head is None:
            raise search.refuse(self.point)
        return FacePlace.around(head), _follow(search, head, -1), _follow(search, head, 1)


def _follow(search: FaceSearch, place: HeadPlace, direction: int) -> Iterator[Sighting]:
    """Follow a head by its face while that shows, and otherwise as a run follows somebody who turns away."""
    head = Person(0, place)
    face = _choose_face(search.frame, place)
    before_s = search.time_s
    last = _sight(before_s, head)
    hidden: list[Sighting] = []

    def is_found() -> bool:
        return not head.unseen_s

    for step in search.walk(direction, is_found):
        frame = step.frame
        face = face or _choose_face(frame, head.place)
        track = face.find(frame) if face else None
        if face and face.verdict in _UNPROVEN and head.unseen_s < _BRIEF_S:
            track = _find_track(frame, last.place.head)  # unlike a kept face, a name uncovers nobody
        if track and not track.unseen:
            head = Person(0, HeadPlace.of(track.face, frame.source.size))
        elif step.is_transition or (face and face.verdict is Verdict.DISSOLVED):
            break
        else:
            matte = Matte(*matte_planes(_parse(frame.parser, frame.source)))
            head = head.move(step.motion, matte, float(abs(step.time_s - before_s)))
            if face and face.verdict is Verdict.OTHER and _find_track(frame, head.place):
                head = replace(head, presence=0.0)  # somebody else has taken its place
        now, before_s = _sight(step.time_s, head), step.time_s
        if not head.unseen_s:
            yield from (one.between(last, now) for one in hidden)
            last, hidden = now, []
            yield now
        elif face and head.unseen_s < _BRIEF_S:
            hidden.append(now)
        else:
            yield from (*hidden, now)
            hidden = []
    yield from hidden


def _sight(time_s: Fraction, head: Person) -> Sighting:
    has_left = head.presence < _PRESENT
    return Sighting(time_s, FacePlace.around(head.place), lost_s=time_s if has_left else None)


def _choose_face(frame: TrackedFrame, head: HeadPlace) -> ChosenFace | None:
    """The face that a head shows, if any."""
    track = _find_track(frame, head)
    return None if track is None else ChosenFace(track, Identity.of(frame.view(track)))


def _find_track(frame: TrackedFrame, head: HeadPlace) -> FaceTrack | None:
    seen = [one for one in frame.tracks if not one.unseen]
    index = head.find_own([HeadPlace.of(one.face, frame.source.size) for one in seen])
    return None if index is None else seen[index]


def _find_head(frame: TrackedFrame, point: FacePoint) -> HeadPlace | None:
    """The largest circle at a point that the parser fills with hair, a hat or a face."""
    is_head = _parse(frame.parser, frame.source)[_HEAD_CLASSES].sum(0) > 0.5
    radii = cv2.distanceTransform(np.pad(is_head, 1).astype(np.uint8), cv2.DIST_L2, 5)[1:-1, 1:-1]
    size = np.array(radii.shape[::-1])
    rows, columns = np.indices(radii.shape) + 0.5
    distances = np.hypot(columns - point.x * size[0], rows - point.y * size[1])
    radii = np.where(distances < _CIRCLE_REACH * radii, radii, 0)
    best = np.unravel_index(radii.argmax(), radii.shape)
    if radii[best] < _SMALLEST_RADIUS:
        return None
    return HeadPlace(np.array([columns[best], rows[best]]) / size, radii[best] / _HEAD_RADIUS / size)


def _parse(parser: Parser, source: Canvas) -> Array:
    return parser(source.read(size=parser_input_size(*source.size)))
