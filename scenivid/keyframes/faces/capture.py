"""Records what the faces of a shot do, with the tracker and the parser of `--faces anime`."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from fractions import Fraction
from itertools import count

import cv2
import numpy as np

from scenivid.effects.people.character import Observation, observe
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.geometry import Array
from scenivid.motion.consistency import working_size
from scenivid.motion.dis import Dis, Effort
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.perception.faces.detection import search_frame
from scenivid.perception.faces.expression import Expression, measure_expression
from scenivid.perception.faces.face import Face
from scenivid.perception.faces.fader import HANDOVER_S
from scenivid.perception.faces.head import Head, parse_head, regrid
from scenivid.perception.faces.landmarks import locate, mesh_view
from scenivid.perception.faces.tracking import FaceTrack, FaceTracker
from scenivid.perception.faces.traits import FaceTraits, update_traits
from scenivid.perception.people import PeopleModels
from scenivid.perception.people_parser import HAIR, HAT, Parser
from scenivid.pixels import Bitmap, Clip
from scenivid.stages.propagate.faces.pose import GRID, Pose
from scenivid.stages.propagate.flow import to_grey
from scenivid.stages.propagate.storage import index_thumbnail, rescale

_FLOW_SIDE = 256  # pixels; the tracker refines the flow around each face
_LARGEST_SHIFT = 0.2  # mean distance of a painting's mesh from the filmed one, in head units


@dataclass(frozen=True, eq=False)
class _Person:
    """What is carried from one frame of a track to the next."""

    number: int
    seen: Observation
    traits: FaceTraits
    expression: Expression
    is_known: bool
    """Whether the traits were measured at trusted landmarks."""


@dataclass(frozen=True, eq=False)
class FaceCapture:
    """Runs the face models. Images are RGB with square pixels."""

    models: PeopleModels
    parser: Parser

    def has_face(self, image: Bitmap) -> bool:
        return bool(search_frame(self.models, to_canvas(image), 0))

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
        numbers = count()
        tracks: list[FaceTrack] = []
        people: dict[int, _Person] = {}
        last_grey: Bitmap | None = None
        last_s = -np.inf
        for index, (time_s, image) in enumerate(frames):
            source = to_canvas(image)
            grey = rescale(to_grey(image), working_size(*source.size, _FLOW_SIDE))
            motion = None
            if tracks and last_grey is not None:
                motion = PlaneMotion(dis.between(grey, last_grey), np.ones(grey.shape, np.float32))
            step = min((time_s - last_s) / HANDOVER_S, 1.0)
            detections = search_frame(self.models, source, index)
            tracks = FaceTracker(self.models, source, motion, step).follow(tracks, detections)
            earlier = people
            people = {}
            for track in reversed(tracks):
                person, head = self._update(earlier.get(track.number), track, source, step, numbers)
                people[track.number] = person
                yield _to_pose(time_s, person, track, head, index_thumbnail(grey))
            last_grey = grey
            last_s = time_s

    def _update(
        self, before: _Person | None, track: FaceTrack, source: Canvas, step: float, numbers: Iterator[int]
    ) -> tuple[_Person, Head]:
        parts = parse_head(self.parser, source, track.face, track.grid) if track.needs_parsing else None
        seen, head = observe(before.seen if before else None, track, parts, source, step)
        is_placed = seen.visibility.form.on
        if before and (track.is_unchanged or not is_placed):
            return _Person(before.number, seen, before.traits, before.expression, before.is_known), head
        known = before if before and before.is_known else None
        traits = update_traits(known.traits if known else None, head)
        expression = measure_expression(head, traits, known.expression if known else None, track.is_precise)
        return _Person(before.number if before else next(numbers), seen, traits, expression, is_placed), head


def _to_pose(time_s: float, person: _Person, track: FaceTrack, head: Head, thumbnail: Bitmap) -> Pose:
    visibility = person.seen.visibility
    expression = person.expression
    trust = max(eye.level for eye in visibility.eyes)  # sunglasses don't blink
    planes = head.visible, head.plane(HAIR, HAT)
    parts = np.dstack([regrid(plane, head.grid.view, GRID.view, None) for plane in planes])
    return Pose(
        time_s=time_s,
        person=person.number,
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
