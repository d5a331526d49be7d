"""`scenivid train finetune`: fine-tunes the source StyleGAN2 on anime scenes, under semantic constraints.

L_G = L_GAN + λ_g·(D_CLIP + λ_l·LPIPS) + λ_p·PatchNCE (Scenimefy, section 3.1), on images that both generators
make from the same w and noise. D_CLIP is the cosine distance of CLIP's embeddings. The directional loss and
the alternative networks are our additions. Freezing the coarse layers (FreezeG and FreezeD) preserves the
layout of the images.

Unless stated otherwise, images are [N, 3, H, W] float RGB in [0, 1]. Gradients reach the images, never the
encoder.
"""

from __future__ import annotations

import copy
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Literal

import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.errors import ConfigError
from scenivid.pixels import from_signed
from scenivid.similarity.efficientnet import EfficientNetLite0
from scenivid.similarity.perceptual import Distance, open_distance, untrained_distance
from scenivid.similarity.semantic import EncoderName, SemanticEncoder, open_encoder, untrained_encoder
from scenivid.training.data.augment import Augment
from scenivid.training.data.datasets import ImageSet, InMemoryImageSet, stack_images
from scenivid.training.losses.contrastive import patch_nce
from scenivid.training.pairs.segmenters import open_segmenter
from scenivid.training.pairs.selection import score_pairs
from scenivid.training.recipe import RunSettings, changeable
from scenivid.training.run.distributed import World, open_world
from scenivid.training.run.log import grid
from scenivid.training.run.loop import Progress
from scenivid.training.run.prerequisites import (
    RequiredWeights,
    fetch_weights,
    open_if_present,
    report_missing_weights,
)
from scenivid.training.run.random_state import generator
from scenivid.training.stylegan.discriminator import Discriminator, load_discriminator
from scenivid.training.stylegan.gan import ExtraLosses, GanSettings
from scenivid.training.stylegan.network import Generator, StyleGAN2Params, find_checkpoint, load_generator
from scenivid.training.stylegan.realism import FrechetMonitor, RealismSettings, sample
from scenivid.training.stylegan.run import (
    NETWORKS_FILE,
    StyleGanProgram,
    open_images,
    plan_gan,
    simulate_gan_step,
)
from scenivid.weights.catalogue import CLIP, VGG16, VGG19
from scenivid.weights.extras import DINO

_CHUNK = 8
"""Pairs measured at a time, which bounds memory."""
_PUBLISHED = {"clip": CLIP, "dino": DINO, "vgg19": VGG19}
"""Published weights of each encoder that needs some."""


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
            raise ConfigError("constraints: patches must be at least 2, and direction_images at least 1")

    @property
    def active(self) -> bool:
        """Whether any of the losses is switched on."""
        return self.patch > 0 or self.semantic * max(self.directional, self.embedding, self.perceptual) > 0

    @property
    def wants_lpips(self) -> bool:
        """Whether the losses need the LPIPS network."""
        return self.perceptual_network == "lpips" and self.semantic * self.perceptual > 0


@dataclass(frozen=True)
class Recipe:
    """Settings of one fine-tuning run; train/recipes/paper-finetune.toml is closest to the authors'."""

    program: Literal["finetune"] = "finetune"
    run: RunSettings = RunSettings(steps=1000, sample_every=100)
    source: Path = Path("runs/stylegan/stylegan2.pt")
    """The source networks in the published layout (g_ema or g, and d), or "stylegan2-scenes"."""
    images: Path = Path("data/open/paintings")
    """Folder of the target domain."""
    gan: GanSettings = GanSettings(
        batch=8, path=0.0, ema=0.5 ** (32 / 10_000), augment="ada", trained_blocks=4, frozen_d_layers=3
    )
    constraints: Constraints = Constraints()
    realism: RealismSettings = RealismSettings(every=100)
    zoom_min: float = 1.0
    zoom_max: float = 1.0
    flip: bool = True
    in_memory: bool = False
    workers: int = changeable(2)

    def __post_init__(self) -> None:
        if self.gan.trained_blocks < 1:
            raise ConfigError("finetune shares the source's mapping: gan.trained_blocks must be at least 1")


def run(
    recipe: Recipe,
    out: Path,
    *,
    minutes: float | None = None,
    dry_run: bool = False,
    progress: Callable[[Progress], None] | None = None,
) -> Path:
    """Fine-tune, or resume, and write `out`/stylegan2.pt in the published layout.

    Raises:
        CheckpointError: the source checkpoint or the encoder's weights are unavailable or don't fit.
        DataError: no usable images.
    """
    if dry_run:
        plan(recipe)
        return out / NETWORKS_FILE
    fetch_weights(weights_of(recipe))
    source = load_generator(recipe.source)
    discriminator = load_discriminator(recipe.source, source.params)
    augment = Augment(source.params.size, recipe.zoom_min, recipe.zoom_max, recipe.flip)
    images = open_images(recipe.images, augment, recipe.run.seed, recipe.in_memory)
    torch.manual_seed(recipe.run.seed)
    return FinetuneProgram(recipe, source, discriminator, images, open_world()).fit(out, minutes, progress)


def plan(recipe: Recipe, pending: Mapping[Path, StyleGAN2Params | None] = {}) -> None:
    """Dry run: check the inputs, and log the network sizes, the estimated memory and missing weights.

    Args:
        pending: paths that earlier stages of a chain will write, with the parameters of each StyleGAN2.
    """
    file = find_checkpoint(recipe.source)
    source = open_if_present("source", partial(load_generator, file), file, pending=pending)
    params = source.params if source is not None else pending.get(recipe.source) or StyleGAN2Params()
    if source is not None:
        load_discriminator(recipe.source, params)
    augment = Augment(params.size, recipe.zoom_min, recipe.zoom_max, recipe.flip)
    plan_gan(recipe, augment, params, partial(simulate_step, recipe, params))
    report_missing_weights(weights_of(recipe))


