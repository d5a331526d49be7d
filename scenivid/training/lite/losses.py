"""Perceptual losses of a lite network: by EfficientNet-Lite0, and patch-wise contrast by its own encoder.

The contrast is the paper's (Scenimefy, ICCV 2023, after Jung et al. 2022 and Park et al. 2020), for a network
that learns from painted pairs: HDCE between a photograph and its result, StylePatchNCE between the result and
the painting of that photograph, the pseudo pair. Each has projection heads of its own.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from functools import partial

import torch
from torch import Tensor, nn

from scenivid.imaging.ink import apply_ink
from scenivid.perception.efficientnet import load_efficientnet
from scenivid.pixels import to_float
from scenivid.styles.legacy.lite.network import Lite
from scenivid.training.data.augment import Augment
from scenivid.training.data.images import scan
from scenivid.training.data.in_memory import InMemoryImageSet
from scenivid.training.lite.recipe import Recipe
from scenivid.training.losses.contrastive import (
    ContrastSettings,
    ProjectionHeads,
    draw_positions,
    hdce,
    mean_over_layers,
    patch_nce,
)
from scenivid.training.losses.lite import crop_margin
from scenivid.training.losses.projected_discriminator import ProjectedDiscriminator
from scenivid.training.painter.styles import painter_style
from scenivid.training.run.acceleration import MixedPrecision, adam
from scenivid.training.run.distributed import World
from scenivid.training.run.program import Stateful

_LEARNING_RATE, _BETAS = 2e-4, (0.5, 0.999)
"""Learning rate and betas of the heads, the paper's: they start at random even if the network doesn't."""
_FEATURE_MARGIN = 16
"""Pixels at a crop's edge whose features are ignored: one place of the coarsest layer."""


class ContrastiveLosses:
    """The heads and their optimiser, and the losses they give.

    Args:
        net: whose encoder gives the features; only its channel counts matter.
        wanted: "hdce", "style_nce" or both.
    """

    def __init__(
        self, net: Lite, wanted: Collection[str], settings: ContrastSettings, device: torch.device
    ) -> None:
        self.settings = settings
        self.heads = nn.ModuleDict(
            {name: ProjectionHeads(net.feature_channels, settings.width) for name in wanted}
        ).to(device)
        self.optimizer = adam(self.heads.parameters(), _LEARNING_RATE, _BETAS, device)

    def state(self) -> Mapping[str, Stateful]:
        """Heads and optimiser, for a checkpoint."""
        return {"heads": self.heads, "heads_optimizer": self.optimizer}

    def losses(
        self, seen: Sequence[Tensor], made: Sequence[Tensor], wanted: Sequence[Tensor],
        key: tuple[int, ...], first: int, gamma: float,
    ) -> dict[str, Tensor]:  # fmt: skip
        """The wanted losses, each the mean over layers and images.

        Call it outside of autocast: differences of near equal numbers need float32.

        Args:
            seen, made, wanted: features ([N, C, H, W] a layer) of the photographs, of their inked results,
                and of their inked paintings. A gradient reaches `made` alone.
            key: of the random stream that places are drawn from, such as (seed, step).
            first: number of the first image in the joint batch of all processes.
            gamma: softness of the hard negatives' weights, see `hdce`.
        """
        settings = self.settings
        losses: dict[str, tuple[Sequence[Tensor], Callable[[Tensor, Tensor], Tensor]]] = {
            "hdce": (seen, partial(hdce, gamma=gamma, temperature=settings.temperature)),
            "style_nce": (wanted, partial(patch_nce, temperature=settings.temperature)),
        }
        found = {}
        for branch, (name, heads) in enumerate(self.heads.items()):
            other, loss = losses[name]
            queries, keys = _crop_features(made), _crop_features(other)
            places = draw_positions(queries, settings.places, (*key, branch), first)
            with torch.no_grad():
                k = heads(keys, places)
            q = heads(queries, places)
            found[name] = mean_over_layers([loss(a, b) for a, b in zip(q, k, strict=True)])
        return found


