"""Records what the faces of a shot do, with the tracker and the parser of `--faces anime`."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from fractions import Fraction
from itertools import count

import cv2
import numpy as np

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.geometry import Array
from scenivid.keyframe_rendering.faces.pose import GRID, Pose
from scenivid.keyframe_rendering.flow import to_grey
from scenivid.keyframe_rendering.storage import index_thumbnail, rescale
from scenivid.motion.consistency import working_size
from scenivid.motion.dis import Dis, Effort
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.handover import Handover
from scenivid.perception.faces.face import Face
from scenivid.perception.faces.head import Head, regrid
from scenivid.perception.faces.landmarks import locate, mesh_view
from scenivid.perception.faces.observation import Observation
from scenivid.perception.people import PeopleModels
from scenivid.perception.people_parser import HAIR, HAT, Parser
from scenivid.perception.people_tracker import People, PeopleTracker
from scenivid.perception.person import Person
from scenivid.pixels import Bitmap, Clip

_FLOW_SIDE = 256  # pixels; the tracker refines the flow around each face
_PARTING = 0.04  # the gap between the lips, in head units, with which an opening begins
_ANTICIPATION_S = 0.6  # the longest time by which it is moved forward
_LARGEST_SHIFT = 0.2  # mean distance of a painting's mesh from the filmed one, in head units


@dataclass(frozen=True, eq=False)
class FaceCapture:
    """Runs the face models. Images are RGB with square pixels."""

    models: PeopleModels
    parser: Parser

    def has_face(self, image: Bitmap) -> bool:
        """Whether the mesh can be placed on a face, so that its shot is worth tracking."""
        return any(pose.is_placed for pose in self.record([(0.0, image)]))

    def locate_painted(self, painting: Bitmap, filmed: Face) -> Array:
        """Return the mesh of a painted face in pixels, [468, 2]; the filmed one if it isn't recognized."""
        expected = filmed.points[:, :2]
        points, presence = locate(self.models, to_canvas(painting), mesh_view(filmed), precise=True)
        points = points[: len(expected), :2]
        shift = np.linalg.norm(points - expected, axis=1).mean() / filmed.unit
        return points if presence > 0 and shift < _LARGEST_SHIFT else expected

    def record(self, frames: Iterable[tuple[float, Bitmap]]) -> Iterator[Pose]:
        """Yield the poses in a shot's frames, given with their times in seconds; distant faces first."""
        dis = Dis(Effort.ROUGH)
        tracker = PeopleTracker(self.models, self.parser)
        people = People()
        unused = count()
        numbers: dict[int, int] = {}  # by those of the tracks, which are used again
        last_grey: Bitmap | None = None
        for time_s, image in frames:
            source = to_canvas(image)
            grey = rescale(to_grey(image), working_size(*source.size, _FLOW_SIDE))
            motion = None
            if people.faces and last_grey is not None:
                motion = PlaneMotion(dis.between(grey, last_grey), np.ones(grey.shape, np.float32))
            people = tracker.track(people, source, time_s, motion, None, Handover())
            numbers = {track: numbers[track] if track in numbers else next(unused) for track in people.faces}
            for person, seen in reversed(people.with_faces):
                head = people.head(seen.track.number, source)
                yield _to_pose(time_s, numbers[seen.track.number], person, seen, head, index_thumbnail(grey))
            last_grey = grey


def anticipate_speech(poses: Iterable[Pose]) -> Iterator[Pose]:
    """Let lips part when they begin to. The tracker waits until it sees teeth or the dark between them."""
    pending: deque[Pose] = deque()
    for pose in poses:
        for index in reversed(range(len(pending) if pose.parted else 0)):
            if (earlier := pending[index]).person == pose.person:
                if earlier.parted or earlier.face.gap < _PARTING:
                    break
                pending[index] = replace(earlier, parted=True, teeth=pose.teeth)
        pending.append(pose)
        while pose.time_s - pending[0].time_s > _ANTICIPATION_S:
            yield pending.popleft()
    yield from pending


def _to_pose(
    time_s: float, number: int, person: Person, seen: Observation, head: Head, thumbnail: Bitmap
) -> Pose:
    track = seen.track
    visibility = seen.visibility
    expression = seen.expression
    # Sunglasses don't blink.
    trust = min(
        max(eye.level for eye in visibility.eyes),
        visibility.mesh.level,
        1 - person.accessories.dark_lenses.level,
    )
    planes = head.visible, head.plane(HAIR, HAT)
    parts = np.dstack([regrid(plane, head.grid.view, GRID.view, None) for plane in planes])
    return Pose(
        time_s=time_s,
        person=number,
        is_placed=track.has_mesh and visibility.form.on,
        points=track.face.points.astype(np.float32),
        lids=track.face.eyes.astype(np.float32),
        openness=1 - trust * (1 - np.minimum(expression.eyes, 1)),
        gaze=trust * expression.gaze,
        parted=expression.parted,
        teeth=expression.teeth,
        smile=expression.smile,
        frown=expression.frown,
        brightness=float(head.skin.mean()),
        parts=cv2.convertScaleAbs(parts, alpha=255),
        thumbnail=thumbnail,
    )


def to_canvas(image: Bitmap) -> Canvas:
    return Canvas.of(Clip(np.stack(cv2.split(image))[None], (Fraction(0),)))
