"""The plain record from which the engine plans, builds and carries out a run.

`StylizeSettings` is the public interface, and the form that reports and journals store, so it keeps former
names and conventions. `RunSettings.of` translates them once, where a run begins.
"""

from __future__ import annotations

from dataclasses import dataclass, fields, replace
from fractions import Fraction
from pathlib import Path
from typing import TYPE_CHECKING, Literal

if TYPE_CHECKING:
    from scenivid.effects.settings import Effects
    from scenivid.engine.settings import StylizeSettings
    from scenivid.styles.colour_grade import ColourGrade
    from scenivid.styles.onnx.options import OnnxOptions
    from scenivid.video.reading.settings import ReadSettings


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


@dataclass(frozen=True, kw_only=True)
class RunSettings:
    """The validated settings of a run, with the style's values filled in.

    Each field but `source` is copied from the attribute of `StylizeSettings` with the same name, which
    `scenivid.options` documents. The options of effects are in `effects`, and have no fields here.
    """

    source: StyleSource
    """Where the stylized frames come from."""
    changes_image: bool

    # The style
    effects: Effects
    strength: float
    ink: float | None
    guard: str
    like: Path | None
    line_width: float
    layers: str | None
    auto_exposure: str
    keep_face: tuple[str, ...] | None
    character: tuple[str, ...] | None
    face_recognition: str
    captions: str | None

    # ONNX models
    onnx: OnnxOptions
    style_image: Path | None
    style_predictor: Path | None

    # Motion
    consistency: float
    flow: str
    flow_weights: Path | None
    interpolate: int | Literal["auto"]
    twos: bool

    # Performance
    quality: str
    inference_size: int | Literal["auto", "full"]
    device: str
    precision: str
    engine: str
    batch: int | Literal["auto"]
    tile: int | Literal["auto", "none"]
    serial: bool
    shared_choices: Path | None

    # Input
    reading: ReadSettings
    decoder: str
    start: Fraction | None
    duration: Fraction | None
    lut: Path | None

    # Output
    size: str | None
    hdr: str
    codec: str | None
    crf: float | None
    preset: str | None
    pixel_format: str | None
    stream: str | None
    encoder: str
    audio: str
    strip_location: bool
    overwrite: bool
    resume: bool

    @classmethod
    def of(cls, settings: StylizeSettings) -> RunSettings:
        """Convert the public settings."""
        copied = {item.name: getattr(settings, item.name) for item in fields(cls) if item.name != "source"}
        return cls(source=style_source(settings), **copied)

    @property
    def model(self) -> ModelSource:
        """The source's own model, or the one behind its keyframes, or else the style 'none'."""
        source = self.source.background if isinstance(self.source, KeyframeSource) else self.source
        return source if isinstance(source, ModelSource) else ModelSource()

    @property
    def has_keyframes(self) -> bool:
        return isinstance(self.source, KeyframeSource)


def style_source(settings: StylizeSettings) -> StyleSource:
    """Read from the public settings where the stylized frames come from."""
    if settings.prestylized is not None:
        return PrestylizedSource(settings.prestylized, settings.prestylized_fps)
    model = ModelSource(settings.style, settings.model, settings.model_grade)
    if (cache := settings.keyframe_cache) is None:
        return model
    return KeyframeSource(cache, None if settings.style == str(cache) else model)  # see `with_keyframes`


def with_keyframes(settings: StylizeSettings, cache: Path, background: str | None = None) -> StylizeSettings:
    """Return public settings whose source is a `KeyframeSource`.

    Without a background, their `style` is the path of the cache, as reports and journals store it.
    """
    return replace(settings, style=str(cache) if background is None else background, keyframe_cache=cache)
