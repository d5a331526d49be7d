"""Following faces from frame to frame while they enter, leave and cross."""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np

from scenivid.effects.canvas import Canvas
from scenivid.effects.people.face import Face
from scenivid.effects.people.geometry import Array, View
from scenivid.effects.people.history import Warp
from scenivid.effects.people.landmarks import advance, detect, filter_face, locate, mesh_view, with_eyes
from scenivid.effects.people.visibility import is_drawable
from scenivid.imaging.filters import fast_blur
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.perception.people import FACE_SIDE, MESH_SIDE, PeopleModels

MOST_FACES = 12
"""Faces that are tracked at once; the largest are chosen."""
_FOUND, _LOST, _ABSENT = 1.0, -2.0, -5.0
"""The mesh model's logits at which a track begins, at which it is lost, and at which a retry is useless."""
_OFF_CENTRE, _SAME_VIEW = 0.04, 0.3  # shares of a view's side: the mesh is placed again; a detection is known
_SEARCH_UNITS = 14  # side of the square in which a face is looked for when it has just been lost
_PHANTOM_REACH, _PHANTOM_SIZE, _PHANTOM_COSINE = 2.5, 0.8, 0.5  # relative to the real face
_MEMORY = 20
"""Frames for which a lost face is looked for where it was, so that it comes back as the same character."""
_SNAPSHOT_UNITS, _SNAPSHOT_PX = 3.2, 96
"""Side of the square around a face in which its motion is measured."""
_STILL, _NOISE_SIGMA, _BLACK = 0.02, 1.5, 0.1
"""The largest local change of luma, relative to the face's mean, that is only noise."""
_APART = 1.5
"""Head units between two faces that are not the same. Cheek to cheek, they are more than two apart."""
_JUMP = 0.06
"""`FaceTrack.surprise`, in head units, from which the landmarks may have slipped off the face."""
_SETTLING = 4
"""Frames that the filters need to catch up with a face that has stopped moving."""
_REPARSE = 0.4, 6
"""The parser runs when the changes that the flow doesn't explain add up to this, or after so many frames."""


@dataclass(frozen=True, eq=False)
class FaceTrack:
    """One face in a shot."""

    number: int
    """Distinguishes it from the other tracks of this frame and the previous one."""
    face: Face
    """The filtered landmarks, or the last ones if the face is lost."""
    snapshot: Array | None = None
    """The source's luma around `face` in the frame in which it was placed."""
    settling: int = 0
    """Still frames that must pass before the track is held."""
    surprise: float = 0.0
    """How far the face was from where the flow predicted it, in pixels."""
    missed: int = 0
    """Frames since the face was last found."""
    staleness: float = 0.0
    """0 in a frame in which the head is parsed; it reaches 1 when that is due again."""
    held: bool = False
    """Whether the face is still, so that nothing about it is measured again."""
    drawable: bool = False
    """Whether it was found, and its size and pose allow a drawing."""
    was_drawable: bool = False

    @property
    def jumped(self) -> bool:
        return self.surprise > _JUMP * self.face.unit


