"""The losses of a lite network: reconstruction, perceptual, adversarial and contrastive.

The contrastive losses are those of Scenimefy (ICCV 2023, after Jung et al. 2022 and Park et al. 2020), on the
features of the network's own encoder: HDCE between a photograph and its output, and StylePatchNCE between the
output and its target. Each has its own projection heads.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from functools import lru_cache, partial

import torch
from torch import Tensor, nn

from scenivid.imaging.ink import apply_ink
from scenivid.pixels import to_float
from scenivid.similarity.efficientnet import load_efficientnet
from scenivid.styles.lite.network import Lite
from scenivid.training.data.augment import Augment
from scenivid.training.data.datasets import InMemoryImageSet
from scenivid.training.data.images import scan
from scenivid.training.lite.recipe import Recipe
from scenivid.training.losses.contrastive import (
    ContrastSettings,
    ProjectionHeads,
    draw_positions,
    hdce,
    mean_over_layers,
    patch_nce,
)
from scenivid.training.losses.feature_critic import ProjectedDiscriminator
from scenivid.training.painter.styles import painter_style
from scenivid.training.run.acceleration import MixedPrecision, adam
from scenivid.training.run.distributed import World
from scenivid.training.run.program import Stateful

MARGIN = 8
"""Pixels ignored at a crop's edge, where the painter had context that the network lacks."""
_LINE_WEIGHT = 4.0
"""Extra weight of a pixel on a full line, because lines are rare."""

# The paper's values for the heads, which start from random weights even if the network doesn't.
_LEARNING_RATE = 2e-4
_BETAS = (0.5, 0.999)

_FEATURE_MARGIN = 16
"""Pixels at a crop's edge whose features are ignored: the stride of the coarsest layer."""


def reconstruction_losses(output: Tensor, target: Tensor, vivid: float = 0.0) -> dict[str, Tensor]:
    """L1 of pixels, edges, regions and local sharpness, for [N, 3, H, W]. See `Recipe.vivid`."""
    error = output - target
    laplacian = (
        4 * error[..., 1:-1, 1:-1]
        - error[..., :-2, 1:-1]
        - error[..., 2:, 1:-1]
        - error[..., 1:-1, :-2]
        - error[..., 1:-1, 2:]
    )
    edges = error.diff(dim=-1).abs().mean() + error.diff(dim=-2).abs().mean() + 0.25 * laplacian.abs().mean()
    weighted = error * (1 + vivid * (target.amax(1, keepdim=True) - target.amin(1, keepdim=True)))
    return {
        "pixel": weighted.abs().mean(),
        "edges": edges,
        "colour": _block_means(weighted, 8).abs().mean(),
        "sharpness": (_local_sharpness(output) - _local_sharpness(target)).abs().mean(),
    }


def line_losses(output: Tensor, target: Tensor) -> dict[str, Tensor]:
    """Losses of the line field, [N, 1, H, W].

    The L2 term gets lines started, where L1 alone would omit anything that is rarer than its absence. The
    amount keeps lines whose position is uncertain from fading to a faint mean.
    """
    error = output - target
    gradients = error.diff(dim=-1).abs().mean() + error.diff(dim=-2).abs().mean()
    return {
        "line": ((error.abs() + 2 * error**2) * (1 + _LINE_WEIGHT * target)).mean() + gradients,
        "line_amount": _block_means(output.clamp(0, 1) ** 2 - target**2, 8).abs().mean(),
    }


def crop_margin(image: Tensor) -> Tensor:
    """Crop `MARGIN` pixels off each edge of [..., H, W]."""
    return image[..., MARGIN:-MARGIN, MARGIN:-MARGIN]


class ContrastiveLosses:
    """HDCE and StylePatchNCE, with their projection heads and the heads' optimiser.

    Args:
        net: the network whose encoder supplies the features; only its channel counts are read.
        names: "hdce", "style_nce" or both.
    """

    def __init__(
        self, net: Lite, names: Collection[str], settings: ContrastSettings, device: torch.device
    ) -> None:
        self.settings = settings
        self.heads = nn.ModuleDict(
            {name: ProjectionHeads(net.feature_channels, settings.width) for name in names}
        ).to(device)
        self.optimizer = adam(self.heads.parameters(), _LEARNING_RATE, _BETAS, device)

    def state(self) -> Mapping[str, Stateful]:
        """The heads and their optimiser, for a checkpoint."""
        return {"heads": self.heads, "heads_optimizer": self.optimizer}

    def losses(
        self, source: Sequence[Tensor], output: Sequence[Tensor], target: Sequence[Tensor],
        key: tuple[int, ...], first: int, gamma: float,
    ) -> dict[str, Tensor]:  # fmt: skip
        """Compute the enabled losses, each averaged over layers and images.

        Call it outside of autocast: differences of nearly equal numbers need float32.

        Args:
            source, output, target: features, [N, C, H, W] per layer, of the photographs, and of their outputs
                and targets with outlines drawn. Gradients reach only `output`.
            key: seeds the sampling of patch positions, such as (seed, step).
            first: index of the first image in the global batch of all processes.
            gamma: softness of the hard negatives' weights, see `hdce`.
        """
        settings = self.settings
        losses: dict[str, tuple[Sequence[Tensor], Callable[[Tensor, Tensor], Tensor]]] = {
            "hdce": (source, partial(hdce, gamma=gamma, temperature=settings.temperature)),
            "style_nce": (target, partial(patch_nce, temperature=settings.temperature)),
        }
        values = {}
        for branch, (name, heads) in enumerate(self.heads.items()):
            reference, loss = losses[name]
            queries, keys = _crop_features(output), _crop_features(reference)
            positions = draw_positions(queries, settings.places, (*key, branch), first)
            with torch.no_grad():
                k = heads(keys, positions)
            q = heads(queries, positions)
            values[name] = mean_over_layers([loss(a, b) for a, b in zip(q, k, strict=True)])
        return values


