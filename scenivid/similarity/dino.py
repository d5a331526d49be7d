"""DINOv2 (Oquab et al. 2023), ViT-S/14: a semantic encoder with freely licensed weights."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from scenivid.errors import CheckpointError
from scenivid.machine.lazy import optional_import
from scenivid.pixels import IMAGENET_MEAN, IMAGENET_STD
from scenivid.similarity.boxes import pool_boxes
from scenivid.similarity.perceptual import unit_distance
from scenivid.weights.download import load_published
from scenivid.weights.extras import DINO
from scenivid.weights.torch_file import read_state

PATCH = 14
"""Side of a patch, in pixels."""
_TRAINED_SIDE = 518
_BLOCKS = 12
_QKV = ("query", "key", "value")
_TIMM_NAMES = {
    "embeddings.cls_token": "cls_token",
    "embeddings.position_embeddings": "pos_embed",
    "embeddings.patch_embeddings.projection.": "patch_embed.proj.",
    "encoder.layer.": "blocks.",
    "attention.output.dense.": "attn.proj.",
    "layer_scale1.lambda1": "ls1.gamma",
    "layer_scale2.lambda1": "ls2.gamma",
    "layernorm.": "norm.",
}
"""Substrings of Hugging Face's parameter names, and their equivalents in timm."""


class DinoEncoder:
    """Global and patch embeddings, and maps, of images of any size.

    Args:
        network: timm's vision transformer, frozen.
        side: the shorter side is resized to about this many pixels, a multiple of 14; the cost grows with its
            square.
    """

    def __init__(self, network: Any, side: int = 224) -> None:
        self.network, self.side = network, side

    def global_embedding(self, x: Tensor) -> Tensor:
        return F.normalize(self._tokens(x)[0])

    def patch_embeddings(self, x: Tensor, boxes: Tensor) -> Tensor:
        return pool_boxes(self.maps(x), boxes)

    def distance(self, x: Tensor, reference: Tensor) -> Tensor:
        both = self.maps(torch.cat([x, reference]))
        return unit_distance(*zip(*(maps.chunk(2) for maps in both), strict=True))

    def maps(self, x: Tensor) -> list[Tensor]:
        """The last layer's patches, one map [N, 384, h, w]."""
        return [self._tokens(x)[1]]

    def _tokens(self, x: Tensor) -> tuple[Tensor, Tensor]:
        """The class token [N, 384], and the patches as a map."""
        scale = self.side / min(x.shape[-2:])
        rows, columns = (max(1, round(length * scale / PATCH)) for length in x.shape[-2:])
        size = (rows * PATCH, columns * PATCH)
        resized = F.interpolate(x.float(), size, mode="bicubic", antialias=True, align_corners=False)
        mean, std = (x.new_tensor(values)[:, None, None] for values in (IMAGENET_MEAN, IMAGENET_STD))
        tokens: Tensor = self.network.forward_features((resized - mean) / std)
        return tokens[:, 0], tokens[:, 1:].transpose(1, 2).reshape(len(x), -1, rows, columns)


def load_dino(
    device: torch.device | str = "cpu", weights: Path | None = None, download: bool = True, side: int = 224
) -> DinoEncoder:
    """DINOv2-small with Meta's weights, frozen.

    Args:
        weights: Hugging Face's model.safetensors; None takes the downloaded one.
        download: fetch the file if it isn't there.

    Raises:
        DependencyError: timm is missing.
        CheckpointError: the weights can't be obtained, or are another network's.
    """
    path, state = load_published(DINO, read_state, download, weights)
    network = _architecture()
    try:
        network.load_state_dict(_to_timm_names(state))
    except (KeyError, RuntimeError) as exc:
        raise CheckpointError(f"{path} doesn't contain DINOv2-small's weights") from exc
    return DinoEncoder(network.requires_grad_(False).eval().to(device), side)


def untrained_dino(side: int = 224) -> DinoEncoder:
    """DINOv2-small with random weights on the CPU, to measure sizes and memory."""
    return DinoEncoder(_architecture().requires_grad_(False).eval(), side)


def _architecture() -> nn.Module:
    with optional_import("DINOv2", "eval"):
        import timm
    network: nn.Module = timm.create_model(
        "vit_small_patch14_dinov2", pretrained=False, num_classes=0, img_size=_TRAINED_SIDE,
        dynamic_img_size=True,
    )  # fmt: skip
    return network


def _to_timm_names(state: dict[str, Tensor]) -> dict[str, Tensor]:
    """Hugging Face's state dict under timm's names, with query, key and value in one matrix."""
    renamed = {}
    for name, value in state.items():
        for old, new in _TIMM_NAMES.items():
            name = name.replace(old, new)
        renamed[name] = value
    del renamed["embeddings.mask_token"]
    for block in range(_BLOCKS):
        for kind in ("weight", "bias"):
            parts = [renamed.pop(f"blocks.{block}.attention.attention.{part}.{kind}") for part in _QKV]
            renamed[f"blocks.{block}.attn.qkv.{kind}"] = torch.cat(parts)
    return renamed
