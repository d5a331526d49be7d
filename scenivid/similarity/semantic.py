"""Semantic encoders: embeddings of images and of regions in them, and a distance.

All images are [N, 3, H, W] float RGB in [0, 1]; gradients reach the images, never the encoder.
"""

from __future__ import annotations

from pathlib import Path
from typing import Literal, Protocol

import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.errors import ConfigError
from scenivid.similarity.boxes import pool_boxes
from scenivid.similarity.dino import load_dino, untrained_dino
from scenivid.similarity.efficientnet import EfficientNetLite0, load_efficientnet
from scenivid.similarity.perceptual import unit_distance
from scenivid.similarity.vgg import Vgg19, load_vgg19

EncoderName = Literal["efficientnet", "dino", "clip", "vgg19"]
_DINO_SIDE = 112
"""Side, in pixels, at which DINOv2 sees images in training: 8 × 8 patches, a quarter of the work of 224."""


class SemanticEncoder(Protocol):
    """A frozen network whose features describe the content of an image."""

    def global_embedding(self, x: Tensor) -> Tensor:
        """[N, D], L2-normalised."""

    def patch_embeddings(self, x: Tensor, boxes: Tensor) -> Tensor:
        """[N, K, D], L2-normalised. boxes: [K, 4] (left, top, right, bottom) as fractions of W and H."""

    def distance(self, x: Tensor, reference: Tensor) -> Tensor:
        """Perceptual distance, a scalar averaged over the batch."""


class EfficientNetEncoder:
    """EfficientNet-Lite0, which works offline. Images are enlarged to `min_side`, for maps at stride 16."""

    def __init__(self, network: EfficientNetLite0, min_side: int = 128) -> None:
        self.network, self.min_side = network, min_side

    def global_embedding(self, x: Tensor) -> Tensor:
        return F.normalize(self.network.pooled(self._enlarge(x)))

    def patch_embeddings(self, x: Tensor, boxes: Tensor) -> Tensor:
        return pool_boxes(self.network.forward_features(self._enlarge(x))[2:4], boxes)

    def distance(self, x: Tensor, reference: Tensor) -> Tensor:
        both = self.network.forward_features(self._enlarge(torch.cat([x, reference])))[1:4]
        return unit_distance(*zip(*(maps.chunk(2) for maps in both), strict=True))

    def _enlarge(self, x: Tensor) -> Tensor:
        scale = self.min_side / min(x.shape[-2:])
        size = [round(side * scale) for side in x.shape[-2:]]
        return x if scale <= 1 else F.interpolate(x, size, mode="bilinear")


class VggEncoder:
    """VGG19: conv4_4 averaged over the image or a box."""

    def __init__(self, network: Vgg19) -> None:
        self.network = network

    def global_embedding(self, x: Tensor) -> Tensor:
        return F.normalize(self.network.forward_features(x)[-1].mean((2, 3)))

    def patch_embeddings(self, x: Tensor, boxes: Tensor) -> Tensor:
        return pool_boxes(self.network.forward_features(x)[2:], boxes)

    def distance(self, x: Tensor, reference: Tensor) -> Tensor:
        both = self.network.forward_features(torch.cat([x, reference]))
        return unit_distance(*zip(*(maps.chunk(2) for maps in both), strict=True))


def open_encoder(
    name: EncoderName,
    device: torch.device | str = "cpu",
    weights: Path | None = None,
    clip_dtype: torch.dtype = torch.float32,
) -> SemanticEncoder:
    """Load an encoder by name.

    Args:
        weights: the published file, where it can't be downloaded.
        clip_dtype: the format in which CLIP computes. It runs once for each patch, so it costs the most.

    Raises:
        CheckpointError: the weights can't be obtained; the message says where to put them.
        DependencyError: the package with the weights is missing.
    """
    if name == "efficientnet":
        return EfficientNetEncoder(load_efficientnet(device, weights))
    if name == "vgg19":
        return VggEncoder(load_vgg19(device, weights))
    if name == "dino":
        return load_dino(device, weights, side=_DINO_SIDE)
    if name == "clip":
        from scenivid.similarity.clip_encoder import load_clip

        return load_clip(device, weights, dtype=clip_dtype)
    raise ConfigError(f"unknown semantic encoder {name!r}; choose efficientnet, dino, clip or vgg19")


def untrained_encoder(name: EncoderName) -> SemanticEncoder:
    """An encoder with random weights on the CPU, to measure sizes and memory."""
    if name == "efficientnet":
        return EfficientNetEncoder(EfficientNetLite0().requires_grad_(False).eval())
    if name == "vgg19":
        return VggEncoder(Vgg19().requires_grad_(False).eval())
    if name == "dino":
        return untrained_dino(_DINO_SIDE)
    from scenivid.similarity.clip_encoder import untrained_clip

    return untrained_clip()
