"""Lists the faces that a user can tap, and tracks the kept ones up to the frame of a preview."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import asdict
from fractions import Fraction
from math import floor
from pathlib import Path
from typing import Any

from scenivid.engine.face_point import FacePoint
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.settings import StylizeSettings


def describe_faces(
    source: Path, time_s: Fraction, points: Sequence[str], cache: ModelCache
) -> list[dict[str, Any]]:
    """Describe the faces in a frame, from left to right, and which of the `keep_face` points keep each.

    Raises:
        CheckpointError: the face models are missing.
        ConfigError: one of the points has no face.
    """
    from scenivid.engine.kept_faces import FaceSearch

    reading = StylizeSettings("none").reading
    places = FaceSearch(source, time_s, reading).places.values()
    kept = {point: cache.face_path(source, FacePoint.parse(point), reading).at(time_s) for point in points}
    rounded_s = Fraction(floor(1000 * time_s), 1000)  # rounding up would select the next frame
    return [
        {
            **asdict(place),
            "point": str(FacePoint(_round_position(place.x), _round_position(place.y), rounded_s)),
            "kept_by": [point for point, other in kept.items() if other and other.is_same_face(place)],
        }
        for place in sorted(places, key=lambda place: place.x)
    ]


def reach_kept_faces(
    source: Path, time_s: Fraction, settings: StylizeSettings, cache: ModelCache, deadline: float
) -> bool:
    """As `FacePath.reach`, for all faces that the settings keep."""
    if not (settings.effects.faces and settings.keep_face):
        return True
    paths = (
        cache.face_path(source, FacePoint.parse(point), settings.reading) for point in settings.keep_face
    )
    return all(path.reach(time_s, deadline) for path in paths)


def _round_position(fraction: float) -> float:
    """Round to a tenth of a percent, within the frame."""
    return round(min(max(fraction, 0), 1), 3)
