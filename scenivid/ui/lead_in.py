"""Analyses a shot up to the frame of a preview, so that the preview has the sky and the light of the result.

A run decides both from all earlier frames of the shot. They are analysed here in the run's size and pixel
format, a slice of time at a call, and each call leaves a checkpoint from which later ones continue.
"""

from __future__ import annotations

import time
from collections.abc import Hashable, Iterator
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import lru_cache
from math import ceil, floor

from scenivid.engine.build import Request, plan_on_host
from scenivid.engine.fingerprint import stat_digest
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.output_size import output_shape
from scenivid.engine.settings import StylizeSettings
from scenivid.engine.shot_analyser import ShotAnalyser
from scenivid.engine.shot_state import ShotState
from scenivid.pixels import Clip, Layout, StoredClip
from scenivid.ui.sources import CUT_HISTORY, SourceFile, cuts_between, open_at
from scenivid.video.colour_conversion import ColourConversion
from scenivid.video.colour_tags import FULL, MATRIX_TAGS, output_tags
from scenivid.video.reading.reader import VideoReader

_CHECKPOINTS = 24
"""Checkpoints that stay in memory; each has the planes of a frame."""
_CUT_SEARCH_S = 2
"""Seconds that are searched for a cut at a time, backwards. A shorter lead-in needs no search."""


@dataclass(frozen=True, eq=False)
class _Checkpoint:
    key: Hashable
    """Identifies the source and the settings."""
    began_s: Fraction
    """Where the analysis began. Times are seconds after the source's first frame."""
    time_s: Fraction
    """Of the last frame that was analysed."""
    shot: ShotState
    analyser: list[object]


class LeadIn:
    """Finds the `ShotState` that a run has at a frame. It is not thread-safe."""

    def __init__(self, models: ModelCache) -> None:
        self._models = models
        self._checkpoints: list[_Checkpoint] = []

    def follow(
        self, source: SourceFile, time_s: Fraction, settings: StylizeSettings, deadline: float | None
    ) -> tuple[ShotState, float]:
        """Return the state at a frame and 1, or else an empty state and the fraction that is analysed.

        Args:
            time_s: the exact time of the frame.
            settings: those of the run, with its `start` and `size`.
            deadline: the `time.monotonic` at which to stop; None analyses nothing.
        """
        settings = _analysis_settings(settings, time_s)
        request = Request(settings, (source.height, source.width), model_cache=self._models)
        if settings.effects.sky is None and plan_on_host(request).drawing is None:
            return ShotState(), 1.0
        key = source.path, stat_digest(source.path), settings, settings.model
        earlier = [one for one in self._checkpoints if one.key == key and one.time_s <= time_s]
        last = max(earlier, key=lambda one: one.time_s, default=None)
        if deadline is not None and (last is None or last.time_s < time_s):
            last = self._advance(source, request, key, last, time_s, deadline)
        if last is None:
            return ShotState(), 0.0
        self._checkpoints = [*(one for one in self._checkpoints if one is not last), last][-_CHECKPOINTS:]
        if last.time_s < time_s:
            return ShotState(), float((last.time_s - last.began_s) / (time_s - last.began_s))
        return last.shot, 1.0

    def _advance(
        self,
        source: SourceFile,
        request: Request,
        key: Hashable,
        last: _Checkpoint | None,
        time_s: Fraction,
        deadline: float,
    ) -> _Checkpoint | None:
        """Continue from `last`, or from a later cut; None if the search for that cut took all the time."""
        start = last.time_s if last else request.settings.start or Fraction(0)
        if (cut_s := _last_cut(source, start, time_s, deadline)) is None:
            return None
        if (before_cut := cut_s - CUT_HISTORY / Fraction(source.rate_hz)) > start:
            start = before_cut
            last = None
        with open_at(source, start or None) as reader:
            request, clips = _read_as_run(reader, request, source.still)
            analyser = ShotAnalyser(request)
            shot = ShotState()
            if last is not None:
                analyser.restore(last.analyser)
                next(clips)
            for clip in clips:
                shot = analyser.step(clip)
                reached_s = clip.pts[0] - reader.info.start
                if reached_s >= time_s or (reached_s > cut_s and time.monotonic() > deadline):
                    time_s = min(time_s, reached_s)
                    break
        return _Checkpoint(key, last.began_s if last else start, time_s, shot, analyser.state())


def _analysis_settings(settings: StylizeSettings, time_s: Fraction) -> StylizeSettings:
    """Reset the options that don't affect the analysis, so that changing them doesn't repeat it."""
    return replace(
        settings,
        style="none" if settings.style == str(settings.keyframe_cache) else settings.style,
        start=settings.start if settings.start and settings.start <= time_s else None,
        consistency=float(settings.consistency > 0),
        keyframe_cache=None,
        strength=1.0,
        ink=None,
        line_width=1.0,
        exposure=0.0,
        saturation=1.0,
        glow=0.0,
        faces="keep",
        face_strength=1.0,
        keep_face=None,
        only=None,
        mask=None,
    )


def _read_as_run(
    reader: VideoReader, request: Request, is_image: bool
) -> tuple[Request, Iterator[Clip | StoredClip]]:
    """The frames as a run to MP4 gets them. Rounding decides about a doubtful sky, so the format matters."""
    width, height, aspect = output_shape(request.settings, reader.info.shape, is_image)
    reader.size = height, width
    request = replace(request, size=reader.size, pixel_aspect=float(aspect))
    conversion = ColourConversion(reader.info)
    if is_image or conversion.changes or width % 2 or height % 2 or not reader.stores:
        return request, map(conversion.before, reader.clips(1))
    tags = output_tags(reader.info.color, "yuv420p")
    layout = Layout(MATRIX_TAGS[tags.matrix], tags.color_range == FULL)
    return replace(request, stored=layout), reader.stored_clips(1)


def _last_cut(source: SourceFile, start: Fraction, end: Fraction, deadline: float) -> Fraction | None:
    """The time of the last cut up to `end`, or else `start`; None if the deadline passes first."""
    if end - start <= _CUT_SEARCH_S:
        return start
    version = stat_digest(source.path)
    for index in reversed(range(floor(start / _CUT_SEARCH_S), ceil(end / _CUT_SEARCH_S))):
        if time.monotonic() > deadline:
            return None
        if cuts := [cut for cut in _cuts(source, version, index) if start < cut <= round(float(end), 6)]:
            return Fraction(cuts[-1])
    return start


@lru_cache(maxsize=2**16)
def _cuts(source: SourceFile, version: str, index: int) -> list[float]:
    """The cuts in one search interval. `version` only keys the cache."""
    return cuts_between(source, index * _CUT_SEARCH_S, (index + 1) * _CUT_SEARCH_S)
