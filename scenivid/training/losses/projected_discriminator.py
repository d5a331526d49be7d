"""A projected discriminator: small heads on the feature maps of the frozen EfficientNet-Lite0.

Sauer et al. 2021, "Projected GANs Converge Faster": frozen features leave the discriminator little to
memorise, which matters with fifty paintings. Their random mixing of channels and scales is omitted.
"""

from __future__ import annotations

from collections.abc import Sequence

import torch
from torch import Tensor, nn
from torch.nn.utils.parametrizations import spectral_norm

from scenivid.training.losses.adversarial import discriminator_loss, lsgan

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
