"""What all stages share: the plan of a run, and the note on a frame on which a style failed."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from fractions import Fraction

from scenivid.errors import InputError
from scenivid.motion.dis import Effort
from scenivid.pixels import Clip, Depth, Layout, Pixels, StoredClip, convert_depth
from scenivid.stages.reuse.tiles import TileGrid
from scenivid.stages.shots import ShotTracker


@dataclass(frozen=True)
class Reuse:
    """How results of earlier frames are reused; see `stages.reuse`."""

    grid: TileGrid
    tolerance: float
    """Root mean square error of a tile, in [0, 1], at which the model runs on it."""
    effort: Effort
    """Of the optical flow."""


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
    reuse: Reuse | None = None
    """None runs the model on whole frames."""


def finished(clip: Clip, pixels: Pixels, depth: Depth) -> Clip:
    """The source's clip with finished pixels, its opacity brought to their bit depth."""
    opacity = None if clip.opacity is None else convert_depth(clip.opacity, depth)
    return Clip(pixels, clip.pts, clip.durations, opacity)


def failed(clip: Clip | StoredClip, index: int, first: int, style: str, plan: Plan) -> str:
    """A note on a frame that the style failed on.

    Args:
        clip: holds the frame, at `index`.
        first: number of the clip's first frame, counted from 0.
        style: its name.

    Raises:
        InputError: instead, if the run shall stop there.
    """
    where = f"frame {first + index + 1} (at {float(clip.pts[index]):.3f} s)"
    why = f"{where}: the style {style} produced NaN or infinite values"
    if plan.on_error == "stop":
        raise InputError(
            f"{why}; --precision fp32 may help, or --on-error keep to pass such frames through unchanged"
        )
    return f"{why}: the source frame was kept"
