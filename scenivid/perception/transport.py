"""A map of colours by optimal transport: the colours of some pictures become those of others.

Colours move as little as possible (entropic transport: Cuturi 2013; its map between samples: Pooladian et al.
2021).
Colours are points in Oklab, with their height in the picture as a weak fourth coordinate, so that the top
of a picture prefers colours from the top of others. A palette of few inks stays one of few inks; skies and
skin avoid leaf green.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.imaging.oklab import rgb_to_oklab, to_gamut
from scenivid.imaging.tensors import resize_area, sample_border

_SIDE = 160
"""Longer side, in pixels, to which pictures are shrunk first: colours survive it."""
_POINTS = 1200
"""Colours sampled on each side: time grows with the square."""
_HEIGHT = 0.15
"""Weight of the height in a picture: from bottom to top, as a distance in Oklab."""
_CELLS = 21
"""Samples along each side of the colour cube."""
_BLUR = (0.025, 0.05)
"""Least and largest blur of the transport, in Oklab: small for palettes of few inks, large for many
shades."""
_CLUSTERS = 6
"""Clusters by which the spread of a palette is measured, to choose the blur."""
_STEPS = 12
"""Iterations at each of the larger blurs that lead to the final one."""
_HUE_PENALTY = 0.09
"""Squared distance added between sky blue or skin on one side and leaf green on the other."""
_SKY, _SKIN, _LEAF = (-1.95, 0.9), (0.85, 0.5), (2.45, 0.8)
"""Hue in Oklab and half the width of its range, in radians."""


@dataclass(frozen=True, eq=False)
class Transport:
    """A map of colours, for three heights in the picture."""

    cubes: Tensor
    """Mapped sRGB of evenly spaced colours, for the top, the middle and the bottom, [3, 3, B, G, R]."""

    def __call__(self, image: Tensor) -> Tensor:
        """Colours after the map, [N, 3, H, W] in [0, 1], whole pictures."""
        height, place = image.shape[-2], (image.clamp(0, 1) * 2 - 1).permute(0, 2, 3, 1)[:, None]
        down = torch.linspace(-1, 1, height, device=image.device)[:, None]
        shares = ((-down).clamp(min=0), 1 - down.abs(), down.clamp(min=0))
        mapped = torch.zeros_like(image)
        for cube, share in zip(self.cubes.to(image), shares, strict=True):
            wide = cube[None].expand(len(image), -1, -1, -1, -1)
            mapped += share * sample_border(wide, place, align_corners=True)[:, :, 0]
        return mapped


def fit_transport_lut(source: Sequence[Tensor], target: Sequence[Tensor], seed: int = 0) -> Transport:
    """The map that brings the colours of some pictures to those of others, as a whole.

    Args:
        source, target: sRGB in [0, 1], [1, 3, H, W] each; every picture weighs the same.
    """
    ours, theirs = _sample_points(source, seed), _sample_points(target, seed + 1)
    blur = min(max(0.8 * _palette_spread(theirs[:, :3]), _BLUR[0]), _BLUR[1]) ** 2
    height = _sinkhorn(_costs(ours, theirs), blur)
    side = torch.linspace(0, 1, _CELLS)
    blue, green, red = torch.meshgrid(side, side, side, indexing="ij")
    colours = rgb_to_oklab(torch.stack([red, green, blue]).reshape(1, 3, 1, -1))[0, :, 0].T
    cubes = []
    for level in (-0.5, 0.0, 0.5):
        points = torch.cat([colours, torch.full((len(colours), 1), level * _HEIGHT)], 1)
        shares = torch.softmax((height - _costs(points, theirs)) / blur, 1)
        mapped = to_gamut((shares @ theirs[:, :3]).T[None, :, None])[0, :, 0]
        cubes.append(mapped.reshape(3, _CELLS, _CELLS, _CELLS))
    return Transport(torch.stack(cubes))


def palette_distance(images: Sequence[Tensor], others: Sequence[Tensor]) -> float:
    """How far the colours of some pictures lie from those of others: sliced Wasserstein distance in Oklab.

    Returns:
        Mean over 64 directions of the mean distance of equal ranks; Oklab units (black to white is 1).
    """
    directions = F.normalize(torch.randn(3, 64, generator=torch.Generator().manual_seed(0)), dim=0)
    ranks = torch.linspace(0.005, 0.995, 100)
    sides = []
    for side in (images, others):
        lab = torch.cat([_downscaled_oklab(image).flatten(1).T for image in side])
        if len(lab) > 100_000:
            lab = lab[:: len(lab) // 100_000 + 1]
        along = np.sort((lab @ directions).T.contiguous().numpy())  # torch alone takes four times as long
        sides.append(torch.quantile(torch.from_numpy(along), ranks, dim=1))
    return float((sides[0] - sides[1]).abs().mean())


def _sample_points(images: Sequence[Tensor], seed: int) -> Tensor:
    """Some colours of pictures with their heights, [P, 4]."""
    random, found = torch.Generator().manual_seed(seed), []
    for image in images:
        lab = _downscaled_oklab(image.clamp(0, 1))
        down = torch.linspace(-0.5, 0.5, lab.shape[1])[:, None].expand(lab.shape[1:]) * _HEIGHT
        flat = torch.cat([lab, down[None]]).flatten(1).T
        count = -(-_POINTS // len(images))
        found.append(flat[torch.randint(len(flat), (count,), generator=random)])
    return torch.cat(found)


def _downscaled_oklab(image: Tensor) -> Tensor:
    """Oklab pixels of a small copy, [3, h, w], on the host."""
    scale = _SIDE / max(image.shape[-2:])
    if scale < 1:
        size = [max(1, round(side * scale)) for side in image.shape[-2:]]
        image = resize_area(image.float(), size)
    lab: Tensor = rgb_to_oklab(image.float())
    return lab[0].cpu()


def _costs(ours: Tensor, theirs: Tensor) -> Tensor:
    """Squared distances, with more between what shouldn't meet, [P, Q]."""
    guarded = (_hue_weight(ours, *_SKY) + _hue_weight(ours, *_SKIN)).clamp(max=1)
    return torch.cdist(ours, theirs).square() + _HUE_PENALTY * guarded[:, None] * _hue_weight(theirs, *_LEAF)


