"""Settings of `scenivid train lite`."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from scenivid.errors import ConfigError
from scenivid.styles.lite.network import MIN_MODEL_STRENGTH, Lite, LiteParams
from scenivid.training.losses.contrastive import ContrastSettings
from scenivid.training.losses.temporal import MotionSettings
from scenivid.training.painter.pairs import Degradation
from scenivid.training.painter.views import PairSettings
from scenivid.training.recipe import RunSettings, changeable, reducible
from scenivid.training.run.acceleration import Precision


@dataclass(frozen=True)
class LiteLossWeights:
    """Weight of each loss; 0 switches it off and saves its cost."""

    pixel: float = 1.0
    """L1 of the pixels."""
    edges: float = 1.5
    """L1 of first differences and of the Laplacian, for crisp edges."""
    colour: float = 1.0
    """L1 of 8 × 8 means, for the brightness and colour of regions."""
    sharpness: float = 0.0
    """L1 of 4 × 4 means of gradient magnitudes: matches sharpness, even where edges are displaced."""
    line: float = 1.0
    """L1 and L2 of the line field, weighted towards lines, plus L1 of its gradients."""
    line_amount: float = 1.0
    """L1 of 8 × 8 means of the squared line field: matches the number and strength of lines."""
    temporal: float = 1.0
    """L1 between the output for a warped crop and the warped output."""
    perceptual: float = 0.05
    """L1 between EfficientNet-Lite0 features, relative to their magnitude."""
    adversarial: float = 0.0
    """LSGAN against the unpaired `paintings`, on EfficientNet-Lite0's maps."""
    hdce: float = 0.0
    """HDCE between output and photograph, on the network's own encoder; preserves content."""
    style_nce: float = 0.0
    """StylePatchNCE between output and target, on the same encoder; matches the style of each patch."""


@dataclass(frozen=True)
class Recipe:
    """Settings for training one lite style."""

    program: Literal["lite"] = "lite"
    run: RunSettings = RunSettings()
    style: str = "aozora"
    """Name of the procedural painter's style."""
    teacher: Path | None = None
    """A style file, such as a translator, to distil instead of the procedural painter."""
    photos: Path = Path("data/open/photos")
    paintings: Path = Path("data/open/paintings")
    """Folder of paintings; it is read only if the adversarial loss is enabled."""
    painting_zoom: tuple[float, ...] = (1.0, 2.2)
    """A crop's side is a painting's shorter side divided by a zoom drawn from this range."""
    cache: Path | None = changeable(None)
    """Folder in which painted pairs are cached; none = OUT/pairs."""
    start: Path | None = None
    """A lite checkpoint to start from; none = from scratch."""
    paint: int | None = 540
    """Inference size: the shorter side, in pixels; none = any."""
    network: LiteParams = LiteParams()
    strengths: tuple[float, ...] = ()
    """Strengths below 1 for a network with a strength input; each is painted for an eighth of the pairs."""
    dial_every: int = 4
    """Every n-th step trains one of `strengths`, in rotation."""
    begin_with: int | None = None
    """Start with this many painted pairs, and add more as another process paints them (see
    train/generate_pairs.py); none = paint all of them first, which is required for a reproducible run."""
    pairs: PairSettings = PairSettings()
    degrade: Degradation = Degradation()
    weights: LiteLossWeights = LiteLossWeights()
    vivid: float = 0.0
    """Extra loss weight of saturated pixels: 1 + vivid·(max − min of the target's RGB)."""
    crop: int = 224
    batch: int = reducible(5)
    """Crops per step."""
    moved: int = reducible(1)
    """How many of these crops also get a warped, noisy copy for the temporal loss."""
    motion: MotionSettings = MotionSettings(shift=0.015, turn=1.0, scale=0.01, bend=0.002, noise=0.015)
    """The motion of those copies, from fractions of a pixel to a few pixels."""
    perceptual_crops: int = 1
    """Crops of the batch on which the perceptual loss is taken."""
    critic: int = 64
    """Width of the discriminator's heads."""
    adversarial_from: int = 0
    """First step of the adversarial loss."""
    contrast: ContrastSettings = ContrastSettings()
    """Settings of the losses `weights.hdce` and `weights.style_nce`."""
    learning_rate: float = 7e-4
    warmup: int = 200
    clip: float = 0.5
    """Largest norm of the gradient."""
    ema: float = 0.998
    """Decay of the moving average of the weights, which is what gets exported."""
    precision: Precision = "bf16"
    compile: bool = changeable(False)
    """Use torch.compile: slow to start, then faster, especially on a GPU."""
    workers: int = changeable(0)
    """Processes that cut and degrade crops."""

    name: str = changeable("")
    """Name of the style file that is written; empty = the value of `style`."""
    licence: str = changeable("")
    """Licence of the style; empty = unknown, and the model card says so."""
    commercial_use: bool = changeable(False)
    """Whether the licences of all images allow commercial use."""
    data: tuple[str, ...] = changeable(())
    """Sources of the photographs with their licences, for the model card."""

    def __post_init__(self) -> None:
        if self.crop % Lite.multiple or self.crop > self.pairs.size:
            raise ConfigError(f"crop must be a multiple of {Lite.multiple} and at most pairs.size")
        if bool(self.strengths) != self.network.dial:
            raise ConfigError(
                "strengths must be given if, and only if, the network has a strength input (network.dial = "
                "true)"
            )
        if not all(MIN_MODEL_STRENGTH <= strength < 1 for strength in self.strengths):
            raise ConfigError(f"strengths must be at least {MIN_MODEL_STRENGTH} and below 1")
        if self.teacher is not None and self.strengths:
            raise ConfigError("a teacher works only at full strength: leave strengths empty")
        if len(self.painting_zoom) != 2:
            raise ConfigError("painting_zoom takes two numbers")
        if not 0 <= self.moved <= self.batch:
            raise ConfigError("moved must be at most batch")
        if self.dial_every < 2:
            raise ConfigError("dial_every must be at least 2")
