"""Finds the sky, the light and the people that a run has in the frame of a preview.

A run decides the first two from all earlier frames of the shot, and its people from a survey of the whole
source. Where no run has stored them, the frames are analysed here, in the run's size and pixel format and in
slices of time. Those states are stored too.
"""

from __future__ import annotations

import time
from collections.abc import Hashable, Iterator
from dataclasses import dataclass, replace
from fractions import Fraction
from math import inf
from pathlib import Path
from typing import Any

from scenivid.anime.survey import Survey
from scenivid.effects.layers import face_models
from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.analysis.store import reuse_analysis
from scenivid.engine.build import Request, plan_on_host
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.output_size import output_shape
from scenivid.engine.people.casting import open_surveyor
from scenivid.engine.people.surveyor import Surveyor, can_survey
from scenivid.engine.plan import parses_in_bf16
from scenivid.engine.preview.cuts import find_last_cut
from scenivid.engine.preview.footage import Footage, open_analysis, open_at
from scenivid.engine.preview.shot_analyser import ShotAnalyser
from scenivid.engine.preview.shot_log import ShotLog
from scenivid.engine.resume.journal import segment_lengths
from scenivid.engine.resume.model_files import allow_face_models
from scenivid.engine.settings import StylizeSettings
from scenivid.engine.style_source import find_model_source
from scenivid.options import OPTIONS
from scenivid.perception.people import PeopleModels
from scenivid.pixels import Clip, Layout, StoredClip
from scenivid.stages.shot_state import ShotState
from scenivid.video.colour_conversion import ColourConversion
from scenivid.video.colour_tags import FULL, MATRIX_TAGS, output_tags
from scenivid.video.random_access import frame_index_at

_CHECKPOINTS = 8
"""Analyses that can be continued; each has the planes of a frame."""
_LEAD_IN_FRAMES = 6
"""Frames before a cut that are analysed too, since a shot inherits their bars and their transition."""
_SURVEYS = 4
"""Surveys of sources that stay in memory."""
_Key = tuple[Path, *tuple[Hashable, ...]]
"""Identifies a source, whose path comes first, and the settings."""


@dataclass(frozen=True, eq=False)
class _Checkpoint:
    first: int
    """The frame at which the analysis began."""
    frame: int
    """The last one that was analysed."""
    shot: ShotState
    log: ShotLog
    analyser: list[object]


class _Analysis:
    """An open reader with its analyser. It outlasts a slice, since a seek can take longer than one."""

    def __init__(
        self, source: Footage, request: Request, log: ShotLog, start: int, last: _Checkpoint | None
    ) -> None:
        """Begin at frame `start`, which is that of `last` if there is one."""
        assert request.origin is not None and request.origin.seconds is not None
        self.last = last
        self._first, self._log = (last.first, last.log) if last else (start, log)
        self._reader = open_at(source, Fraction(request.origin.seconds[start]) or None)
        self._reader.info, self._reader.size = request.origin.info, request.size
        conversion = ColourConversion(self._reader.info, lut=request.settings.lut)
        self._analyser = ShotAnalyser(replace(request, origin=self._reader))
        self._clips: Iterator[Clip | StoredClip] = (
            self._reader.stored_clips(1) if request.stored else map(conversion.before, self._reader.clips(1))
        )
        if last is not None:
            self._analyser.restore(last.analyser)
            next(self._clips)

    def advance(self, frame: int, cut: int, deadline: float) -> _Checkpoint:
        """Analyse up to `frame`. Once the frame `cut` is passed, stop at the deadline."""
        self.last = None  # after an error, it can't continue
        shot = None
        for clip in self._clips:
            analysed = self._analyser.step(clip)
            if (reached := frame_index_at(self._reader, clip.pts[0])) >= cut:
                shot = self._log.record(analysed)
            if reached >= frame or (reached > cut and time.monotonic() > deadline):
                frame = min(frame, reached)
                break
        self.last = _Checkpoint(self._first, frame, shot or ShotState(), self._log, self._analyser.state())
        return self.last

    def close(self) -> None:
        self._reader.close()


