"""The last part of a chain: metrics, a comparison sheet, a stylized clip and the report."""

from __future__ import annotations

import json
import logging
from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass
from pathlib import Path

import cv2
import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.engine.run import stylize
from scenivid.engine.settings import StylizeSettings
from scenivid.exports.compare import compare
from scenivid.imaging.geometry import warp_affine
from scenivid.machine.atomic import write_file
from scenivid.machine.devices import resolve_device
from scenivid.pixels import luma
from scenivid.similarity.distances import frechet_distance, kernel_distance, kernel_distance_error
from scenivid.similarity.efficientnet import load_efficientnet
from scenivid.similarity.palettes import palette_distance
from scenivid.styles.checkpoint import load_checkpoint
from scenivid.styles.paths import find_local
from scenivid.styles.stylizer import make_stylizer, stylize_images
from scenivid.styles.zoo import drawn_card
from scenivid.training.chain.recipe import DISTILLATION, Recipe
from scenivid.training.chain.report import write_report
from scenivid.training.chain.summary import (
    DEFAULT,
    FIGURES_FILE,
    PHOTOGRAPHS,
    describe_lost_image,
    read_stages,
)
from scenivid.training.data.augment import Augment
from scenivid.training.data.datasets import InMemoryImageSet, stack_images
from scenivid.training.data.images import decode_without_bars, read_each, scan
from scenivid.training.run.log import grid, save_png
from scenivid.training.style.drawn import base_file
from scenivid.training.style.stills import style_function
from scenivid.training.stylegan.realism import embed
from scenivid.training.translator.run import STYLE_FILE

_log = logging.getLogger(__name__)

CLIP_FRAMES = 48
"""Length of the synthetic clip that is used if the recipe names none: two seconds."""
_CLIP_SIZE = (480, 270)
"""Width and height of that clip, in pixels."""
_PAN = 0.12
"""Distance that the view pans, as a fraction of the photograph's width."""
_ZOOM = 0.12
"""Fraction by which the view zooms in."""
_MIN_SHEET_SIDE = 128
"""Minimum side, in pixels, of the images on the sheet, so that it is legible even for tiny crops."""
_MAX_CROP_ZOOM = 1.25
"""Maximum zoom of crops if the recipe sets `side`: a photograph of 360 px then fills a crop of 288."""
_PLAIN = "without StylePatchNCE"
"""The report's label for the translator that is trained for comparison."""


_SEED = 20261122
"""Seed of the crops, the same for every chain, so that their metrics can be compared."""
_MIN_SIDE = 64
"""Minimum side, in pixels, at which crops are measured. Smaller ones give EfficientNet too little detail."""
_SHEET_PHOTOS = 8
"""Photographs on the comparison sheet."""
_SHEET_COLUMNS = 4
"""Photographs in each row of the comparison sheet."""
_BASELINE = "other crops of the style"
_FLAT = 1e-6
"""The variance of luma below which a photograph has no contrast to lose."""
_CHUNK = 8
"""Images stylized at once, which bounds memory."""


@dataclass(frozen=True)
class StyleMetrics:
    """Metrics of one set of images, compared with the images of the target style."""

    name: str
    fd: float
    """FD-EffNet: Fréchet distance of pooled EfficientNet-Lite0 features to as many crops of the style."""
    kd: float
    """Kernel distance of the same features."""
    kd_error: float
    """Standard error of `kd`."""
    agreement: float
    """Mean cosine of the features of a photograph's crop and of its translation, 0..1."""
    contrast: float
    """The luma contrast of the translations that follows the photographs, divided by the photographs' own."""
    colour: float
    """The `palette_distance` to the crops of the style, in Oklab units."""


def measure(
    photos: Path, anime: Path, styles: Mapping[str, Path], augment: Augment, count: int
) -> list[StyleMetrics]:
    """Measure how far each style's output is from the anime images.

    The photographs themselves and other crops of the anime images are measured too, as baselines.

    Args:
        styles: name to style file.
        augment: how crops are taken, the same for all sets.
        count: crops of each set.
    """
    backbone = load_efficientnet()
    side = max(_MIN_SIDE, augment.size)
    crops = _crops(photos, augment, count)
    paintings = _crops(anime, augment, 2 * count)
    real = embed(paintings[:count], backbone, side)
    sets = {PHOTOGRAPHS: crops}
    sets |= {name: _stylize(path, crops) for name, path in styles.items()}
    sets[_BASELINE] = paintings[count:]
    source = embed(crops, backbone, side)
    metrics = []
    for name, images in sets.items():
        vectors = embed(images, backbone, side)
        agreement = 0.0 if name == _BASELINE else float(F.cosine_similarity(vectors, source).mean())
        error = kernel_distance_error(vectors, real)
        fd, kd = frechet_distance(vectors, real), kernel_distance(vectors, real)
        colour = palette_distance(torch.split(images, 1), torch.split(paintings[:count], 1))
        metrics.append(StyleMetrics(name, fd, kd, error, agreement, measure_contrast(crops, images), colour))
    return metrics


