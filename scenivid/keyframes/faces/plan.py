"""Finds the faces in a video's keyframes, tracks them through their shots, and lists them for the index."""

from __future__ import annotations

import hashlib
import zlib
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from importlib.util import find_spec
from pathlib import Path

import cv2
import numpy as np

from scenivid.engine.fingerprint import file_digest
from scenivid.engine.settings import StylizeSettings
from scenivid.imaging.geometry import Array
from scenivid.keyframes.faces.capture import FaceCapture
from scenivid.keyframes.faces.schedule import find_unpainted_turn, is_steady, schedule_keyframes
from scenivid.keyframes.frame import display_size, resize_image
from scenivid.keyframes.propagate import SampledKeyframe
from scenivid.keyframes.scan import Progress, VideoOverview
from scenivid.machine.openvino_import import core
from scenivid.perception import people_parser
from scenivid.perception.people import PeopleModels
from scenivid.pixels import Bitmap, convert_depth, interleave
from scenivid.stages.propagate.faces import index
from scenivid.stages.propagate.faces.painting import composite, is_face_painted
from scenivid.stages.propagate.faces.pose import BLOCK, GRID, Pose, read_block, read_summary, save_poses
from scenivid.video.colour_conversion import ColourConversion
from scenivid.video.open import open_video
from scenivid.weights.wheel import FACES, find_extras, is_intact

_METHOD_VERSION = 2
"""Raise this when the poses or their rendering change, so that cached results aren't reused."""
_LEAST_UNCOVERED = 0.75  # the share of a keyframe's mesh on which the parser must see the face or hair
_GLANCE_SIZE = (256, 256)  # pixels in which the parser looks for a face
_LEAST_FACE_PX = 24  # of its output


@dataclass(eq=False)
class FacePlan:
    """The painted faces of a video, and the frames in which each is used."""

    key_times: list[float]
    faces: list[tuple[object, ...]] = field(default_factory=list)
    """Rows of `index.PAINTED_FACE`."""
    schedule: list[tuple[float, int, int, float]] = field(default_factory=list)
    """Rows of `index.SCHEDULE`."""
    images: dict[str, Array] = field(default_factory=dict)
    files: list[Path] = field(default_factory=list)
    """The poses of each tracked shot."""
    turns: list[tuple[float, float]] = field(default_factory=list)
    """The results of `find_unpainted_turn`."""

    def as_entries(self) -> dict[str, Array]:
        """Return the arrays to add to the tracking index; none if no face is painted."""
        if not self.faces:
            return {}
        return self.images | {
            index.FACES_ENTRY: np.array(self.faces, index.PAINTED_FACE),
            index.SCHEDULE_ENTRY: np.array(sorted(self.schedule), index.SCHEDULE),
            index.KEY_TIMES_ENTRY: np.array(self.key_times),
        }


def identify_face_models() -> str | None:
    """Return a digest of the method and the installed face models, or None. Nothing is downloaded."""
    if find_spec("openvino") is None or not is_intact(FACES):
        return None
    identity = _METHOD_VERSION, FACES.package, sorted(find_extras(FACES)), file_digest(people_parser.WEIGHTS)
    return hashlib.sha256(repr(identity).encode()).hexdigest()[:8]


def describe_missing_models(keyframes: Sequence[SampledKeyframe]) -> list[str]:
    """Return a note on how to fetch the face models, if the built-in parser sees a face in a keyframe."""
    if find_spec("openvino") is None:  # no model can run
        return []
    for keyframe in keyframes:
        image = resize_image(keyframe.example.source, _GLANCE_SIZE).astype(np.float32) / np.float32(255)
        if (people_parser.people_parser()(image)[people_parser.FACE] > 0.5).sum() >= _LEAST_FACE_PX:
            return [
                f"painted faces stay cleaner with the face models: run `scenivid weights fetch {FACES.name}`"
            ]
    return []


