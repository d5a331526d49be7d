"""Scenimefy's semi-supervised objective for one batch: the generator pass and the losses that share it.

G runs once on all inputs (photos, paintings, paired photos and warped photos), which also gives the key
features. One encoder-only pass over the translations gives the queries, and another, without gradients,
encodes the paired targets.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from scenivid.errors import ConfigError
from scenivid.perception.perceptual import Distance
from scenivid.pixels import from_signed, to_signed
from scenivid.styles.legacy.lite.network import Lite
from scenivid.styles.translator.network import Translator
from scenivid.training.losses.adversarial import FeatureCritic, discriminator_loss, lsgan, score_frozen
from scenivid.training.losses.contrastive import (
    ContrastSettings,
    draw_positions,
    hdce,
    mean_over_layers,
    patch_nce,
    src,
)
from scenivid.training.losses.temporal import SyntheticMotion, temporal_loss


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


def discriminator_losses(
    nets: TranslatorNetworks, batch: TranslatorBatch, outputs: Translations
) -> dict[str, Tensor]:
    """The losses of D and the feature critic on unpaired images, and of D_p on cat(photo, painting)."""
    losses = {}
    if nets.d is not None:
        losses["d"] = _critic_loss(nets.d, outputs.photo.detach(), batch.painting)
    if nets.d_pair is not None and batch.pair is not None and outputs.pair is not None:
        source, target = batch.pair
        fake, real = torch.cat([source, outputs.pair.detach()], 1), torch.cat([source, target], 1)
        losses["d_pair"] = _critic_loss(nets.d_pair, fake, real)
    if nets.critic is not None:
        losses["critic"] = nets.critic(outputs.photo.detach(), batch.painting)
    return losses


def generator_losses(
    nets: TranslatorNetworks,
    batch: TranslatorBatch,
    outputs: Translations,
    weights: TranslatorWeights,
    contrast: ContrastSettings,
    schedule: ScheduleValues,
    perceptual: Distance | None = None,
    unwrap: Callable[[nn.Module], nn.Module] = lambda module: module,
) -> dict[str, Tensor]:
    """Every term of G's objective, unweighted, and their weighted sum as "g".

    Args:
        unwrap: removes a discriminator's distributed wrapper, since its weights get no gradient here.
    """
    losses: dict[str, Tensor] = {}
    if nets.d is not None:
        losses["gan"] = lsgan(score_frozen(unwrap(nets.d), to_signed(outputs.photo)), real=True)
    if nets.d_pair is not None and batch.pair is not None and outputs.pair is not None:
        both = to_signed(torch.cat([batch.pair[0], outputs.pair], 1))
        losses["pair_gan"] = lsgan(score_frozen(unwrap(nets.d_pair), both), real=True)
    if nets.critic is not None:
        critic = unwrap(nets.critic)
        assert isinstance(critic, FeatureCritic)
        losses["features"] = critic.generator_loss(outputs.photo)
    losses |= _contrast_losses(nets, batch, outputs, weights, contrast, schedule)
    if batch.pair is not None and outputs.pair is not None:
        losses |= pair_pixel_losses(outputs.pair, batch.pair[1], weights)
    if outputs.painting is not None and weights.identity:
        losses["identity"] = F.l1_loss(outputs.painting.float(), batch.painting)
    if perceptual is not None and weights.perceptual:
        losses["perceptual"] = perceptual(outputs.photo.float(), batch.photo)
    if batch.motion is not None and outputs.moved is not None:
        losses["temporal"] = temporal_loss(outputs.moved, outputs.photo, batch.motion)
    if weights.range:
        losses["range"] = out_of_range_loss(outputs.photo)
    factors = term_weights(weights, schedule)
    losses["g"] = torch.stack([factors[name] * value for name, value in losses.items()]).sum()
    return losses


def pair_pixel_losses(outputs: Tensor, target: Tensor, weights: TranslatorWeights) -> dict[str, Tensor]:
    """L1 losses between a paired photo's translation and its painting, on colours and on image gradients."""
    losses, error = {}, outputs.float() - target
    if weights.pair_l1:
        losses["pair_l1"] = error.abs().mean()
    if weights.pair_edges:
        losses["pair_edges"] = error.diff(dim=-1).abs().mean() + error.diff(dim=-2).abs().mean()
    return losses


