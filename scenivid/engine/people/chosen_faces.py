"""Applies `--keep-face` and `--character` to the faces that a run tracks.

A `--character` applies to the faces with the role of the face at its point. Its `FacePath` decides only where
the roles can't, since tracking takes about as long as rendering. `--keep-face` always follows its path, and
never leaves its shot, because a wrong match would show a real face. A value with `is=` sets a role
instead; see `named_faces`.
"""

from __future__ import annotations

import threading
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from fractions import Fraction
from functools import partial, reduce
from operator import or_

from scenivid.anime.character_choices import CharacterChoices
from scenivid.anime.faces.cast import Kept
from scenivid.anime.survey import Survey
from scenivid.engine.people.face_paths import FacePath, FacePlace, Sighting
from scenivid.engine.people.face_point import (
    FILE_NEEDS_ONE_CAST,
    FacePoint,
    parse_character,
    split_file,
    split_namings,
)
from scenivid.engine.people.named_faces import NamedFace, find_roles, locate_named_faces, open_chosen_path
from scenivid.engine.request import Request
from scenivid.engine.resume.model_files import allow_face_models
from scenivid.errors import ConfigError
from scenivid.perception.people import PeopleModels
from scenivid.perception.people_parser import Parser
from scenivid.perception.person import NamedHead, Person

_ONCE_LOST = {"--keep-face": "it is drawn", "--character": "it may lose these choices"}
"""What becomes of each option's face where it isn't confirmed."""


@dataclass(frozen=True)
class _Target:
    """The face that one value of an option points at."""

    option: str
    path: FacePath
    role: int | None = None
    """Set by `assign_roles`. A kept face has none."""


@dataclass(frozen=True)
class _Guest:
    """The person that a point in another file of the batch has selected."""

    name: str | None
    """`Character.name`; None if they aren't in the cast."""
    role: int | None = None


