"""Stores the `ShotState` of each frame that a run has passed, so that its previews need no lead-in."""

from __future__ import annotations

from collections.abc import Generator, Iterable
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.plan import Plan, parses_in_bf16
from scenivid.engine.request import Request
from scenivid.machine.compiled_cache import entry_name, file_stamp
from scenivid.stages.frame import Frame, Part
from scenivid.stages.shot_state import ShotState

if TYPE_CHECKING:
    from scenivid.perception.people import PeopleModels


class ShotLog:
    """The states of the runs that decide alike. Those of the latest run replace the earlier ones."""

    def __init__(
        self, source: SourceAnalysis, request: Request, plan: Plan, models: PeopleModels | None
    ) -> None:
        self._source = source
        self.key = entry_name(_list_decisive(source, request, plan), models and sorted(models.files))
        self._variant = entry_name(_list_slight(request, plan))
        self._last: ShotState | None = None

    @classmethod
    def for_run(cls, request: Request, plan: Plan, models: PeopleModels | None) -> ShotLog | None:
        """None if no preview can use the run's states, and for CUDA batches."""
        is_video_run = request.segment_lengths and not (request.still or request.shot.handover)
        has_own_people = not (request.lineup or request.keeps_faces)
        if not (is_video_run and has_own_people and (plan.drawing or plan.effects.sky)) or plan.tensors:
            return None
        source = request.open_analysis()
        return cls(source, request, plan, models) if source and source.is_rereadable else None

    def load(self, frame: int, is_exact: bool) -> ShotState | None:
        """The state after a frame. With `is_exact`, it must come from a run that is analysed the same way."""
        variant, shot = self._source.load(self.key, frame) or (None, None)
        return None if is_exact and variant != self._variant else shot

    def record(self, frame: Frame) -> ShotState | None:
        """Store and return the state after the next frame; None for inbetweens that begin a later pass."""
        if frame.skipped and self._last is None:
            return None
        decided = {name: value for name, value in vars(frame.decided).items() if value is not None}
        self._last = replace(self._last or ShotState(), handover=frame.handover, **decided)
        self._source.save((self._variant, self._last), self.key, self._source.index_of(frame.source.pts[0]))
        return self._last

    def record_all(self, parts: Iterable[Part]) -> Generator[Part, None, None]:
        self._last = None
        for part in parts:
            assert isinstance(part, Frame)
            self.record(part)
            yield part


def _list_decisive(source: SourceAnalysis, request: Request, plan: Plan) -> list[object]:
    """What the states depend on visibly."""
    settings, effects = request.settings, plan.effects
    sky = file_stamp(effects.sky) if isinstance(effects.sky, Path) else effects.sky
    return [
        (sorted(source.edits.items()), source.starts.frame_at(settings.start or 0)),
        (plan.format.size, request.pixel_aspect, settings.quality),
        (plan.drawing is not None, plan.layered, settings.auto_exposure),
        sky and (sky, effects.sky_seed, effects.sky_eager),
    ]


def _list_slight(request: Request, plan: Plan) -> list[object]:
    """What else `analysis_stages` and the sky depend on. The web UI doesn't wait for a lead-in for these."""
    settings = request.settings
    return [
        (plan.format, request.segment_lengths, settings.hdr, parses_in_bf16(settings, plan)),
        (replace(plan.schedule, matches_ahead=False), plan.flow, plan.effort, plan.step_motion),
        (plan.matte, plan.effects.only, plan.keeps_captions, plan.effects.faces > 0),
        (settings.keep_face, settings.character, settings.object, settings.painted_film),
    ]