def out_of_range_loss(images: Tensor) -> Tensor:
    """Mean distance of pixels from [0, 1], to keep a generator with unbounded output in range."""
    images = images.float()
    return (images - images.clamp(0, 1)).abs().mean()


def term_weights(weights: TranslatorWeights, schedule: ScheduleValues) -> dict[str, float]:
    """Current weight of each term of `generator_losses` in G's loss."""
    half = 0.5 if weights.hdce_identity else 1.0
    style = weights.style_nce**2 if schedule.double_style_nce else weights.style_nce
    return {
        "gan": weights.gan,
        "features": weights.features,
        "hdce": half * weights.hdce,
        "hdce_identity": half * weights.hdce,
        "src": weights.src,
        "pair_gan": schedule.pair_weight * weights.pair_gan,
        "style_nce": schedule.pair_weight * style,
        "pair_l1": schedule.pair_weight * weights.pair_l1,
        "pair_edges": schedule.pair_weight * weights.pair_edges,
        "identity": weights.identity,
        "perceptual": weights.perceptual,
        "temporal": weights.temporal,
        "range": weights.range,
    }


def _contrast_losses(
    nets: TranslatorNetworks,
    batch: TranslatorBatch,
    outputs: Translations,
    weights: TranslatorWeights,
    contrast: ContrastSettings,
    schedule: ScheduleValues,
) -> dict[str, Tensor]:
    """HDCE, SRC and StylePatchNCE, with one encoder pass over all translations.

    They subtract nearly equal numbers, so they run in float32 whatever the networks' precision.
    """
    styled = outputs.pair if nets.heads_pair is not None else None
    photo = outputs.photo if nets.heads is not None else None
    painting = outputs.painting if nets.heads is not None and weights.hdce_painting else None
    images = [image for image in (photo, painting, styled) if image is not None]
    if not images:
        return {}
    _, features = nets.g(torch.cat(images), translate=False)
    queries = iter(zip(*(layer.split([len(image) for image in images]) for layer in features), strict=True))
    losses: dict[str, Tensor] = {}
    hdce_loss = partial(hdce, gamma=schedule.gamma, temperature=contrast.temperature)
    style_loss = partial(patch_nce, temperature=contrast.temperature)

    def project(heads: nn.Module, keys: list[Tensor], branch: int) -> tuple[list[Tensor], list[Tensor]]:
        maps = next(queries)
        positions = draw_positions(maps, contrast.places, (*batch.key, branch), batch.first)
        with torch.no_grad():
            projected_keys = heads(keys, positions)
        return heads(maps, positions), projected_keys

    if photo is not None and nets.heads is not None:
        q, k = project(nets.heads, outputs.photo_features, branch=0)
        if weights.hdce:
            losses["hdce"] = _over_layers(hdce_loss, q, k)
        if weights.src:
            losses["src"] = _over_layers(src, q, k)
    if painting is not None and nets.heads is not None and outputs.painting_features is not None:
        q, k = project(nets.heads, outputs.painting_features, branch=1)
        losses["hdce_identity"] = _over_layers(hdce_loss, q, k)
    if styled is not None and nets.heads_pair is not None and batch.pair is not None:
        with torch.no_grad():
            _, targets = nets.g(batch.pair[1], translate=False)
        q, k = project(nets.heads_pair, targets, branch=2)
        losses["style_nce"] = _over_layers(style_loss, q, k)
    return losses


def _over_layers(
    loss: Callable[[Tensor, Tensor], Tensor], queries: list[Tensor], keys: list[Tensor]
) -> Tensor:
    with torch.autocast(queries[0].device.type, enabled=False):
        return mean_over_layers([loss(q, k) for q, k in zip(queries, keys, strict=True)])


def _critic_loss(critic: nn.Module, fake: Tensor, real: Tensor) -> Tensor:
    scores = critic(to_signed(torch.cat([fake, real])))
    return discriminator_loss(*scores.split([len(fake), len(real)]))
