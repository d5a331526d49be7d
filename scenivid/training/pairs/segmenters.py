"""Segmentation of both images of a pair into shared labels: ADE20K or VOC classes, or clusters of features.

segmenter = open_segmenter("clusters", device)
real_labels, anime_labels = segmenter.label_pairs(real, anime)      # int64 [N, h, w]
"""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Any, Literal, Protocol

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from scenivid.errors import CheckpointError, ConfigError
from scenivid.imaging.tensors import resize_area
from scenivid.machine.lazy import optional_import
from scenivid.pixels import IMAGENET_MEAN, IMAGENET_STD
from scenivid.similarity.dino import DinoEncoder, load_dino
from scenivid.similarity.efficientnet import EfficientNetLite0, load_efficientnet
from scenivid.training.run.random_state import generator
from scenivid.weights.catalogue import DEEPLAB, MASK2FORMER
from scenivid.weights.download import fetch_published, load_published
from scenivid.weights.torch_file import check_safe, read_state

SegmenterName = Literal["clusters", "dino", "mask2former", "deeplab"]
_DINO_SIDE = 168
"""Side, in pixels, at which DINOv2 segments: 12 × 12 patches."""


class PairSegmenter(Protocol):
    """Segments both images of a pair with labels that mean the same in each."""

    def label_pairs(self, real: Tensor, anime: Tensor) -> tuple[Tensor, Tensor]:
        """Map two batches [N, 3, H, W] in [0, 1] to int64 labels [N, h, w], at the segmenter's resolution.

        The images may be on any device, and the labels are on the segmenter's.
        """


@dataclass(frozen=True)
class ClusterSegmenter:
    """k-means on a network's features, colour and position, with one clustering for both images of a pair.

    Features and colours are standardised per image, so that global changes, such as the palette or a painted
    texture, don't move a position to another cluster.

    Args:
        clusters: number of labels per pair.
        side: images are resized to this. Labels have an eighth of it, or a fourteenth for DINOv2.
        position: weight of the coordinates. With 0, images with the same materials in any layout agree.
        device: where the network is.
    """

    network: EfficientNetLite0 | DinoEncoder
    clusters: int = 6
    side: int = 128
    position: float = 0.5
    device: torch.device | str = "cpu"

    @torch.no_grad()
    def label_pairs(self, real: Tensor, anime: Tensor) -> tuple[Tensor, Tensor]:
        first, second = self._features(real.to(self.device)), self._features(anime.to(self.device))
        points = torch.cat([first.flatten(1, 2), second.flatten(1, 2)], dim=1)
        labels = torch.stack([k_means(pair, self.clusters) for pair in points])
        sides = labels.reshape(len(real), 2, *first.shape[1:3])
        return sides[:, 0], sides[:, 1]

    def _features(self, images: Tensor) -> Tensor:
        """Concatenate deep features, colour and position, with about equal weight, as [N, h, w, D]."""
        resized = F.interpolate(images.float(), size=(self.side,) * 2, mode="bilinear", antialias=True)
        if isinstance(self.network, DinoEncoder):
            maps = self.network.maps(resized)
        else:
            maps = self.network.forward_features(resized)[2:4]
        height, width = maps[0].shape[-2:]
        deep = [F.interpolate(m, size=(height, width), mode="bilinear", align_corners=False) for m in maps]
        colour = resize_area(resized, size=(height, width))
        groups = [_standardise(m) / m.shape[1] ** 0.5 for m in [*deep, colour]]
        y, x = torch.meshgrid(
            torch.linspace(-1.7, 1.7, height), torch.linspace(-1.7, 1.7, width), indexing="ij"
        )  # standard deviation 1
        coordinates = self.position * torch.stack([y, x]).to(images.device) / 2**0.5
        groups.append(coordinates.expand(len(images), -1, -1, -1))
        return torch.cat(groups, dim=1).permute(0, 2, 3, 1)


class Mask2FormerSegmenter:
    """Mask2Former with Swin-B on ADE20K's 150 classes (Cheng et al. 2022), as in the paper."""

    def __init__(self, network: nn.Module, processor: Any, device: torch.device | str = "cpu") -> None:
        self.network, self.processor, self.device = network.to(device).eval(), processor, device

    def label_pairs(self, real: Tensor, anime: Tensor) -> tuple[Tensor, Tensor]:
        return self._labels(real), self._labels(anime)

    @torch.no_grad()
    def _labels(self, images: Tensor) -> Tensor:
        pixels = [image.permute(1, 2, 0).cpu().numpy() for image in images]
        inputs = self.processor(images=pixels, do_rescale=False, return_tensors="pt").to(self.device)
        size = tuple(images.shape[-2:])
        maps = self.processor.post_process_semantic_segmentation(
            self.network(**inputs), target_sizes=[size] * len(pixels)
        )
        return torch.stack([labels.long() for labels in maps])


