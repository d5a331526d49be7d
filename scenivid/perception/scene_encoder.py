"""Reads DINOv2's published weights as the arrays that `scene_layers.encode` names."""

from __future__ import annotations

import math
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
from safetensors import SafetensorError, safe_open

from scenivid.errors import CheckpointError
from scenivid.perception.scene_layers import TAPS
from scenivid.perception.segmenter import Image
from scenivid.pixels import IMAGENET_MEAN, IMAGENET_STD
from scenivid.weights.download import load_published
from scenivid.weights.extras import DINO

ZERO_POINT = 128
"""The level of a quantized weight that means 0."""
_Reader = Callable[[str], Image]
_AFTER_NORMS = {
    "query": ("norm1", "attention.attention.query"),
    "key": ("norm1", "attention.attention.key"),
    "value": ("norm1", "attention.attention.value"),
    "expand": ("norm2", "mlp.fc1"),
}
"""For our name of a linear layer, the published names of the normalisation before it and of itself."""
_BEFORE_GAINS = {
    "merge": ("attention.output.dense", "layer_scale1"),
    "project": ("mlp.fc2", "layer_scale2"),
}
"""The same for the layers that a gain follows."""


def load_encoder(download: bool = False, weights: Path | None = None) -> dict[str, Image]:
    """The float32 arrays of DINOv2-small, 72 MB.

    Args:
        download: fetch the catalogue's file if it isn't in the cache.
        weights: another file in Hugging Face's format.

    Raises:
        CheckpointError: the weights can't be obtained, or are damaged or another network's.
    """
    return load_published(DINO, read_encoder, download, weights)[1]


def read_encoder(path: Path, is_quantized: bool = False) -> dict[str, Image]:
    """The arrays of a file in Hugging Face's format. Raises like `load_encoder`.

    Args:
        is_quantized: a linear layer's `NAME.weight` is uint8, around `ZERO_POINT` and in units of
            `NAME.scale`, which is a quarter of the size.
    """
    try:
        with safe_open(path, "numpy") as file:
            arrays = _read_embeddings(file.get_tensor)
            for block in range(TAPS[-1]):
                layers = _read_block(file.get_tensor, block)
                arrays |= _quantize(layers) if is_quantized else layers
    except (OSError, SafetensorError) as exc:
        raise CheckpointError(
            f"Can't read DINOv2-small from {path}: delete it, and run `scenivid weights fetch {DINO.name}`"
        ) from exc
    return arrays


def _read_embeddings(read: _Reader) -> dict[str, Image]:
    positions = read("embeddings.position_embeddings")
    side = math.isqrt(positions.shape[1] - 1)
    return {
        "mean": np.array(IMAGENET_MEAN, np.float32).reshape(1, 3, 1, 1),
        "deviation": np.array(IMAGENET_STD, np.float32).reshape(1, 3, 1, 1),
        "patches.weight": read("embeddings.patch_embeddings.projection.weight"),
        "patches.bias": read("embeddings.patch_embeddings.projection.bias"),
        "class_token": read("embeddings.cls_token") + positions[:, :1],
        "positions": np.ascontiguousarray(positions[0, 1:].T).reshape(1, -1, side, side),
    }


def _read_block(read: _Reader, block: int) -> dict[str, Image]:
    def read_layer(name: str) -> tuple[Image, Image]:
        return read(f"encoder.layer.{block}.{name}.weight"), read(f"encoder.layer.{block}.{name}.bias")

    arrays = {}
    for name, (norm, layer) in _AFTER_NORMS.items():
        gain, shift = read_layer(norm)
        weight, bias = read_layer(layer)
        arrays[f"block{block}_{name}.weight"] = weight * gain
        arrays[f"block{block}_{name}.bias"] = bias + (weight * shift).sum(1)
    for name, (layer, scale) in _BEFORE_GAINS.items():
        gain = read(f"encoder.layer.{block}.{scale}.lambda1")
        weight, bias = read_layer(layer)
        arrays[f"block{block}_{name}.weight"] = weight * gain[:, None]
        arrays[f"block{block}_{name}.bias"] = bias * gain
    return arrays


def _quantize(layers: dict[str, Image]) -> dict[str, Image]:
    """Round the weights to 8 bits, with a scale for each output channel."""
    arrays: dict[str, Any] = dict(layers)
    for name in [name for name in layers if name.endswith(".weight")]:
        largest = np.abs(layers[name]).max(1, keepdims=True)
        scale = np.maximum(largest / (ZERO_POINT - 1), np.finfo(np.float32).tiny)
        arrays[name] = (np.rint(layers[name] / scale) + ZERO_POINT).astype(np.uint8)
        arrays[name.replace(".weight", ".scale")] = scale
    return arrays
