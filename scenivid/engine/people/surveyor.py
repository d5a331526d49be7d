"""Surveys the people of a whole source before it is rendered.

The result depends only on the file and on how it is read, so excerpts, previews and workers agree.
"""

from __future__ import annotations

import logging
import time
from collections.abc import Generator, Mapping, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass, field, replace
from functools import partial
from math import ceil, inf
from pathlib import Path

from scenivid.anime.paints.painting import SourceFrame
from scenivid.anime.survey import FaceView, Survey, find_people, view_faces
from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.people.face_paths import tracking_size
from scenivid.engine.people.stored_survey import Origin, StoredSurvey
from scenivid.engine.resume.states import load_states, save_states
from scenivid.errors import CheckpointError
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.reduced_rgb import read_rgb
from scenivid.imaging.resampling import resize
from scenivid.machine import atomic
from scenivid.machine.cores import available_cores
from scenivid.motion.handover import Handover
from scenivid.perception.faces.appearance import Appearance
from scenivid.perception.faces.detection import search_frame
from scenivid.perception.faces.face import Face
from scenivid.perception.labels.labeller import Labeller, Labels
from scenivid.perception.matte import Matte, matte_planes, parser_input_size
from scenivid.perception.overlays import OverlayNetwork
from scenivid.perception.people import PeopleModels
from scenivid.perception.people_parser import Parser
from scenivid.perception.people_tracker import People, PeopleTracker
from scenivid.perception.scene_layers import PATCH
from scenivid.perception.scene_map import SceneMap
from scenivid.perception.scene_model import SceneModel
from scenivid.pixels import Clip
from scenivid.stages.analyse.content import ContentReader
from scenivid.stages.overlays.tracking import track_overlays
from scenivid.stages.pipeline import parallel_map
from scenivid.video.container import is_pipe
from scenivid.video.reading.reader import VideoReader
from scenivid.video.sampling import spread_frames

_SPACING = 18
"""Frames of the source for each surveyed one, which takes about as long as rendering one."""
_LEAST_FRAMES = 8
_MOST_FRAMES = 28
"""Limits of the number of surveyed frames."""
_LEAST_SPACING = 3
"""Closer frames would add nothing, even in the shortest clip."""
_MOST_FACES = 6
"""The largest faces of a frame that are measured, which bounds the time for a crowd."""
_CLOSE_UP = 0.005
_SCENE_SCALE = 0.7
"""A square of one head unit, as a share of the frame, from which the scene model's input shrinks by this
factor. That halves its time. A smaller head would lose its hair, and get the background's colour."""
_MOST_THREADS = 4
"""Each network takes one image at a time, so more threads would only wait."""
_FILE = "survey.states"
_log = logging.getLogger(__name__)


@dataclass(frozen=True, eq=False)
class _Found:
    """What a surveyed frame shows."""

    views: Sequence[FaceView] = ()
    scene: SceneMap | None = None
    faces: Mapping[Appearance, Face] = field(default_factory=dict)
    """The landmarks of the views that have any."""


_SampledFrame = tuple[int, Clip, _Found | None]


def can_survey(source: VideoReader) -> bool:
    """Whether a source has several frames, and can be read more than once."""
    return not is_pipe(source.info.path) and (source.info.frames or 0) > 1