@dataclass(frozen=True)
class ChosenFaces:
    """Answers for any frame in any order, so that a run may begin anywhere. It is thread-safe."""

    kept: Sequence[_Target]
    everyone: CharacterChoices
    characters: Sequence[tuple[_Target | _Guest, CharacterChoices]]
    named: Mapping[NamedFace, int | None]
    """With their roles, which `assign_roles` sets."""
    origin_s: Fraction
    """The `Scene.time_s` of the source's first frame."""
    notes: list[str]
    keeps_all: bool = False
    """As `Request.keeps_faces`."""
    _lock: threading.Lock = field(default_factory=threading.Lock)

    @classmethod
    def locate(cls, request: Request) -> ChosenFaces:
        """Find the faces that the settings point at, in the request's source.

        Raises:
            CheckpointError: there are points, and the face models are missing.
            ConfigError: a point has no face, or the source can be read only once.
        """
        settings, source = request.settings, request.open_analysis()

        def open_path(option: str, text: str, follows_head: bool = False) -> FacePath:
            if source is None or not source.is_rereadable:
                raise ConfigError(
                    f"{option} {text} needs a file as the source, because it reads the shot twice"
                )
            point = FacePoint.parse(text, settings.start)
            try:
                return request.model_cache.face_path(source, point, allow_face_models(settings), follows_head)
            except ConfigError as exc:
                raise ConfigError(f"{option} {exc}") from exc

        kept = [_Target("--keep-face", open_path("--keep-face", point)) for point in settings.keep_face or ()]
        open_character = partial(open_path, "--character")
        named = locate_named_faces(settings.character, open_character)
        everyone = CharacterChoices()
        characters: list[tuple[_Target | _Guest, CharacterChoices]] = []
        for point, choices in map(parse_character, split_namings(settings.character)[0]):
            if point is None:
                everyone |= choices
            elif split_file(point)[0] is None:
                path = open_chosen_path(point, named, open_character)
                characters.append((_Target("--character", path), choices))
            elif lineup := request.lineup:
                characters.append((_Guest(lineup.points[point]), choices))
            else:
                raise ConfigError(f"--character {point}: {FILE_NEEDS_ONE_CAST}")
        origin_s = source.reader.info.start if source else Fraction(0)
        return cls(
            kept, everyone, characters, dict.fromkeys(named), origin_s, request.notes, request.keeps_faces
        )

    def assign_roles(
        self, survey: Survey, models: PeopleModels, parser: Parser
    ) -> tuple[ChosenFaces, Survey]:
        """Find each character's person in a survey, and add the characters that it has missed."""
        points = [target.path for target, _ in self.characters if isinstance(target, _Target)]
        survey, roles = find_roles(survey, points, list(self.named), models, parser)
        characters = []
        for target, choices in self.characters:
            if isinstance(target, _Target):
                role = roles[target.path]
            elif target.name in survey.names:
                role = survey.names.index(target.name)
            else:
                continue
            characters.append((replace(target, role=role), choices))
        return replace(self, characters=characters, named={face: roles[face] for face in self.named}), survey

    def name_heads(self, pts: Fraction) -> list[NamedHead]:
        """The heads in the frame with this timestamp whose roles the user has set."""
        with self._lock:
            return [
                NamedHead(place.head, role)
                for face, role in self.named.items()
                if role is not None and (place := face.place_at(pts - self.origin_s))
            ]

    def choose_for_role(self, role: int) -> CharacterChoices:
        """The choices for a person, outside the shots of the points."""
        own = (choices for target, choices in self.characters if target.role == role)
        return reduce(or_, own, self.everyone)

    def choose(self, pts: Fraction, person: Person, everybody: Sequence[Person]) -> CharacterChoices | Kept:
        """The choices for everyone, overridden field by field by those for a person.

        Args:
            pts: the frame's timestamp in the source, in seconds.
            everybody: all persons of that frame.
        """
        place = FacePlace.around(person.place)
        is_kept = any((seen := self._find(target, pts)) and seen.is_same_face(place) for target in self.kept)
        by_role, by_path = [], []
        for target, choices in self.characters:
            if isinstance(target, _Guest):
                by_role += [choices] if target.role == person.role else []
                continue
            seen = self._find(target, pts) if self._needs_path(target, pts, everybody) else None
            if seen is not None and seen.is_same_face(place):
                by_path.append(choices)
            elif target.role == person.role and not self._is_overruled(target, seen, everybody):
                by_role.append(choices)
        chosen = reduce(or_, by_role + by_path, self.everyone)
        return Kept(chosen) if is_kept or self.keeps_all else chosen

    def _needs_path(self, target: _Target, pts: Fraction, everybody: Sequence[Person]) -> bool:
        """Whether two points compete for a role, or the roles may be wrong close to the point."""
        if self._is_contested(target):
            return True
        is_alone = [one.role for one in everybody] == [target.role]
        return not is_alone and target.path.is_near(pts - self.origin_s)

    def _is_contested(self, target: _Target) -> bool:
        return sum(other.role == target.role for other, _ in self.characters) > 1

    def _is_overruled(self, target: _Target, seen: Sighting | None, everybody: Sequence[Person]) -> bool:
        """Whether the path shows that another face with the target's role is no mirror image."""
        if seen is None or seen.is_hidden or seen.doubted_s is not None:
            return False
        roles = [one.role for one in everybody if seen.is_same_face(FacePlace.around(one.place))]
        return self._is_contested(target) or target.role not in roles

    def _find(self, target: _Target, pts: Fraction) -> Sighting | None:
        """The face in this frame, with a note if it was lost within its shot."""
        time_s = pts - self.origin_s
        with self._lock:
            if loss := target.path.describe_loss(time_s):
                note = (
                    f"{target.option} {target.path.point}: {loss}; if it appears there after all,"
                    f" {_ONCE_LOST[target.option]}, unless you add another {target.option} for that time"
                )
                if note not in self.notes:
                    self.notes.append(note)
            return target.path.at(time_s)
