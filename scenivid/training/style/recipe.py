"""Settings of `scenivid train style`."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from scenivid.errors import ConfigError
from scenivid.styles.pyramid.palette import Palette
from scenivid.styles.pyramid.params import MULTIPLE, PyramidParams
from scenivid.training.recipe import RunSettings, changeable, reducible

ANCHOR = "aozora"
"""The style that distillation starts from, unless a recipe names another."""
MIN_CROP = 3 * MULTIPLE
"""Smallest crop, in pixels: the shift loss needs an overlap after its largest shift and its margins."""


@dataclass(frozen=True)
class Brush:
    """How the procedural teacher flattens an image."""

    radius: float = 6.0
    """Radius of the Kuwahara filter, in pixels."""
    clarity: float = 1.0
    """Local contrast that is added, as a fraction of the image's own."""
    merges: int = 0
    """Passes that merge neighbouring regions of similar colour."""

    def __post_init__(self) -> None:
        if not (1 <= self.radius <= 32 and 0 <= self.clarity <= 4 and 0 <= self.merges <= 8):
            raise ConfigError("brush: radius must be 1 to 32, clarity 0 to 4, and merges 0 to 8")


@dataclass(frozen=True)
class Emphasis:
    """Gains that strengthen flattening, borders and outlines, applied to the last layer on export. They
    offset the blur that regression causes where the teacher is unpredictable, but add flicker."""

    flatness: float = 1.0
    crispness: float = 1.0
    """Gain on the sharpness of borders between regions."""
    line: float = 1.0
    """Above 1, lines get thinner and faint ones disappear."""
    detail_bias: float = 0.0
    """Added to the logit of the detail mask, so that what may be a small face is preserved."""
    detail_gain: float = 1.0
    """Multiplies that logit first, so that what hardly resembles a face, such as gravel, is flattened."""

    def __post_init__(self) -> None:
        if min(self.flatness, self.crispness, self.line, self.detail_gain) <= 0:
            raise ConfigError("emphasis: flatness, crispness, line and detail_gain must be above 0")


@dataclass(frozen=True)
class StyleLossWeights:
    """Weight of each loss; see `losses`."""

    pixel: float = 1.0
    gradient: float = 0.7
    chroma: float = 1.0
    sharpness: float = 2.0
    line: float = 0.05
    dice: float = 0.025
    stray: float = 0.5
    detail: float = 0.06
    shift: float = 0.9
    adversarial: float = 0.04
    texture: float = 0.25
    drift: float = 1.0
    """`texture` and `drift` apply only with `examples`."""