class Surveyor:
    """A survey that can be interrupted. It reads its source once, and isn't thread-safe."""

    def __init__(
        self,
        source: SourceAnalysis,
        models: PeopleModels,
        parser: Parser,
        overlay_network: OverlayNetwork,
        scene_model: SceneModel | None = None,
        allow_bf16: bool = False,
    ) -> None:
        """`source` is a single image or one that `can_survey`. `allow_bf16` is that of the networks."""
        self._source, self._info = source, source.reader.info
        self._stored = StoredSurvey(source, models, (allow_bf16, scene_model is not None))
        self._overlay_network = overlay_network
        self._scene_model = scene_model
        self._tracker = PeopleTracker(models, parser, most_faces=_MOST_FACES)
        frames = self._info.frames or 0
        count = min(max(frames // _SPACING, _LEAST_FRAMES), _MOST_FRAMES, ceil(frames / _LEAST_SPACING))
        self._indices = spread_frames(source.reader, count)
        offset = frames // count // _LEAST_SPACING if frames <= _SPACING * _MOST_FRAMES else 0
        self._second_looks = {index + offset for index in self._indices} - set(self._indices)
        """Frames that are surveyed only if faces have just appeared, because a single view decides little."""
        self._remaining = sorted({*self._indices, *self._second_looks})
        self._had_faces = False
        self._is_new = False
        """Whether the last of `_indices` was the first with faces after one without."""
        self._frames: Generator[_SampledFrame, None, None] | None = None
        self._views: list[FaceView] = []
        self._origins: dict[Appearance, Origin] = {}
        self._scenes: list[tuple[float, Plane, Plane | None]] = []
        self.survey: Survey | None = None
        """The result, once there is one."""

    def advance(self, deadline: float = inf) -> Survey | None:
        """Survey more frames; return None if `time.monotonic` passes `deadline` before the last one.

        The source then stays open until the next call, or until `close`.
        """
        if self.survey is None and self._frames is None:
            self.survey = self._stored.load()
        if self.survey is None and self._survey_frames(deadline):
            self.survey = replace(Survey.of(self._views), scenes=tuple(self._scenes))
            self._stored.save(self.survey, self._origins)
        return self.survey

    def close(self) -> None:
        """Close the source. A later `advance` opens it again."""
        if self._frames is not None:
            self._frames.close()
            self._frames = None

    def finish(self, folder: Path | None, key: bytes) -> Survey:
        """The whole survey. A job's work folder keeps it for its workers and for `--resume`."""
        if folder is not None:
            with suppress(CheckpointError):
                stored: Survey = load_states(folder / _FILE, key)
                return stored
        with closing(self):
            survey = self.advance()
        assert survey is not None
        if folder is not None:
            with atomic.output_errors(folder):
                save_states(survey, folder / _FILE, key)
        return survey

    def list_people(self, file: Path, key: bytes) -> list[list[FaceView]]:
        """The views of each person. `file` caches them, encrypted with `key`, and may vanish at any time."""
        with suppress(CheckpointError):
            return list(load_states(file, key))
        with closing(self):
            self._survey_frames(inf)
        people = find_people(self._views)
        with suppress(OSError):
            file.parent.mkdir(exist_ok=True)
            with atomic.replacing(file) as part:
                save_states(people, part, key)
        return people

    def _survey_frames(self, deadline: float) -> bool:
        """Return whether the last frame was reached by the deadline."""
        frames, self._frames = self._frames or self._view_frames(), None  # after an error, it can't continue
        for index, clip, found in frames:
            self._add_frame(index, clip, found)
            self._remaining = [later for later in self._remaining if later > index]
            if self._remaining and time.monotonic() > deadline:
                self._frames = frames
                return False
        self._report_progress(len(self._indices))
        return True

    def _view_frames(self) -> Generator[_SampledFrame, None, None]:
        """View the remaining frames on all cores, except for the second looks."""

        def view(numbered: tuple[int, Clip]) -> _SampledFrame:
            index, clip = numbered
            return index, clip, None if index in self._second_looks else self._view_frame(clip)

        with closing(self._source.read(self._remaining, tracking_size(self._info))) as clips:
            yield from parallel_map(view, clips, min(available_cores(), _MOST_THREADS))

    def _add_frame(self, index: int, clip: Clip, found: _Found | None) -> None:
        if found is None:
            found = self._view_frame(clip) if self._is_new else _Found()
        else:
            if (done := self._indices.index(index)) % _LEAST_FRAMES == 0:
                self._report_progress(done)
            self._is_new = bool(found.views) and not self._had_faces
            self._had_faces = bool(found.views)
        self._views += found.views
        self._origins |= {appearance: (index, face) for appearance, face in found.faces.items()}
        if found.scene:
            self._scenes.append((float(clip.pts[0]), found.scene.classes, found.scene.observed_sky))

    def _report_progress(self, done: int) -> None:
        if len(self._indices) >= _LEAST_FRAMES:
            _log.info(
                "Surveying the people in %s: %d of %d frames",
                self._info.path.name,
                done,
                len(self._indices),
                extra={"event": "survey"},
            )

    def _view_frame(self, clip: Clip) -> _Found:
        time_s = float(clip.pts[0] - self._info.start)
        canvas = Canvas.of(clip)
        if not (detections := search_frame(self._tracker.models, canvas, 0)):
            return _Found()
        height, width = size = parser_input_size(*canvas.size)
        content = ContentReader(canvas.size, self._overlay_network).read(clip)
        overlays = track_overlays(None, content.luma, content.overlays, None).mark((height // 2, width // 2))
        people = self._tracker.track(People(), canvas, time_s, None, None, Handover(), overlays, detections)
        if not people.persons:
            return _Found()
        classes = self._tracker.parser(cv.merge(list(read_rgb(clip, size))))
        model = self._scene_model
        if model and min(one.place.unit.prod() for one in people.persons) > _CLOSE_UP:
            model = partial(_look_coarsely, model)
        scene = model and SceneMap.observe(model, clip, classes.shape[1:])
        if scene:
            classes = scene.overrule(classes)
        parsed = replace(Matte(*matte_planes(classes)), overlays=overlays, scene=scene)
        _, matte = Labeller().label(Labels(), people, canvas, parsed, None)
        assert matte is not None
        frame = SourceFrame.of(clip, canvas, matte)
        views = view_faces(self._tracker.models, people, frame, time_s)
        faces = {person.place: seen.track.face for person, seen in people.with_faces}
        meshes = {one.appearance: faces[one.place] for one in views if one.appearance.pattern is not None}
        return _Found(views, scene, meshes)


def _look_coarsely(model: SceneModel, rgb: Plane) -> Plane:
    return model(resize(rgb, tuple(PATCH * ceil(_SCENE_SCALE * side / PATCH) for side in rgb.shape[:2])))
