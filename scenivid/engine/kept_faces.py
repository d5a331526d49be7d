"""`--keep-face`: faces that `--faces anime` leaves undrawn.

A face is chosen in any frame, and is kept in the frames before that one too. It is therefore tracked outwards
from there, apart from the run. Previews, resumed runs and workers thus all get the same path.
"""

from __future__ import annotations

import time
from bisect import bisect_left
from collections import deque
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from fractions import Fraction
from itertools import count
from math import hypot, inf
from pathlib import Path

from scenivid.effects.layers import face_models
from scenivid.effects.scene import Scene
from scenivid.engine.face_point import FacePoint
from scenivid.errors import CheckpointError, ConfigError, InputError
from scenivid.imaging import colour
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.planes import Planes
from scenivid.machine.paths import cached_by_file
from scenivid.motion.consistency import working_size
from scenivid.motion.dis import Effort
from scenivid.motion.planes import MotionAnalyser
from scenivid.perception.faces.detection import search_frame
from scenivid.perception.faces.tracking import FaceTrack, FaceTracker
from scenivid.pixels import Clip
from scenivid.stages.analyse.cuts import CutDetector
from scenivid.video.open import open_scanned, open_video, scan_video
from scenivid.video.reading.reader import VideoReader
from scenivid.video.reading.settings import ReadSettings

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
_SAME_SIZE = 1.7
"""The largest ratio between two radii of the same face."""


@dataclass(frozen=True)
class FacePlace:
    """A circle around a face, in fractions of the frame's width and height."""

    x: float
    y: float
    radius_x: float
    radius_y: float

    @classmethod
    def of(cls, track: FaceTrack, size: tuple[int, int]) -> FacePlace:
        """`size` is the height and width of the frame in which the face is tracked."""
        height, width = size
        x, y = map(float, track.face.centre)
        radius = _RADIUS * float(track.face.unit)
        return cls(x / width, y / height, radius / width, radius / height)

    def distance(self, point: FacePlace | FacePoint) -> float:
        """From the centre, in radii."""
        return hypot((point.x - self.x) / self.radius_x, (point.y - self.y) / self.radius_y)

    def is_same_face(self, other: FacePlace) -> bool:
        return self.distance(other) < 1 and 1 / _SAME_SIZE < other.radius_y / self.radius_y < _SAME_SIZE


class FaceSearch:
    """The faces in one frame of a source, each of which can be followed through its shot."""

    def __init__(self, source: Path, time_s: Fraction, reading: ReadSettings) -> None:
        """Search the first frame that begins `time_s` or more after the source's first.

        Raises:
            CheckpointError: the face models are missing.
            InputError: the source has no such frame.
        """
        notes: list[str] = []
        if (models := face_models(notes)) is None:
            raise CheckpointError(notes[0])
        self._models = models
        self._source = source
        self._reading = reading
        self._scan = _cached_scan(source, reading)
        with self._open(time_s) as reader:
            self._info = reader.info
            self._frame = next(reader.sdr_clips(1))
        self.time_s = self._frame.pts[0] - self._info.start
        canvas = Canvas.of(self._frame)
        self._tracks = FaceTracker(models, canvas, None, 1.0).follow([], search_frame(models, canvas, 0))
        self.places = {track.number: FacePlace.of(track, canvas.size) for track in self._tracks}

    def follow(self, number: int, direction: int) -> Iterator[tuple[Fraction, FacePlace]]:
        """Yield a face's place in each later (1) or earlier (−1) frame, until a cut or until it is lost."""
        first = _flow_planes(Canvas.of(self._frame))
        flow = MotionAnalyser(first.luma.shape[0], first.luma.shape[1], "dis", Effort.BRISK)
        flow.step(first, True)
        cuts = CutDetector()
        cuts.cuts(self._frame)
        tracks = self._tracks  # the others too, so that a face that crosses it isn't taken for it
        for frames, clip in enumerate(self._frames(direction), 1):
            if cuts.cuts(clip)[0]:
                return
            canvas = Canvas.of(clip)
            tracker = FaceTracker(self._models, canvas, flow.step(_flow_planes(canvas), False), 1.0)
            tracks = tracker.follow(tracks, search_frame(self._models, canvas, frames))
            if (track := next((one for one in tracks if one.number == number), None)) is None:
                return
            yield clip.pts[0] - self._info.start, FacePlace.of(track, canvas.size)

    def _frames(self, direction: int) -> Iterator[Clip]:
        """No reader stays open between two frames, because the iterator may be left unfinished."""
        chunk_s = _CHUNK_FRAMES / self._info.rate_hz
        for index in count(min(direction, 0), direction):
            end = self.time_s + (index + 1) * chunk_s
            start = max(end - chunk_s, Fraction(0))
            if end <= 0:
                return
            try:
                with self._open(start, end - start) as reader:
                    clips = [clip for clip in reader.sdr_clips(1) if clip.pts != self._frame.pts]
            except InputError:  # the source has ended, or has damage that the run reports
                return
            while clips:
                yield clips.pop(0 if direction > 0 else -1)

    def _open(self, start: Fraction, duration: Fraction | None = None) -> VideoReader:
        if self._scan is None:
            reader = open_video(self._source, start=start or None, duration=duration, how=self._reading)
        else:
            reader = open_scanned(self._scan, start, settings=self._reading, duration=duration)
        info = reader.info
        reader.size = working_size(info.height, round(info.width * info.sample_aspect), _TRACKING_SIDE)
        return reader


