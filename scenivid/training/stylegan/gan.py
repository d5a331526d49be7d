"""A StyleGAN2 with its settings and optimisers, and its training steps with lazy regularisation.

`train stylegan` and `train finetune` both use it. Source: Karras et al. 2020 (config F).
"""

from __future__ import annotations

import math
import random
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Literal, TypeVar

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from scenivid.errors import ConfigError
from scenivid.pixels import from_signed
from scenivid.training.losses.adversarial import score_frozen
from scenivid.training.losses.feature_critic import FeatureCritic
from scenivid.training.recipe import reducible
from scenivid.training.run.acceleration import MixedPrecision, Precision, adam
from scenivid.training.run.distributed import World
from scenivid.training.run.program import Stateful, update_ema
from scenivid.training.run.random_state import generator
from scenivid.training.stylegan.augmentation import AdaptiveProbability, augment, diff_augment
from scenivid.training.stylegan.discriminator import Discriminator
from scenivid.training.stylegan.network import Generator

Net = TypeVar("Net", bound=nn.Module)
ExtraLosses = Callable[[Tensor, Tensor, Sequence[Tensor]], Mapping[str, Tensor]]
"""Maps images [N, 3, H, W] in [-1, 1], w [N, latents, D] and noise to weighted losses by name."""


@dataclass(frozen=True)
class GanSettings:
    """Hyperparameters of StyleGAN2 training; the defaults are those of config F."""

    batch: int = reducible(16)
    """Images per step and process."""
    learning_rate: float = 2e-3
    r1: float = 10.0
    """γ of the R1 penalty."""
    r1_every: int = 16
    path: float = 2.0
    """Weight of the path length penalty; 0 = off."""
    path_every: int = 4
    path_shrink: int = 2
    """The path penalty is taken on batch/path_shrink samples."""
    mixing: float = 0.9
    """Probability of style mixing."""
    ema: float = 0.5 ** (16 / 10_000)
    """Decay per step of the generator's moving average. The default half-life is 10,000 images at batch 16.
    """
    augment: Literal["none", "ada", "diffaugment", "adaptive-diffaugment"] = "none"
    """Augmentation of the discriminator's inputs. "ada" is StyleGAN2-ADA, with an adaptive probability;
    "diffaugment" always applies colour, translation and cutout; "adaptive-diffaugment" applies those with
    ADA's probability."""
    ada_target: float = 0.6
    """Target for the mean sign of D's output on real images, reached by adapting the probability."""
    ada_images: int = 500_000
    """Number of images over which that probability can go from 0 to 1."""
    trained_blocks: int = 0
    """FreezeG: train only this many of the finest resolutions, and not the mapping; 0 = everything."""
    frozen_d_layers: int = 0
    """FreezeD: the number of discriminator layers, counted from the input, that are frozen."""
    features: float = 0.0
    """Weight of a second discriminator, on frozen features (Projected GAN): for few images and steps."""
    features_side: int = 128
    """Input size of that discriminator, in px."""
    precision: Precision = "fp32"
    """Precision of the forward passes; the regularisers stay in float32."""

    def __post_init__(self) -> None:
        if min(self.batch, self.r1_every, self.path_every, self.path_shrink, self.ada_images) < 1:
            raise ConfigError(
                "gan: batch, r1_every, path_every, path_shrink and ada_images must be at least 1"
            )
        if not 0 <= self.mixing <= 1 or not 0 <= self.ema < 1:
            raise ConfigError("gan: mixing must be in 0..1 and ema in [0, 1)")
        if self.features < 0 or self.features_side < 32:
            raise ConfigError("gan: features must be at least 0 and features_side at least 32")


