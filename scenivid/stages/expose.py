"""The stage that corrects exposure and white balance for a line-art model; see `imaging.drawing.exposure`."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Any

from scenivid.imaging.drawing.exposure import Adaptation, expose, meter
from scenivid.stages.backend import Backend
from scenivid.stages.frame import Part, with_state
from scenivid.stages.pipeline import Stage


@dataclass(eq=False)
class Expose(Stage):
    """Give each frame the light of its shot, and make the corrected source the model's input."""

    backend: Backend[Any]
    amount: float
    layered: bool
    """Whether the metering uses the matte."""
    name: str = "expose"

    def __call__(self, part: Part) -> Part:
        adaptation, time_s = self._state or (None, 0.0)
        if part.skipped:
            return replace(part, light=adaptation and adaptation.light)
        assert part.rgb is not None
        skin = self.backend.upload([matte.skin[None] for matte in part.mattes]) if self.layered else None
        lights = []
        for reading, cut, pts in zip(
            self.backend.unstack(meter(part.rgb, skin)), part.cuts, part.source.pts, strict=True
        ):
            if cut or adaptation is None:
                adaptation = Adaptation.begin(reading)
            else:
                adaptation = adaptation.update(reading, abs(float(pts) - time_s))
            time_s = float(pts)
            lights.append(adaptation.light)
        self._state = adaptation, time_s
        light = self.backend.stack(lights)
        exposed: Any = expose(part.rgb, light, self.amount)
        return with_state(replace(part, light=light, stylized=exposed), self)
