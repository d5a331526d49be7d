"""How fast the decisions for a shot give way during a transition; `stages.analyse.transitions` sets this."""

from __future__ import annotations

import math
from dataclasses import dataclass, replace

USUAL_INTERVAL_S = 1 / 25
"""Time between frames whose timestamps are unknown or don't advance."""
EASE_S = 0.12
"""Time in which a handover reaches its full pace, so that it begins without a jump."""
_TIME_CONSTANT_S = 0.07
"""At full pace, 97 % of an old decision is gone after a quarter of a second."""


@dataclass(frozen=True)
class Handover:
    """A frame's place in a transition. The default is that of a frame within a shot.

    It describes a state and no event, so a stage that skips frames misses nothing.
    """

    light: float = 0.0
    """The pace, 0..1, at which exposure and colours follow the current frame. A lamp sets it too."""
    content: float = 0.0
    """The same for what the image shows: its sky, its subjects and their traits."""
    settled_s: float | None = None
    """Presentation time at which the last transition since a cut came to rest in another shot."""
    flash: bool = False
    """Whether the frame is suddenly brighter. Nothing is learned from it, as the old light may return."""
    opens_bar: bool = False
    """Whether a bar has become part of the image in this frame, so that it may show a new face."""

    def with_content_since(self, elapsed_s: float) -> Handover:
        """The handover for a part of the image whose content began to change `elapsed_s` ago."""
        return replace(self, content=max(self.content, min(elapsed_s / EASE_S, 1.0)))

    def light_share(self, elapsed_s: float) -> float:
        """The share of the light that a frame replaces, `elapsed_s` after the previous one."""
        return approach_share(self.light * elapsed_s, _TIME_CONSTANT_S)

    def content_share(self, elapsed_s: float) -> float:
        """The same for decisions about the content."""
        return approach_share(self.content * elapsed_s, _TIME_CONSTANT_S)


def approach_share(elapsed_s: float, time_constant_s: float) -> float:
    """The share of the way to its target that an exponentially smoothed value covers in `elapsed_s`."""
    return -math.expm1(-elapsed_s / time_constant_s)
