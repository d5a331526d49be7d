"""Pictures to measure: photographs, frames of clips, and what a style makes of them."""

from __future__ import annotations

from collections.abc import Callable
from fractions import Fraction
from functools import partial
from pathlib import Path

import numpy as np
import torch
from PIL import Image
from torch import Tensor

from scenivid.engine.model_cache import ModelCache
from scenivid.engine.settings import StylizeSettings
from scenivid.engine.still import stylize_frame
from scenivid.evaluation.lockstep import Window, open_lockstep
from scenivid.pixels import Clip, to_float, to_pixels
from scenivid.styles.stylizer import stylize_images
from scenivid.styles.zoo import load_style
from scenivid.training.data.images import ImageEntry, decode, scan

CPU = torch.device("cpu")
Apply = Callable[[Tensor], Tensor]
"""Images [N, 3, H, W] in [0, 1] to the same, painted."""
_LOADED = ModelCache()


def translate(weights: Path) -> Apply:
    """Images through the style, in the precision that it runs in here, inked as its card says."""
    return partial(stylize_images, load_style(str(weights), CPU))


def stylised(style: str, photo: Tensor) -> Tensor:
    """[1, 3, H, W] through the engine, as a picture."""
    painted = stylize_frame(Clip(to_pixels(photo), (Fraction(0),)), StylizeSettings(style=style), _LOADED)
    return to_float(painted.pixels)


def load_photos(
    folder: Path, side: int, least: int = 0, count: int | None = None
) -> list[tuple[str, Tensor]]:
    """(name, [1, 3, H, W] in [0, 1]) of photographs, at most `side` pixels on their shorter side.

    Args:
        least: pixels that the shorter side of a file has to have.
        count: how many, spread over all that there are; None for all.
    """
    entries = [entry for entry in scan(folder) if not least or _short_side(entry) >= least]
    chosen = entries if count is None else entries[:: max(1, len(entries) // count)][:count]
    photos = []
    for entry in chosen:
        image = decode(entry)
        longer = round(side * max(image.size) / min(image.size))
        image.thumbnail((longer, longer), Image.Resampling.LANCZOS)
        pixels = torch.from_numpy(np.array(image))
        photos.append((entry.key, to_float(pixels.permute(2, 0, 1)[None])))
    return photos


def _short_side(entry: ImageEntry) -> int:
    with entry.open() as file, Image.open(file) as image:
        return min(image.size)


def read_frames(path: Path, count: int, long_side: int | None = None) -> Tensor:
    """The first `count` frames, at most `long_side` pixels on their longer side, uint8 [T, 3, H, W]."""
    with open_lockstep([path], Window(max_frames=count, long_side=long_side)) as moments:
        return torch.cat([to_pixels(torch.from_numpy(moment.frames)) for moment in moments])
