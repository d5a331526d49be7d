"""The finishing stage."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from scenivid.stages.backend import Backend
from scenivid.stages.frame import Frame, with_state
from scenivid.stages.pipeline import Stage

if TYPE_CHECKING:
    from scenivid.stages.batches import Batch


@dataclass(eq=False)
class Finish(Stage):
    """Upscale stylized frames, draw their outlines, blend them with the source, and round to integers."""

    backend: Backend[Any]
    blend: float
    """Weight of the stylized frame in the result, 0 to 1; the rest is the source."""
    ink: float
    """Darkness of the outlines, 0 to 1."""
    name: str = "finish"

    def __call__(self, part: Frame | Batch) -> Frame | Batch:
        if not part.skipped:
            part = self.backend.finish(part, self.blend, self.ink)
        return with_state(part, self)
