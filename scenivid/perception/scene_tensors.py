"""The layers of the scene model in PyTorch: the operations that training shares, and inference on a GPU."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

import torch
from torch import Tensor
from torch.nn import functional

from scenivid.perception.scene_graph import as_planes
from scenivid.perception.scene_layers import CELLS, EPSILON, HEAD_WIDTH, PATCH, classify
from scenivid.perception.segmenter import Image
from scenivid.perception.segmenter_tensors import CudaNetwork, TensorOperations


class DecoderTensors(TensorOperations):
    """The `scene_layers.DecoderOperations` that have no weights."""

    def shuffle(self, x: Tensor) -> Tensor:
        return functional.pixel_shuffle(x, CELLS)


class CudaScene(CudaNetwork, DecoderTensors):
    """A `scene_model.SceneModel` that runs in float32 on the caller's CUDA stream.

    Raises:
        CheckpointError: the decoder's weights are missing or damaged.
    """

    def __init__(self, arrays: Mapping[str, Image], decoder: Path, device: torch.device | str) -> None:
        super().__init__(decoder, device)
        others = {name: torch.from_numpy(array).to(device) for name, array in arrays.items()}
        self._weights = others | self._weights

    def __call__(self, rgb: Image) -> Image:
        return self.run(lambda _, planes: classify(self, planes), as_planes(rgb))

    def constant(self, name: str) -> Tensor:
        return self._weights[name]

    def embed(self, name: str, image: Tensor) -> Tensor:
        return functional.conv2d(image, self._weights[f"{name}.weight"], self._weights[f"{name}.bias"], PATCH)

    def resize(self, x: Tensor, like: Tensor) -> Tensor:
        return functional.interpolate(x, like.shape[2:], mode="bicubic")

    def to_tokens(self, first: Tensor, x: Tensor) -> Tensor:
        return torch.cat([first, x.flatten(2).transpose(1, 2)], 1)

    def to_map(self, tokens: Tensor, like: Tensor) -> Tensor:
        return tokens[:, 1:].transpose(1, 2).reshape(like.shape)

    def linear(self, name: str, tokens: Tensor) -> Tensor:
        return functional.linear(tokens, self._weights[f"{name}.weight"], self._weights[f"{name}.bias"])

    def normalize(self, tokens: Tensor) -> Tensor:
        return functional.layer_norm(tokens, tokens.shape[2:], eps=EPSILON)

    def gelu(self, x: Tensor) -> Tensor:
        return functional.gelu(x)

    def attend(self, query: Tensor, key: Tensor, value: Tensor) -> Tensor:
        query, key, value = (
            x.view(*x.shape[:2], -1, HEAD_WIDTH).transpose(1, 2) for x in (query, key, value)
        )
        return functional.scaled_dot_product_attention(query, key, value).transpose(1, 2).flatten(2)

    def softmax(self, logits: Tensor) -> Tensor:
        return logits.softmax(1)
