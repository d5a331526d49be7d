"""The segmentation network in PyTorch: the operations that training shares, and inference on a GPU."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor
from torch.nn import functional

from scenivid.machine.transfers import download, record_event, upload
from scenivid.perception.segmenter import Image, read_weights
from scenivid.perception.segmenter_network import SegmenterOperations, segment
from scenivid.pixels import to_signed


class TensorOperations:
    """The `segmenter_network.SegmenterOperations` that have no weights."""

    def relu6(self, x: Tensor) -> Tensor:
        return functional.relu6(x, inplace=True)

    def sigmoid(self, x: Tensor) -> Tensor:
        return x.sigmoid()

    def first_class(self, logits: Tensor) -> Tensor:
        # The class's mean colour is a statistic; no gradient flows through it.
        return log_probabilities(logits.detach())[:, None, :, :, 1].exp()

    def concatenate(self, parts: Sequence[Tensor]) -> Tensor:
        if len(parts) == 1:
            return parts[0]
        return torch.cat([part.permute(0, 2, 3, 1) for part in parts], 3).permute(0, 3, 1, 2)

    def mean(self, x: Tensor) -> Tensor:
        return x.mean((2, 3), keepdim=True)

    def halve(self, x: Tensor) -> Tensor:
        return functional.avg_pool2d(x, 2)

    def upsample(self, x: Tensor) -> Tensor:
        return functional.interpolate(x, scale_factor=2, mode="bilinear")

    def offset(self, x: Tensor, value: float) -> Tensor:
        return x + value

    def rows(self, x: Tensor) -> Tensor:
        n, _, h, w = x.shape
        return torch.linspace(-1, 1, h, device=x.device)[:, None].expand(n, 1, h, w)


class CudaNetwork(TensorOperations):
    """Exported weights that run in float32 on the caller's CUDA stream.

    Raises:
        CheckpointError: the weights are missing or damaged.
    """

    def __init__(self, weights: Path, device: torch.device | str) -> None:
        self._device = torch.device(device)
        arrays = read_weights(weights)
        self._weights = {name: torch.from_numpy(array).to(device) for name, array in arrays.items()}

    @torch.inference_mode()
    def run(self, layers: Callable[[SegmenterOperations, Tensor], Tensor], image: NDArray[Any]) -> Image:
        """Apply `layers` to `image` as a batch of one. The image and the result are on the host."""
        result = download(layers(self, upload(torch.from_numpy(image), self._device)[None])[0])
        record_event(self._device).synchronize()
        return np.asarray(result.numpy())

    def convolve(self, name: str, x: Tensor, stride: int = 1) -> Tensor:
        weight, bias = self._weights[f"{name}.weight"], self._weights[f"{name}.bias"]
        groups = x.shape[1] // weight.shape[1]
        return functional.conv2d(x, weight, bias, stride, weight.shape[2] // 2, groups=groups)


class CudaSegmenter(CudaNetwork):
    """A `Segmenter` of more than two classes on a GPU."""

    def __call__(self, rgb: Image) -> Image:
        """Map sRGB in 0..1, [h, w, 3], to probabilities, [K, h/2, w/2]."""
        return self.run(_classify, rgb)


def log_probabilities(logits: Tensor) -> Tensor:
    """Return log-probabilities of K classes, [N, H, W, K], from logits without class 0, [N, K - 1, H, W]."""
    # With a plane for each class, the softmax is vectorized over the pixels.
    planes = functional.pad(logits.contiguous().float(), (0, 0, 0, 0, 1, 0))
    return planes.log_softmax(1).permute(0, 2, 3, 1)


def _classify(op: SegmenterOperations, rgb: Tensor) -> Tensor:
    logits, _, _ = segment(op, to_signed(rgb.permute(0, 3, 1, 2).contiguous().clamp(0, 1)))
    return log_probabilities(logits).permute(0, 3, 1, 2).exp()
