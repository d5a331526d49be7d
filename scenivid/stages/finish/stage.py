"""The finishing stage, and the stage that takes the place of all others in a run that changes no image."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Any

from scenivid.stages.backend import Backend
from scenivid.stages.formats import FrameFormat, convert_format
from scenivid.stages.frame import Frame, Part, with_state
from scenivid.stages.pipeline import Stage
from scenivid.stages.shots import ShotTracker


@dataclass(eq=False)
class Finish(Stage):
    """Upscale stylized frames, draw their outlines, blend them with the source, and round to integers."""

    backend: Backend[Any]
    blend: float
    """Weight of the stylized frame in the result, 0 to 1; the rest is the source."""
    ink: float
    """Darkness of the outlines, 0 to 1."""
    workers: int = 1
    name: str = "finish"
    provides = "result"
    needs = ("stylized",)
    uses = ("guarded", "deflickered", "drawing", "interpolated")

    def __call__(self, part: Part) -> Part:
        if not part.skipped:
            part = self.backend.finish(part, self.blend, self.ink)
        return with_state(part, self)


@dataclass(eq=False)
class PassThrough(Stage):
    """Mark where segments begin, without looking for scene cuts, and convert frames to the output format."""

    shots: ShotTracker
    format: FrameFormat | None = None
    """None only marks the segments."""
    name: str = "finish"

    def __call__(self, frame: Frame) -> Frame:
        frame = replace(frame, segment=self.shots.skip(frame.segment.mark, frame.source.pts[0]))
        if self.format is None:
            return frame
        return replace(frame, result=convert_format(frame.source, self.format.depth, self.format.layout))
