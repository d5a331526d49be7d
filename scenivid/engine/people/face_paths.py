"""Tracks the faces that `--keep-face` and `--character` point at.

A face is chosen in any frame, and the choice holds in earlier frames too. It is therefore tracked outwards
from there, apart from the run. Previews, resumed runs and workers thus all get the same path.
"""

from __future__ import annotations

import logging
import time
from bisect import bisect_left
from collections import deque
from collections.abc import Callable, Container, Iterator
from dataclasses import astuple, dataclass, replace
from fractions import Fraction
from itertools import chain, pairwise
from math import hypot, inf

import numpy as np

from scenivid.effects.layers import face_models
from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.people.face_point import FacePoint
from scenivid.errors import CheckpointError, ConfigError, InputError
from scenivid.imaging import colour
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.planes import Planes
from scenivid.motion.consistency import working_size
from scenivid.motion.dis import Effort
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.planes import MotionAnalyser
from scenivid.perception.faces.appearance import Appearance
from scenivid.perception.faces.chosen_face import ChosenFace, TrackedFrame
from scenivid.perception.faces.detection import search_frame
from scenivid.perception.faces.face import Face
from scenivid.perception.faces.head import FINE_GRID, Head, parse_head
from scenivid.perception.faces.identity import Identity, Verdict
from scenivid.perception.faces.tracking import FaceTrack, FaceTracker, is_same_size
from scenivid.perception.people import PeopleModels
from scenivid.perception.people_parser import Parser, people_parser
from scenivid.perception.person import HeadPlace
from scenivid.pixels import Clip
from scenivid.stages.analyse.cuts import thumbnail
from scenivid.stages.analyse.shot_end import ShotEnd
from scenivid.video.info import VideoInfo

_TRACKING_SIDE = 1920
"""Largest long side at which faces are tracked, in pixels."""
_FLOW_SIDE = 640
"""The same for the optical flow that guides the tracker."""
_CHUNK_FRAMES = 24
"""Frames that are decoded at a time. They are held in memory, because decoders can't run backwards."""
_RADIUS = 1.4
"""Of the circle that stands for a face, in head units. The tracker takes faces this close for the same."""
_POINT_REACH = 1.5
"""Radii from a face's centre within which a point selects it, so that its hair and its chin do too."""
_SAME_PLACE = 0.35
"""Radii by which two trackers may disagree about a face."""
_LONGEST_ABSENCE_S = 1.25
"""Time for which a hidden face is looked for. The margin over a second lets the detector find it again."""
_DISSOLVE_S = 1.0
"""Time before a dissolve is noticed in which the next person may already show."""
_NEAR_S = 4
"""Time on either side of a point within which tracking doesn't delay a preview much."""
_REPORT_FRAMES = 100
"""Tracked frames between two messages, while one frame waits for them."""
_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class FacePlace:
    """A circle around a face, in fractions of the frame's width and height."""

    x: float
    y: float
    radius_x: float
    radius_y: float

    @classmethod
    def of(cls, face: Face, size: tuple[int, int]) -> FacePlace:
        """`size` is the height and width of the frame in which the face is tracked."""
        return cls.around(HeadPlace.of(face, size))

    @classmethod
    def around(cls, head: HeadPlace) -> FacePlace:
        return cls(*head.centre.tolist(), *(_RADIUS * head.unit).tolist())

    @property
    def head(self) -> HeadPlace:
        return HeadPlace(np.array([self.x, self.y]), np.array([self.radius_x, self.radius_y]) / _RADIUS)

    def distance(self, point: FacePlace | FacePoint) -> float:
        """From the centre, in radii."""
        return hypot((point.x - self.x) / self.radius_x, (point.y - self.y) / self.radius_y)

    def is_close(self, other: FacePlace) -> bool:
        """Whether the two circles overlap."""
        return self.distance(other) < 1 + other.radius_y / self.radius_y

    def is_same_face(self, other: FacePlace) -> bool:
        return self.distance(other) < 1 and is_same_size(other.radius_y, self.radius_y)


