"""Loads photographs, and stylizes them for measuring."""

from __future__ import annotations

from collections.abc import Callable
from fractions import Fraction
from pathlib import Path

import numpy as np
import torch
from PIL import Image
from torch import Tensor

from scenivid.engine.model_cache import ModelCache
from scenivid.engine.settings import StylizeSettings
from scenivid.engine.still import stylize_frame
from scenivid.pixels import Clip, to_float, to_pixels
from scenivid.training.data.images import decode, scan

Apply = Callable[[Tensor], Tensor]
"""Stylizes images, [N, 3, H, W] in [0, 1]."""
_LOADED = ModelCache()


def stylize_image(style: str, photo: Tensor) -> Tensor:
    """Stylize [1, 3, H, W] with the engine, as a still image."""
    result = stylize_frame(Clip(to_pixels(photo), (Fraction(0),)), StylizeSettings(style=style), _LOADED)
    return to_float(result.pixels)


def load_photos(
    folder: Path, side: int, min_side: int = 0, count: int | None = None
) -> list[tuple[str, Tensor]]:
    """Load photographs as (name, [1, 3, H, W] in [0, 1]), at most `side` pixels on their shorter side.

    Args:
        min_side: files with a shorter side below this many pixels are skipped.
        count: how many to load, evenly spaced; None for all.
    """
    entries = scan(folder, min_side) if min_side else scan(folder)
    chosen = entries if count is None else entries[:: max(1, len(entries) // count)][:count]
    photos = []
    for entry in chosen:
        image = decode(entry)
        longer = round(side * max(image.size) / min(image.size))
        image.thumbnail((longer, longer), Image.Resampling.LANCZOS)
        pixels = torch.from_numpy(np.array(image))
        photos.append((entry.key, to_float(pixels.permute(2, 0, 1)[None])))
    return photos
