"""Monitors a generator during training: reproducible samples, and their FD-EffNet distance to real images."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.errors import ConfigError
from scenivid.pixels import from_signed
from scenivid.similarity.distances import frechet_distance
from scenivid.similarity.efficientnet import EfficientNetLite0
from scenivid.training.recipe import changeable
from scenivid.training.run.random_state import generator
from scenivid.training.stylegan.network import Generator, mean_style, truncate

ImageSource = Callable[[int, int], Tensor]
"""Maps a first index and a count to images [count, 3, H, W] in [0, 1], on the training device."""
CHUNK = 32
"""Images embedded at a time, which bounds memory."""
_SAMPLE_CHUNK = 8
"""Samples generated at a time, so that a preview needs no more memory than a training step."""


@dataclass(frozen=True)
class RealismSettings:
    """How often FD-EffNet, the Fréchet distance of EfficientNet features, is measured, and on how many
    images."""

    every: int = changeable(1000)
    """Steps between two measurements; 0 = never. The first is at step 0."""
    images: int = 512
    """Number of real, and of generated, images. Distances are comparable only at equal numbers."""
    side: int = 128
    """Images are resized to this before EfficientNet, in px."""

    def __post_init__(self) -> None:
        if self.every < 0 or self.images < 2 or self.side < 32:
            raise ConfigError("realism: every must be at least 0, images at least 2, and side at least 32")


@torch.no_grad()
def embed(images: Tensor, network: EfficientNetLite0, side: int) -> Tensor:
    """Pooled features [N, 1280] of images [N, 3, H, W] in [0, 1], in chunks."""
    parts = []
    for chunk in torch.split(images, CHUNK):
        resized = F.interpolate(chunk.float(), size=(side, side), mode="bilinear", antialias=True)
        parts.append(network.pooled(resized))
    return torch.cat(parts)


class FrechetMonitor:
    """FD-EffNet against one fixed set of `real` images."""

    def __init__(self, real: ImageSource, network: EfficientNetLite0, settings: RealismSettings) -> None:
        self.network, self.settings = network, settings
        self.real = self._embed_all(real)

    def distance(self, generated: ImageSource) -> float:
        """The distance of as many generated images to the real ones."""
        return frechet_distance(self._embed_all(generated), self.real)

    def _embed_all(self, source: ImageSource) -> Tensor:
        count = self.settings.images
        batches = (source(first, min(CHUNK, count - first)) for first in range(0, count, CHUNK))
        return torch.cat([embed(batch, self.network, self.settings.side) for batch in batches])


@torch.no_grad()
def sample(g: Generator, seed: int, first: int, count: int, psi: float = 1.0) -> Tensor:
    """Generate images [count, 3, H, W] in [0, 1] from index `first`; each depends on (seed, its index).

    The generator's stored noise is used, so that samples from different steps can be compared.
    """
    z = [torch.randn(g.params.style_dim, generator=generator(seed, 5, first + i)) for i in range(count)]
    w: Tensor = g.style(torch.stack(z).to(g.input.input.device))
    if psi != 1.0:
        w = truncate(w, mean_style(g, rng=generator(seed, 6)), psi)
    noise = g.fixed_noise()
    return from_signed(torch.cat([g(chunk, noise) for chunk in torch.split(w, _SAMPLE_CHUNK)])).clamp(0, 1)