class Gan:
    """The networks, moving average and optimisers of a run. All random draws depend only on (seed, step).

    Args:
        critic: the second discriminator that `settings.features` asks for, see `feature_critic`.
    """

    def __init__(
        self, g: Generator, d: Discriminator, settings: GanSettings, seed: int, world: World,
        critic: FeatureCritic | None = None,
    ) -> None:  # fmt: skip
        self.settings, self.seed, self.world, self.device = settings, seed, world, world.device
        device = world.device
        self.g, self.d = _to_device(g, device).train(), _to_device(d, device).train()
        self.ema = _to_device(Generator(g.params), device).eval().requires_grad_(False)
        self.ema.load_state_dict(g.state_dict())
        self.path_mean = nn.Module()  # the moving mean of the path lengths, in a form that checkpoints keep
        self.path_mean.register_buffer("value", torch.zeros((), device=device))
        self.ada = _to_device(AdaptiveProbability(1.0 if settings.augment == "diffaugment" else 0.0), device)
        self.mixed = MixedPrecision(device, settings.precision)
        freeze(self.g, self.d, settings)
        self.g_optimizer = _adam(self.g, settings.learning_rate, settings.path_every if settings.path else 0)
        self.d_optimizer = _adam(self.d, settings.learning_rate, settings.r1_every)
        self.critic = critic
        self.critic_optimizer = None if critic is None else _adam(critic, settings.learning_rate, 0)

    def state(self) -> dict[str, Stateful]:
        """Return the networks, averages and optimisers, for a checkpoint."""
        state: dict[str, Stateful] = {
            "g": self.g, "d": self.d, "g_ema": self.ema, "path_mean": self.path_mean, "ada": self.ada,
            "g_optimizer": self.g_optimizer, "d_optimizer": self.d_optimizer, **self.mixed.state(),
        }  # fmt: skip
        if self.critic is not None and self.critic_optimizer is not None:
            state |= {"critic": self.critic, "critic_optimizer": self.critic_optimizer}
        return state

    def discriminator_step(self, real: Tensor, index: int) -> dict[str, Tensor]:
        """One step of D on real images [N, 3, H, W] in [-1, 1]; R1 every `r1_every` steps."""
        rng, settings = self._random(2, index), self.settings
        with torch.no_grad():
            w, noise = self._draw(len(real), rng, self._crossover(2, index))
            with self.mixed.cast():
                fake = self.g(w, noise).float()
        with self.mixed.cast():
            fake_logits = self.d(self._augment(fake, rng)).float()
            real_logits = self.d(self._augment(real, rng)).float()
        loss = discriminator_loss(real_logits, fake_logits)
        self._descend(self.d_optimizer, loss)
        metrics = {
            "d_loss": loss.detach(),
            "d_real": real_logits.detach().mean(),
            "d_fake": fake_logits.detach().mean(),
        }
        if self.critic is not None and self.critic_optimizer is not None:
            with self.mixed.cast():
                augmented = (from_signed(self._augment(images, rng)) for images in (fake, real))
                loss = self.critic(*augmented)
            self._descend(self.critic_optimizer, loss)
            metrics["critic"] = loss.detach()
        if settings.augment in ("ada", "adaptive-diffaugment"):
            sign = self.world.mean(real_logits.detach().sign().mean())
            self.ada.update(sign, len(real) * self.world.size, settings.ada_target, settings.ada_images)
            metrics["ada_p"] = self.ada.value.clone()
        if settings.r1 and index % settings.r1_every == 0:
            leaf = real.detach().requires_grad_(True)
            penalty = r1_penalty(self.d(self._augment(leaf, rng)), leaf)
            weight = settings.r1 / 2 * settings.r1_every
            self._descend(self.d_optimizer, weight * penalty, scaled=False)
            metrics["r1"] = penalty.detach()
        return metrics

    def generator_step(self, index: int, extra: ExtraLosses | None = None) -> dict[str, Tensor]:
        """One step of G, with `extra` losses on the same images; path length every `path_every` steps."""
        rng, settings = self._random(3, index), self.settings
        w, noise = self._draw(settings.batch, rng, self._crossover(3, index))
        with self.mixed.cast():
            fake = self.g(w, noise).float()
            adversarial = generator_loss(score_frozen(self.d, self._augment(fake, rng)).float())
        parts = dict(extra(fake, w.detach(), noise)) if extra is not None else {}
        if self.critic is not None:
            with self.mixed.cast():
                augmented = from_signed(self._augment(fake, rng))
                parts["features"] = settings.features * self.critic.generator_loss(augmented)
        self._descend(self.g_optimizer, sum(parts.values(), adversarial))
        metrics = {"g_loss": adversarial.detach()} | {name: part.detach() for name, part in parts.items()}
        if settings.path and index % settings.path_every == 0:
            metrics |= self._path_step(rng, self._crossover(8, index))
        update_ema(self.ema, self.g, settings.ema)
        return metrics

    def _descend(self, optimizer: torch.optim.Optimizer, loss: Tensor, *, scaled: bool = True) -> None:
        """Take one optimiser step. The regularisers are computed in float32, so their losses are not
        `scaled`."""
        optimizer.zero_grad(set_to_none=True)
        if scaled:
            self.mixed.scale(loss).backward()  # type: ignore[no-untyped-call]
            self.mixed.step(optimizer, sync_gradients=self.world.average_gradients)
            self.mixed.update()
        else:
            loss.backward()  # type: ignore[no-untyped-call]
            self.world.average_gradients(optimizer.param_groups[0]["params"])
            optimizer.step()

    def _path_step(self, rng: torch.Generator, crossover: int) -> dict[str, Tensor]:
        settings = self.settings
        w, noise = self._draw(max(1, settings.batch // settings.path_shrink), rng, crossover)
        if not w.requires_grad:  # the mapping is frozen
            w = w.requires_grad_(True)
        images = self.g(w, noise)
        y = torch.randn(images.shape, generator=rng, device=self.device)
        lengths = path_lengths(images, w, y)
        mean = self.path_mean.get_buffer("value")
        penalty, new_mean = path_penalty(lengths, mean)
        mean.copy_(self.world.mean(new_mean))
        weight = settings.path * settings.path_every
        self._descend(self.g_optimizer, weight * penalty, scaled=False)
        return {"path": penalty.detach(), "path_length": lengths.detach().mean()}

    def _random(self, purpose: int, index: int) -> torch.Generator:
        """The device's random stream for one purpose of one step of this process."""
        return generator(self.seed, purpose, index, self.world.rank, device=self.device)

    def _crossover(self, purpose: int, index: int) -> int:
        """Draw the layer at which style mixing switches to a second style. It is drawn on the host."""
        latents = self.g.params.latents
        rng = random.Random(repr((self.seed, purpose, index, self.world.rank)))
        return rng.randrange(1, latents) if rng.random() < self.settings.mixing else latents

    def _draw(self, count: int, rng: torch.Generator, crossover: int) -> tuple[Tensor, list[Tensor]]:
        """Styles [count, latents, D], mixed from layer `crossover` on, and noise planes; in float32."""
        params = self.g.params
        z = torch.randn(2, count, params.style_dim, generator=rng, device=self.device)
        first = self.g.style(z[0])
        second = self.g.style(z[1]) if crossover < params.latents else first
        return mix_styles(first, second, crossover, params.latents), self.g.make_noise(count, rng)

    def _augment(self, images: Tensor, rng: torch.Generator) -> Tensor:
        if self.settings.augment == "none":
            return images
        return (augment if self.settings.augment == "ada" else diff_augment)(images, self.ada.value, rng)


def discriminator_loss(real: Tensor, fake: Tensor) -> Tensor:
    """Logistic: mean softplus(−D(x)) + mean softplus(D(G(z))). Goodfellow et al. 2014."""
    return F.softplus(-real).mean() + F.softplus(fake).mean()


def generator_loss(fake: Tensor) -> Tensor:
    """Non-saturating: mean softplus(−D(G(z))). Goodfellow et al. 2014."""
    return F.softplus(-fake).mean()


def r1_penalty(logits: Tensor, images: Tensor) -> Tensor:
    """Mean over samples of |∇ₓD(x)|², differentiable. Mescheder et al. 2018, equation 9 without γ/2.

    Args:
        logits: [N], computed from `images`.
        images: [N, 3, H, W], requiring gradients.
    """
    (gradient,) = torch.autograd.grad(logits.sum(), images, create_graph=True)
    return gradient.square().sum(dim=(1, 2, 3)).mean()


def path_lengths(images: Tensor, w: Tensor, noise: Tensor) -> Tensor:
    """|Jᵀy| for each sample: √(mean over layers of |gradient|²). Karras et al. 2020, section 3.2.

    Args:
        images: [N, 3, H, W], computed from `w`.
        w: [N, layers, style_dim], part of the graph.
        noise: y, standard normal of the images' shape; scaled by 1/√(H·W) here.

    Returns:
        [N], differentiable.
    """
    scaled = noise / math.sqrt(images.shape[2] * images.shape[3])
    (gradient,) = torch.autograd.grad((images * scaled).sum(), w, create_graph=True)
    return gradient.square().sum(dim=2).mean(dim=1).sqrt()


def path_penalty(lengths: Tensor, mean: Tensor, decay: float = 0.01) -> tuple[Tensor, Tensor]:
    """Return the mean squared distance of `lengths` from their moving mean, and that mean, detached.

    The returned mean has been moved by `decay` towards the mean of `lengths`.
    """
    new_mean = mean + decay * (lengths.mean().detach() - mean)
    return (lengths - new_mean).square().mean(), new_mean


def mix_styles(first: Tensor, second: Tensor, crossover: int, latents: int) -> Tensor:
    """Layers below `crossover` from `first`, the rest from `second`: [N, D] twice to [N, latents, D]."""
    coarse = first[:, None].expand(-1, crossover, -1)
    fine = second[:, None].expand(-1, latents - crossover, -1)
    return torch.cat([coarse, fine], dim=1)


def _to_device(net: Net, device: torch.device) -> Net:
    """Move a module unless it is already on the device, since fake tensors can't be moved."""
    on_device = all(tensor.device == device for tensor in net.state_dict().values())
    return net if on_device else net.to(device)


def freeze(g: Generator, d: Discriminator, settings: GanSettings) -> None:
    """FreezeG and FreezeD: switch off the gradients of the layers that stay fixed.

    Raises:
        ConfigError: more blocks or layers than the networks have.
    """
    blocks = list(g.blocks())
    if settings.trained_blocks > len(blocks) or settings.frozen_d_layers > len(d.convs):
        raise ConfigError(
            f"gan: this network has {len(blocks)} generator blocks and {len(d.convs)} discriminator layers; "
            f"got trained_blocks {settings.trained_blocks}, frozen_d_layers {settings.frozen_d_layers}"
        )
    g.requires_grad_(settings.trained_blocks == 0)
    for _, modules in blocks[len(blocks) - settings.trained_blocks :]:
        for module in modules:
            module.requires_grad_(True)
    d.requires_grad_(True)
    for layer in list(d.convs)[: settings.frozen_d_layers]:
        layer.requires_grad_(False)


def _adam(net: nn.Module, rate: float, every: int) -> torch.optim.Adam:
    """Adam(0, 0.99), corrected for the extra step of a lazy regulariser each `every` steps (appendix B)."""
    ratio = every / (every + 1) if every else 1.0
    weights = [weight for weight in net.parameters() if weight.requires_grad]
    return adam(weights, rate * ratio, (0.0, 0.99**ratio), weights[0].device)
