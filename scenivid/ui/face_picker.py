"""Lists the faces that a user can tap, and tracks the chosen ones up to the frame of a preview."""

from __future__ import annotations

from dataclasses import asdict
from fractions import Fraction
from pathlib import Path
from typing import TYPE_CHECKING, Any

from scenivid.anime.survey import Survey
from scenivid.effects.layers import face_models
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.people.face_point import FacePoint, list_points
from scenivid.engine.resume.model_files import allow_face_models
from scenivid.engine.settings import StylizeSettings
from scenivid.perception.faces.roster import match_person
from scenivid.perception.people_parser import people_parser

if TYPE_CHECKING:
    from scenivid.engine.people.face_paths import FacePath


def describe_faces(
    source: Path, time_s: Fraction, settings: StylizeSettings, cache: ModelCache, survey: Survey
) -> list[dict[str, Any]]:
    """Describe the faces in a frame, from left to right, and which of the settings' points mean each.

    A point of `character` that is far away, or in another shot, means a face if both have the same role
    in `survey`.

    Raises:
        CheckpointError: the face models are missing.
        ConfigError: one of the points has no face.
    """
    from scenivid.engine.people.face_paths import FaceSearch

    extras = allow_face_models(settings)
    search = FaceSearch(source, time_s, settings.reading, extras=extras)
    points = list_points(settings.keep_face, settings.character)
    paths = _open_paths(source, points, settings, cache)
    sightings = {
        point: path.at(time_s) if point in (settings.keep_face or ()) or path.is_near(time_s) else None
        for point, path in paths.items()
    }
    models = face_models([], extras)
    assert models is not None  # the search has loaded them
    parser = people_parser(True)
    elsewhere = {}
    for text in list_points(None, settings.character):
        if sightings[text] is None:
            survey, elsewhere[text] = survey.include(paths[text].read_appearance(models, parser))
    faces = []
    for number, place in sorted(search.places.items(), key=lambda item: item[1].x):
        point = FacePoint.rounded(place.x, place.y, time_s)
        chosen_by = [text for text, seen in sightings.items() if seen and seen.is_same_face(place)]
        kept_by = [text for text in chosen_by if text in (settings.keep_face or ())]
        if elsewhere:
            role = match_person(survey.roster, search.read_appearance(number, models, parser)).person
            chosen_by = [*(text for text, other in elsewhere.items() if other == role), *chosen_by]
        faces.append({**asdict(place), "point": str(point), "chosen_by": chosen_by, "kept_by": kept_by})
    return faces


def reach_chosen_faces(
    source: Path, time_s: Fraction, settings: StylizeSettings, cache: ModelCache, deadline: float
) -> bool:
    """As `FacePath.reach`, for the kept faces, and for the characters whose points are near."""
    points = list_points(settings.keep_face, settings.character) if settings.effects.faces else []
    paths = _open_paths(source, points, settings, cache)
    return all(
        path.reach(time_s, deadline)
        for point, path in paths.items()
        if point in (settings.keep_face or ()) or path.is_near(time_s)
    )


def _open_paths(
    source: Path, points: list[str], settings: StylizeSettings, cache: ModelCache
) -> dict[str, FacePath]:
    extras = allow_face_models(settings)
    return {
        one: cache.face_path(source, FacePoint.parse(one), settings.reading, None, extras) for one in points
    }
