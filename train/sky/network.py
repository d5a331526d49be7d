"""The sky segmenter in torch, and its export to the file that scenivid reads."""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import asdict
from pathlib import Path

import numpy as np
import torch
from safetensors.numpy import save
from torch import Tensor, nn
from torch.nn import functional
from torch.nn.utils.fusion import fuse_conv_bn_eval

from scenivid.perception.efficientnet import EfficientNetLite0
from scenivid.perception.sky_network import blocks
from scenivid.styles.card import KEY, VERSION, ModelCard

_DECODER = {
    "lateral32": (193, 128, 1),
    "lateral16": (116, 64, 1),
    "scene": (192, 64, 1),
    "reduce32": (128, 64, 1),
    "context32": (64, 64, 1),
    "mix32": (64, 64, 3),
    "mix16": (64, 48, 3),
    "reduce16": (48, 32, 1),
    "lateral8": (43, 32, 1),
    "mix8": (32, 24, 3),
    "reduce8": (24, 16, 1),
    "lateral4": (30, 16, 1),
    "mix4": (16, 16, 3),
    "reduce4": (16, 8, 1),
    "lateral2": (6, 8, 1),
    "fine": (8, 1, 1),
    "coarse": (24, 1, 1),
    "presence": (64, 1, 1),
}
"""Input channels, output channels and kernel size of each convolution."""
_NORMALISED = ("lateral32", "lateral16", "lateral8", "lateral4", "mix32", "mix16", "mix8")
"""Layers with batch normalisation, which the export folds into the convolution."""
_INT8_FROM = 20_000
"""Pointwise encoder weights with this many values are stored as int8; that keeps the file below 3 MB."""


class SkyNetwork(nn.Module):
    """The weights, and `sky_network.Operations` on torch tensors.

    Args:
        backbone: the encoder's initial weights.
    """

    def __init__(self, backbone: EfficientNetLite0) -> None:
        super().__init__()
        self.encoder = nn.ModuleDict({"stem": backbone.stem[0]})
        for stage, index, _ in blocks():
            layers = [
                layer for layer in backbone.stages[stage][index].modules() if isinstance(layer, nn.Conv2d)
            ]
            for role, layer in zip(("project", "depthwise", "expand"), reversed(layers), strict=False):
                self.encoder[f"block{stage}{index}_{role}"] = layer
        self.decoder = nn.ModuleDict({name: nn.Conv2d(*shape) for name, shape in _DECODER.items()})
        self.norms = nn.ModuleDict({name: nn.BatchNorm2d(_DECODER[name][1]) for name in _NORMALISED})
        self.requires_grad_().to(memory_format=torch.channels_last)

    def arrays(self) -> dict[str, np.ndarray]:
        """The float32 weights as `sky.Graph` takes them."""
        training = self.training
        self.eval()
        arrays = {}
        for name, layer in (*self.encoder.items(), *self.decoder.items()):
            folded = fuse_conv_bn_eval(layer, self.norms[name]) if name in self.norms else layer
            arrays[f"{name}.weight"] = folded.weight.detach().numpy().copy(order="C")
            arrays[f"{name}.bias"] = folded.bias.detach().numpy().copy()
        self.train(training)
        return arrays

    def export(self, path: Path, card: ModelCard) -> None:
        """Write the weights as float16, and the largest as int8 with a scale for each output channel."""
        stored = {}
        for name, array in self.arrays().items():
            if name.startswith("block") and array.size >= _INT8_FROM and array.shape[2] == 1:
                scale = np.abs(array).max(axis=(1, 2, 3), keepdims=True).clip(1e-12) / 127
                stored[name] = np.rint(array / scale).astype(np.int8)
                stored[name.replace(".weight", ".scale")] = scale
            else:
                stored[name] = array.astype(np.float16)
        path.write_bytes(save(stored, {KEY: json.dumps({"version": VERSION, **asdict(card)})}))

    def convolve(self, name: str, x: Tensor, stride: int = 1) -> Tensor:
        layer = self.encoder[name] if name in self.encoder else self.decoder[name]
        x = functional.conv2d(x, layer.weight, layer.bias, stride, layer.kernel_size[0] // 2, 1, layer.groups)
        return self.norms[name](x) if name in self.norms else x

    def relu6(self, x: Tensor) -> Tensor:
        return functional.relu6(x)

    def sigmoid(self, x: Tensor) -> Tensor:
        return x.detach().sigmoid()  # The sky's mean colour is a statistic; no gradient flows through it.

    def concatenate(self, parts: Sequence[Tensor]) -> Tensor:
        if len(parts) == 1:
            return parts[0]
        return torch.cat([part.permute(0, 2, 3, 1) for part in parts], 3).permute(0, 3, 1, 2)

    def mean(self, x: Tensor) -> Tensor:
        return x.mean((2, 3), keepdim=True)

    def halve(self, x: Tensor) -> Tensor:
        return functional.avg_pool2d(x, 2)

    def double(self, x: Tensor) -> Tensor:
        return functional.interpolate(x, scale_factor=2, mode="bilinear")

    def offset(self, x: Tensor, value: float) -> Tensor:
        return x + value

    def rows(self, x: Tensor) -> Tensor:
        n, _, h, w = x.shape
        return torch.linspace(-1, 1, h)[:, None].expand(n, 1, h, w)
