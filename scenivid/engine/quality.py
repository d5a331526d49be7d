"""What `--quality` changes in a run. The output size of a draft is in `StylizeSettings`."""

from __future__ import annotations

from dataclasses import replace

from scenivid.engine.settings import StylizeSettings
from scenivid.flow.dis import Effort
from scenivid.stages.plan import Reuse
from scenivid.stages.reuse.tiles import Grid
from scenivid.styles.interface import Stylizer

_DRAFT_SIDE = 360
"""Shorter side at which a draft runs the model, at most, in pixels."""
_REUSE = {"standard": (2.1 / 255, Effort.BRISK), "draft": (4.0 / 255, Effort.ROUGH)}
"""`Reuse.tolerance` and `Reuse.effort`; `eval/quality_levels.py` measures their effect."""
_NOT_SHARPENED = 1.3
"""Factor on the tolerance for frames that aren't upscaled, since upscaling sharpens errors with the edges."""


def inference_side(settings: StylizeSettings, usual: int | None) -> int | None:
    """The shorter side for `--paint auto`, given the model's own; None for the frame's."""
    return min(usual or _DRAFT_SIDE, _DRAFT_SIDE) if settings.quality == "draft" else usual


def reuse_for(
    settings: StylizeSettings, style: Stylizer, size: tuple[int, int], upscaled: bool
) -> Reuse | None:
    """How results are reused in frames stylized at this height and width; None if they aren't.

    Args:
        upscaled: whether the output is larger.
    """
    if settings.quality not in _REUSE or style.context is None or not _on_tiles(settings):
        return None
    grid, (tolerance, effort) = Grid(size, style.context), _REUSE[settings.quality]
    return Reuse(grid, tolerance * (1 if upscaled else _NOT_SHARPENED), effort) if grid.pays else None


def with_interpolation(settings: StylizeSettings, style: Stylizer) -> StylizeSettings:
    """The settings, with frame interpolation for a draft whose model can't run on tiles."""
    if settings.quality != "draft" or settings.key_frames != 1 or settings.twos:
        return settings
    return (
        settings
        if style.context is not None and _on_tiles(settings)
        else replace(settings, key_frames="auto")
    )


def _on_tiles(settings: StylizeSettings) -> bool:
    """Whether there is a history to reuse, and no option that needs whole frames or skips some itself."""
    whole = settings.like is not None or settings.guard == "on" or settings.twos or settings.key_frames != 1
    return settings.consistency > 0 and settings.flow in ("auto", "dis") and not whole
