"""`scenivid train finetune`: fine-tunes the source StyleGAN2 on anime scenes, under semantic constraints.

L_G is L_GAN plus the losses of `stylegan.constraints` (Scenimefy, section 3.1). Freezing the coarse layers
(FreezeG and FreezeD) preserves the layout of the images.
"""

from __future__ import annotations

import copy
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Literal

import torch
from torch import Tensor

from scenivid.errors import ConfigError
from scenivid.perception.perceptual import open_distance
from scenivid.perception.semantic import SemanticEncoder, open_encoder
from scenivid.training.data.datasets import Augment, ImageSet, InMemoryImageSet, stack_images
from scenivid.training.pairs.segmenters import open_segmenter
from scenivid.training.pairs.selection import score_pairs
from scenivid.training.recipe import RunSettings, changeable
from scenivid.training.run.distributed import World, open_world
from scenivid.training.run.log import grid
from scenivid.training.run.loop import Progress
from scenivid.training.run.prerequisites import (
    NO_PENDING_OUTPUTS,
    PendingOutputs,
    RequiredWeights,
    fetch_weights,
    open_if_present,
    report_missing_weights,
)
from scenivid.training.run.random_state import generator
from scenivid.training.stylegan.constraints import ConstraintLosses, Constraints, image_direction
from scenivid.training.stylegan.discriminator import Discriminator, load_discriminator
from scenivid.training.stylegan.gan import ExtraLosses, GanSettings
from scenivid.training.stylegan.network import Generator, StyleGAN2Params, load_generator
from scenivid.training.stylegan.realism import FrechetMonitor, RealismSettings, sample
from scenivid.training.stylegan.run import NETWORKS_FILE, StyleGanProgram, open_images, plan_gan
from scenivid.weights.catalogue import CLIP, DINO, VGG16, VGG19

_CHUNK = 8
"""Pairs measured at a time, which bounds memory."""
_PUBLISHED = {"clip": CLIP, "dino": DINO, "vgg19": VGG19}
"""Published weights of each encoder that needs some."""


@dataclass(frozen=True)
class Recipe:
    """Settings of one fine-tuning run; train/recipes/paper-finetune.toml is closest to the authors'."""

    program: Literal["finetune"] = "finetune"
    run: RunSettings = RunSettings(steps=1000, sample_every=100)
    source: Path = Path("runs/stylegan/stylegan2.pt")
    """Checkpoint of the source networks in the published layout: g_ema (or g) and d."""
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


def plan(recipe: Recipe, pending: PendingOutputs = NO_PENDING_OUTPUTS) -> None:
    """Dry run: check the inputs, and log the network sizes, the estimated memory and missing weights."""
    source = open_if_present("source", partial(load_generator, recipe.source), recipe.source, pending=pending)
    params = source.params if source is not None else pending.get(recipe.source) or StyleGAN2Params()
    if source is not None:
        load_discriminator(recipe.source, params)
    augment = Augment(params.size, recipe.zoom_min, recipe.zoom_max, recipe.flip)
    plan_gan(recipe, augment, params, recipe.constraints)
    report_missing_weights(weights_of(recipe))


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
        encoder = open_encoder(settings.encoder, device, settings.weights)
        lpips = open_distance("lpips", device, settings.lpips_weights) if settings.wants_lpips else None
        direction = self._direction(encoder, settings) if settings.semantic * settings.directional else None
        return ConstraintLosses(self.source, encoder, lpips, settings, direction)

    def _direction(self, encoder: SemanticEncoder, settings: Constraints) -> Tensor:
        """Estimate the embedding direction from the source to the target domain, from prompts or images."""
        if settings.source_text is not None and settings.target_text is not None:
            from scenivid.perception.clip_encoder import ClipEncoder

            assert isinstance(encoder, ClipEncoder)
            return encoder.text_direction(settings.source_text, settings.target_text)
        chunk = min(16, settings.direction_images)
        starts = range(0, settings.direction_images, chunk)
        source = (sample(self.source, self.seed, i, chunk) for i in starts)
        target = (stack_images(self.images, i, 16).to(self.world.device) for i in starts)
        return image_direction(encoder, source, target)
