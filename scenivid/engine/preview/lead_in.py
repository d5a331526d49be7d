"""Analyses a shot up to the frame of a preview, so that the preview has the sky and the light of the result.

A run decides both from all earlier frames of the shot, and its people from a survey of the whole source. The
frames are analysed here in the run's size and pixel format, in slices of time. Each slice leaves a checkpoint
from which other previews can continue.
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
from scenivid.engine.analysis import reuse_analysis
from scenivid.engine.build import Request, plan_on_host
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.output_size import output_shape
from scenivid.engine.people.casting import open_surveyor
from scenivid.engine.people.surveyor import Surveyor, can_survey
from scenivid.engine.preview.cuts import STEP_S, find_last_cut, locate_edits
from scenivid.engine.preview.footage import Footage, open_at, with_tone_map
from scenivid.engine.resume.model_files import allow_face_models
from scenivid.engine.settings import StylizeSettings
from scenivid.engine.shot_analyser import ShotAnalyser
from scenivid.engine.shot_state import ShotState
from scenivid.engine.stage_list import host_parser
from scenivid.engine.style_source import find_model_source
from scenivid.options import OPTIONS
from scenivid.pixels import Clip, Layout, StoredClip
from scenivid.video.colour_conversion import ColourConversion
from scenivid.video.colour_tags import FULL, MATRIX_TAGS, output_tags
from scenivid.video.digests import stamp_digest
from scenivid.video.reading.reader import VideoReader

_CHECKPOINTS = 24
"""Checkpoints that stay in memory; each has the planes of a frame."""
_CHECKPOINTS_PER_KEY = 16
"""Those of one source and its settings. They are spread evenly, so that scrubbing back repeats little."""
_LEAD_IN_FRAMES = 6
"""Frames before a cut that are analysed too, since a shot inherits their bars and their transition."""
_SURVEYS = 4
"""Surveys of sources that stay in memory."""
_Key = tuple[Path, *tuple[Hashable, ...]]
"""Identifies a source, whose path comes first, and the settings."""


@dataclass(frozen=True, eq=False)
class _Checkpoint:
    key: _Key
    began_s: Fraction
    """Where the analysis began. Times are seconds after the source's first frame."""
    time_s: Fraction
    """Of the last frame that was analysed."""
    shot: ShotState
    analyser: list[object]


class _Analysis:
    """An open reader with its analyser. It outlasts a slice, since a seek can take longer than one."""

    def __init__(
        self, source: Footage, request: Request, key: _Key, start: Fraction, last: _Checkpoint | None
    ) -> None:
        """Begin at `start`, which is the time of `last` if there is one."""
        self.last = last
        self.key = key
        self._began_s = last.began_s if last else start
        self._reader = open_at(source, start or None)
        request, self._clips = _read_as_run(self._reader, request, source.still)
        edits = locate_edits(source.path, request.settings)
        self._analyser = ShotAnalyser(replace(request, origin=self._reader, cut_edits=edits))
        if last is not None:
            self._analyser.restore(last.analyser)
            next(self._clips)

    def advance(self, time_s: Fraction, cut_s: Fraction, deadline: float) -> _Checkpoint:
        """Analyse up to `time_s`. Once the frame at `cut_s` is passed, stop at the deadline."""
        self.last = None  # after an error, it can't continue
        shot = ShotState()
        for clip in self._clips:
            shot = self._analyser.step(clip)
            reached_s = clip.pts[0] - self._reader.info.start
            if reached_s >= time_s or (reached_s > cut_s and time.monotonic() > deadline):
                time_s = min(time_s, reached_s)
                break
        self.last = _Checkpoint(self.key, self._began_s, time_s, shot, self._analyser.state())
        return self.last

    def close(self) -> None:
        self._reader.close()


