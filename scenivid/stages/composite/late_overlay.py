"""The stage that lays transparent keyframes over a run with inbetweens."""

from __future__ import annotations

from scenivid.effects.settings import Effects
from scenivid.keyframe_rendering.renderer import KeyframeRenderer
from scenivid.stages.composite.stage import Composite, Overlay


class LateOverlay(Composite):
    """Lay the paint over drawings and inbetweens alike, so that it is never warped and changes neither."""

    name = "carry"
    provides = "gaps"
    needs = ("gaps",)

    def __init__(self, keyframes: KeyframeRenderer, opacity: float, workers: int) -> None:
        super().__init__(Effects(), 1.0, overlay=Overlay(keyframes, opacity, alone=False), workers=workers)