class LeadIn:
    """Finds the `ShotState` that a run has at a frame. It is not thread-safe."""

    def __init__(self, models: ModelCache, is_exact: bool = False) -> None:
        """`is_exact` is as in `ShotLog.load`."""
        self._models = models
        self._is_exact = is_exact
        self._checkpoints: dict[_Key, _Checkpoint] = {}
        """From the least to the most recently used."""
        self._analysis: _Analysis | None = None
        self._surveyors: dict[_Key, Surveyor] = {}

    def close(self) -> None:
        """Close the sources of an unfinished survey and analysis. What they have found stays."""
        for surveyor in self._surveyors.values():
            surveyor.close()
        if self._analysis is not None:
            self._analysis.close()
            self._analysis = None

    def forget_deleted(self) -> None:
        """Drop the surveys and checkpoints of the sources that no longer exist: they have face embeddings."""
        if not all(key[0].exists() for key in (*self._surveyors, *self._checkpoints)):
            self.close()
        self._surveyors = {key: one for key, one in self._surveyors.items() if key[0].exists()}
        self._checkpoints = {key: one for key, one in self._checkpoints.items() if key[0].exists()}

    def follow(
        self, source: Footage, time_s: Fraction, settings: StylizeSettings, deadline: float | None
    ) -> tuple[ShotState, float]:
        """Return the state at a frame and 1, or else an empty state and the fraction that is analysed.

        Args:
            time_s: the exact time of the frame.
            settings: those of the run, with its `start` and `size`.
            deadline: the `time.monotonic` at which to stop; None analyses nothing.
        """
        if (survey := self.survey(source, settings, deadline)) is None:
            return ShotState(), 0.0
        settings = _analysis_settings(settings, time_s)
        analysis = open_analysis(source, settings)
        request = self._request(source, analysis, settings)
        request = replace(request, shot=(unanalysed := ShotState(survey=survey)))
        plan = plan_on_host(request)
        if settings.effects.sky is None and plan.drawing is None:
            return unanalysed, 1.0
        log = ShotLog(analysis, request, plan, _load_models(settings))
        frame, key = analysis.frame_at(time_s), (source.path, analysis.name_entry(log.key))
        if (last := self._checkpoints.get(key)) and last.frame > frame:
            last = None
        with reuse_analysis(source.path):
            if shot := log.load(frame, self._is_exact):
                return replace(shot, survey=survey), 1.0
            if deadline is not None and (last is None or last.frame < frame):
                last = self._advance(source, analysis, request, log, last, frame, deadline)
        if last is None:
            return unanalysed, 0.0
        self._checkpoints.pop(key, None)
        self._checkpoints = dict([*self._checkpoints.items(), (key, last)][-_CHECKPOINTS:])
        if last.frame < frame:
            return unanalysed, (last.frame - last.first) / (frame - last.first)
        return replace(last.shot, survey=survey), 1.0

    def survey(
        self, source: Footage, settings: StylizeSettings, deadline: float | None = inf
    ) -> Survey | None:
        """The people of the whole source, as a run casts them; None if they aren't known by the deadline."""
        if source.still or (models := _load_models(settings)) is None:
            return Survey()
        analysis = open_analysis(source, settings)
        if not can_survey(analysis.reader):
            return Survey()
        request = self._request(source, analysis, settings)
        plan = plan_on_host(request)
        key = source.path, analysis.name_entry(), parses_in_bf16(settings, plan), tuple(models.files)
        if key not in self._surveyors:
            self.close()
            self._surveyors = dict([*self._surveyors.items()][1 - _SURVEYS :])
            self._surveyors[key] = open_surveyor(analysis.reader, request, plan, models)
        surveyor = self._surveyors[key]
        with reuse_analysis(source.path):
            return surveyor.survey if deadline is None else surveyor.advance(deadline)

    def _request(self, source: Footage, analysis: SourceAnalysis, settings: StylizeSettings) -> Request:
        """That of a run to MP4. Rounding decides about a doubtful sky, so the format matters."""
        reader, info = analysis.reader, analysis.reader.info
        width, height, aspect = output_shape(settings, info.shape, source.still)
        reader.size = height, width
        is_converted = source.still or ColourConversion(info, lut=settings.lut).changes
        tags = output_tags(info.color, "yuv420p")
        layout = Layout(MATRIX_TAGS[tags.matrix], tags.color_range == FULL)
        return Request(
            settings,
            reader.size,
            stored=None if is_converted or width % 2 or height % 2 or not reader.stores else layout,
            segment_lengths=segment_lengths(info.rate_hz),
            model_cache=self._models,
            origin=reader,
            pixel_aspect=float(aspect),
            still=source.still,
        )

    def _advance(
        self,
        source: Footage,
        analysis: SourceAnalysis,
        request: Request,
        log: ShotLog,
        last: _Checkpoint | None,
        frame: int,
        deadline: float,
    ) -> _Checkpoint | None:
        """Continue from `last`, or from a later cut; None if the search for that cut took all the time."""
        start = last.frame if last else analysis.frame_at(request.settings.start or Fraction(0))
        if (cut := find_last_cut(analysis.cuts, start, frame, deadline)) is None:
            return None
        if cut - _LEAD_IN_FRAMES > start:
            start, last = cut - _LEAD_IN_FRAMES, None
        if last is None or self._analysis is None or self._analysis.last is not last:
            self.close()
            self._analysis = _Analysis(source, request, log, start, last)
        last = self._analysis.advance(frame, cut, deadline)
        if last.frame == frame:
            self.close()
        return last


def _load_models(settings: StylizeSettings) -> PeopleModels | None:
    return face_models([], allow_face_models(settings), daily=True) if settings.effects.faces else None


def _analysis_settings(settings: StylizeSettings, time_s: Fraction) -> StylizeSettings:
    """Reset the options that don't affect the analysis, so that changing them doesn't repeat it."""
    defaults = {
        name: getattr(StylizeSettings, name) for name in OPTIONS if not OPTIONS[name].affects_analysis
    }
    # Their defaults would leave them to the style. Faces affect the analysis at any strength but 0.
    effects: dict[str, Any] = {"glow": 0.0, "faces": "anime" if settings.effects.faces else "keep"}
    return replace(
        settings,
        style=find_model_source(settings).style,
        start=settings.start if settings.start and settings.start <= time_s else None,
        consistency=float(settings.consistency > 0),
        carried=None,
        keep_face=None,
        character=None,
        object=None,
        **defaults | effects,
    )
