"""Measures how close generated images come to a style, and how much of its content each one keeps."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.errors import DataError, count_noun
from scenivid.evaluation.fidelity import ssim_luma
from scenivid.evaluation.networks import (
    Features,
    load_clip,
    load_inception,
    load_lpips,
    resize_clean,
    try_load,
)
from scenivid.evaluation.results import NOT_AVAILABLE, VERSION, Row
from scenivid.machine.arguments import convert_flag_fields
from scenivid.machine.devices import resolve_device
from scenivid.pixels import to_float
from scenivid.similarity.distances import frechet_distance, gaussian_mmd, kernel_distance
from scenivid.similarity.efficientnet import EfficientNetLite0, load_efficientnet
from scenivid.similarity.perceptual import PairDistance
from scenivid.video.reading.images.stills import frame_paths, read_image

EFFNET_SIDE = 256
"""Side, in pixels, of the square to which images are resized for EfficientNet, as FID does with 299."""
_BATCH = 16
"""Images embedded at a time, which bounds memory."""
_MIN_UNBIASED = 2048
"""With fewer images than Inception has features, a warning says that the Fréchet distances are biased."""
_MAX_VGG_PAIRS = 50
"""Most pairs that LPIPS with VGG16 measures. One pair costs it as much as ten images cost CLIP."""
_COLUMNS = ("generated", "content")


@dataclass(frozen=True)
class ImagesSettings:
    """The options of `evaluate_images`."""

    device: str = "auto"
    published: bool = True
    """Whether to measure CMMD, FID, KID, LPIPS and ArtFID, if their weights are available."""
    download: bool = True
    """Whether to download published weights that are not cached yet."""

    def __post_init__(self) -> None:
        convert_flag_fields(self, ImagesSettings)


@dataclass(frozen=True)
class ImagesReport:
    """The metrics of a folder of generated images, as `evaluate_images` returns them."""

    generated: Path
    style: Path
    content: Path
    images: int
    """Number of generated images."""
    style_images: int
    pairs: int
    """Number of generated images whose content image was found."""
    rows: tuple[Row, ...]
    """The metrics, with the columns 'generated' and, as a baseline, 'content' for the unstylized images."""
    warnings: tuple[str, ...]

    def value(self, key: str, column: str = "generated") -> float | None:
        """Return the value of one metric in one column, as in `report.value('fd_effnet')`."""
        return next(row for row in self.rows if row.key == key).values.get(column)

    def table(self) -> list[tuple[str, str, str, str]]:
        """Return rows of text (metric, generated, content, better)."""
        return [
            (row.label, row.shown("generated", row.note), row.shown("content"), row.better)
            for row in self.rows
        ]

    def to_dict(self) -> dict[str, Any]:
        """Return the JSON data, with the 'generated' column at the top level and both in `metrics`."""
        return {
            "version": VERSION,
            "generated": str(self.generated),
            "style": str(self.style),
            "content": str(self.content),
            "images": self.images,
            "style_images": self.style_images,
            "pairs": self.pairs,
            **{row.key: row.values.get("generated") for row in self.rows},
            "metrics": {row.key: row.to_dict(_COLUMNS) for row in self.rows},
            "warnings": list(self.warnings),
        }

    def to_json(self) -> str:
        """Return `to_dict` as one line of strict JSON."""
        return json.dumps(self.to_dict(), allow_nan=False)


def evaluate_images(
    generated: Path | str,
    style: Path | str,
    content: Path | str,
    settings: ImagesSettings | None = None,
    progress: Callable[[int, int | None], None] | None = None,
) -> ImagesReport:
    """Compare `generated` with `style` as sets and with `content` pair by pair (same file name, any suffix).

    Raises:
        InputError: a folder holds no image, or one can't be read.
        DataError: a set is smaller than two, or no generated image can be paired.
        DependencyError: EfficientNet's weights are not installed.
    """
    settings = settings or ImagesSettings()
    folders = {"generated": Path(generated), "style": Path(style), "content": Path(content)}
    device = resolve_device(settings.device)
    paths = {name: frame_paths(folder) for name, folder in folders.items()}
    for name, files in paths.items():
        if len(files) < 2:
            raise DataError(f"the {name} folder contains only one image: a set needs at least two")
    pairs, warnings = pair_by_name(paths["generated"], paths["content"])
    networks = _load_embedders(device, settings)
    lpips = try_load(load_lpips, device, settings.download) if settings.published else None
    # VGG16 has 553 MB, so it stands in for AlexNet only if it is already cached.
    needs_vgg = settings.published and lpips is None
    lpips_vgg = try_load(partial(load_lpips, backbone="vgg"), device, False) if needs_vgg else None
    done, total = 0, sum(map(len, paths.values())) + len(pairs)

    def advance(count: int) -> None:
        nonlocal done
        if progress is not None:
            progress(done := done + count, total)

    features = {name: embed_files(files, networks, advance) for name, files in paths.items()}
    rows = _style_rows(features)
    rows += _agreement_rows(features["generated"]["effnet"], features["content"]["effnet"], pairs)
    pair_paths = [(paths["generated"][i], paths["content"][j]) for i, j in pairs]
    rows += _pairwise_rows(pair_paths, lpips, lpips_vgg, advance)
    rows.append(_artfid_row(rows))
    counts = len(paths["generated"]), len(paths["style"])
    if min(counts) < _MIN_UNBIASED:
        warnings.append(
            f"fewer than {_MIN_UNBIASED} images: Fréchet distances are biased upwards; "
            "compare equal counts of images only"
        )
    return ImagesReport(
        Path(generated), Path(style), Path(content), *counts, len(pairs), tuple(rows), tuple(warnings)
    )


def pair_by_name(
    generated: Sequence[Path], content: Sequence[Path]
) -> tuple[list[tuple[int, int]], list[str]]:
    """Pair files by their names without suffix, or by natural order if none matches and the counts agree.

    Returns:
        The indices of each pair in both sequences, and warnings about what was left out or assumed.

    Raises:
        DataError: nothing can be paired.
    """
    by_stem = {path.stem: index for index, path in enumerate(content)}
    if pairs := [(i, by_stem[path.stem]) for i, path in enumerate(generated) if path.stem in by_stem]:
        unpaired = len(generated) - len(pairs)
        warning = f"{unpaired} generated images have no content image with the same name"
        return pairs, [warning] if unpaired else []
    if len(generated) != len(content):
        raise DataError(
            f"no generated image has the name of a content image (first: {generated[0].name}, "
            f"{content[0].name}) and the counts differ ({len(generated)}, {len(content)}): "
            "name each result like its source"
        )
    warning = "no names match: generated and content images are paired in natural order"
    return [(i, i) for i in range(len(generated))], [warning]


def embed_files(
    paths: Sequence[Path], networks: Mapping[str, Features], advance: Callable[[int], None] | None = None
) -> dict[str, Tensor]:
    """Read each image once, and return the vectors [N, D] of each network.

    Args:
        advance: is called with the number of images that have just been embedded.
    """
    vectors: dict[str, list[Tensor]] = {name: [] for name in networks}
    for start in range(0, len(paths), _BATCH):
        images = [_read_tensor(path) for path in paths[start : start + _BATCH]]
        same_size = len({image.shape for image in images}) == 1
        batches = [torch.cat(images)] if same_size else images
        for name, network in networks.items():
            vectors[name] += map(network, batches)
        if advance is not None:
            advance(len(images))
    return {name: torch.cat(parts) for name, parts in vectors.items()}


def _load_embedders(device: torch.device, settings: ImagesSettings) -> dict[str, Features]:
    """Load EfficientNet, and each published network that is wanted and available."""
    networks: dict[str, Features] = {"effnet": partial(_embed_effnet, load_efficientnet(device), device)}
    for name, load in (("clip", load_clip), ("inception", load_inception)):
        if settings.published and (network := try_load(load, device, settings.download)):
            networks[name] = network
    return networks


@torch.no_grad()
def _embed_effnet(network: EfficientNetLite0, device: torch.device, images: Tensor) -> Tensor:
    # On a CPU, single images in channels-last memory take 40 % of the time of a plain batch.
    resized = (resize_clean(image, EFFNET_SIDE)[None] / 255 for image in images)
    vectors = [network.pooled(image.to(device, memory_format=torch.channels_last)) for image in resized]
    return torch.cat(vectors).cpu()


def _style_rows(features: Mapping[str, Mapping[str, Tensor]]) -> list[Row]:
    """Measure the distances to the style, of the generated and of the content images.

    Args:
        features: the vectors [N, D] of each folder, by network.
    """

    def row(
        key: str, label: str, network: str, distance: Callable[[Tensor, Tensor], float], scale: int = 1
    ) -> Row:
        if network not in features["style"]:
            return Row(key, label, "lower", {}, NOT_AVAILABLE)
        values: dict[str, float | None] = {
            column: distance(features[column][network], features["style"][network]) for column in _COLUMNS
        }
        return Row(key, label, "lower", values, scale=scale)

    # clean-fid draws 100 subsets for KID; ten are enough where no published figure has to be met.
    return [
        row("fd_effnet", "FD-EffNet to style", "effnet", frechet_distance),
        row("kd_effnet", "KD-EffNet to style × 1000", "effnet", partial(kernel_distance, subsets=10), 1000),
        row("cmmd", "CMMD (CLIP ViT-B/32) to style", "clip", gaussian_mmd),
        row("fid", "FID", "inception", frechet_distance),
        row("kid", "KID × 1000", "inception", partial(kernel_distance, subsets=100), 1000),
    ]


def _agreement_rows(generated: Tensor, content: Tensor, pairs: Sequence[tuple[int, int]]) -> list[Row]:
    """Compare each image's features with those of its own content image and of the others, by cosine."""
    generated = F.normalize(generated[[i for i, _ in pairs]], dim=1)
    content = F.normalize(content[[j for _, j in pairs]], dim=1)
    cosine, count = generated @ content.T, len(pairs)
    matched = float(cosine.diagonal().mean())
    others: dict[str, float | None] = {"generated": None, "content": None}
    retrieved: dict[str, float | None] = {"generated": None}
    if count > 1:
        for column, matrix in zip(_COLUMNS, (cosine, content @ content.T), strict=True):
            others[column] = float((matrix.sum() - matrix.diagonal().sum()) / (count * (count - 1)))
        retrieved["generated"] = float((cosine.argmax(dim=1) == torch.arange(count)).float().mean())
    return [
        Row("content_agreement", "content agreement (EffNet cosine)", "higher", {"generated": matched}),
        Row("content_others", "  compared with other content images", "", others),
        Row(
            "content_found", "  own content image is the nearest, %", "higher", retrieved, scale=100, digits=1
        ),
    ]


