"""Lists the people of a source, each by one face. Of the survey, only times and places are passed on."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import asdict, replace
from fractions import Fraction
from functools import cache
from typing import TYPE_CHECKING, Any

from scenivid.engine.people.face_point import FacePoint, list_points, parse_naming, split_namings
from scenivid.ui.choices import Choices
from scenivid.ui.face_picker import choose_portrait, list_views

if TYPE_CHECKING:
    from scenivid.anime.survey import Survey
    from scenivid.engine.people.face_paths import FacePlace

FindFaces = Callable[[Fraction], list[dict[str, Any]]]
"""`describe_faces` for one source and its options, given a time."""
_SAME_FACE = 0.5
"""Radii by which two searches of a frame may disagree about a face. A neighbour is further away."""


def add_point(choices: Choices, point: object) -> Choices:
    """Add a point that is only to be identified; raise `ConfigError` if it is malformed."""
    # Only the points of `character` are matched across shots, and each needs a choice.
    character = f"{FacePoint.parse(point)}:design=soft"
    return replace(choices, character=(*(choices.character or ()), character))


def describe_cast(survey: Survey, choices: Choices, find_faces: FindFaces) -> list[dict[str, Any]]:
    """Describe the surveyed people, and then those whom only a point of `choices.character` selects.

    Each entry is a face as in `describe_faces`, with the time of its frame as `at`. A surveyed person also
    has the `points` of all their views.
    """
    surveyed = list_views(survey)
    # A search takes a while, and the portraits' own points need none.
    values, namings = split_namings(choices.character)
    portraits = {str(next(iter(views))) for views in surveyed}
    needs_search = bool(namings) or not set(choices.face_points) <= portraits

    @cache
    def describe(point: FacePoint, place: FacePlace) -> dict[str, Any]:
        own = {
            "character": str(point),
            "named_by": [],
            "chosen_by": [text for text in choices.face_points if text == str(point)],
            "kept_by": [text for text in choices.keep_face or () if text == str(point)],
        }
        faces = find_faces(point.time_s) if needs_search else []
        same = (face for face in faces if place.distance(FacePoint.parse(face["point"])) < _SAME_FACE)
        return next(same, own) | asdict(place) | {"point": str(point), "at": float(point.time_s)}

    people: list[dict[str, Any]] = []
    for views in surveyed:
        point = choose_portrait(views, lambda *view: bool(describe(*view)["named_by"]))
        people.append(describe(point, views[point]) | {"points": list(map(str, views))})
    for text in list_points(None, values):
        if not any(text in person["chosen_by"] for person in people):
            time_s = FacePoint.parse(text).time_s
            faces = find_faces(time_s)
            people += [face | {"at": float(time_s)} for face in faces if text in face["chosen_by"]][:1]
    for value in namings:
        naming = parse_naming(value)
        if naming and naming.same is None and not any(value in person["named_by"] for person in people):
            time_s = FacePoint.parse(naming.point).time_s
            people += [
                face | {"at": float(time_s)} for face in find_faces(time_s) if value in face["named_by"]
            ]
    return people
