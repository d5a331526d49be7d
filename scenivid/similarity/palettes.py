"""The distance between the palettes of two sets of images, which are sRGB in [0, 1], [1, 3, H, W] each."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.imaging.oklab import rgb_to_oklab
from scenivid.imaging.tensors import resize_area

_SIDE = 160
"""Longer side, in pixels, to which images are downscaled first; that hardly changes their colours."""


def palette_distance(images: Sequence[Tensor], others: Sequence[Tensor]) -> float:
    """The sliced Wasserstein distance, over 64 directions, between the colours of two sets of images.

    It is in Oklab units, in which black to white is 1.
    """
    directions = F.normalize(torch.randn(3, 64, generator=torch.Generator().manual_seed(0)), dim=0)
    ranks = torch.linspace(0.005, 0.995, 100)
    quantiles = []
    for image_set in (images, others):
        lab = torch.cat([_downscaled_oklab(image).flatten(1).T for image in image_set])
        if len(lab) > 100_000:
            lab = lab[:: len(lab) // 100_000 + 1]
        # torch.quantile takes four times as long on unsorted values.
        projections = np.sort((lab @ directions).T.contiguous().numpy())
        quantiles.append(torch.quantile(torch.from_numpy(projections), ranks, dim=1))
    return float((quantiles[0] - quantiles[1]).abs().mean())


def _downscaled_oklab(image: Tensor) -> Tensor:
    """A downscaled copy in Oklab, [3, h, w], on the CPU."""
    scale = _SIDE / max(image.shape[-2:])
    if scale < 1:
        size = [max(1, round(side * scale)) for side in image.shape[-2:]]
        image = resize_area(image.float(), size)
    lab: Tensor = rgb_to_oklab(image.float())
    return lab[0].cpu()
