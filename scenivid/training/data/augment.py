"""Random crop, resize and flip. The parameters are drawn separately, so that a pair can share them."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np
import torch
from PIL import Image
from torch import Tensor

from scenivid.errors import ConfigError


@dataclass(frozen=True)
class Augment:
    """How an image becomes a training square: crop, resize, horizontal flip.

    The zoom is that of CUT (Park et al. 2020), on which the paper's code is built; the paper's own is 1.
    """

    size: int = 256
    """Side of the square, px."""
    zoom_min: float = 286 / 256
    """The crop's side is the image's shorter side divided by a zoom drawn from [zoom_min, zoom_max]."""
    zoom_max: float = 286 / 256
    flip: bool = True

    def __post_init__(self) -> None:
        if self.size < 8 or not 1 <= self.zoom_min <= self.zoom_max:
            raise ConfigError("augment: size must be at least 8, and zoom_min between 1 and zoom_max")


@dataclass(frozen=True)
class CropParams:
    """The random parameters of one crop, independent of the image size."""

    zoom: float
    left: float
    """Fraction of the spare width that is left of the crop, 0..1."""
    top: float
    flip: bool


def draw_crop(augment: Augment, generator: torch.Generator) -> CropParams:
    """Draw a random zoom, position and flip."""
    zoom, left, top, flip = torch.rand(4, generator=generator, dtype=torch.float64).tolist()
    span = augment.zoom_max - augment.zoom_min
    return CropParams(augment.zoom_min + zoom * span, left, top, augment.flip and flip < 0.5)


def apply_crop(image: Image.Image, params: CropParams, size: int) -> Tensor:
    """Crop a square from `image` and resize it (bicubic, antialiased) in one resampling.

    Returns:
        uint8 RGB, [3, size, size].
    """
    side = min(image.size) / params.zoom
    left = params.left * (image.width - side)
    top = params.top * (image.height - side)
    box = (left, top, min(left + side, image.width), min(top + side, image.height))
    crop = image.resize((size, size), Image.Resampling.BICUBIC, box=box)
    pixels = torch.from_numpy(np.array(crop)).permute(2, 0, 1)
    return (pixels.flip(2) if params.flip else pixels).contiguous()
