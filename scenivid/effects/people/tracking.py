"""Following faces from frame to frame while they enter, turn away, cross and leave.

A track follows the mesh. Where that fails, as in profile, the optical flow carries the last mesh, and the
detector keeps it on the face.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np

from scenivid.effects.canvas import Canvas
from scenivid.effects.people.detection import Detection, search_nearby
from scenivid.effects.people.face import Face
from scenivid.effects.people.fader import Fader
from scenivid.effects.people.geometry import (
    Array,
    View,
    compose,
    invert,
    map_points,
    mix,
    rotation,
    sample_at,
)
from scenivid.effects.people.grid_flow import Warp
from scenivid.effects.people.head import COARSE_GRID, FINE_GRID, HeadGrid
from scenivid.effects.people.landmarks import (
    advance,
    advance_rigidly,
    filter_face,
    locate,
    mesh_view,
    settle,
    transform,
    with_eyes,
    with_mesh_eyes,
)
from scenivid.imaging.filters import fast_blur, ramp
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.perception.people import PeopleModels

MOST_FACES = 24
"""Faces that are tracked at once; the largest are chosen."""
SMALLEST_UNIT = 9.0
"""The least `Face.unit` at which a track begins: a face about 20 pixels wide."""
SEARCH_FRAMES = 10
"""Frames for which an unseen face is looked for where it was. Then it waits for `search_frame`."""
_MEMORY = 40  # frames for which an unseen track is kept, so that its face comes back as the same character

_FOUND = 3.0  # the mesh model's logit at which its landmarks are first accepted
_LOST = 0.0  # the logit below which they slip off the face
_PRECISE_PRESENCE = (0.0, 5.0)  # a ramp of Face Landmarker's logit to the weight of its landmarks
_PRECISE_UNITS = (40, 48)
"""The `Face.unit` below which the precise models are dropped, and above which they run."""
_PRECISE_UNITS_LARGEST = (16, 19)  # the same for the largest face, which is worth more time
_PRECISE_YAW = (0.88, 0.72)  # a ramp of the yaw to their weight: in profile, their eyelids flutter
_SURE_DETECTION = 0.68  # the score from which a track begins without a mesh
_PULL = 0.25  # the share of its distance to a detection that a track without a mesh covers in a frame

_APART = 1.4  # head units between two faces that are not the same; cheek to cheek, there are more than two
_REACH = 2.2  # head units by which the flow may have missed a face
_SAME_SIZE = 1.7  # the largest ratio of sizes between a track and its detection
_PHANTOM_REACH = 2.5  # head units from a real face within which the models imagine others
_PHANTOM_SIZE = 0.8  # the largest ratio of their sizes
_PHANTOM_COSINE = 0.5  # of the least angle between the two

_SNAPSHOT_UNITS = 3.2  # side of the square around a face in which its motion is measured
_SNAPSHOT_PX = 96
_NOISE_SIGMA = 1.5  # a blur that removes sensor noise, in pixels of the snapshot
_BLACK = 0.1  # added to the face's mean luma, because noise doesn't shrink with it
_STILL = 0.02  # the largest local change of luma, relative to that mean, that is only noise
_SETTLING = 4  # frames that the filters need to catch up with a face that has stopped moving
_COASTING_FRAMES = 2  # a small face is measured at least in every third frame
_COASTING_STEP = 0.55  # and before a `Fader` could move this far, which matters at low frame rates
_FEATURES = [159, 386, 4, 13, 61, 291, 50, 280, 151, 199]  # mesh points at which a covering is noticed
_COVERING_SIGMA = 2.5  # a blur that removes what a slightly wrong flow leaves, in pixels of the snapshot
_REPARSE_CHANGE = 0.16  # the parser runs when the changes there add up to this, as a root sum of squares
_REPARSE_TURN_PX = 1.5  # or when a large head has turned this far, at one head unit from its axis
_REPARSE_FRAMES = 9  # or after this many frames


@dataclass(frozen=True, eq=False)
class FaceTrack:
    """One face in a shot."""

    number: int
    """Distinguishes it from the other tracks of this frame and the previous one."""
    face: Face
    """The filtered landmarks. Without `has_mesh`, they give only the head's rough place and size."""
    presence: float = -np.inf
    """The mesh model's logit, or minus infinity if it placed no landmarks in this frame."""
    unseen: int = 0
    """Frames since either the mesh model or a detector found the face."""
    precise: Fader = Fader()
    """The weight of the models that follow eyelids and irises."""
    slip: Array | None = None
    """If the head coordinates were corrected in this frame, the affine map from the new to the old ones."""
    snapshot: Array | None = None
    """The source's luma around `face` in the frame in which it was placed."""
    settling: int = 0
    """Still frames that must pass before the track is held."""
    surprise: float = 0.0
    """How far the face was from where the flow predicted it, in head units."""
    staleness: float = 0.0
    """0 in a frame in which the head is parsed; it reaches 1 when that is due again."""
    coasted: int = 0
    """Consecutive frames in which the flow alone has moved a small face, which saves the models' time."""
    held: bool = False
    """Whether the face is still or the track dormant, so that nothing about it is measured again."""

    @property
    def is_unchanged(self) -> bool:
        """Whether all that was measured in head coordinates still holds."""
        return self.held or self.coasted > 0

    @property
    def is_dormant(self) -> bool:
        """Whether the face is no longer looked for."""
        return self.unseen >= SEARCH_FRAMES

    @property
    def has_mesh(self) -> bool:
        return self.presence >= _LOST

    @property
    def grid(self) -> HeadGrid:
        """The resolution at which the head is measured."""
        return FINE_GRID if self.precise.on else COARSE_GRID