def simulate_step(recipe: Recipe, params: StyleGAN2Params) -> None:
    """Run one step with everything that fine-tuning allocates, for `peak_bytes`."""
    settings, extra = recipe.constraints, None
    source = Generator(params).eval().requires_grad_(False)
    segmenter = EfficientNetLite0() if recipe.realism.every else None
    if settings.active:
        encoder = untrained_encoder(settings.encoder)
        lpips = untrained_distance("lpips") if settings.wants_lpips else None
        direction = None
        if settings.semantic * settings.directional > 0:
            direction = encoder.global_embedding(torch.empty(1, 3, params.size, params.size))[0]
        losses = ConstraintLosses(source, encoder, lpips, settings, direction)
        extra = partial(losses.losses, rng=torch.Generator())
    simulate_gan_step(params, recipe.gan, recipe.realism, extra)
    del segmenter


def weights_of(recipe: Recipe) -> list[RequiredWeights]:
    """Published weights that the losses need."""
    settings = recipe.constraints
    required: list[RequiredWeights] = []
    if settings.active and settings.encoder in _PUBLISHED:
        required.append((_PUBLISHED[settings.encoder], settings.weights))
    if settings.wants_lpips:
        required.append((VGG16, settings.lpips_weights))
    return required


class FinetuneProgram(StyleGanProgram):
    """Trains a copy of the `source` generator, and keeps it close to the original with semantic losses."""

    def __init__(
        self,
        recipe: Recipe,
        source: Generator,
        d: Discriminator,
        images: ImageSet | InMemoryImageSet,
        world: World,
    ) -> None:
        self.source = source.to(world.device).eval().requires_grad_(False)
        super().__init__(recipe, copy.deepcopy(source), d, images, world)
        self.constraints = self._open_constraints(recipe.constraints) if recipe.constraints.active else None
        self.segmenter = open_segmenter("clusters", world.device) if self.realism is not None else None

    def samples(self) -> Tensor:
        """Return alternating rows of source and fine-tuned images with the same w, then real images."""
        source, tuned = (torch.split(images.cpu(), 8) for images in self._sample_pairs(0, 24))
        rows = [row for pair in zip(source, tuned, strict=True) for row in pair]
        return grid([*rows, stack_images(self.images, 0, 8)])

    def _sample_pairs(self, first: int, count: int) -> list[Tensor]:
        # The generators share the mapping and the stored noise, so samples of the same index form a pair.
        return [sample(net, self.seed, first, count, psi=0.7) for net in (self.source, self.gan.ema)]

    def _measure(self, realism: FrechetMonitor) -> dict[str, float]:
        """Measure FD-EffNet and the mean agreement of the segmentations of pairs."""
        assert self.segmenter is not None
        metrics = super()._measure(realism)
        count = min(64, realism.settings.images)
        scores = []
        for first in range(0, count, _CHUNK):
            scores += score_pairs(self.segmenter, *self._sample_pairs(first, min(_CHUNK, count - first)))
        return metrics | {"agreement": sum(score.agreement for score in scores) / len(scores)}

    def _extra_losses(self, index: int) -> ExtraLosses | None:
        if self.constraints is None:
            return None
        return partial(self.constraints.losses, rng=generator(self.seed, 7, index, device=self.world.device))

    def _open_constraints(self, settings: Constraints) -> ConstraintLosses:
        device = self.world.device
        encoder = open_encoder(settings.encoder, device, settings.weights, self.gan.mixed.dtype)
        lpips = open_distance("lpips", device, settings.lpips_weights) if settings.wants_lpips else None
        direction = self._direction(encoder, settings) if settings.semantic * settings.directional else None
        return ConstraintLosses(self.source, encoder, lpips, settings, direction)

    def _direction(self, encoder: SemanticEncoder, settings: Constraints) -> Tensor:
        """Estimate the embedding direction from the source to the target domain, from prompts or images."""
        if settings.source_text is not None and settings.target_text is not None:
            from scenivid.similarity.clip_encoder import ClipEncoder

            assert isinstance(encoder, ClipEncoder)
            return encoder.text_direction(settings.source_text, settings.target_text)
        chunk = min(16, settings.direction_images)
        starts = range(0, settings.direction_images, chunk)
        source = (sample(self.source, self.seed, i, chunk) for i in starts)
        target = (stack_images(self.images, i, 16).to(self.world.device) for i in starts)
        return image_direction(encoder, source, target)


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


def patch_contrast(encoder: SemanticEncoder, x: Tensor, y: Tensor, boxes: Tensor) -> Tensor:
    """PatchNCE on embeddings of boxes: each box of y must match the same box of x, and no other.

    The keys (x) get no gradient. Scenimefy, patch-wise CLIP term: ℓ = −log softmax_k(⟨y_i, x_k⟩/τ)_{k=i}.
    """
    with torch.no_grad():
        keys = encoder.patch_embeddings(x, boxes)
    return patch_nce(encoder.patch_embeddings(y, boxes), keys)


def draw_boxes(count: int, generator: torch.Generator, smallest: float = 0.2, largest: float = 0.5) -> Tensor:
    """Draw random squares [count, 4], with sides between the given fractions of the image's side."""
    draws = torch.rand(count, 3, generator=generator, device=generator.device)
    side = smallest + (largest - smallest) * draws[:, 0]
    left, top = draws[:, 1] * (1 - side), draws[:, 2] * (1 - side)
    return torch.stack([left, top, left + side, top + side], dim=1)
