"""Following faces from frame to frame while they enter, turn away, cross and leave.

A track follows the mesh. Where that fails, as in profile, the optical flow carries the last mesh, and the
detector keeps it on the face.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, replace
from functools import cached_property

import numpy as np

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.geometry import Array, compose, invert, lerp, rotation
from scenivid.imaging.ramps import ramp
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.perception.faces.detection import FaceDetection, search_nearby
from scenivid.perception.faces.face import Face
from scenivid.perception.faces.fader import Fader
from scenivid.perception.faces.grid_flow import GridFlow
from scenivid.perception.faces.head import COARSE_GRID, FINE_GRID, HeadGrid
from scenivid.perception.faces.landmarks import advance, advance_rigidly, filter_face, mesh_view, transform
from scenivid.perception.faces.placement import FOUND, LOST, FacePlacer
from scenivid.perception.faces.snapshot import any_change, covering_change, expression_change, snapshot_view
from scenivid.perception.people import PeopleModels

MOST_FACES = 24
"""Faces that are tracked at once; the largest are chosen."""
SMALLEST_UNIT = 9.0
"""The least `Face.unit` at which a track begins: a face about 20 pixels wide."""
SEARCH_FRAMES = 10
"""Frames for which an unseen face is looked for where it was. Then it waits for `search_frame`."""
_SAME_SIZE = 1.7
"""The largest ratio between two sizes of the same face."""
_MEMORY = 40  # frames for which an unseen track is kept, so that its face comes back as the same character

_PRECISE_UNITS = (40, 48)
"""The `Face.unit` below which the precise models are dropped, and above which they run."""
_PRECISE_UNITS_LARGEST = (16, 19)  # the same for the largest face, which is worth more time
_SURE_DETECTION = 0.68  # the score from which a track begins without a mesh
_PULL = 0.25  # the share of its distance to a detection that a track without a mesh covers in a frame

_APART = 1.4  # head units between two faces that are not the same; cheek to cheek, there are more than two
_REACH = 2.2  # head units by which the flow may have missed a face
_PHANTOM_REACH = 2.5  # head units from a real face within which the models imagine others
_PHANTOM_SIZE = 0.8  # the largest ratio of their sizes
_PHANTOM_COSINE = 0.5  # of the least angle between the two

_SWITCHED = 0.3  # the `covering_change` from which a lost face may have given way to another, anywhere nearby
_STILL = 0.02  # the `any_change` that is only noise
_SETTLING = 4  # frames that the filters need to catch up with a face that has stopped moving
_COASTING_FRAMES = 2  # a moving face is measured at least in every third frame
_COASTING_STEP = 0.55  # and before a `Fader` could move this far, which matters at low frame rates
_STEADY = 0.085  # the `expression_change` from which a lid, an iris or a lip may have moved
_CLOSING = (0.06, 0.16)  # the `Face.openings` at which a slight change shuts or opens a drawn eye
_STEADY_TURN = 0.025  # radians a frame; the flow loses a faster turn on smooth skin
_REPARSE_CHANGE = 0.16  # the parser runs when `covering_change` adds up to this, as a root sum of squares
_REPARSE_TURN = 0.08  # or when a large head has turned by these radians: about a pixel of the parser's result
_REPARSE_FRAMES = 12  # or after this many frames
_REPARSE_FRAMES_WITHOUT_MESH = 5  # the same where the parser places the eyes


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
    is_precise: bool = False
    """As in the last `FacePlacement`. The rough mesh is then skipped."""
    slip: Array | None = None
    """If the head coordinates were corrected in this frame, the affine map from the new to the old ones."""
    snapshot: Array | None = None
    """The source's luma around `face` in the frame in which it was placed."""
    settling: int = 0
    """Still frames that must pass before the track is held."""
    surprise: float = 0.0
    """How far the face was from where the flow predicted it, in head units."""
    change: float = 0.0
    """The `covering_change` since the previous frame."""
    staleness: float = 0.0
    """0 in a frame in which the head is parsed; it reaches 1 when that is due again."""
    coasted: int = 0
    """Consecutive frames in which the flow alone has moved the face, which saves the models' time."""
    correction: Array | float = 0.0
    """Added to the points in each such frame, so that the flow's error is removed without a jump."""
    turn: float = 0.0
    """How fast the head turned when it was last measured, in radians a frame."""
    held: bool = False
    """Whether the face is still or the track dormant, so that nothing about it is measured again."""

    def expire(self) -> FaceTrack:
        """Have the next frame placed and parsed anew, even if it looks unchanged."""
        return replace(self, settling=_SETTLING, staleness=1.0)

    def has_reappeared(self, before: FaceTrack) -> bool:
        """Whether a face that was briefly gone is back within one frame, as after a blank frame."""
        return 0 < before.unseen < SEARCH_FRAMES and self.has_mesh and self.change > _SWITCHED

    @property
    def is_unchanged(self) -> bool:
        """Whether all that was measured in head coordinates still holds."""
        return self.held or self.coasted > 0

    @property
    def needs_parsing(self) -> bool:
        """Whether the parser must run on the head in this frame."""
        return not (self.is_unchanged or self.staleness)

    @property
    def is_dormant(self) -> bool:
        """Whether the face is no longer looked for."""
        return self.unseen >= SEARCH_FRAMES

    @property
    def has_mesh(self) -> bool:
        return self.presence >= LOST

    @property
    def grid(self) -> HeadGrid:
        """The resolution at which the head is measured."""
        return FINE_GRID if self.precise.on else COARSE_GRID


