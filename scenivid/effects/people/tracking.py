"""Following faces from frame to frame while they enter, leave and cross."""

from __future__ import annotations

from dataclasses import dataclass, field, replace

import numpy as np

from scenivid.effects.canvas import Canvas
from scenivid.effects.people.character import Character, observe
from scenivid.effects.people.face import Face
from scenivid.effects.people.geometry import Array, View, mix
from scenivid.effects.people.head import Head, parse_head
from scenivid.effects.people.history import Warp
from scenivid.effects.people.landmarks import (
    advance,
    detect,
    filter_eyes,
    filter_mesh,
    locate,
    mesh_view,
    with_eyes,
)
from scenivid.effects.people.parsing import Parser
from scenivid.effects.people.visibility import Visibility, check_visibility, is_drawable
from scenivid.imaging.filters import fast_blur, ramps
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.perception.people import FACE_SIDE, MESH_SIDE, PeopleModels

MOST_FACES = 12
"""Faces that are tracked at once; the largest are chosen."""
_FOUND, _LOST = 1.0, -2.0
"""The mesh model's logit above which a track begins, and below which its face counts as lost."""
_MEMORY = 20
"""Frames for which a lost face is looked for where it was, so that it comes back as the same character."""
_SNAPSHOT_UNITS, _SNAPSHOT_PX = 3.2, 96
"""Side of the square around a face in which its motion is measured."""
_STILL = 0.02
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
    parts: Array | None = None
    """The filtered result of `parse_head`; None while the face is lost, too small or turned away."""
    staleness: float = 0.0
    """Grows from 0 after the head was parsed, and reaches 1 when that is due again."""
    visibility: Visibility = field(default_factory=Visibility)
    character: Character | None = None
    """None until the eyes have been in view."""


@dataclass(frozen=True, eq=False)
class Tracker:
    """Updates the tracks with one frame."""

    models: PeopleModels
    parser: Parser
    source: Canvas
    """The frame, with square pixels."""
    motion: PlaneMotion | None
    cut: bool

    def follow(self, before: list[FaceTrack], tiles: list[View]) -> list[FaceTrack]:
        """The tracks after this frame, largest first. `tiles` are searched for new faces."""
        # A face that has never been drawn and cannot be now is left to the detector, which is cheaper.
        tracks = [self._move(track) for track in before if track.character or track.parts is not None]
        jumped = [track.face for track in tracks if track.missed in (1, 2)]
        tiles = tiles + [View.square(_centre(face), 14 * face.unit, FACE_SIDE, face.roll) for face in jumped]
        views = [view for view in detect(self.models, self.source, tiles) if not _is_tracked(view, tracks)]
        if len(views) > 1:  # the mesh model is the better judge of which way up a face is
            views.sort(key=lambda view: -locate(self.models, self.source, view)[1])
        for view in views:
            if not _is_tracked(view, tracks):
                self._admit(view, tracks)
        tracks = _distinct([track for track in tracks if track.missed <= _MEMORY])
        return [track if track in before else self._observe(track) for track in tracks]

    def _move(self, track: FaceTrack) -> FaceTrack:
        """The track with this frame's landmarks; the same object if the face is still."""
        assert track.snapshot is not None
        grid = _snapshot_view(track.face)
        luma = grid.read_luma(self.source)
        still = _change(luma, track.snapshot) < _STILL
        if still and not track.settling and not track.missed and track.visibility.settled:
            return track
        flow = None if self.motion is None else self.motion.flow
        warp = Warp.of(grid, grid, flow, self.source.size).refine(luma, track.snapshot)
        staleness = max(_change(luma, warp.fetch(track.snapshot)) / _REPARSE[0], 1 / _REPARSE[1])
        track = replace(track, face=advance(track.face, warp), staleness=track.staleness + staleness)
        track = replace(track, settling=max(track.settling - 1, 0) if still else _SETTLING)
        return self._locate(track, mesh_view(track.face))

    def _locate(self, track: FaceTrack, view: View) -> FaceTrack:
        points, presence = settle(self.models, self.source, view)
        if presence < (_FOUND if track.missed else _LOST):
            return replace(track, missed=track.missed + 1, surprise=0.0)
        if track.missed:
            return replace(track, face=with_eyes(self.models, self.source, points), missed=0)
        seen = with_eyes(self.models, self.source, points)
        face = filter_eyes(track.face, Face(filter_mesh(track.face, seen.points), seen.eyes))
        return replace(track, face=face, surprise=float(np.linalg.norm(_centre(face) - _centre(track.face))))

    def _admit(self, view: View, tracks: list[FaceTrack]) -> None:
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
                tracks.append(FaceTrack(with_eyes(self.models, self.source, points)))

    def _observe(self, track: FaceTrack) -> FaceTrack:
        """Decide whether a face is drawn, and measure what its drawing needs."""
        face, source = track.face, self.source
        track = replace(track, snapshot=_snapshot_view(face).read_luma(source))
        if track.missed or not is_drawable(face, source.size, track.visibility.eyes):
            return replace(track, parts=None, visibility=track.visibility.hide())
        parts, staleness = track.parts, track.staleness
        if parts is None or staleness >= 1:
            seen, staleness = parse_head(self.parser, source, face), 0.0
            # Small differences are the parser's noise, and large ones are something that has moved.
            parts = seen if parts is None else mix(parts, seen, ramps(abs(seen - parts).max(0), -0.3, 0.8))
        head = Head(face, face.view.read(source), parts)
        visibility = check_visibility(head, track.visibility, self.cut, track.surprise > _JUMP * face.unit)
        character = observe(track.character, head, source) if visibility.eyes else track.character
        return replace(track, parts=parts, staleness=staleness, visibility=visibility, character=character)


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


def _centre(face: Face) -> Array:
    return np.asarray(face.points[:, :2].mean(0))


def _snapshot_view(face: Face) -> View:
    return View.square(_centre(face), _SNAPSHOT_UNITS * face.unit, _SNAPSHOT_PX)


def _change(now: Array, before: Array) -> float:
    """The largest local difference between two snapshots, without the background at their borders."""
    inner = slice(_SNAPSHOT_PX // 6, -_SNAPSHOT_PX // 6)
    return float(abs(fast_blur(now - before, 1.5))[inner, inner].max() / (now[inner, inner].mean() + 0.1))


def _distance(view: View, track: FaceTrack) -> float:
    """From a detection to a track, in sides of the detection's view."""
    offset = _centre(track.face) - view.to_frame(np.array([0.5, 0.5]))
    return float(np.linalg.norm(offset) / (view.scale * MESH_SIDE))


def _is_tracked(view: View, tracks: list[FaceTrack]) -> bool:
    return any(not track.missed and _distance(view, track) < 0.3 for track in tracks)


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
    is_near = np.linalg.norm(_centre(face) - _centre(other)) < 2.5 * other.unit
    return bool(is_near and face.unit < 0.8 * other.unit and np.cos(face.roll - other.roll) < 0.5)
