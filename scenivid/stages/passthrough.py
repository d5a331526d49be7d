"""The stages of a run that changes no image."""

from __future__ import annotations

from dataclasses import dataclass, replace

from scenivid.stages.formats import FrameFormat, convert_format
from scenivid.stages.frame import Frame
from scenivid.stages.pipeline import Stage
from scenivid.stages.shots import ShotTracker


@dataclass(eq=False)
class PassThrough(Stage):
    """Mark where segments begin, without looking for scene cuts, and convert frames to the output format."""

    shots: ShotTracker
    format: FrameFormat | None = None
    """None only marks the segments."""
    name: str = "finish"

    def __call__(self, frame: Frame) -> Frame:
        frame = replace(frame, segment=self.shots.edges(frame.segment.mark, self.shots.skip()))
        if self.format is None:
            return frame
        return replace(frame, result=convert_format(frame.source, self.format.depth, self.format.layout))
