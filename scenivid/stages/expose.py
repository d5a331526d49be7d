"""The stage that sets exposure, white balance and tone for a line-art model; see `anime.drawing`."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from scenivid.anime.drawing.exposure import Adaptation, Light, Reading, expose, meter
from scenivid.anime.drawing.tone import set_tone
from scenivid.imaging.fields import Value, split
from scenivid.imaging.planes import Plane
from scenivid.imaging.trees import map_leaves
from scenivid.perception.matte import Matte
from scenivid.stages.backend import Backend
from scenivid.stages.frame import Part, with_decided, with_state
from scenivid.stages.pipeline import Stage, Step


@dataclass(eq=False)
class Expose(Stage):
    """Give each frame the light of its shot, and make the corrected source the model's input."""

    backend: Backend[Any]
    amount: float
    layered: bool
    """Whether the frames have a matte."""
    first: tuple[Light, Light] | None = None
    """In a preview, the `ShotState.light` of the first frame."""
    automatic: bool = True
    """False keeps the filmed light."""
    workers: int = 1
    name = "expose"
    provides = "light"
    needs = ("analysis",)
    uses = ("matte", "overlays", "headroom", "persons")

    def steps(self) -> list[Step]:
        return [Step(self._meter), Step(self._adapt, ordered=True), Step(self._correct)]

    def _meter(self, part: Part) -> tuple[Part, Value, list[Reading]]:
        if part.skipped:
            return part, 0.0, []
        assert part.rgb is not None
        skin = headroom = overlays = None
        subjects: Value = 0.0
        if self.layered:
            skin, subjects, overlays = split(self.backend.upload(list(map(_stack_planes, part.mattes))))
            headroom = self.backend.upload(
                [np.full((1, 1, 1), one.face_headroom or 0, np.float32) for one in part.mattes]
            )
        underexposure = part.paints.underexposure if part.paints else None
        readings = meter(part.rgb, underexposure, self.automatic, skin, headroom, overlays)
        return part, subjects, self.backend.unstack(readings)

    def _adapt(self, metered: tuple[Part, Value, list[Reading]]) -> tuple[Part, Value]:
        part, subjects, readings = metered
        adaptation, time_s = self._state or (None, 0.0)
        if part.skipped:
            return replace(part, light=adaptation and adaptation.light), subjects
        lights = []
        follow = self._make_follower(part, readings[0].thumbnail.shape[-2:])
        frames = zip(readings, part.cuts, part.handovers, part.source.pts, strict=True)
        for index, (reading, cut, handover, pts) in enumerate(frames):
            if adaptation is None and self.first is not None:
                adaptation = self._adopt(self.first, reading)
            elif cut or adaptation is None:
                adaptation = Adaptation.begin(reading)
            elif not handover.flash:
                elapsed_s = abs(float(pts) - time_s)
                adaptation = follow(adaptation, index).update(reading, elapsed_s)
                if handover.light:
                    adaptation = adaptation.hand_over(reading, handover.light_share(elapsed_s))
            time_s = float(pts)
            lights.append(adaptation.light)
        self._state = adaptation, time_s
        part = with_decided(part, light=adaptation and (adaptation.smoothed, adaptation.target.light))
        return with_state(replace(part, light=self.backend.stack(lights)), self), subjects

    def _correct(self, lit: tuple[Part, Value]) -> Part:
        part, subjects = lit
        if self.amount and part.rgb is not None and (light := part.light):
            image = set_tone(expose(part.rgb, light, self.amount), light.levels.weaken(self.amount), subjects)
            part = self.backend.with_stylized(part, [image])
        return part

    def _make_follower(self, part: Part, size: Sequence[int]) -> Callable[[Adaptation, int], Adaptation]:
        """Return a function that moves an adaptation onto the part's frame with an index."""
        if not part.motion:
            return lambda adaptation, _: adaptation
        warp = self.backend.warper(part, size)
        entered = self.backend.unstack(self.backend.entered(part, size))
        return lambda adaptation, index: adaptation.follow(
            warp(adaptation.target.thumbnail, slice(index, index + 1)), entered[index]
        )

    def _adopt(self, first: tuple[Light, Light], reading: Reading) -> Adaptation:
        smoothed, target = (map_leaves(lambda field: self.backend.upload([field]), one) for one in first)
        return Adaptation(smoothed, replace(reading, light=target), reading.thumbnail)


def _stack_planes(matte: Matte) -> Plane:
    overlays = np.zeros_like(matte.skin) if matte.overlays is None else matte.overlays
    return np.stack([matte.skin, matte.subjects, overlays])
