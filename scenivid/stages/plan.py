"""The plan of a run."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from fractions import Fraction

from scenivid.pixels import Depth, Layout
from scenivid.stages.reuse.stages import ReusePlan
from scenivid.stages.shots import ShotTracker


@dataclass(frozen=True)
class Plan:
    """What a run does to every frame, settled before the first one."""

    size: tuple[int, int]
    """Height and width of the frames."""
    small: tuple[int, int]
    """Height and width at which they are painted."""
    consistency: float
    blend: float
    """Share of the painting in the result; the rest is the source."""
    ink: float
    tile: int | None
    on_error: str
    """On a frame on which the style fails: 'stop' the run; else the source's frame is kept."""
    depth: Depth | None
    """Bit depth of the result's pixels; None where frames are passed as files store them."""
    stored: Layout | None = None
    """Layout of the result, where frames are passed as files store them; None: as RGB."""
    workers: int = 1
    """Frames that may be painted at once."""
    guard: bool = False
    """Whether the source replaces wrong paintings (`stages.stylize.guard`)."""
    shots: ShotTracker = field(default_factory=ShotTracker)
    """Finds where shots and pieces begin; not shared with other runs."""
    key_frames: int = 1
    """Distance from one painted frame to the next, at most."""
    own: Callable[[Fraction], bool] | None = None
    """Whether the frame shown at a time has a painting of its own; None where any can be painted."""
    twos: bool = False
    """Whether each drawing is held for some frames (`stages.interpolate.hold`)."""
    reuse: ReusePlan | None = None
    """None runs the model on whole frames."""