@dataclass(frozen=True)
class Sighting:
    """A chosen face in one frame."""

    time_s: Fraction
    """Seconds after the source's first frame."""
    place: FacePlace
    others: tuple[FacePlace, ...] = ()
    """The other faces, including any that is in doubt. One of them may be hiding it."""
    lost_s: Fraction | None = None
    """If the face is hidden and doesn't return, the time at which it was last seen."""
    is_hidden: bool = False
    """Whether `place` is only where the face was last seen, or lies on its way from there."""
    doubted_s: Fraction | None = None
    """If a face that may be somebody else's has appeared instead, the time at which it was last seen."""

    def is_same_face(self, face: FacePlace) -> bool:
        if self.doubted_s is not None or self.lost_s is not None:
            return False
        return self.place.is_same_face(face) and all(one.distance(face) > _SAME_PLACE for one in self.others)

    def between(self, first: Sighting, last: Sighting) -> Sighting:
        """Move a hidden face onto the straight path between two frames that show it."""
        share = float((self.time_s - first.time_s) / (last.time_s - first.time_s or 1))
        pairs = zip(astuple(first.place), astuple(last.place), strict=True)
        return replace(self, place=FacePlace(*(start + share * (end - start) for start, end in pairs)))


@dataclass(frozen=True, eq=False)
class Step:
    """One frame on the way through a shot."""

    time_s: Fraction
    frame: TrackedFrame
    motion: PlaneMotion | None
    """Leads to the frame of the previous step."""
    is_transition: bool
    """Whether a dissolve or a wipe ends here."""


