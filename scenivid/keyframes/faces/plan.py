"""Finds the faces in a video's keyframes, tracks them through their shots, and lists them for the index."""

from __future__ import annotations

import hashlib
import zlib
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from fractions import Fraction
from importlib.util import find_spec
from pathlib import Path

import cv2
import numpy as np

from scenivid.engine.settings import StylizeSettings
from scenivid.imaging.geometry import Array
from scenivid.keyframe_rendering.faces import index
from scenivid.keyframe_rendering.faces.painting import composite, is_face_painted
from scenivid.keyframe_rendering.faces.pose import BLOCK, GRID, Pose, read_block, read_summary, save_poses
from scenivid.keyframes.faces.capture import FaceCapture, anticipate_speech
from scenivid.keyframes.faces.schedule import find_unpainted_turn, is_steady, schedule_keyframes
from scenivid.keyframes.frame import display_size, resize_image
from scenivid.keyframes.sampled import SampledKeyframe
from scenivid.keyframes.scan import Progress, VideoOverview, read_shot
from scenivid.keyframes.step_cache import StepCache
from scenivid.machine.openvino_import import core
from scenivid.perception import people_parser
from scenivid.perception.people import PeopleModels
from scenivid.pixels import Bitmap
from scenivid.video.digests import file_digest
from scenivid.weights.extras import FACE_LANDMARKER, YUNET
from scenivid.weights.wheel import FACES, find_extras, is_intact

_EXTRAS = (FACE_LANDMARKER.name, YUNET.name)
"""The optional models that tracking uses."""
_METHOD_VERSION = 4
"""Raise this when the poses or their rendering change, so that cached results aren't reused."""
_LEAST_UNCOVERED = 0.75  # the share of a keyframe's mesh on which the parser must see the face or hair
_GLANCE_SIZE = (256, 256)  # pixels in which the parser looks for a face
_LEAST_FACE_PX = 24  # of its output


@dataclass(eq=False)
class FacePlan:
    """The painted faces of a video, and the frames in which each is used."""

    key_times: list[float]
    read_images: Callable[[int], tuple[Bitmap, Bitmap]]
    """Reads a keyframe's frame and painting, by its number."""
    faces: list[tuple[object, ...]] = field(default_factory=list)
    """Rows of `index.PAINTED_FACE`."""
    schedule: list[tuple[float, int, int, float]] = field(default_factory=list)
    """Rows of `index.SCHEDULE`."""
    painted: set[int] = field(default_factory=set)
    """The keyframes that have one of `faces`."""
    files: list[Path] = field(default_factory=list)
    """The poses of each tracked shot."""
    turns: list[tuple[float, float]] = field(default_factory=list)
    """The results of `find_unpainted_turn`."""

    def as_entries(self) -> Iterator[tuple[str, Array]]:
        """Yield the arrays to add to the tracking index, with their names; none if no face is painted."""
        if not self.faces:
            return
        yield index.FACES_ENTRY, np.array(self.faces, index.PAINTED_FACE)
        yield index.SCHEDULE_ENTRY, np.array(sorted(self.schedule), index.SCHEDULE)
        yield index.KEY_TIMES_ENTRY, np.array(self.key_times)
        for number in sorted(self.painted):
            frame, painting = self.read_images(number)
            yield index.SOURCE_ENTRY.format(number), frame
            yield index.PAINTING_ENTRY.format(number), painting


def identify_face_models() -> str | None:
    """Return a digest of the method and the installed face models, or None. Nothing is downloaded."""
    if find_spec("openvino") is None or not is_intact(FACES):
        return None
    extras = find_extras(FACES, _EXTRAS)
    identity = _METHOD_VERSION, FACES.package, sorted(extras), file_digest(people_parser.WEIGHTS)
    return hashlib.sha256(repr(identity).encode()).hexdigest()[:8]


def describe_missing_models(keyframes: Sequence[SampledKeyframe]) -> list[str]:
    """Return a note on how to fetch the face models, if the built-in parser sees a face in a keyframe."""
    if find_spec("openvino") is None:  # no model can run
        return []
    for keyframe in keyframes:
        image = resize_image(keyframe.example.source, _GLANCE_SIZE).astype(np.float32) / np.float32(255)
        if (people_parser.people_parser(True)(image)[people_parser.FACE] > 0.5).sum() >= _LEAST_FACE_PX:
            return [
                f"painted faces stay cleaner with the face models: run `scenivid weights fetch {FACES.name}`"
            ]
    return []


def open_capture() -> FaceCapture:
    """Load the face models, which must be installed."""
    models = PeopleModels(core(), FACES.folder, find_extras(FACES, _EXTRAS))
    return FaceCapture(models, lambda image: people_parser.people_parser(True)(image))