@dataclass(frozen=True, eq=False)
class FaceTracker:
    """Updates the tracks with one frame."""

    models: PeopleModels
    source: Canvas
    """The frame, with square pixels."""
    motion: PlaneMotion | None
    step: float
    """How far a `Fader` moves in this frame."""
    most_faces: int = MOST_FACES

    def follow(self, before: list[FaceTrack], detections: list[FaceDetection]) -> list[FaceTrack]:
        """The next tracks, largest first and dormant last, given the result of `search_frame`."""
        tracks = [self._move(track, detections, before) for track in before]
        tracks = [track for track in tracks if track.unseen <= _MEMORY]
        seen = [track.face for track in tracks if not track.unseen]
        new = [one for one in detections if one.unit >= SMALLEST_UNIT]
        new = [one for one in new if all(_distance(one.centre, face) > _APART for face in seen)]
        new.sort(key=lambda one: -one.unit)
        first = max((track.number + 1 for track in before), default=0)
        for number, detection in enumerate(new[: max(self.most_faces - len(seen), 1)], first):
            is_largest = not seen and _is_near(detection, new[0])
            if track := self._begin(detection, number, is_largest):
                tracks.append(track)
        return [track if track.held else self._take_snapshot(track) for track in _distinct(tracks)]

    def restart(self, track: FaceTrack, number: int, is_largest: bool) -> FaceTrack | None:
        """A new track on the same face, as after a cut; None if that wouldn't begin there."""
        fresh = self._begin(_as_detection(track.face), number, is_largest)
        return fresh and self._take_snapshot(fresh)

    @cached_property
    def _placer(self) -> FacePlacer:
        return FacePlacer(self.models, self.source)

    def _begin(self, detection: FaceDetection, number: int, is_largest: bool) -> FaceTrack | None:
        precise = Fader().follow(_needs_precision(detection.unit, is_largest), 1.0)
        placed = self._placer.place(detection.view)
        if placed.presence > LOST:
            # Once more, as the next frame will see it, or a still face would twitch.
            placed = self._placer.place(mesh_view(placed.face), precise.level)
        placed = self._placer.reconsider(detection.view, placed)
        if placed.presence > FOUND:
            return FaceTrack(
                number, placed.face, placed.presence, precise=precise, is_precise=placed.is_precise
            )
        if detection.score > _SURE_DETECTION:
            return FaceTrack(number, _pull(placed.face, detection, 1.0), precise=precise)
        return None

    def _move(self, track: FaceTrack, detections: list[FaceDetection], before: list[FaceTrack]) -> FaceTrack:
        """The track in this frame. `before` has all tracks of the previous one."""
        is_largest = track is before[0]
        neighbours = [one.face for one in before if one is not track and not one.is_dormant]
        assert track.snapshot is not None
        detections = [one for one in detections if _is_near(one, _as_detection(track.face))]
        if track.is_dormant and not detections:
            return replace(track, held=True, slip=None, unseen=track.unseen + 1)
        grid = snapshot_view(track.face)
        luma = grid.read_luma(self.source)
        still = any_change(luma, track.snapshot) < _STILL
        if still and not track.settling and not track.unseen:
            return replace(track, held=True, slip=None)
        flow = None if self.motion is None else self.motion.flow
        warp = GridFlow.of(grid, grid, flow, self.source.size).refine(luma, track.snapshot)
        shifted = advance_rigidly(track.face, warp)
        change = covering_change(luma, track.snapshot, track.face, shifted)
        is_detailed = track.has_mesh and track.precise.level > 0
        is_steady = not is_detailed or _is_steady(track, shifted, luma)
        interval = _REPARSE_FRAMES if track.has_mesh else _REPARSE_FRAMES_WITHOUT_MESH
        track = _age(track, max((change / _REPARSE_CHANGE) ** 2, 1 / interval))
        track = replace(
            track,
            held=False,
            change=change,
            slip=None,
            settling=max(track.settling - 1, 0) if still else _SETTLING,
            precise=track.precise.follow(_needs_precision(track.face.unit, is_largest), self.step),
        )
        if is_steady and self._may_coast(track, detections):
            face = shifted
            if is_detailed:
                face = advance(track.face, warp)
                face = replace(face, points=face.points + track.correction)
            unseen = track.unseen + 1 if track.unseen else 0
            return replace(track, face=face, coasted=track.coasted + 1, unseen=unseen)
        spread = track.coasted + 1 if is_steady and is_detailed else 1
        track = replace(track, coasted=0, correction=0.0)
        if track.has_mesh and (measured := self._measure(track, advance(track.face, warp), spread)):
            return measured
        return self._recover(replace(track, face=shifted, is_precise=False, turn=0.0), detections, neighbours)

    def _may_coast(self, track: FaceTrack, detections: list[FaceDetection]) -> bool:
        """Whether the flow alone may move a track in this frame."""
        if detections and not track.has_mesh:
            return False
        is_recent = track.coasted < _COASTING_FRAMES and (track.coasted + 2) * self.step < _COASTING_STEP
        return is_recent and track.staleness > 0 and track.precise.is_settled

    def _measure(self, track: FaceTrack, predicted: Face, spread: int) -> FaceTrack | None:
        """The track with new landmarks near the predicted ones; None if the mesh is lost.

        Args:
            spread: the number of frames over which they move there.
        """
        view = mesh_view(predicted)
        placed = self._placer.place_directly(view) if track.is_precise and track.precise.on else None
        placed = placed or self._placer.place(view, track.precise.level)
        placed = self._placer.reconsider(view, placed)
        if placed.presence < LOST:
            return None
        track = replace(track, presence=placed.presence, is_precise=placed.is_precise)
        face = filter_face(predicted, placed.face)
        if spread > 1:
            track = replace(track, correction=(face.points - predicted.points) / spread)
            face = replace(face, points=predicted.points + track.correction)
        turn = float(abs(face.axes - track.face.axes).max())
        if track.staleness:  # a turn moves the silhouette and the neck in head coordinates
            track = _age(track, track.precise.level * turn / _REPARSE_TURN)
        return replace(track, face=face, turn=turn, surprise=_distance(face.centre, predicted))

    def _recover(
        self, track: FaceTrack, detections: list[FaceDetection], neighbours: list[Face]
    ) -> FaceTrack:
        """Look for a face whose mesh was lost, and try the mesh again there."""
        before = track.face
        expected = _as_detection(before)
        nearby = search_nearby(self.models, self.source, expected) + detections
        found = [one for one in nearby if _is_near(one, expected)]
        if not found and track.has_mesh and track.change > _SWITCHED:
            untracked = (
                one for one in nearby if all(_distance(one.centre, face) > _REACH for face in neighbours)
            )
            found = [one for one in untracked if one.unit >= SMALLEST_UNIT and one.score > _SURE_DETECTION]
        if not found:
            return replace(track, presence=-np.inf, unseen=track.unseen + 1)
        detection = min(found, key=lambda one: _distance(one.centre, before))
        placed = self._placer.place(detection.view)
        if detections:  # only every few frames, since it rarely helps a profile
            placed = self._placer.reconsider(detection.view, placed)
        is_found = placed.presence > FOUND
        face = placed.face if is_found else _pull(before, detection, _PULL)
        return replace(
            track,
            face=face,
            presence=placed.presence if is_found else -np.inf,
            unseen=0,
            staleness=0.0 if track.unseen else track.staleness,
            slip=compose(invert(before.matrix), face.matrix),
            surprise=_distance(detection.centre, before),
        )

    def _take_snapshot(self, track: FaceTrack) -> FaceTrack:
        return replace(track, snapshot=snapshot_view(track.face).read_luma(self.source))


