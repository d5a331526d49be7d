"""The generator's and discriminators' losses in the semi-supervised objective, for one batch."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from scenivid.pixels import to_signed
from scenivid.similarity.perceptual import Distance
from scenivid.training.losses.adversarial import discriminator_loss, lsgan, out_of_range_loss, score_frozen
from scenivid.training.losses.contrastive import (
    ContrastSettings,
    draw_positions,
    hdce,
    mean_over_layers,
    patch_nce,
    src,
)
from scenivid.training.losses.feature_critic import FeatureCritic
from scenivid.training.losses.temporal import temporal_loss
from scenivid.training.translator.translation import (
    ScheduleValues,
    Translations,
    TranslatorBatch,
    TranslatorNetworks,
    TranslatorWeights,
)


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