@dataclass(frozen=True)
class Recipe:
    """Settings of one style."""

    program: Literal["style"] = "style"
    run: RunSettings = RunSettings(steps=20_000, log_every=100, sample_every=2000, checkpoint_minutes=2.0)
    photos: Path = Path("data/open/photos")
    portraits: Path | None = None
    """The painted portraits of the open data set, which add faces to the training data. With `sketch`, any
    square images of heads."""
    teacher: str | None = None
    """Any style, as for `--style`. None = the procedural teacher, unless `pairs` or `examples` are given."""
    pairs: Path | None = None
    """Aligned pairs instead of `photos` and a teacher; see `data.datasets.find_pairs` for the layouts."""
    examples: Path | None = None
    """Unpaired images whose colours and texture are added to those of the teacher, or else of `start`."""
    drawn: bool = False
    """Whether to keep the drawing of `scene` and train no network. The colours are fitted to the results of
    `teacher`, near the palette of `examples`, which also give the lines. A step draws one photograph."""
    limit_grade: bool = False
    """Whether the colours of `teacher` or `pairs` are limited like those of `examples`: smoothed, with tones
    in their order, and with `skin` protected. A briefly trained teacher otherwise gives blotches."""
    skin: float = 1.0
    """How far skin tones are protected from the colours of `examples`, and with `limit_grade`, 0..1."""
    brush: Brush = Brush()
    sketch: Path | None = None
    """An ONNX model that draws pencil sketches. It selects the line art teacher; see `line_art.teacher`."""
    start: str | None = None
    """A style with the built-in U-Net to fine-tune. None = `aozora`, or none with the procedural teacher."""
    widths: tuple[int, ...] = PyramidParams.widths
    """Channels of each level of the network."""
    size: int = 304
    """Side of a training pair, in pixels."""
    images: int = 2000
    """Maximum number of photographs; a pair takes 0.65 MB of memory at the default size."""
    views: int = 1
    """Pairs that are cut from each photograph."""
    heads: int = 24
    """Number of synthetic heads, and of variations of each photographed one. With `sketch`, the maximum
    number of `portraits`."""
    clutter: int = 32
    """Number of synthetic images of leaves and pebbles."""
    cache: Path | None = changeable(None)
    """Folder in which the training pairs are kept; none = OUT/pairs."""
    crop: int = 112
    batch: int = reducible(4)
    """Crops per step and process, besides a shifted copy of the first."""
    weights: StyleLossWeights = StyleLossWeights()
    adversarial_from: int = 0
    """First step of the adversarial loss."""
    learning_rate: float = 2e-3
    warmup: int = 50
    decay: float = 0.3
    """The final fraction of the steps, in which the learning rate falls linearly to 0."""
    ema: float = 0.997
    compile: bool = changeable(False)
    """Use torch.compile: slow to start, then faster. On a CPU it needs a C++ compiler."""
    workers: int = changeable(0)
    """Processes that cut and augment crops."""

    paint: int = changeable(720)
    """Inference size: the shorter side, in pixels."""
    emphasis: Emphasis = changeable(Emphasis())
    grade: Palette = changeable(Palette())
    """The colour grade with the procedural teacher; otherwise the grade is learned."""
    ink: float = changeable(0.5)
    """Default darkness of the lines, 0..1."""
    shading: float = changeable(0.0)
    patch_strength: float = changeable(0.0)
    """Strengths of cel shading and of merging similar colours into patches; see `PyramidParams`."""
    flats: float = changeable(0.0)
    """Strength of the flat colours between the lines; see `ModelCard`."""
    name: str = changeable("style")
    """Name of the style and of its file."""
    description: str = changeable("")
    licence: str = changeable("")
    """Licence of the style; empty = unknown, and the model card says so."""
    commercial_use: bool = changeable(False)
    """Whether the licences of all images allow commercial use."""
    data: tuple[str, ...] = changeable(())
    """Sources of the images with their licences, for the model card."""

    def __post_init__(self) -> None:
        PyramidParams(shading=self.shading, patches=self.patch_strength, widths=self.widths)
        if self.crop % MULTIPLE or not MIN_CROP <= self.crop <= self.size:
            raise ConfigError(f"crop must be a multiple of {MULTIPLE} between {MIN_CROP} and size")
        if self.size % 2 or self.size > 2048:
            raise ConfigError("size must be even and at most 2048")
        if self.heads < 1 or self.clutter < 0:
            raise ConfigError("heads must be at least 1, and clutter at least 0")
        if not (0 <= self.ink <= 1 and 0 < self.decay <= 1 and self.paint >= 64):
            raise ConfigError("ink must be 0 to 1, decay above 0 and at most 1, and paint at least 64")
        if not (0 <= self.skin <= 1 and 0 <= self.flats <= 1):
            raise ConfigError("flats and skin must be between 0 and 1")
        if self.teacher is not None and self.pairs is not None:
            raise ConfigError("teacher and pairs can't be combined: remove one of them")
        if self.sketch is not None and self.distils:
            raise ConfigError("sketch can't be combined with teacher, pairs or examples: remove one of them")
        if self.drawn and self.pairs is not None:
            raise ConfigError("drawn can't be combined with pairs: remove one of them")
        if not self.name or Path(self.name).name != self.name:
            raise ConfigError(f"name must be a plain file name, got {self.name!r}")

    @property
    def distils(self) -> bool:
        """Whether the targets come from `teacher`, `pairs` or `examples`, not the procedural teacher."""
        return any(source is not None for source in (self.teacher, self.pairs, self.examples))
