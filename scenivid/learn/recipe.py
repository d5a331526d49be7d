"""Settings of `scenivid styles learn`."""

from __future__ import annotations

from dataclasses import dataclass, field
from pathlib import Path
from typing import Literal

from scenivid.errors import ConfigError
from scenivid.styles.legacy.lite.network import Lite
from scenivid.training.losses.temporal import MotionSettings
from scenivid.training.recipe import RunSettings, harmless


@dataclass(frozen=True)
class Weights:
    """Weight of each loss; 0 switches it off and saves its cost."""

    anchor: float = 1.0
    """Difference to the target (the start style's painting in the new colours) in pixels, edges and
    regions."""
    anchor_end: float = 0.9
    """`anchor` at the end, lower so that texture may differ a little."""
    flat: float = 1.5
    """Difference in local contrast to that target."""
    palette: float = 1.0
    """Sliced Wasserstein distance of colours, in Oklab, to the pictures'."""
    texture: float = 0.04
    """The same of EfficientNet-Lite0's features at strides 2, 4 and 8, place by place."""
    statistics: float = 0.015
    """Means and deviations of the features' channels at all strides."""
    content: float = 0.05
    """Features at strides 8 and 16 stay those of the photograph."""
    temporal: float = 3.0
    """Difference between painting a moved picture and moving the painting."""
    line: float = 0.3
    """The line field stays near the start style's."""
    contrast: float = 0.05
    """StylePatchNCE; only with `enough` pictures."""
    adversarial: float = 0.05
    """A patch discriminator on the same features; only with `enough` pictures."""


@dataclass(frozen=True)
class Recipe:
    """Settings of one style that is learnt from pictures."""

    program: Literal["learn"] = "learn"
    run: RunSettings = field(
        default_factory=lambda: RunSettings(
            steps=1_000_000, checkpoint_minutes=1.0, log_every=20, sample_every=0, tensorboard=False
        )
    )
    pictures: tuple[Path, ...] = ()
    """Pictures of the look, without those held out."""
    photos: Path = Path("data/open/photos")
    """Folder of photographs or frames: the content that is painted."""
    start: Path = Path("aozora.safetensors")
    """The lite style to begin with."""
    content: str = harmless("")
    """Digest of the pictures and of the style to begin with: these may lie elsewhere when a run goes on."""
    minutes: float = harmless(15.0)
    ink: Literal["learn", "off"] = "learn"
    """Whether the style draws lines, or only colours are judged."""
    weights: Weights = field(default_factory=Weights)
    first: float = 0.5
    """Share of the time in which only the aims count: what the start style paints, recoloured."""
    judged_every: int = 2
    """After that, EfficientNet's losses are computed in one step of so many."""
    tone: int = 48
    """Width of the map of tones that a network without one is given."""
    tone_steps: int = 600
    """Steps in which that map alone is fitted to the pictures' colours."""
    enough: int = 24
    """Number of pictures from which a discriminator and StylePatchNCE help; with fewer they memorise them."""
    paint: int = 540
    """Shorter side, in pixels, at which photographs and pictures are looked at."""
    crop: int = 160
    batch: int = 2
    moved: int = 1
    """Crops in a step that are painted a second time, moved and with noise."""
    motion: MotionSettings = field(
        default_factory=lambda: MotionSettings(shift=0.02, turn=1.0, scale=0.01, bend=0.002, noise=0.015)
    )
    views: int = 64
    """Crops of the pictures that are compared with, drawn once."""
    places: int = 2048
    """Places of a map that are compared at once."""
    critic: int = 48
    """Width of the discriminator's heads."""
    scale_rate: float = 1e-3
    """Learning rate of scales and shifts."""
    learning_rate: float = 5e-4
    """Learning rate of all other weights."""
    clip: float = 1.0
    ema: float = 0.98
    precision: Literal["fp32", "bf16"] = "bf16"

    def __post_init__(self) -> None:
        if self.crop % Lite.multiple or self.crop > self.paint:
            raise ConfigError(f"crop must be a multiple of {Lite.multiple} and at most paint")
        if not 0 <= self.moved <= self.batch:
            raise ConfigError("moved must be at most batch")
        if self.minutes <= 0:
            raise ConfigError("minutes must be above 0")