def _age(track: FaceTrack, amount: float) -> FaceTrack:
    """Add to a track's staleness. From 1 it returns to 0, which calls for the parser."""
    staleness = track.staleness + amount
    return replace(track, staleness=staleness if staleness < 1 else 0.0)


def _needs_precision(unit: float, is_largest: bool) -> float:
    return ramp(unit, *(_PRECISE_UNITS_LARGEST if is_largest else _PRECISE_UNITS))


def _pull(face: Face, detection: FaceDetection, share: float) -> Face:
    """The face moved, turned and scaled by a share of the way to a detection."""
    turn = (detection.roll - face.roll + np.pi) % (2 * np.pi) - np.pi
    linear = rotation(share * turn) * (detection.unit / face.unit) ** share
    centre = lerp(face.centre, detection.centre, share)
    return transform(face, np.column_stack([linear, centre - linear @ face.centre]))


def _is_steady(track: FaceTrack, shifted: Face, luma: Array) -> bool:
    """Whether a face has only moved to `shifted`, and has kept its expression since it was last measured."""
    assert track.snapshot is not None
    if any(_CLOSING[0] < opening < _CLOSING[1] for opening in track.face.openings):
        return False
    change = expression_change(luma, track.snapshot, track.face, shifted)
    return track.turn < _STEADY_TURN and change * math.sqrt(1 + track.coasted) < _STEADY


def _distance(point: Array, face: Face) -> float:
    """From a point of the frame to the centre of a face, in head units."""
    return float(np.linalg.norm(point - face.centre) / face.unit)


def _as_detection(face: Face) -> FaceDetection:
    return FaceDetection(face.centre, face.unit, face.roll, 0.0)


def is_same_size(first: float, second: float) -> bool:
    """Whether two sizes can be those of one face."""
    return bool(1 / _SAME_SIZE < first / second < _SAME_SIZE)


def _is_near(one: FaceDetection, expected: FaceDetection) -> bool:
    return is_same_size(one.unit, expected.unit) and bool(
        np.linalg.norm(one.centre - expected.centre) < _REACH * expected.unit
    )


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
