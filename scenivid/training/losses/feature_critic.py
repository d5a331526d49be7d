"""A second discriminator, on frozen EfficientNet-Lite0 features, for training with few images and steps.

Sauer et al. 2021, "Projected GANs Converge Faster". It is our option, not part of Scenimefy. FD-EffNet and
the kernel distance use the same network, so they overstate the improvement: check the samples too.
"""

from __future__ import annotations

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from scenivid.perception.efficientnet import EfficientNetLite0
from scenivid.training.losses.projected_discriminator import ProjectedDiscriminator

WIDTH = 64
"""Channels of each head."""
EXAMPLES = 32
"""Real images from which the scale of each channel is taken."""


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