@dataclass(frozen=True, eq=False)
class Tracker:
    """Updates the tracks with one frame."""

    models: PeopleModels
    source: Canvas
    """The frame, with square pixels."""
    motion: PlaneMotion | None

    def follow(self, before: list[FaceTrack], views: list[View]) -> list[FaceTrack]:
        """The tracks after this frame, largest first. `views` are the faces that `detect` found in it."""
        # A face that could never be drawn is left to the detector, which is cheaper.
        tracks = [self._move(track) for track in before if track.was_drawable]
        lost = [track.face for track in tracks if track.missed in (1, 2)]
        tiles = [View.square(_centre(face), _SEARCH_UNITS * face.unit, FACE_SIDE, face.roll) for face in lost]
        views = [
            one for one in views + detect(self.models, self.source, tiles) if not _is_tracked(one, tracks)
        ]
        if len(views) > 1:  # the mesh model is the better judge of which way up a face is
            views.sort(key=lambda view: -locate(self.models, self.source, view)[1])
        for number, view in enumerate(views, max((track.number + 1 for track in before), default=0)):
            if not _is_tracked(view, tracks):
                self._admit(view, number, tracks)
        tracks = _distinct([track for track in tracks if track.missed <= _MEMORY])
        return [track if track.held else self._assess(track) for track in tracks]

    def _move(self, track: FaceTrack) -> FaceTrack:
        """The track with this frame's landmarks."""
        assert track.snapshot is not None
        grid = _snapshot_view(track.face)
        luma = grid.read_luma(self.source)
        still = _change(luma, track.snapshot) < _STILL
        if still and not track.settling and not track.missed:
            return replace(track, held=True)
        flow = None if self.motion is None else self.motion.flow
        warp = Warp.of(grid, grid, flow, self.source.size).refine(luma, track.snapshot)
        staleness = max(_change(luma, warp.fetch(track.snapshot)) / _REPARSE[0], 1 / _REPARSE[1])
        track = replace(track, face=advance(track.face, warp), staleness=track.staleness + staleness)
        track = replace(track, held=False, settling=max(track.settling - 1, 0) if still else _SETTLING)
        return self._locate(track, mesh_view(track.face))

    def _locate(self, track: FaceTrack, view: View) -> FaceTrack:
        points, presence = settle(self.models, self.source, view)
        if presence < (_FOUND if track.missed else _LOST):
            return replace(track, missed=track.missed + 1, surprise=0.0)
        if track.missed:
            return replace(track, face=with_eyes(self.models, self.source, points), missed=0)
        face = filter_face(track.face, with_eyes(self.models, self.source, points))
        return replace(track, face=face, surprise=float(np.linalg.norm(_centre(face) - _centre(track.face))))

    def _admit(self, view: View, number: int, tracks: list[FaceTrack]) -> None:
        """Give a detection to the nearest lost track, or else add a track for it."""
        if lost := [track for track in tracks if track.missed and _distance(view, track) < 1]:
            nearest = min(lost, key=lambda track: _distance(view, track))
            if not (found := self._locate(nearest, view)).missed:
                tracks[tracks.index(nearest)] = found
        elif len(tracks) < 2 * MOST_FACES:
            points, presence = settle(self.models, self.source, view)
            if presence > _FOUND:
                # Once more, as the next frame will see it, or a still face would twitch.
                points, _ = locate(self.models, self.source, mesh_view(Face(points, np.empty(0))))
                tracks.append(FaceTrack(number, with_eyes(self.models, self.source, points)))

    def _assess(self, track: FaceTrack) -> FaceTrack:
        """Decide whether a face can be drawn, and whether its head is parsed in this frame."""
        drawable = not track.missed and is_drawable(track.face, self.source.size, track.drawable)
        staleness = track.staleness if track.drawable and track.staleness < 1 else 0.0
        track = replace(
            track, snapshot=_snapshot_view(track.face).read_luma(self.source), staleness=staleness
        )
        return replace(track, drawable=drawable, was_drawable=drawable or track.was_drawable)


def settle(models: PeopleModels, source: Canvas, view: View) -> tuple[Array, float]:
    """`locate`, repeated while the face turns out to be off the centre of the view."""
    for _ in range(3):
        points, presence = locate(models, source, view)
        if presence < _ABSENT:
            break
        wanted = mesh_view(Face(points, np.empty(0)))
        corners = np.array([[0.25, 0.25], [0.75, 0.75]])
        offset = abs(wanted.to_frame(corners) - view.to_frame(corners)).max()
        if offset < _OFF_CENTRE * view.scale * MESH_SIDE:
            break
        view = wanted
    return points, presence


def _centre(face: Face) -> Array:
    return np.asarray(face.points[:, :2].mean(0))


def _snapshot_view(face: Face) -> View:
    return View.square(_centre(face), _SNAPSHOT_UNITS * face.unit, _SNAPSHOT_PX)


def _change(now: Array, before: Array) -> float:
    """The largest local difference between two snapshots, without the background at their borders."""
    inner = slice(_SNAPSHOT_PX // 6, -_SNAPSHOT_PX // 6)
    change = abs(fast_blur(now - before, _NOISE_SIGMA))
    return float(change[inner, inner].max() / (now[inner, inner].mean() + _BLACK))


def _distance(view: View, track: FaceTrack) -> float:
    """From a detection to a track, in sides of the detection's view."""
    offset = _centre(track.face) - view.to_frame(np.array([0.5, 0.5]))
    return float(np.linalg.norm(offset) / (view.scale * MESH_SIDE))


def _is_tracked(view: View, tracks: list[FaceTrack]) -> bool:
    return any(not track.missed and _distance(view, track) < _SAME_VIEW for track in tracks)


def _distinct(tracks: list[FaceTrack]) -> list[FaceTrack]:
    """Where faces cross, two tracks end up on the one in front: it stays with the track that expected it."""
    kept: list[FaceTrack] = []
    for track in sorted(tracks, key=lambda one: (one.missed, one.snapshot is None, one.surprise)):
        if all(
            np.linalg.norm(_centre(track.face) - _centre(one.face)) > _APART * one.face.unit for one in kept
        ):
            kept.append(track)
    kept = [track for track in kept if not any(_is_phantom(track.face, one.face) for one in kept)]
    return sorted(kept, key=lambda one: -one.face.unit)[:MOST_FACES]


def _is_phantom(face: Face, other: Face) -> bool:
    """Whether a face is a small, turned one on another's chin or neck, as the mesh model sometimes finds."""
    is_near = np.linalg.norm(_centre(face) - _centre(other)) < _PHANTOM_REACH * other.unit
    is_turned = np.cos(face.roll - other.roll) < _PHANTOM_COSINE
    return bool(is_near and is_turned and face.unit < _PHANTOM_SIZE * other.unit)
