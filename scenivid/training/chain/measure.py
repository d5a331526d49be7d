"""Measures how close a chain's networks come to the style and how much content they keep; makes the sheet."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path

import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.machine.devices import resolve_device
from scenivid.perception.distances import (
    frechet_distance,
    kernel_distance,
    kernel_distance_error,
)
from scenivid.perception.efficientnet import load_efficientnet
from scenivid.pixels import to_float
from scenivid.styles.checkpoint import load_checkpoint
from scenivid.styles.stylizer import make_stylizer
from scenivid.styles.stylizer import stylize_images as composed
from scenivid.training.data.augment import Augment
from scenivid.training.data.images import scan
from scenivid.training.data.in_memory import InMemoryImageSet
from scenivid.training.run.log import grid
from scenivid.training.stylegan.realism import embed

_SEED = 20261122
"""Seed of the crops, the same for every chain, so that their figures can be compared."""
_MIN_SIDE = 64
"""Least side, in pixels, at which crops are measured: EfficientNet sees too little in smaller ones."""
_SHEET_PHOTOS, _SHEET_COLUMNS = 8, 4
"""Photographs on the sheet, and in a row of it."""
_CHUNK = 8
"""Images painted at once, which bounds memory."""


@dataclass(frozen=True)
class StyleMetrics:
    """Figures of one set of pictures, compared with the style's."""

    name: str
    fd: float
    """FD-EffNet: Fréchet distance of pooled EfficientNet-Lite0 features to as many crops of the style."""
    kd: float
    """Kernel distance of the same features."""
    kd_error: float
    """Standard error of `kd`."""
    agreement: float
    """Mean cosine of the features of a photograph's crop and of its translation, 0..1."""


def measure(
    photos: Path, anime: Path, styles: Mapping[str, Path], augment: Augment, count: int
) -> list[StyleMetrics]:
    """Figures of the photographs themselves, of each style on them, and of other crops of the style's images.

    Args:
        styles: name to style file.
        augment: how crops are taken, of all sets alike.
        count: crops of each set.
    """
    eye = load_efficientnet()
    side = max(_MIN_SIDE, augment.size)
    crops = _crops(photos, augment, count)
    painted = _crops(anime, augment, 2 * count)
    real = embed(painted[:count], eye, side)
    sets = {"photographs": crops}
    sets |= {name: stylize_images(path, crops) for name, path in styles.items()}
    sets["other crops of the style"] = painted[count:]
    source = embed(crops, eye, side)
    figures = []
    for name, images in sets.items():
        vectors = embed(images, eye, side)
        same = (
            F.cosine_similarity(vectors, source).mean()
            if name != "other crops of the style"
            else torch.tensor(0)
        )
        error = kernel_distance_error(vectors, real)
        fd, kd = frechet_distance(vectors, real), kernel_distance(vectors, real)
        figures.append(StyleMetrics(name, fd, kd, error, float(same)))
    return figures


def comparison_sheet(photos: Path, styles: Iterable[Path], side: int) -> Tensor:
    """Rows of photographs, each with a row of every style's below it."""
    crops = _crops(photos, Augment(side, 1.0, 1.0, flip=False), _SHEET_PHOTOS)
    rows = [
        torch.split(images, _SHEET_COLUMNS)
        for images in (crops, *(stylize_images(one, crops) for one in styles))
    ]
    return grid([row for band in zip(*rows, strict=True) for row in band])


def stylize_images(style: Path, images: Tensor) -> Tensor:
    """Images [N, 3, H, W] in [0, 1] in a style, computed a few at a time."""
    device = resolve_device("auto")
    loaded = make_stylizer(*load_checkpoint(style), device, "auto", smoothing=0.0)
    return torch.cat([composed(loaded, part.to(device)).cpu() for part in torch.split(images, _CHUNK)])


def _crops(folder: Path, augment: Augment, count: int) -> Tensor:
    images = InMemoryImageSet(scan(folder), augment, seed=_SEED)
    return to_float(torch.stack([images[i] for i in range(count)]))