class FaceSearch:
    """The faces in one frame of a source, each of which can be followed through its shot."""

    def __init__(
        self, source: SourceAnalysis, time_s: Fraction, extras: Container[str] | None = None
    ) -> None:
        """Search the frame at `time_s` after the source's first. `extras` is as in `face_models`.

        Raises:
            CheckpointError: the face models are missing.
            InputError: the source has no such frame.
        """
        notes: list[str] = []
        if (models := face_models(notes, extras)) is None:
            raise CheckpointError(notes[0])
        self._models = models
        self._source, self._info = source, source.reader.info
        self._index_of, self._cuts = source.index_of, source.cuts
        if not (clips := self._read(source.starts.window(time_s, None)[:1])):
            end = f"it ends at {source.seconds(source.starts.count):.3f} s"
            raise InputError(f"{self._info.path} has no readable frame at {float(time_s):g} s; {end}")
        self._frame = clips[0]
        self.time_s = self._frame.pts[0] - self._info.start
        canvas = Canvas.of(self._frame)
        self._tracks = FaceTracker(models, canvas, None, 1.0).follow([], search_frame(models, canvas, 0))
        self.places = {track.number: FacePlace.of(track.face, canvas.size) for track in self._tracks}

    @property
    def frame(self) -> TrackedFrame:
        """The other faces are tracked too, so that one that crosses a chosen face isn't taken for it."""
        canvas = Canvas.of(self._frame)
        return TrackedFrame(self._models, people_parser(True), canvas, self._tracks, float(self.time_s))

    def find_face(self, point: FacePoint) -> int | None:
        """The number of the face that a point selects, if any."""
        distances = {number: place.distance(point) for number, place in self.places.items()}
        is_near = min(distances.values(), default=inf) <= _POINT_REACH
        return min(distances, key=distances.__getitem__) if is_near else None

    def refuse(self, point: FacePoint) -> ConfigError:
        """The error for a point that selects nobody."""
        others = "; ".join(f"{place.x:.0%},{place.y:.0%}" for place in self.places.values())
        advice = f"that frame has faces at {others}" if others else "add the @TIME of a frame that shows it"
        return ConfigError(f"{point}: there is no face at that point; {advice}")

    def is_in_shot(self, time_s: Fraction) -> bool:
        """Whether no cut lies between this frame and the one that begins at that time."""
        first, last = sorted(self._index_of(self._info.start + one) for one in (self.time_s, time_s))
        return not self._cuts.separate(first, last)

    def read_appearance(self, number: int, models: PeopleModels, parser: Parser) -> Appearance:
        """What a face is matched to the people of the whole video by."""
        track = next(one for one in self._tracks if one.number == number)
        canvas = Canvas.of(self._frame)
        parts = parse_head(parser, canvas, track.face, FINE_GRID)
        return Appearance.read(models, Head(track.face, canvas, parts, track.grid), track.has_mesh)

    def follow(self, number: int, direction: int) -> Iterator[Sighting]:
        """Yield a face in each later (1) or earlier (−1) frame, until its shot ends or it is lost."""
        last = Sighting(self.time_s, self.places[number])
        recent: deque[Sighting] = deque()  # held back, since a dissolve is noticed late
        hidden: list[Sighting] = []
        for time_s, chosen, frame in self._track(number, direction):
            is_found = chosen.verdict is Verdict.SAME
            seen = [one for one in frame.tracks if not one.unseen and not (is_found and one is chosen.track)]
            others = _places(seen, frame.source)
            if is_found:
                now = Sighting(time_s, FacePlace.of(chosen.track.face, frame.source.size), others)
                recent += [*(one.between(last, now) for one in hidden), now]
                last, hidden = now, []
                while abs(time_s - recent[0].time_s) > _DISSOLVE_S:
                    yield recent.popleft()
                continue
            if chosen.verdict is Verdict.DISSOLVED:
                since_s = recent[0].time_s if recent else time_s
                yield from (replace(one, doubted_s=since_s) for one in (*recent, *hidden))
                yield Sighting(time_s, last.place, doubted_s=since_s)
                return
            is_doubted = chosen.verdict is not None and any(map(last.place.is_close, others))
            doubted_s = last.time_s if is_doubted else None
            hidden.append(Sighting(time_s, last.place, others, is_hidden=True, doubted_s=doubted_s))
            if abs(time_s - last.time_s) > _LONGEST_ABSENCE_S:
                break
        yield from recent
        yield from (replace(one, lost_s=last.time_s) for one in hidden)

    def _track(self, number: int, direction: int) -> Iterator[tuple[Fraction, ChosenFace, TrackedFrame]]:
        """Look for a face in each further frame of its shot."""
        track = next(one for one in self._tracks if one.number == number)
        frame = self.frame
        chosen = ChosenFace(track, Identity.of(frame.view(track)))
        chosen.find(frame)
        for step in self.walk(direction, lambda: chosen.verdict is Verdict.SAME):
            if chosen.find(step.frame) is None and step.is_transition:
                return
            yield step.time_s, chosen, step.frame

    def walk(self, direction: int, is_found: Callable[[], bool]) -> Iterator[Step]:
        """Track all faces up to a cut. Unless the wanted one `is_found`, each frame is searched in full."""
        frame = self.frame
        first = _flow_planes(frame.source)
        flow = MotionAnalyser(first.luma.shape[0], first.luma.shape[1], "dis", Effort.BRISK)
        flow.step(first, True)
        shot = ShotEnd(thumbnail(self._frame))
        pairs = pairwise(chain([self._frame], self._frames(direction)))
        for frames, (previous, clip) in enumerate(pairs, 1):
            time_s = clip.pts[0] - self._info.start
            earlier, later = sorted(self._index_of(one.pts[0]) for one in (previous, clip))
            is_cut = self._cuts.separate(earlier, later)
            ending = shot.check(thumbnail(clip), float(abs(time_s - self.time_s)), is_cut)
            if ending == "cut" or self._cuts.edits.get(later):
                return
            canvas = Canvas.of(clip)
            motion = flow.step(_flow_planes(canvas), False)
            detections = search_frame(self._models, canvas, frames if is_found() else 0)
            tracks = FaceTracker(self._models, canvas, motion, 1.0).follow(frame.tracks, detections)
            frame = replace(frame, source=canvas, tracks=tracks, time_s=float(time_s))
            yield Step(time_s, frame, motion, ending == "transition")

    def _frames(self, direction: int) -> Iterator[Clip]:
        """No reader stays open between two frames, because the iterator may be left unfinished."""
        frame = self._index_of(self._frame.pts[0])
        frames = range(frame + direction, self._source.starts.count if direction > 0 else -1, direction)
        for start in range(0, len(frames), _CHUNK_FRAMES):
            chunk = frames[start : start + _CHUNK_FRAMES][::direction]
            self._cuts.between(chunk[0] - 1, chunk[-1])  # at once, in the direction in which decoders run
            clips = self._read(chunk)
            while clips:
                yield clips.pop(0 if direction > 0 else -1)

    def _read(self, frames: range) -> list[Clip]:
        return [clip for _, clip in self._source.read(frames, tracking_size(self._info))]


