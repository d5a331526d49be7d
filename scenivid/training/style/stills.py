"""Applies a style to single images through the whole engine, so that its drawing is included."""

from __future__ import annotations

from collections.abc import Callable
from fractions import Fraction

import numpy as np
import torch
from torch import Tensor

from scenivid.engine.model_cache import ModelCache
from scenivid.engine.settings import StylizeSettings
from scenivid.engine.still import stylize_frame
from scenivid.pixels import Bitmap, Clip, to_float, to_pixels

StyleFunction = Callable[[Tensor], Tensor]


def style_function(style: str) -> StyleFunction:
    """Load a style as a function of images, [1, 3, H, W] in [0, 1]."""
    settings, models = StylizeSettings(style=style, sky="keep", glow=0.0, faces="keep"), ModelCache()

    def apply(image: Tensor) -> Tensor:
        result = stylize_image(settings, models, to_pixels(image)[0].permute(1, 2, 0).numpy())
        return to_float(torch.from_numpy(result).permute(2, 0, 1)[None])

    return apply


def stylize_image(settings: StylizeSettings, models: ModelCache, pixels: Bitmap) -> Bitmap:
    """Stylize an image, uint8 [H, W, 3], as `scenivid stylize` does."""
    frame = Clip(np.ascontiguousarray(pixels.transpose(2, 0, 1))[None], (Fraction(0),))
    return np.ascontiguousarray(stylize_frame(frame, settings, models).array[0].transpose(1, 2, 0), np.uint8)
