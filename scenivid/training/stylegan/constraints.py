"""Losses that keep a fine-tuned generator close to its source, on images of the same w and noise.

λ_g·(D_CLIP + λ_l·LPIPS) + λ_p·PatchNCE, Scenimefy section 3.1. D_CLIP is the cosine distance of CLIP's
embeddings. The directional loss and the alternative networks are our additions. Unless stated otherwise,
images are [N, 3, H, W] float RGB in [0, 1]. Gradients reach the images, never the encoder.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.errors import ConfigError
from scenivid.perception.perceptual import Distance
from scenivid.perception.semantic import EncoderName, SemanticEncoder
from scenivid.pixels import from_signed
from scenivid.training.losses.contrastive import patch_nce
from scenivid.training.stylegan.network import Generator


@dataclass(frozen=True)
class Constraints:
    """Weights of the semantic losses. With all at 0, fine-tuning is unconstrained. The defaults of
    `perceptual` and `patch` are ours; paper-finetune.toml has the authors' lower values."""

    encoder: EncoderName = "clip"
    weights: Path | None = None
    """A local weights file for the encoder, instead of a download."""
    semantic: float = 1.0
    """λ_g: a common factor of `directional`, `embedding` and `perceptual`."""
    directional: float = 0.0
    """Weight of the loss that moves all embeddings from the source towards the target domain. Not in the
    paper."""
    embedding: float = 1.0
    """Weight of D_CLIP, the distance between the global embeddings of a pair."""
    perceptual: float = 0.5
    """λ_l: perceptual distance of a pair."""
    perceptual_network: Literal["lpips", "encoder"] = "lpips"
    """LPIPS on VGG16, as in the paper, or the encoder's own feature distance, which needs no further weights.
    """
    lpips_weights: Path | None = None
    """A local copy of torchvision's or timm's VGG16 weights, instead of a download."""
    patch: float = 0.5
    """λ_p: weight of PatchNCE between corresponding patches of a pair."""
    patches: int = 16
    """Patches per image."""
    source_text: str | None = None
    """CLIP prompt for the source domain. The direction leads from it to `target_text`; with none, it is
    estimated from images."""
    target_text: str | None = None
    direction_images: int = 256
    """Images per domain from which the direction is estimated, if there are no prompts."""

    def __post_init__(self) -> None:
        if (self.source_text is None) != (self.target_text is None):
            raise ConfigError("constraints: give both source_text and target_text, or neither")
        if self.source_text is not None and self.encoder != "clip":
            raise ConfigError(f"constraints: {self.encoder} has no text encoder; use the encoder clip")
        if self.patches < 2 or self.direction_images < 1:
            raise ConfigError("constraints: patches must be at least 2, direction_images 1")

    @property
    def active(self) -> bool:
        """Whether any of the losses is switched on."""
        return self.patch > 0 or self.semantic * max(self.directional, self.embedding, self.perceptual) > 0

    @property
    def wants_lpips(self) -> bool:
        """Whether the losses need the LPIPS network."""
        return self.perceptual_network == "lpips" and self.semantic * self.perceptual > 0


@dataclass(frozen=True, eq=False)
class ConstraintLosses:
    """Compares a fine-tuned generator's images with those of its `source` generator."""

    source: Generator
    encoder: SemanticEncoder
    lpips: Distance | None
    """The perceptual distance; None uses the encoder's own."""
    settings: Constraints
    direction: Tensor | None
    """[D], from the source domain to the target's; None leaves the directional loss out."""

    def losses(
        self, images: Tensor, w: Tensor, noise: Sequence[Tensor], rng: torch.Generator
    ) -> dict[str, Tensor]:
        """The weighted losses of `images`, in [-1, 1], which were generated from `w` and `noise`."""
        with torch.no_grad():
            x = from_signed(self.source(w, noise))
        return self.compare(x, from_signed(images), draw_boxes(self.settings.patches, rng))

    def compare(self, x: Tensor, y: Tensor, boxes: Tensor) -> dict[str, Tensor]:
        """Return the enabled losses, weighted, by name.

        Args:
            x: the source generator's images; no gradient reaches them.
            y: the fine-tuned generator's images.
            boxes: [K, 4] patches for PatchNCE.
        """
        losses: dict[str, Tensor] = {}
        x, encoder, settings = x.detach(), self.encoder, self.settings
        if self.direction is not None:
            weight = settings.semantic * settings.directional
            losses["directional"] = weight * directional_loss(encoder, x, y, self.direction)
        if weight := settings.semantic * settings.embedding:
            losses["embedding"] = weight * embedding_distance(encoder, x, y)
        if weight := settings.semantic * settings.perceptual:
            losses["perceptual"] = weight * (self.lpips or encoder.distance)(y, x)
        if settings.patch:
            losses["patch"] = settings.patch * patch_contrast(encoder, x, y, boxes)
        return losses


def embedding_distance(encoder: SemanticEncoder, x: Tensor, y: Tensor) -> Tensor:
    """Mean of 1 − cos between the global embeddings of x and y; 0..2."""
    return (1 - (encoder.global_embedding(x) * encoder.global_embedding(y)).sum(1)).mean()


def directional_loss(encoder: SemanticEncoder, x: Tensor, y: Tensor, direction: Tensor) -> Tensor:
    """Mean of 1 − cos(E(y) − E(x), direction) (StyleGAN-NADA, Gal et al. 2021, eq. 2); 0..2.

    Args:
        direction: [D], the change of domain: `image_direction`, or CLIP's `text_direction`.
    """
    change = encoder.global_embedding(y) - encoder.global_embedding(x)
    return (1 - F.cosine_similarity(change, direction[None], eps=1e-6)).mean()


@torch.no_grad()
def image_direction(encoder: SemanticEncoder, x: Iterable[Tensor], y: Iterable[Tensor]) -> Tensor:
    """The unit vector [D] from the mean embedding of the batches `x` to that of the batches `y`."""
    first, second = (torch.cat([encoder.global_embedding(b) for b in side]).mean(0) for side in (x, y))
    return F.normalize(second - first, dim=0)


def patch_contrast(
    encoder: SemanticEncoder, x: Tensor, y: Tensor, boxes: Tensor, temperature: float = 0.07
) -> Tensor:
    """PatchNCE on embeddings of boxes: each box of y must match the same box of x, and no other.

    The keys (x) get no gradient. Scenimefy, patch-wise CLIP term: ℓ = −log softmax_k(⟨y_i, x_k⟩/τ)_{k=i}.
    """
    with torch.no_grad():
        keys = encoder.patch_embeddings(x, boxes)
    return patch_nce(encoder.patch_embeddings(y, boxes), keys, temperature)


def draw_boxes(count: int, generator: torch.Generator, smallest: float = 0.2, largest: float = 0.5) -> Tensor:
    """Draw random squares [count, 4], with sides between the given fractions of the image's side."""
    draws = torch.rand(count, 3, generator=generator, device=generator.device)
    side = smallest + (largest - smallest) * draws[:, 0]
    left, top = draws[:, 1] * (1 - side), draws[:, 2] * (1 - side)
    return torch.stack([left, top, left + side, top + side], dim=1)
