"""The size at which a run's model sees its frames."""

from __future__ import annotations

from scenivid.anime.drawing.steps import REFERENCE_SIDE
from scenivid.engine.settings import StylizeSettings
from scenivid.stages.finish.planes import size_for_inference
from scenivid.styles.card import RESIZE_THRESHOLD, ModelCard

_DRAFT_SIDE = 360
"""Largest shorter side at which a draft runs the model, in pixels."""
_LAYERED_SIDES = {"draft": _DRAFT_SIDE, "standard": REFERENCE_SIDE, "best": 1080}
"""The shorter side at which a drawing with layers runs the model, by `--quality`."""
VIDEO_SIDE = 540
"""Replaces the standard side for a video."""
_ENLARGED_SIDE = 540
"""The shorter side to which such a drawing enlarges a smaller frame, whose fingers its pen would merge."""
_ENLARGED_SCENE_SIDE = 448
"""The same without drawn faces or sky. At the source's size, a blind judge saw no gain from more."""
_MAX_ENLARGEMENT = 1.5
"""With a larger factor, lines would be thinner than a pixel of the result."""


def is_layered(settings: StylizeSettings, card: ModelCard | None) -> bool:
    """Whether the run is a drawing with layers: subjects are drawn as cels in front of a background."""
    return card is not None and card.flats > 0 and settings.layers == "on"


def inference_side(
    settings: StylizeSettings, preferred: int | None, card: ModelCard | None, still: bool = False
) -> int | None:
    """The shorter side for `--inference-size auto`, given the model's preference; None for the frame's."""
    if is_layered(settings, card):
        if settings.quality == "standard" and not still:
            return VIDEO_SIDE
        return _LAYERED_SIDES[settings.quality]
    return min(preferred or _DRAFT_SIDE, _DRAFT_SIDE) if settings.quality == "draft" else preferred


def inference_size(settings: StylizeSettings, size: tuple[int, int], auto: int | None) -> tuple[int, int]:
    """Height and width at which frames of this size are stylized; `auto` is from `inference_side`."""
    side = settings.inference_size
    return size_for_inference(*size, side if isinstance(side, int) else None if side == "full" else auto)


def enlarged_size(
    settings: StylizeSettings, size: tuple[int, int], card: ModelCard | None
) -> tuple[int, int] | None:
    """The inference size of frames that are too small for a drawing with layers; None for any others."""
    if not is_layered(settings, card) or settings.inference_size != "auto" or settings.quality == "draft":
        return None
    target = _ENLARGED_SIDE if settings.effects.faces or settings.effects.sky else _ENLARGED_SCENE_SIDE
    factor = min(target / min(size), _MAX_ENLARGEMENT)
    if factor <= RESIZE_THRESHOLD:
        return None
    height, width = (2 * round(side * factor / 2) for side in size)
    return height, width
