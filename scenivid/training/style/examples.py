"""Measures the flatness, edges and outlines of unpaired example images.

The measures are ratios, so that they depend little on how much an image shows. Images are [N, C, H, W], with
RGB in [0, 1] first.
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

import cv2
import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.training.data.files import ImageEntry
from scenivid.training.data.images import decode_without_bars, read_each, scan
from scenivid.training.style.filters import Array, from_pixels
from scenivid.training.style.losses import gradients

MAX_EXAMPLES = 48
"""Example images that are used; more of them hardly change the statistics."""
_FLAT = 0.02
"""Gradient at half the size, above the grain, below which a surface counts as flat: five 8-bit levels."""
_CELL = 16
"""Side of a cell, in pixels."""
_CONTRAST = 0.06
"""The standard deviation of brightness from which a cell counts fully."""
_OUTLINED = 0.06
"""`line_amount` of images with strong outlines."""
_CHANGE_LIMITS = (0.4, 0.85), (1.2, 1.1)
"""Minimum and maximum factors on `texture_statistics`. The network can flatten much, but can only amplify
existing texture, noise included; and soft examples are more often upscaled than meant to be blurred."""


def read_examples(folder: Path, inference_size: int) -> list[Array]:
    """Up to `MAX_EXAMPLES` images of a folder, [3, h, w].

    Raises:
        DataError: none can be decoded.
    """
    entries = scan(folder)
    chosen = entries[:: -(-len(entries) // MAX_EXAMPLES)]
    return list(read_each(chosen, lambda entry: read_downscaled(entry, inference_size)))


def read_downscaled(entry: ImageEntry, short: int) -> Array:
    """Read an image without its bars, at a shorter side of at most `short`, [3, h, w] in [0, 1]."""
    image = decode_without_bars(entry)
    longer = round(short * max(image.size) / min(image.size))
    image.thumbnail((longer, longer))
    return from_pixels(np.asarray(image).transpose(2, 0, 1))


def texture_statistics(images: Tensor) -> Tensor:
    """Return the logs of the non-flat area fraction and of edge sharpness, [2], weighted by contrast."""
    light = images[:, :3].mean(1, keepdim=True)
    variance = F.avg_pool2d(light.square(), _CELL) - F.avg_pool2d(light, _CELL).square()
    contrast = variance.detach().clamp(min=0).sqrt()
    weight = torch.tanh(contrast / _CONTRAST).square() + 1e-4
    fine, half = (
        F.pad(gradients(plane).square().sum(1, keepdim=True), (0, 1, 0, 1))
        for plane in (light, F.avg_pool2d(light, 2))
    )
    busy = F.avg_pool2d(torch.tanh(half / _FLAT**2), _CELL // 2) + 0.01
    crisp = (F.avg_pool2d(fine.square(), _CELL) + 1e-9) ** 0.25 / (contrast + 0.02)
    return torch.stack([(weight * plane).sum() / weight.sum() for plane in (busy, crisp)]).log()


def line_amount(images: Tensor) -> Tensor:
    """The amount of thin dark strokes minus light ones, relative to all edges; about 0 for photographs."""
    light = images[:, :3].mean(1, keepdim=True)
    closed = -F.max_pool2d(-F.max_pool2d(light, 5, 1, 2), 5, 1, 2)
    opened = F.max_pool2d(-F.max_pool2d(-light, 5, 1, 2), 5, 1, 2)
    dark, bright = ((plane - 0.08).relu().mean() for plane in (closed - light, light - opened))
    return (dark - bright) / (gradients(F.avg_pool2d(light, 4)).abs().mean() + 1e-3)


def mean_texture(images: Sequence[Array]) -> Tensor:
    """Denoise images, [3, h, w] each, and return their mean log non-flat area and log edge sharpness, [2]."""
    statistics = []
    for image in images:
        smooth = cv2.bilateralFilter(np.ascontiguousarray(image.transpose(1, 2, 0)), 7, 0.12, 3)
        statistics.append(texture_statistics(torch.from_numpy(smooth).permute(2, 0, 1)[None]))
    return torch.stack(statistics).mean(0)


def estimate_ink(images: Sequence[Array]) -> float:
    """Estimate the `--ink` value, 0..1, from the amount of thin dark strokes in the example images."""
    amount = np.mean([float(line_amount(torch.from_numpy(image)[None])) for image in images])
    return round(0.9 * float(np.sqrt(np.clip(amount / _OUTLINED, 0, 1))), 2)


def texture_change(current: Tensor, examples: Tensor) -> Tensor:
    """Return the change in log non-flat area and log edge sharpness that reaches the examples', clamped."""
    low, high = torch.tensor(_CHANGE_LIMITS).log()
    return (examples - current).clamp(low, high)