@dataclass(frozen=True, eq=False)
class Tracker:
    """Updates the tracks with one frame."""

    models: PeopleModels
    source: Canvas
    """The frame, with square pixels."""
    motion: PlaneMotion | None
    step: float
    """How far a `Fader` moves in this frame."""

    def follow(self, before: list[FaceTrack], detections: list[Detection]) -> list[FaceTrack]:
        """The next tracks, largest first and dormant last, given the result of `search_frame`."""
        tracks = [self._move(track, detections, track is before[0]) for track in before]
        tracks = [track for track in tracks if track.unseen <= _MEMORY]
        seen = [track.face for track in tracks if not track.unseen]
        new = [one for one in detections if one.unit >= SMALLEST_UNIT]
        new = [one for one in new if all(_distance(one.centre, face) > _APART for face in seen)]
        new.sort(key=lambda one: -one.unit)
        first = max((track.number + 1 for track in before), default=0)
        for number, detection in enumerate(new[: max(MOST_FACES - len(seen), 1)], first):
            is_largest = not seen and _is_near(detection, new[0])
            if track := self._begin(detection, number, is_largest):
                tracks.append(track)
        return [track if track.held else self._take_snapshot(track) for track in _distinct(tracks)]

    def _begin(self, detection: Detection, number: int, is_largest: bool) -> FaceTrack | None:
        precise = Fader().follow(_needs_precision(detection.unit, is_largest), 1.0)
        face, presence = self._place(detection.view, 0.0)
        if presence > _LOST:
            # Once more, as the next frame will see it, or a still face would twitch.
            face, presence = self._place(mesh_view(face), precise.level)
        if presence > _FOUND:
            return FaceTrack(number, face, presence, precise=precise)
        if detection.score > _SURE_DETECTION:
            return FaceTrack(number, _pull(face, detection, 1.0), precise=precise)
        return None

    def _move(self, track: FaceTrack, detections: list[Detection], is_largest: bool) -> FaceTrack:
        """The track in this frame."""
        assert track.snapshot is not None
        detections = [one for one in detections if _is_near(one, _as_detection(track.face))]
        if track.is_dormant and not detections:
            return replace(track, held=True, slip=None, unseen=track.unseen + 1)
        grid = _snapshot_view(track.face)
        luma = grid.read_luma(self.source)
        still = _change(luma, track.snapshot) < _STILL
        if still and not track.settling and not track.unseen:
            return replace(track, held=True, slip=None)
        flow = None if self.motion is None else self.motion.flow
        warp = Warp.of(grid, grid, flow, self.source.size).refine(luma, track.snapshot)
        shifted = advance_rigidly(track.face, warp)
        change = _feature_change(track, shifted, luma)
        track = _age(track, max((change / _REPARSE_CHANGE) ** 2, 1 / _REPARSE_FRAMES))
        track = replace(
            track,
            held=False,
            slip=None,
            settling=max(track.settling - 1, 0) if still else _SETTLING,
            precise=track.precise.follow(_needs_precision(track.face.unit, is_largest), self.step),
        )
        if self._may_coast(track, detections):
            unseen = track.unseen + 1 if track.unseen else 0
            return replace(track, face=shifted, coasted=track.coasted + 1, unseen=unseen)
        track = replace(track, coasted=0)
        if track.has_mesh:
            predicted = advance(track.face, warp)
            face, presence = self._place(mesh_view(predicted), track.precise.level)
            if presence >= _LOST:
                face = filter_face(predicted, face)
                if track.staleness:  # a turn moves the silhouette and the neck in head coordinates
                    turn_px = float(abs(face.axes - track.face.axes).max()) * face.unit
                    track = _age(track, track.precise.level * turn_px / _REPARSE_TURN_PX)
                return replace(
                    track, face=face, presence=presence, surprise=_distance(face.centre, predicted)
                )
        return self._recover(replace(track, face=shifted), detections)

    def _may_coast(self, track: FaceTrack, detections: list[Detection]) -> bool:
        """Whether the flow alone may move a track in this frame."""
        if detections and not track.has_mesh:
            return False
        is_recent = track.coasted < _COASTING_FRAMES and (track.coasted + 2) * self.step < _COASTING_STEP
        return is_recent and track.staleness > 0 and not track.precise.level

    def _recover(self, track: FaceTrack, detections: list[Detection]) -> FaceTrack:
        """Look for a face whose mesh was lost, and try the mesh again there."""
        before = track.face
        expected = _as_detection(before)
        found = search_nearby(self.models, self.source, expected) + detections
        found = [one for one in found if _is_near(one, expected)]
        if not found:
            return replace(track, presence=-np.inf, unseen=track.unseen + 1)
        detection = min(found, key=lambda one: _distance(one.centre, before))
        face, presence = self._place(detection.view, 0.0)
        if presence <= _FOUND:
            face = _pull(before, detection, _PULL)
            presence = -np.inf
        return replace(
            track,
            face=face,
            presence=presence,
            unseen=0,
            staleness=0.0 if track.unseen else track.staleness,
            slip=compose(invert(before.matrix), face.matrix),
            surprise=_distance(detection.centre, before),
        )

    def _place(self, view: View, precision: float) -> tuple[Face, float]:
        """The landmarks and their logit. `precision` is the weight of the precise models."""
        points, presence = settle(self.models, self.source, view)
        rough = with_mesh_eyes(points)
        precision *= ramp(abs(rough.yaw), *_PRECISE_YAW)
        if not precision:
            return rough, presence
        view = mesh_view(rough) if presence > _FOUND else view
        points, precise_presence = locate(self.models, self.source, view, precise=True)
        precise = with_eyes(self.models, self.source, points)
        if presence < _LOST:
            return precise, precise_presence
        trust = ramp(precise_presence, *_PRECISE_PRESENCE)
        if trust < 1:  # the rough eyelids would open closed eyes
            precise = _blend(with_eyes(self.models, self.source, rough.points), precise, trust)
        return _blend(rough, precise, precision), max(presence, precise_presence)

    def _take_snapshot(self, track: FaceTrack) -> FaceTrack:
        return replace(track, snapshot=_snapshot_view(track.face).read_luma(self.source))


