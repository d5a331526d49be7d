"""The first stage: scene cuts, black bars, downscaling and optical flow."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from fractions import Fraction
from operator import call
from typing import Any, Literal

from scenivid.imaging.planes import copy_state
from scenivid.motion.dis import Dis, Effort
from scenivid.motion.estimators import FlowEstimator
from scenivid.motion.planes import MotionAnalyser
from scenivid.stages.analyse.content import ContentReader
from scenivid.stages.analyse.drawings import DrawingRates, DrawingSelector
from scenivid.stages.analyse.frame_selection import FrameSelector, IntervalSelector, TwosSelector
from scenivid.stages.backend import Backend
from scenivid.stages.frame import Frame, Part, with_state
from scenivid.stages.pipeline import Stage, Step
from scenivid.stages.plane_backend import PlaneBackend

_Paired = tuple[Part, Callable[[], Any], Callable[[], Any]]
"""A part, with the functions that estimate its motion or choice, and its `step_motion`."""


@dataclass(frozen=True)
class Schedule:
    """Which frames the model runs on, and how the others are made. Skipping frames needs planes."""

    kind: Literal["every frame", "interpolation", "twos", "inbetweens"] = "every frame"
    interval: int = 1
    """For interpolation, the largest distance between two key frames."""
    rates: DrawingRates | None = None
    """For inbetweens."""
    matches_ahead: bool = False
    """Whether idle workers match each frame in the previous one, in case that is chosen as a drawing."""


class Analyse(Stage):
    """Prepare frames for the model, and estimate the optical flow between those on which it runs."""

    name = "analyse"
    provides = "analysis"

    def __init__(
        self,
        backend: Backend[Any],
        schedule: Schedule | None = None,
        estimator: FlowEstimator | None = None,
        effort: Effort = Effort.BRISK,
        is_prestylized: Callable[[Fraction], bool] | None = None,
        step_motion: bool = False,
        workers: int = 1,
        reader: ContentReader | None = None,
    ) -> None:
        """Without a `schedule`, no flow is estimated for deflickering.

        `is_prestylized` is as in `IntervalSelector`, and `step_motion` asks for `Frame.step_motion`.
        Without a `reader`, the choice of inbetweens disregards overlays.
        """
        self.workers = workers
        self._reader = reader if schedule and schedule.rates else None
        self._step_motion = backend.motion_analyser(Dis(), effort) if step_motion else None
        self._backend, size = backend, backend.format.inference_size
        matches_ahead = schedule and schedule.matches_ahead and workers > 1
        self._adjacent = MotionAnalyser(*size, effort=effort) if matches_ahead else None
        self._motion: Any
        if schedule is None:
            self._motion = None
        elif schedule.kind == "twos":
            self._motion = TwosSelector(*size)
        elif schedule.rates:
            self._motion = DrawingSelector(*size, schedule.rates, effort)
        elif schedule.kind == "interpolation":
            self._motion = IntervalSelector(*size, schedule.interval, is_prestylized)
        else:
            self._motion = backend.motion_analyser(estimator, effort)

    def steps(self) -> list[Step]:
        backend = self._backend
        # Batches get their cuts while they are grouped.
        shots = [Step(backend.mark_shot, ordered=True)] if isinstance(backend, PlaneBackend) else []
        ahead = [Step(self._match_ahead, ordered=True), Step(call)] if self._adjacent else []
        return [Step(backend.prepare), *shots, *ahead, Step(self._pair, ordered=True), Step(self._estimate)]

    def state(self) -> object:
        return _state(self._motion), _state(self._step_motion)

    def restore(self, state: tuple[Any, Any]) -> None:
        analysers = self._motion, self._step_motion, self._adjacent
        for analyser, saved in zip(analysers, (*state, None), strict=True):
            if analyser is not None:
                analyser.restore(saved)

    def _match_ahead(self, frame: Frame) -> Callable[[], Frame]:
        assert self._adjacent and frame.planes
        match = self._adjacent.defer_match(frame.planes, frame.cut)
        return lambda: replace(frame, adjacent=match())

    def _pair(self, part: Part) -> _Paired:
        if self._reader and isinstance(part, Frame):
            part = replace(part, content=self._reader.read(part.source))
        step_motion = self._defer(part, self._step_motion)
        motion = self._defer(part, self._motion)
        return with_state(part, self), motion, step_motion

    def _defer(self, part: Part, analyser: Any) -> Callable[[], Any]:
        """Advance an analyser, but leave DIS to the returned function where possible."""
        if not isinstance(analyser, MotionAnalyser):
            motion = analyser and self._backend.estimate_motion(part, analyser)
            return lambda: motion
        assert isinstance(part, Frame) and part.planes is not None
        if not isinstance(analyser, FrameSelector):
            return analyser.defer(part.planes, part.cut)
        required = part.segment.ends or (isinstance(analyser, DrawingSelector) and _needs_drawing(part))
        is_transition = bool(part.handover.light or part.handover.content)
        time_s = part.source.pts[0]
        duration_s = part.source.durations[0] if part.source.durations else None
        return analyser.choose(
            part.planes, part.cut, required, time_s, part.adjacent, part.content, is_transition, duration_s
        )

    def _estimate(self, paired: _Paired) -> Part:
        part, estimate, step_motion = paired
        if not (isinstance(part, Frame) and isinstance(self._motion, FrameSelector)):
            return replace(part, motion=estimate(), step_motion=step_motion())
        choice = estimate()
        part = replace(part, adjacent=None, choice=choice, motion=choice.motion, step_motion=step_motion())
        return replace(part, rgb=None, planes=None) if part.skipped else part


def _needs_drawing(frame: Frame) -> bool:
    """An inbetween would lack its alpha channel or its flash."""
    return getattr(frame.source, "opacity", None) is not None or frame.handover.flash


def _state(analyser: Any) -> object:
    state = None if analyser is None else analyser.state()
    return copy_state(state) if isinstance(state, Mapping) else state