class LeadIn:
    """Finds the `ShotState` that a run has at a frame. It is not thread-safe."""

    def __init__(self, models: ModelCache) -> None:
        self._models = models
        self._checkpoints: list[_Checkpoint] = []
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
        if self._analysis is not None and not self._analysis.key[0].exists():
            self.close()
        for key in [key for key in self._surveyors if not key[0].exists()]:
            self._surveyors.pop(key).close()
        self._checkpoints = [one for one in self._checkpoints if one.key[0].exists()]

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
        unanalysed = ShotState(survey=survey)
        request = replace(self._request(source, settings), shot=unanalysed)
        if settings.effects.sky is None and plan_on_host(request).drawing is None:
            return unanalysed, 1.0
        key = source.path, stamp_digest(source.path), settings, settings.model
        earlier = [one for one in self._checkpoints if one.key == key and one.time_s <= time_s]
        last = max(earlier, key=lambda one: one.time_s, default=None)
        if deadline is not None and (last is None or last.time_s < time_s):
            with reuse_analysis(source.path):
                last = self._advance(source, request, key, last, time_s, deadline)
        if last is None:
            return unanalysed, 0.0
        self._remember(last)
        if last.time_s < time_s:
            return unanalysed, float((last.time_s - last.began_s) / (time_s - last.began_s))
        return last.shot, 1.0

    def survey(
        self, source: Footage, settings: StylizeSettings, deadline: float | None = inf
    ) -> Survey | None:
        """The people of the whole source, as a run casts them; None if they aren't known by the deadline."""
        if source.still or not settings.effects.faces:
            return Survey()
        request = self._request(source, settings)
        if (models := face_models([], allow_face_models(request.settings), daily=True)) is None:
            return Survey()
        plan = plan_on_host(request)
        parser = host_parser(request, plan)
        key = (
            source.path,
            stamp_digest(source.path),
            settings.reading,
            settings.lut,
            parser,
            tuple(models.files),
        )
        if key not in self._surveyors:
            with open_at(source, None) as reader:
                reader.info = with_tone_map(reader.info, settings.reading.tone_map)
            if not can_survey(reader):
                return Survey()
            self.close()
            self._surveyors = dict([*self._surveyors.items()][1 - _SURVEYS :])
            self._surveyors[key] = open_surveyor(reader, request, plan, models)
        surveyor = self._surveyors[key]
        with reuse_analysis(source.path):
            return surveyor.survey if deadline is None else surveyor.advance(deadline)

    def _request(self, source: Footage, settings: StylizeSettings) -> Request:
        size = source.height, source.width
        return Request(settings, size, model_cache=self._models, still=source.still)

    def _advance(
        self,
        source: Footage,
        request: Request,
        key: _Key,
        last: _Checkpoint | None,
        time_s: Fraction,
        deadline: float,
    ) -> _Checkpoint | None:
        """Continue from `last`, or from a later cut; None if the search for that cut took all the time."""
        start = last.time_s if last else request.settings.start or Fraction(0)
        is_near = time_s - start <= STEP_S  # a search would save little
        cut_s = start if is_near else find_last_cut(source, start, time_s, deadline, request.settings)
        if cut_s is None:
            return None
        if (before_cut := cut_s - _LEAD_IN_FRAMES / Fraction(source.rate_hz)) > start:
            start = before_cut
            last = None
        if last is None or self._analysis is None or self._analysis.last is not last:
            self.close()
            self._analysis = _Analysis(source, request, key, start, last)
        last = self._analysis.advance(time_s, cut_s, deadline)
        if last.time_s == time_s:
            self.close()
        return last

    def _remember(self, used: _Checkpoint) -> None:
        """Keep a checkpoint. If its key has too many, drop the one that leaves the smallest gap."""
        kept = [*(one for one in self._checkpoints if one is not used), used]
        row = sorted((one for one in kept if one.key == used.key), key=lambda one: one.time_s)
        if len(row) > _CHECKPOINTS_PER_KEY:
            inner = (index for index in range(1, len(row) - 1) if row[index] is not used)
            kept.remove(row[min(inner, key=lambda index: row[index + 1].time_s - row[index - 1].time_s)])
        self._checkpoints = kept[-_CHECKPOINTS:]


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


def _read_as_run(
    reader: VideoReader, request: Request, is_image: bool
) -> tuple[Request, Iterator[Clip | StoredClip]]:
    """The frames as a run to MP4 gets them. Rounding decides about a doubtful sky, so the format matters."""
    width, height, aspect = output_shape(request.settings, reader.info.shape, is_image)
    reader.size = height, width
    request = replace(request, size=reader.size, pixel_aspect=float(aspect))
    info = with_tone_map(reader.info, request.settings.reading.tone_map)
    conversion = ColourConversion(info, lut=request.settings.lut)
    if is_image or conversion.changes or width % 2 or height % 2 or not reader.stores:
        return request, map(conversion.before, reader.clips(1))
    tags = output_tags(reader.info.color, "yuv420p")
    layout = Layout(MATRIX_TAGS[tags.matrix], tags.color_range == FULL)
    return replace(request, stored=layout), reader.stored_clips(1)
