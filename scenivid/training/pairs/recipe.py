"""Settings of `scenivid train pairs`, and the source of pairs that they name."""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Literal

import torch

from scenivid.errors import ConfigError
from scenivid.styles.stylizer import stylize_images
from scenivid.styles.zoo import load_style
from scenivid.training.data.augment import Augment
from scenivid.training.data.datasets import ImageSet
from scenivid.training.data.images import scan
from scenivid.training.painter.painter import paint_composed
from scenivid.training.painter.styles import painter_style
from scenivid.training.pairs.diffusion import DiffusionPairs, DiffusionSettings, open_pipeline
from scenivid.training.pairs.segmenters import SegmenterName
from scenivid.training.pairs.selection import SelectionSettings
from scenivid.training.pairs.sources import (
    FolderPairs,
    PairProvider,
    SourceName,
    StyleGanPairs,
    StyleGanSettings,
    StylizedPairs,
)
from scenivid.training.recipe import RunSettings, changeable, reducible
from scenivid.training.stylegan.network import find_checkpoint, load_generator


@dataclass(frozen=True)
class PhotoSettings:
    """Pairs made by stylizing photographs with the procedural painter, a style or a diffusion model."""

    photos: Path = Path("data/open/photos")
    size: int = 256
    """Side of a crop in px; for a folder of pairs, too."""
    zoom_min: float = 1.0
    zoom_max: float = 1.5
    style: str = "aozora"
    """The procedural painter's style for `pairs = "painter"`, or any style for `pairs = "redraw"`."""


@dataclass(frozen=True)
class Recipe:
    """Settings of one set of pairs. `run.steps` is ignored: `candidates` sets the amount of work."""

    program: Literal["pairs"] = "pairs"
    run: RunSettings = RunSettings(sample_every=0)
    pairs: SourceName = "stylegan"
    candidates: int = 50_000
    """Number of pairs that are generated before selection."""
    batch: int = reducible(16)
    stylegan: StyleGanSettings = StyleGanSettings()
    photo: PhotoSettings = PhotoSettings()
    diffusion: DiffusionSettings = DiffusionSettings()
    folder: Path = Path("data/pairs")
    """The user's own pairs, for `pairs = "folder"`."""
    segmenter: SegmenterName | Literal["none"] = "mask2former"
    """"none" keeps every pair."""
    segmenter_weights: Path | None = None
    selection: SelectionSettings = SelectionSettings()
    save_dropped: bool = changeable(False)
    """Whether to write the images of dropped pairs as well; the manifest marks them."""

    def __post_init__(self) -> None:
        if self.candidates < 1 or self.batch < 1:
            raise ConfigError("pairs: candidates and batch must be at least 1")


def open_source(recipe: Recipe, device: torch.device) -> PairProvider:
    """Open the provider that `recipe.pairs` names.

    Raises:
        ConfigError: `recipe.photo.style` is unknown.
    """
    photo, gan, seed = recipe.photo, recipe.stylegan, recipe.run.seed
    if recipe.pairs == "stylegan":
        source, target = (
            load_generator(p).to(device).requires_grad_(False) for p in (gan.source, gan.target)
        )
        return StyleGanPairs(source, target, gan, seed)
    augment = Augment(photo.size, photo.zoom_min, photo.zoom_max)
    if recipe.pairs == "folder":
        return FolderPairs(recipe.folder, photo.size)
    if recipe.pairs == "diffusers":
        photos = ImageSet(scan(photo.photos), replace(augment, size=recipe.diffusion.side), seed)
        pipeline = open_pipeline(recipe.diffusion, device)
        return DiffusionPairs(photos, pipeline, recipe.diffusion, photo.size, seed)
    photos = ImageSet(scan(photo.photos), augment, seed)
    if recipe.pairs == "painter":
        stylize = partial(paint_composed, style=painter_style(photo.style))
    else:
        stylize = partial(stylize_images, load_style(photo.style, device))
    return StylizedPairs(photos, stylize, device)


def input_paths(recipe: Recipe) -> tuple[Path, ...]:
    """The files and folders that `open_source` reads."""
    if recipe.pairs == "stylegan":
        return find_checkpoint(recipe.stylegan.source), recipe.stylegan.target
    return (recipe.folder if recipe.pairs == "folder" else recipe.photo.photos,)
