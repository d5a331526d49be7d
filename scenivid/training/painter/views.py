"""Views of photographs for the painter: random crops with random scale and colours, some with text."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass

import cv2
import numpy as np
import torch
import torch.nn.functional as F
from numpy.typing import NDArray
from torch import Tensor

from scenivid.errors import ConfigError
from scenivid.pixels import to_float, to_pixels
from scenivid.training.run.random_state import generator

BORDER = 16
"""Pixels around a view that are painted and then cut off, because the painter's filters need context."""


@dataclass(frozen=True)
class PairSettings:
    """How views are sampled. A view is a random crop at a random scale, with random exposure and colours."""

    views: int = 2
    """Views of each photograph."""
    rare: tuple[str, ...] = ()
    """Prefixes of the names of photographs with rare motifs, such as streets, people or rooms."""
    rare_views: int = 8
    """Views of each rare photograph."""
    size: int = 288
    """Side of a view in pixels; training crops are taken from it."""
    short_side: tuple[float, ...] = (400.0, 1100.0)
    """The photograph's shorter side is scaled into this range (log-uniform, at most doubled), so that objects
    vary in size relative to the brush, which is always that of a shorter side of 540."""
    gamma: float = 0.45
    """Half of the views get a gamma between exp(−this) and exp(this)."""
    dim: float = 0.08
    """Fraction of the views that are darkened to between a quarter and a half."""
    saturation: tuple[float, ...] = (0.4, 1.9)
    """Range of the saturation factor, applied to 45% of the views."""
    turn: float = 30.0
    """Largest hue rotation in degrees, applied to a quarter of the views; flowers come in every hue."""
    grey: float = 0.03
    """Fraction of the views that are greyscale."""
    lettering: float = 0.06
    """Fraction of the views that get text, so that the network learns to preserve it."""

    def __post_init__(self) -> None:
        if self.size < 64 or self.views < 1 or len(self.short_side) != 2 or len(self.saturation) != 2:
            raise ConfigError(
                "pairs: size must be at least 64, and views at least 1; short_side and saturation take two "
                "numbers"
            )

    def views_of(self, name: str) -> int:
        """How many views a photograph of this name gets."""
        return self.rare_views if self.rare and name.startswith(self.rare) else self.views


def sample_view(
    photo: NDArray[np.uint8], settings: PairSettings, seed: int, number: int, index: int
) -> Tensor:
    """View `index` of photograph `number`, a function of (seed, number, index), with `BORDER` around it.

    Args:
        photo: RGB [H, W, 3].

    Returns:
        uint8 [3, S, S], S = size + 2 · BORDER.
    """
    draws = torch.rand(20, generator=generator(seed, 31, number, index)).tolist()
    size = settings.size + 2 * BORDER
    height, width = photo.shape[:2]
    low, high = (math.log(side) for side in settings.short_side)
    side = math.exp(low + (high - low) * draws[0])
    side = max(size, min(side, 2.0 * min(height, width)))
    region = min(round(size * min(height, width) / side), height, width)
    top, left = int(draws[1] * (height - region + 1)), int(draws[2] * (width - region + 1))
    crop = torch.from_numpy(np.ascontiguousarray(photo[top : top + region, left : left + region]))
    image = to_float(crop.permute(2, 0, 1)[None])
    image = F.interpolate(image, size=(size, size), mode="bicubic", antialias=True).clamp(0, 1)
    image = _jitter_colours(image, draws[3:], settings)
    pixels = to_pixels(image)[0]
    return _draw_text(pixels, draws[10:]) if draws[9] < settings.lettering else pixels


def _jitter_colours(image: Tensor, draws: Sequence[float], settings: PairSettings) -> Tensor:
    """Change exposure, saturation, hue and white balance at random."""
    if draws[0] < 0.5:
        image = image ** math.exp(settings.gamma * (2 * draws[1] - 1))
    if draws[14] < settings.dim:
        image = image * (0.25 + 0.25 * draws[13])
    grey = image.mean(1, keepdim=True)
    if draws[2] < settings.grey:
        return grey.expand(-1, 3, -1, -1)
    if draws[2] < settings.grey + 0.45:
        low, high = settings.saturation
        image = grey + (low + (high - low) * draws[3]) * (image - grey)
    if draws[15] < 0.25:
        image = _rotate_hues(image, settings.turn * (2 * draws[16] - 1))
    if draws[4] < 0.3:
        warmth = 0.16 * (draws[5] - 0.5)
        image = image * torch.tensor([1 + warmth, 1.0, 1 - warmth])[:, None, None]
    return image.clamp(0, 1)


def _rotate_hues(image: Tensor, degrees: float) -> Tensor:
    """Rotate colours around the grey axis of the RGB cube."""
    cosine, sine = math.cos(math.radians(degrees)), math.sin(math.radians(degrees)) / math.sqrt(3)
    third = (1 - cosine) / 3
    rows = torch.tensor([cosine + third, third - sine, third + sine])
    matrix = torch.stack([rows, rows.roll(1), rows.roll(2)])
    return torch.einsum("rc,nchw->nrhw", matrix, image)


def _draw_text(pixels: Tensor, draws: Sequence[float]) -> Tensor:
    """Draw a few lines of text, light or dark, 8 to 40 pixels high."""
    size = pixels.shape[-1]
    canvas = np.ascontiguousarray(pixels.permute(1, 2, 0).numpy())
    scale = 0.35 + 1.2 * draws[0] ** 2
    shade = int(255 * draws[1]) if draws[2] < 0.3 else (245 if draws[2] < 0.7 else 15)
    random = np.random.default_rng(int(draws[3] * 2**31))
    font = [cv2.FONT_HERSHEY_SIMPLEX, cv2.FONT_HERSHEY_DUPLEX, cv2.FONT_HERSHEY_COMPLEX][int(draws[4] * 2.99)]
    baseline = 20 + int(draws[5] * size / 2)
    for _ in range(1 + int(draws[5] * 3)):
        text = "".join(random.choice(list("ABCDEFGHKLMNPRSTabcdefghiklmnoprstuvy0123456789 :-."), 26))
        thickness = 1 + int(scale > 0.8)
        cv2.putText(canvas, text, (6, baseline), font, scale, (shade,) * 3, thickness, cv2.LINE_AA)
        baseline += int(36 * scale) + 6
    return torch.from_numpy(canvas).permute(2, 0, 1).contiguous()
