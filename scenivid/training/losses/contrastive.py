"""Patch-wise contrastive losses between an image and its translation, on the generator's encoder features.

The queries q and keys k are L2-normalised features, [N, P, D], taken at the same P positions in both images.
Keys get no gradient. Negatives come from the same image only, and the loss of a batch is the mean over its
images.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from scenivid.errors import ConfigError
from scenivid.styles.translator.network import initialise
from scenivid.training.run.random_state import generator

_MASKED_COSINE = -10.0
"""Replaces a cosine that must be excluded from a softmax."""


@dataclass(frozen=True)
class ContrastSettings:
    """Settings of the projection heads and the three contrastive losses; the defaults are the paper's."""

    places: int = 256
    """Random locations per layer; fewer where a layer has fewer."""
    width: int = 256
    """Length of a projected feature."""
    temperature: float = 0.07
    gamma_start: float = 50.0
    gamma_end: float = 10.0
    """γ of HDCE's hard-negative weights decays linearly from `gamma_start` to this."""

    def __post_init__(self) -> None:
        if self.places < 2 or self.width < 1 or min(self.temperature, self.gamma_start, self.gamma_end) <= 0:
            raise ConfigError(
                "contrast: places must be at least 2, width at least 1, and temperature and gammas above 0"
            )


class ProjectionHeads(nn.Module):
    """One MLP, Linear(C, D)–ReLU–Linear(D, D), for each feature layer with C `channels`."""

    def __init__(self, channels: Sequence[int], width: int = 256) -> None:
        super().__init__()
        self.heads = nn.ModuleList(
            nn.Sequential(nn.Linear(count, width), nn.ReLU(), nn.Linear(width, width)) for count in channels
        )
        initialise(self)

    def forward(self, features: Sequence[Tensor], positions: Sequence[Tensor]) -> list[Tensor]:
        """Project each layer's features [N, C, H, W] at its positions [N, P] to unit vectors [N, P, D].

        This runs in float32: untrained heads give short vectors, and the gradient of the normalisation, which
        is inversely proportional to their length, overflows float16.
        """
        with torch.autocast(features[0].device.type, enabled=False):
            return [
                F.normalize(head(gather(layer, indices).float()), dim=2)
                for head, layer, indices in zip(self.heads, features, positions, strict=True)
            ]


def gather(features: Tensor, positions: Tensor) -> Tensor:
    """Feature vectors at flat positions: [N, C, H, W], int64 [N, P] to [N, P, C]."""
    flat = features.flatten(2)
    picked = flat.gather(2, positions[:, None].expand(-1, flat.shape[1], -1))
    return picked.transpose(1, 2)


def draw_positions(features: Sequence[Tensor], count: int, key: Sequence[int], first: int) -> list[Tensor]:
    """Draw distinct random positions in each layer, independently of the batch size and process count.

    They are drawn on the features' device, so they differ between a GPU and the CPU.

    Args:
        features: [N, C, H, W] each; only their sizes and device matter.
        key: identifies the random stream, such as (seed, step, branch).
        first: index of the first image in the global batch of all processes.

    Returns:
        int64 [N, min(count, H·W)] each: row i depends only on `key`, first + i and the layer.
    """
    drawn = []
    for number, layer in enumerate(features):
        size = layer.shape[2] * layer.shape[3]
        rows = [
            torch.randperm(
                size, generator=generator(*key, first + i, number, device=layer.device), device=layer.device
            )[:count]
            for i in range(layer.shape[0])
        ]
        drawn.append(torch.stack(rows))
    return drawn


def patch_nce(q: Tensor, k: Tensor, temperature: float = 0.07) -> Tensor:
    """PatchNCE (Park et al. 2020): −log of the softmax of cos/τ at the same position.

    The negatives of a position are all other positions of the same key image.
    """
    logits = q @ k.detach().transpose(1, 2) / temperature
    labels = torch.arange(q.shape[1], device=q.device).expand(q.shape[0], -1)
    return F.cross_entropy(logits.flatten(0, 1), labels.flatten())


def hard_weights(k: Tensor, gamma: float) -> Tensor:
    """Weights of the negatives, [N, P, P] in (0, 1]: higher for keys that are more similar.

    w = softmax over each row of (k·kᵀ with diagonal −10) / γ, divided by the row's maximum.
    """
    k = k.detach()
    weights = (_mask_diagonal(k @ k.transpose(1, 2)) / gamma).softmax(2)
    return weights / weights.amax(2, keepdim=True)


def hdce(q: Tensor, k: Tensor, gamma: float, temperature: float = 0.07) -> Tensor:
    """Hard-negative decoupled contrast (Jung et al. 2022): the positive is not in the denominator.

    mean log Σ_j exp((w_ij·cos(q_i, k_j) − cos(q_i, k_i)) / τ), with the diagonal of w·cos at −10.
    """
    k = k.detach()
    positive = (q * k).sum(2, keepdim=True)
    negative = _mask_diagonal(hard_weights(k, gamma) * (q @ k.transpose(1, 2)))
    return ((negative - positive) / temperature).logsumexp(2).mean()


def src(q: Tensor, k: Tensor) -> Tensor:
    """Semantic relation consistency (Jung et al. 2022): preserve the similarities between positions.

    Jensen–Shannon divergence of softmax over columns of q·qᵀ and of k·kᵀ, summed over the matrix.
    """
    p = (q @ q.transpose(1, 2)).log_softmax(1)
    r = (k @ k.transpose(1, 2)).log_softmax(1).detach()
    middle = torch.logaddexp(p, r) - math.log(2)
    divergence = p.exp() * (p - middle) + r.exp() * (r - middle)
    return 0.5 * divergence.sum((1, 2)).mean()


def mean_over_layers(losses: Sequence[Tensor]) -> Tensor:
    """Average the scalar losses of several feature layers."""
    return torch.stack(list(losses)).mean()


def _mask_diagonal(matrix: Tensor) -> Tensor:
    diagonal = torch.eye(matrix.shape[1], dtype=torch.bool, device=matrix.device)
    return matrix.masked_fill(diagonal, _MASKED_COSINE)
