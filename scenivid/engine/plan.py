"""What `--quality` changes in a run. The output size of a draft is in `StylizeSettings`."""

from __future__ import annotations

from dataclasses import replace

from scenivid.engine.settings import StylizeSettings
from scenivid.motion.dis import Effort
from scenivid.stages.finish.planes import size_for_inference
from scenivid.stages.reuse.stages import ReusePlan
from scenivid.stages.reuse.tiles import TileGrid

_DRAFT_SIDE = 360
"""Shorter side at which a draft runs the model, at most, in pixels."""
_REUSE = {"standard": (2.1 / 255, Effort.BRISK), "draft": (4.0 / 255, Effort.ROUGH)}
"""`Reuse.tolerance` and `Reuse.effort`; `eval/quality_levels.py` measures their effect."""
_NOT_SHARPENED = 1.3
"""Factor on the tolerance for frames that aren't upscaled, since upscaling sharpens errors with the edges."""


def inference_side(settings: StylizeSettings, usual: int | None) -> int | None:
    """The shorter side for `--paint auto`, given the model's own; None for the frame's."""
    return min(usual or _DRAFT_SIDE, _DRAFT_SIDE) if settings.quality == "draft" else usual


def inference_size(settings: StylizeSettings, size: tuple[int, int], auto: int | None) -> tuple[int, int]:
    """Height and width at which frames of this size are stylized; `auto` is from `inference_side`."""
    paint = settings.paint
    return size_for_inference(*size, paint if isinstance(paint, int) else None if paint == "full" else auto)


def plan_reuse(
    settings: StylizeSettings, context: int | None, size: tuple[int, int], small: tuple[int, int]
) -> ReusePlan | None:
    """How a run on the CPU reuses results; None if it can't, or if that wouldn't save time.

    Args:
        context: `Stylizer.context`.
        size, small: height and width of the frames, and `inference_size`.
    """
    has_history = settings.consistency > 0 and settings.flow in ("auto", "dis")
    whole_frames = settings.like is not None or settings.guard == "on"
    skips_frames = settings.twos or settings.key_frames != 1
    if settings.quality not in _REUSE or context is None or not has_history or whole_frames or skips_frames:
        return None
    grid, (tolerance, effort) = TileGrid(small, context), _REUSE[settings.quality]
    return (
        ReusePlan(grid, tolerance * (_NOT_SHARPENED if small == size else 1), effort)
        if grid.saves_time
        else None
    )


def with_interpolation(settings: StylizeSettings) -> StylizeSettings:
    """The settings of a run that reuses no results: a draft then interpolates frames."""
    wanted = settings.quality == "draft" and settings.key_frames == 1 and not settings.twos
    return replace(settings, key_frames="auto") if wanted else settings