def plan_faces(
    source: Path,
    settings: StylizeSettings,
    scan: VideoOverview,
    keyframes: Sequence[SampledKeyframe],
    cache_path: Callable[[Sequence[object]], Path],
    progress: Progress,
) -> FacePlan:
    """Track the shots whose keyframes show a face.

    Args:
        cache_path: names the file of a shot's poses, given what they depend on, which isn't the keyframes.
    """
    capture = open_capture()
    plan = FacePlan(
        [float(keyframe.sample.time) for keyframe in keyframes],
        lambda number: _read_images(keyframes[number], scan),
    )
    cache = StepCache(cache_path(["faces"]))

    def has_face(number: int) -> bool:
        frame, _ = plan.read_images(number)
        return bool(cache.get([frame], lambda: [np.array(capture.has_face(frame))])[0])

    by_shot: dict[int, list[int]] = {}
    for number, keyframe in enumerate(keyframes):
        by_shot.setdefault(keyframe.sample.shot, []).append(number)
    for shot, numbers in by_shot.items():
        if not any(map(has_face, numbers)):
            continue
        size = display_size(*keyframes[numbers[0]].size, scan.info.sample_aspect)
        if not (
            file := cache_path(
                (*scan.shot_range(shot), size, *scan.fades.identify(scan.presentation_times(shot)))
            )
        ).is_file():
            frames = read_shot(source, settings, scan, shot, size)
            save_poses(anticipate_speech(capture.record(_report(frames, scan, progress))), file)
        plan.files.append(file)
        start_s, end_s = (float(time + scan.info.start) for time in scan.shot_range(shot))
        summary = read_summary(file)
        for painted in _add_faces(plan, capture, file, summary, numbers):
            _add_schedule(plan, summary, painted, start_s, end_s)
    return plan


def _add_faces(
    plan: FacePlan, capture: FaceCapture, file: Path, summary: Array, numbers: Sequence[int]
) -> list[dict[int, int]]:
    """Add a shot's painted faces. Returns, for each person, their numbers by the rows of their poses."""
    people: dict[int, dict[int, int]] = {}
    for number in numbers:
        frame, painting = plan.read_images(number)
        is_now = abs(summary["time_s"] - plan.key_times[number]) < index.SAME_TIME_S
        for row in np.flatnonzero(is_now & summary["is_placed"]).tolist():
            pose = read_block(file, row // BLOCK)[row % BLOCK]
            if not (_is_reliable(pose, summary) and is_face_painted(painting, frame, pose.face)):
                continue
            mesh = capture.locate_painted(composite(painting, frame), pose.face)
            people.setdefault(pose.person, {})[row] = len(plan.faces)
            plan.faces.append((number, file.name, row, pose.person, mesh, zlib.crc32(painting.tobytes())))
            plan.painted.add(number)
    return list(people.values())


def _is_reliable(pose: Pose, summary: Array) -> bool:
    """Whether a keyframe's mesh can be built on. An error in it would show in every frame."""
    uncovered = GRID.at(pose.parts, pose.face.mesh).sum(1).mean() / 255
    return uncovered > _LEAST_UNCOVERED and is_steady(summary[summary["person"] == pose.person], pose.time_s)


def _add_schedule(
    plan: FacePlan, summary: Array, painted: dict[int, int], start_s: float, end_s: float
) -> None:
    """Schedule one person's painted faces in the shot between two presentation times."""
    rows = np.flatnonzero(summary["person"] == summary["person"][min(painted)])
    track = summary[rows]
    times = track["time_s"]
    # A track that begins or ends within the shot fades there.
    frame_s = np.diff(times).max(initial=0) + index.SAME_TIME_S
    track["is_placed"][[0, -1]] &= abs(times[[0, -1]] - (start_s, end_s)) <= (index.SAME_TIME_S, frame_s)
    keys = np.searchsorted(rows, list(painted)).tolist()
    for face, weights in zip(painted.values(), schedule_keyframes(track, keys).T, strict=True):
        plan.schedule += [(times[at], rows[at], face, weights[at]) for at in np.flatnonzero(weights)]
    if turn := find_unpainted_turn(track, keys):
        plan.turns.append(turn)


def _read_images(keyframe: SampledKeyframe, scan: VideoOverview) -> tuple[Bitmap, Bitmap]:
    """A keyframe's RGB frame and its premultiplied RGBA painting, with square pixels."""
    example, size = keyframe.example, display_size(*keyframe.size, scan.info.sample_aspect)
    painting = resize_image(example.painting, size)
    if painting.shape[2] == 3:
        painting = np.asarray(cv2.cvtColor(painting, cv2.COLOR_RGB2RGBA), np.uint8)
    return resize_image(example.source, size), painting


def _report(
    frames: Iterator[tuple[Fraction, Bitmap]], scan: VideoOverview, progress: Progress
) -> Iterator[tuple[float, Bitmap]]:
    for time, image in frames:
        yield float(time), image
        progress(scan.number_at(time - scan.info.start) - scan.numbers[0] + 1, len(scan.numbers))