class FacePath:
    """Where a chosen face is in each frame. It is tracked only as far as it is asked for; not thread-safe."""

    def __init__(self, source: Path, point: FacePoint, reading: ReadSettings) -> None:
        """Raise `ConfigError` if there is no face at the point, and `CheckpointError` without the models."""
        try:
            search = FaceSearch(source, point.time_s, reading)
        except InputError as exc:
            raise ConfigError(f"--keep-face {point}: {exc}") from exc
        distances = {number: place.distance(point) for number, place in search.places.items()}
        if min(distances.values(), default=inf) > _POINT_REACH:
            others = "; ".join(f"{place.x:.0%},{place.y:.0%}" for place in search.places.values())
            advice = (
                f"that frame has faces at {others}" if others else "add the @TIME of a frame that shows it"
            )
            raise ConfigError(f"--keep-face {point}: there is no face at that point; {advice}")
        number = min(distances, key=distances.__getitem__)
        self._places = deque([(search.time_s, search.places[number])])
        self._earlier = search.follow(number, -1)
        self._later = search.follow(number, 1)

    def reach(self, time_s: Fraction, deadline: float = inf) -> bool:
        """Track the face up to a frame; return False if `time.monotonic` passes `deadline` first."""
        while not self._places[0][0] <= time_s <= self._places[-1][0]:
            is_earlier = time_s < self._places[0][0]
            if (entry := next(self._earlier if is_earlier else self._later, None)) is None:
                break
            (self._places.appendleft if is_earlier else self._places.append)(entry)
            if time.monotonic() > deadline:
                return False
        return True

    def at(self, time_s: Fraction) -> FacePlace | None:
        """The place in the frame that begins `time_s` after the source's first; None outside the track."""
        self.reach(time_s)
        if not self._places[0][0] <= time_s <= self._places[-1][0]:
            return None
        return self._places[bisect_left(self._places, time_s, key=lambda entry: entry[0])][1]


@dataclass(frozen=True)
class KeptFaces:
    """Removes the chosen faces from the tracks of `People`. One whose path ends fades in like a new face."""

    paths: Sequence[FacePath]
    origin_s: Fraction
    """The `Scene.time_s` of the source's first frame."""

    def __call__(self, scene: Scene, tracks: list[FaceTrack]) -> list[FaceTrack]:
        kept = [place for path in self.paths if (place := path.at(scene.time_s - self.origin_s))]
        if kept:
            scene.applied("faces")  # a note that no face was found would be wrong
        return [
            one for one in tracks if not any(map(FacePlace.of(one, scene.display_size).is_same_face, kept))
        ]


_cached_scan = cached_by_file(scan_video, 2)


def _flow_planes(canvas: Canvas) -> Planes:
    height, width = (side + side % 2 for side in working_size(*canvas.size, _FLOW_SIDE))
    rgb = canvas.read(size=(height, width)).transpose(2, 0, 1).copy()
    return Planes(*colour.to_planes(rgb, colour.RGB_MATRIX, False))