class DeepLabSegmenter:
    """torchvision's DeepLabV3-ResNet50 on VOC's 21 classes; most of a landscape is its class background."""

    def __init__(self, network: nn.Module, side: int = 256, device: torch.device | str = "cpu") -> None:
        self.network, self.side, self.device = network.to(device).eval(), side, device

    def label_pairs(self, real: Tensor, anime: Tensor) -> tuple[Tensor, Tensor]:
        return self._labels(real), self._labels(anime)

    @torch.no_grad()
    def _labels(self, images: Tensor) -> Tensor:
        images = images.to(self.device, torch.float32)
        resized = F.interpolate(images, size=(self.side,) * 2, mode="bilinear", antialias=True)
        mean = resized.new_tensor(IMAGENET_MEAN)[:, None, None]
        std = resized.new_tensor(IMAGENET_STD)[:, None, None]
        scores: Tensor = self.network((resized - mean) / std)["out"]
        return scores.argmax(dim=1)


def open_segmenter(
    name: SegmenterName, device: torch.device | str = "cpu", weights: Path | None = None
) -> PairSegmenter:
    """Load a segmenter by name.

    Args:
        weights: EfficientNet's or DINOv2's file, the folder of a downloaded Mask2Former, or torchvision's
            DeepLab file; None fetches the published ones where they aren't cached.

    Raises:
        DependencyError: the package it needs is missing.
        CheckpointError: the weights are unavailable; the message says what to put where.
    """
    if name == "clusters":
        return ClusterSegmenter(load_efficientnet(device, weights), device=device)
    if name == "dino":
        return ClusterSegmenter(load_dino(device, weights, side=_DINO_SIDE), side=_DINO_SIDE, device=device)
    if name == "mask2former":
        return _load_mask2former(device, weights)
    if name == "deeplab":
        return _load_deeplab(device, weights)
    raise ConfigError(f"unknown segmenter {name!r}; choose clusters, dino, mask2former or deeplab")


def import_transformers() -> Any:
    """Import the package that runs Mask2Former, or raise a DependencyError."""
    with optional_import("the mask2former segmenter", "pairs"):
        import transformers
    return transformers


def k_means(points: Tensor, clusters: int, rounds: int = 12, seed: int = 0) -> Tensor:
    """Labels [P] of points [P, D]: Lloyd's algorithm from farthest-point starts; deterministic."""
    first = int(torch.randint(len(points), (), generator=generator(seed, len(points))))
    centres = [points[first]]
    nearest = (points - centres[0]).square().sum(dim=1)
    for _ in range(1, clusters):
        centres.append(points[int(nearest.argmax())])
        nearest = torch.minimum(nearest, (points - centres[-1]).square().sum(dim=1))
    centre = torch.stack(centres)
    labels = torch.cdist(points, centre).argmin(dim=1)
    for _ in range(rounds):
        one_hot = F.one_hot(labels, clusters).to(points.dtype)
        counts = one_hot.sum(dim=0)[:, None]
        centre = torch.where(counts > 0, one_hot.T @ points / counts.clamp(min=1), centre)
        new_labels = torch.cdist(points, centre).argmin(dim=1)
        if torch.equal(new_labels, labels):
            break
        labels = new_labels
    return labels


def _standardise(maps: Tensor) -> Tensor:
    mean = maps.mean(dim=(2, 3), keepdim=True)
    return (maps - mean) / (maps.std(dim=(2, 3), keepdim=True) + 1e-4)


def _load_mask2former(device: torch.device | str, weights: Path | None) -> Mask2FormerSegmenter:
    library = import_transformers()
    try:
        folder = str(weights or fetch_published(MASK2FORMER))
    except CheckpointError as exc:
        raise CheckpointError(f"{exc}; or use the segmenter clusters") from exc
    if not (Path(folder) / "model.safetensors").is_file():
        check_safe(Path(folder))
    try:
        processor = library.AutoImageProcessor.from_pretrained(folder, local_files_only=True)
        network = library.Mask2FormerForUniversalSegmentation.from_pretrained(folder, local_files_only=True)
    except (OSError, ValueError) as exc:
        reason = str(exc).splitlines()[0]
        raise CheckpointError(f"{folder} doesn't contain a Mask2Former ({reason})") from exc
    return Mask2FormerSegmenter(network, processor, device)


def _load_deeplab(device: torch.device | str, weights: Path | None) -> DeepLabSegmenter:
    from torchvision.models.segmentation import deeplabv3_resnet50

    network = deeplabv3_resnet50(weights=None, weights_backbone=None, num_classes=21, aux_loss=True)
    try:
        network.load_state_dict(load_published(DEEPLAB, read_state, weights=weights)[1])
    except (CheckpointError, RuntimeError) as exc:
        reason = str(exc).splitlines()[0]
        raise CheckpointError(
            f"DeepLabV3 can't be loaded ({reason}); give torchvision's {DEEPLAB.file} as weights, or use the "
            "segmenter clusters"
        ) from exc
    return DeepLabSegmenter(network, device=device)
