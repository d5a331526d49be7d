"""A second discriminator, on frozen EfficientNet-Lite0 features, for training with few images and steps.

Sauer et al. 2021, "Projected GANs Converge Faster": frozen features leave the discriminator little to
memorise, which matters with fifty paintings. Their random mixing of channels and scales is omitted.
It is our option, not part of Scenimefy. FD-EffNet and the kernel distance use the same network, so they
overstate the improvement: check the samples too.
"""

from __future__ import annotations

from collections.abc import Sequence

import torch
import torch.nn.functional as F
from torch import Tensor, nn
from torch.nn.utils.parametrizations import spectral_norm

from scenivid.similarity.efficientnet import EfficientNetLite0
from scenivid.training.losses.adversarial import discriminator_loss, lsgan

WIDTH = 64
"""Channels of each head."""
EXAMPLES = 32
"""Real images from which the scale of each channel is taken."""
_FIRST_MAP = 1
"""The map at stride 2 is skipped: it responds to compression and noise rather than to style."""


class ProjectedDiscriminator(nn.Module):
    """Scores each position of each feature map: one tensor [N, 1, h, w] per map.

    Args:
        examples: feature maps of some real images, by whose statistics each channel is normalised.
        width: channels of each head.
    """

    def __init__(self, examples: Sequence[Tensor], width: int) -> None:
        super().__init__()
        self.heads = nn.ModuleList()
        for number, example in enumerate(examples[_FIRST_MAP:]):
            mean, deviation = example.float().mean((0, 2, 3), keepdim=True), example.float().std((0, 2, 3))
            self.register_buffer(f"mean{number}", mean)
            self.register_buffer(f"scale{number}", 1 / (deviation[:, None, None] + 1e-2))
            self.heads.append(
                nn.Sequential(
                    spectral_norm(nn.Conv2d(example.shape[1], width, 3, padding=1)),
                    nn.LeakyReLU(0.2),
                    spectral_norm(nn.Conv2d(width, 1, 1)),
                )
            )

    def forward(self, maps: Sequence[Tensor]) -> list[Tensor]:
        scores = []
        for number, (head, features) in enumerate(zip(self.heads, maps[_FIRST_MAP:], strict=True)):
            mean, scale = self.get_buffer(f"mean{number}"), self.get_buffer(f"scale{number}")
            scores.append(head((features.float() - mean) * scale))
        return scores

    def loss(self, fake: Sequence[Tensor], real: Sequence[Tensor]) -> Tensor:
        """The discriminator's LSGAN loss, averaged over the maps; no gradient reaches `fake`."""
        scores = zip(self([features.detach() for features in fake]), self(real), strict=True)
        return torch.stack([discriminator_loss(*pair) for pair in scores]).mean()

    def generator_loss(self, fake: Sequence[Tensor]) -> Tensor:
        """The generator's LSGAN loss, averaged over the maps; gradients reach only `fake`."""
        self.requires_grad_(False)
        scores = self(fake)
        self.requires_grad_(True)
        return torch.stack([lsgan(score, True) for score in scores]).mean()


class FeatureCritic(nn.Module):
    """Discriminator heads on the feature maps of a frozen backbone, which is not part of the state dict.

    Args:
        examples: real images, [N, 3, H, W] in [0, 1].
        side: images are resized to this, in px. It should differ from their own size, or the generator learns
            to hide a grid pattern in the backbone's strides.
    """

    def __init__(self, backbone: EfficientNetLite0, examples: Tensor, side: int) -> None:
        super().__init__()
        self._extract = backbone.forward_features  # a method, not a module: so checkpoints omit it
        self.side = side
        with torch.no_grad():
            self.heads = ProjectedDiscriminator(self._maps(examples), WIDTH)

    @classmethod
    def untrained(cls, size: int, side: int) -> FeatureCritic:
        """A critic with random weights for images of `size` px, to measure memory."""
        backbone = EfficientNetLite0().requires_grad_(False).eval()
        return cls(backbone, torch.empty(EXAMPLES, 3, size, size), side)

    def forward(self, fake: Tensor, real: Tensor) -> Tensor:
        """The discriminator's loss for images in [0, 1]. No gradient reaches the images."""
        with torch.no_grad():
            fake_maps, real_maps = self._maps(fake), self._maps(real)
        return self.heads.loss(fake_maps, real_maps)

    def generator_loss(self, fake: Tensor) -> Tensor:
        """The generator's adversarial loss. Gradients reach only the images."""
        return self.heads.generator_loss(self._maps(fake))

    def _maps(self, images: Tensor) -> list[Tensor]:
        images = images.float()
        if images.shape[-1] != self.side:
            images = F.interpolate(images, size=(self.side, self.side), mode="bilinear", antialias=True)
        return self._extract(images)