class FacePath:
    """Where a chosen face is in each frame. It is tracked only as far as it is asked for; not thread-safe."""

    def __init__(
        self, source: SourceAnalysis, point: FacePoint, extras: Container[str] | None = None
    ) -> None:
        """Raise `ConfigError` if there is no face at the point, and `CheckpointError` without the models."""
        try:
            search = FaceSearch(source, point.time_s, extras)
        except InputError as exc:
            raise ConfigError(f"{point}: {exc}") from exc
        self.point = point
        self._search = search
        place, self._earlier, self._later = self._select(search)
        self.origin = Sighting(search.time_s, place)
        """The face in the frame of the point."""
        self._sightings = deque([self.origin])

    def read_appearance(self, models: PeopleModels, parser: Parser) -> Appearance:
        """As in `FaceSearch`, for the face at the point."""
        number = self._search.find_face(self.point)
        assert number is not None
        return self._search.read_appearance(number, models, parser)

    def is_in_shot(self, time_s: Fraction) -> bool:
        """Whether a frame is in the shot of the point. This tracks nothing."""
        is_tracked = self._sightings[0].time_s <= time_s <= self._sightings[-1].time_s
        return is_tracked or self._search.is_in_shot(time_s)

    def is_near(self, time_s: Fraction) -> bool:
        """Whether a frame is reached quickly."""
        return abs(time_s - self.point.time_s) <= _NEAR_S

    def reach(self, time_s: Fraction, deadline: float = inf) -> bool:
        """Track the face up to a frame; return False if `time.monotonic` passes `deadline` first."""
        sightings = self._sightings
        known = len(sightings)
        while not sightings[0].time_s <= time_s <= sightings[-1].time_s:
            is_earlier = time_s < sightings[0].time_s
            if (entry := next(self._earlier if is_earlier else self._later, None)) is None:
                break
            (sightings.appendleft if is_earlier else sightings.append)(entry)
            if (len(sightings) - known) % _REPORT_FRAMES == 0:
                _log.info(
                    "Following the face at %s: at most %.0f s of video are left",
                    self.point,
                    abs(time_s - entry.time_s),
                    extra={"event": "survey"},
                )
            if time.monotonic() > deadline:
                return False
        return True

    def at(self, time_s: Fraction) -> Sighting | None:
        """The face in the frame that begins `time_s` after the source's first; None outside the track."""
        self.reach(time_s)
        if not self._sightings[0].time_s <= time_s <= self._sightings[-1].time_s:
            return None
        return self._sightings[bisect_left(self._sightings, time_s, key=lambda one: one.time_s)]

    def describe_loss(self, time_s: Fraction) -> str | None:
        """Say so if the face is in doubt or lost in this frame, or in a nearby one at the path's end."""
        seen = self.at(time_s) or self._sightings[0 if time_s < self.point.time_s else -1]
        side = "before" if time_s < self.point.time_s else "after"
        if abs(time_s - seen.time_s) > _LONGEST_ABSENCE_S:
            return None
        if seen.doubted_s is not None:
            return f"the face may be somebody else's {side} {float(seen.doubted_s):.2f} s"
        return None if seen.lost_s is None else f"the face is out of sight {side} {float(seen.lost_s):.2f} s"

    def _select(self, search: FaceSearch) -> tuple[FacePlace, Iterator[Sighting], Iterator[Sighting]]:
        """The face at the point, and its sightings in earlier and in later frames."""
        if (number := search.find_face(self.point)) is None:
            raise search.refuse(self.point)
        return search.places[number], search.follow(number, -1), search.follow(number, 1)


def tracking_size(info: VideoInfo) -> tuple[int, int]:
    """The height and width at which faces are found apart from a run, with square pixels."""
    return working_size(info.height, round(info.width * info.sample_aspect), _TRACKING_SIDE)


def _places(tracks: list[FaceTrack], canvas: Canvas) -> tuple[FacePlace, ...]:
    return tuple(FacePlace.of(track.face, canvas.size) for track in tracks)


def _flow_planes(canvas: Canvas) -> Planes:
    height, width = (side + side % 2 for side in working_size(*canvas.size, _FLOW_SIDE))
    rgb = canvas.read(size=(height, width)).transpose(2, 0, 1).copy()
    return Planes(*colour.to_planes(rgb, colour.RGB_MATRIX, False))
