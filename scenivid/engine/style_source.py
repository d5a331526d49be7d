"""Where the stylized frames of a run come from: a model, painted keyframes, or another program."""

from __future__ import annotations

from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from scenivid.engine.settings import StylizeSettings
    from scenivid.styles.colour_grade import ColourGrade


@dataclass(frozen=True)
class ModelSource:
    """A style's model stylizes the frames. The defaults describe the style 'none'."""

    style: str = "none"
    """The name or path that the user gave."""
    name: str = "none"
    """The name or path of the style's model; 'none' if it has none."""
    grade: ColourGrade | None = None
    """The part of the style's colour grade that the model applies."""


@dataclass(frozen=True)
class KeyframeSource:
    """Painted keyframes are propagated through the video."""

    cache: Path
    """The file in which `keyframe_settings` has stored their tracking."""
    background: ModelSource | None = None
    """The style that shows through transparent keyframes. Without one, outputs with alpha keep it."""


@dataclass(frozen=True)
class PrestylizedSource:
    """Another program has stylized the frames."""

    path: Path
    rate_hz: Fraction | None = None
    """None takes the video's own rate, or that of the footage if it has none."""


StyleSource = ModelSource | KeyframeSource | PrestylizedSource


def find_style_source(settings: StylizeSettings) -> StyleSource:
    if settings.painted_film is not None:
        return PrestylizedSource(settings.painted_film, settings.painted_fps)
    model = ModelSource(settings.style, settings.model, settings.model_grade)
    if (cache := settings.carried) is None:
        return model
    return KeyframeSource(cache, None if settings.style == str(cache) else model)  # see `with_keyframes`


def find_model_source(settings: StylizeSettings) -> ModelSource:
    """The model that stylizes, or the one behind the keyframes, or else the style 'none'."""
    source = find_style_source(settings)
    model = source.background if isinstance(source, KeyframeSource) else source
    return model if isinstance(model, ModelSource) else ModelSource()
