"""The data types of Scenimefy's semi-supervised objective, and the generator pass that its losses share.

G runs once on all inputs (photos, paintings, paired photos and warped photos), which also gives the key
features. One encoder-only pass over the translations gives the queries, and another, without gradients,
encodes the paired targets.
"""

from __future__ import annotations

from dataclasses import dataclass

import torch
from torch import Tensor, nn

from scenivid.errors import ConfigError
from scenivid.pixels import from_signed, to_signed
from scenivid.styles.lite.network import Lite
from scenivid.styles.translator.network import Translator
from scenivid.training.losses.temporal import SyntheticMotion


@dataclass(frozen=True)
class TranslatorWeights:
    """The weight λ of every loss term; 0 disables it. The defaults are those of the paper's published
    command."""

    gan: float = 1.0
    hdce: float = 0.1
    """Weight of HDCE(x, G(x)); with `hdce_identity` HDCE(y, G(y)) as well, each at half."""
    hdce_identity: bool = True
    src: float = 0.05
    pair_gan: float = 1.0
    style_nce: float = 0.05
    """StylePatchNCE; decays with `pair_gan` over training."""
    pair_l1: float = 0.0
    """Mean absolute difference of G(x_p) and y_p; decays too. Not in the paper; for aligned pairs."""
    pair_edges: float = 0.0
    """The same for their image gradients, which trains flat surfaces and crisp borders."""
    identity: float = 0.0
    """Mean absolute difference of G(y) and y."""
    perceptual: float = 0.0
    """Perceptual distance of G(x) to x; the paper: 0.2 where the anime data is poor."""
    temporal: float = 0.0
    """Temporal consistency under synthetic motion. Not in the paper."""
    features: float = 0.0
    """A second discriminator of unpaired images, on frozen features (Projected GAN). Not in the paper."""
    range: float = 1.0
    """Penalty for outputs outside [0, 1], which only the lite generator can produce. Not in the paper."""

    def __post_init__(self) -> None:
        negative = [name for name, value in vars(self).items() if value < 0]
        if negative:
            raise ConfigError(f"weights: {', '.join(negative)} must be at least 0")

    @property
    def contrast(self) -> bool:
        """Whether the unsupervised projection heads are needed."""
        return self.hdce > 0 or self.src > 0

    @property
    def hdce_painting(self) -> bool:
        """Whether HDCE(y, G(y)) is part of the loss."""
        return self.hdce > 0 and self.hdce_identity


class FeatureGenerator(nn.Module):
    """Wraps G to return its encoder features too, with images in [0, 1] whatever the network's own range."""

    def __init__(self, net: Translator | Lite) -> None:
        super().__init__()
        self.net = net

    def forward(self, x: Tensor, translate: bool = True) -> tuple[Tensor | None, list[Tensor]]:
        """x: [N, 3, H, W] in [0, 1] to (translation in [0, 1] or None, features of `encode`)."""
        signed = isinstance(self.net, Translator)
        x = to_signed(x) if signed else x
        if not translate:
            return None, self.net.encode(x)
        output, features = self.net.forward_with_features(x)
        return from_signed(output) if signed else output, features


@dataclass(frozen=True, eq=False)
class TranslatorNetworks:
    """The trained networks; None for those whose loss has weight 0."""

    g: nn.Module
    """A `FeatureGenerator`. It and the others may be wrapped in DistributedDataParallel."""
    d: nn.Module | None = None
    d_pair: nn.Module | None = None
    heads: nn.Module | None = None
    heads_pair: nn.Module | None = None
    critic: nn.Module | None = None
    """A `FeatureCritic`."""


@dataclass(frozen=True, eq=False)
class TranslatorBatch:
    """One micro-batch of images, [N, 3, H, W] float in [0, 1], with its random parameters."""

    photo: Tensor
    painting: Tensor
    pair: tuple[Tensor, Tensor] | None
    """A photo and its painting, or None without supervision."""
    motion: SyntheticMotion | None
    moved: Tensor | None
    """The photo warped by `motion`."""
    key: tuple[int, ...]
    """Key of this step's random streams, such as (seed, step)."""
    first: int
    """Index of the first image in the global batch of all processes."""


@dataclass(frozen=True, eq=False)
class Translations:
    """G's outputs in [0, 1], and the features of its inputs."""

    photo: Tensor
    painting: Tensor | None
    pair: Tensor | None
    moved: Tensor | None
    photo_features: list[Tensor]
    painting_features: list[Tensor] | None


@dataclass(frozen=True)
class ScheduleValues:
    """The scheduled hyperparameters at one step."""

    gamma: float
    """Softness of the hard negatives' weights, see `hdce`."""
    pair_weight: float
    """λ_pair, 0..1."""
    double_style_nce: bool = False
    """Whether to apply the weight of StylePatchNCE twice, as the official code does."""


def translate(g: nn.Module, batch: TranslatorBatch, weights: TranslatorWeights) -> Translations:
    """Translate all of a batch's images that the losses need, in one pass of G."""
    needs_identity = weights.identity > 0 or weights.hdce_painting
    source = None if batch.pair is None else batch.pair[0]
    inputs = [batch.photo, batch.painting if needs_identity else None, source, batch.moved]
    present = [image for image in inputs if image is not None]
    output, features = g(torch.cat(present))
    chunks = iter(output.split([len(image) for image in present]))
    photo, painting, pair, moved = (None if image is None else next(chunks) for image in inputs)
    assert photo is not None
    count = len(photo)
    photo_keys = [layer[:count].detach() for layer in features]
    painting_keys = None
    if painting is not None:
        painting_keys = [layer[count : count + len(painting)].detach() for layer in features]
    return Translations(photo, painting, pair, moved, photo_keys, painting_keys)