class FeatureLosses:
    """Perceptual and, if enabled, adversarial loss on the features of a frozen EfficientNet-Lite0."""

    def __init__(self, recipe: Recipe, mixed: MixedPrecision, world: World) -> None:
        self.recipe, self.mixed, self.world = recipe, mixed, world
        self.ink = painter_style(recipe.style).ink
        self.backbone = load_efficientnet(world.device).to(memory_format=torch.channels_last)
        self.paintings: InMemoryImageSet | None = None
        self.critic: ProjectedDiscriminator | None = None
        if recipe.weights.adversarial:
            low, high = recipe.painting_zoom
            augment = Augment(recipe.crop, low, high)
            self.paintings = InMemoryImageSet(scan(recipe.paintings), augment, recipe.run.seed)
            examples = to_float(torch.stack([self.paintings[i] for i in range(16)])).to(world.device)
            self.critic = ProjectedDiscriminator(self._features(_crop_paintings(examples)), recipe.critic)
            self.critic.to(world.device)
            self.critic_optimizer = torch.optim.Adam(self.critic.parameters(), lr=2e-4, betas=(0.5, 0.99))

    def state(self) -> Mapping[str, Stateful]:
        """The discriminator and its optimiser, if there is one."""
        if self.critic is None:
            return {}
        return {"critic": self.critic, "critic_optimizer": self.critic_optimizer}

    def losses(self, output: Tensor, target: Tensor, real: Tensor | None, index: int) -> dict[str, Tensor]:
        """Compute both losses, and take the discriminator's optimiser step.

        Args:
            output, target: [N, 3 or 4, H, W]. Gradients reach `output`.
            real: unpaired paintings, [N, 3, C, C] in [0, 1]; None skips the adversarial loss.
            index: the training step.
        """
        recipe, losses = self.recipe, {}
        critic = self.critic if index >= recipe.adversarial_from else None
        adversarial = critic is not None and real is not None
        count = len(output) if adversarial else recipe.perceptual_crops
        features = self._features(crop_margin(apply_ink(output[:count], self.ink)))
        if recipe.weights.perceptual:
            crops = slice(0, recipe.perceptual_crops)
            with torch.no_grad():
                expected = self._features(crop_margin(apply_ink(target[crops], self.ink)))
            terms = [
                (a[crops].float() - b.float()).abs().mean() / (b.float().abs().mean() + 1e-3)
                for a, b in zip(features, expected, strict=True)
            ]
            losses["perceptual"] = torch.stack(terms).mean()
        if critic is not None and real is not None:
            with torch.no_grad():
                real_features = self._features(_crop_paintings(real))
            loss = critic.loss(features, real_features)
            self.critic_optimizer.zero_grad(set_to_none=True)
            self.mixed.scale(loss).backward()  # type: ignore[no-untyped-call]
            self.mixed.step(self.critic_optimizer, sync_gradients=self.world.average_gradients)
            losses |= {"adversarial": critic.generator_loss(features), "critic": loss.detach()}
        return losses

    def _features(self, images: Tensor) -> list[Tensor]:
        with self.mixed.cast():
            return self.backbone.forward_features(images)


def _local_sharpness(image: Tensor) -> Tensor:
    """4 × 4 means of |∂x| + |∂y|."""
    across, down = image.diff(dim=-1).abs(), image.diff(dim=-2).abs()
    return _block_means(across[..., :-1, :], 4) + _block_means(down[..., :-1], 4)


def _block_means(image: Tensor, side: int) -> Tensor:
    """Means of whole side × side blocks. On CPUs, matrix products are several times as fast as pooling."""
    rows, columns = (_pooling_matrix(length, side, image.dtype, image.device) for length in image.shape[-2:])
    return rows.T @ image @ columns


@lru_cache
def _pooling_matrix(length: int, side: int, dtype: torch.dtype, device: torch.device) -> Tensor:
    """[length, length // side]: column i averages `side` entries. It is cached on the device."""
    count = length // side
    pool = torch.zeros(length, count)
    pool[: count * side] = torch.eye(count).repeat_interleave(side, 0) / side
    return pool.to(device, dtype)


def _crop_features(features: Sequence[Tensor]) -> list[Tensor]:
    """Crop `_FEATURE_MARGIN` pixels off each layer: no loss applies there, and the encoder sees padding."""
    cropped = []
    for layer in features:
        margin = _FEATURE_MARGIN * layer.shape[-1] // features[0].shape[-1]
        cropped.append(layer[..., margin : layer.shape[-2] - margin, margin : layer.shape[-1] - margin])
    return cropped


def _crop_paintings(crops: Tensor) -> Tensor:
    """Crop the same margin off paintings, [N, 3, C, C], as off the outputs."""
    return crop_margin(crops).contiguous(memory_format=torch.channels_last)