def _crop_features(features: Sequence[Tensor]) -> list[Tensor]:
    """Layers of the same image without what lies within `_FEATURE_MARGIN` pixels of a crop's edge.

    The result isn't asked for anything there, and the encoder sees zeros beyond it.
    """
    inside = []
    for layer in features:
        margin = _FEATURE_MARGIN * layer.shape[-1] // features[0].shape[-1]
        inside.append(layer[..., margin : layer.shape[-2] - margin, margin : layer.shape[-1] - margin])
    return inside


class FeatureLosses:
    """The frozen EfficientNet-Lite0, and a discriminator on its features if the recipe wants one."""

    def __init__(self, recipe: Recipe, mixed: MixedPrecision, world: World) -> None:
        self.recipe, self.mixed, self.world = recipe, mixed, world
        self.ink = painter_style(recipe.style).ink
        self.eye = load_efficientnet(world.device).to(memory_format=torch.channels_last)
        self.paintings: InMemoryImageSet | None = None
        self.critic: ProjectedDiscriminator | None = None
        if recipe.weights.adversarial:
            low, high = recipe.painting_zoom
            self.paintings = InMemoryImageSet(
                scan(recipe.paintings), Augment(recipe.crop, low, high), recipe.run.seed
            )
            examples = to_float(torch.stack([self.paintings[i] for i in range(16)])).to(world.device)
            self.critic = ProjectedDiscriminator(self._look(_crop_paintings(examples)), recipe.critic)
            self.critic.to(world.device)
            self.critic_optimizer = torch.optim.Adam(self.critic.parameters(), lr=2e-4, betas=(0.5, 0.99))

    def state(self) -> Mapping[str, Stateful]:
        """The discriminator and its optimiser, if there is one."""
        if self.critic is None:
            return {}
        return {"critic": self.critic, "critic_optimizer": self.critic_optimizer}

    def losses(self, output: Tensor, target: Tensor, real: Tensor | None, index: int) -> dict[str, Tensor]:
        """Losses of a result against its own painting, and against real paintings.

        Also takes the discriminator's step.

        Args:
            output: result, [N, 3 or 4, H, W]; its gradient is that of the losses.
            target: the painter's version of the same.
            real: paintings, [N, 3, C, C] in [0, 1]; none = the discriminator isn't asked.
            index: of the training step.
        """
        recipe, losses = self.recipe, {}
        critic = self.critic if index >= recipe.adversarial_from else None
        judged = critic is not None and real is not None
        count = len(output) if judged else recipe.perceptual_crops
        found = self._look(crop_margin(apply_ink(output[:count], self.ink)))
        if recipe.weights.perceptual:
            some = slice(0, recipe.perceptual_crops)
            with torch.no_grad():
                wanted = self._look(crop_margin(apply_ink(target[some], self.ink)))
            terms = [
                (a[some].float() - b.float()).abs().mean() / (b.float().abs().mean() + 1e-3)
                for a, b in zip(found, wanted, strict=True)
            ]
            losses["perceptual"] = torch.stack(terms).mean()
        if critic is not None and real is not None:
            with torch.no_grad():
                seen = self._look(_crop_paintings(real))
            loss = critic.loss(found, seen)
            self.critic_optimizer.zero_grad(set_to_none=True)
            self.mixed.scale(loss).backward()  # type: ignore[no-untyped-call]
            self.mixed.step(self.critic_optimizer, sync_gradients=self.world.average_gradients)
            losses |= {"adversarial": critic.generator_loss(found), "critic": loss.detach()}
        return losses

    def _look(self, images: Tensor) -> list[Tensor]:
        with self.mixed.cast():
            return self.eye.forward_features(images)


def _crop_paintings(crops: Tensor) -> Tensor:
    """Crops of paintings as results are seen: [N, 3, C, C] without their margin."""
    return crop_margin(crops).contiguous(memory_format=torch.channels_last)
