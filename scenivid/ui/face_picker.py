"""Lists the faces that a user can tap, and tracks the chosen ones up to the frame of a preview."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import asdict
from fractions import Fraction
from typing import TYPE_CHECKING, Any

from scenivid.anime.survey import Survey
from scenivid.effects.layers import face_models
from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.people.face_point import FacePoint, list_points, split_namings
from scenivid.engine.resume.model_files import allow_face_models
from scenivid.engine.settings import StylizeSettings
from scenivid.perception.faces.roster import match_person
from scenivid.perception.people_parser import people_parser

if TYPE_CHECKING:
    from scenivid.engine.people.face_paths import FacePath, FacePlace
    from scenivid.engine.people.named_faces import NamedFace


def describe_faces(
    source: SourceAnalysis, time_s: Fraction, settings: StylizeSettings, cache: ModelCache, survey: Survey
) -> list[dict[str, Any]]:
    """Describe the faces in a frame, from left to right, who each is, and which of the points mean it.

    A point of `character` that is far away, or in another shot, means a face if both have the same role
    in `survey`. A named head is listed even if it shows no face.

    Raises:
        CheckpointError: the face models are missing.
        ConfigError: one of the points has no face, or names no character.
    """
    from scenivid.engine.people.face_paths import FaceSearch
    from scenivid.engine.people.named_faces import find_roles

    extras = allow_face_models(settings)
    search = FaceSearch(source, time_s, extras)
    kept, chosen, named = _open_paths(source, settings, cache)
    sightings = {point: path.at(time_s) for point, path in chosen.items() if path.is_near(time_s)}
    models = face_models([], extras)
    assert models is not None  # the search has loaded them
    parser = people_parser(True)
    survey, roles = find_roles(survey, list(chosen.values()), named, models, parser)
    points = {roles[path]: str(path.point) for path in reversed(chosen.values())}
    points |= {roles[face]: str(face.path.point) for face in named if face.same is None}

    def is_named(point: FacePoint, place: FacePlace) -> bool:
        return any(face.is_at(point.time_s, place) for face in named)

    for index, views in enumerate(list_views(survey)):
        points[index] = str(choose_portrait(views, is_named))

    places = dict(search.places)
    for face in named:
        if (head := face.place_at(time_s)) and not any(face.is_at(time_s, one) for one in places.values()):
            places[-1 - len(places)] = head
    faces = []
    for number, place in sorted(places.items(), key=lambda item: item[1].x):
        names = [face for face in named if face.is_at(time_s, place)]
        role = roles[names[-1]] if names else None
        if survey.roster and not names:
            role = match_person(survey.roster, search.read_appearance(number, models, parser)).person
        by_role = [text for text, path in chosen.items() if roles[path] == role and not sightings.get(text)]
        by_path = [text for text, seen in sightings.items() if seen and seen.is_same_face(place)]
        kept_by = [
            text for text, path in kept.items() if (one := path.at(time_s)) and one.is_same_face(place)
        ]
        faces.append(
            asdict(place)
            | {
                "point": str(FacePoint.rounded(place.x, place.y, time_s)),
                "character": None if role is None else points[role],
                "chosen_by": list(dict.fromkeys([*by_role, *kept_by, *by_path])),
                "kept_by": kept_by,
                "named_by": [face.value for face in names],
            }
        )
    return faces


def list_views(survey: Survey) -> list[dict[FacePoint, FacePlace]]:
    """The faces in which the survey saw each person, the best first."""
    from scenivid.engine.people.face_paths import FacePlace

    return [
        {
            FacePoint.rounded(head.centre[0], head.centre[1], time_s): FacePlace.around(head)
            for time_s, head in (portrait, *survey.other_views.get(index, ()))
        }
        for index, portrait in enumerate(survey.portraits)
    ]


def choose_portrait(
    views: dict[FacePoint, FacePlace], is_named: Callable[[FacePoint, FacePlace], bool]
) -> FacePoint:
    """The view that stands for a person. It avoids named faces, whose points mean whom they were named as."""
    return next((point for point, place in views.items() if not is_named(point, place)), next(iter(views)))


def reach_chosen_faces(
    source: SourceAnalysis, time_s: Fraction, settings: StylizeSettings, cache: ModelCache, deadline: float
) -> bool:
    """As `FacePath.reach`, for the kept faces, the named ones of that shot, and the characters nearby."""
    if not settings.effects.faces:
        return True
    kept, chosen, named = _open_paths(source, settings, cache)
    paths = [*kept.values(), *(path for path in chosen.values() if path.is_near(time_s))]
    paths += [face.path for face in named if face.path.is_in_shot(time_s)]
    return all(path.reach(time_s, deadline) for path in paths)


def _open_paths(
    source: SourceAnalysis, settings: StylizeSettings, cache: ModelCache
) -> tuple[dict[str, FacePath], dict[str, FacePath], list[NamedFace]]:
    """The paths of the kept faces and of those with choices, by their points, and the named faces."""
    if not list_points(settings.keep_face, settings.character):
        return {}, {}, []
    from scenivid.engine.people.named_faces import locate_named_faces, open_chosen_path

    def open_path(point: str, follows_head: bool) -> FacePath:
        return cache.face_path(source, FacePoint.parse(point), allow_face_models(settings), follows_head)

    named = locate_named_faces(settings.character, open_path)
    chosen = list_points(None, split_namings(settings.character)[0])
    return (
        {point: open_path(point, False) for point in settings.keep_face or ()},
        {point: open_chosen_path(point, named, open_path) for point in chosen},
        named,
    )
