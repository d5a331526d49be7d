"""The translator's objective with every pass recomputed: the reference for the shared passes."""

from __future__ import annotations

import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.pixels import to_signed
from scenivid.training.losses.adversarial import lsgan, out_of_range_loss, score_frozen
from scenivid.training.losses.contrastive import (
    ContrastSettings,
    draw_positions,
    hdce,
    mean_over_layers,
    patch_nce,
    src,
)
from scenivid.training.losses.temporal import temporal_loss
from scenivid.training.translator.losses import term_weights
from scenivid.training.translator.translation import (
    ScheduleValues,
    Translations,
    TranslatorBatch,
    TranslatorNetworks,
    TranslatorWeights,
)


def naive_translate(
    nets: TranslatorNetworks, batch: TranslatorBatch, weights: TranslatorWeights
) -> Translations:
    """`translate` with a pass for each image and no features kept."""

    def styled(x: Tensor | None) -> Tensor | None:
        return None if x is None else nets.g(x)[0]

    photo = styled(batch.photo)
    assert photo is not None
    same = styled(batch.painting) if weights.hdce_painting or weights.identity else None
    pair = None if batch.pair is None else styled(batch.pair[0])
    return Translations(photo, same, pair, styled(batch.moved), [], None)


def naive_losses(
    nets: TranslatorNetworks,
    batch: TranslatorBatch,
    made: Translations,
    weights: TranslatorWeights,
    contrast: ContrastSettings,
    moment: ScheduleValues,
) -> dict[str, Tensor]:
    """`generator_losses` as one would write it down: each loss encodes what it needs, on both sides."""

    def features(x: Tensor) -> list[Tensor]:
        actual: list[Tensor] = nets.g(x, translate=False)[1]
        return actual

    def projected(query: Tensor, key: Tensor, branch: int) -> list[tuple[Tensor, Tensor]]:
        heads = nets.heads_pair if branch == 2 else nets.heads
        assert heads is not None
        q, k = features(query), features(key)
        positions = draw_positions(q, contrast.places, (*batch.key, branch), batch.first)
        return list(zip(heads(q, positions), heads(k, positions), strict=True))

    losses: dict[str, Tensor] = {}
    if nets.d is not None:
        losses["gan"] = lsgan(score_frozen(nets.d, to_signed(made.photo)), real=True)
    if batch.pair is not None and made.pair is not None:
        if nets.d_pair is not None:
            both = to_signed(torch.cat([batch.pair[0], made.pair], 1))
            losses["pair_gan"] = lsgan(score_frozen(nets.d_pair, both), real=True)
        if nets.heads_pair is not None:
            pairs = projected(made.pair, batch.pair[1], 2)
            losses["style_nce"] = mean_over_layers([patch_nce(q, k, contrast.temperature) for q, k in pairs])
        if weights.pair_l1:
            losses["pair_l1"] = F.l1_loss(made.pair, batch.pair[1])
        if weights.pair_edges:
            across, down = (
                F.l1_loss(made.pair.diff(dim=way), batch.pair[1].diff(dim=way)) for way in (-1, -2)
            )
            losses["pair_edges"] = across + down
    if weights.hdce:
        pairs = projected(made.photo, batch.photo, 0)
        losses["hdce"] = mean_over_layers([hdce(q, k, moment.gamma, contrast.temperature) for q, k in pairs])
    if weights.src:
        losses["src"] = mean_over_layers([src(q, k) for q, k in projected(made.photo, batch.photo, 0)])
    if weights.hdce_painting and made.painting is not None:
        pairs = projected(made.painting, batch.painting, 1)
        terms = [hdce(q, k, moment.gamma, contrast.temperature) for q, k in pairs]
        losses["hdce_identity"] = mean_over_layers(terms)
    if weights.identity and made.painting is not None:
        losses["identity"] = F.l1_loss(made.painting, batch.painting)
    if batch.motion is not None and made.moved is not None:
        losses["temporal"] = temporal_loss(made.moved, made.photo, batch.motion)
    if weights.range:
        losses["range"] = out_of_range_loss(made.photo)
    factors = term_weights(weights, moment)
    losses["g"] = torch.stack([factors[name] * value for name, value in losses.items()]).sum()
    return losses
