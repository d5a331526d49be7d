"""Surveys the people of a whole source before it is rendered.

The result depends only on the file and on how it is read, so excerpts, previews and workers agree.
"""

from __future__ import annotations

import logging
import time
from contextlib import closing, suppress
from math import ceil, inf
from pathlib import Path

from scenivid.anime.paints.painting import SourceFrame
from scenivid.anime.survey import FaceView, Survey, view_faces
from scenivid.engine.face_paths import tracking_size
from scenivid.engine.run_settings import RunSettings
from scenivid.engine.segments.states import load_states, save_states
from scenivid.errors import CheckpointError
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.planes import cv
from scenivid.imaging.reduced_rgb import read_rgb
from scenivid.machine import atomic
from scenivid.motion.handover import Handover
from scenivid.perception.matte import Matte, matte_planes, parser_input_size
from scenivid.perception.people import PeopleModels
from scenivid.perception.people_parser import Parser
from scenivid.perception.people_tracker import People, PeopleTracker
from scenivid.pixels import Clip
from scenivid.video.container import is_pipe
from scenivid.video.reading.reader import VideoReader
from scenivid.video.sampling import read_frames, spread_frames

_SPACING = 18
"""Frames of the source for each surveyed one, which takes about as long as rendering one."""
_LEAST_FRAMES = 8
_MOST_FRAMES = 28
"""Limits of the number of surveyed frames."""
_LEAST_SPACING = 3
"""Closer frames would add nothing, even in the shortest clip."""
_FEW_FACES = 0.25
"""The share of frames with a face up to which time is left for more, since the others take little."""
_MOST_FACES = 6
"""The largest faces of a frame that are measured, which bounds the time for a crowd."""
_FILE = "survey.states"
_log = logging.getLogger(__name__)


def can_survey(source: VideoReader) -> bool:
    """Whether a source has several frames, and can be read more than once."""
    return not is_pipe(source.info.path) and (source.info.frames or 0) > 1


class Surveyor:
    """A survey that can be interrupted. It keeps no file open between its calls, and isn't thread-safe."""

    def __init__(
        self, source: VideoReader, settings: RunSettings, models: PeopleModels, parser: Parser
    ) -> None:
        """`source` is one that `can_survey`, as in `read_frames`."""
        self._source = source
        self._settings = settings
        self._tracker = PeopleTracker(models, parser, most_faces=_MOST_FACES)
        frames = source.info.frames or 0
        count = min(max(frames // _SPACING, _LEAST_FRAMES), _MOST_FRAMES, ceil(frames / _LEAST_SPACING))
        self._indices = spread_frames(source, count)
        self._done = 0
        self._with_faces: list[int] = []
        self._has_looked_again = False
        self._views: list[FaceView] = []
        self.survey: Survey | None = None
        """The result, once there is one."""

    def advance(self, deadline: float = inf) -> Survey | None:
        """Survey more frames; return None if `time.monotonic` passes `deadline` before the last one."""
        while self.survey is None:
            if not self._read_remaining(deadline):
                return None
            if self._has_looked_again or not self._look_again():
                self.survey = Survey.of(self._views)
        return self.survey

    def finish(self, folder: Path | None) -> Survey:
        """The whole survey. A job's work folder keeps it for its workers and for `--resume`."""
        if folder is not None:
            with suppress(CheckpointError):
                stored: Survey = load_states(folder / _FILE)
                return stored
        survey = self.advance()
        assert survey is not None
        if folder is not None:
            with atomic.output_errors(folder):
                save_states(survey, folder / _FILE)
        return survey

    def _read_remaining(self, deadline: float) -> bool:
        size = tracking_size(self._source.info)
        reading, lut = self._settings.reading, self._settings.lut
        with closing(read_frames(self._source, self._indices[self._done :], size, reading, lut)) as frames:
            for index, clip in frames:
                self._report_progress()
                if views := self._view_frame(clip):
                    self._views += views
                    self._with_faces.append(index)
                self._done = self._indices.index(index) + 1
                if time.monotonic() > deadline:
                    return False
        self._done = len(self._indices)
        return True

    def _look_again(self) -> bool:
        """If few frames had a face, add their neighbours, because a single view decides little."""
        self._has_looked_again = True
        frames = self._source.info.frames or 0
        if len(self._with_faces) > _FEW_FACES * len(self._indices) or frames > _SPACING * _MOST_FRAMES:
            return False
        offset = frames // len(self._indices) // _LEAST_SPACING
        neighbours = {index + step for index in self._with_faces for step in (-offset, offset)}
        self._indices += sorted(neighbours - set(self._indices))
        return True

    def _report_progress(self) -> None:
        if len(self._indices) >= _LEAST_FRAMES and self._done % _LEAST_FRAMES == 0:
            _log.info(
                "Surveying the people in %s: %d of %d frames",
                self._source.info.path.name,
                self._done,
                len(self._indices),
                extra={"event": "survey"},
            )

    def _view_frame(self, clip: Clip) -> list[FaceView]:
        time_s = float(clip.pts[0] - self._source.info.start)
        canvas = Canvas.of(clip)
        people = self._tracker.track(People(), canvas, time_s, None, None, Handover())
        if not people.persons:
            return []
        classes = self._tracker.parser(cv.merge(list(read_rgb(clip, parser_input_size(*canvas.size)))))
        matte = Matte(*matte_planes(classes))
        return view_faces(people, SourceFrame.of(clip, canvas, matte, people), time_s)
