"""Applies `--character POINT:is=…`, with which the user says who a face is within its shot.

Naming a face leaves the survey's people as they are, so that the other shots don't change.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from fractions import Fraction

from scenivid.anime.survey import Survey
from scenivid.engine.people.face_paths import FacePath, FacePlace
from scenivid.engine.people.face_point import parse_naming
from scenivid.errors import ConfigError
from scenivid.perception.faces.roster import match_person
from scenivid.perception.people import PeopleModels
from scenivid.perception.people_parser import Parser

OpenPath = Callable[[str, bool], FacePath]
"""Returns the path for a point; with True, a `HeadPath`."""


@dataclass(frozen=True, eq=False)
class NamedFace:
    """The face that one value of `--character` names."""

    value: str
    path: FacePath
    same: FacePath | None
    """A face of the character that it is; None if it is somebody else."""

    def place_at(self, time_s: Fraction) -> FacePlace | None:
        """The head in a frame; None outside its shot, which isn't tracked for that, and once it has left."""
        seen = self.path.at(time_s) if self.path.is_in_shot(time_s) else None
        return seen.place if seen and seen.lost_s is None else None

    def is_at(self, time_s: Fraction, face: FacePlace) -> bool:
        place = self.place_at(time_s)
        return place is not None and place.head.find_own([face.head]) is not None


def locate_named_faces(character: Sequence[str] | None, open_path: OpenPath) -> list[NamedFace]:
    """The faces that the values of `--character` name, in their order."""
    return [
        NamedFace(
            value, open_path(naming.point, True), open_path(naming.same, False) if naming.same else None
        )
        for value in character or ()
        if (naming := parse_naming(value))
    ]


def open_chosen_path(point: str, named: Sequence[NamedFace], open_path: OpenPath) -> FacePath:
    """The path for a point with choices. It needs no face if `is=` has the same point."""
    own = (face.path for face in named if face.value.startswith(f"{point}:"))
    return next(own, None) or open_path(point, False)


def find_roles(
    survey: Survey,
    points: Sequence[FacePath],
    named: Sequence[NamedFace],
    models: PeopleModels,
    parser: Parser,
) -> tuple[Survey, Mapping[FacePath | NamedFace, int]]:
    """The role of each point with choices and of each named face, and the survey with those that it lacked.

    A point on a named face means the person whom that face now is.

    Raises:
        ConfigError: a face is said to be somebody who is no character.
    """
    roles: dict[FacePath | NamedFace, int] = {}
    for path in points:
        if _find_name(path, named) is None:
            survey, roles[path] = survey.include(path.read_appearance(models, parser))
    for face in named:
        if face.same is None:
            survey, roles[face] = survey.add_stranger()

    def find_role(face: NamedFace, others: Sequence[NamedFace]) -> int:
        if face.same is None:
            return roles[face]
        others = [one for one in others if one is not face]  # two faces may name each other
        if name := _find_name(face.same, others):
            return find_role(name, others)
        role = match_person(survey.roster, face.same.read_appearance(models, parser)).person
        if role is None:
            raise ConfigError(
                f"--character {face.value}: the face at {face.same.point} is none of the characters;"
                " give the point of one that --verbose lists, or is=other"
            )
        return role

    roles |= {face: find_role(face, named) for face in named}
    return survey, roles | {path: roles[name] for path in points if (name := _find_name(path, named))}


def _find_name(path: FacePath, named: Sequence[NamedFace]) -> NamedFace | None:
    """The last value that names the face at a path's point."""
    seen = path.origin
    return next((face for face in reversed(named) if face.is_at(seen.time_s, seen.place)), None)
