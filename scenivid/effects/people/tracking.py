"""Following faces from frame to frame while they enter, leave and cross."""

from __future__ import annotations

from dataclasses import dataclass, field, replace

import numpy as np

from scenivid.effects.canvas import Canvas
from scenivid.effects.people.character import Character
from scenivid.effects.people.face import EYE_RINGS, Face
from scenivid.effects.people.geometry import Array, View
from scenivid.effects.people.landmarks import (
    advance,
    detect,
    filter_eyes,
    filter_mesh,
    locate,
    mesh_view,
    with_eyes,
)
from scenivid.effects.people.parsing import Parts, PartsUpdate
from scenivid.perception.people import FACE_SIDE, MESH_SIDE, PeopleModels
from scenivid.perception.people_parser import FACIAL_HAIR, GLASSES, SKIN

MOST_FACES = 12
"""Faces that are tracked at once; the largest are chosen."""
_FOUND, _LOST = 1.0, -2.0
"""The mesh model's logit above which a track begins, and below which its face counts as lost."""
_MEMORY = 20
"""Frames for which a lost face is looked for where it was, so that it comes back as the same character."""


@dataclass(frozen=True, eq=False)
class FaceTrack:
    """One person in a shot."""

    face: Face
    """The filtered landmarks, or the last ones if the face is lost."""
    surprise: float = 0.0
    """How far the face was from where the flow predicted it, in pixels."""
    missed: int = 0
    """Frames since the face was last found."""
    character: Character | None = None
    """None until the eyes have been in view."""
    appearance: Array | None = None
    """What `visibility.check_visibility` remembers of the uncovered face."""
    clear: Array = field(default_factory=lambda: np.zeros(2, bool))
    """Whether the eyes are in view, and whether the whole face is."""
    opacity: Array = field(default_factory=lambda: np.zeros(2))
    """The opacity of the drawn eyes, and that of the nose, mouth and jaw."""


def follow(
    models: PeopleModels, source: Canvas, tracks: list[FaceTrack], tiles: list[View], update: PartsUpdate
) -> list[FaceTrack]:
    """The tracks after one more frame, largest first. `tiles` are searched for new faces."""
    tracks = [replace(track, face=advance(track.face, update)) for track in tracks]
    tracks = [_update_track(models, source, update.parts, track, mesh_view(track.face)) for track in tracks]
    jumped = [track.face for track in tracks if track.missed in (1, 2)]
    tiles = tiles + [View.square(_centre(face), 14 * face.unit, FACE_SIDE, face.roll) for face in jumped]
    views = detect(models, source, tiles)
    if len(views) > 1:  # the mesh model is the better judge of which way up a face is
        views.sort(key=lambda view: -locate(models, source, view)[1])
    for view in views:
        centre, reach = view.to_frame(np.array([0.5, 0.5])), view.scale * MESH_SIDE
        distances = [np.linalg.norm(_centre(track.face) - centre) / reach for track in tracks]
        if any(far < 0.3 and not track.missed for far, track in zip(distances, tracks, strict=True)):
            continue
        lost = [index for index, track in enumerate(tracks) if track.missed and distances[index] < 1]
        if lost:
            index = min(lost, key=distances.__getitem__)
            found = _update_track(models, source, update.parts, tracks[index], view)
            tracks[index] = tracks[index] if found.missed else found
        elif len(tracks) < 2 * MOST_FACES:
            points, presence = settle(models, source, view)
            if presence > _FOUND and _on_skin(update.parts, points):
                # Once more, as the next frame will see it, or a still face would twitch.
                points, _ = locate(models, source, mesh_view(Face(points, np.empty(0))))
                tracks.append(FaceTrack(with_eyes(models, source, points)))
    return _distinct([track for track in tracks if track.missed <= _MEMORY])


def _on_skin(parts: Parts, points: Array) -> bool:
    """Whether the parser sees a face there too. The mesh model also finds them on toys and prints."""
    places = np.vstack([points[::8, :2], points[np.ravel(EYE_RINGS), :2]])
    face = sum(parts.at(parts.probabilities[part], places) for part in (SKIN, FACIAL_HAIR, GLASSES))
    return bool(np.mean(face * (parts.at(parts.opacity, places) > 0)) > 0.45)


def _centre(face: Face) -> Array:
    return np.asarray(face.points[:, :2].mean(0))


def settle(models: PeopleModels, source: Canvas, view: View) -> tuple[Array, float]:
    """`locate`, repeated while the face turns out to be off the centre of the view."""
    for _ in range(3):
        points, presence = locate(models, source, view)
        if presence < -5:
            break
        wanted = mesh_view(Face(points, np.empty(0)))
        corners = np.array([[0.25, 0.25], [0.75, 0.75]])
        if abs(wanted.to_frame(corners) - view.to_frame(corners)).max() < 0.04 * view.scale * MESH_SIDE:
            break
        view = wanted
    return points, presence


def _update_track(
    models: PeopleModels, source: Canvas, parts: Parts, track: FaceTrack, view: View
) -> FaceTrack:
    points, presence = settle(models, source, view)
    if presence < (_FOUND if track.missed else _LOST) or not _on_skin(parts, points):
        return replace(track, missed=track.missed + 1, surprise=0.0)
    if track.missed:
        return replace(track, face=with_eyes(models, source, points), missed=0)
    face = filter_eyes(track.face, with_eyes(models, source, filter_mesh(track.face, points)))
    return replace(track, face=face, surprise=float(np.linalg.norm(_centre(face) - _centre(track.face))))


def _distinct(tracks: list[FaceTrack]) -> list[FaceTrack]:
    """Where faces cross, two tracks end up on the one in front: it stays with the track that expected it."""
    kept: list[FaceTrack] = []
    for track in sorted(tracks, key=lambda one: (one.missed, one.surprise)):
        if all(np.linalg.norm(_centre(track.face) - _centre(one.face)) > 0.8 * one.face.unit for one in kept):
            kept.append(track)
    kept = [track for track in kept if not any(_is_phantom(track.face, one.face) for one in kept)]
    return sorted(kept, key=lambda one: -one.face.unit)[:MOST_FACES]


def _is_phantom(face: Face, other: Face) -> bool:
    """Whether a face is a small, turned one on another's chin or neck, as the mesh model sometimes finds."""
    is_near = np.linalg.norm(_centre(face) - _centre(other)) < 2.5 * other.unit
    return bool(is_near and face.unit < 0.8 * other.unit and np.cos(face.roll - other.roll) < 0.5)