def measure_contrast(photos: Tensor, images: Tensor) -> float:
    """Return `StyleMetrics.contrast` for [N, 3, H, W]. It is a regression, so it ignores added noise."""
    before, after = (one - one.mean((2, 3), keepdim=True) for one in (luma(photos), luma(images)))
    return float(((before * after).mean() + _FLAT) / (before.square().mean() + _FLAT))


def comparison_sheet(photos: Path, styles: Iterable[Path], side: int) -> Tensor:
    """Return a grid in which each row of photographs is followed by one row per style."""
    crops = _crops(photos, Augment(side, 1.0, 1.0, flip=False), _SHEET_PHOTOS)
    rows = [
        torch.split(images, _SHEET_COLUMNS)
        for images in (crops, *(_stylize(style, crops) for style in styles))
    ]
    return grid([row for band in zip(*rows, strict=True) for row in band])


def _stylize(style: Path, images: Tensor) -> Tensor:
    """Stylize images [N, 3, H, W] in [0, 1] with a style file, in chunks."""
    if StylizeSettings(str(style)).layers == "on":  # only the engine draws layers
        return torch.cat([*map(style_function(str(style)), torch.split(images, 1))])
    device = resolve_device("auto")
    stylizer = make_stylizer(*load_checkpoint(style), device, "auto", smoothing=0.0)
    return torch.cat(
        [stylize_images(stylizer, part.to(device)).cpu() for part in torch.split(images, _CHUNK)]
    )


def _crops(folder: Path, augment: Augment, count: int) -> Tensor:
    return stack_images(InMemoryImageSet(scan(folder), augment, seed=_SEED), 0, count)


def make_clip(photos: Path, folder: Path) -> Path:
    """Write the frames of a slow pan across the largest photograph into `folder`, unless they are there.

    Raises:
        DataError: no usable photograph.
    """
    if len(list(folder.glob("*.png"))) == CLIP_FRAMES:
        return folder
    images = read_each(scan(photos)[:40], decode_without_bars)
    photo = np.asarray(max(images, key=lambda image: min(image.size[0] / 16, image.size[1] / 9)))
    folder.mkdir(parents=True, exist_ok=True)
    height, width = photo.shape[:2]
    full_scale = min(width / _CLIP_SIZE[0], height / _CLIP_SIZE[1])
    reduced = cv2.GaussianBlur(photo, (0, 0), 0.4 * full_scale) if full_scale > 1.5 else photo
    for number in range(CLIP_FRAMES):
        offset = number / (CLIP_FRAMES - 1) - 0.5
        scale = full_scale * (1 - _PAN) * (1 - _ZOOM * (offset + 0.5))
        left = width / 2 + offset * _PAN * width * 0.8 - scale * _CLIP_SIZE[0] / 2
        top = height / 2 - scale * _CLIP_SIZE[1] / 2
        matrix = np.array([[scale, 0, left], [0, scale, top]])
        view = warp_affine(reduced, matrix, _CLIP_SIZE[::-1], cv2.BORDER_REFLECT)
        encoded = cv2.imencode(".png", np.ascontiguousarray(view[..., ::-1]))[1]
        (folder / f"{number:04d}.png").write_bytes(encoded.tobytes())
    return folder


def evaluate_chain(recipe: Recipe, out: Path, style: Path, seconds: dict[str, float]) -> None:
    """Compute the metrics, stylize a clip and write the report. Repeating it gives the same result.

    Args:
        style: the trained style's file.
        seconds: the time spent on each stage.
    """
    _log.info("measuring the style and writing the report")
    trained = {"translator": out / "translator" / STYLE_FILE}
    if recipe.compare:
        trained[_PLAIN] = out / "plain" / STYLE_FILE
    trained[DISTILLATION] = style
    others = {name: path for name in recipe.beside if (path := find_local(name)) is not None}
    if drawn_card(str(style)):
        others[DEFAULT] = Path(base_file())
    photos, augment = recipe.heldout or recipe.photos, recipe.translator.augment
    if recipe.side is not None:
        augment = Augment(recipe.side, 1.0, _MAX_CROP_ZOOM)
    metrics = [
        asdict(result) for result in measure(photos, recipe.anime, trained | others, augment, recipe.crops)
    ]
    stages = read_stages(recipe, out, seconds)
    summary = {"crops": recipe.crops, "side": augment.size, "sets": metrics, "stages": [*map(asdict, stages)]}
    write_file(out / FIGURES_FILE, json.dumps(summary, indent=2) + "\n")
    side = max(_MIN_SHEET_SIDE, min(augment.size, 256) // 16 * 16)
    save_png(comparison_sheet(photos, trained.values(), recipe.side or side), out / "sheet.png")
    source = recipe.clip or make_clip(recipe.photos, out / "clip")
    settings = StylizeSettings(style=str(style), overwrite=True)
    stylize(source, out / "styled.mp4", settings)
    compare(source, out / "styled.mp4", out / "compare.mp4", overwrite=True)
    write_report(recipe, out, metrics, stages, rows=(PHOTOGRAPHS, *trained))
    if failure := describe_lost_image(metrics):
        _log.warning("%s", failure)
