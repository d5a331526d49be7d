"""The first stages: scene cuts, black bars, downscaling and optical flow."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from fractions import Fraction
from typing import Any

from scenivid.imaging.planes import copy_state
from scenivid.motion.dis import Dis, Effort
from scenivid.motion.estimators import FlowEstimator
from scenivid.motion.planes import MotionAnalyser
from scenivid.stages.analyse.drawings import DrawingRates, DrawingSelector
from scenivid.stages.analyse.key_frames import IntervalSelector, TwosSelector
from scenivid.stages.backend import Backend
from scenivid.stages.frame import Frame, Part, with_state
from scenivid.stages.pipeline import Stage


@dataclass(frozen=True)
class MotionPlan:
    """Which frames the model runs on. Optical flow is estimated between those frames."""

    interval: int = 1
    """Largest distance between two of them; the others are interpolated. Above 1 it needs planes."""
    twos: bool = False
    """Whether each of them is held for two or three frames instead. It needs planes."""
    rates: DrawingRates | None = None
    """In place of both, how many frames are drawn, with inbetweens for the others. It needs planes."""

    @property
    def skips_effects(self) -> bool:
        """Whether skipped frames are made from finished ones, and are not composited."""
        return self.twos or self.rates is not None


class Analyse(Stage):
    """Prepare frames for the model, and pair them for optical flow. `EstimateFlow` must follow."""

    name = "analyse"

    def __init__(
        self,
        backend: Backend[Any],
        plan: MotionPlan | None = None,
        estimator: FlowEstimator | None = None,
        effort: Effort = Effort.BRISK,
        is_prestylized: Callable[[Fraction], bool] | None = None,
        step_motion: bool = False,
    ) -> None:
        """Without a `plan`, no flow is estimated for deflickering.

        `is_prestylized` is as in `IntervalSelector`, and `step_motion` asks for `Frame.step_motion`.
        """
        self._steps = backend.motion_analyser(Dis(), effort) if step_motion else None
        self._backend, size = backend, backend.format.inference_size
        self._motion: Any
        if plan is None:
            self._motion = None
        elif plan.twos:
            self._motion = TwosSelector(*size)
        elif plan.rates:
            self._motion = DrawingSelector(*size, plan.rates, effort)
        elif plan.interval > 1:
            self._motion = IntervalSelector(*size, plan.interval, is_prestylized)
        else:
            self._motion = backend.motion_analyser(estimator, effort)

    def __call__(self, part: Part) -> Part:
        part = self._backend.prepare(part)
        if self._steps is not None:
            part = replace(part, step_motion=self._backend.estimate_motion(part, self._steps))
        if isinstance(self._motion, IntervalSelector | TwosSelector | DrawingSelector):
            assert isinstance(part, Frame) and part.planes is not None
            has_inbetweens = isinstance(self._motion, DrawingSelector)
            is_required = part.segment.ends or (has_inbetweens and _needs_drawing(part))
            choice = self._motion.choose(part.planes, part.cut, is_required, part.source.pts[0])
            part = replace(part, choice=choice, motion=choice.motion)
            if part.skipped:
                return replace(part, rgb=None, planes=None, guide=None if has_inbetweens else part.guide)
        elif isinstance(self._motion, MotionAnalyser):
            assert isinstance(part, Frame) and part.planes is not None
            part = replace(part, pending_motion=self._motion.defer(part.planes, part.cut))
        elif self._motion is not None:
            part = replace(part, motion=self._backend.estimate_motion(part, self._motion))
        return with_state(part, self)

    def state(self) -> object:
        return _state(self._motion), _state(self._steps)

    def restore(self, state: tuple[Any, Any]) -> None:
        for analyser, saved in zip((self._motion, self._steps), state, strict=True):
            if analyser is not None:
                analyser.restore(saved)


@dataclass(eq=False)
class EstimateFlow(Stage):
    """Run DIS on the pairs of frames that `Analyse` has formed. It has no state, so it can use many cores."""

    workers: int = 1
    name: str = "analyse"

    def __call__(self, frame: Frame) -> Frame:
        if frame.pending_motion is None:
            return frame
        return replace(frame, motion=frame.pending_motion(), pending_motion=None)


def _needs_drawing(frame: Frame) -> bool:
    """An inbetween would lack its alpha channel or its flash, and would slow down a handover."""
    has_alpha = getattr(frame.source, "opacity", None) is not None
    return has_alpha or bool(frame.handover.light or frame.handover.content or frame.handover.flash)


def _state(analyser: Any) -> object:
    state = None if analyser is None else analyser.state()
    return copy_state(state) if isinstance(state, Mapping) else state
