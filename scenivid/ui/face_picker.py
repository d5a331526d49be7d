"""Lists the faces that a user can tap, and tracks the chosen ones up to the frame of a preview."""

from __future__ import annotations

from dataclasses import asdict
from fractions import Fraction
from math import floor
from pathlib import Path
from typing import Any

from scenivid.engine.face_point import FacePoint, list_points
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.settings import StylizeSettings
from scenivid.ui.choices import Choices


def describe_faces(
    source: Path, time_s: Fraction, choices: Choices, cache: ModelCache
) -> list[dict[str, Any]]:
    """Describe the faces in a frame, from left to right, and which of `choices.face_points` mean each.

    Raises:
        CheckpointError: the face models are missing.
        ConfigError: one of the points has no face.
    """
    from scenivid.engine.face_paths import FaceSearch

    reading = StylizeSettings("none", tone_map=choices.tone_map or "auto").reading
    places = FaceSearch(source, time_s, reading).places.values()
    sightings = {
        point: cache.face_path(source, FacePoint.parse(point), reading).at(time_s)
        for point in choices.face_points
    }
    rounded_s = Fraction(floor(1000 * time_s), 1000)  # rounding up would select the next frame
    faces = []
    for place in sorted(places, key=lambda place: place.x):
        point = FacePoint(_round_position(place.x), _round_position(place.y), rounded_s)
        chosen_by = [text for text, seen in sightings.items() if seen and seen.is_same_face(place)]
        kept_by = [text for text in chosen_by if text in (choices.keep_face or ())]
        faces.append({**asdict(place), "point": str(point), "chosen_by": chosen_by, "kept_by": kept_by})
    return faces


def reach_chosen_faces(
    source: Path, time_s: Fraction, settings: StylizeSettings, cache: ModelCache, deadline: float
) -> bool:
    """As `FacePath.reach`, for all faces that the settings point at."""
    points = list_points(settings.keep_face, settings.character) if settings.effects.faces else []
    paths = (cache.face_path(source, FacePoint.parse(point), settings.reading) for point in points)
    return all(path.reach(time_s, deadline) for path in paths)


def _round_position(fraction: float) -> float:
    """Round to a tenth of a percent, within the frame."""
    return round(min(max(fraction, 0), 1), 3)