def open_capture() -> FaceCapture:
    """Load the face models, which must be installed."""
    models = PeopleModels(core(), FACES.folder, find_extras(FACES))
    return FaceCapture(models, lambda image: people_parser.people_parser()(image))


def plan_faces(
    source: Path,
    settings: StylizeSettings,
    scan: VideoOverview,
    keyframes: Sequence[SampledKeyframe],
    cache_path: Callable[[int], Path],
    progress: Progress,
) -> FacePlan:
    """Track the shots whose keyframes show a face.

    Args:
        cache_path: names the file of a shot's poses. They don't depend on the keyframes.
    """
    capture = open_capture()
    plan = FacePlan([float(keyframe.sample.time) for keyframe in keyframes])
    height, width = keyframes[0].example.source.shape[:2]
    size = display_size(height, width, scan.info.sample_aspect)
    by_shot: dict[int, dict[int, tuple[Bitmap, Bitmap]]] = {}
    for number, keyframe in enumerate(keyframes):
        if capture.has_face(frame := resize_image(keyframe.example.source, size)):
            painting = resize_image(keyframe.example.painting, size)
            if painting.shape[2] == 3:
                painting = np.asarray(cv2.cvtColor(painting, cv2.COLOR_RGB2RGBA), np.uint8)
            by_shot.setdefault(keyframe.sample.shot, {})[number] = frame, painting
    for shot, images in by_shot.items():
        if not (file := cache_path(shot)).is_file():
            save_poses(capture.record(_read_shot(source, settings, scan, shot, size, progress)), file)
        plan.files.append(file)
        start_s, end_s = (float(time + scan.info.start) for time in scan.shot_range(shot))
        summary = read_summary(file)
        for painted in _add_faces(plan, capture, file, summary, images):
            _add_schedule(plan, summary, painted, start_s, end_s)
    return plan


def _add_faces(
    plan: FacePlan, capture: FaceCapture, file: Path, summary: Array, images: dict[int, tuple[Bitmap, Bitmap]]
) -> list[dict[int, int]]:
    """Add a shot's painted faces. Returns, for each person, their numbers by the rows of their poses."""
    people: dict[int, dict[int, int]] = {}
    for number, (frame, painting) in images.items():
        is_now = abs(summary["time_s"] - plan.key_times[number]) < index.SAME_TIME_S
        for row in np.flatnonzero(is_now & summary["is_placed"]).tolist():
            pose = read_block(file, row // BLOCK)[row % BLOCK]
            if not (_is_reliable(pose, summary) and is_face_painted(painting, frame, pose.face)):
                continue
            mesh = capture.locate_painted(composite(painting, frame), pose.face)
            people.setdefault(pose.person, {})[row] = len(plan.faces)
            plan.faces.append((number, file.name, row, pose.person, mesh, zlib.crc32(painting.tobytes())))
            plan.images[index.PAINTING_ENTRY.format(number)] = painting
            plan.images[index.SOURCE_ENTRY.format(number)] = frame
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


def _read_shot(
    source: Path,
    settings: StylizeSettings,
    scan: VideoOverview,
    shot: int,
    size: tuple[int, int],
    progress: Progress,
) -> Iterator[tuple[float, Bitmap]]:
    """Yield the presentation time in seconds, and the RGB image, of each frame of a shot."""
    start = scan.shot_starts[shot] if shot else settings.start
    with open_video(source, settings.decoder, start, None, settings.reading) as reader:
        conversion = ColourConversion(reader.info, lut=settings.lut)
        for clip in reader.clips(1):
            time = clip.pts[0] - scan.info.start
            if time > scan.end or scan.shot_at(time) > shot:
                return
            image = interleave(convert_depth(conversion.before(clip).array[0], np.uint8))
            yield float(clip.pts[0]), resize_image(image, size)
            progress(scan.number_at(time) - scan.numbers[0] + 1, len(scan.numbers))