def _pairwise_rows(
    pairs: Sequence[tuple[Path, Path]],
    lpips: PairDistance | None,
    lpips_vgg: PairDistance | None,
    advance: Callable[[int], None],
) -> list[Row]:
    """Measure the mean SSIM and LPIPS between each generated image and its content image.

    LPIPS with VGG16 is measured on at most `_MAX_VGG_PAIRS` pairs, which are evenly spaced.
    """
    network = lpips or lpips_vgg
    count = len(pairs) if lpips else min(len(pairs), _MAX_VGG_PAIRS)
    measured = {i * len(pairs) // count for i in range(count)}
    ssim, distance = 0.0, 0.0
    for index, (generated, content) in enumerate(pairs):
        image, source = _read_tensor(generated), _read_tensor(content)
        if image.shape != source.shape:
            source = F.interpolate(source, image.shape[-2:], mode="bicubic", antialias=True).clamp(0, 1)
        if min(image.shape[-2:]) < 32:
            raise DataError(f"{generated} is smaller than 32×32: too small to compare")
        ssim += float(ssim_luma(source.numpy(), image.numpy())[0])
        if network and index in measured:
            distance += float(network(image, source))
        advance(1)
    values: dict[str, float | None] = {"generated": distance / count}
    vgg_label = f"LPIPS (VGG16) to content, {count_noun(count, 'pair')}"
    return [
        Row("ssim", "content SSIM (luma)", "higher", {"generated": ssim / len(pairs), "content": 1.0}),
        Row("lpips", "LPIPS to content", "lower", values if lpips else {}, "" if lpips else NOT_AVAILABLE),
        *([Row("lpips_vgg", vgg_label, "lower", values)] if lpips_vgg else []),
    ]


def _artfid_row(rows: Sequence[Row]) -> Row:
    """Compute (1 + LPIPS(content, generated))·(1 + FID(style, generated)) (Wright & Ommer 2022).

    Their FID uses an Inception network that was trained on artworks; ours uses the standard one.
    """
    label = "ArtFID (not comparable with published values)"
    value = {row.key: row.values.get("generated") for row in rows}
    if value["lpips"] is None or value["fid"] is None:
        return Row("artfid", label, "lower", {}, NOT_AVAILABLE)
    return Row("artfid", label, "lower", {"generated": (1 + value["lpips"]) * (1 + value["fid"])})


def _read_tensor(path: Path) -> Tensor:
    """Read an image as [1, 3, H, W] in [0, 1]."""
    return to_float(torch.from_numpy(read_image(path))).permute(2, 0, 1)[None]
