"""The stages of the colour memory."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from scenivid.imaging.displacement import sample_planes
from scenivid.imaging.planes import Plane
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.stages.backend import Backend
from scenivid.stages.colour_memory.correction import find_correction
from scenivid.stages.colour_memory.history import Link, Observation, Sample, decay_since, extend_history
from scenivid.stages.colour_memory.thumbnails import apply_corrections, make_thumbnail, thumbnail_size
from scenivid.stages.frame import Frame, Part, with_state
from scenivid.stages.pipeline import Stage

NAME = "colour"


@dataclass(frozen=True)
class ColourMemoryPlan:
    """How far the colour memory reaches."""

    length_s: float
    """The result of `memory_length_s`."""
    block: int = 0
    """The frames in a block of `LookAhead`; 0 looks only back."""


class RememberColour(Stage):
    """Correct finished frames by their past, or attach that for `LookAhead`."""

    name = NAME
    provides = "corrected"
    needs = ("result",)

    def __init__(self, backend: Backend[Any], plan: ColourMemoryPlan) -> None:
        self._backend, self._plan = backend, plan
        self._size = thumbnail_size(backend.format.size)
        self._state: Observation | None = None

    def __call__(self, part: Part) -> Part:
        if part.skipped:
            return part
        assert part.result is not None
        self._backend.wait(part)
        motions = [part.tracking_motion] if isinstance(part, Frame) else part.download_motion()
        observations = tuple(self._observe(part, index, motion) for index, motion in enumerate(motions))
        if self._plan.block:
            return with_state(replace(part, observations=observations), self)
        corrections = [find_correction(one.sample, [(one.past, 1.0)]) for one in observations]
        result: Any = apply_corrections(part.result, corrections)
        return with_state(replace(part, result=result), self)

    def _observe(self, part: Part, index: int, motion: PlaneMotion | None) -> Observation:
        assert part.result is not None
        sample = Sample.of(*(make_thumbnail(clip, index, self._size) for clip in (part.source, part.result)))
        time_s, previous = float(part.source.pts[index]), self._state
        has_failed = index in part.failed
        if previous is None or motion is None or part.cuts[index] or has_failed:
            observation = Observation(sample, extend_history(None, None, sample), time_s, None)
        elif np.array_equal(sample.colours, previous.sample.colours):
            observation = replace(previous, time_s=time_s, repeats=True)
        else:
            decay = decay_since(previous, sample, time_s, self._plan.length_s)
            link = Link.of(motion, sample, previous.sample, decay)
            observation = Observation(sample, extend_history(previous.past, link, sample), time_s, link)
        self._state = None if has_failed else observation
        return observation


class DeriveStepMotion(Stage):
    """Before `Interpolate`, derive the flow between adjacent frames from their flows to the key frame.

    No state is saved, since a segment ends with a key frame.
    """

    name = "analyse"
    provides = "step motion"
    needs = ("analysis",)

    def __init__(self) -> None:
        self._previous: Plane | None = None

    def __call__(self, frame: Frame) -> Frame:
        assert frame.choice is not None
        previous, match = self._previous, frame.choice.match
        self._previous = match.flow if match and frame.skipped else None
        if match is None:
            return frame
        flow = match.flow
        if previous is not None:
            flow = flow - sample_planes(list(previous), flow - previous, flow.shape[1:])
        return replace(frame, step_motion=PlaneMotion(np.moveaxis(flow, 0, 2), match.likeness))