def _age(track: FaceTrack, amount: float) -> FaceTrack:
    """Add to a track's staleness. From 1 it returns to 0, which calls for the parser."""
    staleness = track.staleness + amount
    return replace(track, staleness=staleness if staleness < 1 else 0.0)


def _needs_precision(unit: float, is_largest: bool) -> float:
    return ramp(unit, *(_PRECISE_UNITS_LARGEST if is_largest else _PRECISE_UNITS))


def _blend(one: Face, other: Face, share: float) -> Face:
    return Face(mix(one.points, other.points, share), mix(one.eyes, other.eyes, share))


def _pull(face: Face, detection: Detection, share: float) -> Face:
    """The face moved, turned and scaled by a share of the way to a detection."""
    turn = (detection.roll - face.roll + np.pi) % (2 * np.pi) - np.pi
    linear = rotation(share * turn) * (detection.unit / face.unit) ** share
    centre = mix(face.centre, detection.centre, share)
    return transform(face, np.column_stack([linear, centre - linear @ face.centre]))


def _snapshot_view(face: Face) -> View:
    return View.square(face.centre, _SNAPSHOT_UNITS * face.unit, _SNAPSHOT_PX)


def _change(now: Array, before: Array) -> float:
    """The largest local difference between two snapshots, without the background at their borders."""
    inner = slice(_SNAPSHOT_PX // 6, -_SNAPSHOT_PX // 6)
    change = abs(fast_blur(now - before, _NOISE_SIGMA))
    return float(change[inner, inner].max() / (now[inner, inner].mean() + _BLACK))


def _feature_change(track: FaceTrack, shifted: Face, luma: Array) -> float:
    """The largest change on the features of a face that has moved to `shifted`, relative to their luma."""
    assert track.snapshot is not None
    to_snapshot = invert(_snapshot_view(track.face).matrix)
    before, now = (
        sample_at(fast_blur(image, _COVERING_SIGMA), map_points(to_snapshot, face.points[_FEATURES, :2]))
        for image, face in ((track.snapshot, track.face), (luma, shifted))
    )
    return float(abs(now - before).max() / (now.mean() + _BLACK))


def _distance(point: Array, face: Face) -> float:
    """From a point of the frame to the centre of a face, in head units."""
    return float(np.linalg.norm(point - face.centre) / face.unit)


def _as_detection(face: Face) -> Detection:
    return Detection(face.centre, face.unit, face.roll, 0.0)


def _is_near(one: Detection, expected: Detection) -> bool:
    is_same_size = 1 / _SAME_SIZE < one.unit / expected.unit < _SAME_SIZE
    return bool(is_same_size and np.linalg.norm(one.centre - expected.centre) < _REACH * expected.unit)


def _distinct(tracks: list[FaceTrack]) -> list[FaceTrack]:
    """One track for each face.

    Where faces cross, two tracks end up on the one in front, which stays with the track that expected it.
    Among new tracks, the mesh model judges which way up the face is.
    """
    kept: list[FaceTrack] = []
    for track in sorted(
        tracks,
        key=lambda one: (one.unseen, one.snapshot is None, not one.has_mesh, one.surprise, -one.presence),
    ):
        if all(_distance(track.face.centre, one.face) > _APART for one in kept):
            kept.append(track)
    kept = [track for track in kept if not any(_is_phantom(track, other) for other in kept)]
    return sorted(kept, key=lambda one: (one.is_dormant, -one.face.unit))[:MOST_FACES]


def _is_phantom(track: FaceTrack, other: FaceTrack) -> bool:
    """Whether a track is a smaller, turned face on another's chin or neck, as the models sometimes find."""
    is_near = _distance(track.face.centre, other.face) < _PHANTOM_REACH
    is_turned = np.cos(track.face.roll - other.face.roll) < _PHANTOM_COSINE
    return bool(
        is_near and is_turned and other.has_mesh and track.face.unit < _PHANTOM_SIZE * other.face.unit
    )
