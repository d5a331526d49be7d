"""A second discriminator, of images seen through the frozen EfficientNet-Lite0: for few images and steps.

Sauer et al. 2021, "Projected GANs Converge Faster". Not in Scenimefy; an option of ours. FD-EffNet and the
kernel distance are taken on the same network, so they fall more than pictures improve: look at samples too.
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
    """Heads on the maps of a frozen network, which isn't part of the module's state.

    Args:
        eye: the frozen network.
        examples: real images, [N, 3, H, W] in [0, 1].
        side: images are resized to this before they are looked at, in px; better not the size that they have,
            or a generator hides a grid of its own in the network's strides.
    """

    def __init__(self, eye: EfficientNetLite0, examples: Tensor, side: int) -> None:
        super().__init__()
        self._look = eye.forward_features  # a method, not a module: checkpoints needn't hold the eye
        self.side = side
        with torch.no_grad():
            self.heads = ProjectedDiscriminator(self._maps(examples), WIDTH)

    @classmethod
    def unlearnt(cls, size: int, side: int) -> FeatureCritic:
        """A critic with random weights for images of `size` px, to measure memory."""
        eye = EfficientNetLite0().requires_grad_(False).eval()
        return cls(eye, torch.empty(EXAMPLES, 3, size, size), side)

    def forward(self, fake: Tensor, real: Tensor) -> Tensor:
        """The heads' own loss; images in [0, 1], no gradient reaches them."""
        with torch.no_grad():
            made, true = self._maps(fake), self._maps(real)
        return self.heads.loss(made, true)

    def generator_loss(self, fake: Tensor) -> Tensor:
        """The generator's loss: how surely images are recognised as fake. Gradients reach the images
        alone."""
        return self.heads.generator_loss(self._maps(fake))

    def _maps(self, images: Tensor) -> list[Tensor]:
        images = images.float()
        if images.shape[-1] != self.side:
            images = F.interpolate(images, size=(self.side, self.side), mode="bilinear", antialias=True)
        return self._look(images)