def _hue_weight(points: Tensor, hue: float, width: float) -> Tensor:
    """How much colours are of a hue, 0..1."""
    a, b = points[:, 1], points[:, 2]
    apart = torch.atan2(b, a) - hue
    apart = torch.atan2(apart.sin(), apart.cos()).abs()
    return (2 - 2 * apart / width).clamp(0, 1) * (torch.hypot(a, b) / 0.05).clamp(0, 1)


def _sinkhorn(costs: Tensor, blur: float) -> Tensor:
    """The height of each target at which all are used alike (Sinkhorn's iterations, in logarithms), [Q]."""
    ours, theirs = (math.log(side) for side in costs.shape)
    height = torch.zeros(costs.shape[1])
    for wide in (64, 16, 4, 1):
        now = wide * blur
        for _ in range(_STEPS):
            own = -now * (torch.logsumexp((height - costs) / now, 1) - theirs)
            height = -now * (torch.logsumexp((own[:, None] - costs) / now, 0) - ours)
    return height


def _palette_spread(colours: Tensor) -> float:
    """Mean distance of colours from the nearest of a few inks (Lloyd's algorithm)."""
    inks = colours[:: max(1, len(colours) // _CLUSTERS)][:_CLUSTERS].clone()
    for _ in range(8):
        nearest = torch.cdist(colours, inks).argmin(1)
        for number in range(len(inks)):
            if bool((nearest == number).any()):
                inks[number] = colours[nearest == number].mean(0)
    return float(torch.cdist(colours, inks).amin(1).mean())
