"""Colour transfer by entropic optimal transport (Cuturi 2013; map between samples: Pooladian et al. 2021).

Colours are points in Oklab, with their vertical position in the image as a weak fourth coordinate, so that
the top of an image prefers colours from the top of the targets. A palette of few colours stays limited, and
skies and skin avoid leaf green.
"""

from __future__ import annotations

import math
from collections.abc import Sequence

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.imaging.oklab import rgb_to_oklab, to_gamut
from scenivid.imaging.tensors import resize_area

_SIDE = 160
"""Longer side, in pixels, to which images are downscaled first; that hardly changes their colours."""
_POINTS = 1200
"""Colours sampled from each set of images; time grows with the square."""
_HEIGHT = 0.15
"""Weight of the vertical position: the distance from top to bottom, in Oklab units."""
_CELLS = 21
"""Nodes along each axis of the LUT."""
_BLUR = (0.025, 0.05)
"""Range of the entropic blur, in Oklab: small for palettes of few colours, large for many shades."""
_CLUSTERS = 6
"""Clusters by which the spread of a palette is measured, to choose the blur."""
_STEPS = 12
"""Sinkhorn iterations at each scale of the blur."""
_HUE_PENALTY = 0.09
"""Squared distance added between sky blue or skin on one side and leaf green on the other."""

# Hue in Oklab and half the width of its range, in radians.
_SKY = (-1.95, 0.9)
_SKIN = (0.85, 0.5)
_LEAF = (2.45, 0.8)


def fit_transport_lut(source: Sequence[Tensor], target: Sequence[Tensor], seed: int = 0) -> Tensor:
    """Fit a LUT, [blue, green, red, 3], that maps the colours of `source` to those of `target`.

    Images are sRGB in [0, 1], [1, 3, H, W] each, and weigh the same. The LUT is the map at mid-height.
    """
    source_points, target_points = _sample_points(source, seed), _sample_points(target, seed + 1)
    blur = min(max(0.8 * _palette_spread(target_points[:, :3]), _BLUR[0]), _BLUR[1]) ** 2
    potential = _sinkhorn(_costs(source_points, target_points), blur)
    axis = torch.linspace(0, 1, _CELLS)
    blue, green, red = torch.meshgrid(axis, axis, axis, indexing="ij")
    nodes = rgb_to_oklab(torch.stack([red, green, blue]).reshape(1, 3, 1, -1))[0, :, 0].T
    points = torch.cat([nodes, torch.zeros(len(nodes), 1)], 1)
    weights = torch.softmax((potential - _costs(points, target_points)) / blur, 1)
    mapped: Tensor = to_gamut((weights @ target_points[:, :3]).T[None, :, None])[0, :, 0]
    return mapped.reshape(3, _CELLS, _CELLS, _CELLS).permute(1, 2, 3, 0)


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


def _sample_points(images: Sequence[Tensor], seed: int) -> Tensor:
    """Sample Oklab colours of images with their vertical positions, [P, 4]."""
    random, points = torch.Generator().manual_seed(seed), []
    for image in images:
        lab = _downscaled_oklab(image.clamp(0, 1))
        down = torch.linspace(-0.5, 0.5, lab.shape[1])[:, None].expand(lab.shape[1:]) * _HEIGHT
        flat = torch.cat([lab, down[None]]).flatten(1).T
        count = -(-_POINTS // len(images))
        points.append(flat[torch.randint(len(flat), (count,), generator=random)])
    return torch.cat(points)


def _downscaled_oklab(image: Tensor) -> Tensor:
    """A downscaled copy in Oklab, [3, h, w], on the CPU."""
    scale = _SIDE / max(image.shape[-2:])
    if scale < 1:
        size = [max(1, round(side * scale)) for side in image.shape[-2:]]
        image = resize_area(image.float(), size)
    lab: Tensor = rgb_to_oklab(image.float())
    return lab[0].cpu()


def _costs(source: Tensor, target: Tensor) -> Tensor:
    """Squared distances, [P, Q], with a penalty for mapping sky or skin to leaf green."""
    protected = (_hue_weight(source, *_SKY) + _hue_weight(source, *_SKIN)).clamp(max=1)
    penalty = _HUE_PENALTY * protected[:, None] * _hue_weight(target, *_LEAF)
    return torch.cdist(source, target).square() + penalty


def _hue_weight(points: Tensor, hue: float, width: float) -> Tensor:
    """How strongly each colour belongs to a range of hues, 0..1."""
    a, b = points[:, 1], points[:, 2]
    distance = torch.atan2(b, a) - hue
    distance = torch.atan2(distance.sin(), distance.cos()).abs()
    return (2 - 2 * distance / width).clamp(0, 1) * (torch.hypot(a, b) / 0.05).clamp(0, 1)


def _sinkhorn(costs: Tensor, blur: float) -> Tensor:
    """The dual potential of the target points, [Q], by Sinkhorn iterations in the log domain."""
    log_sources, log_targets = (math.log(count) for count in costs.shape)
    potential = torch.zeros(costs.shape[1])
    for scale in (64, 16, 4, 1):
        epsilon = scale * blur
        for _ in range(_STEPS):
            dual = -epsilon * (torch.logsumexp((potential - costs) / epsilon, 1) - log_targets)
            potential = -epsilon * (torch.logsumexp((dual[:, None] - costs) / epsilon, 0) - log_sources)
    return potential


def _palette_spread(colours: Tensor) -> float:
    """Mean distance of colours from the nearest of a few k-means centres."""
    centres = colours[:: max(1, len(colours) // _CLUSTERS)][:_CLUSTERS].clone()
    for _ in range(8):
        nearest = torch.cdist(colours, centres).argmin(1)
        for number in range(len(centres)):
            if bool((nearest == number).any()):
                centres[number] = colours[nearest == number].mean(0)
    return float(torch.cdist(colours, centres).amin(1).mean())
