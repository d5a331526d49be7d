"""Following faces from frame to frame while they enter, leave and cross."""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np

from scenivid.perception.people import MESH_SIDE, PeopleModels
from scenivid.stages.composite.canvas import Canvas
from scenivid.stages.composite.people.character import Character
from scenivid.stages.composite.people.face import Face
from scenivid.stages.composite.people.geometry import Array, View
from scenivid.stages.composite.people.landmarks import (
    detect,
    locate,
    mesh_view,
    steadied_eyes,
    steadied_mesh,
    tiles_due,
    with_eyes,
)

MOST_FACES = 12
"""Faces that are tracked at once; the largest are chosen."""
_FOUND, _LOST = 10.0, 3.0
"""The mesh model's logit above which a track begins, and below which its face counts as lost."""
_MEMORY = 20
"""Frames for which a lost face is looked for where it was, so that it comes back as the same character."""


@dataclass(frozen=True, eq=False)
class Track:
    """One person in a shot."""

    face: Face
    """Filtered; the last one seen if the face is lost."""
    velocity: Array
    """Pixels per frame."""
    missed: int = 0
    """Frames since the face was last found."""
    character: Character | None = None
    """None until the face has been in full view."""
    appearance: Array | None = None
    """What `visibility.judged` remembers of the uncovered face."""
    clear: bool = False
    """Whether the face is in full view."""
    opacity: float = 0.0
    """Of the drawing."""


def follow(models: PeopleModels, source: Canvas, tracks: list[Track], frames: int) -> list[Track]:
    """The tracks after one more frame, which is `frames` frames into the shot. Larger faces come first."""
    tracks = [_followed(models, source, track, mesh_view(track.face, track.velocity)) for track in tracks]
    tiles = tiles_due(source.size, frames)
    for track in tracks:
        if track.missed in (1, 2):  # it may have jumped
            tiles.append(View.square(_centre(track.face), 14 * track.face.unit, MESH_SIDE))
    for view, _ in detect(models, source, tiles):
        centre, reach = view.to_frame(np.array([0.5, 0.5])), view.scale * MESH_SIDE
        distances = [np.linalg.norm(_centre(track.face) - centre) / reach for track in tracks]
        if any(far < 0.3 and not track.missed for far, track in zip(distances, tracks, strict=True)):
            continue
        lost = [index for index, track in enumerate(tracks) if track.missed and distances[index] < 1]
        if lost:
            index = min(lost, key=distances.__getitem__)
            found = _followed(models, source, tracks[index], view)
            tracks[index] = tracks[index] if found.missed else found
        elif len(tracks) < 2 * MOST_FACES:
            points, presence = _settled(models, source, view)
            if presence > _FOUND:
                # Once more, as the next frame will see it, or a still face would twitch.
                points, _ = locate(models, source, mesh_view(Face(points, np.empty(0))))
                tracks.append(Track(with_eyes(models, source, points), np.zeros(2)))
    return _distinct([track for track in tracks if track.missed <= _MEMORY])


def _centre(face: Face) -> Array:
    return np.asarray(face.points[:, :2].mean(0))


def _settled(models: PeopleModels, source: Canvas, view: View) -> tuple[Array, float]:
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


def _followed(models: PeopleModels, source: Canvas, track: Track, view: View) -> Track:
    points, presence = _settled(models, source, view)
    if presence < (_FOUND if track.missed else _LOST):
        return replace(track, missed=track.missed + 1, velocity=np.zeros(2))
    if track.missed:
        return replace(track, face=with_eyes(models, source, points), missed=0)
    face = steadied_eyes(track.face, with_eyes(models, source, steadied_mesh(track.face, points)))
    return replace(track, face=face, velocity=0.7 * (_centre(face) - _centre(track.face)))


def _distinct(tracks: list[Track]) -> list[Track]:
    """Where faces cross, two tracks end up on the one in front: it stays with the track that moved least."""
    kept: list[Track] = []
    for track in sorted(tracks, key=lambda one: (one.missed, float(np.linalg.norm(one.velocity)))):
        if all(np.linalg.norm(_centre(track.face) - _centre(one.face)) > 0.8 * one.face.unit for one in kept):
            kept.append(track)
    return sorted(kept, key=lambda one: -one.face.unit)[:MOST_FACES]
